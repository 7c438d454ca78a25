# What application-rules.yaml says about given minutes of traffic; rules_test.yaml beside it explains the form. Every
# onset is right after the scrape at 2m30s, so an alert at 3m is 30 s after it.
rule_files:
  - ../../../config/prometheus/application-rules.yaml

evaluation_interval: 15s

tests:
  - name: 5% errors, in a counter born with the first of them, fire 30 s after the onset
    interval: 14s999ms
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "0+300x10 3285+285x20"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="500"}'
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
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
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
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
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

  - name: all requests failing fire both with the first scrape after the onset
    interval: 14s999ms
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "0+300x10 3000x20"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="503"}'
        values: "0x10 300+300x20"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 2m45s
        alertname: CanaryHighErrorRate
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop fails 27.28% of its requests"
              description: "Version v2 fails 27.28% of its requests, more than 1.5 percentage points above the stable version."
              value: "27.28%"
              threshold: "1.5 percentage points above stable"
              pullback_window: "90s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorrate"
      - eval_time: 2m45s
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop fails 42.86% of its requests (fast burn)"
              description: "Version v2 fails 42.86% of its requests, more than 10 percentage points above the stable version."
              value: "42.86%"
              threshold: "10 percentage points above stable"
              pullback_window: "70s"
              pullback_yields_to_strike: "true"
              runbook: "docs/runbook.md#canaryhigherrorratefastburn"

  - name: a stable that fails as often is not the canary's fault, and 1% is noise
    interval: 15s
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2565x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="500"}'
        values: "0+135x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "0+285x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="500"}'
        values: "0+15x60"
      - series: 'http_requests_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "0+297x60"
      - series: 'http_requests_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", status="500"}'
        values: "0+3x60"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a handful of requests says nothing, however many of them fail
    interval: 15s
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "0+3x30"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="500"}'
        values: "0+1x30"
    alert_rule_test:
      - eval_time: 3m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: a workload without a -primary twin, and a counter without a version, are nobody's canary
    interval: 15s
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="500"}'
        values: "0+300x30"
      - series: 'http_requests_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", status="500"}'
        values: "0+300x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryHighErrorRate
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryHighErrorRateFastBurn
        exp_alerts: []

  - name: old errors of a target that was away for two minutes do not count as new
    interval: 15s
    input_series:
      - series: 'http_requests_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", status="200"}'
        values: "0+2700x60"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="200"}'
        values: "5000+300x6 stale _x7 9200+300x16"
      - series: 'http_requests_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", status="500"}'
        values: "900x6 stale _x7 900x16"
    alert_rule_test:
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

  - name: a canary whose 95th percentile is 20% worse for half a minute is slow, 45 s after the onset
    interval: 14s999ms
    input_series:
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="0.1"}'
        values: "0+2700x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="0.25"}'
        values: "0+2700x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="+Inf"}'
        values: "0+2700x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="0.1"}'
        values: "0+300x10 3150+150x40"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="0.25"}'
        values: "0+300x50"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="+Inf"}'
        values: "0+300x50"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: CanaryLatencyDegradation
        exp_alerts: []
      - eval_time: 3m
        alertname: CanaryLatencyDegradation
        exp_alerts: []
      - eval_time: 3m15s
        alertname: CanaryLatencyDegradation
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop is slower than stable"
              description: "The 95th percentile of version v2 is 215ms, more than 20% above the stable version's."
              value: "215ms"
              threshold: "20% above stable"
              runbook: "docs/runbook.md#canarylatencydegradation"
      - eval_time: 5m30s
        alertname: CanaryLatencyDegradation
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop is slower than stable"
              description: "The 95th percentile of version v2 is 235ms, more than 20% above the stable version's."
              value: "235ms"
              threshold: "20% above stable"
              runbook: "docs/runbook.md#canarylatencydegradation"

  - name: as slow as the stable, or with too few samples to say, is not slower
    interval: 15s
    input_series:
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="0.1"}'
        values: "0+2160x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="0.25"}'
        values: "0+2700x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", le="+Inf"}'
        values: "0+2700x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="0.1"}'
        values: "0+240x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="0.25"}'
        values: "0+300x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", le="+Inf"}'
        values: "0+300x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", le="0.1"}'
        values: "0+300x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", le="0.25"}'
        values: "0+300x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", le="+Inf"}'
        values: "0+300x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", le="0.1"}'
        values: "0+1x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", le="0.25"}'
        values: "0+5x60"
      - series: 'http_request_duration_seconds_bucket{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", le="+Inf"}'
        values: "0+5x60"
    alert_rule_test:
      - eval_time: 6m
        alertname: CanaryLatencyDegradation
        exp_alerts: []
