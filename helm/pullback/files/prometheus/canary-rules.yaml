# Alerts about canaries in an Istio mesh. If 5% of the canary's requests fail and Prometheus scrapes every 15 s, Pullback gets the
# alert within 60 s after the first error.
#
# The rules compare each workload with its stable version. They find it in the first of these ways that applies:
#
# - By the names of the workloads: NAME and NAME-primary (Flagger), or NAME-canary and NAME-stable.
# - By the label rollouts_pod_template_hash (Argo Rollouts): the best revision of the workload counts as stable.
# - By the metric pullback_canary_active, for all other names. Prometheus must scrape Pullback with `honor_labels: true`.
#
# The two versions of a Rollout must differ in rollouts_pod_template_hash or destination_version. A waypoint reports only the version.
#
# The time until CanaryHighErrorRate fires at 5% errors, in the worst case:
#   18 s until 1.5% of the requests in a one-minute window are errors + 15 s until the next scrape + 15 s until the next evaluation
#   = 48 s.
# The error rules have no `for:`, because a `for:` shorter than the window does not filter short failures, which stay in the
# window. It would only delay the alert. The minimum numbers of requests and errors filter them instead.
#
# If you scrape less often, use windows of at least four scrape intervals. The alert then takes longer.
#
# A counter starts to exist with its first error, and rate() ignores the first sample of a series. So a new series counts with its
# whole value if its target existed one window ago. For a new target, and after an outage, only increase() counts.
#
# These metrics come from the sidecar of the canary (reporter="destination"), or from its waypoint in ambient mode. Requests that
# reach no pod are missing in them. If a canary has no ready pods, you need another alert.
groups:
  - name: pullback-canary
    interval: 15s
    rules:
      # All requests and successful requests of each workload, in a slow (1 m) and a fast (40 s) window. Errors are 5xx and the gRPC
      # codes for errors of the server (their HTTP status is 200).
      - record: pullback:requests:slow
        expr: >-
          sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash) (
            (
              istio_requests_total{reporter=~"destination|waypoint"}
                unless istio_requests_total{reporter=~"destination|waypoint"} offset 1m
              and on (job, instance, destination_workload_namespace, destination_workload)
                istio_requests_total{reporter=~"destination|waypoint"} offset 1m
            )
            or increase(istio_requests_total{reporter=~"destination|waypoint"}[1m])
          )
      - record: pullback:successes:slow
        expr: >-
          sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash) (
            (
              istio_requests_total{reporter=~"destination|waypoint", response_code!~"5..", grpc_response_status!~"2|4|12|13|14|15"}
                unless istio_requests_total{reporter=~"destination|waypoint"} offset 1m
              and on (job, instance, destination_workload_namespace, destination_workload)
                istio_requests_total{reporter=~"destination|waypoint"} offset 1m
            )
            or increase(istio_requests_total{reporter=~"destination|waypoint", response_code!~"5..", grpc_response_status!~"2|4|12|13|14|15"}[1m])
          )
      - record: pullback:requests:fast
        expr: >-
          sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash) (
            (
              istio_requests_total{reporter=~"destination|waypoint"}
                unless istio_requests_total{reporter=~"destination|waypoint"} offset 40s
              and on (job, instance, destination_workload_namespace, destination_workload)
                istio_requests_total{reporter=~"destination|waypoint"} offset 40s
            )
            or increase(istio_requests_total{reporter=~"destination|waypoint"}[40s])
          )
      - record: pullback:successes:fast
        expr: >-
          sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash) (
            (
              istio_requests_total{reporter=~"destination|waypoint", response_code!~"5..", grpc_response_status!~"2|4|12|13|14|15"}
                unless istio_requests_total{reporter=~"destination|waypoint"} offset 40s
              and on (job, instance, destination_workload_namespace, destination_workload)
                istio_requests_total{reporter=~"destination|waypoint"} offset 40s
            )
            or increase(istio_requests_total{reporter=~"destination|waypoint", response_code!~"5..", grpc_response_status!~"2|4|12|13|14|15"}[40s])
          )
      # A workload without any success has no series for successes, which means 0.
      - record: pullback:errors:slow
        expr: pullback:requests:slow - (pullback:successes:slow or pullback:requests:slow * 0)
      - record: pullback:errors:fast
        expr: pullback:requests:fast - (pullback:successes:fast or pullback:requests:fast * 0)

      # The releases that Pullback knows, by the name of the stable workload.
      - record: pullback:releases
        expr: >-
          group by (destination_workload_namespace, destination_workload, canary_workload, canary_version, stable_version, stable_hash) (
            label_join(label_join(label_join(
              pullback_canary_active{workload!="", stable_workload!=""} == 1,
              "canary_workload", "", "workload"),
              "destination_workload", "", "stable_workload"),
              "destination_workload_namespace", "", "namespace")
          )
      # The stable pods of a Rollout have the same workload as its canary. They cause no alert.
      - record: pullback:stable_pods
        expr: >-
          pullback:requests:slow
            and on (destination_workload_namespace, destination_workload, rollouts_pod_template_hash)
              label_join(pullback:releases{stable_hash!=""}, "rollouts_pod_template_hash", "", "stable_hash")
          or pullback:requests:slow{rollouts_pod_template_hash=""}
            and on (destination_workload_namespace, destination_workload, destination_version)
              label_join(pullback:releases{stable_hash!=""}, "destination_version", "", "stable_version")

      # The error ratio of the stable workload, or 0 without requests, then the same value with the name of the canary.
      - record: pullback:twin_error_ratio:slow
        expr: >-
          (
            sum by (destination_workload_namespace, destination_workload) (pullback:errors:slow{destination_workload=~".+-(primary|stable)"})
              / sum by (destination_workload_namespace, destination_workload) (pullback:requests:slow > 0)
          )
          or group by (destination_workload_namespace, destination_workload) (
            istio_requests_total{reporter=~"destination|waypoint", destination_workload=~".+-(primary|stable)"}
          ) * 0
      - record: pullback:stable_error_ratio:slow
        expr: >-
          label_replace(pullback:twin_error_ratio:slow{destination_workload=~".+-primary"}, "destination_workload", "$1", "destination_workload", "(.+)-primary")
            or label_replace(pullback:twin_error_ratio:slow{destination_workload=~".+-stable"}, "destination_workload", "$1-canary", "destination_workload", "(.+)-stable")
            or min by (destination_workload_namespace, destination_workload) (pullback:errors:slow{rollouts_pod_template_hash!=""} / (pullback:requests:slow >= 10))
            or min by (destination_workload_namespace, destination_workload) (
              label_join(
                min by (destination_workload_namespace, destination_workload) (pullback:errors:slow / (pullback:requests:slow >= 10))
                  * on (destination_workload_namespace, destination_workload) group_right () pullback:releases,
                "destination_workload", "", "canary_workload"
              )
            )
      - record: pullback:twin_error_ratio:fast
        expr: >-
          (
            sum by (destination_workload_namespace, destination_workload) (pullback:errors:fast{destination_workload=~".+-(primary|stable)"})
              / sum by (destination_workload_namespace, destination_workload) (pullback:requests:fast > 0)
          )
          or group by (destination_workload_namespace, destination_workload) (
            istio_requests_total{reporter=~"destination|waypoint", destination_workload=~".+-(primary|stable)"}
          ) * 0
      - record: pullback:stable_error_ratio:fast
        expr: >-
          label_replace(pullback:twin_error_ratio:fast{destination_workload=~".+-primary"}, "destination_workload", "$1", "destination_workload", "(.+)-primary")
            or label_replace(pullback:twin_error_ratio:fast{destination_workload=~".+-stable"}, "destination_workload", "$1-canary", "destination_workload", "(.+)-stable")
            or min by (destination_workload_namespace, destination_workload) (pullback:errors:fast{rollouts_pod_template_hash!=""} / (pullback:requests:fast >= 10))
            or min by (destination_workload_namespace, destination_workload) (
              label_join(
                min by (destination_workload_namespace, destination_workload) (pullback:errors:fast / (pullback:requests:fast >= 10))
                  * on (destination_workload_namespace, destination_workload) group_right () pullback:releases,
                "destination_workload", "", "canary_workload"
              )
            )

      # A small difference to the stable version needs at least 20 requests and 5 errors in one minute.
      - alert: CanaryHighErrorRate
        expr: >-
          pullback:errors:slow / pullback:requests:slow
            unless pullback:stable_pods
            and pullback:requests:slow >= 20
            and pullback:errors:slow >= 5
            and (pullback:errors:slow / pullback:requests:slow)
              - on (destination_workload_namespace, destination_workload) group_left ()
                pullback:stable_error_ratio:slow > 0.015
        labels: &identity
          severity: critical
          namespace: "{{ $labels.destination_workload_namespace }}"
          workload: "{{ $labels.destination_workload }}"
          # Istio reports "unknown" for pods without a version label.
          version: '{{ if ne $labels.destination_version "unknown" }}{{ $labels.destination_version }}{{ end }}'
        annotations:
          summary: "Canary {{ $labels.destination_workload }} in {{ $labels.destination_workload_namespace }} fails {{ $value | humanizePercentage }} of its requests"
          description: "Version {{ $labels.destination_version }} fails {{ $value | humanizePercentage }} of its requests, more than 1.5 percentage points above the stable version."
          value: "{{ $value | humanizePercentage }}"
          threshold: "1.5 percentage points above stable"
          runbook: "docs/runbook.md#canaryhigherrorrate"

      # A large difference needs only 10 requests and 3 errors in 40 s.
      - alert: CanaryHighErrorRateFastBurn
        expr: >-
          pullback:errors:fast / pullback:requests:fast
            unless pullback:stable_pods
            and pullback:requests:fast >= 10
            and pullback:errors:fast >= 3
            and (pullback:errors:fast / pullback:requests:fast)
              - on (destination_workload_namespace, destination_workload) group_left ()
                pullback:stable_error_ratio:fast > 0.1
        labels: *identity
        annotations:
          summary: "Canary {{ $labels.destination_workload }} in {{ $labels.destination_workload_namespace }} fails {{ $value | humanizePercentage }} of its requests (fast burn)"
          description: "Version {{ $labels.destination_version }} fails {{ $value | humanizePercentage }} of its requests, more than 10 percentage points above the stable version."
          value: "{{ $value | humanizePercentage }}"
          threshold: "10 percentage points above stable"
          runbook: "docs/runbook.md#canaryhigherrorratefastburn"

      # Only successful requests. Errors are often fast and would hide slow responses.
      - record: pullback:latency_samples
        expr: >-
          sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash) (
            increase(istio_request_duration_milliseconds_bucket{reporter=~"destination|waypoint", response_code!~"5..", le="+Inf"}[2m])
          )
      - record: pullback:latency_p95_milliseconds
        expr: >-
          histogram_quantile(0.95,
            sum by (destination_workload_namespace, destination_workload, destination_version, rollouts_pod_template_hash, le) (
              rate(istio_request_duration_milliseconds_bucket{reporter=~"destination|waypoint", response_code!~"5.."}[2m])
            )
          )
          and pullback:latency_samples >= 100
      - record: pullback:stable_latency_p95_milliseconds
        expr: >-
          max by (destination_workload_namespace, destination_workload) (
              label_replace(pullback:latency_p95_milliseconds{destination_workload=~".+-primary"}, "destination_workload", "$1", "destination_workload", "(.+)-primary")
            )
            or max by (destination_workload_namespace, destination_workload) (
              label_replace(pullback:latency_p95_milliseconds{destination_workload=~".+-stable"}, "destination_workload", "$1-canary", "destination_workload", "(.+)-stable")
            )
            or min by (destination_workload_namespace, destination_workload) (pullback:latency_p95_milliseconds{rollouts_pod_template_hash!=""})
            or min by (destination_workload_namespace, destination_workload) (
              label_join(
                min by (destination_workload_namespace, destination_workload) (pullback:latency_p95_milliseconds)
                  * on (destination_workload_namespace, destination_workload) group_right () pullback:releases,
                "destination_workload", "", "canary_workload"
              )
            )
      # 20% above the stable version. Percentiles of a histogram are estimates, so a difference of less than 5 ms does not count.
      - record: pullback:twin_latency_ceiling_milliseconds
        expr: >-
          pullback:stable_latency_p95_milliseconds{destination_workload!=""} * 1.2
            > pullback:stable_latency_p95_milliseconds + 5
          or pullback:stable_latency_p95_milliseconds + 5
      - alert: CanaryLatencyDegradation
        expr: >-
          pullback:latency_p95_milliseconds
            > on (destination_workload_namespace, destination_workload) group_left () pullback:twin_latency_ceiling_milliseconds
            unless pullback:stable_pods
        for: 30s
        labels:
          <<: *identity
          severity: warning
        annotations:
          summary: "Canary {{ $labels.destination_workload }} in {{ $labels.destination_workload_namespace }} is slower than stable"
          description: 'The 95th percentile of version {{ $labels.destination_version }} is {{ printf "%.0f" $value }} ms, more than 20% above the stable version''s.'
          value: '{{ printf "%.0f" $value }} ms'
          threshold: "20% above stable"
          runbook: "docs/runbook.md#canarylatencydegradation"
