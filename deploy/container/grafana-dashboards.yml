apiVersion: 1

providers:
  - name: ember-cluster
    folder: ember-cluster
    type: file
    options: {path: /etc/grafana/dashboards}
