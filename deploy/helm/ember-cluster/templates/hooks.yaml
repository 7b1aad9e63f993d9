{{- include "ember.addDefaults" . -}}
{{- /* The hooks that give the cluster the shape and the schedules of the values; see files/shape.sh. */}}
{{- $name := include "ember.name" . }}
{{- $nodes := include "ember.nodeCount" . | int }}

{{- $spec := dict
  "shards" (include "ember.shards" .)
  "replicas-per-shard" (include "ember.replicasPerShard" .)
  "failure-domain" .Values.failureDomain
  "shape" "auto" }}
{{- range $key, $value := .Values.spec }}
{{- if hasKey $spec $key }}
{{- fail (printf "spec.%s: the chart sets this itself; see values.yaml" $key) }}
{{- end }}
{{- $_ := set $spec $key $value }}
{{- end }}

{{- $schedules := list }}
{{- range $key, $one := .Values.archive.schedules }}
{{- $schedules = append $schedules (printf "%s:%s:%d:%s" $key $one.cron (int ($one.keep | default 7)) ($one.keepFor | default "")) }}
{{- end }}

{{- /* A rollback uses the hooks that were rendered then, when nobody knew what would run now. */}}
{{- $before := "pre-upgrade,pre-rollback" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if le (int .spec.replicas) $nodes }}{{ $before = "pre-rollback" }}{{ end }}
{{- end }}

{{- range $step, $events := dict "shrink" $before "set" "post-install,post-upgrade,post-rollback" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # Both hooks have one name, so each replaces a Job that has outlived its `helm upgrade`.
  {{- include "ember.metadata" (list $ (print $name "-spec")) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  template:
    metadata:
      labels:
        {{- merge (dict "app.kubernetes.io/component" "hook") (include "ember.selector" $ | fromYaml) | toYaml | nindent 8 }}
    spec:
      {{- include "ember.podSpec" $ | nindent 6 }}
      restartPolicy: Never
      # As process 1, the shell ignores SIGTERM.
      terminationGracePeriodSeconds: 1
      containers:
        - name: emberctl
          {{- include "ember.clientContainer" $ | nindent 10 }}
          command:
            - bash
            - -c
            - {{ $.Files.Get "files/shape.sh" | toYaml | indent 12 | trim }}
            - shape.sh
            - {{ $step }}
            - {{ quote $name }}
            - {{ include "ember.domain" $ }}
            - {{ quote $nodes }}
            - {{ join "\n" $schedules | quote }}
            {{- range $key, $value := $spec }}
            - --{{ $key }}
            - {{ quote $value }}
            {{- end }}
{{- end }}
