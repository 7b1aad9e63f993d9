global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: ember
    # Any node can list all members, including nodes that are added later.
    http_sd_configs:
      - {url: "http://node-1:7379/v1/discovery/prometheus", refresh_interval: 10s}
      - {url: "http://node-2:7379/v1/discovery/prometheus", refresh_interval: 10s}
