# The VirtualService for the host. Requests of internal users go to the canary. All others go to the VirtualService that Flagger
# creates from config/flagger/canary.yaml (`delegation: true`), and whose weights Flagger changes.
#
# Do not put the first rule into a second VirtualService for the same host: a mesh uses only one of them.
#
# Istio ignores the weight of a rule with one destination. So in a rollback, Pullback changes the destination of the first rule to
# the stable version. It restores the original one when the next version has pods, or after `pullback release`. If Argo CD or Flux
# manages this object, it raises the canary again during a rollback, and Pullback changes the rule back each time. The Rollback object
# contains the change to commit.
#
# Between releases the canary has no pods. Pullback then sends the first rule to the stable version too, also after a `helm upgrade`.
# Before the first release, and if Argo CD or Flux restores the rule, internal users get errors.
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: summit-server-host
  namespace: shop
spec:
  hosts:
    - api.summit.internal
  gateways:
    - istio-system/public
    - mesh
  http:
    - name: opt-in
      match:
        - headers:
            x-canary:
              exact: "true"
        - headers:
            x-canary-opt-in:
              exact: "true"
      route:
        - destination:
            host: summit-server-canary
            port:
              number: 8080
    - name: everybody
      delegate:
        name: summit-server
        namespace: shop
