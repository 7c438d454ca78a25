# A complete example for Flagger: the Deployment `summit-server` in the namespace `shop`, with the stages 5%, 25% and 50%, and with
# the webhooks of Pullback. Replace names, addresses and webhooks (`pullback hooks -n shop` prints them).
#
# With `delegation`, the host belongs to config/istio/virtual-service.yaml. It sends all requests, except those of internal users,
# to the VirtualService that Flagger creates from this Canary. If you need no rule for internal users, remove `delegation` and set
# `hosts` and `gateways` here. Do not use both: a mesh does not merge two VirtualServices for one host.
apiVersion: flagger.app/v1beta1
kind: Canary
metadata:
  name: summit-server
  namespace: shop
spec:
  provider: istio
  targetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: summit-server
  # Flagger calls no webhook while the canary's pods are not ready, up to this time. Use a little more than your start time.
  progressDeadlineSeconds: 180
  service:
    port: 8080
    targetPort: 8080
    delegation: true
    # For the DestinationRules that Flagger creates. Without outlier detection, because it would hide the errors of a failing
    # canary.
    trafficPolicy:
      tls:
        mode: ISTIO_MUTUAL
  analysis:
    # Flagger asks for a rollback once per interval. Pullback sets the routes to 0 long before. By its own metrics, Flagger would
    # need interval x (threshold + 1) = 2 minutes.
    interval: 30s
    threshold: 3
    # maxWeight must be the last of stepWeights. From any other weight, Flagger goes to 100%.
    stepWeights: [5, 25, 50]
    maxWeight: 50
    metrics:
      # Measure only the canary: over the whole service, 5% errors of a canary with 5% of the traffic are 0.25%.
      - name: error-rate
        interval: 1m
        templateRef: {name: canary-error-rate, namespace: shop}
        thresholdRange: {max: 1}
      - name: latency-p95
        interval: 1m
        templateRef: {name: canary-latency-p95, namespace: shop}
        thresholdRange: {max: 1.2}
    # `pullback hooks -n shop` prints this list with the password of the namespace. Flagger calls the webhooks one after the other
    # in each interval, so the sum of their timeouts must be less than the interval.
    #
    # While Pullback does not answer, the canary stays at its weight. The list has no webhooks of the types pre-rollout and
    # rollout, because Flagger counts a missing answer to them as a failed check, and would fail a healthy canary. Pullback runs
    # these checks (gates.profiles) for confirm-traffic-increase. `pullback hooks -n shop --all` prints them too.
    #
    # Use no proxy that redirects to a login page: Flagger follows the redirect, gets the status 200, and rolls back.
    webhooks:
      # Flagger calls this webhook regularly, and rolls back if the status is 200.
      - name: pullback-rollback
        type: rollback
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/rollback
        timeout: 3s
      - name: pullback-confirm-rollout
        type: confirm-rollout
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/confirm-rollout
        timeout: 3s
      - name: pullback-confirm-traffic-increase
        type: confirm-traffic-increase
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        timeout: 3s
        muteAlert: true
      - name: pullback-confirm-promotion
        type: confirm-promotion
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/confirm-promotion
        timeout: 3s
        muteAlert: true
      - name: pullback-post-rollout
        type: post-rollout
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/post-rollout
        timeout: 3s
      - name: pullback-event
        type: event
        url: http://shop:PASSWORD@pullback.pullback/webhooks/flagger/event
        timeout: 3s
---
# The error rate of the canary in percent. With too few requests the result is 0, so that Flagger counts no failed check. The
# checks of Pullback wait for more requests.
apiVersion: flagger.app/v1beta1
kind: MetricTemplate
metadata:
  name: canary-error-rate
  namespace: shop
spec:
  provider:
    type: prometheus
    address: http://prometheus.monitoring:9090
  query: |
    100 * sum(rate(istio_requests_total{reporter="destination", destination_workload_namespace="{{ namespace }}", destination_workload="{{ target }}", response_code=~"5.."}[{{ interval }}]))
      / (sum(rate(istio_requests_total{reporter="destination", destination_workload_namespace="{{ namespace }}", destination_workload="{{ target }}"}[{{ interval }}])) > 0.3)
    or vector(0)
---
# The 95th percentile of the canary's latency, divided by that of the stable version. Without data, 1.
apiVersion: flagger.app/v1beta1
kind: MetricTemplate
metadata:
  name: canary-latency-p95
  namespace: shop
spec:
  provider:
    type: prometheus
    address: http://prometheus.monitoring:9090
  query: |
    (
      histogram_quantile(0.95, sum by (le) (rate(istio_request_duration_milliseconds_bucket{reporter="destination", destination_workload_namespace="{{ namespace }}", destination_workload="{{ target }}"}[{{ interval }}])))
        and sum(rate(istio_requests_total{reporter="destination", destination_workload_namespace="{{ namespace }}", destination_workload="{{ target }}"}[{{ interval }}])) > 1.6
    )
      / (histogram_quantile(0.95, sum by (le) (rate(istio_request_duration_milliseconds_bucket{reporter="destination", destination_workload_namespace="{{ namespace }}", destination_workload="{{ target }}-primary"}[{{ interval }}]))) >= 0)
    or vector(1)
