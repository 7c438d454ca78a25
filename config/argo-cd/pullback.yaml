# Installs Pullback with Argo CD, and protects one canary. See docs/how-to/gitops.md.
#
# The chart cannot generate its Secrets under Argo CD. Without them, the pods stay in ContainerCreating.
apiVersion: v1
kind: Namespace
metadata: {name: pullback}
---
# Replace each REPLACE_ME with the output of: openssl rand -hex 32 | tr -d '\n' | base64 -w0
# Commit the two Secrets only in encrypted form, for example with Sealed Secrets.
apiVersion: v1
kind: Secret
metadata: {name: pullback-alertmanager, namespace: pullback}
data: {token: REPLACE_ME}
---
apiVersion: v1
kind: Secret
metadata: {name: pullback-flagger, namespace: pullback}
data: {secret: REPLACE_ME}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: pullback, namespace: argocd}
spec:
  project: default
  destination: {server: "https://kubernetes.default.svc", namespace: pullback}
  source:
    # Your copy of this repository.
    repoURL: https://git.example.com/team/pullback.git
    targetRevision: main
    path: helm/pullback
    helm:
      valuesObject:
        image:
          repository: registry.example.com/team/pullback
          tag: "0.13.0"
        rbac:
          namespaces: [shop]
        generateSecrets: false
        # From the comment that `pullback protect shop/podinfo -o yaml` prints.
        config:
          alert_polling:
            alertmanager_urls: ["http://alertmanager-operated.monitoring.svc:9093"]
            match: ['alertname=~"Canary.+|PullbackDrill"']
            interval: 5s
          gates:
            prometheus_url: http://prometheus-operated.monitoring.svc:9090
          proof:
            prometheus_url: http://prometheus-operated.monitoring.svc:9090
  syncPolicy:
    automated: {prune: true, selfHeal: true}
---
# When Pullback runs, `pullback protect shop/podinfo -o yaml` prints your Canary with this annotation, this webhook and its
# PASSWORD. It also prints a PrometheusRule and the monitors that your Prometheus lacks. They depend on your metrics, so they are
# not in this file. Commit them all to the source of your application.
apiVersion: flagger.app/v1beta1
kind: Canary
metadata:
  name: podinfo
  namespace: shop
  annotations:
    pullback.dev/detection: act
spec:
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
  service: {port: 9898}
  analysis:
    interval: 10s
    threshold: 5
    stepWeights: [5, 25, 50]
    webhooks:
      - name: pullback-rollback
        type: rollback
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/rollback
        timeout: 3s
      - name: pullback-confirm-traffic-increase
        type: confirm-traffic-increase
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        timeout: 3s
        muteAlert: true
        metadata: {pullback: hold-only}
      - name: pullback-confirm-promotion
        type: confirm-promotion
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/confirm-promotion
        timeout: 3s
        muteAlert: true
        metadata: {pullback: hold-only}
