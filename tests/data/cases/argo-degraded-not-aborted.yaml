# Right result: the Rollout is aborted. It is Degraded only by its progress deadline, and its canary pods still serve.
# The status of the Rollout is from the recording rollback-argo-degraded, without its conditions.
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
        canaryService: cart-canary
        stableService: cart-stable
        trafficRouting:
          smi: {}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status:
    blueGreen: {}
    canary:
      weights:
        canary: {podTemplateHash: 7c9d8f6b5, serviceName: cart-canary, weight: 25}
        stable: {podTemplateHash: 5b6f4d9c8, serviceName: cart-stable, weight: 75}
    currentPodHash: 7c9d8f6b5
    currentStepHash: 674b64b78f
    currentStepIndex: 2
    observedGeneration: '5'
    phase: Degraded
    selector: app=cart
    stableRS: 5b6f4d9c8
    HPAReplicas: 6
    availableReplicas: 5
    readyReplicas: 5
    replicas: 6
    message: 'ProgressDeadlineExceeded: ReplicaSet "cart-7c9d8f6b5" has timed out progressing.'
    updatedReplicas: 2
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
- object: Rollout/cart
  path: status.abort
  in: [true]
