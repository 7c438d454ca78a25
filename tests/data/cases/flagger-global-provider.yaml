# Right result: no proof of 0% while the HTTPProxy gives the running canary 20%. The Canary has no spec.provider, because Flagger runs with meshProvider=contour.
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
- apiVersion: projectcontour.io/v1
  kind: HTTPProxy
  metadata:
    name: cart
    ownerReferences:
    - {apiVersion: flagger.app/v1beta1, kind: Canary, name: cart, uid: '1', controller: true}
  spec:
    routes:
    - services:
      - {name: cart-primary, port: 80, weight: 80}
      - {name: cart-canary, port: 80, weight: 20}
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
- hook: rollback
  canary: cart
  in: [200]
- any:
  - not: {rollback: Proved}
  - object: HTTPProxy/cart
    path: spec.routes.0.services.1.weight
    in: [0, null]
wait: 1
