{{- define "pullback.secretsPath" -}}/etc/pullback/secrets{{- end -}}
{{- define "pullback.tlsPath" -}}/etc/pullback/tls{{- end -}}

{{/* The file paths for one list of `secrets`. Takes a dict with the caller and the list. */}}
{{- define "pullback.callerFiles" -}}
{{- $files := list -}}
{{- range .from -}}
{{- $files = append $files (printf "%s/callers/%s/%s/%s" (include "pullback.secretsPath" $) $.caller .secretName .key) -}}
{{- end -}}
{{- toYaml $files -}}
{{- end -}}

{{/* The configuration of Pullback: the values that the chart sets, with .Values.config merged over them. */}}
{{- define "pullback.config" -}}
{{- $web := dict "tls" (dict) -}}
{{- range $caller, $from := .Values.secrets -}}
{{- $files := dict -}}
{{- range $setting, $value := dict "bearer_token_files" "bearerTokens" "password_files" "passwords" "secret_files" "webhookSecrets" -}}
{{- if hasKey $from $value -}}
{{- $_ := set $files $setting (include "pullback.callerFiles" (dict "caller" $caller "from" (get $from $value)) | fromYamlArray) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $web $caller $files -}}
{{- end -}}
{{- if .Values.tls.secretName -}}
{{- $path := include "pullback.tlsPath" . -}}
{{- $_ := set $web "tls" (dict "certificate_file" (printf "%s/tls.crt" $path) "key_file" (printf "%s/tls.key" $path)) -}}
{{- end -}}
{{- $kubernetes := dict "namespaces" (uniq .Values.rbac.namespaces) "share_settings" true -}}
{{- $generated := dict "web" $web "kubernetes" $kubernetes "lease" (dict "name" (include "pullback.fullname" .)) -}}
{{- toYaml (mustMergeOverwrite $generated (deepCopy .Values.config)) -}}
{{- end -}}

{{/* A duration of the configuration (a number, or 250ms, 30s, 5m, 1h, 1d) in seconds, rounded up. */}}
{{- define "pullback.seconds" -}}
{{- include "pullback.duration" . | float64 | ceil | int64 -}}
{{- end -}}

{{/* All files below the path of the secrets. */}}
{{- define "pullback.providedFiles" -}}
{{- $files := list -}}
{{- range $caller, $from := .Values.secrets -}}
{{- range values $from -}}
{{- $files = concat $files (include "pullback.callerFiles" (dict "caller" $caller "from" .) | fromYamlArray) -}}
{{- end -}}
{{- end -}}
{{- range .Values.secretFiles -}}
{{- $files = append $files (printf "%s/%s" (include "pullback.secretsPath" $) .name) -}}
{{- end -}}
{{- toYaml $files -}}
{{- end -}}

{{/* Whether Pullback can redirect the Service of a canary to the stable pods. */}}
{{- define "pullback.redirectsServices" -}}
{{- if ne (toString (dig "rollback" "fallback" "none" .Values.config)) "none" -}}yes{{- end -}}
{{- end -}}

{{/* Whether an alert can revert a promotion. Pullback then needs the permission to change Deployments. */}}
{{- define "pullback.revertsPromotions" -}}
{{- $promotions := list (dig "policy" "promotion" (dict) .Values.config) -}}
{{- range $_, $profile := dig "gates" "profiles" (dict) .Values.config -}}
{{- $promotions = append $promotions (dig "promotion" (dict) (default (dict) $profile)) -}}
{{- end -}}
{{- range $promotions -}}
{{- if eq (toString (dig "on_alert" "page" (default (dict) .))) "revert" -}}yes{{- end -}}
{{- end -}}
{{- end -}}

{{/* Whether there is a check of kind job. Pullback then needs the permission to create Jobs. */}}
{{- define "pullback.runsJobs" -}}
{{- $checks := dig "gates" "checks" (dict) .Values.config -}}
{{- range $_, $check := $checks -}}
{{- if eq (toString $check.kind) "job" -}}yes{{- end -}}
{{- end -}}
{{- end -}}

