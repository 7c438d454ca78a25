# Right result: an alert with the stable pods' pod_template_hash does not roll the canary back (docs/how-to/argo-rollouts.md: the label is compared with the revision).
# Situation from: https://github.com/argoproj/argo-rollouts/issues/995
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
          istio:
            virtualService: {name: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {phase: Paused, observedGeneration: '1', currentPodHash: 7c9d8f6b5, stableRS: 5b6f4d9c8, replicas: 6, readyReplicas: 6, availableReplicas: 6,
    updatedReplicas: 1}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata: {name: cart}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart-stable}
        weight: 80
      - destination: {host: cart-canary}
        weight: 20
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, workload: cart, pod_template_hash: 5b6f4d9c8}
    startsAt: ${now}
    fingerprint: 41548b72d5ab91cc
expect:
- object: Rollout/cart
  path: status.abort
  in: [null, false]
- object: VirtualService/cart
  path: spec.http.0.route.1.weight
  in: [20]
- {answer: reason, in: [names-stable]}
