# An example for ingress-nginx: the Ingress of the stable version, and a second one for the canary of the same host, whose annotations
# select the requests. With the provider nginx, Flagger creates the second one itself. This is the form without Flagger.
#
# In a rollback, Pullback sets the weight to 0 and removes the header and the cookie in one patch. It also sets
# `affinity-canary-behavior: legacy`, because a session cookie of nginx could keep users on the canary. Pullback restores the header, the
# cookie and this annotation when the next version has pods, or after `pullback release`.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: search
  namespace: shop
spec:
  ingressClassName: nginx
  rules:
    - host: search.summit.internal
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: search-stable
                port:
                  number: 80
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: search-canary
  namespace: shop
  annotations:
    nginx.ingress.kubernetes.io/canary: "true"
    nginx.ingress.kubernetes.io/canary-weight: "5"
    # Has priority over the weight. Without canary-by-header-value, the values are `always` and `never`.
    nginx.ingress.kubernetes.io/canary-by-header: x-canary
    # Optional. Without them, Pullback takes stable from the Ingress above, and the Deployments from the Services.
    pullback.dev/canary: search-canary
    pullback.dev/stable: search-stable
    pullback.dev/workload: search-canary
    pullback.dev/stable-workload: search-stable
spec:
  ingressClassName: nginx
  rules:
    - host: search.summit.internal
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: search-canary
                port:
                  number: 80
