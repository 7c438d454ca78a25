# An example for the AWS Load Balancer Controller without a rollout controller. Under a Rollout, Argo Rollouts writes the action itself.
#
# In a rollback, Pullback sets the canary's weight to 0, and points the action of the testers at stable, in one patch. That action returns
# when the next version has pods, or after `pullback release`.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: tickets
  namespace: shop
  annotations:
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/actions.everyone: |
      {"type": "forward", "forwardConfig": {"targetGroups": [
        {"serviceName": "tickets-stable", "servicePort": 80, "weight": 95},
        {"serviceName": "tickets-canary", "servicePort": 80, "weight": 5}
      ]}}
    alb.ingress.kubernetes.io/actions.testers: |
      {"type": "forward", "forwardConfig": {"targetGroups": [{"serviceName": "tickets-canary", "servicePort": 80}]}}
    alb.ingress.kubernetes.io/conditions.testers: |
      [{"field": "http-header", "httpHeaderConfig": {"httpHeaderName": "x-canary", "values": ["true"]}}]
spec:
  ingressClassName: alb
  rules:
    - host: tickets.summit.internal
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: testers
                port:
                  name: use-annotation
          - path: /
            pathType: Prefix
            backend:
              service:
                name: everyone
                port:
                  name: use-annotation
