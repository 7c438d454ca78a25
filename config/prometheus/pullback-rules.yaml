# Alerts about Pullback itself.
#
# Prometheus must scrape the port of all replicas, under any job name, with `honor_labels: true`: the label `namespace` in
# Pullback's metrics is the namespace of the canary. The ServiceMonitor of the chart does this.
#
# The severities are `page` (notify a person now) and `ticket` (during working hours). Change them to those of your
# Alertmanager. Do not use `critical` or `warning`: Pullback would treat these alerts as alerts about a canary.
#
# `runbook` is a page in the repository of Pullback. If you publish this page, replace it by `runbook_url` with the address. The
# chart does this with prometheusRule.runbookUrl.
#
# These alerts need a working Prometheus and Alertmanager. To detect that one of them has failed, send the Watchdog to a service
# outside of the cluster that notifies you if it stops (a dead man's switch). PullbackWatchdogMissing only detects that alerts of
# Alertmanager do not reach Pullback.
groups:
  - name: pullback
    interval: 15s
    rules:
      # -- Availability ---------------------------------------------------------------------------------------------
      - alert: PullbackAbsent
        expr: absent(pullback_build_info)
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Pullback is not running"
          description: "Prometheus has found no replica of Pullback for one minute. Until a replica runs again, alerts cause no rollback. Flagger keeps each canary at its weight, and rolls back only by its own metrics."
          runbook: "docs/runbook.md#pullbackabsent"

      # The job is the one that had metrics of Pullback in the last hour, so its name does not matter.
      - alert: PullbackReplicaDown
        expr: >-
          up == 0
            and on (job) group by (job) (last_over_time(pullback_build_info[1h]))
            and on () count(pullback_build_info) > 0
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "A replica of Pullback does not answer"
          description: "{{ $labels.instance }} of the job {{ $labels.job }} has not answered Prometheus for two minutes. Other replicas work."
          runbook: "docs/runbook.md#pullbackreplicadown"

      # Each replica counts its answers to the readiness probe.
      - alert: PullbackNotReady
        expr: >-
          increase(pullback_http_request_seconds_count{route="/readyz", status="503"}[1m]) > 0
            unless on (job, instance)
              increase(pullback_http_request_seconds_count{route="/readyz", status="200"}[1m]) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Pullback at {{ $labels.instance }} is not ready"
          description: "{{ $labels.instance }} has not been ready for one minute, so it gets no alerts and no webhooks."
          runbook: "docs/runbook.md#pullbacknotready"

      - alert: PullbackWatchStale
        expr: max by (job, instance, kind) (pullback_watch_age_seconds) > 45
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "Pullback has had no data about {{ $labels.kind }} for {{ $value | humanizeDuration }}"
          description: "The API server has not answered the watch of {{ $labels.kind }} on {{ $labels.instance }} for {{ $value | humanizeDuration }}. The data of this replica is old, so it is not ready and its gates stay closed."
          runbook: "docs/runbook.md#pullbackwatchstale"

      # All replicas set routes to 0. Only the leader proves zero, sends notices, stores evidence, cleans up and drives stages.
      - alert: PullbackNoLeader
        expr: sum by (job) (pullback_leader) == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Pullback has no leader"
          description: "No replica has held the Lease for one minute. Canaries are still set to 0%, but Pullback proves nothing, sends no notifications and does not clean up."
          runbook: "docs/runbook.md#pullbacknoleader"

      # -- Rollbacks ------------------------------------------------------------------------------------------------
      # The counter exists from the start with the value 0, so Prometheus sees its first increment.
      - alert: PullbackDeadlineExceeded
        expr: sum by (job) (increase(pullback_deadline_exceeded_total[10m])) > 0
        labels:
          severity: page
        annotations:
          summary: "A rollback was not proved at 0% within 120 s"
          description: "A canary may still get traffic. `kubectl get rollbacks.pullback.dev -A` lists the rollback. Its message has the command that sets the canary to 0% manually."
          runbook: "docs/runbook.md#pullbackdeadlineexceeded"

      - alert: PullbackRollbackEscalated
        expr: >-
          sum by (job, trigger) (increase(pullback_rollbacks_total{outcome="Escalated"}[10m])) > 0
            unless on (job) sum by (job) (increase(pullback_deadline_exceeded_total[10m])) > 0
        labels:
          severity: page
        annotations:
          summary: "A rollback needs a person"
          description: "Pullback cannot complete a rollback: the API server has rejected a write, or the traffic must not move (the canary is being promoted, or no stable pod is ready). `kubectl get rollbacks.pullback.dev -A` lists the rollback and the reason."
          runbook: "docs/runbook.md#pullbackrollbackescalated"

      # -- Notifications and alerts ---------------------------------------------------------------------------------
      - alert: PullbackNoticesUndelivered
        expr: max by (job, channel) (pullback_notices_undelivered) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} rollbacks have undelivered notifications for {{ $labels.channel }}"
          description: "The channel {{ $labels.channel }} has not accepted all notifications for ten minutes. Pullback repeats them, except those that the channel has rejected. Rejected ones count for one day."
          runbook: "docs/runbook.md#pullbacknoticesundelivered"

      - alert: PullbackAlertUnmatched
        expr: sum by (job) (increase(pullback_missed_alerts_total[5m])) > 0
        labels:
          severity: page
        annotations:
          summary: "An alert for a rollback matches no single canary"
          description: "A canary is under analysis, and Pullback has received an alert that it cannot assign to one canary. It has changed no traffic. `pullback status -A` shows the alert and the candidates."
          runbook: "docs/runbook.md#pullbackalertunmatched"

      # Each webhook reaches only one replica, so the lowest age counts.
      - alert: PullbackWatchdogMissing
        expr: min by (job) (pullback_watchdog_age_seconds) > 300
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "Alerts do not reach Pullback"
          description: "The Watchdog alert last reached Pullback {{ $value | humanizeDuration }} ago. It should arrive every minute. Other alerts would not arrive either."
          runbook: "docs/runbook.md#pullbackwatchdogmissing"

      # Beside webhooks, a failure of the polling has no other symptom. One working replica is enough.
      - alert: PullbackAlertPollingFails
        expr: >-
          sum by (job) (increase(pullback_alert_polls_total{outcome="failed"}[5m])) > 0
            unless on (job) sum by (job) (increase(pullback_alert_polls_total{outcome="answered"}[5m])) > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Pullback cannot read alerts from Alertmanager"
          description: "All requests of all replicas to Alertmanager have failed for ten minutes. Only alerts that Alertmanager sends as webhooks still arrive."
          runbook: "docs/runbook.md#pullbackalertpollingfails"

      # The first rejection creates the series, so Prometheus sees an increase from the second one. Flagger repeats its webhooks.
      - alert: PullbackWebhooksRejected
        expr: sum by (job) (increase(pullback_webhooks_rejected_total[10m])) > 0
        labels:
          severity: ticket
        annotations:
          summary: "Pullback rejects webhooks of Flagger"
          description: "The credentials of a Canary's webhooks are wrong. The canary does not advance, and Flagger gets no answer about rollbacks. `pullback status` names the canary."
          runbook: "docs/runbook.md#pullbackwebhooksrejected"

      # -- Releases -------------------------------------------------------------------------------------------------
      # Without the label of the cause, so that one incident stays one alert while its cause changes.
      - alert: PullbackActionRequired
        expr: max by (job, namespace, canary) (pullback_canary_status{health="action-required"})
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "Canary {{ $labels.canary }} in {{ $labels.namespace }} needs a person"
          description: "Pullback cannot protect the users of {{ $labels.canary }} by itself. `pullback status {{ $labels.canary }} -n {{ $labels.namespace }}` says why, and what to do."
          runbook: "docs/runbook.md#pullbackactionrequired"

      # Only canaries that were protected, or for which `pullback protect` has run, have this metric.
      - alert: PullbackCanaryUnprotected
        expr: max by (job, namespace, canary) (pullback_canary_protection{state!="protected"})
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Canary {{ $labels.canary }} in {{ $labels.namespace }} is not protected"
          description: "Pullback has had no evidence for ten minutes that it would roll back a failing release of {{ $labels.canary }}. `pullback status` names the missing link."
          runbook: "docs/runbook.md#pullbackcanaryunprotected"

      # Under overload, the releases are behind in turns. So the alert is about all of them.
      - alert: PullbackDetectionBehind
        expr: sum by (job) (pullback_detection_behind) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "The detection is behind with {{ $value }} of the releases"
          description: "Pullback cannot read all canaries in time. Their gates wait for two minutes, and then the releases continue without a verdict. `pullback status -A` names them."
          runbook: "docs/runbook.md#pullbackdetectionbehind"

      # Soak times do not count. gates.closed_notice_after has the same default.
      - alert: PullbackGateClosed
        expr: max by (job, namespace, canary, hook) (pullback_gate_closed_seconds) > 14400
        labels:
          severity: ticket
        annotations:
          summary: "Canary {{ $labels.canary }} in {{ $labels.namespace }} has been waiting at {{ $labels.hook }} for {{ $value | humanizeDuration }}"
          description: "The gate {{ $labels.hook }} of {{ $labels.canary }} has been closed for {{ $value | humanizeDuration }}, not counting soak times. `pullback status` shows the reason."
          runbook: "docs/runbook.md#pullbackgateclosed"

      # -- Drills ---------------------------------------------------------------------------------------------------
      # Without drills, this metric does not exist. All replicas read it from the Rollback objects.
      - alert: PullbackDrillFailed
        expr: >-
          max by (job) (pullback_last_drill_timestamp_seconds{outcome="failed"})
            > (max by (job) (pullback_last_drill_timestamp_seconds{outcome="passed"})
              or max by (job) (0 * pullback_last_drill_timestamp_seconds{outcome="failed"}))
        labels:
          severity: page
        annotations:
          summary: "The last drill failed"
          description: "`pullback drill` did not set its test canary to 0%, and no later drill has passed. A real rollback would probably fail too. The Rollback object and the log of the Job show the failed step."
          runbook: "docs/runbook.md#pullbackdrillfailed"

      # Four days, for a drill on each working day of which one was missed.
      - alert: PullbackDrillOverdue
        expr: time() - max by (job) (pullback_last_drill_timestamp_seconds{outcome="passed"}) > 345600
        labels:
          severity: ticket
        annotations:
          summary: "No drill has passed for {{ $value | humanizeDuration }}"
          description: "The last successful `pullback drill` was {{ $value | humanizeDuration }} ago. Later changes of tokens, routes, permissions and the network are not tested."
          runbook: "docs/runbook.md#pullbackdrilloverdue"
