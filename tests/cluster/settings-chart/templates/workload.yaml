{{- $workload := deepCopy .Values.workload }}
{{- if .Values.hasChecksum }}
{{- $checksum := include (print $.Template.BasePath "/configmap.yaml") . | sha256sum }}
{{- $_ := set $workload.spec.template.metadata.annotations "checksum/config" $checksum }}
{{- end }}
{{ toYaml $workload }}
