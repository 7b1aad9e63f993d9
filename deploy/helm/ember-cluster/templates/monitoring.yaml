{{- include "ember.addDefaults" . -}}
{{- $name := include "ember.name" . }}

{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "ember.metadata" (list $ $name .labels) | nindent 2 }}
spec:
  # The headless Service, which also has the nodes that are not ready.
  selector:
    matchLabels:
      {{- include "ember.selector" $ | nindent 6 }}
  endpoints:
    - port: http
      interval: {{ .interval }}
      # Alerts and dashboards expect one job per cluster. Pod names are stable; addresses are not.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $.Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      {{- if not $.Values.metrics.public }}
      authorization:
        type: Bearer
        credentials: {name: {{ include "ember.metricsSecret" $ }}, key: token}
      {{- end }}
      {{- if $.Values.tls.enabled }}
      {{- $secret := include "ember.tlsSecret" $ }}
      scheme: https
      tlsConfig:
        serverName: {{ include "ember.host" $ }}
        ca: {secret: {name: {{ $secret }}, key: ca.crt}}
        {{- if $.Values.tls.requireClientCertificates }}
        cert: {secret: {name: {{ $secret }}, key: tls.crt}}
        keySecret: {name: {{ $secret }}, key: tls.key}
        {{- end }}
      {{- end }}
{{- end }}
{{- end }}

{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "ember.metadata" (list $ $name .labels) | nindent 2 }}
spec:
  {{- $link := printf "runbook_url: %s/" (trimSuffix "/" .manualUrl) }}
  {{- $.Files.Get "files/alerts.yml" | replace "runbook_url: deploy/docs/" $link | nindent 2 }}
{{- end }}
{{- end }}

{{- with .Values.metrics.dashboards }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ember.metadata" (list $ (print $name "-dashboards") .labels) | nindent 2 }}
data:
  {{- ($.Files.Glob "files/grafana/*.json").AsConfig | nindent 2 }}
{{- end }}
{{- end }}
