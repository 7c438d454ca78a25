# All settings of Pullback with their defaults. docs/reference/configuration.md describes each of them.
#
#   pullback serve --config pullback.yaml        pullback check-config pullback.yaml
#
# An environment variable replaces a setting of this file: PULLBACK_<GROUP>__<FIELD>, for example PULLBACK_LOG__LEVEL=debug.
# Lists and objects are written as JSON. A duration is a number of seconds, or a text such as 250ms, 30s, 5m or 1h.
# Pullback does not start with an unknown setting.

policy:
  # What alerts cause. The first rule that matches applies. An alert that matches no rule is logged and has no effect.
  # Matchers are written as in Alertmanager. The action is one of:
  #   rollback  sets the canary to 0%
  #   pause     prevents traffic increases while the alert fires
  #   ignore    does nothing
  rules:
    - match: ['severity=~"(?i)critical"']
      action: rollback
    - match: ['severity=~"(?i)warning"']
      action: pause
  severity: P1                      # of the incident that a rollback opens: P1 to P5. A rule can have its own severity
  watchdog_alertname: Watchdog      # an alert that always fires, to detect a broken connection. "": none
  watchdog_timeout: 5m              # /readyz warns after this time without it. Use several times its repeat_interval
  # How long a revision stays at a weight before the next increase. Each stage applies up to the weight of the next one.
  # With these values, a new revision gets no traffic for the first 15 minutes. []: no soak times.
  stages: [{weight: 0, soak: 15m}, {weight: 5, soak: 30m}, {weight: 25, soak: 30m}, {weight: 50, soak: 30m}]
  promotion:
    approval: required              # the promotion waits for `pullback approve`. Or: none
    approvals: 1                    # how many different people must approve
    expires: 4h                     # the longest time that an approval is valid
    bake: 10m                       # how long after the promotion a rollback alert still has an effect
    on_alert: page                  # such an alert notifies a person. revert: it also brings the last version back

gates:
  # Checks have a name that you choose, a kind, and the options of that kind. Texts can have variables:
  #   $namespace $name $workload $service $canary_service   names of the canary and its Kubernetes objects
  #   $primary $stable_service                              the stable workload and its Service
  #   $revision                                             the revision. Empty at confirm_rollout
  #   $template                                             a hash of the pod template
  #   $version                                              the version label of the pods, or their image tag
  #   $weight $window                                       percent of traffic; the time to measure, for example 90s
  checks: {}
    # health: {kind: http, url: "http://$canary_service.$namespace:8080/health", json: {status: ok}, latency: 500ms}
    # images: {kind: image, internal: [registry.example.internal]}   # name registries that have a private address
    # release: {kind: image, images: ["ghcr.io/shop/client:$version", "ghcr.io/shop/gateway:$version"]}   # more images
    # signed: {kind: signature, key: /etc/pullback/secrets/cosign.pub}
    # ci: {kind: workflow, repo: summit/server, check: [test], commit: {annotation: example.com/commit}}
    # migrations: {kind: job, config_map: release-jobs, key: migrations-dry-run.yaml, timeout: 15m}
    # no-alerts: {kind: alerts}
    # compared: {kind: requests, margin: 0.01}   # failed requests of the canary pods, compared with the stable pods
    # error-rate: {kind: promql, max: 0.001, query: 'sum(rate(istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace",response_code=~"5.."}[$window])) / sum(rate(istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"}[$window]))'}
  profiles:
    # Names of checks that must pass. `default` applies to every canary without the annotation pullback.dev/profile.
    # Pullback rolls a canary without a controller back if one of its checks fails repeatedly.
    default:
      confirm_rollout: []           # before the canary is scaled up: it has no pods yet
      pre_rollout: []               # before the canary gets traffic: its pods are ready
      rollout: []                   # success criteria, measured over the soak time before each increase
      load: ""                      # a check that sends requests. It starts at each weight; the increase waits for its end
      stages: null                  # replaces policy.stages
      promotion: null               # replaces policy.promotion
      enforce: false                # without a controller: set back a weight that skips a soak time or the approval
      detection: {}                 # replaces mode, tolerances and warm-ups of the group detection
      rules: {error_rate: 0.015, fast_error_rate: 0.1, latency_ratio: 1.2}  # of the alert rules of `pullback protect`
  prometheus_url: ""                # for promql checks without a url. Default: proof.prometheus_url
  response_timeout: 800ms           # for the answer of a gate. Flagger processes no other canary in this time
  pre_rollout_timeout: 5s           # for the optional pre-rollout webhook. Less than the timeout of that webhook
  retry_interval: 20s               # until a failed check runs again. Less than the analysis interval of Flagger
  recheck_interval: 5s              # how long the result of a success criterion is used
  stage_driver_interval: 10s        # how often a canary without a controller is evaluated
  stage_driver_failure_threshold: 3 # consecutive failures of one check that roll such a canary back
  closed_notice_after: 4h           # notify people once if a gate is closed for longer, not counting soak times

