# Right result: 4.0 is rolled back. An alert with a long window still fires for 2.0, but 3.0 has replaced that version, so it explains no new alert.
objects:
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata: {name: cart}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
    strategy:
      canary:
        steps:
        - {setWeight: 25}
        - pause: {duration: 1m}
        canaryService: cart-canary
        stableService: cart-stable
        trafficRouting:
          istio:
            virtualService: {name: cart}
  status:
    phase: Progressing
    observedGeneration: '1'
    currentPodHash: 7c9d8f6b5
    stableRS: 5b6f4d9c8
    replicas: 3
    readyReplicas: 3
    availableReplicas: 3
    updatedReplicas: 1
    conditions:
    - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now-60}', lastUpdateTime: '${now-60}'}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata: {name: cart}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart-stable}
        weight: 75
      - destination: {host: cart-canary}
        weight: 25
before:
- {sleep: 4}
- patch: Rollout/cart
  with:
    status:
      phase: Healthy
      stableRS: 7c9d8f6b5
      conditions:
      - {type: Completed, status: 'True', reason: RolloutCompleted, message: '', lastTransitionTime: '${now}', lastUpdateTime: '${now}'}
- patch: VirtualService/cart
  with:
    spec:
      http:
      - route:
        - destination: {host: cart-stable}
          weight: 100
        - destination: {host: cart-canary}
          weight: 0
- {sleep: 3}
- alert:
    version: '4'
    status: firing
    receiver: pullback
    alerts:
    - status: firing
      labels: {alertname: CanaryErrors, severity: critical, namespace: shop, service: cart}
      startsAt: ${now}
      fingerprint: aaaaaaaaaaaaaaaa
- {sleep: 3}
- patch: Rollout/cart
  with:
    spec:
      template:
        spec:
          containers:
          - {name: app, image: 'cart:3.0'}
- patch: Rollout/cart
  with:
    status:
      phase: Progressing
      observedGeneration: '2'
      currentPodHash: 84f5c6d7b
      conditions:
      - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now}', lastUpdateTime: '${now}'}
- patch: VirtualService/cart
  with:
    spec:
      http:
      - route:
        - destination: {host: cart-stable}
          weight: 75
        - destination: {host: cart-canary}
          weight: 25
- {sleep: 4}
- patch: Rollout/cart
  with:
    status:
      phase: Healthy
      stableRS: 84f5c6d7b
      conditions:
      - {type: Completed, status: 'True', reason: RolloutCompleted, message: '', lastTransitionTime: '${now}', lastUpdateTime: '${now}'}
- patch: VirtualService/cart
  with:
    spec:
      http:
      - route:
        - destination: {host: cart-stable}
          weight: 100
        - destination: {host: cart-canary}
          weight: 0
- {sleep: 3}
- patch: Rollout/cart
  with:
    spec:
      template:
        spec:
          containers:
          - {name: app, image: 'cart:4.0'}
- patch: Rollout/cart
  with:
    status:
      phase: Progressing
      observedGeneration: '3'
      currentPodHash: 9d7b5f4c6
      conditions:
      - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now}', lastUpdateTime: '${now}'}
- patch: VirtualService/cart
  with:
    spec:
      http:
      - route:
        - destination: {host: cart-stable}
          weight: 75
        - destination: {host: cart-canary}
          weight: 25
- {sleep: 3}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, service: cart}
    startsAt: ${now}
    fingerprint: bbbbbbbbbbbbbbbb
expect:
- object: Rollout/cart
  path: status.abort
  in: [true]
slow: true
