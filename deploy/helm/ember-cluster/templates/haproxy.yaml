{{- include "ember.addDefaults" . -}}
{{- /* The file of deploy/haproxy, with the pods as its servers. It does not depend on their number. */}}
{{- define "ember.proxyConfig" -}}
{{- $shipped := .Files.Get "files/haproxy.cfg" }}
{{- $isIPv6 := contains ":" (dig "bind" "" (.Values.settings | default dict)) }}
{{- $bind := ternary "bind :::%d v4v6" "bind :%d" $isIPv6 }}
{{- /* The chart has no Service for the port of reads. */}}
{{- $shipped = regexReplaceAll "(?s)listen replicas.*?\n\n" $shipped "" }}
{{- regexReplaceAll "(?m)^ *(#|server ).*\n" $shipped "" | replace "bind 127.0.0.1:7010" (printf $bind 6379) | trim }}
    server-template node 32 {{ include "ember.domain" . }}:6379 port 7379 resolvers pods resolve-prefer {{ ternary "ipv6" "ipv4" $isIPv6 }} init-addr none
    {{- if .Values.tls.enabled }} check-ssl verify required ca-file /etc/ember/tls/ca.crt verifyhost {{ include "ember.host" . }}{{ end }}

resolvers pods
    parse-resolv-conf
    accepted_payload_size 8192
    # While DNS fails, the last known addresses stay in use. By default they go after 30 s.
    hold timeout 24d
    hold refused 24d
    hold other 24d

frontend probes
    mode http
    timeout client 5s
    {{ printf $bind 8404 }}
    monitor-uri /livez
{{- end }}

{{- if include "ember.hasProxy" . }}
{{- $name := print (include "ember.name" .) "-primary" }}
{{- $component := dict "app.kubernetes.io/component" "proxy" }}
{{- $selector := mergeOverwrite (include "ember.selector" . | fromYaml) $component }}
{{- $metadata := include "ember.metadata" (list . $name $component) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $metadata | nindent 2 }}
data:
  haproxy.cfg: |
    {{- include "ember.proxyConfig" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- $metadata | nindent 2 }}
spec:
  replicas: {{ .Values.haproxy.replicas }}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (deepCopy $selector) .Values.podLabels | toJson }}
      annotations:
        # HAProxy reads its file only at its start.
        ember-cluster/config: {{ include "ember.proxyConfig" . | sha256sum | quote }}
    spec:
      {{- /* The proxies get the authority, and no secret of the nodes. */}}
      {{- omit (include "ember.podSpec" . | fromYaml) "volumes" | toYaml | nindent 6 }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "ember.tlsSecret" . | quote }}, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ toJson $selector }}
      containers:
        - name: haproxy
          {{- omit (include "ember.container" . | fromYaml) "image" "volumeMounts" | toYaml | nindent 10 }}
          image: {{ quote .Values.haproxy.image }}
          command: [haproxy, -W, -db, -f, /etc/ember/haproxy/haproxy.cfg]
          volumeMounts:
            - {name: config, mountPath: /etc/ember/haproxy, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/ember/tls, readOnly: true}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: probes, containerPort: 8404}
          # It stays ready without a primary, so that a failover does not wait for Kubernetes.
          readinessProbe:
            httpGet: {path: /livez, port: probes}
            initialDelaySeconds: 2
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: probes}
          resources: {{ .Values.haproxy.resources | default dict | toJson }}
---
# A stable address for the current primary.
apiVersion: v1
kind: Service
metadata:
  {{- $metadata | nindent 2 }}
  annotations: {{ toJson .Values.external.annotations | replace "{pod}" $name }}
spec:
  {{- if .Values.external.domain }}
  type: {{ include "ember.externalType" . }}
  {{- end }}
  selector: {{ toJson $selector }}
  ports:
    - name: redis
      port: 6379
      targetPort: redis
      {{- with .Values.external.firstNodePort }}
      nodePort: {{ add . 2000 }}
      {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- $metadata | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $selector }}
{{- if .Values.networkPolicy.enabled }}
---
# Nodes accept all connections from the proxies, so the proxies must restrict clients too.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ toJson $selector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 6379}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
{{- end }}
