apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata:
  name: {{ .Release.Name }}
  annotations:
    # Pullback raises the weights below through the stages of the profile.
    pullback.dev/stage-driver: "true"
spec:
  hosts:
    - {{ .Values.host }}
  gateways:
    - {{ .Values.gateway }}
    - mesh
  http:
    {{- if .Values.canary.enabled }}
    - name: opt-in
      match:
        - headers:
            x-canary: {exact: "true"}
      route:
        - destination:
            host: {{ .Release.Name }}-canary
    {{- end }}
    - name: everybody
      route:
        - destination:
            host: {{ .Release.Name }}-stable
          weight: 100
        - destination:
            host: {{ .Release.Name }}-canary
          weight: 0
