# An alert that always fires. Pullback measures the time since it last arrived. If it stops, the connection from Prometheus
# through Alertmanager to Pullback is broken, and other alerts would not arrive either.
groups:
  - name: pullback-watchdog
    interval: 15s
    rules:
      - alert: Watchdog
        expr: vector(1)
        labels:
          severity: none
          # The route of config/alertmanager keeps this alert away from your default receiver.
          origin: pullback
        annotations:
          summary: "The connection from Prometheus to Pullback works"
          description: "This alert always fires. Pullback reports if it stops arriving."
          runbook: "docs/runbook.md#watchdog"
