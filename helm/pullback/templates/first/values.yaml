{{- /* Helm renders the templates of a subdirectory first. All others therefore see current and valid values. */ -}}
{{- include "pullback.upgradeValues" . -}}
{{- include "pullback.checkSetting" (dict "value" .Values.config "rule" (.Files.Get "files/settings.json" | fromJson) "path" "config") -}}
