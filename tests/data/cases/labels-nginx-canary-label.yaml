# Right result: the canary goes to 0. ingress-nginx writes NAMESPACE-SERVICE-PORT into its own label `canary`; service and host also name the canary.
# Situation from: https://github.com/kubernetes/ingress-nginx/issues/4026
objects:
- apiVersion: flagger.app/v1beta1
  kind: Canary
  metadata: {name: cart}
  spec:
    targetRef: {apiVersion: apps/v1, kind: Deployment, name: cart}
    service: {port: 80}
    analysis:
      interval: 1m
      threshold: 5
      stepWeight: 10
      maxWeight: 50
      webhooks:
      - {name: pullback, type: rollback, url: '${daemon}/webhooks/flagger/rollback'}
    provider: nginx
  status:
    phase: Progressing
    canaryWeight: 20
    lastAppliedSpec: new2
    lastPromotedSpec: old1
    conditions:
    - {type: Promoted, status: Unknown, reason: Progressing, lastTransitionTime: '${now-600}'}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart}
    template:
      metadata:
        labels: {app: cart}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-primary}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-primary}
    template:
      metadata:
        labels: {app: cart-primary}
      spec:
        containers:
        - {name: app, image: 'cart:1.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: cart}
  spec:
    rules:
    - host: cart.example.com
      http:
        paths:
        - path: /
          pathType: Prefix
          backend:
            service:
              name: cart
              port: {number: 80}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata:
    name: cart-canary
    annotations: {nginx.ingress.kubernetes.io/canary: 'true', nginx.ingress.kubernetes.io/canary-weight: '20'}
    ownerReferences:
    - {apiVersion: flagger.app/v1beta1, kind: Canary, name: cart, uid: '1', controller: true}
  spec:
    rules:
    - host: cart.example.com
      http:
        paths:
        - path: /
          pathType: Prefix
          backend:
            service:
              name: cart-canary
              port: {number: 80}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, ingress: cart, service: cart, host: cart.example.com, canary: shop-cart-canary-80}
    startsAt: ${now}
    fingerprint: 3be73f85e173dc2b
expect:
- object: Ingress/cart-canary
  path: [metadata, annotations, nginx.ingress.kubernetes.io/canary-weight]
  in: ['0']