detection:
  # Compares the requests of canary and stable pods, by their own counters. report shows a finding, act also sets the canary
  # to 0%, "off" reads no pods.
  mode: report
  false_alarm: 0.001                # highest probability that the statistical test finds a fault in a healthy revision
  tolerance: 0.003                  # the canary can fail this fraction of its requests more than stable
  latency_tolerance: 0.05           # the same for slow requests
  warm_up: 5s                       # after its first request a canary pod can fail more requests
  warm_up_tolerance: 0.02           # this additional fraction at first
  latency_warm_up: 60s              # slowness holds a release for twice this time
  strike_duration: 60s              # without traffic, at the first clear evidence of harm
  interval: 330ms                   # shortest time between two measurements of a canary
  cpu_share: 0.65                   # of a CPU core, for all measurements together
  timeout: 1s                       # for the metrics of one pod
  port: 0                           # 0: that of an Istio or Linkerd sidecar, or the annotation prometheus.io/port
  path: /metrics                    # unless a pod has the annotation prometheus.io/path
  # Gateways also count requests that reach no pod, for example because it has crashed. For ingress-nginx, add port: 10254
  # and path: /metrics.
  gateways: []                      # [{namespace: istio-system, labels: {istio: ingressgateway}}]
  source: auto                      # auto, pods or gateways
  metrics: []                       # your own: [{name: shop_requests_total, status_label: result}]
  min_share: 0.6                    # of the requests of its weight, which the canary must complete to pass a requests check

correlation:
  # For an alert without labels that identify a canary:
  #   auto           read its expression. If that names nothing, an alert named Canary... means the only canary under analysis
  #   single-active  use the only canary under analysis in the alert's namespace
  #   none           do nothing
  fallback: auto
  clock_tolerance: 5s               # the largest difference between the clocks of Prometheus and the cluster
  external_labels: {}               # of this cluster: an alert with another value is ignored
  # Namespaces of gateways and monitoring. Only their metrics may describe other namespaces.
  infrastructure_namespaces: [envoy-gateway-system, flagger-system, argo-rollouts, ingress-nginx, istio-gateway,
    istio-ingress, istio-system, kong, kube-prometheus-stack, kube-system, linkerd, linkerd-viz, monitoring, nginx-ingress,
    observability, opentelemetry, projectcontour, prometheus, traefik, traefik-system]
  # Names of alert labels. Except for namespace, each name also counts with the prefix exported_.
  labels:
    namespace: [namespace, destination_workload_namespace, destination_service_namespace, exported_namespace, kubernetes_namespace,
      dst_namespace, k8s_namespace_name]
    canary: [canary, name]
    workload: [deployment, workload, destination_workload, rollout, daemonset, statefulset, dst_deployment, k8s_deployment_name]
    pod: [pod, pod_name, kubernetes_pod_name, dst_pod, k8s_pod_name, replicaset, k8s_replicaset_name]
    application: [app, service, destination_service_name, job, application, app_kubernetes_io_name, destination_app,
      destination_canonical_service, dst_service, service_name]
    route: [ingress, httproute, virtualservice]
    version: [version, destination_version, revision, pod_template_hash, rollouts_pod_template_hash, app_kubernetes_io_version,
      destination_canonical_revision, dst_pod_template_hash, service_version]
    host: [host, destination_service, authority, server_name, server_address, http_host]
    # Labels of the pod template, not of an alert, that contain its version.
    template_version: [version, app.kubernetes.io/version]

rollback:
  deadline: 120s                    # from the alert to the proof of 0%. After that, Pullback notifies a person
  dry_run: false                    # decide and record, but change no route and open no gate
  # If the API server rejects the write to a route, for example because of an admission webhook:
  #   none               notify a person
  #   redirect           also make the canary's Service select the stable pods until the rollback ends
  #   redirect-or-scale  if that is impossible, scale a canary without a controller to 0, unless it has half of the traffic
  fallback: none
  queue_size: 1000                  # maximum number of alerts in the queue of one canary. Above it, the answer is 503
  backoff_initial: 50ms             # until the first retry of a failed write
  backoff_max: 2s                   # the longest time between two retries

