# helm/pullback/values.yaml of this commit, without comments.
affinity: {}
alertmanagerConfig:
  enabled: false
  labels: {}
  tlsConfig: {}
  token:
    key: ''
    secretName: ''
alertmanagerSnippet:
  caFile: ''
  enabled: true
config:
  lifecycle:
    drain_timeout: 5s
    shutdown_delay: 5s
drill:
  alertmanagerUrls: []
  enabled: false
  namespace: ''
  resources:
    limits:
      memory: 256Mi
    requests:
      cpu: 50m
      memory: 96Mi
  schedule: 17 9 * * 1-5
  timeout: 120s
extraEnv: []
extraVolumeMounts: []
extraVolumes: []
fullnameOverride: ''
generateSecrets: true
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
istio:
  admitPlaintext: auto
nameOverride: ''
networkPolicy:
  egress:
    apiServer:
      ports:
      - 443
      - 6443
      - 8443
      to:
      - ipBlock:
          cidr: 0.0.0.0/0
      - ipBlock:
          cidr: ::/0
    configured: true
    dns:
      ports:
      - 53
      - 5353
      to:
      - namespaceSelector: {}
      - ipBlock:
          cidr: 0.0.0.0/0
      - ipBlock:
          cidr: ::/0
    others: []
    public:
      ports:
      - 443
      to:
      - ipBlock:
          cidr: 0.0.0.0/0
          except:
          - 169.254.0.0/16
      - ipBlock:
          cidr: ::/0
          except:
          - fe80::/10
  enabled: true
  ingress:
    alertmanager:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: alertmanager
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: grafana
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: vmalertmanager
    flagger:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: flagger
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app: flagger
    others: []
    prometheus:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: prometheus
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: vmagent
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: vmsingle
  istio: auto
nodeSelector: {}
people:
  allowImpersonation: false
  approvalPolicy:
    enabled: false
    groups: []
    users: []
  approver:
    aggregateToAdmin: false
  create: true
  operator:
    aggregateToEdit: false
  viewer:
    aggregateToView: true
podAnnotations: {}
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1
podLabels: {}
priorityClassName: ''
prometheusRule:
  enabled: false
  files:
  - application-rules
  - business-rules
  - canary-rules
  - pullback-rules
  - watchdog-rules
  labels: {}
  runbookUrl: ''
  thresholds:
    drillAgeHours: 96
    errorRate: 0.015
    fastErrorRate: 0.1
    fastRequests: 10
    latencyRatio: 1.2
    requests: 20
rbac:
  clusterWide: false
  create: true
  namespaces: []
replicas: 2
resources:
  limits:
    memory: 512Mi
  requests:
    cpu: 300m
    memory: 256Mi
runAsUser: null
secretFiles: []
secrets:
  alertmanager:
    bearerTokens:
    - key: token
      secretName: pullback-alertmanager
    passwords: []
  dashboard:
    bearerTokens: []
    passwords: []
  flagger:
    webhookSecrets:
    - key: secret
      secretName: pullback-flagger
service:
  annotations: {}
  port: 8080
  webhookPort: 80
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
tls:
  secretName: ''
tolerations: []
topologySpreadConstraints: []
upgradeDefinitions: true
