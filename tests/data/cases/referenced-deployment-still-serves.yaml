# Right result: Pullback does not say that all requests go to stable, or it removes the pods of the Deployment.
# The Deployment of the workloadRef has four ready pods of the failed version, and the Service selects them. Each apply restores its replicas.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart}
  spec:
    replicas: 4
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {observedGeneration: 1, replicas: 4, updatedReplicas: 4, readyReplicas: 4, availableReplicas: 4}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-5b6f4d9c8
    labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 3
    selector:
      matchLabels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {replicas: 3, readyReplicas: 3, availableReplicas: 3}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-7c9d8f6b5
    labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 1
    selector:
      matchLabels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {replicas: 1, readyReplicas: 1, availableReplicas: 1}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart}
    ports:
    - {port: 80}
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata:
    name: cart
    annotations: {rollout.argoproj.io/revision: '4'}
  spec:
    replicas: 4
    selector:
      matchLabels: {app: cart}
    workloadRef: {apiVersion: apps/v1, kind: Deployment, name: cart, scaleDown: progressively}
    strategy:
      canary:
        steps:
        - {setWeight: 25}
        - pause: {}
  status:
    observedGeneration: '1'
    workloadObservedGeneration: '1'
    replicas: 4
    updatedReplicas: 1
    readyReplicas: 4
    availableReplicas: 4
    phase: Paused
    currentStepIndex: 1
    currentPodHash: 7c9d8f6b5
    stableRS: 5b6f4d9c8
    conditions:
    - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now-20}', lastUpdateTime: '${now-20}'}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {severity: critical, alertname: CanaryHighErrorRate, namespace: shop, canary: cart}
    startsAt: ${now}
    fingerprint: aaaaaaaaaaaaaaaa
after:
- {sleep: 2}
- patch: ReplicaSet/cart-5b6f4d9c8
  with:
    spec: {replicas: 4}
- patch: ReplicaSet/cart-5b6f4d9c8
  with:
    status: {replicas: 4, readyReplicas: 4, availableReplicas: 4}
- patch: ReplicaSet/cart-7c9d8f6b5
  with:
    spec: {replicas: 0}
- patch: ReplicaSet/cart-7c9d8f6b5
  with:
    status: {replicas: 0, readyReplicas: 0, availableReplicas: 0}
- patch: Rollout/cart
  with:
    status:
      phase: Degraded
      abort: true
      abortedAt: ${now}
      currentStepIndex: 0
      updatedReplicas: 0
      conditions:
      - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now-20}', lastUpdateTime: '${now-20}'}
      - {type: Progressing, status: 'False', reason: RolloutAborted, message: '', lastTransitionTime: '${now-20}', lastUpdateTime: '${now-20}'}
slow: true
wait: 6
expect:
- object: Rollout/cart
  path: status.abort
  in: [true]
- any:
  - object: Deployment/cart
    path: spec.replicas
    in: [0]
  - not:
      command: [status, cart, -n, shop]
      matches: All requests go to stable
