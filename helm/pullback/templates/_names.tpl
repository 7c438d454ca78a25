{{- define "pullback.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/* The name of all objects. At most 44 characters, so that names with a suffix fit into a label. */}}
{{- define "pullback.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 44 | trimSuffix "-" -}}
{{- else if contains (include "pullback.name" .) .Release.Name -}}
{{- .Release.Name | trunc 44 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "pullback.name" .) | trunc 44 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* Without the version, because the selector of a Deployment is immutable. */}}
{{- define "pullback.selectorLabels" -}}
app.kubernetes.io/name: {{ include "pullback.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "pullback.labels" -}}
{{ include "pullback.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The name says what to do if the Job fails, because the error of an older Helm shows nothing else. */}}
{{- define "pullback.uninstallJob" -}}
{{ include "pullback.fullname" . | trunc 16 | trimSuffix "-" }}-if-this-fails-use-no-hooks-then-unprotect-all
{{- end -}}

{{/* Other labels than those of the daemon, so that its Service does not select the pod of the Job. */}}
{{- define "pullback.uninstallLabels" -}}
app.kubernetes.io/name: {{ include "pullback.name" . | trunc 53 | trimSuffix "-" }}-uninstall
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* The pods of the daemon and of its uninstall Job, which needs the API server too. */}}
{{- define "pullback.policySelector" -}}
matchLabels:
  app.kubernetes.io/instance: {{ .Release.Name }}
matchExpressions:
  - key: app.kubernetes.io/name
    operator: In
    values: [{{ include "pullback.name" . }}, {{ get (include "pullback.uninstallLabels" . | fromYaml) "app.kubernetes.io/name" }}]
{{- end -}}

{{- define "pullback.serviceAccountName" -}}
{{- default (include "pullback.fullname" .) .Values.serviceAccount.name -}}
{{- end -}}

{{- define "pullback.image" -}}
{{- $image := .Values.image -}}
{{- if $image.digest -}}
{{- printf "%s@%s" $image.repository $image.digest -}}
{{- else -}}
{{- printf "%s:%s" $image.repository (default .Chart.AppVersion $image.tag) -}}
{{- end -}}
{{- end -}}

{{- define "pullback.scheme" -}}
{{- if (include "pullback.config" . | fromYaml).web.tls.certificate_file }}https{{ else }}http{{ end -}}
{{- end -}}

{{- define "pullback.url" -}}
{{- printf "%s://%s.%s.svc:%d" (include "pullback.scheme" .) (include "pullback.fullname" .) .Release.Namespace (int .Values.service.port) -}}
{{- end -}}

{{/* The token for Alertmanager, as secretName and key. Empty if there is none. */}}
{{- define "pullback.alertmanagerToken" -}}
{{- $token := .Values.alertmanagerConfig.token -}}
{{- if $token.secretName -}}
{{- toYaml $token -}}
{{- else -}}
{{- toYaml (first (append .Values.secrets.alertmanager.bearerTokens dict)) -}}
{{- end -}}
{{- end -}}
