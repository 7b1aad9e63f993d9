{{- include "ember.addDefaults" . -}}
# `helm test`: the cluster is healthy, as a client of its Service sees it.
apiVersion: v1
kind: Pod
metadata:
  {{- include "ember.metadata" (list . (print (include "ember.name" .) "-test") (dict "app.kubernetes.io/component" "test")) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- include "ember.podSpec" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: emberctl
      {{- include "ember.clientContainer" . | nindent 6 }}
      command: [emberctl, wait, --healthy, --allow-operations, --timeout, 2m]
