# Right result: the Rollout is aborted. Its pods are named after the Rollout, so metrics name the Rollout, not the referenced Deployment (0 replicas).
# The status of the Rollout is from the recording rollback-argo-workload-ref, without its conditions.
objects:
- apiVersion: argoproj.io/v1alpha1
  kind: Rollout
  metadata: {name: cart}
  spec:
    replicas: 4
    selector:
      matchLabels: {app: cart}
    strategy:
      canary:
        steps:
        - {setWeight: 25}
        - pause: {}
        canaryService: cart-canary
        stableService: cart-stable
        trafficRouting:
          istio:
            virtualService: {name: cart}
    workloadRef: {apiVersion: apps/v1, kind: Deployment, name: cart-template}
  status:
    blueGreen: {}
    canary:
      weights:
        canary: {podTemplateHash: 7c9d8f6b5, serviceName: cart-canary, weight: 25}
        stable: {podTemplateHash: 5b6f4d9c8, serviceName: cart-stable, weight: 75}
    currentPodHash: 7c9d8f6b5
    currentStepHash: 77b4b4f4c6
    currentStepIndex: 1
    observedGeneration: '1'
    phase: Paused
    selector: app=cart
    stableRS: 5b6f4d9c8
    workloadObservedGeneration: '2'
    HPAReplicas: 5
    availableReplicas: 5
    readyReplicas: 5
    replicas: 5
    message: CanaryPauseStep
    updatedReplicas: 1
    controllerPause: true
    pauseConditions:
    - {reason: CanaryPauseStep, startTime: '2026-12-25T13:05:43Z'}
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
        weight: 75
      - destination: {host: cart-canary}
        weight: 25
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
