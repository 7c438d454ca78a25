# The alert rules with the configured thresholds, for `pullback protect` and for a Prometheus without the operator.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pullback.fullname" . }}-rules
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
data:
  {{- range list "application-rules" "canary-rules" }}
  {{ . }}.yaml: {{ include "pullback.rules" (list (printf "files/prometheus/%s.yaml" .) $) | fromYaml | toYaml | toJson }}
  {{- end }}
