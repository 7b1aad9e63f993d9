{{- include "ember.addDefaults" . -}}
# Any two pods may be a primary and its replica, so evictions take one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "ember.metadata" (list . (include "ember.name" .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "ember.selector" . | nindent 6 }}
