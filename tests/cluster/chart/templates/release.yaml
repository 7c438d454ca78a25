{{- $tags := dict "stable" .Values.image.tag }}
{{- if .Values.canary.enabled }}{{ $_ := set $tags "canary" .Values.canary.tag }}{{ end }}
{{- range $track, $tag := $tags }}
{{- $selector := dict "app" $.Release.Name "track" $track }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ $track }}
spec:
  replicas: 1
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict "version" $tag) $selector | toJson }}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec: {{ get $.Values.pods $tag | toJson }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $track }}
spec:
  selector: {{ toJson $selector }}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
{{- end }}
