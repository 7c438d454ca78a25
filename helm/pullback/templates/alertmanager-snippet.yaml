{{- if .Values.alertmanagerSnippet.enabled }}
{{- $file := .Files.Get "files/alertmanager/alertmanager.yaml" }}
{{- with .Values.alertmanagerSnippet.caFile }}
{{- $file = replace "http_config:\n" (printf "http_config:\n          tls_config: {ca_file: %s}\n" (quote .)) $file }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pullback.fullname" . }}-alertmanager-route
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
data:
  alertmanager.yaml: |
    {{- $file | replace "http://pullback.pullback.svc:8080" (include "pullback.url" .) | nindent 4 }}
{{- end }}
