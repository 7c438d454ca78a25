# Right result: 0% is proved. The status of a parent that the route no longer has does not count.
objects:
- apiVersion: gateway.networking.k8s.io/v1
  kind: HTTPRoute
  metadata: {name: cart, namespace: shop}
  spec:
    parentRefs:
    - {name: new}
    rules:
    - backendRefs:
      - {name: cart-stable, port: 80, weight: 75}
      - {name: cart-canary, port: 80, weight: 25}
  status:
    parents:
    - parentRef: {name: new}
      controllerName: example.test/new
      conditions:
      - {type: Accepted, status: 'True', reason: Accepted, message: '', observedGeneration: 2, lastTransitionTime: '2026-12-25T09:22:59Z'}
      - {type: ResolvedRefs, status: 'True', reason: ResolvedRefs, message: '', observedGeneration: 2, lastTransitionTime: '2026-12-25T09:22:59Z'}
    - parentRef: {name: removed}
      controllerName: example.test/removed
      conditions:
      - {type: Accepted, status: 'True', reason: Accepted, message: '', observedGeneration: 1, lastTransitionTime: '2026-12-25T09:22:59Z'}
      - {type: ResolvedRefs, status: 'True', reason: ResolvedRefs, message: '', observedGeneration: 1, lastTransitionTime: '2026-12-25T09:22:59Z'}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-canary, namespace: shop}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-canary}
    template:
      metadata:
        labels: {app: cart-canary}
      spec:
        containers:
        - {name: app, image: 'example.test/app:v2'}
  status: {observedGeneration: 1, replicas: 2, readyReplicas: 2, updatedReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-stable, namespace: shop}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-stable}
    template:
      metadata:
        labels: {app: cart-stable}
      spec:
        containers:
        - {name: app, image: 'example.test/app:v1'}
  status: {observedGeneration: 1, replicas: 2, readyReplicas: 2, updatedReplicas: 2, availableReplicas: 2}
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
- {rollback: Proved}
