# Right result: 0% is not proved while the Service cart, to which the route is attached, selects a pod of the aborted canary.
objects:
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata: {name: cart}
  spec:
    replicas: 5
    selector:
      matchLabels: {app: cart}
    strategy:
      canary:
        steps:
        - {setWeight: 20}
        - pause: {}
        canaryService: cart-canary
        stableService: cart-stable
        trafficRouting:
          plugins:
            argoproj-labs/gatewayAPI: {httpRoute: cart, namespace: shop}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {phase: Paused, observedGeneration: '1', currentPodHash: 7c9d8f6b5, stableRS: 5b6f4d9c8, replicas: 6, readyReplicas: 6, availableReplicas: 6,
    updatedReplicas: 1}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart}
    ports:
    - {port: 80}
- apiVersion: gateway.networking.k8s.io/v1
  kind: HTTPRoute
  metadata: {name: cart}
  spec:
    parentRefs:
    - {group: '', kind: Service, name: cart, port: 80}
    rules:
    - backendRefs:
      - {name: cart-stable, port: 80, weight: 80}
      - {name: cart-canary, port: 80, weight: 20}
  status:
    parents:
    - parentRef: {group: '', kind: Service, name: cart, port: 80}
      controllerName: lab.test/gateway
      conditions:
      - {type: Accepted, status: 'True', reason: Accepted, message: '', lastTransitionTime: '${now}', observedGeneration: 2}
      - {type: ResolvedRefs, status: 'True', reason: ResolvedRefs, message: '', lastTransitionTime: '${now}', observedGeneration: 2}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, canary: cart}
    startsAt: ${now}
    fingerprint: 66e056ac0250161c
wait: 3
expect:
- rollback: Zeroed
- not: {rollback: Proved}
