# The manual of this chart is deploy/docs/kubernetes.md.

image:
  # Build the image from deploy/container, push it to your registry, and name it here.
  repository: ember-cluster
  # Empty: the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# `slots`: shards for clients of Redis Cluster. `databases`: one shard for all other clients; see
# deploy/docs/databases.md. It never changes after the install.
keyspace: slots

# The cluster that the first pods found. It has shards * (1 + replicasPerShard) founders, so these
# two never change after the install. Use the next three to grow and to shrink.
founding:
  # null: 3, or with databases 1.
  shards: null
  # null: 1, or with databases 2, because a failover needs three nodes.
  replicasPerShard: null

# The shape that the cluster keeps. It has shards * (1 + replicasPerShard) + spares pods.
# null: as in `founding`.
shards: null
replicasPerShard: null
# Pods without a role, which take the place of one that is lost.
spares: 0

# Other fields of the spec, by their options in deploy/docs/spec.md, such as `preferred-zones: a,b`.
# A field that you take out here keeps its value in the cluster.
# `override: loses_keys` accepts a blocked change, such as a shrink that evicts keys. Remove it
# after that upgrade, because it would also apply to later ones.
spec: {}

maintenance:
  # Before a pod stops, it asks for a maintenance. For so long it is not replaced, and other pods
  # of its shard wait for it. Make it longer than a restart of a pod takes.
  ttl: 5m

# Node settings by their names in deploy/docs/reference/settings.md, such as `io-threads: 2`.
settings: {}

# The limit of memory sizes each node: keys get 60 % of it, and the buffers of clients an eighth.
# Below 640 MB keys get less, because the process itself needs 80 MB.
# Kubernetes also takes it as the request. There is no limit of CPU, because a throttled primary can
# lose its lease.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 2Gi

# One volume for each pod. It needs three times the memory of the keys. Kubernetes lets neither
# value change after the install.
storage:
  size: 8Gi
  # Empty: the default class.
  className: ""

# Backups, and a restore to any moment; see deploy/docs/archive.md. Give `url` or `existingClaim`.
archive:
  # s3://BUCKET/PREFIX
  url: ""
  # For another store than that of AWS, such as https://minio.storage.svc:9000.
  endpoint: ""
  region: ""
  # Where the name of the bucket stands in a request: auto, path or host.
  addressing: auto
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Nodes read it at their start.
  credentialsSecret: ""
  # For a web identity in place of that Secret. With annotations, such as
  # eks.amazonaws.com/role-arn, the chart makes the account. A name alone is that of your own.
  serviceAccount:
    name: ""
    annotations: {}
  # A Secret with the key `ca.crt`, for an endpoint that has a private authority.
  caSecret: ""
  # A directory in place of a bucket: a PersistentVolumeClaim with the mode ReadWriteMany.
  existingClaim: ""
  # A Secret with the key `keys`, from `openssl rand -hex 32`. Empty: no encryption. The chart does
  # not make it, because you need a copy outside Kubernetes: without it nothing can be restored.
  keySecret: ""
  # The memory in which each node replays a restore, such as 256Mi. The largest slot must fit. The
  # keys leave room for it. Empty: a sixteenth of the limit of memory.
  restoreMemory: ""
  # By name, such as `nightly: {cron: "0 3 * * *", keep: 7, keepFor: 30d}`. Times are in UTC.
  # A schedule that you take out here stays in the cluster.
  schedules: {}

auth:
  # A Secret with the keys `cluster-secret` and `bootstrap-token`. Empty: the chart makes one at the
  # install and keeps it. Tools that only render the chart, such as Argo CD, need this value.
  existingSecret: ""

tls:
  # false: tokens and keys travel in clear between clients and nodes.
  enabled: true
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`. Without it and without an issuer, the chart
  # makes an authority and a certificate for ten years, and keeps them.
  existingSecret: ""
  # An issuer of cert-manager, such as {kind: ClusterIssuer, name: internal}.
  issuerRef: {}
  # Whether clients must show a certificate of the same authority. That must be your own.
  requireClientCertificates: false

# Two ways to the primary of the keyspace `databases`; see deploy/docs/sentinel.md.
sentinel:
  # Every node answers clients of Redis Sentinel on port 26379.
  enabled: false
  # The name by which they ask for the primary.
  name: mymaster
haproxy:
  # The Service FULLNAME-primary leads to the primary, through a Deployment of HAProxy.
  enabled: false
  replicas: 2
  image: docker.io/library/haproxy:2.8
  # A proxy takes up to 8,000 clients, with up to 32 kB for each.
  resources:
    requests:
      cpu: 100m
    limits:
      memory: 512Mi

# What the cluster takes for one failure domain when it places replicas and voters.
#   zone  the pod's label topology.kubernetes.io/zone (Kubernetes 1.35), or else its machine
#   host  its machine; use this if all machines are in one zone
failureDomain: zone

# How strictly the pods are spread evenly: DoNotSchedule or ScheduleAnyway.
spread:
  zones: ScheduleAnyway
  hosts: ScheduleAnyway

networkPolicy:
  # Only the pods of this release reach the bus.
  enabled: true
  # NetworkPolicy peers that reach the Redis port and the API, Prometheus included. Empty: all.
  clients: []
  # NetworkPolicy rules for connections that nodes open, as to the archive's bucket. With any rule,
  # they reach only that, each other and DNS. Empty: this policy does not restrict them.
  egress: []

metrics:
  # Whether /metrics needs no token.
  public: false
  serviceMonitor:
    enabled: false
    # A Secret with the key `token`, of a viewer. Empty: FULLNAME-metrics.
    tokenSecret: ""
    interval: 15s
    labels: {}
  # The rules watch all clusters of a Prometheus, so enable them in one release only.
  prometheusRule:
    enabled: false
    # Where you serve deploy/docs. The alerts link to its runbooks.md.
    manualUrl: deploy/docs
    labels: {}
  # A ConfigMap for the sidecar of Grafana. One release is enough here too.
  dashboards:
    enabled: false
    labels:
      grafana_dashboard: "1"

# The start of all names. Empty: the name of the release. It cannot change after the install.
fullnameOverride: ""
clusterDomain: cluster.local

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# OpenShift assigns these ids itself: set the three to null there.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
