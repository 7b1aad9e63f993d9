{{- /* Names. They are part of each node's address, so they are short. */}}

{{- define "ember.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- /* The name of the Service for clients. */}}
{{- define "ember.host" -}}
{{ include "ember.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- /* The name of the headless Service. A pod is POD.<this>. */}}
{{- define "ember.domain" -}}
{{ include "ember.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ember.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "ember.name" .) "-auth") }}
{{- end }}

{{- define "ember.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "ember.name" .) "-tls") }}
{{- end }}

{{- define "ember.metricsSecret" -}}
{{ .Values.metrics.serviceMonitor.tokenSecret | default (print (include "ember.name" .) "-metrics") }}
{{- end }}

{{- /* What the certificate is for, as a YAML list. `localhost` serves kubectl exec and port-forward. */}}
{{- define "ember.dnsNames" -}}
{{- $name := include "ember.name" . }}
{{- $short := print $name "." .Release.Namespace }}
{{- $names := list (print "*." (include "ember.domain" .)) (include "ember.host" .) (print $short ".svc") $short $name "localhost" }}
{{- /* The certificate is kept, so it names the Service of the proxies also before they are enabled. */}}
{{- $proxy := print $name "-primary." .Release.Namespace }}
{{- $names = concat $names (list (print $proxy ".svc." .Values.clusterDomain) (print $proxy ".svc") $proxy (print $name "-primary")) }}
{{- with .Values.external.domain }}
{{- $names = append $names (print "*." .) }}
{{- end }}
{{- toYaml $names }}
{{- end }}

{{- /* The type of the Services for clients outside Kubernetes. */}}
{{- define "ember.externalType" -}}
{{ empty .Values.external.firstNodePort | ternary "LoadBalancer" "NodePort" }}
{{- end }}

{{- /* The node ports of pod 0, as a JSON object. Each further pod has the next ones. */}}
{{- define "ember.firstNodePorts" -}}
{{- $ports := dict }}
{{- with .Values.external.firstNodePort }}
{{- $_ := set $ports "redis" . }}
{{- if include "ember.hasSentinel" $ }}{{ $_ := set $ports "sentinel" (add . 1000) }}{{ end }}
{{- end }}
{{- toJson $ports }}
{{- end }}

{{- /* These two are empty unless enabled. */}}
{{- define "ember.hasSentinel" -}}
{{ if .Values.sentinel.enabled }}true{{ end }}
{{- end }}

{{- define "ember.hasProxy" -}}
{{- $given := .Values.haproxy.enabled }}
{{- if kindIs "invalid" $given }}{{ include "ember.hasDatabases" . }}{{ else if $given }}true{{ end }}
{{- end }}

{{- /* Labels. */}}

{{- define "ember.selector" -}}
app.kubernetes.io/name: ember-cluster
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: node
{{- end }}

{{- define "ember.labels" -}}
app.kubernetes.io/name: ember-cluster
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" }}
{{- end }}

{{- /* The metadata of an object. Takes the root, the name, and optionally more labels. */}}
{{- define "ember.metadata" -}}
{{- $root := first . -}}
name: {{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- $more := slice . 2 | first | default dict }}
  {{- mergeOverwrite (include "ember.labels" $root | fromYaml) $more | toYaml | nindent 2 }}
{{- end }}

{{- /* The size of the cluster. */}}

{{- /* Empty in the keyspace `slots`. */}}
{{- define "ember.hasDatabases" -}}
{{ if eq (toString .Values.keyspace) "databases" }}true{{ end }}
{{- end }}

{{- /*
The annotation that says how the existing cluster was founded, or nothing for a new cluster. An
uninstall keeps the volumes, and a copy of the annotation on the Secret. `lookup` finds objects only
in `helm install` and `helm upgrade`. Each call asks Kubernetes, so the answer is kept in the values.
*/}}
{{- define "ember.founded" -}}
{{- if not (hasKey .Values "founded") }}
{{- $name := include "ember.name" . }}
{{- $holder := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and (not $holder) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
{{- $holder = lookup "v1" "Secret" .Release.Namespace (include "ember.authSecret" .) }}
{{- end }}
{{- $_ := set .Values "founded" (dig "metadata" "annotations" "ember-cluster/founding" "" $holder) }}
{{- end }}
{{- .Values.founded }}
{{- end }}

{{- /* One value of that annotation, or nothing. Takes the root and the name of the value. */}}
{{- define "ember.foundedValue" -}}
{{- $prefix := print (last .) "=" }}
{{- range splitList "," (include "ember.founded" (first .)) }}
{{- if hasPrefix $prefix . }}{{ trimPrefix $prefix . }}{{ end }}
{{- end }}
{{- end }}

{{- /* An annotation without a durability means `async`, as in the releases that had no such value. */}}
{{- define "ember.foundedDurability" -}}
{{ if include "ember.founded" . }}{{ include "ember.foundedValue" (list . "durability") | default "async" }}{{ end }}
{{- end }}

{{- define "ember.durability" -}}
{{- $forNew := eq (toString .Values.settings.persistence) "none" | ternary "async" "sync" }}
{{- .Values.durability | default (include "ember.foundedDurability" .) | default $forNew }}
{{- end }}

{{- define "ember.foundingShards" -}}
{{ .Values.founding.shards | default (include "ember.foundedValue" (list . "founding.shards")) | default (include "ember.hasDatabases" . | empty | ternary 3 1) | int }}
{{- end }}

{{- define "ember.foundingReplicas" -}}
{{- $given := .Values.founding.replicasPerShard }}
{{- kindIs "invalid" $given | ternary (include "ember.foundedValue" (list . "founding.replicasPerShard") | default 2) $given | int }}
{{- end }}

{{- define "ember.founderCount" -}}
{{ mul (include "ember.foundingShards" .) (include "ember.foundingReplicas" . | add1) }}
{{- end }}

{{- define "ember.shards" -}}
{{ .Values.shards | default (include "ember.foundingShards" .) | int }}
{{- end }}

{{- /* `default` would take 0 for no value. */}}
{{- define "ember.replicasPerShard" -}}
{{ kindIs "invalid" .Values.replicasPerShard | ternary (include "ember.foundingReplicas" .) .Values.replicasPerShard | int }}
{{- end }}

{{- define "ember.nodeCount" -}}
{{ mul (include "ember.shards" .) (include "ember.replicasPerShard" . | add1) | add .Values.spares }}
{{- end }}

{{- /* The values that the founders' settings follow from. The StatefulSet records them. */}}
{{- define "ember.founding" -}}
founding.shards={{ include "ember.foundingShards" . }},founding.replicasPerShard={{ include "ember.foundingReplicas" . }},clusterDomain={{ .Values.clusterDomain }}
{{- if include "ember.hasDatabases" . }},keyspace=databases{{ end }}
{{- if eq (include "ember.durability" .) "sync" }},durability=sync{{ end }}
{{- end }}

{{- /* What the nodes, the hooks and the test pod share. */}}

{{- define "ember.podSpec" -}}
# A service named `ember` would set variables such as EMBER_PORT, which are settings.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  {{- $defaults := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" "OnRootMismatch" }}
  {{- mergeOverwrite $defaults (.Values.podSecurityContext | default dict) | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
volumes:
  # The files belong to root, and the group `fsGroup` may read them.
  - name: auth
    secret: {secretName: {{ include "ember.authSecret" . | quote }}, defaultMode: 288} # 0440
  {{- if .Values.tls.enabled }}
  - name: tls
    secret: {secretName: {{ include "ember.tlsSecret" . | quote }}, defaultMode: 288}
  {{- end }}
  - name: tmp
    emptyDir: {}
{{- end }}

{{- /* It ends with `volumeMounts`, so that a container can add its own. */}}
{{- define "ember.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: auth, mountPath: /etc/ember/auth, readOnly: true}
  {{- if .Values.tls.enabled }}
  - {name: tls, mountPath: /etc/ember/tls, readOnly: true}
  {{- end }}
  - {name: tmp, mountPath: /tmp}
{{- end }}

{{- /* A container whose emberctl calls the Service. */}}
{{- define "ember.clientContainer" -}}
{{ include "ember.container" . }}
env:
  {{- include "ember.clientEnv" (list . (include "ember.host" .)) | trim | nindent 2 }}
resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {memory: 64Mi}
{{- end }}
