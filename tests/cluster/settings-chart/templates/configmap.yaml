apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Values.configMap }}
  labels: {chart: {{ .Values.chart | quote }}}
data: {{ toJson .Values.settings }}
