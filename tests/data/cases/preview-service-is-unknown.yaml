# Right result: cart is aborted. The previewService selects only the new pods.
objects:
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: cart-7c9d8f6b5, labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}, ownerReferences: [{apiVersion: argoproj.io/v1alpha1,
          kind: Rollout, name: cart, uid: '1', controller: true}]}, spec: {replicas: 2, selector: {matchLabels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}}, template: {
        metadata: {labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}}, spec: {containers: [{name: cart, image: 'cart:2.0'}]}}}, status: {replicas: 2, readyReplicas: 2,
      availableReplicas: 2}}
- {apiVersion: v1, kind: Service, metadata: {name: cart-preview}, spec: {selector: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}, ports: [{port: 80}]}}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: cart-5b6f4d9c8, labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}, ownerReferences: [{apiVersion: argoproj.io/v1alpha1,
          kind: Rollout, name: cart, uid: '1', controller: true}]}, spec: {replicas: 2, selector: {matchLabels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}}, template: {
        metadata: {labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}}, spec: {containers: [{name: cart, image: 'cart:1.0'}]}}}, status: {replicas: 2, readyReplicas: 2,
      availableReplicas: 2}}
- {apiVersion: v1, kind: Service, metadata: {name: cart-active}, spec: {selector: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}, ports: [{port: 80}]}}
- {apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: cart}, spec: {replicas: 2, selector: {matchLabels: {app: cart}}, template: {metadata: {labels: {app: cart}},
        spec: {containers: [{name: cart, image: 'cart:2.0'}]}}, strategy: {blueGreen: {activeService: cart-active, previewService: cart-preview, autoPromotionEnabled: false}}},
    status: {observedGeneration: '1', replicas: 4, updatedReplicas: 2, readyReplicas: 4, availableReplicas: 4, phase: Paused, currentPodHash: 7c9d8f6b5, stableRS: 5b6f4d9c8,
      blueGreen: {activeSelector: 5b6f4d9c8, previewSelector: 7c9d8f6b5}}}
alert:
  version: '4'
  alerts:
  - status: firing
    labels: {alertname: CanaryHighErrorRate, severity: critical, namespace: shop, service: cart-preview}
    startsAt: ${now}
    fingerprint: 5a17c0de5a17c0de
    generatorURL: http://prometheus.invalid/graph?g0.expr=sum+by+(namespace,+service)+(rate(http_requests_total{namespace="shop",status=~"5.."}[2m]))+/+sum+by+(namespace,+service)+(rate(http_requests_total{namespace="shop"}[2m]))+>+0.05
expect:
- answer: verdict
  in: [ROLL_BACK]
- object: Rollout/cart
  path: status.abort
  in: [true]
