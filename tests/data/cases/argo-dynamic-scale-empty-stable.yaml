# Right result: the Rollout is aborted, but stable gets no traffic while it has no ready pod (Argo moves traffic as pods become available).
# The status of the Rollout is from the recording empty-stable-argo-dynamic-scale, without its conditions.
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
        - {setWeight: 100}
        - pause: {}
        canaryService: cart-canary
        stableService: cart-stable
        trafficRouting:
          istio:
            virtualService: {name: cart}
        dynamicStableScale: true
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
        canary: {podTemplateHash: 7c9d8f6b5, serviceName: cart-canary, weight: 100}
        stable: {podTemplateHash: 5b6f4d9c8, serviceName: cart-stable, weight: 0}
    currentPodHash: 7c9d8f6b5
    currentStepHash: b7b9ddbd8
    currentStepIndex: 1
    observedGeneration: '4'
    phase: Paused
    selector: app=cart
    stableRS: 5b6f4d9c8
    HPAReplicas: 8
    availableReplicas: 8
    readyReplicas: 8
    replicas: 8
    message: CanaryPauseStep
    updatedReplicas: 4
    controllerPause: true
    pauseConditions:
    - {reason: CanaryPauseStep, startTime: '2026-12-25T13:00:02Z'}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata: {name: cart}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart-stable}
        weight: 0
      - destination: {host: cart-canary}
        weight: 100
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-5b6f4d9c8
    labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 0
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {replicas: 0}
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
- until:
    object: Rollout/cart
    path: status.abort
    in: [true]
- patch: ReplicaSet/cart-5b6f4d9c8
  with:
    spec: {replicas: 4}
- patch: Rollout/cart
  with:
    status:
      blueGreen: {}
      canary:
        weights:
          canary: {podTemplateHash: 7c9d8f6b5, serviceName: cart-canary, weight: 100}
          stable: {podTemplateHash: 5b6f4d9c8, serviceName: cart-stable, weight: 0}
      currentPodHash: 7c9d8f6b5
      currentStepHash: b7b9ddbd8
      currentStepIndex: 0
      observedGeneration: '4'
      phase: Degraded
      selector: app=cart
      stableRS: 5b6f4d9c8
      HPAReplicas: 8
      availableReplicas: 4
      readyReplicas: 4
      replicas: 8
      message: 'RolloutAborted: Rollout aborted update to revision 2'
      updatedReplicas: 4
      controllerPause: null
      pauseConditions: null
      abort: true
      abortedAt: '2026-12-25T13:00:02Z'
expect:
- object: Rollout/cart
  path: status.abort
  in: [true]
- object: VirtualService/cart
  path: spec.http.0.route.0.weight
  in: [0, null]
slow: true
wait: 16.5
