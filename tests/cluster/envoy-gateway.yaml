# The Gateways of the tests. `public` counts both versions together, which is the default. `merged` counts each version.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: envoy-gateway}
spec: {controllerName: gateway.envoyproxy.io/gatewayclass-controller}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata: {name: public, namespace: envoy-gateway-system}
spec:
  provider: {type: Kubernetes, kubernetes: {envoyService: {type: NodePort}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: envoy-gateway-system}
spec:
  gatewayClassName: envoy-gateway
  infrastructure: {parametersRef: {group: gateway.envoyproxy.io, kind: EnvoyProxy, name: public}}
  listeners: [{name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata: {name: merged, namespace: envoy-gateway-system}
spec:
  mergeBackends: {}
  provider: {type: Kubernetes, kubernetes: {envoyService: {type: NodePort}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: merged, namespace: envoy-gateway-system}
spec:
  gatewayClassName: envoy-gateway
  infrastructure: {parametersRef: {group: gateway.envoyproxy.io, kind: EnvoyProxy, name: merged}}
  listeners: [{name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
