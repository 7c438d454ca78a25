{{- if eq .Values.router "traefik" }}
apiVersion: traefik.io/v1alpha1
kind: TraefikService
metadata:
  name: {{ .Release.Name }}
  annotations: {{ toJson .Values.annotations }}
spec:
  weighted:
    services:
      - name: {{ .Release.Name }}-stable
        port: 80
        weight: {{ sub 100 .Values.canary.weight }}
      {{- if .Values.canary.enabled }}
      - name: {{ .Release.Name }}-canary
        port: 80
        weight: {{ .Values.canary.weight }}
      {{- end }}
{{- end }}
