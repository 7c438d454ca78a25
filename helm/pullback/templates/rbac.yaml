{{- include "pullback.refusals" . -}}
{{- $name := include "pullback.fullname" . -}}
{{- $config := include "pullback.config" . | fromYaml -}}
{{- if .Values.rbac.create }}
{{- if .Values.rbac.clusterWide }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
rules: {{- include "pullback.permissions" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "pullback.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- range uniq .Values.rbac.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels: {{- include "pullback.labels" $ | nindent 4 }}
rules: {{- include "pullback.permissions" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels: {{- include "pullback.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "pullback.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
---
# The uninstall Job finds out who has started it. If that was neither Helm nor Argo CD, it lets Kubernetes delete it.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-uninstall
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    resourceNames: [{{ include "pullback.uninstallJob" . }}]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-uninstall
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-uninstall
subjects:
  - kind: ServiceAccount
    name: {{ include "pullback.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
---
# Leader election. The verb create cannot be restricted to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ default .Release.Namespace $config.lease.namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $config.lease.name | quote }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ default .Release.Namespace $config.lease.namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ include "pullback.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
