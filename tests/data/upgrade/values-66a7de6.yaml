# helm/pullback/values.yaml of this commit, without comments.
affinity: {}
alertmanagerConfig:
  enabled: false
  labels: {}
  token: {key: '', secretName: ''}
alertmanagerSnippet: {enabled: true}
config:
  lifecycle: {drain: 5s, linger: 5s}
drill:
  alertmanagerUrls: []
  enabled: false
  namespace: ''
  resources:
    limits: {memory: 256Mi}
    requests: {cpu: 50m, memory: 96Mi}
  schedule: 17 9 * * 1-5
  timeout: 120s
extraEnv: []
extraVolumeMounts: []
extraVolumes: []
fullnameOverride: ''
gitops:
  allowPatch: false
  namespaces: []
grafanaDashboards:
  annotations: {}
  enabled: true
  label: grafana_dashboard
  labelValue: '1'
helm:
  allowSecrets: false
  namespaces: []
image:
  digest: ''
  pullPolicy: IfNotPresent
  pullSecrets: []
  repository: pullback
  tag: ''
nameOverride: ''
networkPolicy:
  egress:
    alertmanager:
      ports: [9093]
      to:
      - namespaceSelector:
          matchLabels: {kubernetes.io/metadata.name: monitoring}
    apiServer:
      ports: [443, 6443]
      to:
      - ipBlock: {cidr: 0.0.0.0/0}
      - ipBlock: {cidr: '::/0'}
    dns:
      ports: [53]
      to:
      - namespaceSelector: {}
      - ipBlock: {cidr: 169.254.20.10/32}
    notices:
      ports: [443]
      to:
      - ipBlock:
          cidr: 0.0.0.0/0
          except: [169.254.0.0/16]
      - ipBlock:
          cidr: ::/0
          except: ['fe80::/10']
    others: []
    prometheus:
      ports: [9090]
      to:
      - namespaceSelector:
          matchLabels: {kubernetes.io/metadata.name: monitoring}
  enabled: false
  ingress:
    alertmanager:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
      podSelector:
        matchLabels: {app.kubernetes.io/name: alertmanager}
    flagger:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: flagger-system}
      podSelector:
        matchLabels: {app.kubernetes.io/name: flagger}
    others: []
    prometheus:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}
nodeSelector: {}
people:
  approvalPolicy:
    enabled: false
    groups: []
    users: []
  captain: {aggregateToAdmin: false}
  create: true
  operator: {aggregateToEdit: false}
  viewer: {aggregateToView: true}
podAnnotations: {}
podDisruptionBudget: {enabled: true, maxUnavailable: 1}
podLabels: {}
priorityClassName: ''
prometheusRule:
  enabled: false
  files: [application-rules, business-rules, canary-rules, pullback-rules, watchdog-rules]
  labels: {}
  runbookUrl: ''
  thresholds: {drillAgeHours: 96, errorRate: 0.015, fastErrorRate: 0.1, fastRequests: 10, latencyRatio: 1.2, requests: 20}
rbac:
  clusterWide: false
  create: true
  namespaces: []
replicas: 2
resources:
  limits: {memory: 512Mi}
  requests: {cpu: 100m, memory: 128Mi}
runAsUser: null
secretFiles: []
secrets:
  alertmanager:
    bearerTokens:
    - {key: token, secretName: pullback-alertmanager}
    passwords: []
  console:
    bearerTokens: []
    passwords: []
  flagger:
    bearerTokens: []
    passwords:
    - {key: password, secretName: pullback-flagger}
service:
  annotations: {}
  hookPort: 80
  port: 8080
serviceAccount:
  annotations: {}
  create: true
  name: ''
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
  scrapeTimeout: 10s
  tlsConfig: {}
startupSeconds: 60
tls: {secretName: ''}
tolerations: []
topologySpreadConstraints: []
