{{- /* Helm renders the templates of a subdirectory first. All others therefore see valid values. */ -}}
{{- $_ := set .Values "config" (default (dict) .Values.config) -}}
{{- $rules := .Files.Get "files/settings.json" | fromJson -}}
{{- include "pullback.refusedCredentials" . -}}
{{- include "pullback.checkSetting" (dict "value" .Values.config "rule" $rules "path" "config") -}}
{{- range .Values.extraEnv -}}
{{- include "pullback.checkVariable" (dict "name" (toString .name) "value" (toString .value) "rule" $rules) -}}
{{- end -}}
