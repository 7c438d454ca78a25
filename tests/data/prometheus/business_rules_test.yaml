# What business-rules.yaml says about given minutes; the form is that of rules_test.yaml, but its onsets are at 5m,
# after a window of good ones.
rule_files:
  - ../../../config/prometheus/business-rules.yaml

evaluation_interval: 15s

tests:
  - name: 5% of the policy evaluations ending in errors fire 30 s after the onset
    interval: 14s999ms
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ERROR"}'
        values: "0+1x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+100x20 2096+95x20"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ERROR"}'
        values: "0x20 4+5x20"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts: []
      - eval_time: 5m15s
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts: []
      - eval_time: 5m30s
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop completes only 97.73% of its policy evaluations"
              description: "Version v2 completes 97.73% of its policy evaluations without an error, less than 99%. The stable version is above this threshold."
              value: "97.73%"
              threshold: "99%"
              runbook: "docs/runbook.md#canarypolicyevaluationfailing"
      - eval_time: 6m
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop completes only 95.24% of its policy evaluations"
              description: "Version v2 completes 95.24% of its policy evaluations without an error, less than 99%. The stable version is above this threshold."
              value: "95.24%"
              threshold: "99%"
              runbook: "docs/runbook.md#canarypolicyevaluationfailing"

  - name: nothing but errors is 0%, though no decision was ever counted
    interval: 15s
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ERROR"}'
        values: "0+1x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ERROR"}'
        values: "0+10x40"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop completes only 0% of its policy evaluations"
              description: "Version v2 completes 0% of its policy evaluations without an error, less than 99%. The stable version is above this threshold."
              value: "0%"
              threshold: "99%"
              runbook: "docs/runbook.md#canarypolicyevaluationfailing"

  - name: too few evaluations, too few errors, and a stable that misses the mark too say nothing
    interval: 15s
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ERROR"}'
        values: "0+90x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+80x40"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ERROR"}'
        values: "0+20x40"
      - series: 'policy_evaluations_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+3x40"
      - series: 'policy_evaluations_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", decision="ERROR"}'
        values: "0+1x40"
      - series: 'policy_evaluations_total{namespace="shop", pod="auth-primary-6c8f7b9d5-q7xzl", job="auth", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="auth-7d4b9c6f5d-x2vkq", job="auth", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+20x40"
      - series: 'policy_evaluations_total{namespace="shop", pod="auth-7d4b9c6f5d-x2vkq", job="auth", instance="10.0.0.2:8080", version="v2", decision="ERROR"}'
        values: "0x30 1 2 3 3x20"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts: []
      - eval_time: 8m
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts: []
      - eval_time: 9m30s
        alertname: CanaryPolicyEvaluationFailing
        exp_alerts: []

  - name: a tenth of the decisions unaudited for half a minute holds the canary, 45 s after the onset
    interval: 14s999ms
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'audit_events_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+100x60"
      - series: 'audit_events_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0+100x20 2090+90x40"
    alert_rule_test:
      - eval_time: 5m15s
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts: []
      - eval_time: 5m30s
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts: []
      - eval_time: 5m45s
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop audits only 90% of its decisions"
              description: "Version v2 wrote audit events for 90% of its decisions, less than all. The stable version is above this threshold."
              value: "90%"
              threshold: "100%"
              runbook: "docs/runbook.md#canaryauditcoverageincomplete"

  - name: no audit event at all is 0%
    interval: 15s
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'audit_events_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+100x60"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop audits only 0% of its decisions"
              description: "Version v2 wrote audit events for 0% of its decisions, less than all. The stable version is above this threshold."
              value: "0%"
              threshold: "100%"
              runbook: "docs/runbook.md#canaryauditcoverageincomplete"

  - name: events a few behind their decisions, more events than decisions, and none of either are no gap
    interval: 15s
    input_series:
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+900x60"
      - series: 'audit_events_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+100x60"
      - series: 'audit_events_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0 97+100x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "0+100x60"
      - series: 'audit_events_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2"}'
        values: "0+200x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+100x60"
      - series: 'audit_events_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1"}'
        values: "0+100x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="auth-7d4b9c6f5d-x2vkq", job="auth", instance="10.0.0.2:8080", version="v2", decision="ALLOW"}'
        values: "7x60"
      - series: 'policy_evaluations_total{namespace="shop", pod="auth-primary-6c8f7b9d5-q7xzl", job="auth", instance="10.0.0.1:8080", version="v1", decision="ALLOW"}'
        values: "0+100x60"
      - series: 'audit_events_total{namespace="shop", pod="auth-primary-6c8f7b9d5-q7xzl", job="auth", instance="10.0.0.1:8080", version="v1"}'
        values: "0+100x60"
    alert_rule_test:
      - eval_time: 2m30s
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts: []
      - eval_time: 5m
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts: []
      - eval_time: 9m
        alertname: CanaryAuditCoverageIncomplete
        exp_alerts: []

  - name: a fifth of the sessions failing fires 30 s after the onset
    interval: 15s
    input_series:
      - series: 'user_sessions_created_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'user_sessions_created_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0+100x60"
      - series: 'user_sessions_failed_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0x20 20+20x20"
    alert_rule_test:
      - eval_time: 5m15s
        alertname: CanarySessionsFailing
        exp_alerts: []
      - eval_time: 5m30s
        alertname: CanarySessionsFailing
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: podinfo, version: v2}
            exp_annotations:
              summary: "Canary podinfo in shop starts only 90% of its sessions"
              description: "Version v2 starts 90% of its sessions successfully, less than 95%. The stable version is above this threshold."
              value: "90%"
              threshold: "95%"
              runbook: "docs/runbook.md#canarysessionsfailing"

  - name: 5% failing sessions meet the mark, and sessions that never fail need no counter of failures
    interval: 15s
    input_series:
      - series: 'user_sessions_created_total{namespace="shop", pod="podinfo-primary-6c8f7b9d5-q7xzl", job="podinfo", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'user_sessions_created_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0+100x60"
      - series: 'user_sessions_failed_total{namespace="shop", pod="podinfo-7d4b9c6f5d-x2vkq", job="podinfo", instance="10.0.0.2:8080", version="v2"}'
        values: "0+5x60"
      - series: 'user_sessions_created_total{namespace="shop", pod="cart-primary-6c8f7b9d5-q7xzl", job="cart", instance="10.0.0.1:8080", version="v1"}'
        values: "0+900x60"
      - series: 'user_sessions_created_total{namespace="shop", pod="cart-7d4b9c6f5d-x2vkq", job="cart", instance="10.0.0.2:8080", version="v2"}'
        values: "0+100x60"
    alert_rule_test:
      - eval_time: 5m
        alertname: CanarySessionsFailing
        exp_alerts: []
      - eval_time: 9m
        alertname: CanarySessionsFailing
        exp_alerts: []