proof:
  # How long the routes must be at 0 without interruption. Must be longer than the mesh needs to apply them: Istio waits up
  # to PILOT_DEBOUNCE_MAX (10 s) while other configuration changes. If prometheus_url has Istio's metric
  # pilot_proxy_convergence_time, a longer time that was measured there applies.
  window: 12s
  read_interval: 4s                 # between two reads of the routes until 0% is proved
  read_interval_after_proof: 10s    # after that, while the rollback is active
  # If set, the request rate of the canary must also be 0 in this Prometheus. Variables: $namespace, $name, $workload,
  # $service, $canary_service, $revision. For an Argo Rollout, use $canary_service or $revision: its canary and stable pods
  # have the same $workload.
  prometheus_url: ""
  prometheus_query: 'sum(rate(istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"}[1m]))'
  prometheus_timeout: 5s

notices:
  # Channels for notifications, by a name that you choose.
  #   slack                                            one message per rollback, which is updated
  #   microsoft-teams                                  one card for each state
  #   pagerduty, jira-service-management, opsgenie     one incident per rollback, and another one if a person is needed
  #   webhook, kubernetes-events                       one event for each state
  # Pullback repeats a failed delivery until the channel accepts or rejects it. Secrets are files.
  channels:
    events: {kind: kubernetes-events}                 # kubectl describe canary, kubectl describe rollbacks.pullback.dev
    # team:
    #   kind: slack                                   # scopes: chat:write, channels:history
    #   token_file: /etc/pullback/secrets/slack-token
    #   channel: C0123456789
    #   namespaces: [shop]                            # for every kind, as are labels and severities. Default: all
    #   mention: "<!here>"                            # only when a person is needed
    #   buttons:                                      # release, revert, approve; docs/how-to/slack-buttons.md
    #     app_token_file: /etc/pullback/secrets/slack-app-token
    #     users: {U012AB3CD: ada@example.com}         # Slack member ID: Kubernetes user
    # chat: {kind: microsoft-teams, url_file: /etc/pullback/secrets/teams-url}
    # automation:
    #   kind: webhook                                 # a signed JSON document
    #   url: https://automation.example/webhook
    #   secret_file: /etc/pullback/secrets/webhook-key
    # pager:
    #   kind: pagerduty                               # Events API v2
    #   routing_key_file: /etc/pullback/secrets/pagerduty-key
    #   resolve: false                                # true: resolve each incident when its rollback or trouble has ended
    # operations:
    #   kind: jira-service-management                 # the successor of Opsgenie
    #   api_key_file: /etc/pullback/secrets/jsm-key   # the key of an API integration
    #   responders: [{type: team, name: sre}]         # default: the team of the integration
    # opsgenie:
    #   kind: opsgenie                                # Atlassian ends this API on 2027-04-05
    #   api_key_file: /etc/pullback/secrets/opsgenie-key
    #   url: https://api.opsgenie.com                 # https://api.eu.opsgenie.com for accounts in the EU
  dashboard_url: ""                 # a link in every notification. Variables: $namespace, $canary, $revision
  drills: false                     # whether chat channels also get messages about `pullback drill`
  manual_incidents: true            # whether a rollback that a person starts opens an incident too

evidence:
  timeout: 15s                      # for collecting states and events of the canary's pods
  max_pods: 5                       # pods that are not ready or were restarted have priority
  log_lines: 0                      # of each container; everybody who may read ConfigMaps can read the copies
  log_bytes: 32768                  # of each container
  redact: []                        # RE2 patterns of secrets, in addition to the built-in ones

cleanup:
  policy: scale-to-zero             # Flagger and Argo Rollouts do this themselves. keep: leave the pods running
  # While canary pods are not ready, Flagger does not call its rollback webhook for up to progressDeadlineSeconds. With this
  # setting, Pullback sets that field to 1 second until Flagger reports Failed, and then restores it. A revision that is
  # deployed during this time fails too.
  shorten_progress_deadline: false
  shorten_progress_deadline_after: 15s
  grace_period: 60s                 # if pods run again after Flagger has reported Failed, scale them down after this time

follow_ups:
  # Helm releases whose values contain the weight of a canary, as NAMESPACE/NAME. After a rollback, Pullback stores a
  # revision of the release in which the value is 0, so that `helm upgrade --reuse-values` does not raise the canary again.
  # It renders no chart and runs no hook. The chart needs helm.namespaces. Not for releases that Flux or Argo CD manage:
  # change the value in Git.
  helm: {}
    # shop/web: {release: web, weight_value: canary.weight}      # namespace: of the release. Default: the canary's
  # If Argo CD or Flux raises a canary during a rollback, Pullback sets it to 0 again each time, and reports the
  # Application, Kustomization or HelmRelease once. With suspend, it also suspends that object until the rollback ends, and
  # before a revert. For all canaries, or by canary: {shop/web: suspend}. The chart needs gitops.namespaces.
  gitops: off
  argocd_namespace: argocd          # for Applications whose namespace the route does not name
  timeout: 10s                      # of one attempt
  give_up_after: 15m                # after this time, the Rollback object contains the command to run manually

