{{- include "ember.addDefaults" . -}}
{{- /*
The chart makes each secret once. An upgrade writes back what it finds, also what an operator has
changed. An uninstall keeps them, as it keeps the volumes.
*/}}
{{- if not .Values.auth.existingSecret }}
{{- $name := include "ember.authSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "ember.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    ember-cluster/founding: {{ include "ember.founding" . | quote }}
data:
  {{- with (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- if and .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ember.name" .)) }}
  {{- fail (printf "the Secret %s is missing, and a new cluster secret would split the cluster; set auth.existingSecret, or recreate the Secret from /etc/ember/auth in a running pod" $name) }}
  {{- end }}
  cluster-secret: {{ randAlphaNum 43 | b64enc }}
  bootstrap-token: {{ randAlphaNum 43 | b64enc }}
  {{- end }}
{{- end }}

{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "ember.tlsSecret" . }}
---
{{- if .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "ember.metadata" (list . $name) | nindent 2 }}
spec:
  secretName: {{ $name }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]
  ipAddresses: [127.0.0.1]
  dnsNames:
    {{- include "ember.dnsNames" . | nindent 4 }}
{{- else }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $covered := .Values.external.domain }}
{{- with $kept }}
{{- $covered = dig "annotations" "ember-cluster/external-domain" "" .metadata }}
{{- end }}
{{- if not (has .Values.external.domain (list "" $covered)) }}
{{- fail (printf "the certificate in the Secret %s was not generated for *.%s, so the nodes would not start; supply one that covers this name, with tls.existingSecret or tls.issuerRef; before a new install, you can delete the Secret instead" $name .Values.external.domain) }}
{{- end }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "ember.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    ember-cluster/external-domain: {{ quote $covered }}
data:
  {{- with $kept.data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- /* The key of the authority is not kept, so nobody can get another certificate from it. */}}
  {{- $ca := genCAWithKey (print $name "-ca") 3650 (genPrivateKey "ecdsa") }}
  {{- $hosts := include "ember.dnsNames" . | fromYamlArray }}
  {{- $node := genSignedCertWithKey $name (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $node.Cert }}
  tls.key: {{ b64enc $node.Key }}
  {{- end }}
{{- end }}
{{- end }}
