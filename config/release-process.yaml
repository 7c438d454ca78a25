# Values of the chart for a whole release process: checks, 15 minutes for internal users, 5%, 25% and 50%, and an approval.
# docs/how-to/release-process.md is its guide.
rbac: {namespaces: [shop]}
people: {approvalPolicy: {enabled: true, groups: [release-captains]}}
secretFiles:
  - {name: slack, secretName: pullback-slack, key: token}
  - {name: pager, secretName: pullback-pagerduty, key: routing-key}
  - {name: github, secretName: pullback-github, key: token}
  - {name: cosign, secretName: pullback-cosign, key: cosign.pub}
config:
  proof: {prometheus_url: "http://prometheus-operated.monitoring:9090"}
  notices:
    channels:
      events: {kind: kubernetes-events}
      releases: {kind: slack, token_file: /etc/pullback/secrets/slack, channel: C0123456789}
      pager: {kind: pagerduty, routing_key_file: /etc/pullback/secrets/pager, resolve: true}
  gates:
    profiles:
      default:
        # Under the stage driver, `helm upgrade` cannot raise the weight. It can still put the canary's version into the
        # stable Deployment. Pullback reports this as a promotion without an approval.
        enforce: true
        confirm_rollout: [ci, images, signature, migrations]
        pre_rollout: [smoke]
        rollout: [errors, successes, latency, policies, audit, sessions]
        stages: [{weight: 0, soak: 15m}, {weight: 5, soak: 30m}, {weight: 25, soak: 30m}, {weight: 50, soak: 30m}]
        promotion: {approval: required, bake: 10m}
    checks:
      ci: {kind: workflow, repo: summit/summit, check: mvp4-gate, token_file: /etc/pullback/secrets/github,
           commit: {image_label: org.opencontainers.image.revision}}
      images: {kind: image, images: ["registry.example.com/summit/client:$version", "registry.example.com/summit/gateway:$version"]}
      signature: {kind: signature, key: /etc/pullback/secrets/cosign}
      migrations: {kind: job, config_map: migration-dry-run}
      smoke: {kind: job, config_map: smoke-test}
      errors: {kind: promql, metric: error-rate, max: 0.1%}
      successes: {kind: promql, metric: success-rate, min: 99.5%}
      latency: {kind: promql, metric: latency-p95, max: 200ms, ratio: {max: 1.2, floor: 10}}
      # Only business criteria need queries. A counter that has never counted has no series, hence `or vector(0)`.
      policies: {kind: promql, min: 0.99, query:
        '(sum(rate(policy_evaluations_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+", decision!="ERROR"}[$window])) or vector(0))
        / sum(rate(policy_evaluations_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+"}[$window]))'}
      audit: {kind: promql, min: 1, query:
        '(sum(rate(audit_events_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+"}[$window])) or vector(0))
        / sum(rate(policy_evaluations_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+"}[$window]))'}
      sessions: {kind: promql, min: 0.95, query:
        '1 - (sum(rate(user_sessions_failed_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+"}[$window])) or vector(0))
        / sum(rate(user_sessions_created_total{namespace="$namespace", pod=~"$workload-[^-]+-[^-]+"}[$window]))'}
