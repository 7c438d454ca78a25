{{/* Validation that values.schema.json cannot express. Each message names the value and the expectation. */}}
{{- define "pullback.refusals" -}}
{{- $rbac := .Values.rbac -}}
{{- if and $rbac.clusterWide $rbac.namespaces -}}
{{- fail "rbac: expected either namespaces or clusterWide: true, got both" -}}
{{- end -}}
{{- if not (or $rbac.clusterWide $rbac.namespaces) -}}
{{- fail "rbac: expected rbac.namespaces (existing namespaces where the canaries are: --set 'rbac.namespaces={shop,checkout}') or rbac.clusterWide=true, got neither" -}}
{{- end -}}
{{- $config := include "pullback.config" . | fromYaml -}}
{{- if and $rbac.namespaces (not $config.kubernetes.namespaces) -}}
{{- fail "config.kubernetes.namespaces: an empty list means the whole cluster, but rbac.namespaces allows only some namespaces; remove this setting, its default is rbac.namespaces" -}}
{{- end -}}
{{- range $config.kubernetes.namespaces -}}
{{- if not (or $rbac.clusterWide (has . $rbac.namespaces)) -}}
{{- fail (printf "config.kubernetes.namespaces: %q is not in rbac.namespaces; remove this setting, its default is rbac.namespaces" .) -}}
{{- end -}}
{{- end -}}
{{- with $config.web.alertmanager -}}
{{- if not (or .bearer_token_files .password_files .allow_anonymous) -}}
{{- fail "secrets.alertmanager: expected a bearerToken or a password (secretName and key), or config.web.alertmanager.allow_anonymous=true if a service mesh authenticates callers" -}}
{{- end -}}
{{- end -}}
{{- with $config.web.flagger -}}
{{- if not (or .secret_files .allow_anonymous) -}}
{{- fail "secrets.flagger: expected a webhookSecret (secretName and key), or config.web.flagger.allow_anonymous=true if a service mesh authenticates callers" -}}
{{- end -}}
{{- end -}}
{{- include "pullback.refusedFiles" . -}}
{{- include "pullback.refusedName" . -}}
{{- include "pullback.refusedBindings" . -}}
{{- if not (eq (int (default 8080 $config.web.port)) 8080) -}}
{{- fail "config.web.port: the container's port is 8080; the Service's is service.port" -}}
{{- end -}}
{{- if and .Values.service.webhookPort (eq (int .Values.service.webhookPort) (int .Values.service.port)) -}}
{{- fail "service.webhookPort: expected another port than service.port, or 0 for none" -}}
{{- end -}}
{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.podDisruptionBudget.maxUnavailable) (int .Values.replicas)) -}}
{{- fail "podDisruptionBudget.maxUnavailable: expected no more than replicas" -}}
{{- end -}}
{{- if and .Values.alertmanagerConfig.enabled (not (include "pullback.alertmanagerToken" . | fromYaml)) -}}
{{- fail "alertmanagerConfig.token: expected secretName and key, or an entry in secrets.alertmanager.bearerTokens" -}}
{{- end -}}
{{- with .Values.drill -}}
{{- if .enabled -}}
{{- if not (or .alertmanagerUrls (dig "alert_polling" "alertmanager_urls" (list) $config)) -}}
{{- fail "drill.alertmanagerUrls: expected the URLs of Alertmanager (http://alertmanager-operated.monitoring:9093), here or in config.alert_polling.alertmanager_urls" -}}
{{- end -}}
{{- if and $rbac.clusterWide (not .namespace) -}}
{{- fail "drill.namespace: required with rbac.clusterWide" -}}
{{- end -}}
{{- if and .namespace $config.kubernetes.namespaces (not (has .namespace $config.kubernetes.namespaces)) -}}
{{- fail (printf "drill.namespace: %q is not watched; expected one of %s" .namespace (join ", " $config.kubernetes.namespaces)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with .Values.people -}}
{{- if .approvalPolicy.enabled -}}
{{- if not (or .approvalPolicy.users .approvalPolicy.groups) -}}
{{- fail "people.approvalPolicy: expected users or groups, because otherwise no user could approve a promotion" -}}
{{- end -}}
{{- if semverCompare "<1.30-0" $.Capabilities.KubeVersion.Version -}}
{{- fail (printf "people.approvalPolicy: needs Kubernetes 1.30 or newer (ValidatingAdmissionPolicy), this is %s" $.Capabilities.KubeVersion.Version) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* After an upgrade, each webhook with a shared password would get 401. An empty list has ended its use. */}}
{{- define "pullback.refusedCredentials" -}}
{{- $step := "the shared password of Flagger was removed; see \"Replace the shared password of Flagger\" in CHANGELOG.md" -}}
{{- $flagger := .Values.secrets.flagger -}}
{{- range $name := list "passwords" "bearerTokens" -}}
{{- if get $flagger $name -}}{{- fail (printf "secrets.flagger.%s: %s" $name $step) -}}{{- end -}}
{{- $_ := unset $flagger $name -}}
{{- end -}}
{{- if has (dict "secretName" "pullback-flagger" "key" "secret") (default (list) $flagger.webhookSecrets) -}}
{{- $keys := (lookup "v1" "Secret" .Release.Namespace "pullback-flagger").data | default (dict) -}}
{{- if and $keys.password (not $keys.secret) -}}
{{- fail (printf "the Secret pullback-flagger has the key password, and no key secret: %s" $step) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* An upgrade deletes the first name of the approver's ClusterRole. A binding to it would silently grant nothing. */}}
{{- define "pullback.refusedBindings" -}}
{{- $name := include "pullback.fullname" . -}}
{{- $removed := printf "%s-captain" $name -}}
{{- if and .Values.people.create (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $removed) -}}
{{- range $kind := list "RoleBinding" "ClusterRoleBinding" -}}
{{- range (lookup "rbac.authorization.k8s.io/v1" $kind "" "").items -}}
{{- if and (eq .roleRef.kind "ClusterRole") (eq .roleRef.name $removed) -}}
{{- $binding := list .metadata.namespace .metadata.name | compact | join "/" -}}
{{- fail (printf "the ClusterRole %s was removed; replace the %s %s by a binding to %s-approver" $removed $kind $binding $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "pullback.refusedFiles" -}}
{{- $names := list -}}
{{- range .Values.secretFiles -}}
{{- if has .name $names -}}
{{- fail (printf "secretFiles: duplicate name %q" .name) -}}
{{- end -}}
{{- $names = append $names .name -}}
{{- end -}}
{{- range $caller, $from := .Values.secrets -}}
{{- $references := list -}}
{{- range values $from -}}{{- $references = concat $references . -}}{{- end -}}
{{- if ne (len $references) (len (uniq $references)) -}}
{{- fail (printf "secrets.%s: duplicate key of the same Secret" $caller) -}}
{{- end -}}
{{- end -}}
{{- $provided := include "pullback.providedFiles" . | fromYamlArray -}}
{{- range regexFindAll (printf "\"%s/[^\"]*\"" (include "pullback.secretsPath" .)) (.Values.config | toJson) -1 -}}
{{- $path := trimAll "\"" . -}}
{{- if not (has $path $provided) -}}
{{- fail (printf "config: names %s, which has no entry in secretFiles; existing files: %s" $path (join ", " $provided)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The names of ClusterRoles have no namespace, so two installations cannot have the same name. Helm's own error suggests to
change the owner of the role, which would take it from the other installation.
*/}}
{{- define "pullback.refusedName" -}}
{{- $name := include "pullback.fullname" . -}}
{{- $roles := list -}}
{{- if .Values.people.create -}}
{{- $roles = append $roles (printf "%s-viewer" $name) -}}
{{- end -}}
{{- if and .Values.rbac.create .Values.rbac.clusterWide -}}
{{- $roles = append $roles $name -}}
{{- end -}}
{{- if and .Values.rbac.create .Values.people.allowImpersonation (include "pullback.buttonUsers" . | fromYamlArray) -}}
{{- $roles = append $roles (printf "%s-impersonation" $name) -}}
{{- end -}}
{{- range $role := $roles -}}
{{- $found := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $role -}}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-namespace" $.Release.Namespace $found -}}
{{- if ne $owner $.Release.Namespace -}}
{{- fail (printf "the ClusterRole %s belongs to the installation in the namespace %s. Give this installation another name: use another release name, or add --set fullnameOverride=%s" $role $owner (printf "%s-%s" (trunc 24 $.Release.Namespace | trimSuffix "-") $name | trunc 44 | trimSuffix "-")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
