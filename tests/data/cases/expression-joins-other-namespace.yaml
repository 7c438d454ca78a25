# Right result: shop/cart stays at 20, because the join limits the expression to pods of the namespace blog.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-stable}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-stable}
    template:
      metadata:
        labels: {app: cart-stable, version: v1}
      spec:
        containers:
        - {name: a, image: 'r.example/app:v1'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-canary}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: cart-canary}
    template:
      metadata:
        labels: {app: cart-canary, version: v2}
      spec:
        containers:
        - {name: a, image: 'r.example/app:v2'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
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
before:
- {sleep: 2}
alert:
  version: '4'
  alerts:
  - status: firing
    labels: {alertname: CanaryErrors, severity: critical}
    startsAt: ${now}
    generatorURL: http://prometheus.example/graph?g0.expr=sum%28rate%28errors%5B5m%5D%29+%2A+on%28pod%29+group_left+kube_pod_info%7Bnamespace%3D%22blog%22%7D%29+%3E+1&g0.tab=1
wait: 1
expect:
- object: VirtualService/cart
  path: spec.http.0.route.1.weight
  in: [20]
