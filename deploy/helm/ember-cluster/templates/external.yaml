{{- include "ember.addDefaults" . -}}
{{- /* A Service for each pod, at the address that its node announces to clients. */}}
{{- if .Values.external.domain }}
{{- $nodePorts := include "ember.firstNodePorts" . | fromJson }}
{{- $ports := dict "redis" 6379 }}
{{- if include "ember.hasSentinel" . }}{{ $_ := set $ports "sentinel" 26379 }}{{ end }}
{{- range $ordinal := until (include "ember.nodeCount" . | int) }}
{{- $pod := printf "%s-%d" (include "ember.name" $) $ordinal }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ember.metadata" (list $ $pod (dict "app.kubernetes.io/component" "external")) | nindent 2 }}
  annotations: {{ toJson $.Values.external.annotations | replace "{pod}" $pod }}
spec:
  type: {{ include "ember.externalType" $ }}
  # The cluster decides where clients go, and does so sooner than a readiness probe.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- range $name, $port := $ports }}
    - name: {{ $name }}
      port: {{ $port }}
      {{- with get $nodePorts $name }}
      nodePort: {{ add . $ordinal }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
