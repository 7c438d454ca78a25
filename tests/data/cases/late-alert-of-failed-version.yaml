# Right result: nobody is paged. v2 is rolled back, and v3 is its fix. A slower rule that selects only v2 in its expression still fires.
# The first alert stands for anything that is quicker than that rule, such as the detection or a check.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-stable}
  spec:
    replicas: 1
    selector:
      matchLabels: {app: cart, track: stable}
    template:
      metadata:
        labels: {app: cart, track: stable, version: v1}
      spec:
        containers:
        - {name: app, image: 'cart:v1'}
  status: {observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: cart-canary}
  spec:
    replicas: 1
    selector:
      matchLabels: {app: cart, track: canary}
    template:
      metadata:
        labels: {app: cart, track: canary, version: v2}
      spec:
        containers:
        - {name: app, image: 'cart:v2'}
  status: {observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}
- apiVersion: v1
  kind: Service
  metadata: {name: cart}
  spec:
    selector: {app: cart}
    ports:
    - {port: 8080}
- apiVersion: networking.istio.io/v1
  kind: DestinationRule
  metadata: {name: cart}
  spec:
    host: cart
    subsets:
    - name: stable
      labels: {track: stable}
    - name: canary
      labels: {track: canary}
- apiVersion: networking.istio.io/v1
  kind: VirtualService
  metadata: {name: cart}
  spec:
    hosts: [cart]
    http:
    - route:
      - destination: {host: cart, subset: stable}
        weight: 75
      - destination: {host: cart, subset: canary}
        weight: 25
config:
  cleanup: {policy: keep}
before:
- alert:
    version: '4'
    status: firing
    receiver: pullback
    alerts:
    - status: firing
      labels: {severity: critical, alertname: CanaryFastBurn, namespace: shop, canary: cart}
      startsAt: ${now}
      fingerprint: aaaaaaaaaaaaaaaa
- until: {rollback: Proved}
- patch: Deployment/cart-canary
  with:
    spec:
      replicas: 1
      template:
        metadata:
          labels: {app: cart, track: canary, version: v3}
        spec:
          containers:
          - {name: app, image: 'cart:v3'}
- patch: Deployment/cart-canary
  with:
    status: {observedGeneration: 9, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}
- until: {rollback: Completed}
- patch: VirtualService/cart
  with:
    spec:
      http:
      - route:
        - destination: {host: cart, subset: stable}
          weight: 95
        - destination: {host: cart, subset: canary}
          weight: 5
- until: {get: /api/v1/canaries/shop/cart, matches: '"weight": ?5\b'}
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {severity: critical, alertname: CanaryHighErrorRate}
    startsAt: ${now-8}
    fingerprint: bbbbbbbbbbbbbbbb
    generatorURL: http://prometheus.example/graph?g0.expr=sum%28rate%28http_requests_total%7Bstatus%3D~%225..%22%2Cversion%3D%22v2%22%7D%5B5m%5D%29%29+%2F+sum%28rate%28http_requests_total%7Bversion%3D%22v2%22%7D%5B5m%5D%29%29+%3E+0.005
expect:
- {answer: reason, in: [names-another-version]}
- not:
    command: [status, cart, -n, shop]
    matches: matches no canary
