# The alerts of canary-rules.yaml for clusters without a mesh. The application must have these metrics:
#
#   http_requests_total{version, status}
#   http_request_duration_seconds_bucket{version, le}
#
# See canary-rules.yaml for windows and thresholds. Differences:
#
# - The name of the workload is the name of the pod without the suffixes of Kubernetes. The rules find the stable version in
#   the same ways. Your scrape configuration must add the labels `namespace` and `pod` to targets. A
#   ServiceMonitor or PodMonitor does this; otherwise relabel __meta_kubernetes_namespace and __meta_kubernetes_pod_name.
# - `status` is the HTTP status. If your metrics call it `code`, change it here and in the tests of your copy.
# - A process that has crashed counts no requests. Only metrics of a mesh or a load balancer include them.
#
# Four frequent mistakes in such rules. Each of them can prevent a rollback:
#
# - `sum(...)` without `by` removes namespace, workload and version, so Pullback cannot find the canary.
# - A rule that selects one version misses the next version.
# - If the rule measures all versions together, 5% errors of a canary with 5% of the traffic are only 0.25%.
# - `for: 2m` delays the alert by two minutes. A window of five minutes delays it further.
#
# The threshold is a difference to the stable version. An absolute threshold such as 0.1% would also fire if the canary is as good
# as the stable version. Gates can require 0.1% over a soak time of half an hour (config/gates.yaml), because they only delay a
# release. These rules must decide within a minute.
#
# If a mesh measures the service too, you can use both files. The first alert starts the rollback, and the second one has no effect.
groups:
  - name: pullback-application
    interval: 15s
    rules:
      # All requests and successful requests of each version, with new series as in canary-rules.yaml.
      - record: pullback:application_requests:slow
        expr: >-
          sum by (namespace, workload, version, rollouts_pod_template_hash) (
            label_replace(
              (
                http_requests_total{version!=""}
                  unless http_requests_total{version!=""} offset 1m
                and on (job, instance, namespace, pod)
                  http_requests_total{version!=""} offset 1m
              )
              or increase(http_requests_total{version!=""}[1m]),
              "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
            )
          )
      - record: pullback:application_successes:slow
        expr: >-
          sum by (namespace, workload, version, rollouts_pod_template_hash) (
            label_replace(
              (
                http_requests_total{version!="", status!~"5.."}
                  unless http_requests_total{version!="", status!~"5.."} offset 1m
                and on (job, instance, namespace, pod)
                  http_requests_total{version!=""} offset 1m
              )
              or increase(http_requests_total{version!="", status!~"5.."}[1m]),
              "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
            )
          )
      - record: pullback:application_requests:fast
        expr: >-
          sum by (namespace, workload, version, rollouts_pod_template_hash) (
            label_replace(
              (
                http_requests_total{version!=""}
                  unless http_requests_total{version!=""} offset 40s
                and on (job, instance, namespace, pod)
                  http_requests_total{version!=""} offset 40s
              )
              or increase(http_requests_total{version!=""}[40s]),
              "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
            )
          )
      - record: pullback:application_successes:fast
        expr: >-
          sum by (namespace, workload, version, rollouts_pod_template_hash) (
            label_replace(
              (
                http_requests_total{version!="", status!~"5.."}
                  unless http_requests_total{version!="", status!~"5.."} offset 40s
                and on (job, instance, namespace, pod)
                  http_requests_total{version!=""} offset 40s
              )
              or increase(http_requests_total{version!="", status!~"5.."}[40s]),
              "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
            )
          )
      - record: pullback:application_errors:slow
        expr: >-
          pullback:application_requests:slow
            - (pullback:application_successes:slow or pullback:application_requests:slow * 0)
      - record: pullback:application_errors:fast
        expr: >-
          pullback:application_requests:fast
            - (pullback:application_successes:fast or pullback:application_requests:fast * 0)
      # The releases that Pullback knows, by the name of the stable workload.
      - record: pullback:application_releases
        expr: >-
          group by (namespace, workload, canary_workload, canary_version, stable_version, stable_hash) (
            label_join(label_join(
              pullback_canary_active{workload!="", stable_workload!=""} == 1,
              "canary_workload", "", "workload"),
              "workload", "", "stable_workload")
          )
      # The stable pods of a Rollout have the same workload as its canary. They cause no alert.
      - record: pullback:application_stable_pods
        expr: >-
          pullback:application_requests:slow
            and on (namespace, workload, rollouts_pod_template_hash)
              label_join(pullback:application_releases{stable_hash!=""}, "rollouts_pod_template_hash", "", "stable_hash")
          or pullback:application_requests:slow{rollouts_pod_template_hash=""}
            and on (namespace, workload, version)
              label_join(pullback:application_releases{stable_hash!=""}, "version", "", "stable_version")

      - record: pullback:application_twin_error_ratio:slow
        expr: >-
          (
            sum by (namespace, workload) (pullback:application_errors:slow{workload=~".+-(primary|stable)"})
              / sum by (namespace, workload) (pullback:application_requests:slow > 0)
          )
          or group by (namespace, workload) (
            label_replace(http_requests_total{version!=""}, "workload", "$1", "pod", "(.+-(?:primary|stable))-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}")
          ) * 0
      - record: pullback:application_stable_error_ratio:slow
        expr: >-
          label_replace(pullback:application_twin_error_ratio:slow{workload=~".+-primary"}, "workload", "$1", "workload", "(.+)-primary")
            or label_replace(pullback:application_twin_error_ratio:slow{workload=~".+-stable"}, "workload", "$1-canary", "workload", "(.+)-stable")
            or min by (namespace, workload) (pullback:application_errors:slow{rollouts_pod_template_hash!=""} / (pullback:application_requests:slow >= 10))
            or min by (namespace, workload) (
              label_join(
                min by (namespace, workload) (pullback:application_errors:slow / (pullback:application_requests:slow >= 10))
                  * on (namespace, workload) group_right () pullback:application_releases,
                "workload", "", "canary_workload"
              )
            )
      - record: pullback:application_twin_error_ratio:fast
        expr: >-
          (
            sum by (namespace, workload) (pullback:application_errors:fast{workload=~".+-(primary|stable)"})
              / sum by (namespace, workload) (pullback:application_requests:fast > 0)
          )
          or group by (namespace, workload) (
            label_replace(http_requests_total{version!=""}, "workload", "$1", "pod", "(.+-(?:primary|stable))-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}")
          ) * 0
      - record: pullback:application_stable_error_ratio:fast
        expr: >-
          label_replace(pullback:application_twin_error_ratio:fast{workload=~".+-primary"}, "workload", "$1", "workload", "(.+)-primary")
            or label_replace(pullback:application_twin_error_ratio:fast{workload=~".+-stable"}, "workload", "$1-canary", "workload", "(.+)-stable")
            or min by (namespace, workload) (pullback:application_errors:fast{rollouts_pod_template_hash!=""} / (pullback:application_requests:fast >= 10))
            or min by (namespace, workload) (
              label_join(
                min by (namespace, workload) (pullback:application_errors:fast / (pullback:application_requests:fast >= 10))
                  * on (namespace, workload) group_right () pullback:application_releases,
                "workload", "", "canary_workload"
              )
            )

      - alert: CanaryHighErrorRate
        expr: >-
          pullback:application_errors:slow / pullback:application_requests:slow
            unless pullback:application_stable_pods
            and pullback:application_requests:slow >= 20
            and pullback:application_errors:slow >= 5
            and (pullback:application_errors:slow / pullback:application_requests:slow)
              - on (namespace, workload) group_left ()
                pullback:application_stable_error_ratio:slow > 0.015
        labels:
          severity: critical
        annotations:
          summary: "Canary {{ $labels.workload }} in {{ $labels.namespace }} fails {{ $value | humanizePercentage }} of its requests"
          description: "Version {{ $labels.version }} fails {{ $value | humanizePercentage }} of its requests, more than 1.5 percentage points above the stable version."
          value: "{{ $value | humanizePercentage }}"
          threshold: "1.5 percentage points above stable"
          runbook: "docs/runbook.md#canaryhigherrorrate"

      - alert: CanaryHighErrorRateFastBurn
        expr: >-
          pullback:application_errors:fast / pullback:application_requests:fast
            unless pullback:application_stable_pods
            and pullback:application_requests:fast >= 10
            and pullback:application_errors:fast >= 3
            and (pullback:application_errors:fast / pullback:application_requests:fast)
              - on (namespace, workload) group_left ()
                pullback:application_stable_error_ratio:fast > 0.1
        labels:
          severity: critical
        annotations:
          summary: "Canary {{ $labels.workload }} in {{ $labels.namespace }} fails {{ $value | humanizePercentage }} of its requests (fast burn)"
          description: "Version {{ $labels.version }} fails {{ $value | humanizePercentage }} of its requests, more than 10 percentage points above the stable version."
          value: "{{ $value | humanizePercentage }}"
          threshold: "10 percentage points above stable"
          runbook: "docs/runbook.md#canaryhigherrorratefastburn"

      - record: pullback:application_latency_samples
        expr: >-
          sum by (namespace, workload, version, rollouts_pod_template_hash) (
            label_replace(
              increase(http_request_duration_seconds_bucket{version!="", le="+Inf"}[2m]),
              "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
            )
          )
      - record: pullback:application_latency_p95_seconds
        expr: >-
          histogram_quantile(0.95,
            sum by (namespace, workload, version, rollouts_pod_template_hash, le) (
              label_replace(
                rate(http_request_duration_seconds_bucket{version!=""}[2m]),
                "workload", "$1", "pod", "(.+)-[bcdfghjklmnpqrstvwxz2456789]{1,10}-[bcdfghjklmnpqrstvwxz2456789]{5}"
              )
            )
          )
          and pullback:application_latency_samples >= 100
      - record: pullback:application_stable_latency_p95_seconds
        expr: >-
          max by (namespace, workload) (
              label_replace(pullback:application_latency_p95_seconds{workload=~".+-primary"}, "workload", "$1", "workload", "(.+)-primary")
            )
            or max by (namespace, workload) (
              label_replace(pullback:application_latency_p95_seconds{workload=~".+-stable"}, "workload", "$1-canary", "workload", "(.+)-stable")
            )
            or min by (namespace, workload) (pullback:application_latency_p95_seconds{rollouts_pod_template_hash!=""})
            or min by (namespace, workload) (
              label_join(
                min by (namespace, workload) (pullback:application_latency_p95_seconds)
                  * on (namespace, workload) group_right () pullback:application_releases,
                "workload", "", "canary_workload"
              )
            )
      # 20% above the stable version. Percentiles of a histogram are estimates, so a difference of less than 5 ms does not count.
      - record: pullback:application_twin_latency_ceiling_seconds
        expr: >-
          pullback:application_stable_latency_p95_seconds{workload!=""} * 1.2
            > pullback:application_stable_latency_p95_seconds + 0.005
          or pullback:application_stable_latency_p95_seconds + 0.005
      - alert: CanaryLatencyDegradation
        expr: >-
          pullback:application_latency_p95_seconds
            > on (namespace, workload) group_left () pullback:application_twin_latency_ceiling_seconds
            unless pullback:application_stable_pods
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Canary {{ $labels.workload }} in {{ $labels.namespace }} is slower than stable"
          description: "The 95th percentile of version {{ $labels.version }} is {{ $value | humanizeDuration }}, more than 20% above the stable version's."
          value: "{{ $value | humanizeDuration }}"
          threshold: "20% above stable"
          runbook: "docs/runbook.md#canarylatencydegradation"
