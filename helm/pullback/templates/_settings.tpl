{{/* Fails for a name, type or value that the daemon refuses. Takes a value of `config`, its path, and its rule in
files/settings.json. Removes empty groups, so that other templates need not expect them. */}}
{{- define "pullback.checkSetting" -}}
{{- $value := .value -}}
{{- $rule := .rule -}}
{{- $type := toString $rule.type -}}
{{- $text := toString $value -}}
{{- $expected := "" -}}
{{- if and (kindIs "invalid" $value) (or $rule.nullable $rule.fields) -}}
{{- else if eq $type "object" -}}
{{- if kindIs "map" $value -}}{{- include "pullback.checkGroup" . -}}{{- else -}}{{- $expected = "a group of settings" -}}{{- end -}}
{{- else if eq $type "array" -}}
{{- if kindIs "slice" $value -}}
{{- range $index, $entry := $value -}}
{{- include "pullback.checkSetting" (dict "value" $entry "rule" $rule.entries "path" (printf "%s[%d]" $.path $index)) -}}
{{- end -}}
{{- else -}}{{- $expected = "a list" -}}{{- end -}}
{{- else if $rule.enum -}}
{{- /* YAML reads `off` as false. */ -}}
{{- if not (has (eq $text "false" | ternary "off" (empty $rule.anyCase | ternary $text (lower $text))) $rule.enum) -}}
{{- $expected = printf "one of %s" (join ", " $rule.enum) -}}
{{- end -}}
{{- else if eq $type "boolean" -}}
{{- if not (regexMatch "^(?i:true|false|yes|no|on|off|[tfyn01])$" $text) -}}{{- $expected = "true or false" -}}{{- end -}}
{{- else if eq $type "string" -}}
{{- if not (kindIs "string" $value) -}}{{- $expected = "a text" -}}{{- end -}}
{{- else if has $type (list "integer" "number" "duration") -}}
{{- $number := regexMatch "^-?[0-9.]+(e[-+]?[0-9]+)?$" $text | ternary $text (eq $type "duration" | ternary (include "pullback.duration" $text) "") -}}
{{- $n := float64 $number -}}
{{- if or (not $number) (and (eq $type "integer") (ne $n (floor $n))) -}}
{{- $expected = get (dict "integer" "a whole number" "number" "a number" "duration" "a duration such as 30s, 5m or 250ms") $type -}}
{{- else if and (hasKey $rule "gt") (le $n $rule.gt) -}}{{- $expected = printf "more than %v" $rule.gt -}}
{{- else if and (hasKey $rule "ge") (lt $n $rule.ge) -}}{{- $expected = printf "at least %v" $rule.ge -}}
{{- else if and (hasKey $rule "lt") (ge $n $rule.lt) -}}{{- $expected = printf "less than %v" $rule.lt -}}
{{- else if and (hasKey $rule "le") (gt $n $rule.le) -}}{{- $expected = printf "at most %v" $rule.le -}}
{{- end -}}
{{- end -}}
{{- if $expected -}}{{- fail (printf "%s: expected %s, got %s" .path $expected (toJson $value)) -}}{{- end -}}
{{- end -}}

{{- define "pullback.checkGroup" -}}
{{- $fields := .rule.fields -}}
{{- if and .rule.kinds (hasKey .value "kind") -}}
{{- $fields = get .rule.kinds (toString .value.kind) -}}
{{- if not $fields -}}
{{- fail (printf "%s.kind: expected one of %s, got %s" .path (keys .rule.kinds | sortAlpha | join ", ") (toJson .value.kind)) -}}
{{- end -}}
{{- end -}}
{{- range $name, $value := .value -}}
{{- if and $fields (not (hasKey $fields $name)) -}}
{{- fail (printf "%s.%s: no such setting; expected one of %s" $.path $name (keys $fields | sortAlpha | join ", ")) -}}
{{- end -}}
{{- if and $fields (kindIs "invalid" $value) (get $fields $name).fields -}}{{- $_ := unset $.value $name -}}{{- end -}}
{{- with get (default (dict) $fields) $name | default $.rule.entries -}}
{{- include "pullback.checkSetting" (dict "value" $value "rule" . "path" (printf "%s.%s" $.path $name)) -}}
{{- end -}}
{{- end -}}
{{- range .rule.required -}}
{{- if not (hasKey $.value .) -}}{{- fail (printf "%s.%s: required" $.path .) -}}{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fails for a variable that sets no setting, so that Helm changes nothing. Other variables are valid, as in the daemon. */}}
{{- define "pullback.checkVariable" -}}
{{- $names := trimPrefix "PULLBACK_" .name | lower | splitList "__" -}}
{{- $isGroup := hasPrefix "{" (trim .value) -}}
{{- if and (hasPrefix "PULLBACK_" .name) (or $isGroup (gt (len $names) 1)) -}}
{{- $rule := .rule -}}
{{- range $name := $names -}}
{{- if and $rule.fields (not (hasKey $rule.fields $name)) -}}
{{- fail (printf "extraEnv: %s: no such setting; expected one of %s" $.name (keys $rule.fields | sortAlpha | join ", ")) -}}
{{- end -}}
{{- $rule = get (default (dict) $rule.fields) $name | default (dict) -}}
{{- end -}}
{{- /* Only the pod knows the value of a reference. */ -}}
{{- if and (or $isGroup $rule.enum) (ne .value "<nil>") (not (contains "$(" .value)) -}}
{{- include "pullback.checkSetting" (dict "value" (ternary (fromJson .value) .value $isGroup) "rule" $rule "path" (print "extraEnv: " .name)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The seconds of a duration such as 5, 250ms or 1h30m. Empty for another text. */}}
{{- define "pullback.duration" -}}
{{- $text := toString . | nospace -}}
{{- if regexMatch "^([0-9]+([.][0-9]+)?|([0-9]+([.][0-9]+)?(ms|[smhdwy]))+)$" $text -}}
{{- $seconds := 0.0 -}}
{{- range regexFindAll "[0-9.]+[a-z]*" $text -1 -}}
{{- $unit := regexFind "[a-z]+" . -}}
{{- $seconds = mulf (trimSuffix $unit .) (get (dict "ms" 0.001 "" 1 "s" 1 "m" 60 "h" 3600 "d" 86400 "w" 604800 "y" 31536000) $unit) | addf $seconds -}}
{{- end -}}
{{- $seconds -}}
{{- end -}}
{{- end -}}
