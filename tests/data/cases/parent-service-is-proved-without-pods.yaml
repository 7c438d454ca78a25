# Right result: the Service cart selects the pods of the canary, so Pullback removes them first, and proves 0% afterwards.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-canary}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, track: canary}
    template:
      metadata:
        labels: {app: cart, track: canary}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-stable}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, track: stable}
    template:
      metadata:
        labels: {app: cart, track: stable}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart}
    ports:
    - {port: 80}
- apiVersion: v1
  kind: Service
  metadata: {name: cart-stable}
  spec:
    selector: {app: cart, track: stable}
    ports:
    - {port: 80}
- apiVersion: v1
  kind: Service
  metadata: {name: cart-canary}
  spec:
    selector: {app: cart, track: canary}
    ports:
    - {port: 80}
- apiVersion: linkerd.io/v1alpha2
  kind: ServiceProfile
  metadata: {name: cart.shop.svc.cluster.local}
  spec:
    routes:
    - {name: GET /items, condition: {method: GET, pathRegex: /items}, isRetryable: true}
- apiVersion: gateway.networking.k8s.io/v1
  kind: HTTPRoute
  metadata:
    name: cart
    annotations: {pullback.dev/canary: cart-canary, pullback.dev/stable: cart-stable}
  spec:
    parentRefs:
    - {group: core, kind: Service, name: cart, port: 80}
    rules:
    - backendRefs:
      - {group: core, kind: Service, name: cart-stable, port: 80, weight: 80}
      - {group: core, kind: Service, name: cart-canary, port: 80, weight: 20}
  status:
    parents:
    - parentRef: {group: core, kind: Service, name: cart, port: 80}
      controllerName: linkerd.io/policy-controller
      conditions:
      - {type: Accepted, status: 'True', reason: Accepted, message: '', lastTransitionTime: '${now}', observedGeneration: 2}
      - {type: ResolvedRefs, status: 'True', reason: ResolvedRefs, message: '', lastTransitionTime: '${now}', observedGeneration: 2}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, deployment: cart-canary}
    startsAt: ${now+2}
    fingerprint: 66e056ac0250161c
after:
- until: {object: Deployment/cart-canary, path: spec.replicas, in: [0]}
- patch: Deployment/cart-canary
  with:
    status: {observedGeneration: 2, replicas: 0, updatedReplicas: 0, readyReplicas: 0, availableReplicas: 0}
expect:
- rollback: Proved
- command: [status, cart, -n, shop]
  matches: 100% stable[\s\S]*All requests go to stable
