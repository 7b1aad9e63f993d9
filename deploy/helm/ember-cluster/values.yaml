# The manual of this chart is deploy/docs/kubernetes.md.

image:
  # Build the image from deploy/container, push it to your registry, and name it here.
  repository: ember-cluster
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# `slots`: a sharded cluster for Redis Cluster clients. `databases`: a standalone Redis with
# failover, behind the Service FULLNAME-primary. Cannot be changed after installation.
keyspace: slots

# `sync`: a write is acknowledged when it is on the disks of its shard. `async`: replies wait for
# neither disks nor replicas, so a failure can lose writes; use it for a cache. Defaults to `sync`,
# or to `async` with `settings.persistence: none`. It applies only at installation. Afterwards, use
# `emberctl config set durability=…`.
durability: null

# The initial size of the cluster, which is formed by shards * (1 + replicasPerShard) pods (the
# founders). Cannot be changed after installation. To scale, use the top-level `shards`,
# `replicasPerShard` and `spares`. An existing release keeps the size that it was founded with.
# Tools that only render the chart, such as Argo CD, cannot look it up, so set both values for them.
founding:
  # Defaults to 3, or to 1 with `keyspace: databases`.
  shards: null
  # Defaults to 2, so that each write is on two disks even while one pod is down.
  replicasPerShard: null

# The desired size of the cluster: shards * (1 + replicasPerShard) + spares pods. Both values
# default to those in `founding`.
shards: null
replicasPerShard: null
# The number of standby pods that can replace a lost node.
spares: 0

# Other fields of the spec, named like the options in deploy/docs/reference/autopilot.md, such as
# `preferred-zones: a,b`. Removing a field here does not reset it in the cluster.
# `override: loses_keys` allows a blocked change, such as a scale-down that evicts keys. Remove the
# override afterwards, because it would also apply to later upgrades.
spec: {}

maintenance:
  # The length of the maintenance window that a pod requests before it stops. During the window, the
  # pod is not replaced, and other pods of its shard wait for it. Set it longer than a pod restart.
  ttl: 5m

# Node settings by their names in deploy/docs/reference/settings.md, such as `io-threads: 2`.
settings: {}

# The memory limit sizes each node: 60 % is for keys, and an eighth for client buffers. Below 640
# MB, keys get less, because the process itself needs 80 MB. Kubernetes also uses the limit as the
# request. There is no CPU limit, because a throttled primary can lose its lease.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 2Gi

# The persistent volume of each pod. Allow three times the memory used by keys. Kubernetes does not
# allow either value to change after installation.
storage:
  size: 8Gi
  # If empty, the default StorageClass is used.
  className: ""

# Backups and point-in-time recovery; see deploy/docs/archive.md. Set `url` or `existingClaim`.
archive:
  # s3://BUCKET/PREFIX
  url: ""
  # The endpoint of an S3-compatible store other than AWS, such as https://minio.storage.svc:9000.
  endpoint: ""
  region: ""
  # The S3 addressing style: auto, path or host (virtual-hosted).
  addressing: auto
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Nodes read it at startup.
  credentialsSecret: ""
  # A ServiceAccount with a web identity, instead of `credentialsSecret`. If you set annotations,
  # such as eks.amazonaws.com/role-arn, the chart creates the account. To use an existing account,
  # set only the name.
  serviceAccount:
    name: ""
    annotations: {}
  # A Secret with the key `ca.crt`, if the endpoint uses a private CA.
  caSecret: ""
  # A ReadWriteMany PersistentVolumeClaim to store the archive in, instead of a bucket.
  existingClaim: ""
  # A Secret whose entry `keys` holds the encryption key (`openssl rand -hex 32`). If empty, the
  # archive is not encrypted. Create the Secret yourself and keep a copy outside Kubernetes, because
  # nothing can be restored without the key.
  keySecret: ""
  # Memory reserved on each node for restores, such as 256Mi. The largest slot must fit in it. It
  # reduces the memory for keys. Defaults to a sixteenth of the memory limit.
  restoreMemory: ""
  # Backup schedules by name, such as `nightly: {cron: "0 3 * * *", keep: 7, keepFor: 30d}`. Times
  # are in UTC. Removing a schedule here does not delete it from the cluster.
  schedules: {}

