{{- /*
`helm upgrade --reuse-values` replaces this chart's values.yaml with the values of the installed
release, so the keys that are newer than that release are missing. This adds their defaults to
.Values. Every template begins with it. Helm hides values.yaml from templates, so it reads a link.
*/}}
{{- define "ember.addDefaults" -}}
{{- include "ember.addMissing" (list .Values (.Files.Get "files/defaults.yaml" | fromYaml)) }}
{{- end }}

{{- /* Takes the values and their defaults. `merge` would also overwrite false, 0 and "". */}}
{{- define "ember.addMissing" -}}
{{- $values := first . }}
{{- range $key, $default := last . }}
{{- if has $key (list "resources" "podSecurityContext" "labels") }}
{{- /* Users remove these maps or their entries with null, so what is missing must stay missing. */}}
{{- else if not (hasKey $values $key) }}
{{- $_ := set $values $key $default }}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $key)) }}
{{- include "ember.addMissing" (list (get $values $key) $default) }}
{{- end }}
{{- end }}
{{- end }}
