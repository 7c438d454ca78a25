# Right result: `status` does not advise 0 replicas for a Deployment that gets 20%. With the annotations that it names, the rollback works.
objects:
  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: cart}, status: &ready {observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1},
     spec: {replicas: 1, selector: {matchLabels: &old {app: cart, version: v1}}, template: {metadata: {labels: *old}, spec: {containers: [{name: app, image: "cart:v1"}]}}}}
  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: cart-canary}, status: *ready,
     spec: {replicas: 1, selector: {matchLabels: &new {app: cart, version: v2}}, template: {metadata: {labels: *new}, spec: {containers: [{name: app, image: "cart:v2"}]}}}}
  - {apiVersion: v1, kind: Service, metadata: {name: cart-v1}, spec: {selector: *old, ports: [{port: 80}]}}
  - {apiVersion: v1, kind: Service, metadata: {name: cart-v2}, spec: {selector: *new, ports: [{port: 80}]}}
  - {apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: cart},
     spec: {parentRefs: [{name: public}], rules: [{backendRefs: [{name: cart-v1, port: 80, weight: 80}, {name: cart-v2, port: 80, weight: 20}]}]}}
before:
  - until:
      command: [status, -n, shop]
      matches: kubectl annotate httproute/cart -n shop pullback.dev/canary=cart-v2 pullback.dev/stable=cart-v1 pullback.dev/workload=cart-canary pullback.dev/stable-workload=cart$
  - until: {not: {command: [status, -n, shop], matches: replicas=0}}
  - patch: HTTPRoute/cart
    with: {metadata: {annotations: {pullback.dev/canary: cart-v2, pullback.dev/stable: cart-v1, pullback.dev/workload: cart-canary, pullback.dev/stable-workload: cart}}}
  - until: {get: /api/v1/canaries/shop/cart, matches: '"weight": ?20'}
alert: {version: '4', status: firing, alerts: [{status: firing, labels: {alertname: Errors, severity: critical, namespace: shop, deployment: cart-canary}, startsAt: '${now}', fingerprint: aaaaaaaaaaaaaaaa}]}
expect:
  - {object: HTTPRoute/cart, path: spec.rules.0.backendRefs.1.weight, in: [0]}
