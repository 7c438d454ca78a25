# Right result: the canary goes to 0. The rule aggregates all labels away; its expression names the version, and one canary is active.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: summit-server-stable}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: summit-server, track: stable}
    template:
      metadata:
        labels: {app: summit-server, track: stable, version: v3.0.0-ga}
      spec:
        containers:
        - {name: server, image: 'summit/server:v3.0.0-ga'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: summit-server-canary}
  spec:
    replicas: 2
    selector:
      matchLabels: {app: summit-server, track: canary}
    template:
      metadata:
        labels: {app: summit-server, track: canary, version: v4.0.0-ga}
      spec:
        containers:
        - {name: server, image: 'summit/server:v4.0.0-ga'}
  status: {observedGeneration: 1, replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2}
- apiVersion: v1
  kind: Service
  metadata: {name: summit-server}
  spec:
    selector: {app: summit-server}
    ports:
    - {port: 8080}
- apiVersion: networking.istio.io/v1beta1
  kind: DestinationRule
  metadata: {name: summit-server}
  spec:
    host: summit-server
    subsets:
    - name: stable
      labels: {version: v3.0.0-ga}
    - name: canary
      labels: {version: v4.0.0-ga}
- apiVersion: networking.istio.io/v1beta1
  kind: VirtualService
  metadata: {name: summit-server}
  spec:
    hosts: [api.summit.internal]
    http:
    - route:
      - destination: {host: summit-server, subset: stable}
        weight: 95
      - destination: {host: summit-server, subset: canary}
        weight: 5
alert:
  version: '4'
  status: firing
  receiver: pullback
  alerts:
  - status: firing
    labels: {alertname: CanaryHighErrorRate, severity: critical}
    annotations: {summary: Canary error rate > 0.5%}
    startsAt: ${now}
    generatorURL: http://prometheus.example/graph?g0.expr=sum%28rate%28http_requests_total%7Bstatus%3D~%225..%22%2Cversion%3D%22v4.0.0-ga%22%7D%5B5m%5D%29%29+%2F+sum%28rate%28http_requests_total%7Bversion%3D%22v4.0.0-ga%22%7D%5B5m%5D%29%29+%3E+0.005&g0.tab=1
    fingerprint: 0870961ea2b36a11
expect:
- object: VirtualService/summit-server
  path: spec.http.0.route.1.weight
  in: [0, null]
