# The quick start for Argo Rollouts: rollouts-demo as a Rollout, its Service, and simulated users. Nothing here refers to Pullback.
apiVersion: v1
kind: Namespace
metadata: {name: tutorial}
---
apiVersion: v1
kind: Service
metadata: {name: demo, namespace: tutorial}
spec: {selector: {app: demo}, ports: [{port: 80, targetPort: 8080}]}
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
          readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 2}
          resources: {requests: {cpu: 50m}}
  strategy:
    canary:
      steps:
        # One new pod beside both stable pods.
        - setWeight: 33
        - pause: {duration: 1m}
---
# Sends 25 requests per second to the Service, and counts the answers to each 100 of them.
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
                  try:
                      with urllib.request.urlopen("http://demo/color", timeout=2) as answer:
                          return json.load(answer)
                  except OSError:
                      return "FAILED"

              while True:
                  counts = collections.Counter(ask() for _ in range(100))
                  print(*(f"{answer}: {count}%" for answer, count in sorted(counts.items())), sep="   ", flush=True)
