# What the shipped rules say about given minutes of traffic: `promtool test rules` runs this against the very files
# in config/. One sample per 15 s scrape. Every case has its "onset" right after the scrape at 2m30s, so an alert at
# 3m is 30 s after the onset, plus at most one 15 s evaluation interval in a real Prometheus, whose evaluations do
# not coincide with its scrapes.
#
# Prometheus 2 includes a sample at the very start of a range, and Prometheus 3 does not. Where that would change the
# result, the interval of 14s999ms keeps the samples off this edge, as real scrapes are.
rule_files:
  - ../../../config/prometheus/canary-rules.yaml
  - ../../../config/prometheus/watchdog-rules.yaml

evaluation_interval: 15s

tests:
  - name: 5% errors, in a counter born with the first of them, fire 30 s after the onset
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+300x10 3285+285x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "_x11 15+15x20"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 2.521% of its requests"
              description: "Version v2 fails 2.521% of its requests, more than 1.5 percentage points above the stable version."
              value: "2.521%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 3m30s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 5% of its requests"
              description: "Version v2 fails 5% of its requests, more than 1.5 percentage points above the stable version."
              value: "5%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 4m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a canary that fails every request is noticed by the first scrape after the onset
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+300x10 3000x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "_x11 300+300x20"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 27.27% of its requests"
              description: "Version v2 fails 27.27% of its requests, more than 1.5 percentage points above the stable version."
              value: "27.27%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 2m45s
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 42.86% of its requests (fast burn)"
              description: "Version v2 fails 42.86% of its requests, more than 10 percentage points above the stable version."
              value: "42.86%"
              threshold: "10 percentage points above stable"
              pullback_window: "70s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorratefastburn"

  - name: 20% errors in a counter that was there before
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+300x10 3240+240x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "4x10 64+60x20"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 5.406% of its requests"
              description: "Version v2 fails 5.406% of its requests, more than 1.5 percentage points above the stable version."
              value: "5.406%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 2m45s
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 16.23% of its requests (fast burn)"
              description: "Version v2 fails 16.23% of its requests, more than 10 percentage points above the stable version."
              value: "16.23%"
              threshold: "10 percentage points above stable"
              pullback_window: "70s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorratefastburn"

  - name: a canary that failed from its first scrape on needs one scrape more
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "_x11 300+300x20"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 100% of its requests"
              description: "Version v2 fails 100% of its requests, more than 1.5 percentage points above the stable version."
              value: "100%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 3m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 100% of its requests (fast burn)"
              description: "Version v2 fails 100% of its requests, more than 10 percentage points above the stable version."
              value: "100%"
              threshold: "10 percentage points above stable"
              pullback_window: "70s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorratefastburn"

  - name: a canary of one request in four seconds that fails them all is for the fast rule alone
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+4x10 40x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "0x10 4+4x20"
    alert_rule_test:
      - eval_time: 3m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []
      - eval_time: 3m15s
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 100% of its requests (fast burn)"
              description: "Version v2 fails 100% of its requests, more than 10 percentage points above the stable version."
              value: "100%"
              threshold: "10 percentage points above stable"
              pullback_window: "70s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorratefastburn"
      - eval_time: 3m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []

  - name: 1% errors are below the threshold
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+297x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "0+3x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a stable that fails as often is not the canary's fault
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2565x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="500"}'
        values: "0+135x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+285x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "0+15x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a failing primary never alerts, nor does a workload that has no primary
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+300x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="500"}'
        values: "0+2700x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="500"}'
        values: "0+300x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="other", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="cart-primary", destination_workload_namespace="other", destination_workload="cart-primary", destination_version="v2", response_code="200"}'
        values: "0+300x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: too few requests or errors prove nothing
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+3x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "0+1x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="cart-primary", destination_workload_namespace="shop", destination_workload="cart-primary", destination_version="v2", response_code="200"}'
        values: "0+300x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="200"}'
        values: "0+20x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="500"}'
        values: "0x10 2x20"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: old errors of a target that was away for two minutes do not count as new
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "5000+300x6 stale _x7 9200+300x16"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "900x6 stale _x7 900x16"
    alert_rule_test:
      - eval_time: 3m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m45s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 4m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 3m45s
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []
      - eval_time: 4m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: gRPC failures carry HTTP 200 and count all the same
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", grpc_response_status="0"}'
        values: "0+300x10 3000x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", grpc_response_status="14"}'
        values: "_x11 300+300x20"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 27.27% of its requests"
              description: "Version v2 fails 27.27% of its requests, more than 1.5 percentage points above the stable version."
              value: "27.27%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"

  - name: version unknown names no version
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="unknown", response_code="200"}'
        values: "0+300x10 3000x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="unknown", response_code="500"}'
        values: "0x10 300+300x20"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: unknown
            exp_annotations:
              summary: "Canary podinfo in shop fails 27.28% of its requests"
              description: "Version unknown fails 27.28% of its requests, more than 1.5 percentage points above the stable version."
              value: "27.28%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"

  - name: the alert ends when the canary gets no more requests
    interval: 14s999ms
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x60"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200"}'
        values: "0+300x10 3000x20"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="500"}'
        values: "0x10 300+300x3 1200x17"
    alert_rule_test:
      - eval_time: 3m15s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop fails 100% of its requests"
              description: "Version v2 fails 100% of its requests, more than 1.5 percentage points above the stable version."
              value: "100%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a canary whose 95th percentile is 20% worse for half a minute is slow
    interval: 15s
    input_series:
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="100"}'
        values: "0+2700x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="250"}'
        values: "0+2700x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="+Inf"}'
        values: "0+2700x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="100"}'
        values: "0+300x10 3240+240x40"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="250"}'
        values: "0+300x50"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="+Inf"}'
        values: "0+300x50"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryLatencyDegradation
        exp_alerts: []
      - eval_time: 5m30s
        alertname: CanaryLatencyDegradation
        exp_alerts:
          - exp_labels:
              severity: warning
              namespace: shop
              workload: podinfo
              version: v2
              destination_workload_namespace: shop
              destination_workload: podinfo
              destination_version: v2
            exp_annotations:
              summary: "Canary podinfo in shop is slower than stable"
              description: "The 95th percentile of version v2 is 212 ms, more than 20% above the stable version's."
              value: "212 ms"
              threshold: "20% above stable"
              runbook: "docs/runbook.md#canarylatencydegradation"

  - name: as slow as the stable, or with too few samples to say, is not slower
    interval: 15s
    input_series:
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="100"}'
        values: "0+2160x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="250"}'
        values: "0+2700x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo-primary", destination_workload_namespace="shop", destination_workload="podinfo-primary", destination_version="v1", response_code="200", le="+Inf"}'
        values: "0+2700x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="100"}'
        values: "0+240x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="250"}'
        values: "0+300x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="podinfo", destination_workload_namespace="shop", destination_workload="podinfo", destination_version="v2", response_code="200", le="+Inf"}'
        values: "0+300x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart-primary", destination_workload_namespace="shop", destination_workload="cart-primary", destination_version="v1", response_code="200", le="100"}'
        values: "0+300x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart-primary", destination_workload_namespace="shop", destination_workload="cart-primary", destination_version="v1", response_code="200", le="250"}'
        values: "0+300x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart-primary", destination_workload_namespace="shop", destination_workload="cart-primary", destination_version="v1", response_code="200", le="+Inf"}'
        values: "0+300x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="200", le="100"}'
        values: "0+1x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="200", le="250"}'
        values: "0+5x60"
      - series: 'istio_request_duration_milliseconds_bucket{reporter="destination", job="mesh", instance="cart", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="200", le="+Inf"}'
        values: "0+5x60"
    alert_rule_test:
      - eval_time: 6m
        alertname: CanaryLatencyDegradation
        exp_alerts: []

  - name: a name that fits both patterns is compared with one of its twins, and every other canary is told of all the same
    interval: 15s
    input_series:
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="a", destination_workload_namespace="shop", destination_workload="podinfo-canary", destination_version="v2", response_code="200"}'
        values: "0+300x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="b", destination_workload_namespace="shop", destination_workload="podinfo-canary-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="c", destination_workload_namespace="shop", destination_workload="podinfo-stable", destination_version="v1", response_code="200"}'
        values: "0+2700x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="d", destination_workload_namespace="shop", destination_workload="cart", destination_version="v2", response_code="500"}'
        values: "0+300x30"
      - series: 'istio_requests_total{reporter="destination", job="mesh", instance="e", destination_workload_namespace="shop", destination_workload="cart-primary", destination_version="v1", response_code="200"}'
        values: "0+2700x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels:
              severity: critical
              namespace: shop
              workload: cart
              version: v2
              destination_workload_namespace: shop
              destination_workload: cart
              destination_version: v2
            exp_annotations:
              summary: "Canary cart in shop fails 100% of its requests"
              description: "Version v2 fails 100% of its requests, more than 1.5 percentage points above the stable version."
              value: "100%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"

  - name: the watchdog always fires
    interval: 15s
    alert_rule_test:
      - eval_time: 0m
        alertname: Watchdog
        exp_alerts:
          - exp_labels:
              severity: none
              origin: pullback
            exp_annotations:
              summary: "The connection from Prometheus to Pullback works"
              description: "This alert always fires. Pullback reports if it stops arriving."
              runbook: "docs/runbook.md#watchdog"
