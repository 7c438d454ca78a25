# config/pullback.yaml of this commit, without comments.
alert_polling:
  alertmanager_urls: []
  bearer_token_file: null
  ca_file: null
  headers: {}
  interval: 30s
  match: []
  password_file: null
  receiver: ''
  timeout: 5s
  username: pullback
cleanup:
  grace_period: 60s
  policy: scale-to-zero
  shorten_progress_deadline: false
  shorten_progress_deadline_after: 15s
correlation:
  clock_tolerance: 5s
  external_labels: {}
  fallback: auto
  infrastructure_namespaces:
  - envoy-gateway-system
  - flagger-system
  - argo-rollouts
  - ingress-nginx
  - istio-gateway
  - istio-ingress
  - istio-system
  - kong
  - kube-prometheus-stack
  - kube-system
  - linkerd
  - linkerd-viz
  - monitoring
  - nginx-ingress
  - observability
  - opentelemetry
  - projectcontour
  - prometheus
  - traefik
  - traefik-system
  labels:
    application:
    - app
    - service
    - destination_service_name
    - job
    - application
    - app_kubernetes_io_name
    - destination_app
    - destination_canonical_service
    - dst_service
    - service_name
    canary:
    - canary
    - name
    host:
    - host
    - destination_service
    - authority
    - server_name
    - server_address
    - http_host
    namespace:
    - namespace
    - destination_workload_namespace
    - destination_service_namespace
    - exported_namespace
    - kubernetes_namespace
    - dst_namespace
    - k8s_namespace_name
    pod:
    - pod
    - pod_name
    - kubernetes_pod_name
    - dst_pod
    - k8s_pod_name
    - replicaset
    - k8s_replicaset_name
    route:
    - ingress
    - httproute
    - virtualservice
    template_version:
    - version
    - app.kubernetes.io/version
    version:
    - version
    - destination_version
    - revision
    - pod_template_hash
    - rollouts_pod_template_hash
    - app_kubernetes_io_version
    - destination_canonical_revision
    - dst_pod_template_hash
    - service_version
    workload:
    - deployment
    - workload
    - destination_workload
    - rollout
    - daemonset
    - statefulset
    - dst_deployment
    - k8s_deployment_name
detection:
  cpu_share: 0.65
  false_alarm: 0.001
  gateways: []
  interval: 330ms
  latency_tolerance: 0.05
  latency_warm_up: 60s
  metrics: []
  min_share: 0.6
  mode: report
  path: /metrics
  port: 0
  source: auto
  strike_duration: 60s
  timeout: 1s
  tolerance: 0.003
  warm_up: 5s
  warm_up_tolerance: 0.02
evidence:
  log_bytes: 32768
  log_lines: 0
  max_pods: 5
  redact: []
  timeout: 15s
follow_ups:
  argocd_namespace: argocd
  gitops: false
  give_up_after: 15m
  helm: {}
  timeout: 10s
gates:
  checks: {}
  closed_notice_after: 4h
  pre_rollout_timeout: 5s
  profiles:
    default:
      confirm_rollout: []
      detection: {}
      enforce: false
      load: ''
      pre_rollout: []
      promotion: null
      rollout: []
      rules:
        error_rate: 0.015
        fast_error_rate: 0.1
        latency_ratio: 1.2
      stages: null
  prometheus_url: ''
  recheck_interval: 5s
  response_timeout: 800ms
  retry_interval: 20s
  stage_driver_failure_threshold: 3
  stage_driver_interval: 10s
kubernetes:
  cluster_domain: cluster.local
  context: null
  discovery_interval: 15s
  istio_root_namespace: istio-system
  kubeconfig: null
  namespaces: []
  share_settings: false
  stale_after: 45s
  timeout: 2s
  trusted_route_namespaces: []
  watch_timeout: 20s
lease:
  duration: 15s
  name: pullback
  namespace: ''
  renew_deadline: 10s
  retry_period: 2s
lifecycle:
  drain_timeout: 5s
  shutdown_delay: 0s
log:
  format: json
  level: info
notices:
  channels:
    events:
      kind: kubernetes-events
  dashboard_url: ''
  drills: false
  manual_incidents: true
policy:
  promotion:
    approval: required
    approvals: 1
    bake: 10m
    expires: 4h
    on_alert: page
  rules:
  - action: rollback
    match:
    - severity=~"(?i)critical"
  - action: pause
    match:
    - severity=~"(?i)warning"
  severity: P1
  stages:
  - soak: 15m
    weight: 0
  - soak: 30m
    weight: 5
  - soak: 30m
    weight: 25
  - soak: 30m
    weight: 50
  watchdog_alertname: Watchdog
  watchdog_timeout: 5m
prometheus:
  bearer_token_file: null
  ca_file: null
  headers: {}
  password_file: null
  username: pullback
proof:
  prometheus_query: sum(rate(istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"}[1m]))
  prometheus_timeout: 5s
  prometheus_url: ''
  read_interval: 4s
  read_interval_after_proof: 10s
  window: 12s
retention:
  interval: 5m
  max_age: 30d
  max_per_canary: 50
rollback:
  backoff_initial: 50ms
  backoff_max: 2s
  deadline: 120s
  dry_run: false
  fallback: none
  queue_size: 1000
web:
  alertmanager:
    allow_anonymous: false
    bearer_token_files:
    - /etc/pullback/secrets/alertmanager-token
    password_files: []
    username: pullback
  body_limit: 1048576
  body_timeout: 10s
  chart_window: 60s
  connections: 1000
  connections_per_address: 100
  dashboard:
    allow_anonymous: false
    bearer_token_files: []
    password_files: []
    username: pullback
  flagger:
    allow_anonymous: false
    secret_files:
    - /etc/pullback/secrets/flagger-secret
  host: 0.0.0.0
  keep_alive: 15s
  port: 8080
  response_timeout: 8s
  tls:
    certificate_file: null
    client_ca_file: null
    key_file: null
