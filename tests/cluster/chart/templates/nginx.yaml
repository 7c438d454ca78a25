{{- if eq .Values.router "traefik-nginx" }}
{{- range $track := ternary (list "stable" "canary") (list "stable") .Values.canary.enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- if eq $track "canary" }}
  name: {{ $.Release.Name }}-canary
  annotations:
    nginx.ingress.kubernetes.io/canary: "true"
    nginx.ingress.kubernetes.io/canary-weight: {{ quote $.Values.canary.weight }}
  {{- else }}
  name: {{ $.Release.Name }}
  {{- end }}
spec:
  ingressClassName: nginx
  rules:
    - host: {{ $.Release.Name }}.test
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $.Release.Name }}-{{ $track }}, port: {number: 80}}
---
{{- end }}
{{- end }}
