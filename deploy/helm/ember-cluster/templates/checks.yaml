{{- /*
Refuses values that would harm the cluster. It renders nothing. `lookup` finds the running release
only in `helm install` and `helm upgrade`.
*/}}
{{- $name := include "ember.name" . }}
{{- $nodes := include "ember.nodeCount" . | int }}
{{- $founders := include "ember.founderCount" . | int }}

{{- /* A StatefulSet adds 11 characters to its name in a label of at most 63. */}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "%s cannot name a Service and its pods; set fullnameOverride to at most 52 small letters, digits and dashes" $name) }}
{{- end }}

{{- with .Values.tls }}
{{- if and .existingSecret .issuerRef }}
{{- fail "give tls.existingSecret or tls.issuerRef, not both" }}
{{- end }}
{{- if and .requireClientCertificates (not (and .enabled (or .existingSecret .issuerRef))) }}
{{- fail "tls.requireClientCertificates needs TLS with your own authority: give tls.existingSecret or tls.issuerRef" }}
{{- end }}
{{- end }}

{{- if and .Release.IsInstall (lt $nodes $founders) (not .Values.removedPods) }}
{{- fail (printf "nodes is %d, but the cluster forms only when all %d founders run; raise nodes or lower founding.shards" $nodes $founders) }}
{{- end }}

{{- if gt $founders 128 }}
{{- fail "a cluster has at most 128 founders; lower founding.shards, and set `nodes` for the rest" }}
{{- end }}

{{- range until $nodes }}
{{- $pod := printf "%s-%d" $name . }}
{{- if has $pod $.Values.removedPods }}
{{- fail (printf "%s is in removedPods, and would run; delete its claim data-%s, and take it off the list" $pod $pod) }}
{{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $founded := dig "annotations" "ember-cluster/founding" "" .metadata }}
{{- if and $founded (ne $founded (include "ember.founding" $)) }}
{{- fail (printf "the founders of a cluster never change; keep %s, and set `nodes` to grow or to shrink" $founded) }}
{{- end }}

{{- $members := list }}
{{- range untilStep $nodes (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- if not (has $pod $.Values.removedPods) }}{{ $members = append $members $pod }}{{ end }}
{{- end }}
{{- if $members }}
{{- fail (printf "nodes=%d would stop %s, which may hold keys and votes. To keep them, set nodes=%d. To shrink, run `emberctl node drain` and `emberctl node remove` for each, and name them in removedPods" $nodes (join ", " $members) (int .spec.replicas)) }}
{{- end }}
{{- end }}
