# Right result: `wait` says that the release is not protected, as `status` does.
config: {detection: {mode: report}}
objects:
  - {apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: cart, annotations: {pullback.dev/detection: act}},
     spec: {provider: istio, targetRef: {apiVersion: apps/v1, kind: Deployment, name: cart}, service: {port: 80},
            analysis: {interval: 10s, threshold: 10, stepWeight: 5, maxWeight: 50,
                       webhooks: [{name: rollback, type: rollback, url: "${daemon}/webhooks/flagger/rollback"}]}},
     status: {phase: Progressing, canaryWeight: 10, lastAppliedSpec: new2, lastPromotedSpec: old1,
              conditions: [{type: Promoted, status: Unknown, reason: Progressing, lastTransitionTime: "${now-20}"}]}}
  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: cart}, status: &ready {observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1},
     spec: {replicas: 1, selector: {matchLabels: &new {app: cart}}, template: {metadata: {labels: *new}, spec: &v2 {containers: [{name: app, image: "cart:v2"}]}}}}
  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: cart-primary}, status: *ready,
     spec: {replicas: 1, selector: {matchLabels: &old {app: cart-primary}}, template: {metadata: {labels: *old}, spec: &v1 {containers: [{name: app, image: "cart:v1"}]}}}}
  - {apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: cart, ownerReferences: [{apiVersion: flagger.app/v1beta1, kind: Canary, name: cart, uid: "1", controller: true}]},
     spec: {hosts: [cart], http: [{route: [{destination: {host: cart-primary}, weight: 90}, {destination: {host: cart-canary}, weight: 10}]}]}}
  - {apiVersion: v1, kind: Pod, metadata: {name: new, labels: *new}, spec: *v2, status: &running {phase: Running, podIP: 127.0.0.1, conditions: [{type: Ready, status: "True"}]}}
  - {apiVersion: v1, kind: Pod, metadata: {name: old, labels: *old}, spec: *v1, status: *running}
slow: true
expect:
  - {command: [status, cart, -n, shop], matches: "[Nn]ot protected"}
  - {command: [wait, cart, -n, shop, --timeout, 1s], matches: "[Nn]ot protected"}
