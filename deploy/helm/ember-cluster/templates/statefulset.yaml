{{- include "ember.addDefaults" . -}}
{{- $name := include "ember.name" . }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- $archive := .Values.archive }}
{{- $archiveSecrets := dict "archive-ca" $archive.caSecret "archive-key" $archive.keySecret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "ember.metadata" (list . $name) | nindent 2 }}
  annotations:
    ember-cluster/founding: {{ include "ember.founding" . | quote }}
    ember-cluster/pods: {{ include "ember.nodeCount" . | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ include "ember.nodeCount" . }}
  # No node is ready without a quorum, so all pods start at once. Updates are still rolling.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels:
      {{- include "ember.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "ember.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "ember.podSpec" . | nindent 6 }}
        {{- range $volume, $secret := $archiveSecrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288}
        {{- end }}
        {{- end }}
        {{- with $archive.existingClaim }}
        - name: archive
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
      {{- if or $archive.serviceAccount.name $archive.serviceAccount.annotations }}
      serviceAccountName: {{ $archive.serviceAccount.name | default $name | quote }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $strictness := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.hosts }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $strictness }}
          labelSelector:
            matchLabels:
              {{- include "ember.selector" $ | nindent 14 }}
        {{- end }}
      # Covers `preStop` (up to 20 s), and then draining clients and writing keys to disk.
      terminationGracePeriodSeconds: 80
      containers:
        - name: ember-node
          {{- include "ember.container" . | nindent 10 }}
            - {name: data, mountPath: /var/lib/ember}
            {{- range $volume, $secret := $archiveSecrets }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/ember/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if $archive.existingClaim }}
            - {name: archive, mountPath: /var/lib/ember-archive}
            {{- end }}
          # Kubernetes variables have no fallback values and no sums, so a shell sets these.
          command:
            - bash
            - -c
            - >-
              export EMBER_HOST_LABEL=${POD_HOST:0:63};
              {{- $nodePorts := include "ember.firstNodePorts" . | fromJson }}
              {{- with $nodePorts.redis }}
              export EMBER_ANNOUNCE_CLIENT_PORT=$(({{ . }} + ${POD_NAME##*-}));
              {{- end }}
              {{- with $nodePorts.sentinel }}
              export EMBER_ANNOUNCE_SENTINEL_PORT=$(({{ . }} + ${POD_NAME##*-}));
              {{- end }}
              EMBER_ZONE=${POD_ZONE:-$EMBER_HOST_LABEL} exec ember-init ember-node
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- if eq .Values.failureDomain "zone" }}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- include "ember.nodeEnv" . | trim | nindent 12 }}
            {{- with $secret := $archive.credentialsSecret }}
            {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}}}
            {{- end }}
            {{- end }}
            # For `kubectl exec POD -- emberctl`.
            {{- include "ember.clientEnv" (list . "localhost") | trim | nindent 12 }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 7379}
            - {name: bus, containerPort: 16379}
            - {name: gossip, containerPort: 16379, protocol: UDP}
            {{- if include "ember.hasSentinel" . }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # Fails only if a thread is stuck. A restart would not fix other problems.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # A replica is ready when it could take over, so an update waits for that.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - {{ .Files.Get "files/pre-stop.sh" | toYaml | indent 18 | trim }}
                  - pre-stop.sh
                  - {{ .Values.maintenance.ttl }}
                  - /proc/1/fd/2
          resources: {{ .Values.resources | default dict | toJson }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
