# Right result: the metrics have the state and the first cause of `pullback status`. Argo Rollouts has refused the spec.
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-7c9d8f6b5
    labels: {app: cart, version: canary, rollouts-pod-template-hash: 7c9d8f6b5}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, version: canary, rollouts-pod-template-hash: 7c9d8f6b5}
    template:
      metadata:
        labels: {app: cart, version: canary, rollouts-pod-template-hash: 7c9d8f6b5}
      spec:
        containers:
        - {name: cart, image: 'cart:2.0'}
  status: {replicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: v1
  kind: Service
  metadata: {name: cart-canary}
  spec:
    selector: {app: cart, version: canary, rollouts-pod-template-hash: 7c9d8f6b5}
    ports:
    - {port: 80}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-5b6f4d9c8
    labels: {app: cart, version: stable, rollouts-pod-template-hash: 5b6f4d9c8}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, version: stable, rollouts-pod-template-hash: 5b6f4d9c8}
    template:
      metadata:
        labels: {app: cart, version: stable, rollouts-pod-template-hash: 5b6f4d9c8}
      spec:
        containers:
        - {name: cart, image: 'cart:1.0'}
  status: {replicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart, version: stable, rollouts-pod-template-hash: 5b6f4d9c8}
    ports:
    - {port: 80}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata: {name: cart}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart}
        weight: 80
      - destination: {host: cart-canary}
        weight: 20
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
        - {name: cart, image: 'cart:2.0'}
    strategy:
      canary:
        steps:
        - {setWeight: 20}
        - pause: {}
        trafficRouting:
          istio:
            virtualService: {name: cart}
        canaryService: cart-canary
        stableService: cart
        canaryMetadata:
          labels: {version: canary}
        stableMetadata:
          labels: {version: stable}
  status:
    observedGeneration: '1'
    replicas: 4
    updatedReplicas: 2
    readyReplicas: 4
    availableReplicas: 4
    phase: Degraded
    currentPodHash: 7c9d8f6b5
    stableRS: 5b6f4d9c8
    message: 'InvalidSpec: The Rollout "cart" is invalid: AnalysisTemplate "errors" not found'
    conditions:
    - {type: InvalidSpec, status: 'True', reason: InvalidSpec, message: 'The Rollout "cart" is invalid: AnalysisTemplate "errors" not found',
      lastTransitionTime: '${now-600}', lastUpdateTime: '${now-600}'}
expect:
- command: [status, cart, -n, shop, -o, json]
  matches: (?s)"blocked".*"invalid-spec"
- {get: /metrics, matches: '^pullback_canary_status{canary="cart",first_cause="invalid-spec",health="blocked",namespace="shop"} 1'}
