{{- $mode := dig "istio" "admitPlaintext" "auto" .Values.AsMap | toString }}
{{- $web := include "pullback.config" . | fromYaml | dig "web" dict }}
{{- $isAnonymous := contains "\"allow_anonymous\":true" (toJson $web) }}
{{- $hasIstio := .Capabilities.APIVersions.Has "security.istio.io/v1beta1" }}
{{- if or (eq $mode "true") (and (eq $mode "auto") $hasIstio (not $isAnonymous)) }}
# Under STRICT mTLS, a sidecar would refuse a Flagger, an Alertmanager or a Prometheus outside the mesh.
apiVersion: security.istio.io/v1beta1
kind: PeerAuthentication
metadata:
  name: {{ include "pullback.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "pullback.selectorLabels" . | nindent 6 }}
  portLevelMtls:
    "8080": {mode: PERMISSIVE}
{{- end }}
