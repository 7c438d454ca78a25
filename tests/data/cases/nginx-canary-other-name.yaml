# Right result: the weight goes to 0, or doctor names this Ingress: it says canary: "true", but its Service does not end in -canary.
# Situation from: https://github.com/kubernetes/ingress-nginx/issues/7976
objects:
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
        - {name: app, image: 'cart:1.0'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-next}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-next}
    template:
      metadata:
        labels: {app: cart-next}
      spec:
        containers:
        - {name: app, image: 'cart:2.0'}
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
    name: cart-next
    annotations: {nginx.ingress.kubernetes.io/canary: 'true', nginx.ingress.kubernetes.io/canary-weight: '10'}
  spec:
    rules:
    - host: cart.example.com
      http:
        paths:
        - path: /
          pathType: Prefix
          backend:
            service:
              name: cart-next
              port: {number: 80}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical, namespace: shop, host: cart.example.com}
    startsAt: ${now}
    fingerprint: 2a02d69c6267829a
expect:
- any:
  - object: Ingress/cart-next
    path: [metadata, annotations, nginx.ingress.kubernetes.io/canary-weight]
    in: ['0']
  - command: [doctor]
    matches: ^(warn|fail).*cart-next
