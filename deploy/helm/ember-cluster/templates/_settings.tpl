{{- /* A map of settings as EMBER_… variables. */}}
{{- define "ember.env" -}}
{{- range $name, $value := . }}
{{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end }}
{{- /* Helm reads numbers as floats, and would write 4e+09. */}}
{{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
- {name: EMBER_{{ $name | upper | replace "-" "_" }}, value: {{ $value | quote }}}
{{- end }}
{{- end }}

{{- /* The settings of emberctl. Takes the root and the host to call. */}}
{{- define "ember.clientEnv" -}}
{{- $tls := (first .).Values.tls }}
{{- $settings := dict "token-file" "/etc/ember/auth/bootstrap-token" }}
{{- $_ := set $settings "endpoints" (printf "%s://%s:7379" (ternary "https" "http" $tls.enabled) (last .)) }}
{{- if $tls.enabled }}
{{- $_ := set $settings "ca-file" "/etc/ember/tls/ca.crt" }}
{{- end }}
{{- if $tls.requireClientCertificates }}
{{- $_ := merge $settings (dict "cert-file" "/etc/ember/tls/tls.crt" "key-file" "/etc/ember/tls/tls.key") }}
{{- end }}
{{- include "ember.env" $settings }}
{{- end }}

{{- /* The settings of a node. Nothing here depends on the shape, so scaling restarts no pod. */}}
{{- define "ember.nodeEnv" -}}
{{- $name := include "ember.name" . }}
{{- $domain := include "ember.domain" . }}
{{- $founders := list }}
{{- range until (include "ember.founderCount" . | int) }}
{{- $founders = append $founders (printf "%s-%d.%s:6379" $name . $domain) }}
{{- end }}

{{- $fixed := dict
  "data-dir" "/var/lib/ember"
  "port" 6379
  "announce-host" (print "$(POD_NAME)." $domain)
  "founders" (join "," $founders)
  "replicas-per-shard" (include "ember.foundingReplicas" .)
  "durability" (include "ember.durability" .)
  "cluster-secret-file" "/etc/ember/auth/cluster-secret"
  "bootstrap-token-file" "/etc/ember/auth/bootstrap-token"
  "public-metrics" .Values.metrics.public
  "insecure-bind" (not .Values.tls.enabled) }}
{{- if include "ember.hasDatabases" . }}
{{- $_ := set $fixed "keyspace" "databases" }}
{{- end }}
{{- if include "ember.hasSentinel" . }}
{{- $_ := merge $fixed (dict "sentinel-port" 26379 "sentinel-name" .Values.sentinel.name) }}
{{- end }}
{{- with .Values.external.domain }}
{{- $_ := set $fixed "announce-client-host" (print "$(POD_NAME)." .) }}
{{- end }}
{{- if .Values.tls.enabled }}
{{- $_ := merge $fixed (dict
  "tls-cert-file" "/etc/ember/tls/tls.crt"
  "tls-key-file" "/etc/ember/tls/tls.key"
  "tls-ca-cert-file" "/etc/ember/tls/ca.crt"
  "tls-auth-clients" (ternary "yes" "no" .Values.tls.requireClientCertificates)) }}
{{- end }}

{{- $_ := merge $fixed (include "ember.archiveSettings" . | fromJson) }}

{{- $hosts := without (include "ember.dnsNames" . | fromYamlArray | rest) "localhost" (print "*." .Values.external.domain) }}
{{- $settings := dict "bind" "0.0.0.0" "http-hosts" (join "," $hosts) }}
{{- with dig "limits" "memory" "" (.Values.resources | default dict) }}
{{- $limit := include "ember.bytes" . | int64 }}
{{- if lt $limit 256000000 }}
{{- fail (printf "resources.limits.memory is %v; set it to at least 256Mi, in M, Mi, G, Gi, T or Ti" .) }}
{{- end }}
{{- $buffers := div $limit 8 }}
{{- /* Beside the buffers, a node needs 1.25 times its keys and 80 MB. */}}
{{- $free := sub (div (mul $limit 7) 8) 80000000 }}
{{- if hasKey $fixed "archive-url" }}
{{- /* The archive takes 64 MB more, and a restore its own memory. */}}
{{- $restore := get $fixed "restore-memory" | default (div $limit 16) | int64 }}
{{- $_ := set $fixed "restore-memory" $restore }}
{{- $free = sub $free (add 64000000 $restore) }}
{{- if le $free 0 }}
{{- fail "archive.restoreMemory leaves no room for keys; lower it, or raise resources.limits.memory" }}
{{- end }}
{{- end }}
{{- $room := div (mul $free 4) 5 }}
{{- $_ := merge $settings (dict
  "max-memory" (min (div (mul $limit 6) 10) (max $room 2097152))
  "max-memory-clients" $buffers
  "client-buffer-limit" (min $buffers 268435456)) }}
{{- end }}

{{- range $key, $value := .Values.settings }}
{{- if or (hasKey $fixed $key) (hasSuffix "-port" $key) (has $key (list "zone" "host-label" "keyspace" "announce-client-host")) }}
{{- fail (printf "settings.%s: the chart sets this itself; see values.yaml" $key) }}
{{- end }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- include "ember.env" $fixed }}
{{- include "ember.env" $settings }}
{{- end }}

{{- /* The settings that follow from `archive`, as a JSON object. */}}
{{- define "ember.archiveSettings" -}}
{{- $settings := dict }}
{{- with .Values.archive }}
{{- range $name, $value := dict
  "archive-url" (.existingClaim | empty | ternary .url "file:///var/lib/ember-archive")
  "archive-endpoint" .endpoint
  "archive-region" .region
  "archive-addressing" (and .url .addressing)
  "archive-ca-file" (and .caSecret "/etc/ember/archive-ca/ca.crt")
  "archive-key-file" (and .keySecret "/etc/ember/archive-key/keys")
  "restore-memory" (and .restoreMemory (include "ember.bytes" (.restoreMemory | default "0M"))) }}
{{- if $value }}{{ $_ := set $settings $name $value }}{{ end }}
{{- end }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{- /* An amount of memory, such as 1.5Gi, in bytes. An unknown unit gives 0. */}}
{{- define "ember.bytes" -}}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $number := regexFind "^[0-9.]+" (toString .) }}
{{- mulf $number (get $units (trimPrefix $number (toString .)) | default 0) | int64 }}
{{- end }}
