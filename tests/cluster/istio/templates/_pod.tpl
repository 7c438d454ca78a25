{{- /* The end of a pod template, after its labels. Each answer names the version and the setting with which its pod has started. */}}
{{- define "pod" }}
      annotations:
        checksum/config: {{ include (print .root.Template.BasePath "/settings.yaml") .root | sha256sum }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      terminationGracePeriodSeconds: 5
      volumes: [{name: programs, configMap: {name: programs}}]
      containers:
        - name: server
          image: {{ .root.Values.image.repository }}:{{ ternary "v1" "v2" (hasPrefix "v1" .tag) }}
          command: [python, /programs/summit.py]
          envFrom: [{configMapRef: {name: {{ .root.Release.Name }}-settings}}]
          env:
            - {name: VERSION, value: "{{ .tag }}/$(BEHAVIOR)"}
            - {name: AFTER, value: "0"}
            - {name: PORT, value: "8080"}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {path: /health, port: http}, periodSeconds: 2}
          resources: {requests: {cpu: 10m}}
          volumeMounts: [{name: programs, mountPath: /programs}]
{{- end }}
