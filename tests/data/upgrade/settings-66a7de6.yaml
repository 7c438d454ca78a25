# config/pullback.yaml of this commit, without comments.
cleanup: {grace: 60s, nudge: false, nudge_after: 15s, policy: scale-to-zero}
correlation:
  clock_tolerance: 5s
  fallback: refuse
  labels:
    application: [app, service, destination_service_name]
    canary: [canary, name]
    host: [host, destination_service, authority, server_name]
    namespace: [namespace, destination_workload_namespace, destination_service_namespace, exported_namespace, kubernetes_namespace]
    template_version: [version, app.kubernetes.io/version]
    version: [version, destination_version, revision, pod_template_hash]
    workload: [deployment, workload, destination_workload]
evidence:
  log_bytes: 32768
  log_lines: 200
  pods: 5
  redact: []
  within: 15s
follow_ups:
  argocd_namespace: argocd
  gitops: false
  give_up_after: 15m
  helm: {}
  timeout: 10s
gates:
  answer_within: 800ms
  checks: {}
  drive_every: 10s
  drive_threshold: 3
  pre_rollout_within: 5s
  profiles:
    default:
      confirm_rollout: []
      load: ''
      pre_rollout: []
      promotion: null
      rollout: []
      stages: null
  prometheus_url: ''
  recheck: 5s
  refusing_late: 4h
  retry: 20s
kubernetes:
  absent_retry: 15s
  cluster_domain: cluster.local
  context: null
  kubeconfig: null
  namespaces: []
  stale_after: 45s
  timeout: 2s
  watch_timeout: 20s
lease: {duration: 15s, name: pullback, namespace: '', renew_deadline: 10s, retry: 2s}
lifecycle: {drain: 5s, linger: 0s}
log: {format: json, level: info}
notices:
  channels:
    events: {kind: kubernetes-events}
  dashboard_url: ''
  drills: false
policy:
  promotion: {approval: required, approvals: 1, bake: 10m, expires: 4h}
  rules:
  - act: rollback
    match: [severity="critical"]
  - act: pause
    match: [severity="warning"]
  severity: P1
  stages:
  - {soak: 15m, weight: 0}
  - {soak: 30m, weight: 5}
  - {soak: 30m, weight: 25}
  - {soak: 30m, weight: 50}
  watchdog_alertname: Watchdog
  watchdog_late: 5m
proof: {prometheus_query: 'sum(rate(istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"}[1m]))', prometheus_timeout: 5s,
  prometheus_url: '', read_back: 1s, read_back_after: 5s, window: 5s}
pull:
  alertmanager_urls: []
  bearer_token_file: null
  every: 30s
  password_file: null
  receiver: ''
  timeout: 5s
  username: pullback
records: {keep: 50, keep_for: 30d, prune_every: 5m}
rollback: {backoff_first: 50ms, backoff_most: 2s, deadline: 120s, dry_run: false, mailbox: 1000, second_brake: none}
web:
  alertmanager:
    allow_anonymous: false
    bearer_token_files: [/etc/pullback/secrets/alertmanager-token]
    password_files: []
    username: pullback
  answer_within: 8s
  body_limit: 1048576
  body_timeout: 10s
  connections: 1000
  console:
    allow_anonymous: false
    bearer_token_files: []
    password_files: []
    username: pullback
  flagger:
    allow_anonymous: false
    bearer_token_files: []
    password_files: [/etc/pullback/secrets/flagger-password]
    username: pullback
  host: 0.0.0.0
  keep_alive: 15s
  port: 8080
  tls: {certificate_file: null, client_ca_file: null, key_file: null}
