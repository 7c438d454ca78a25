# The service of the tutorial: a stable version, a canary, a route with their weights, and simulated users.
apiVersion: v1
kind: Namespace
metadata: {name: tutorial}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hello, namespace: tutorial}
data:
  server.py: |
    import os, random
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Hello(BaseHTTPRequestHandler):
        def do_GET(self):
            fails = random.random() < float(os.environ["ERROR_RATE"])
            self.send_response(404 if self.path.endswith("metrics") else 500 if fails else 200)
            self.send_header("X-Version", os.environ["VERSION"])
            self.send_header("Content-Length", "0")
            self.end_headers()

    ThreadingHTTPServer(("", 8080), Hello).serve_forever()
  users.py: |
    import collections, contextlib, http.client, time

    def request():
        time.sleep(0.04)
        try:
            with contextlib.closing(http.client.HTTPConnection("traefik.traefik", timeout=2)) as connection:
                connection.request("GET", "/", headers={"Host": "hello.test"})
                answer = connection.getresponse()
                return f"{answer.getheader('X-Version', 'Traefik')} {'ok' if answer.status == 200 else 'FAILED'}"
        except OSError:
            return "no answer"

    while True:
        counts = collections.Counter(request() for _ in range(100))
        print(*(f"{answer}: {count}%" for answer, count in sorted(counts.items())), sep="   ", flush=True)
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: hello-stable, namespace: tutorial}
spec:
  selector: {matchLabels: {app: hello, track: stable}}
  template:
    metadata: {labels: {app: hello, track: stable}}
    spec:
      containers:
        - name: hello
          image: python:3.15-alpine
          command: [python, /app/server.py]
          env: [{name: VERSION, value: v1}, {name: ERROR_RATE, value: "0"}]
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
          resources: {requests: {cpu: 50m}}
          volumeMounts: [{name: app, mountPath: /app}]
      volumes: [{name: app, configMap: {name: hello}}]
      terminationGracePeriodSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {name: hello-stable, namespace: tutorial}
spec: {selector: {app: hello, track: stable}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: hello-canary, namespace: tutorial}
spec:
  selector: {matchLabels: {app: hello, track: canary}}
  template:
    metadata: {labels: {app: hello, track: canary}}
    spec:
      containers:
        - name: hello
          image: python:3.15-alpine
          command: [python, /app/server.py]
          env: [{name: VERSION, value: v1}, {name: ERROR_RATE, value: "0"}]
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
          resources: {requests: {cpu: 50m}}
          volumeMounts: [{name: app, mountPath: /app}]
      volumes: [{name: app, configMap: {name: hello}}]
      terminationGracePeriodSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {name: hello-canary, namespace: tutorial}
spec: {selector: {app: hello, track: canary}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: traefik.io/v1alpha1
kind: TraefikService
metadata:
  name: hello
  namespace: tutorial
  # Pullback raises the weight of each new version. With Flagger or Argo Rollouts, they do that.
  annotations: {pullback.dev/stage-driver: "true"}
spec:
  weighted:
    services:
      - {name: hello-stable, port: 80, weight: 100}
      - {name: hello-canary, port: 80, weight: 0}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: hello, namespace: tutorial}
spec:
  entryPoints: [web]
  routes: [{match: Host(`hello.test`), kind: Rule, services: [{name: hello, kind: TraefikService}]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: users, namespace: tutorial}
spec:
  selector: {matchLabels: {app: users}}
  template:
    metadata: {labels: {app: users}}
    spec:
      containers:
        - name: users
          image: python:3.15-alpine
          command: [python, /app/users.py]
          resources: {requests: {cpu: 50m}}
          volumeMounts: [{name: app, mountPath: /app}]
      volumes: [{name: app, configMap: {name: hello}}]
      terminationGracePeriodSeconds: 1
