{{- $policy := .Values.networkPolicy }}
{{- $mode := dig "istio" "auto" $policy | toString }}
{{- $hasIstio := or (.Capabilities.APIVersions.Has "networking.istio.io/v1") (.Capabilities.APIVersions.Has "networking.istio.io/v1beta1") (contains "istio.io/" (toJson (list .Values.podLabels .Values.podAnnotations))) }}
{{- if and $policy.enabled (or (eq $mode "true") (and (eq $mode "auto") $hasIstio)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pullback.fullname" . }}-istio
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "pullback.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # In ambient mode, the probes of the kubelet have these addresses.
    - from: [{ipBlock: {cidr: 169.254.7.127/32}}, {ipBlock: {cidr: "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"}}]
      ports: [{port: http, protocol: TCP}]
    {{- with concat $policy.ingress.alertmanager $policy.ingress.flagger $policy.ingress.prometheus $policy.ingress.others | uniq }}
    # The tunnel of ambient mode, and the metrics of a sidecar.
    - from: {{- toYaml . | nindent 8 }}
      ports: [{port: 15008, protocol: TCP}, {port: 15020, protocol: TCP}, {port: 15090, protocol: TCP}]
    {{- end }}
  egress:
    # istiod, without which a sidecar does not start, and the tunnel of ambient mode.
    - to: [{namespaceSelector: {}}]
      ports: [{port: 15012, protocol: TCP}, {port: 15008, protocol: TCP}]
{{- end }}
