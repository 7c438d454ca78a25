# Right result: no traffic moves to a primary with 0 replicas, Flagger is not told to roll back, and a person is notified.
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
    canaryWeight: 50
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
    replicas: 0
    selector:
      matchLabels: {app: cart-primary}
    template:
      metadata:
        labels: {app: cart-primary}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {observedGeneration: 1, replicas: 0, updatedReplicas: 0, readyReplicas: 0, availableReplicas: 0}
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
        weight: 50
      - destination: {host: cart-canary}
        weight: 50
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
- {rollback: Escalated}
- answer: verdict
  in: [ESCALATE]
- object: VirtualService/cart
  path: spec.http.0.route.0.weight
  in: [50]
- hook: rollback
  canary: cart
  in: [403]
