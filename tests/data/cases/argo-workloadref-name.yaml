# Right result: the Rollout is aborted. Its pods are named after the Rollout, so metrics name the Rollout, not the referenced Deployment (0 replicas).
# Situation from: https://github.com/argoproj/argo-rollouts/blob/master/docs/migrating.md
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
    workloadRef: {apiVersion: apps/v1, kind: Deployment, name: cart-template}
  status: {phase: Paused, observedGeneration: '1', currentPodHash: 7c9d8f6b5, stableRS: 5b6f4d9c8, replicas: 6, readyReplicas: 6, availableReplicas: 6,
    updatedReplicas: 1}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-template}
  spec:
    replicas: 0
    selector:
      matchLabels: {app: cart-template}
    template:
      metadata:
        labels: {app: cart-template}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {observedGeneration: 1, replicas: 0, updatedReplicas: 0, readyReplicas: 0, availableReplicas: 0}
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
    labels: {alertname: CanaryErrors, severity: critical, destination_workload_namespace: shop, destination_workload: cart, pod_template_hash: 7c9d8f6b5}
    startsAt: ${now}
    fingerprint: d9b830ed502773dd
expect:
- object: Rollout/cart
  path: status.abort
  in: [true]
- object: VirtualService/cart
  path: spec.http.0.route.1.weight
  in: [0, null]
