# Right result: nobody is paged. The pod that crashes runs 1.0, and its fix 1.1 has just been promoted.
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: cart-5b6f4d9c8
    labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    ownerReferences:
    - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: cart, uid: '1', controller: true}
  spec:
    replicas: 1
    selector:
      matchLabels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    template:
      metadata:
        labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {replicas: 1, readyReplicas: 0, availableReplicas: 0}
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
        - {name: app, image: 'cart:1.1'}
  status: {replicas: 1, readyReplicas: 1, availableReplicas: 1}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart}
    ports:
    - {port: 80}
- apiVersion: v1
  kind: Pod
  metadata:
    name: old
    labels: {app: cart, rollouts-pod-template-hash: 5b6f4d9c8}
    annotations: {prometheus.io/port: '${metrics}', prometheus.io/path: /old}
  spec:
    containers:
    - {name: app, image: 'cart:1.0'}
  status:
    phase: Running
    podIP: 127.0.0.1
    startTime: ${now-90}
    conditions:
    - {type: Ready, status: 'False', lastTransitionTime: '${now-80}'}
    containerStatuses:
    - name: app
      image: cart:1.0
      imageID: ''
      ready: false
      restartCount: 4
      state:
        waiting: {reason: CrashLoopBackOff}
      lastState:
        terminated: {exitCode: 1, reason: Error, startedAt: '${now-3}', finishedAt: '${now-2}'}
- apiVersion: v1
  kind: Pod
  metadata:
    name: new
    labels: {app: cart, rollouts-pod-template-hash: 7c9d8f6b5}
    annotations: {prometheus.io/port: '${metrics}', prometheus.io/path: /new}
  spec:
    containers:
    - {name: app, image: 'cart:1.1'}
  status:
    phase: Running
    podIP: 127.0.0.1
    startTime: ${now-90}
    conditions:
    - {type: Ready, status: 'True', lastTransitionTime: '${now-80}'}
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata:
    name: cart
    annotations: {rollout.argoproj.io/revision: '2', pullback.dev/detection: act}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:1.1'}
    strategy:
      canary:
        steps:
        - {setWeight: 50}
        - pause: {duration: 30s}
  status:
    observedGeneration: '1'
    replicas: 2
    updatedReplicas: 1
    readyReplicas: 1
    availableReplicas: 1
    phase: Paused
    currentStepIndex: 1
    currentPodHash: 7c9d8f6b5
    stableRS: 5b6f4d9c8
    conditions:
    - {type: Completed, status: 'False', reason: RolloutCompleted, message: '', lastTransitionTime: '${now-30}', lastUpdateTime: '${now-30}'}
requests:
  new:
  - {code: 200, per_second: 25, seconds: 0.02}
config:
  detection: {mode: report}
before:
- {sleep: 12}
- patch: ReplicaSet/cart-5b6f4d9c8
  with:
    spec: {replicas: 0}
- patch: Rollout/cart
  with:
    status:
      stableRS: 7c9d8f6b5
      phase: Healthy
      currentStepIndex: 2
      conditions:
      - {type: Completed, status: 'True', reason: RolloutCompleted, message: '', lastTransitionTime: '${now}', lastUpdateTime: '${now}'}
slow: true
wait: 12
expect:
- command: [status, cart, -n, shop]
  matches: cart
- not:
    command: [status, cart, -n, shop]
    matches: pods crash
