{{- include "ember.addDefaults" . -}}
{{- /*
Refuses values that would harm the cluster. It renders nothing. `lookup` finds the running release
only in `helm install` and `helm upgrade`.
*/}}
{{- $name := include "ember.name" . }}
{{- $nodes := include "ember.nodeCount" . | int }}
{{- $founders := include "ember.founderCount" . | int }}

{{- /* A StatefulSet adds 11 characters to its name in a label of at most 63. */}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "%s is not a valid name for a Service and its pods; set fullnameOverride to at most 52 lowercase letters, digits and dashes" $name) }}
{{- end }}

{{- with .Values.tls }}
{{- if and .existingSecret .issuerRef }}
{{- fail "set either tls.existingSecret or tls.issuerRef, not both" }}
{{- end }}
{{- if and .requireClientCertificates (not (and .enabled (or .existingSecret .issuerRef))) }}
{{- fail "tls.requireClientCertificates needs TLS with your own CA: set tls.existingSecret or tls.issuerRef" }}
{{- end }}
{{- end }}

{{- with .Values.archive }}
{{- if and .url .existingClaim }}
{{- fail "set either archive.url or archive.existingClaim, not both" }}
{{- end }}
{{- if and (not .url) (or .endpoint .region .credentialsSecret .caSecret) }}
{{- fail "archive.endpoint, region, credentialsSecret and caSecret apply only to an S3 bucket; set archive.url" }}
{{- end }}
{{- if and (not (or .url .existingClaim)) (or .keySecret .restoreMemory .schedules) }}
{{- fail "archive.keySecret, restoreMemory and schedules need archive.url or archive.existingClaim" }}
{{- end }}
{{- end }}

{{- with .Values.external }}
{{- if and (not .domain) (or .firstNodePort .annotations) }}
{{- fail "external.firstNodePort and external.annotations need external.domain" }}
{{- end }}
{{- end }}

{{- if and (or (include "ember.hasSentinel" .) (include "ember.hasProxy" .)) (not (include "ember.hasDatabases" .)) }}
{{- fail "sentinel.enabled and haproxy.enabled need `keyspace: databases`; with slots, no single primary has all keys" }}
{{- end }}
{{- if and (include "ember.hasProxy" .) (gt $nodes 32) }}
{{- fail "the proxies support at most 32 pods; lower replicasPerShard or spares, or set haproxy.enabled=false" }}
{{- end }}

{{- with $founded := include "ember.founded" . }}
{{- $durability := include "ember.foundedDurability" $ }}
{{- if ne $durability (include "ember.durability" $) }}
{{- fail (printf "the value `durability` applies only to a new cluster, and this one was founded with %s; remove the value, and run `emberctl config set durability=%s%s` in a pod" $durability $.Values.durability (eq $durability "sync" | ternary " --override loses_keys" "")) }}
{{- else if eq $founded (include "ember.founding" $) }}
{{- else if $.Release.IsInstall }}
{{- fail (printf "the claims data-%s-* hold an earlier cluster with other founders or another keyspace; install with %s, or delete these PersistentVolumeClaims and their data" $name $founded) }}
{{- else }}
{{- fail (printf "the founders and the keyspace of a cluster never change; keep %s, and set `shards` or `replicasPerShard` to scale the cluster" $founded) }}
{{- end }}
{{- end }}

{{- if and (include "ember.hasDatabases" .) (ne (print (include "ember.foundingShards" .) "," (include "ember.shards" .)) "1,1") }}
{{- fail "the keyspace databases has one shard; remove founding.shards and shards, and scale with replicasPerShard or spares" }}
{{- end }}

{{- if and .Release.IsInstall (lt $nodes $founders) }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
{{- fail (printf "these values create %d pods, but the cluster forms only when all %d founders run; lower founding.shards or founding.replicasPerShard" $nodes $founders) }}
{{- end }}
{{- end }}

{{- if gt $founders 128 }}
{{- fail "a cluster has at most 128 founders; lower founding.shards, and set `shards` to the desired total" }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- /* `kubectl scale` does not change this number, so a pod that it has stopped may come back. */}}
{{- $members := dig "annotations" "ember-cluster/pods" $nodes .metadata | int }}
{{- range untilStep $members $nodes 1 }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "the claim %s contains the data of a removed node, which would not rejoin the cluster; delete this PersistentVolumeClaim and upgrade again" $claim) }}
{{- end }}
{{- end }}
{{- end }}
