{{- include "ember.addDefaults" . -}}
{{- /* The identity of the nodes at the archive's bucket. It has no rights in Kubernetes. */}}
{{- with .Values.archive.serviceAccount }}
{{- if .annotations }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "ember.metadata" (list $ (.name | default (include "ember.name" $))) | nindent 2 }}
  annotations: {{ toJson .annotations }}
automountServiceAccountToken: false
{{- end }}
{{- end }}
