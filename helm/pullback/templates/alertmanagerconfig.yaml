{{- if .Values.alertmanagerConfig.enabled }}
{{- $file := .Files.Get "files/alertmanager/alertmanager.yaml" | fromYaml -}}
{{- $token := include "pullback.alertmanagerToken" . | fromYaml -}}
apiVersion: monitoring.coreos.com/v1alpha1
kind: AlertmanagerConfig
metadata:
  name: {{ include "pullback.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
    {{- with .Values.alertmanagerConfig.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The routes of config/alertmanager. The operator sets `continue: true`, so alerts continue to your own routes. An alert that
  # matches here no longer reaches your default receiver, and an AlertmanagerConfig cannot name that receiver. So add the last route
  # of config/alertmanager to your own configuration.
  route:
    receiver: {{ $file.route.receiver }}
    matchers:
      - {name: alertname, matchType: "=~", value: "Canary.+|PullbackDrill|Watchdog"}
    routes:
      {{- range initial $file.route.routes }}
      - receiver: {{ .receiver }}
        matchers:
          {{- range .matchers }}
          {{- $type := regexFind "=~|!~|!=|=" . }}
          {{- $parts := splitn $type 2 . }}
          - name: {{ trim $parts._0 }}
            matchType: {{ $type | quote }}
            value: {{ $parts._1 | trim | trimAll "\"" | quote }}
          {{- end }}
        groupBy: {{ .group_by | toJson }}
        groupWait: {{ .group_wait }}
        groupInterval: {{ .group_interval }}
        repeatInterval: {{ .repeat_interval }}
        continue: {{ default false .continue }}
      {{- end }}
  receivers:
    {{- range $file.receivers }}
    - name: {{ .name }}
      {{- with .webhook_configs }}
      webhookConfigs:
        {{- range . }}
        - url: {{ include "pullback.url" $ }}/webhooks/alertmanager
          sendResolved: {{ .send_resolved }}
          maxAlerts: {{ .max_alerts }}
          httpConfig:
            authorization:
              type: Bearer
              credentials:
                name: {{ $token.secretName }}
                key: {{ $token.key }}
            {{- with $.Values.alertmanagerConfig.tlsConfig }}
            tlsConfig: {{- toYaml . | nindent 14 }}
            {{- else }}
            {{- with $.Values.tls.secretName }}
            tlsConfig:
              ca:
                secret: {name: {{ . }}, key: ca.crt}
            {{- end }}
            {{- end }}
        {{- end }}
      {{- end }}
    {{- end }}
{{- end }}
