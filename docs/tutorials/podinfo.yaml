# The quick start for Flagger: podinfo, its Canary, a route, and simulated users. Nothing here refers to Pullback.
apiVersion: v1
kind: Namespace
metadata: {name: tutorial}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: podinfo, namespace: tutorial}
spec:
  selector: {matchLabels: {app: podinfo}}
  template:
    metadata: {labels: {app: podinfo}}
    spec:
      containers:
        - name: podinfo
          image: stefanprodan/podinfo:6.14.1
          env: [{name: PODINFO_UI_MESSAGE, value: v1}]
          ports: [{name: http, containerPort: 9898}]
          # The random errors of the bad version would also fail a probe of /readyz.
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
          resources: {requests: {cpu: 50m}}
---
# Flagger creates the Services, and the TraefikService with the weights.
apiVersion: flagger.app/v1beta1
kind: Canary
metadata: {name: podinfo, namespace: tutorial}
spec:
  provider: traefik
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
  service: {port: 80, targetPort: 9898}
  analysis: {interval: 20s, threshold: 5, stepWeights: [20, 50]}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: podinfo, namespace: tutorial}
spec:
  entryPoints: [web]
  routes: [{match: Host(`podinfo.test`), kind: Rule, services: [{name: podinfo, kind: TraefikService}]}]
---
# Sends 25 requests per second through Traefik, and counts the answers to each 100 of them.
apiVersion: apps/v1
kind: Deployment
metadata: {name: podinfo-users, namespace: tutorial}
spec:
  selector: {matchLabels: {app: podinfo-users}}
  template:
    metadata: {labels: {app: podinfo-users}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: users
          image: python:3.15-alpine
          resources: {requests: {cpu: 50m}}
          command:
            - python
            - -c
            - |
              import collections, json, time, urllib.request

              def ask():
                  time.sleep(0.04)
                  request = urllib.request.Request("http://traefik.traefik/", headers={"Host": "podinfo.test"})
                  try:
                      with urllib.request.urlopen(request, timeout=2) as answer:
                          return json.load(answer)["message"]
                  except OSError:
                      return "FAILED"

              while True:
                  counts = collections.Counter(ask() for _ in range(100))
                  print(*(f"{answer}: {count}%" for answer, count in sorted(counts.items())), sep="   ", flush=True)