lease:
  # Leader election. All replicas receive alerts, set routes to 0 and answer Flagger. The leader also proves 0%, stores
  # evidence, cleans up, sends notifications and deletes old objects.
  namespace: ""                     # default: the namespace of the pod
  name: pullback
  duration: 15s                     # how long other replicas wait before they replace a leader
  renew_deadline: 10s               # how long the leader works after its last renewal
  retry_period: 2s                  # between two attempts

alert_polling:
  # Pullback asks Alertmanager which alerts fire, in case a webhook is lost. List all replicas. []: no polling.
  alertmanager_urls: []
  interval: 30s
  receiver: ""                      # RE2 pattern: only alerts that are routed to such a receiver. "": to that of Pullback
  match: []                         # matchers for further alerts about protected canaries, without a route to Pullback
  bearer_token_file: null
  username: pullback                # for basic authentication
  password_file: null
  ca_file: null
  headers: {}
  timeout: 5s

prometheus:
  # For proof.prometheus_url and gates.prometheus_url.
  bearer_token_file: null
  username: pullback                # for basic authentication
  password_file: null
  ca_file: null                     # null: the certificate authorities of the system
  headers: {}                       # for Mimir: {X-Scope-OrgID: TENANT}

retention:
  # Rollback and CanaryRevision objects. Active ones and the newest of each canary are never deleted.
  max_age: 30d
  max_per_canary: 50
  interval: 5m                      # how often old objects are deleted

web:
  host: 0.0.0.0
  port: 8080
  # Credentials. Each file contains one secret. All files of a list are valid at the same time, so that you can rotate them.
  # Pullback reads a changed file again. It does not start if alertmanager or flagger has neither files nor allow_anonymous.
  alertmanager:                     # POST /webhooks/alertmanager
    bearer_token_files: [/etc/pullback/secrets/alertmanager-token]
    username: pullback              # for basic authentication
    password_files: []
    allow_anonymous: false          # true if a service mesh authenticates callers
  flagger:                          # POST /webhooks/flagger/*
    # Pullback derives the password of each namespace from the secret. `pullback hooks -n NAMESPACE` prints the webhooks with
    # it. To rotate: put the new secret first, print the webhooks of each namespace again, remove the old secret.
    secret_files: [/etc/pullback/secrets/flagger-secret]
    allow_anonymous: false
  dashboard:                        # the dashboard at / and /api/v1/*. Without credentials here, no user has access
    bearer_token_files: []
    username: pullback
    password_files: []
    allow_anonymous: false
  chart_window: 60s                 # the dashboard's charts show rates over this time: at least four scrape intervals
  tls:
    certificate_file: null
    key_file: null
    client_ca_file: null            # if set, callers also need a client certificate of this authority
  body_limit: 1048576               # bytes of an Alertmanager webhook, enough for about 1280 alerts
  body_timeout: 10s                 # for receiving the body
  keep_alive: 15s                   # of an idle connection, 15 s at most: Flagger does not close its connections
  connections: 1000                 # of authenticated callers. Others have half as many in addition
  connections_per_address: 100      # without valid credentials
  response_timeout: 8s              # after this time Alertmanager gets 503. It waits for 10 s

kubernetes:
  kubeconfig: null                  # default: the service account of the pod, else KUBECONFIG or ~/.kube/config
  context: null
  namespaces: []                    # namespaces to watch. []: the whole cluster
  timeout: 2s                       # of one request
  watch_timeout: 20s                # after which a watch is started again. This detects broken connections
  stale_after: 45s                  # after this time without an answer to a watch, the replica is not ready
  discovery_interval: 15s           # how often a missing custom resource definition is looked for
  cluster_domain: cluster.local
  istio_root_namespace: istio-system  # DestinationRules there apply to Services of every namespace
  trusted_route_namespaces: []      # namespaces whose route objects may declare canaries of other namespaces
  share_settings: false             # copy settings without credentials into the namespaces of canaries. The chart does

log:
  level: info                       # debug, info, warning, error
  format: json                      # or console

lifecycle:
  # After SIGTERM:
  shutdown_delay: 0s                # how long webhooks are still processed while Kubernetes removes the pod from its Services
  drain_timeout: 5s                 # how long running rollbacks may take after that
