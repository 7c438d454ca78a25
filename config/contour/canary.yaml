# An example for Contour without a controller. With the provider contour, Flagger creates the HTTPProxy itself.
apiVersion: projectcontour.io/v1
kind: HTTPProxy
metadata:
  name: billing
  namespace: shop
spec:
  virtualhost:
    fqdn: billing.summit.internal
  routes:
    - conditions:
        - header: {name: x-canary, exact: "true"}
      services:
        - {name: billing-canary, port: 80}
    - services:
        - {name: billing-stable, port: 80, weight: 95}
        - {name: billing-canary, port: 80, weight: 5}
