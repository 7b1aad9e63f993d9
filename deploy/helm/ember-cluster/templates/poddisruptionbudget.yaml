{{- include "ember.addDefaults" . -}}
# Any two pods may be members of one shard, which can spare only one, so evictions take one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "ember.metadata" (list . (include "ember.name" .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "ember.selector" . | nindent 6 }}
