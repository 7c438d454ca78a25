# The route from Prometheus to Pullback, without delays.
#
# Add the three `pullback` receivers to your configuration. Put the first three routes above your own routes, and the last route
# below them. Each alert then still reaches the receivers that it reached before. Needs Alertmanager 0.25 or newer. Test the result
# with: pullback doctor --alertmanager FILE
#
# Pullback answers 2xx only when its decision is stored, and 5xx if Alertmanager must repeat the webhook. Alertmanager repeats it
# during group_interval (at least 10 s), and again after the next group_interval. So use a short group_interval.
route:
  receiver: nobody
  routes:
    - receiver: pullback
      # `pullback drill` sends PullbackDrill. It must use the same route as real alerts.
      matchers: ['alertname=~"Canary.+|PullbackDrill"']
      # Each alert is its own group. An alert in an existing group would wait for the next group_interval, and a list of labels
      # separates two canaries only if all rules set these labels.
      group_by: ['...']
      group_wait: 0s
      group_interval: 5s
      # A repetition has no additional effect, and replaces a lost webhook.
      repeat_interval: 1m
      continue: true
    - receiver: pullback-watchdog
      matchers: ['alertname="Watchdog"']
      group_by: [alertname]
      group_wait: 0s
      group_interval: 15s
      # Must be much shorter than policy.watchdog_timeout of Pullback.
      repeat_interval: 1m
      # Also send it to a service outside of the cluster, which notifies you if it stops.
      continue: true
    # Below the first route and above your own routes, so that a drill notifies no other receiver.
    - receiver: pullback-drill
      matchers: ['alertname="PullbackDrill"']
      group_by: [alertname]
      group_wait: 0s
      group_interval: 1m
      repeat_interval: 1h

    # Your own routes belong here.

    # The default receiver gets only alerts that match no route, and the routes above match these alerts. This route has no receiver,
    # so it sends them to your default receiver as before. It leaves out the Watchdog of config/prometheus.
    - matchers: ['alertname=~"Canary.+|Watchdog"', 'origin!="pullback"']
      continue: true

receivers:
  # Stands for your default receiver.
  - name: nobody
  - name: pullback
    webhook_configs:
      - url: http://pullback.pullback.svc:8080/webhooks/alertmanager
        # A resolved alert does not end a rollback. It only ends a pause.
        send_resolved: true
        # 0 means no limit. With a limit, Alertmanager could leave out a firing alert and send a resolved one.
        max_alerts: 0
        http_config:
          authorization:
            type: Bearer
            credentials_file: /etc/alertmanager/secrets/pullback/token
  - name: pullback-watchdog
    webhook_configs:
      - url: http://pullback.pullback.svc:8080/webhooks/alertmanager
        send_resolved: false
        max_alerts: 0
        http_config:
          authorization:
            type: Bearer
            credentials_file: /etc/alertmanager/secrets/pullback/token
  # Intentionally without a configuration.
  - name: pullback-drill
