{{/* Replaces the names of earlier releases in .Values, and lists them in .Values.deprecated for the notes. */}}
{{- define "pullback.upgradeValues" -}}
{{- $values := .Values -}}
{{- $found := dict -}}
{{- $table := .Files.Get "files/renamed-values.yaml" | fromYaml -}}
{{- $_ := set $values "config" (default (dict) $values.config) -}}
{{- include "pullback.rename" (dict "value" $values "renames" $table.renames "defaults" $table.defaults "path" "" "found" $found) -}}

{{- $egress := $values.networkPolicy.egress -}}
{{- if not (hasKey $egress "configured") -}}{{- $_ := set $egress "configured" true -}}{{- end -}}
{{- range $name, $port := dict "prometheus" 9090 "alertmanager" 9093 -}}
{{- with get $egress $name -}}
{{- $ports := list -}}
{{- range default (list $port) .ports -}}{{- $ports = append $ports (dict "port" . "protocol" "TCP") -}}{{- end -}}
{{- $to := dig "to" (list (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" "monitoring")))) . -}}
{{- if $to -}}{{- $_ := set $egress "others" (append $egress.others (dict "to" $to "ports" $ports)) -}}{{- end -}}
{{- $_ := set $found (printf "networkPolicy.egress.%s" $name) "networkPolicy.egress.others" -}}
{{- end -}}
{{- end -}}

{{- /* The default Secret had the key `password` instead of `secret`. A pod that mounts a missing key does not start. */ -}}
{{- $flagger := $values.secrets.flagger -}}
{{- $default := list (dict "secretName" "pullback-flagger" "key" "secret") -}}
{{- if eq (toJson (dig "webhookSecrets" $default $flagger)) (toJson $default) -}}
{{- $keys := (lookup "v1" "Secret" .Release.Namespace "pullback-flagger").data | default (dict) -}}
{{- if and $keys.password (not $keys.secret) (not (hasKey $flagger "passwords")) -}}
{{- $_ := set $flagger "passwords" (list (dict "secretName" "pullback-flagger" "key" "password")) -}}
{{- end -}}
{{- $isShared := or (hasKey $flagger "passwords") (hasKey $flagger "bearerTokens") -}}
{{- $_ := set $flagger "webhookSecrets" (ternary (list) $default (and $isShared (not $keys.secret))) -}}
{{- end -}}
{{- range list "passwords" "bearerTokens" -}}
{{- if get $flagger . -}}{{- $_ := set $found (printf "secrets.flagger.%s" .) "secrets.flagger.webhookSecrets" -}}{{- end -}}
{{- end -}}
{{- $_ := set $values "deprecated" $found -}}
{{- end -}}

{{/* Applies one level of the table. Helm has merged the defaults already, so a new name counts only if its value differs
from the default. */}}
{{- define "pullback.rename" -}}
{{- $value := .value -}}
{{- if kindIs "slice" $value -}}
{{- range $value -}}{{- include "pullback.rename" (set (omit $ "value") "value" .) -}}{{- end -}}
{{- else if kindIs "map" $value -}}
{{- range $old, $new := .renames.keys -}}
{{- if hasKey $value $old -}}
{{- $default := get $.defaults (print $.path $new) -}}
{{- $given := get $value $old -}}
{{- if or (not (hasKey $value $new)) (eq (toJson (get $value $new)) (toJson $default)) -}}
{{- $_ := set $value $new $given -}}
{{- else if and (kindIs "map" $given) (kindIs "map" (get $value $new)) -}}
{{- $_ := set $value $new (mustMergeOverwrite $given (get $value $new)) -}}
{{- end -}}
{{- if and (kindIs "map" $default) (kindIs "map" $given) -}}
{{- range $key, $entry := $default -}}{{- if not (hasKey $given $key) -}}{{- $_ := set $given $key $entry -}}{{- end -}}{{- end -}}
{{- end -}}
{{- $_ := unset $value $old -}}
{{- $_ := set $.found (print $.path $old) (print $.path $new) -}}
{{- end -}}
{{- end -}}
{{- range $name, $renames := .renames.below -}}
{{- $inner := get $value $name -}}
{{- with get (default (dict) $renames.values) (toString $inner) -}}
{{- $_ := set $value $name . -}}
{{- $_ := set $.found (printf "%s%s: %s" $.path $name $inner) . -}}
{{- end -}}
{{- include "pullback.rename" (dict "value" $inner "renames" $renames "defaults" $.defaults "path" (print $.path $name ".") "found" $.found) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The suffixes of the approver's ClusterRole. The old one stays where it is in use, because bindings refer to it. */}}
{{- define "pullback.approverRoles" -}}
{{- $old := printf "%s-captain" (include "pullback.fullname" .) -}}
approver{{ if or (hasKey .Values.deprecated "people.captain") (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $old) }} captain{{ end }}
{{- end -}}
