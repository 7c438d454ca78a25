{{- if eq .Values.router "istio" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: {app: {{ .Release.Name }}}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: {{ .Release.Name }}
spec:
  host: {{ .Release.Name }}
  subsets:
    - {name: stable, labels: {version: {{ .Values.image.tag }}}}
    - {name: canary, labels: {version: {{ .Values.canary.tag }}}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: {{ .Release.Name }}
  annotations: {{ toJson .Values.annotations }}
spec:
  hosts: [{{ .Release.Name }}.test]
  gateways: [istio-system/public]
  http:
    {{- if .Values.canary.enabled }}
    - match: [{headers: {x-canary: {exact: "true"}}}]
      route: [{destination: {host: {{ .Release.Name }}, subset: canary}}]
    {{- end }}
    - route:
        - destination: {host: {{ .Release.Name }}, subset: stable}
          weight: {{ sub 100 .Values.canary.weight }}
        - destination: {host: {{ .Release.Name }}, subset: canary}
          weight: {{ .Values.canary.weight }}
{{- end }}
