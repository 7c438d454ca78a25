{{- range $track, $tag := dict "stable" .Values.image.tag "canary" .Values.canary.tag }}
---
# Pullback recognizes the names that end with -stable and -canary.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $track }}
spec:
  # A selector with the version would have no pods for a moment in each promotion.
  selector:
    app: {{ $.Release.Name }}
    track: {{ $track }}
  ports:
    - {name: http, port: 8080}
{{- if or (eq $track "stable") $.Values.canary.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ $track }}
spec:
  replicas: {{ $.Values.replicas }}
  selector:
    matchLabels:
      app: {{ $.Release.Name }}
      track: {{ $track }}
  template:
    metadata:
      labels:
        app: {{ $.Release.Name }}
        track: {{ $track }}
        version: {{ quote $tag }}
    spec:
      containers:
        - name: server
          image: {{ $.Values.image.repository }}:{{ $tag }}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /health, port: http}
{{- end }}
{{- end }}
