# Right result: status shows the 0% of the ALB action, although status.canary.weights still has 25%.
# The status of the Rollout is from the recording rollback-argo-smi, without its conditions.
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
          alb: {ingress: cart, rootService: cart-root, servicePort: 80}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status:
    blueGreen: {}
    canary:
      weights:
        canary: {podTemplateHash: 7c9d8f6b5, serviceName: cart-canary, weight: 25}
        stable: {podTemplateHash: 5b6f4d9c8, serviceName: cart-stable, weight: 75}
    currentPodHash: 7c9d8f6b5
    currentStepHash: 77b4b4f4c6
    currentStepIndex: 1
    observedGeneration: '4'
    phase: Paused
    selector: app=cart
    stableRS: 5b6f4d9c8
    HPAReplicas: 5
    availableReplicas: 5
    readyReplicas: 5
    replicas: 5
    message: CanaryPauseStep
    updatedReplicas: 1
    controllerPause: true
    pauseConditions:
    - {reason: CanaryPauseStep, startTime: '2026-12-25T13:05:09Z'}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata:
    name: cart
    annotations: {alb.ingress.kubernetes.io/actions.cart-root: '{"Type": "forward", "ForwardConfig": {"TargetGroups": [{"ServiceName": "cart-stable",
        "ServicePort": "80", "Weight": 75}, {"ServiceName": "cart-canary", "ServicePort": "80", "Weight": 25}]}}'}
  spec:
    rules:
    - host: cart.example.com
      http:
        paths:
        - path: /
          pathType: Prefix
          backend:
            service:
              name: cart-root
              port: {name: use-annotation}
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
- object: Rollout/cart
  path: status.abort
  in: [true]
- command: [status, cart, -n, shop]
  matches: at 0%, kept at 0%
