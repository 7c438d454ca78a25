# Flagger owns the replicas, and creates the Services.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    matchLabels: {app: {{ .Release.Name }}}
  template:
    metadata:
      labels: {app: {{ .Release.Name }}, version: {{ .Values.image.tag }}}
{{- include "pod" (dict "root" $ "tag" .Values.image.tag) }}
