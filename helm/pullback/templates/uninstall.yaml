{{- /*
Flagger waits for ever at a webhook that does not answer, so the webhooks and the holds go before the daemon.
The name of the Job says what to do if it fails, because Helm's error shows nothing else.
Without a cluster (helm template), the output can go to kubectl, which would run this hook at once. It then does nothing.
*/ -}}
{{- $name := include "pullback.fullname" . -}}
{{- $config := include "pullback.config" . | fromYaml -}}
{{- $isHook := .Capabilities.APIVersions.Has "apps/v1/Deployment" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name | trunc 16 | trimSuffix "-" }}-if-this-fails-use-no-hooks-then-unprotect-all
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  # Less than the default timeout of Helm, so that Helm's error names this Job.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: {{ ternary 3600 0 $isHook }}
  template:
    metadata:
      # Other labels than those of the daemon, so that its Service does not select this pod. A sidecar would never end.
      labels:
        app.kubernetes.io/name: {{ include "pullback.name" . }}-uninstall
        app.kubernetes.io/instance: {{ .Release.Name }}
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      serviceAccountName: {{ include "pullback.serviceAccountName" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      restartPolicy: Never
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- if not (kindIs "invalid" .Values.runAsUser) }}
        runAsUser: {{ int64 .Values.runAsUser }}
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: unprotect
          image: {{ include "pullback.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if not $isHook }}
          command: ["true"]
          {{- end }}
          args: [unprotect, --all, --uninstall, "--installation={{ .Release.Namespace }}/{{ $name }}"]
          env:
            - name: PULLBACK_KUBERNETES__NAMESPACES
              value: {{ dig "kubernetes" "namespaces" (list) $config | toJson | quote }}
            - name: PULLBACK_LEASE__NAME
              value: {{ $config.lease.name | quote }}
            - name: PULLBACK_LEASE__NAMESPACE
              value: {{ default .Release.Namespace $config.lease.namespace | quote }}
          # It reads the same objects as the daemon. It requests little CPU time, so that it fits beside the daemon.
          resources: {{- mergeOverwrite (deepCopy (default (dict) .Values.resources)) (dict "requests" (dict "cpu" "10m")) | toYaml | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
