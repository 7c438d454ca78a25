{{- $config := include "pullback.config" . | fromYaml -}}
{{- $scheme := include "pullback.scheme" . | upper -}}
{{- $shutdownDelay := include "pullback.seconds" (dig "lifecycle" "shutdown_delay" "0s" $config) | int -}}
{{- $drainTimeout := include "pullback.seconds" (dig "lifecycle" "drain_timeout" "5s" $config) | int -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "pullback.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels: {{- include "pullback.selectorLabels" . | nindent 6 }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      # Starts a new pod before it stops an old one, so that all replicas are always available.
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels: {{- include "pullback.labels" . | nindent 8 }}
        {{- with omit .Values.podLabels "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: pullback
        # Pullback reads the configuration only at the start, so a change must restart the pods.
        checksum/config: {{ include "pullback.config" . | sha256sum }}
        {{- $key := "traffic.sidecar.istio.io/excludeOutboundPorts" }}
        {{- $given := .Values.podAnnotations | default dict }}
        # A sidecar of Istio would answer the reads of other proxies with its own metrics.
        {{ $key }}: {{ printf "15090,15020,%s" (get $given $key) | nospace | splitList "," | compact | uniq | join "," | quote }}
        {{- with omit $given $key }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "pullback.serviceAccountName" . }}
      automountServiceAccountToken: true
      # Otherwise Kubernetes would set variables such as PULLBACK_PORT for a Service named pullback: the prefix of settings.
      enableServiceLinks: false
      # lifecycle.shutdown_delay, lifecycle.drain_timeout, and 20 seconds to close connections and release the Lease.
      terminationGracePeriodSeconds: {{ add $shutdownDelay $drainTimeout 20 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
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
        - name: pullback
          image: {{ include "pullback.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          env:
            # Also for `kubectl exec ... pullback status`.
            - name: PULLBACK_CONFIG
              value: /etc/pullback/config/pullback.yaml
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          {{- if dig "web" "tls" "client_ca_file" "" $config }}
          # The kubelet has no client certificate, so it can only test whether the port is open.
          startupProbe:
            tcpSocket: {port: http}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: {{ .Values.startupSeconds }}
          livenessProbe:
            tcpSocket: {port: http}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          {{- else }}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: {{ .Values.startupSeconds }}
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/pullback/config
              readOnly: true
            - name: secrets
              mountPath: {{ include "pullback.secretsPath" . }}
              readOnly: true
            {{- if .Values.tls.secretName }}
            - name: tls
              mountPath: {{ include "pullback.tlsPath" . }}
              readOnly: true
            {{- end }}
            # For cosign, which checks of kind signature run.
            - name: tmp
              mountPath: /tmp
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "pullback.fullname" . }}
        - name: secrets
          projected:
            # Readable by any uid. There is only one user in the container.
            defaultMode: 0444
            {{- /* The API server drops an empty list, so Argo CD would always report a difference. */}}
            {{- with include "pullback.secretSources" . }}
            sources: {{- . | nindent 14 }}
            {{- end }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ . }}
            defaultMode: 0444
        {{- end }}
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "pullback.selectorLabels" . | nindent 20 }}
        {{- end }}
      topologySpreadConstraints:
        {{- if .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          # Counts only pods of the same revision. Otherwise old pods would influence the distribution of new ones.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "pullback.selectorLabels" $ | nindent 14 }}
        {{- end }}
        {{- end }}
