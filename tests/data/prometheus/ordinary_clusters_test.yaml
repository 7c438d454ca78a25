# Traffic that misleads simple rules. rules_test.yaml explains the form.
rule_files:
- ../../../config/prometheus/application-rules.yaml
- ../../../config/prometheus/canary-rules.yaml
evaluation_interval: 15s
tests:
- name: reads of metrics hide no errors
  alert_rule_test: []
  interval: 15s
  input_series:
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="200",handler="/cart"}
    values: 100+28x12
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="500",handler="/cart"}
    values: 1+2x12
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="200",handler="/metrics"}
    values: 100+180x12
  - series: http_requests_total{namespace="shop",pod="web-primary-5d4f8b7c9-x2x7b",version="v1",status="200",handler="/cart"}
    values: 9000+270x12
  promql_expr_test:
  - expr: count(max_over_time(ALERTS{severity="critical",alertstate="firing"}[10m])) > bool 0 or vector(0)
    eval_time: 3m
    exp_samples:
    - labels: '{}'
      value: 1
- name: failing probes at the start cause no alert
  alert_rule_test: []
  interval: 15s
  input_series:
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="503",handler="/ready"}
    values: 1 3 4 5 5
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="200",handler="/healthz"}
    values: 1 3 4 6 7
  - series: http_requests_total{namespace="shop",pod="web-5d4f8b7c9-x2x7b",version="v2",status="200",handler="/metrics"}
    values: 1 2 3 4 5
  - series: http_requests_total{namespace="shop",pod="web-primary-5d4f8b7c9-x2x7b",version="v1",status="200",handler="/cart"}
    values: 9000+300x4
  promql_expr_test:
  - expr: count(max_over_time(ALERTS{severity="critical",alertstate="firing"}[10m])) > bool 0 or vector(0)
    eval_time: 1m
    exp_samples:
    - labels: '{}'
      value: 0
- name: an outage of both versions causes no alert, although stable is scraped first
  alert_rule_test: []
  interval: 5s
  input_series:
  - series: istio_requests_total{reporter="destination",destination_workload_namespace="shop",destination_workload="web",destination_version="v2",response_code="200",instance="a"}
    values: 1000 _ _ 1750 _ _ 2500 _ _ 3250 _ _ 4000 _ _ 4750 _ _ 5500 _ _ 6000 _ _ 6000 _ _ 6250 _ _ 7000 _ _ 7750 _ _ 8500
  - series: istio_requests_total{reporter="destination",destination_workload_namespace="shop",destination_workload="web",destination_version="v2",response_code="503",instance="a"}
    values: 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 251 _ _ 1001 _ _ 1501 _ _ 1501 _ _ 1501 _ _ 1501
  - series: istio_requests_total{reporter="destination",destination_workload_namespace="shop",destination_workload="web-primary",destination_version="v1",response_code="200",instance="b"}
    values: _ _ 5500 _ _ 12250 _ _ 19000 _ _ 25750 _ _ 32500 _ _ 39250 _ _ 46000 _ _ 46000 _ _ 46000 _ _ 52750 _ _ 59500 _ _ 66250 _
  - series: istio_requests_total{reporter="destination",destination_workload_namespace="shop",destination_workload="web-primary",destination_version="v1",response_code="503",instance="b"}
    values: _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 6751 _ _ 13501 _ _ 13501 _ _ 13501 _ _ 13501 _
  promql_expr_test:
  - expr: count(max_over_time(ALERTS{severity="critical",alertstate="firing"}[10m])) > bool 0 or vector(0)
    eval_time: 3m
    exp_samples:
    - labels: '{}'
      value: 0
- name: a Rollout alerts without pod labels and without the metrics of Pullback
  alert_rule_test: []
  interval: 15s
  input_series:
  - series: istio_requests_total{job="pods",instance="a",reporter="destination",destination_workload_namespace="shop",destination_workload="cart",destination_version="v1",response_code="200"}
    values: 0+1000x20
  - series: istio_requests_total{job="pods",instance="b",reporter="destination",destination_workload_namespace="shop",destination_workload="cart",destination_version="v2",response_code="200"}
    values: 0+400x20
  - series: istio_requests_total{job="pods",instance="b",reporter="destination",destination_workload_namespace="shop",destination_workload="cart",destination_version="v2",response_code="500"}
    values: 0+100x20
  promql_expr_test:
  - expr: group(max_over_time(ALERTS{severity="critical"}[5m]))
    eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
- name: the status is in the label code, as the Go client writes it
  alert_rule_test: []
  interval: 15s
  input_series:
  - series: http_requests_total{job="pods",instance="a",namespace="shop",pod="cart-primary-5f9f87f4b9-xxzfg",version="v1",code="200"}
    values: 0+1000x20
  - series: http_requests_total{job="pods",instance="b",namespace="shop",pod="cart-6f9f87f4b9-xxzfg",version="v2",code="200"}
    values: 0+400x20
  - series: http_requests_total{job="pods",instance="b",namespace="shop",pod="cart-6f9f87f4b9-xxzfg",version="v2",code="500"}
    values: 0+100x20
  promql_expr_test:
  - expr: group(max_over_time(ALERTS{severity="critical"}[5m]))
    eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
- name: 12 errors in a new series cause no alert at 30 s scrapes
  alert_rule_test:
  - eval_time: 3m15s
    alertname: CanaryHighErrorRateFastBurn
    exp_alerts: []
  interval: 30s
  input_series:
  - series: istio_requests_total{job="pods",instance="a",reporter="destination",destination_workload_namespace="shop",destination_workload="cart-primary",response_code="200"}
    values: 0+27000x10
  - series: istio_requests_total{job="pods",instance="b",reporter="destination",destination_workload_namespace="shop",destination_workload="cart",response_code="200"}
    values: 0+3000x10
  - series: istio_requests_total{job="pods",instance="b",reporter="destination",destination_workload_namespace="shop",destination_workload="cart",response_code="503"}
    values: _ _ _ _ _ _ 12 12 12 12 12
