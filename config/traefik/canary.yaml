# An example for Traefik without a controller. With the provider traefik, Flagger creates the TraefikService itself.
#
# Start Traefik with providers.kubernetesCRD.allowEmptyServices=true. Without it, a canary without ready pods takes the
# whole route down, even at weight 0.
apiVersion: traefik.io/v1alpha1
kind: TraefikService
metadata:
  name: catalog
  namespace: shop
spec:
  weighted:
    services:
      - {name: catalog-stable, port: 80, weight: 95}
      - {name: catalog-canary, port: 80, weight: 5}
---
# An IngressRoute can refer to the TraefikService above, or contain the weights itself, as this one does.
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata:
  name: reviews
  namespace: shop
spec:
  routes:
    - match: Host(`reviews.summit.internal`) && Header(`x-canary`, `true`)
      kind: Rule
      services:
        - {name: reviews-canary, port: 80}
    - match: Host(`reviews.summit.internal`)
      kind: Rule
      services:
        - {name: reviews-stable, port: 80, weight: 95}
        - {name: reviews-canary, port: 80, weight: 5}
