{{- if .Values.networkPolicy.enabled }}
{{- $ingress := .Values.networkPolicy.ingress -}}
{{- $egress := .Values.networkPolicy.egress -}}
{{- $configured := include "pullback.destinations" . | fromYaml -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pullback.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "pullback.policySelector" . | nindent 4 }}
  policyTypes: [Ingress, Egress]
  {{- $peers := concat $ingress.alertmanager $ingress.flagger $ingress.prometheus $ingress.others | uniq }}
  {{- if $peers }}
  ingress:
    - from: {{- toYaml $peers | nindent 8 }}
      ports:
        - {port: http, protocol: TCP}
  {{- else }}
  ingress: []
  {{- end }}
  egress:
    {{- with $egress.dns }}
    {{- if .to }}
    - ports:
        {{- range .ports }}
        - {port: {{ . }}, protocol: UDP}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
      {{- /* For Cilium, no ipBlock selects a DNS cache on the node. Only a rule without peers means every address. */}}
      {{- if not (and ($.Capabilities.APIVersions.Has "cilium.io/v2") (has (dict "ipBlock" (dict "cidr" "0.0.0.0/0")) .to)) }}
      to: {{- toYaml .to | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- end }}
    {{- range list $egress.apiServer $egress.public }}
    {{- if .to }}
    - to: {{- toYaml .to | nindent 8 }}
      ports:
        {{- range .ports }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- end }}
    {{- end }}
    {{- if and $egress.configured $configured.namespaces }}
    # A policy applies to the port of the pod, which can differ from that of the Service.
    - to:
        - namespaceSelector:
            matchExpressions:
              - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson $configured.namespaces }}}
    {{- end }}
    {{- if and $egress.configured $configured.ports }}
    - to:
        - ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}
        - ipBlock: {cidr: "::/0", except: ["fe80::/10"]}
      ports:
        {{- range $configured.ports }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- end }}
    {{- if and $egress.configured $configured.everyNamespace }}
    - to: [{namespaceSelector: {}}]
    {{- end }}
    {{- if $egress.configured }}
    {{- range include "pullback.gateways" . | fromYamlArray }}
    # A gateway with hostNetwork has the address of its node, which only an ipBlock selects.
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ .namespace }}}}
        - ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}
        - ipBlock: {cidr: "::/0", except: ["fe80::/10"]}
      ports: [{port: {{ default 15090 .port }}, protocol: TCP}]
    {{- end }}
    {{- end }}
    {{- with $egress.others }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- if and $egress.apiServer.to (.Capabilities.APIVersions.Has "cilium.io/v2/CiliumNetworkPolicy") }}
---
# Cilium does not apply ipBlock to API servers that run on nodes of the cluster.
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: {{ include "pullback.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  endpointSelector: {{- include "pullback.policySelector" . | nindent 4 }}
  egress:
    - toEntities: [kube-apiserver]
{{- end }}
{{- end }}
