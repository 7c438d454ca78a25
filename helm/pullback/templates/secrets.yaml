{{- /*
Generates the two default Secrets if they do not exist. Without a cluster (helm template, Argo CD) even a list is empty. Then
this renders nothing, because each run would replace the Secrets with new ones.
*/ -}}
{{- if and (ne (toString .Values.generateSecrets) "false") (lookup "v1" "ServiceAccount" .Release.Namespace "") }}
{{- $used := concat .Values.secrets.alertmanager.bearerTokens .Values.secrets.flagger.webhookSecrets }}
{{- range $name, $key := dict "pullback-alertmanager" "token" "pullback-flagger" "secret" }}
{{- $found := lookup "v1" "Secret" $.Release.Namespace $name }}
{{- $isOwn := eq (dig "metadata" "annotations" "pullback.dev/generated-by" "" $found) $.Release.Name }}
{{- if and (has (dict "secretName" $name "key" $key) $used) (or $isOwn (not $found)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "pullback.labels" $ | nindent 4 }}
  annotations:
    pullback.dev/generated-by: {{ $.Release.Name | quote }}
    # The credentials in Canaries and in Alertmanager stay valid after a reinstallation.
    helm.sh/resource-policy: keep
data:
  {{ $key }}: {{ dig "data" $key (randAlphaNum 64 | b64enc) $found }}
{{- end }}
{{- end }}
{{- end }}
