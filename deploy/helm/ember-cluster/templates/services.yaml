{{- include "ember.addDefaults" . -}}
{{- $name := include "ember.name" . }}
# Gives each pod a DNS name. Nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "ember.metadata" (list . (print $name "-nodes") (dict "app.kubernetes.io/component" "node")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "ember.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 7379, targetPort: http}
    - {name: bus, port: 16379, targetPort: bus}
    {{- if include "ember.hasSentinel" . }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
# The seed address for clients. It routes to any ready node, from which clients discover the rest.
apiVersion: v1
kind: Service
metadata:
  {{- include "ember.metadata" (list . $name) | nindent 2 }}
spec:
  selector:
    {{- include "ember.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 7379, targetPort: http}
    {{- if include "ember.hasSentinel" . }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
