apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-settings
data:
  BEHAVIOR: {{ .Values.setting }}
  REGION: north
