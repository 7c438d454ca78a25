# The quick start for Argo Rollouts: rollouts-demo as a Rollout, a route, and simulated users. Nothing here refers to Pullback.
apiVersion: v1
kind: Namespace
metadata: {name: tutorial}
---
apiVersion: v1
kind: Service
metadata: {name: demo-stable, namespace: tutorial}
spec: {selector: {app: demo}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: demo-canary, namespace: tutorial}
spec: {selector: {app: demo}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: traefik.io/v1alpha1
kind: TraefikService
metadata: {name: demo, namespace: tutorial}
spec:
  weighted:
    services:
      - {name: demo-stable, port: 80, weight: 100}
      - {name: demo-canary, port: 80, weight: 0}
---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: demo, namespace: tutorial}
spec:
  replicas: 2
  selector: {matchLabels: {app: demo}}
  template:
    metadata: {labels: {app: demo}}
    spec:
      containers:
        - name: demo
          image: argoproj/rollouts-demo:blue
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
          resources: {requests: {cpu: 50m}}
  strategy:
    canary:
      stableService: demo-stable
      canaryService: demo-canary
      trafficRouting: {traefik: {weightedTraefikServiceName: demo}}
      steps:
        - setWeight: 20
        - pause: {duration: 30s}
        - setWeight: 50
        - pause: {duration: 30s}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: demo, namespace: tutorial}
spec:
  entryPoints: [web]
  routes: [{match: Host(`demo.test`), kind: Rule, services: [{name: demo, kind: TraefikService}]}]
---
# Sends 25 requests per second through Traefik, and counts the answers to each 100 of them.
apiVersion: apps/v1
kind: Deployment
metadata: {name: demo-users, namespace: tutorial}
spec:
  selector: {matchLabels: {app: demo-users}}
  template:
    metadata: {labels: {app: demo-users}}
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
                  request = urllib.request.Request("http://traefik.traefik/color", headers={"Host": "demo.test"})
                  try:
                      with urllib.request.urlopen(request, timeout=2) as answer:
                          return json.load(answer)
                  except OSError:
                      return "FAILED"

              while True:
                  counts = collections.Counter(ask() for _ in range(100))
                  print(*(f"{answer}: {count}%" for answer, count in sorted(counts.items())), sep="   ", flush=True)
