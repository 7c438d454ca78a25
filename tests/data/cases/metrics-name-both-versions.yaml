# Right result: a metric names the pods of both versions, so that rules and panels can join on it.
objects:
- apiVersion: flagger.app/v1beta1
  kind: Canary
  metadata: {name: cart}
  spec:
    targetRef: {apiVersion: apps/v1, kind: Deployment, name: cart}
    service: {port: 80}
    analysis:
      interval: 1m
      threshold: 5
      stepWeight: 10
      maxWeight: 50
      webhooks:
      - {name: pullback, type: rollback, url: '${daemon}/webhooks/flagger/rollback'}
    provider: istio
  status:
    phase: Progressing
    canaryWeight: 20
    lastAppliedSpec: new2
    lastPromotedSpec: old1
    conditions:
    - {type: Promoted, status: Unknown, reason: Progressing, lastTransitionTime: '${now-600}'}
- apiVersion: apps/v1
  kind: Deployment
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
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-primary}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-primary}
    template:
      metadata:
        labels: {app: cart-primary}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata:
    name: cart
    ownerReferences:
    - {apiVersion: flagger.app/v1beta1, kind: Canary, name: cart, uid: '1', controller: true}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart-primary}
        weight: 80
      - destination: {host: cart-canary}
        weight: 20
expect:
- get: /metrics
  matches: '^pullback_canary_active.*canary_version="2.0",namespace="shop",.*stable_version="1.0",stable_workload="cart-primary",workload="cart"} 1'
