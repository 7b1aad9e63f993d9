# Two shards of three nodes on one machine, with Prometheus and Grafana:
#
#   docker build -t ember-cluster -f deploy/container/Dockerfile .
#   docker compose -f deploy/container/compose.yaml up --wait
#
# For development only. The nodes require no authentication, so ports are published only on
# loopback. Redis clients must run in this Compose network, because redirects use host names.

name: ember

x-settings: &settings
  EMBER_FOUNDERS: node-1,node-2,node-3,node-4,node-5,node-6
  EMBER_BIND: 0.0.0.0
  EMBER_INSECURE_BIND: "yes"

x-node: &node
  image: ember-cluster
  pull_policy: never
  restart: unless-stopped
  # Gives a primary time to hand over to a replica.
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      - >-
        exec 3<>/dev/tcp/127.0.0.1/7379 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3
        && head -n 1 <&3 | grep -q ' 200 '
    interval: 5s
    timeout: 2s
    start_period: 60s

services:
  node-1:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-1}
    volumes: ["node-1:/var/lib/ember"]
    # The console and the REST API.
    ports: ["127.0.0.1:7379:7379"]
  node-2:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-2}
    volumes: ["node-2:/var/lib/ember"]
  node-3:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-3}
    volumes: ["node-3:/var/lib/ember"]
  node-4:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-4}
    volumes: ["node-4:/var/lib/ember"]
  node-5:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-5}
    volumes: ["node-5:/var/lib/ember"]
  node-6:
    <<: *node
    environment: {<<: *settings, EMBER_ANNOUNCE_HOST: node-6}
    volumes: ["node-6:/var/lib/ember"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
    volumes:
      - ./grafana-datasource.yml:/etc/grafana/provisioning/datasources/ember.yml:ro
      - ./grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/ember.yml:ro
      - ../grafana:/etc/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]

volumes:
  node-1:
  node-2:
  node-3:
  node-4:
  node-5:
  node-6:
  prometheus:
