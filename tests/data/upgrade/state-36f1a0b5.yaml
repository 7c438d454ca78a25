# Objects as the daemon of commit 36f1a0b5 left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-canary, namespace: held, uid: 11f49eb7-a936-48bb-b6a1-ad8aff5d1a90}
    spec:
      progressDeadlineSeconds: 600
      replicas: 0
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: summit-server, track: canary}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: summit-server, track: canary, version: v4}
        spec:
          containers:
          - image: registry.example:5000/summit-server-canary:v4
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-stable, namespace: held, uid: c461c506-c122-4c78-815d-b513c648162d}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: summit-server, track: stable}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: summit-server, track: stable, version: v3}
        spec:
          containers:
          - image: registry.example:5000/summit-server-stable:v3
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/networking.istio.io/v1/namespaces/held/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server, namespace: held, uid: 74de67e2-8ec1-4ca4-857e-ded17e87ac95}
    spec:
      host: summit-server
      subsets:
      - labels: {track: stable}
        name: stable
      - labels: {track: canary}
        name: canary
- collection: /apis/networking.istio.io/v1/namespaces/held/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-30T05:10:24.151736Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-30T05:10:19Z'
      name: summit-server
      namespace: held
      uid: 4b888f52-7afa-438f-9ae5-b77037fc5bdf
    spec:
      hosts: [api.summit.internal]
      http:
      - match:
        - headers:
            x-canary: {exact: 'true'}
        route:
        - destination: {host: summit-server, subset: stable}
          weight: 100
      - route:
        - destination: {host: summit-server, subset: stable}
          weight: 100
        - destination: {host: summit-server, subset: canary}
          weight: 0
- collection: /apis/networking.istio.io/v1/namespaces/held/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-opt-in, namespace: held, uid: 6c76cfcf-06f1-41d8-ba5d-c3491304a76e}
    spec:
      hosts: [api.summit.internal]
      http:
      - match:
        - headers:
            x-canary-opt-in: {exact: 'true'}
        route:
        - destination: {host: summit-server, subset: stable}
      - route:
        - destination: {host: summit-server, subset: stable}
- collection: /apis/autoscaling/v2/namespaces/held/horizontalpodautoscalers
  object:
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata:
      annotations: {pullback.dev/paused-autoscaler: 'null'}
      creationTimestamp: '2026-12-30T05:10:19Z'
      name: canary
      namespace: held
      uid: 1c40fe99-388d-464c-be7e-f23bcd99e3b6
    spec:
      behavior:
        scaleUp: {selectPolicy: Disabled}
      maxReplicas: 3
      metrics:
      - resource:
          name: cpu
          target: {averageUtilization: 80, type: Utilization}
        type: Resource
      minReplicas: 1
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: summit-server-canary}
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2026-12-30T05:10:24.154344Z', pullback.dev/received-at: '2026-12-30T05:10:24.152664Z'}
      creationTimestamp: '2026-12-30T05:10:24Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: cdad8c76-e6a1-47fd-ab71-3e1289268521
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2026-12-30T05:10:24.151736Z'
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: d6efc1cea73e0ad5
      severity: P1
      trigger: Alert
    status:
      cleanup:
        at: '2026-12-30T05:10:25.411297Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-30T05:10:24Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-30T05:10:24Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 276, VirtualService
          held/summit-server-opt-in at resourceVersion 277; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2026-12-30T05:10:24.154344Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-30T05:10:24.337669Z'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion
        277; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521
        delivered: [decided]
        deliveredAt: '2026-12-30T05:10:24.494472Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:24.339750Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-30T05:10:25.536515Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.459871Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-30T05:10:25.571533Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.571533Z'
        reference: summit-server-d6efc1cea73e0ad5.d2bdcd1bc128c9a2
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-30T05:10:25.602412Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.495716Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/cdad8c76-e6a1-47fd-ab71-3e1289268521/cleaned-up
        rejected: []
      originals:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService held/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary-opt-in: {exact: 'true'}
        route: VirtualService held/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      phase: Proved
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion
          277', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-30T05:10:24.590225Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.032563
      startedAt: '2026-12-30T05:10:24.152664Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-30T05:10:24.185227Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:10:20Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 4b888f52-7afa-438f-9ae5-b77037fc5bdf}
      uid: d96b828e-322e-4a37-939c-a45494a2a001
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:10:21.163549Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict: {evidence: 'not compared, because no pod of canary runs', state: unknown}
      optInRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService held/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary-opt-in: {exact: 'true'}
        route: VirtualService held/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      optInVersion: '231'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-30T05:10:19.000000Z'
      timeline:
      - {at: '2026-12-30T05:10:20.186117Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-30T05:10:20.186117Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-30T05:10:24.169909Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-30T05:10:24.184981Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-30T05:10:24.198352Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2026-12-30T05:10:24.213780Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-30T05:10:24.965548Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.2 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion 277; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2026-12-30T05:10:20.186117Z', version: '231', weight: 5.0}
      - {since: '2026-12-30T05:10:24.198352Z', version: '277', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires:\
        \ CanaryHighErrorRate\ncollected   2026-12-30T05:10:24.337669Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\n\
        stable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing\
        \ is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version:\
        \ v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n\
        \     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-30T05:10:24.337669Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2026-12-30T05:10:24Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: cdad8c76-e6a1-47fd-ab71-3e1289268521}
      uid: 32949471-0325-4dc3-a9e5-0745d4d48c8f
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-canary, namespace: running, uid: c347504d-6c94-4d12-8279-f58fe7e41fcb}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: summit-server, track: canary}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: summit-server, track: canary, version: v4}
        spec:
          containers:
          - image: registry.example:5000/summit-server-canary:v4
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-stable, namespace: running, uid: 212e9268-c056-458f-8fde-469324cfe3f8}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: summit-server, track: stable}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: summit-server, track: stable, version: v3}
        spec:
          containers:
          - image: registry.example:5000/summit-server-stable:v3
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/networking.istio.io/v1/namespaces/running/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server, namespace: running, uid: 24d0cf4d-20fc-4751-94bf-01def31f95d0}
    spec:
      host: summit-server
      subsets:
      - labels: {track: stable}
        name: stable
      - labels: {track: canary}
        name: canary
- collection: /apis/networking.istio.io/v1/namespaces/running/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server, namespace: running, uid: cad3dc2b-b475-4397-bcad-14c9e37fde43}
    spec:
      hosts: [api.summit.internal]
      http:
      - match:
        - headers:
            x-canary: {exact: 'true'}
        route:
        - destination: {host: summit-server, subset: canary}
          weight: 100
      - route:
        - destination: {host: summit-server, subset: stable}
          weight: 95
        - destination: {host: summit-server, subset: canary}
          weight: 5
- collection: /apis/networking.istio.io/v1/namespaces/running/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: summit-server-opt-in, namespace: running, uid: e5f8ac5e-f844-468c-9bd8-4daf31e49310}
    spec:
      hosts: [api.summit.internal]
      http:
      - match:
        - headers:
            x-canary-opt-in: {exact: 'true'}
        route:
        - destination: {host: summit-server, subset: canary}
      - route:
        - destination: {host: summit-server, subset: stable}
- collection: /apis/pullback.dev/v1alpha1/namespaces/running/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:10:20Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: cad3dc2b-b475-4397-bcad-14c9e37fde43}
      uid: f5cd28ae-d64b-4128-96ba-8f4a9875b6f4
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:10:21.165531Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict: {evidence: 'not compared, because no pod of canary runs', state: unknown}
      optInRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService running/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary-opt-in: {exact: 'true'}
        route: VirtualService running/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      optInVersion: '237'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-30T05:10:19.000000Z'
      timeline:
      - {at: '2026-12-30T05:10:20.197082Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-30T05:10:20.197082Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2026-12-30T05:10:20.197082Z', version: '237', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: podinfo, namespace: gateway, uid: aaa745db-478c-417a-853c-3cfe9b044afe}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: podinfo}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: podinfo, version: v2}
        spec:
          containers:
          - image: registry.example:5000/podinfo:v2
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: podinfo-primary, namespace: gateway, uid: 1fe4e578-3ff7-4687-a5f8-0c77eae4ecbc}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: podinfo-primary}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: podinfo-primary, version: v1}
        spec:
          containers:
          - image: registry.example:5000/podinfo-primary:v1
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/networking.istio.io/v1/namespaces/gateway/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-30T05:10:19Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: fe14bc47-85ed-465a-ba1e-8c54d62c2ede
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/gateway.networking.k8s.io/v1/namespaces/gateway/httproutes
  object:
    apiVersion: gateway.networking.k8s.io/v1
    kind: HTTPRoute
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: testers, namespace: gateway, uid: 526381b0-99a8-4cb3-94c8-91c3cea84ad1}
    spec:
      rules:
      - backendRefs:
        - {group: '', kind: Service, name: podinfo-primary, port: 80, weight: 1}
        matches:
        - headers:
          - {name: x-test, type: Exact, value: '1'}
          path: {type: PathPrefix, value: /}
- collection: /apis/networking.k8s.io/v1/namespaces/gateway/ingresses
  object:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {creationTimestamp: '2026-12-30T05:10:19Z', name: testers, namespace: gateway, uid: ddb7bf92-4ab8-40a0-b827-03beab67bcb1}
    spec:
      rules:
      - host: shop.example.com
        http:
          paths:
          - backend:
              service:
                name: podinfo-primary
                port: {number: 80}
            path: /
            pathType: Prefix
          - backend:
              service:
                name: podinfo-primary
                port: {number: 80}
            path: /beta
            pathType: Prefix
- collection: /apis/flagger.app/v1beta1/namespaces/gateway/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-30T05:10:24.190438Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-30T05:10:19Z'
      name: podinfo
      namespace: gateway
      uid: 8c1536cc-03bd-479f-aaed-00186192531d
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://pullback.gateway/webhooks/flagger/rollback'}
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2026-12-30T05:10:24.192723Z', pullback.dev/received-at: '2026-12-30T05:10:24.191364Z'}
      creationTimestamp: '2026-12-30T05:10:24Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 7c34fa63-7518-4cb0-b144-caf8800465ac
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2026-12-30T05:10:24.190438Z'
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: 7b8cb8dc5d
      severity: P1
      trigger: Alert
    status:
      checksum: 56bc8d7c66
      cleanup:
        at: '2026-12-30T05:10:24.305315Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-30T05:10:24Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-30T05:10:24Z', message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 280, Ingress gateway/testers
          at resourceVersion 281, VirtualService gateway/podinfo at resourceVersion 282; only the routes were read: no metrics show that the requests have stopped',
        reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-30T05:10:24.192723Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-30T05:10:24.362762Z'
      message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 280, Ingress gateway/testers at resourceVersion 281, VirtualService
        gateway/podinfo at resourceVersion 282; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac
        delivered: [decided]
        deliveredAt: '2026-12-30T05:10:24.509852Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:24.392207Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-30T05:10:25.456933Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.456933Z'
        reference: podinfo-7b8cb8dc5d.dadbfbeacea141ac
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-30T05:10:25.523677Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.373952Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/7c34fa63-7518-4cb0-b144-caf8800465ac
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-30T05:10:25.563250Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:10:25.340874Z'
        reference: C0DEPLOYS:4000000002.000100
        rejected: []
      originals:
      - field: backend
        index: 0
        replacedWith:
          backend: {group: '', kind: Service, name: podinfo-primary, port: 80}
          match:
          - headers:
            - {name: x-test, type: Exact, value: '1'}
            path: {type: PathPrefix, value: /}
        route: HTTPRoute gateway/testers
        rule: 0
        ruleName: ''
        section: rules
        value: {group: '', kind: Service, name: podinfo-canary, port: 80}
      - field: backend
        index: 0
        replacedWith:
          backend:
            service:
              name: podinfo-primary
              port: {number: 80}
          match: {host: shop.example.com, path: /beta, pathType: Prefix}
        route: Ingress gateway/testers
        rule: 2
        ruleName: shop.example.com/beta
        section: rules
        value:
          service:
            name: podinfo-canary
            port: {number: 80}
      phase: Proved
      proof: ['routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 280, Ingress gateway/testers at resourceVersion 281, VirtualService gateway/podinfo
          at resourceVersion 282', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-30T05:10:24.673647Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.06775
      startedAt: '2026-12-30T05:10:24.191364Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-30T05:10:24.259114Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:10:20Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 8c1536cc-03bd-479f-aaed-00186192531d}
      uid: edbeb1c5-6b4c-4344-9428-29e4ad2b4db9
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:10:21.164606Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict: {evidence: 'not compared, because no pod of canary runs', state: unknown}
      optInRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {group: '', kind: Service, name: podinfo-primary, port: 80}
          match:
          - headers:
            - {name: x-test, type: Exact, value: '1'}
            path: {type: PathPrefix, value: /}
        route: HTTPRoute gateway/testers
        rule: 0
        ruleName: ''
        section: rules
        value: {group: '', kind: Service, name: podinfo-canary, port: 80}
      - field: backend
        index: 0
        replacedWith:
          backend:
            service:
              name: podinfo-primary
              port: {number: 80}
          match: {host: shop.example.com, path: /beta, pathType: Prefix}
        route: Ingress gateway/testers
        rule: 2
        ruleName: shop.example.com/beta
        section: rules
        value:
          service:
            name: podinfo-canary
            port: {number: 80}
      optInVersion: '242'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-30T05:10:20.187080Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-30T05:10:20.187080Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-30T05:10:24.225011Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-30T05:10:24.258406Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-30T05:10:24.261832Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-30T05:10:24.303463Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-30T05:10:25.006307Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s:
          HTTPRoute gateway/testers at resourceVersion 280, Ingress gateway/testers at resourceVersion 281, VirtualService gateway/podinfo at resourceVersion 282;
          only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2026-12-30T05:10:25.136538Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2026-12-30T05:10:25.146540Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      - {at: '2026-12-30T05:10:25.181393Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-30T05:10:20.187080Z', version: '242', weight: 10.0}
      - {since: '2026-12-30T05:10:24.261832Z', version: '282', weight: 0.0}
      - {since: '2026-12-30T05:10:25.136538Z', version: '351', weight: 30.0}
      - {since: '2026-12-30T05:10:25.181393Z', version: '354', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\n\
        collected   2026-12-30T05:10:24.362762Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary:\
        \ 0 of 2 pods ready\n            app: registry.example:5000/podinfo-primary:v1\npods        0, 0 of them below\n\nnothing is missing\n", template.diff: "---\
        \ stable\n+++ canary\n@@ -1,10 +1,10 @@\n metadata:\n   labels:\n-    app: podinfo-primary\n-    version: v1\n+    app: podinfo\n+    version: v2\n spec:\n\
        \   containers:\n-  - image: registry.example:5000/podinfo-primary:v1\n+  - image: registry.example:5000/podinfo:v2\n     name: app\n     resources: {}\n\
        \   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-30T05:10:24.362762Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2026-12-30T05:10:24Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: 7c34fa63-7518-4cb0-b144-caf8800465ac}
      uid: cf46fe1a-3fe6-4e86-8ca3-8006b0b03f1a
recordedAt: '2026-12-30T05:10:39.273432+00:00'
