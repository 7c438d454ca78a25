# Right result: ESCALATE, alert-after-promotion. The alert comes 2 s after the promotion, within the bake time; the release took longer than the bake time.
# The status of the Rollout is from the recording promotion-argo-replicas, without its conditions.
config:
  policy:
    promotion: {bake: 10s}
objects:
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata: {name: cart}
  spec:
    replicas: 4
    selector:
      matchLabels: {app: cart}
    strategy:
      canary:
        steps:
        - {setWeight: 25}
        - pause: {}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status:
    blueGreen: {}
    canary: {}
    currentPodHash: 7c9d8f6b5
    currentStepHash: 77b4b4f4c6
    currentStepIndex: 1
    observedGeneration: '4'
    phase: Paused
    selector: app=cart
    stableRS: 5b6f4d9c8
    HPAReplicas: 4
    replicas: 4
    availableReplicas: 4
    readyReplicas: 4
    message: CanaryPauseStep
    updatedReplicas: 1
    controllerPause: true
    pauseConditions:
    - {reason: CanaryPauseStep, startTime: '2026-12-25T13:06:40Z'}
before:
- {sleep: 10}
- patch: Rollout/cart
  with:
    status:
      blueGreen: {}
      canary: {}
      currentPodHash: 7c9d8f6b5
      currentStepHash: 77b4b4f4c6
      currentStepIndex: 2
      observedGeneration: '4'
      phase: Healthy
      selector: app=cart
      stableRS: 7c9d8f6b5
      HPAReplicas: 4
      replicas: 4
      availableReplicas: 4
      readyReplicas: 4
      message: null
      updatedReplicas: 4
      controllerPause: null
      pauseConditions: null
- {sleep: 2}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, canary: cart}
    startsAt: ${now}
    fingerprint: 66e056ac0250161c
expect:
- answer: reason
  in: [alert-after-promotion]
slow: true