{{/* The Kubernetes users whose actions Pullback carries out, because they use buttons in a chat. */}}
{{- define "pullback.buttonUsers" -}}
{{- $users := list -}}
{{- range $_, $channel := dig "notices" "channels" (dict) .Values.config -}}
{{- $buttons := default (dict) (dig "buttons" (dict) (default (dict) $channel)) -}}
{{- $users = concat $users (values (default (dict) (dig "users" (dict) $buttons))) -}}
{{- end -}}
{{- toYaml (uniq $users | sortAlpha) -}}
{{- end -}}

{{/* The gateways that Pullback reads. YAML reads `off` as false. */}}
{{- define "pullback.gateways" -}}
{{- $detection := dig "detection" (dict) .Values.config -}}
{{- $isOff := has (dig "mode" "report" $detection | toString) (list "off" "false") -}}
{{- $gateways := default (list) (dig "gateways" (list) $detection) -}}
{{- or $isOff (eq (toString (dig "source" "auto" $detection)) "pods") | ternary (list) $gateways | toYaml -}}
{{- end -}}

{{/* The destinations of requests that the configuration names: namespaces of Services, and ports of other hosts. If a check
connects to canaries, their namespaces are included. */}}
{{- define "pullback.destinations" -}}
{{- $config := include "pullback.config" . | fromYaml -}}
{{- $canaryChecks := (.Files.Get "files/check-kinds.yaml" | fromYaml).connectToCanary -}}
{{- $urls := concat (list (dig "proof" "prometheus_url" "" $config) (dig "gates" "prometheus_url" "" $config)) (dig "alert_polling" "alertmanager_urls" (list) $config) -}}
{{- /* Detection reads the pods of canaries. YAML reads `off` as false. */ -}}
{{- $asksCanaries := not (has (dig "detection" "mode" "report" $config | toString) (list "off" "false")) -}}
{{- range $entries := list (dig "gates" "checks" (dict) $config) (dig "notices" "channels" (dict) $config) -}}
{{- range $entry := values $entries -}}
{{- $urls = concat $urls (list (dig "url" "" $entry) (dig "api_url" "" $entry)) -}}
{{- range dig "insecure" (list) $entry -}}{{- $urls = append $urls (printf "http://%s" .) -}}{{- end -}}
{{- range dig "internal" (list) $entry -}}{{- $urls = append $urls (printf "https://%s" .) -}}{{- end -}}
{{- if has (dig "kind" "" $entry) $canaryChecks -}}{{- $asksCanaries = true -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- $namespaces := list -}}
{{- $ports := list -}}
{{- range $url := $urls -}}
{{- $authority := regexReplaceAll "^https?://(?:[^/?#@]*@)?([^/?#]*).*$" (toString $url) "${1}" -}}
{{- if and $url (not (contains "$" $authority)) -}}
{{- $port := regexFind ":[0-9]+$" $authority | trimPrefix ":" | default (ternary "443" "80" (hasPrefix "https:" $url)) -}}
{{- $ports = append $ports (int $port) -}}
{{- $labels := regexReplaceAll ":[0-9]+$" $authority "" | splitList "." -}}
{{- $namespace := gt (len $labels) 1 | ternary (last (slice $labels 0 (min 2 (len $labels) | int))) $.Release.Namespace -}}
{{- if regexMatch "^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$" $namespace -}}{{- $namespaces = append $namespaces $namespace -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- if $asksCanaries -}}{{- $namespaces = concat $namespaces (default (list) $config.kubernetes.namespaces) -}}{{- end -}}
{{- $every := and $asksCanaries (not $config.kubernetes.namespaces) -}}
{{- dict "namespaces" (uniq $namespaces | sortAlpha) "ports" (uniq $ports) "everyNamespace" $every | toYaml -}}
{{- end -}}