auth:
  # A Secret with the keys `cluster-secret` and `bootstrap-token`. If empty, the chart generates the
  # Secret at installation and keeps it. Required with tools that only render the chart, such as
  # Argo CD.
  existingSecret: ""

tls:
  # If false, tokens and data are sent unencrypted between clients and nodes.
  enabled: true
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`. If neither this nor `issuerRef` is set, the
  # chart generates and keeps a CA and a certificate that are valid for ten years.
  existingSecret: ""
  # A cert-manager issuer, such as {kind: ClusterIssuer, name: internal}.
  issuerRef: {}
  # Require client certificates from the same CA (mutual TLS). Needs `existingSecret` or
  # `issuerRef`.
  requireClientCertificates: false

# With `keyspace: databases`, clients find the primary through Sentinel or HAProxy; see
# deploy/docs/sentinel.md.
sentinel:
  # Serve the Redis Sentinel protocol on port 26379 of every node.
  enabled: false
  # The master name that Sentinel clients are configured with.
  name: mymaster
haproxy:
  # Deploy HAProxy, with a Service FULLNAME-primary that routes to the current primary. Defaults to
  # true with `keyspace: databases`.
  enabled: null
  replicas: 2
  image: docker.io/library/haproxy:2.8
  # Each proxy accepts up to 8,000 clients, and uses up to 32 kB per client.
  resources:
    requests:
      cpu: 100m
    limits:
      memory: 512Mi

# For clients outside Kubernetes: a Service for each pod. The Service of HAProxy is exposed too.
external:
  # Nodes send all Redis clients to POD.DOMAIN, so your DNS must resolve these names to the Services.
  # Set it at installation, because the generated certificate cannot get more names later.
  domain: ""
  # If set, pod N has the node port firstNodePort + N, its Sentinel port is 1000 higher, and HAProxy
  # has firstNodePort + 2000. Kubernetes normally allows 30000 to 32767. Changing it later breaks
  # redirects until all pods have restarted. If it is unset, each Service is a load balancer with the
  # usual ports.
  firstNodePort: null
  # Annotations of each Service, in which {pod} stands for its name, such as ember-0.
  annotations: {}

# The failure domain across which replicas and voters are spread.
#   zone  the pod's label topology.kubernetes.io/zone (Kubernetes 1.35), or else its machine
#   host  its machine; use this if all machines are in one zone
failureDomain: zone

# How strictly the pods are spread evenly: DoNotSchedule or ScheduleAnyway.
spread:
  zones: ScheduleAnyway
  hosts: ScheduleAnyway

networkPolicy:
  # Allow only the pods of this release to connect to the cluster bus.
  enabled: true
  # NetworkPolicy peers that may connect to the Redis port and the API. Include Prometheus. If
  # empty, all peers are allowed.
  clients: []
  # NetworkPolicy egress rules for the nodes, for example for the archive's bucket. DNS and traffic
  # between nodes are always allowed. If empty, this policy does not restrict egress.
  egress: []

metrics:
  # Serve /metrics without authentication.
  public: false
  serviceMonitor:
    enabled: false
    # A Secret whose key `token` holds a token with the viewer role. Defaults to FULLNAME-metrics.
    tokenSecret: ""
    interval: 15s
    labels: {}
  # The alert rules cover every cluster that Prometheus scrapes, so enable them in one release only.
  prometheusRule:
    enabled: false
    # The URL at which you serve deploy/docs. Alerts link to runbooks.md below this URL.
    manualUrl: deploy/docs
    labels: {}
  # A ConfigMap with dashboards for the Grafana sidecar. Enable it in one release only.
  dashboards:
    enabled: false
    labels:
      grafana_dashboard: "1"

# The prefix of all resource names. Defaults to the release name. Cannot be changed after
# installation.
fullnameOverride: ""
clusterDomain: cluster.local

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# On OpenShift, set the three user and group IDs to null, because OpenShift assigns them.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
