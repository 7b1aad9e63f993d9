{{- include "ember.addDefaults" . -}}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ember.metadata" (list . (include "ember.name" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ember.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if .Values.networkPolicy.egress }}, Egress{{ end }}]
  ingress:
    # The nodes, the hooks, the proxies and the test pod of this release reach all ports.
    - from:
        - podSelector:
            matchLabels:
              {{- omit (include "ember.selector" . | fromYaml) "app.kubernetes.io/component" | toYaml | nindent 14 }}
    - ports: [{port: 6379}, {port: 7379}{{ if include "ember.hasSentinel" . }}, {port: 26379}{{ end }}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
  {{- with .Values.networkPolicy.egress }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "ember.selector" $ | nindent 14 }}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
