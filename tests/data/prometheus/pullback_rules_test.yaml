# What pullback-rules.yaml says about Pullback's own metrics. `up` is Prometheus's own word about a target. Every onset
# is right after the scrape at 5m. rules_test.yaml explains the interval of 14s999ms.
rule_files:
  - ../../../config/prometheus/pullback-rules.yaml

evaluation_interval: 15s

tests:
  - name: a healthy pair with one leader, a rollback that was quick, and a soak, alert about nothing
    interval: 15s
    input_series:
      - {series: 'up{job="pullback", instance="a"}', values: "1x100"}
      - {series: 'up{job="pullback", instance="b"}', values: "1x100"}
      - {series: 'up{job="node", instance="c"}', values: "0x100"}
      - {series: 'pullback_build_info{job="pullback", instance="a", version="0.1.0"}', values: "1x100"}
      - {series: 'pullback_build_info{job="pullback", instance="b", version="0.1.0"}', values: "1x100"}
      - {series: 'pullback_leader{job="pullback", instance="a"}', values: "1x40 0x60"}
      - {series: 'pullback_leader{job="pullback", instance="b"}', values: "0x41 1x59"}
      - {series: 'pullback_watch_age_seconds{job="pullback", instance="a", kind="Canary"}', values: "20x100"}
      - {series: 'pullback_http_request_seconds_count{job="pullback", instance="a", route="/readyz", method="GET", status="503"}', values: "5x30 6x70"}
      - {series: 'pullback_http_request_seconds_count{job="pullback", instance="a", route="/readyz", method="GET", status="200"}', values: "0+3x100"}
      - {series: 'pullback_deadline_exceeded_total{job="pullback", instance="a"}', values: "0x100"}
      - {series: 'pullback_rollbacks_total{job="pullback", instance="a", trigger="Alert", outcome="Completed"}', values: "0x20 1x80"}
      - {series: 'pullback_rollbacks_total{job="pullback", instance="a", trigger="Alert", outcome="Escalated"}', values: "0x100"}
      - {series: 'pullback_notices_undelivered{job="pullback", instance="a", channel="team"}', values: "0x20 1x30 0x50"}
      - {series: 'pullback_watchdog_age_seconds{job="pullback", instance="a"}', values: "0+15x100"}
      - {series: 'pullback_watchdog_age_seconds{job="pullback", instance="b"}', values: "40x100"}
      - {series: 'pullback_alert_polls_total{job="pullback", instance="a", outcome="answered"}', values: "0+1x100"}
      - {series: 'pullback_alert_polls_total{job="pullback", instance="a", outcome="failed"}', values: "0x20 1x80"}
      - {series: 'pullback_gate_closed_seconds{job="pullback", instance="a", namespace="shop", canary="podinfo", hook="confirm-promotion"}', values: "0+100x100"}
      # Held yesterday, by the clock of these tests; a failed one before it is history.
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="passed"}', values: "-86400x100"}
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="failed"}', values: "-90000x100"}
    alert_rule_test:
      - {eval_time: 12m, alertname: PullbackDrillFailed, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackDrillOverdue, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackAbsent, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackReplicaDown, exp_alerts: []}
      - {eval_time: 8m15s, alertname: PullbackNotReady, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackWatchStale, exp_alerts: []}
      - {eval_time: 10m15s, alertname: PullbackNoLeader, exp_alerts: []}
      - {eval_time: 11m15s, alertname: PullbackNoLeader, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackDeadlineExceeded, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackRollbackEscalated, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackNoticesUndelivered, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackWatchdogMissing, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackAlertPollingFails, exp_alerts: []}
      - {eval_time: 20m, alertname: PullbackDetectionBehind, exp_alerts: []}
      - {eval_time: 20m, alertname: PullbackGateClosed, exp_alerts: []}
      - {eval_time: 20m, alertname: PullbackWebhooksRejected, exp_alerts: []}

  - name: nobody there is told a minute after the last sample went stale
    interval: 15s
    input_series:
      - {series: 'up{job="pullback", instance="a"}', values: "1x20 0x40"}
      - {series: 'pullback_build_info{job="pullback", instance="a", version="0.1.0"}', values: "1x20 stale"}
    alert_rule_test:
      - {eval_time: 6m, alertname: PullbackAbsent, exp_alerts: []}
      - {eval_time: 15m, alertname: PullbackReplicaDown, exp_alerts: []}
      - eval_time: 6m15s
        alertname: PullbackAbsent
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "Pullback is not running"
              description: "Prometheus has found no replica of Pullback for one minute. Until a replica runs again, alerts cause no rollback. Flagger keeps each canary at its weight, and rolls back only by its own metrics."
              runbook: "docs/runbook.md#pullbackabsent"

  - name: one of two that is gone is told after two minutes; one of another job is not
    interval: 15s
    input_series:
      - {series: 'up{job="pullback", instance="a"}', values: "1x20 0x40"}
      - {series: 'up{job="pullback", instance="b"}', values: "1x60"}
      - {series: 'up{job="node", instance="c"}', values: "0x60"}
      - {series: 'pullback_build_info{job="pullback", instance="a", version="0.1.0"}', values: "1x20 stale"}
      - {series: 'pullback_build_info{job="pullback", instance="b", version="0.1.0"}', values: "1x60"}
    alert_rule_test:
      - {eval_time: 7m, alertname: PullbackReplicaDown, exp_alerts: []}
      - {eval_time: 12m, alertname: PullbackAbsent, exp_alerts: []}
      - eval_time: 7m15s
        alertname: PullbackReplicaDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback, instance: a}
            exp_annotations:
              summary: "A replica of Pullback does not answer"
              description: "a of the job pullback has not answered Prometheus for two minutes. Other replicas work."
              runbook: "docs/runbook.md#pullbackreplicadown"

  - name: a replica that only says 503 to the kubelet is told after a minute and a quarter
    interval: 14s999ms
    input_series:
      - {series: 'pullback_http_request_seconds_count{job="pullback", instance="a", route="/readyz", method="GET", status="200"}', values: "0+2x20 40x40"}
      - {series: 'pullback_http_request_seconds_count{job="pullback", instance="a", route="/readyz", method="GET", status="503"}', values: "1x20 3+2x40"}
      - {series: 'pullback_http_request_seconds_count{job="pullback", instance="b", route="/readyz", method="GET", status="200"}', values: "0+2x60"}
    alert_rule_test:
      - {eval_time: 5m45s, alertname: PullbackNotReady, exp_alerts: []}
      - {eval_time: 6m30s, alertname: PullbackNotReady, exp_alerts: []}
      - eval_time: 6m45s
        alertname: PullbackNotReady
        exp_alerts:
          - exp_labels: {severity: page, job: pullback, instance: a, route: /readyz, method: GET, status: "503"}
            exp_annotations:
              summary: "Pullback at a is not ready"
              description: "a has not been ready for one minute, so it gets no alerts and no webhooks."
              runbook: "docs/runbook.md#pullbacknotready"

  - name: a watch that has been silent for 90 s has been stale for half a minute
    interval: 15s
    input_series:
      - {series: 'pullback_watch_age_seconds{job="pullback", instance="a", kind="VirtualService"}', values: "5x20 15+15x40"}
      - {series: 'pullback_watch_age_seconds{job="pullback", instance="a", kind="Canary"}', values: "5x60"}
    alert_rule_test:
      - {eval_time: 6m15s, alertname: PullbackWatchStale, exp_alerts: []}
      - eval_time: 6m30s
        alertname: PullbackWatchStale
        exp_alerts:
          - exp_labels: {severity: page, job: pullback, instance: a, kind: VirtualService}
            exp_annotations:
              summary: "Pullback has had no data about VirtualService for 1m 30s"
              description: "The API server has not answered the watch of VirtualService on a for 1m 30s. The data of this replica is old, so it is not ready and its gates stay closed."
              runbook: "docs/runbook.md#pullbackwatchstale"

  - name: a minute without a leader
    interval: 15s
    input_series:
      - {series: 'pullback_leader{job="pullback", instance="a"}', values: "1x20 0x40"}
      - {series: 'pullback_leader{job="pullback", instance="b"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 6m, alertname: PullbackNoLeader, exp_alerts: []}
      - eval_time: 6m15s
        alertname: PullbackNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: pullback}
            exp_annotations:
              summary: "Pullback has no leader"
              description: "No replica has held the Lease for one minute. Canaries are still set to 0%, but Pullback proves nothing, sends no notifications and does not clean up."
              runbook: "docs/runbook.md#pullbacknoleader"

  - name: a missed deadline is told with the next scrape, once, and stops being told after ten minutes
    interval: 15s
    input_series:
      - {series: 'pullback_deadline_exceeded_total{job="pullback", instance="a"}', values: "0x20 1x80"}
      - {series: 'pullback_deadline_exceeded_total{job="pullback", instance="b"}', values: "0x100"}
      - {series: 'pullback_rollbacks_total{job="pullback", instance="a", trigger="Alert", outcome="Escalated"}', values: "0x20 1x80"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackDeadlineExceeded, exp_alerts: []}
      - {eval_time: 6m, alertname: PullbackRollbackEscalated, exp_alerts: []}
      - {eval_time: 16m, alertname: PullbackDeadlineExceeded, exp_alerts: []}
      - eval_time: 5m15s
        alertname: PullbackDeadlineExceeded
        exp_alerts:
          - exp_labels: {severity: page, job: pullback}
            exp_annotations:
              summary: "A rollback was not proved at 0% within 120 s"
              description: "A canary may still get traffic. `kubectl get rollbacks.pullback.dev -A` lists the rollback. Its message has the command that sets the canary to 0% manually."
              runbook: "docs/runbook.md#pullbackdeadlineexceeded"

  - name: an escalation within the deadline is told by itself
    interval: 15s
    input_series:
      - {series: 'pullback_deadline_exceeded_total{job="pullback", instance="a"}', values: "0x60"}
      - {series: 'pullback_rollbacks_total{job="pullback", instance="a", trigger="Alert", outcome="Escalated"}', values: "0x20 1x40"}
      - {series: 'pullback_rollbacks_total{job="pullback", instance="a", trigger="Manual", outcome="Escalated"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackRollbackEscalated, exp_alerts: []}
      - eval_time: 5m15s
        alertname: PullbackRollbackEscalated
        exp_alerts:
          - exp_labels: {severity: page, job: pullback, trigger: Alert}
            exp_annotations:
              summary: "A rollback needs a person"
              description: "Pullback cannot complete a rollback: the API server has rejected a write, or the traffic must not move (the canary is being promoted, or no stable pod is ready). `kubectl get rollbacks.pullback.dev -A` lists the rollback and the reason."
              runbook: "docs/runbook.md#pullbackrollbackescalated"

  - name: a canary needs a person, while its cause changes
    interval: 15s
    input_series:
      - {series: 'pullback_canary_status{job="pullback", instance="a", namespace="shop", canary="cart", health="action-required", first_cause="page"}', values: "1x3 stale"}
      - {series: 'pullback_canary_status{job="pullback", instance="a", namespace="shop", canary="cart", health="action-required", first_cause="rollback"}', values: "_x4 1x3 stale"}
      - {series: 'pullback_canary_status{job="pullback", instance="a", namespace="shop", canary="site", health="rolled-back", first_cause="rollback"}', values: "1x20"}
    alert_rule_test:
      - {eval_time: 15s, alertname: PullbackActionRequired, exp_alerts: []}
      - eval_time: 1m
        alertname: PullbackActionRequired
        exp_alerts:
          - exp_labels: {severity: page, job: pullback, namespace: shop, canary: cart}
            exp_annotations:
              summary: "Canary cart in shop needs a person"
              description: "Pullback cannot protect the users of cart by itself. `pullback status cart -n shop` says why, and what to do."
              runbook: "docs/runbook.md#pullbackactionrequired"
      - {eval_time: 3m, alertname: PullbackActionRequired, exp_alerts: []}

  - name: a channel that takes nothing for ten minutes
    interval: 15s
    input_series:
      - {series: 'pullback_notices_undelivered{job="pullback", instance="a", channel="team"}', values: "0x20 2x80"}
      - {series: 'pullback_notices_undelivered{job="pullback", instance="a", channel="pager"}', values: "0x100"}
    alert_rule_test:
      - {eval_time: 15m, alertname: PullbackNoticesUndelivered, exp_alerts: []}
      - eval_time: 15m15s
        alertname: PullbackNoticesUndelivered
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback, channel: team}
            exp_annotations:
              summary: "2 rollbacks have undelivered notifications for team"
              description: "The channel team has not accepted all notifications for ten minutes. Pullback repeats them, except those that the channel has rejected. Rejected ones count for one day."
              runbook: "docs/runbook.md#pullbacknoticesundelivered"

  - name: a Watchdog that no replica has heard for five minutes
    interval: 15s
    input_series:
      - {series: 'pullback_watchdog_age_seconds{job="pullback", instance="a"}', values: "0+15x60"}
      - {series: 'pullback_watchdog_age_seconds{job="pullback", instance="b"}', values: "600+15x60"}
    alert_rule_test:
      - {eval_time: 5m30s, alertname: PullbackWatchdogMissing, exp_alerts: []}
      - eval_time: 5m45s
        alertname: PullbackWatchdogMissing
        exp_alerts:
          - exp_labels: {severity: page, job: pullback}
            exp_annotations:
              summary: "Alerts do not reach Pullback"
              description: "The Watchdog alert last reached Pullback 5m 45s ago. It should arrive every minute. Other alerts would not arrive either."
              runbook: "docs/runbook.md#pullbackwatchdogmissing"

  - name: a backstop that nobody answers, and one that one replica of two is answered
    interval: 14s999ms
    input_series:
      - {series: 'pullback_alert_polls_total{job="pullback", instance="a", outcome="answered"}', values: "0+1x20 20x80"}
      - {series: 'pullback_alert_polls_total{job="pullback", instance="a", outcome="failed"}', values: "0x20 1+1x80"}
      - {series: 'pullback_alert_polls_total{job="pullback", instance="b", outcome="failed"}', values: "0+1x100"}
      - {series: 'pullback_alert_polls_total{job="other", instance="a", outcome="failed"}', values: "0+1x100"}
      - {series: 'pullback_alert_polls_total{job="other", instance="b", outcome="answered"}', values: "0+1x100"}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: PullbackAlertPollingFails, exp_alerts: []}
      - eval_time: 14m45s
        alertname: PullbackAlertPollingFails
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback}
            exp_annotations:
              summary: "Pullback cannot read alerts from Alertmanager"
              description: "All requests of all replicas to Alertmanager have failed for ten minutes. Only alerts that Alertmanager sends as webhooks still arrive."
              runbook: "docs/runbook.md#pullbackalertpollingfails"

  - name: webhooks of Flagger whose credentials are wrong
    interval: 15s
    input_series:
      - {series: 'pullback_webhooks_rejected_total{job="pullback", instance="a", status="401"}', values: "_x20 1+1x80"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackWebhooksRejected, exp_alerts: []}
      - eval_time: 6m
        alertname: PullbackWebhooksRejected
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback}
            exp_annotations:
              summary: "Pullback rejects webhooks of Flagger"
              description: "The credentials of a Canary's webhooks are wrong. The canary does not advance, and Flagger gets no answer about rollbacks. `pullback status` names the canary."
              runbook: "docs/runbook.md#pullbackwebhooksrejected"

  - name: a gate that has been closed for more than four hours is told with the next scrape, under the canary's names
    interval: 15s
    input_series:
      - {series: 'pullback_gate_closed_seconds{job="pullback", instance="a", namespace="shop", canary="podinfo", hook="confirm-promotion"}', values: "14100+15x60"}
      - {series: 'pullback_gate_closed_seconds{job="pullback", instance="b", namespace="shop", canary="podinfo", hook="confirm-promotion"}', values: "14100+15x60"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackGateClosed, exp_alerts: []}
      - eval_time: 5m15s
        alertname: PullbackGateClosed
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback, namespace: shop, canary: podinfo, hook: confirm-promotion}
            exp_annotations:
              summary: "Canary podinfo in shop has been waiting at confirm-promotion for 4h 0m 15s"
              description: "The gate confirm-promotion of podinfo has been closed for 4h 0m 15s, not counting soak times. `pullback status` shows the reason."
              runbook: "docs/runbook.md#pullbackgateclosed"

  - name: releases that are behind in turns are told after a minute
    interval: 15s
    input_series:
      - {series: 'pullback_detection_behind{job="pullback", instance="a", namespace="shop", canary="podinfo"}', values: "0 1 1 0 0 1 1 0"}
      - {series: 'pullback_detection_behind{job="pullback", instance="a", namespace="shop", canary="cart"}', values: "0 0 0 1 1 1 0 0"}
    alert_rule_test:
      - {eval_time: 1m, alertname: PullbackDetectionBehind, exp_alerts: []}
      - eval_time: 1m15s
        alertname: PullbackDetectionBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback}
            exp_annotations:
              summary: "The detection is behind with 2 of the releases"
              description: "Pullback cannot read all canaries in time. Their gates wait for two minutes, and then the releases continue without a verdict. `pullback status -A` names them."
              runbook: "docs/runbook.md#pullbackdetectionbehind"
      - {eval_time: 1m45s, alertname: PullbackDetectionBehind, exp_alerts: []}

  - name: a canary without protection is told once after ten minutes; a protected one is not
    interval: 15s
    input_series:
      - {series: 'pullback_canary_protection{job="pullback", instance="a", namespace="shop", canary="podinfo", state="not protected"}', values: "1x60"}
      - {series: 'pullback_canary_protection{job="pullback", instance="b", namespace="shop", canary="podinfo", state="not protected"}', values: "1x60"}
      - {series: 'pullback_canary_protection{job="pullback", instance="a", namespace="shop", canary="cart", state="protected"}', values: "1x60"}
    alert_rule_test:
      - {eval_time: 9m45s, alertname: PullbackCanaryUnprotected, exp_alerts: []}
      - eval_time: 10m
        alertname: PullbackCanaryUnprotected
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback, namespace: shop, canary: podinfo}
            exp_annotations:
              summary: "Canary podinfo in shop is not protected"
              description: "Pullback has had no evidence for ten minutes that it would roll back a failing release of podinfo. `pullback status` names the missing link."
              runbook: "docs/runbook.md#pullbackcanaryunprotected"

  # The moments are seconds since the epoch, which is when these tests begin: 345600 s before it is four days ago at 0.
  - name: a drill that passed four days ago is told, once, whichever replica has read its record; a younger one is not
    interval: 15s
    input_series:
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="passed"}', values: "-345300x60"}
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="b", outcome="passed"}', values: "-345400x60"}
      - {series: 'pullback_last_drill_timestamp_seconds{job="another", instance="c", outcome="passed"}', values: "-300x60"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackDrillOverdue, exp_alerts: []}
      - {eval_time: 10m, alertname: PullbackDrillFailed, exp_alerts: []}
      - eval_time: 5m15s
        alertname: PullbackDrillOverdue
        exp_alerts:
          - exp_labels: {severity: ticket, job: pullback}
            exp_annotations:
              summary: "No drill has passed for 4d 0h 0m 15s"
              description: "The last successful `pullback drill` was 4d 0h 0m 15s ago. Later changes of tokens, routes, permissions and the network are not tested."
              runbook: "docs/runbook.md#pullbackdrilloverdue"

  - name: a drill that failed after one had passed is told until the next one passes
    interval: 15s
    input_series:
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="passed"}', values: "-3600x20 -3600x20 600x20"}
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="failed"}', values: "-7200x20 300x40"}
    alert_rule_test:
      - {eval_time: 5m, alertname: PullbackDrillFailed, exp_alerts: []}
      - {eval_time: 10m30s, alertname: PullbackDrillFailed, exp_alerts: []}
      - eval_time: 5m15s
        alertname: PullbackDrillFailed
        exp_alerts: &failed
          - exp_labels: {severity: page, job: pullback}
            exp_annotations:
              summary: "The last drill failed"
              description: "`pullback drill` did not set its test canary to 0%, and no later drill has passed. A real rollback would probably fail too. The Rollback object and the log of the Job show the failed step."
              runbook: "docs/runbook.md#pullbackdrillfailed"

  - name: none has ever passed
    interval: 15s
    input_series:
      - {series: 'pullback_last_drill_timestamp_seconds{job="pullback", instance="a", outcome="failed"}', values: "100x20"}
    alert_rule_test:
      - {eval_time: 4m, alertname: PullbackDrillOverdue, exp_alerts: []}
      - {eval_time: 4m, alertname: PullbackDrillFailed, exp_alerts: *failed}

  - name: who holds no drills is told nothing
    interval: 15s
    input_series:
      - {series: 'pullback_build_info{job="pullback", instance="a", version="0.1.0"}', values: "1x100"}
    alert_rule_test:
      - {eval_time: 20m, alertname: PullbackDrillFailed, exp_alerts: []}
      - {eval_time: 20m, alertname: PullbackDrillOverdue, exp_alerts: []}

  - name: the first alert without a match notifies a person
    interval: 15s
    input_series:
      - series: pullback_missed_alerts_total{job="pullback", instance="a"}
        values: 0x4 1x40
    alert_rule_test:
      - {eval_time: 1m, alertname: PullbackAlertUnmatched, exp_alerts: []}
      - eval_time: 90s
        alertname: PullbackAlertUnmatched
        exp_alerts:
          - exp_labels: {job: pullback, severity: page}
            exp_annotations:
              summary: "An alert for a rollback matches no single canary"
              description: "A canary is under analysis, and Pullback has received an alert that it cannot assign to one canary. It has changed no traffic. `pullback status -A` shows the alert and the candidates."
              runbook: "docs/runbook.md#pullbackalertunmatched"
      - {eval_time: 8m, alertname: PullbackAlertUnmatched, exp_alerts: []}
