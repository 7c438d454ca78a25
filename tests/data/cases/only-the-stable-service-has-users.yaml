# Right result: `status` gives the canary no share. There is no router, and the Ingress leads to the `stableService`, which selects only stable.
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-5b6f4d9c8
    labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
      spec:
        containers:
        - {name: cart, image: 'cart:1.0'}
  status: {replicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-7c9d8f6b5
    labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
      spec:
        containers:
        - {name: cart, image: 'cart:2.0'}
  status: {replicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    ports:
    - {port: 80}
- apiVersion: v1
  kind: Service
  metadata: {name: cart-preview}
  spec:
    selector: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    ports:
    - {port: 80}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: cart}
  spec:
    rules:
    - host: cart.test
      http:
        paths:
        - path: /
          pathType: Prefix
          backend:
            service:
              name: cart
              port: {number: 80}
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata:
    name: cart
    annotations: {rollout.argoproj.io/revision: '7'}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: cart, image: 'cart:2.0'}
    strategy:
      canary:
        stableService: cart
        canaryService: cart-preview
        steps:
        - {setWeight: 50}
        - pause: {}
  status:
    observedGeneration: '1'
    replicas: 4
    updatedReplicas: 2
    readyReplicas: 4
    availableReplicas: 4
    phase: Paused
    currentPodHash: 7c9d8f6b5
    stableRS: 5b6f4d9c8
    currentStepIndex: 1
    conditions:
    - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now-60}', lastUpdateTime: '${now-60}'}
expect:
- command: [status, cart, -n, shop]
  matches: 100% stable
- command: [status, cart, -n, shop]
  matches: Users first\s+reach
