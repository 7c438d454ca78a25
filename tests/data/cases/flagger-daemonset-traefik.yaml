# Right result: the rollback ends when Flagger reports Failed; nobody is paged (limits.md: rollbacks of other targets work).
objects:
- apiVersion: flagger.app/v1beta1
  kind: Canary
  metadata: {name: cart}
  spec:
    targetRef: {apiVersion: apps/v1, kind: DaemonSet, name: cart}
    service: {port: 80}
    analysis:
      interval: 1m
      threshold: 5
      stepWeight: 10
      maxWeight: 50
      webhooks:
      - {name: pullback, type: rollback, url: '${daemon}/webhooks/flagger/rollback'}
    provider: traefik
  status:
    phase: Progressing
    canaryWeight: 20
    lastAppliedSpec: new2
    lastPromotedSpec: old1
    conditions:
    - {type: Promoted, status: Unknown, reason: Progressing, lastTransitionTime: '${now-600}'}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, canary: cart}
    startsAt: ${now}
    fingerprint: 66e056ac0250161c
after:
- patch: Canary/cart
  with:
    status: {phase: Failed, canaryWeight: 0}
expect:
- {rollback: Completed}
- not: {rollback: Escalated}
