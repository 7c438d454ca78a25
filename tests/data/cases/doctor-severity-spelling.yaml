# Right result: a finding: no policy rule matches page or P1, so these alerts roll nothing back.
# Situation from: https://github.com/slok/sloth/blob/main/examples/_gen/k8s-getting-started.yml
files:
  pullback.yaml: {}
  rules.yaml:
    groups:
    - name: g
      interval: 15s
      rules:
      - alert: CanaryErrorsCritical
        expr: sum by (namespace, workload) (rate(http_requests_total{code=~"5.."}[1m])) / sum by (namespace, workload) (rate(http_requests_total[1m]))
          > 0.01
        labels: {severity: Critical}
      - alert: CanaryErrorspage
        expr: sum by (namespace, workload) (rate(http_requests_total{code=~"5.."}[1m])) / sum by (namespace, workload) (rate(http_requests_total[1m]))
          > 0.01
        labels: {severity: page}
      - alert: CanaryErrorsP1
        expr: sum by (namespace, workload) (rate(http_requests_total{code=~"5.."}[1m])) / sum by (namespace, workload) (rate(http_requests_total[1m]))
          > 0.01
        labels: {severity: P1}
  alertmanager.yaml:
    route:
      receiver: team
      routes:
      - receiver: pullback
        group_by: ['...']
        group_wait: 0s
        group_interval: 5s
        repeat_interval: 1m
        continue: true
        matchers: [alertname=~"Canary.+"]
      - receiver: pullback
        group_by: ['...']
        group_wait: 0s
        group_interval: 5s
        repeat_interval: 1m
        continue: true
        matchers: [alertname="Watchdog"]
    receivers:
    - {name: team}
    - name: pullback
      webhook_configs:
      - url: http://pullback.invalid/webhooks/alertmanager
        http_config:
          authorization: {credentials_file: token}
expect:
- not:
    command: [doctor, --config, pullback.yaml, --rules, rules.yaml, --alertmanager, alertmanager.yaml]
    matches: ^0 failed, 0 warnings, 0 not checked
