# Objects as the daemon of commit 29e4866c left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-canary, namespace: held, uid: 1f045236-49ac-457d-acfd-0107d23c7cef}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-stable, namespace: held, uid: 5ecfa57e-3e07-42d8-82c4-2180b9f3d632}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server, namespace: held, uid: ceec5655-3806-4fab-9c9c-c0f1f71ce6bd}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-28T15:20:36.272201Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-28T15:20:31Z'
      name: summit-server
      namespace: held
      uid: fe34a56d-0098-4478-8139-e2c617211424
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-opt-in, namespace: held, uid: b0aba851-a60a-48ec-8ae7-8f94a92348a3}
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
      creationTimestamp: '2026-12-28T15:20:31Z'
      name: canary
      namespace: held
      uid: 51d298cc-cf44-480d-b05f-15b2b47f82fe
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
      annotations: {pullback.dev/decided-at: '2026-12-28T15:20:36.275325Z', pullback.dev/received-at: '2026-12-28T15:20:36.273164Z'}
      creationTimestamp: '2026-12-28T15:20:36Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 7e50f611-e7db-4f16-af2c-ee0de67f5077
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2026-12-28T15:20:36.272201Z'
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
        at: '2026-12-28T15:20:38.420085Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-28T15:20:36Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-28T15:20:37Z', message: 'routes read back at 0 for 0.5 s: VirtualService held/summit-server at resourceVersion 282, VirtualService
          held/summit-server-opt-in at resourceVersion 283; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2026-12-28T15:20:36.275325Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-28T15:20:36.552859Z'
      message: 'routes read back at 0 for 0.5 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion
        283; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077
        delivered: [decided]
        deliveredAt: '2026-12-28T15:20:37.229037Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:36.548472Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-28T15:20:38.596366Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:38.596366Z'
        reference: summit-server-d6efc1cea73e0ad5.a6427086242b0a09
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-28T15:20:38.622756Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:38.550730Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-28T15:20:38.721645Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:36.631855Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/7e50f611-e7db-4f16-af2c-ee0de67f5077/cleaned-up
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
      proof: ['routes read back at 0 for 0.5 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion
          283', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-28T15:20:37.070904Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.046249
      startedAt: '2026-12-28T15:20:36.273164Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-28T15:20:36.319413Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-28T15:20:32Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: fe34a56d-0098-4478-8139-e2c617211424}
      uid: 2a2148b9-3333-450f-b67b-f222fef0e91c
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:33.215568Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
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
      startedAt: '2026-12-28T15:20:31.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:32.216218Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-28T15:20:32.216218Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-28T15:20:36.299913Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-28T15:20:36.318947Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-28T15:20:36.335704Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2026-12-28T15:20:36.357344Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-28T15:20:37.389435Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.5 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion 283; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2026-12-28T15:20:32.216218Z', version: '231', weight: 5.0}
      - {since: '2026-12-28T15:20:36.335704Z', version: '283', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires:\
        \ CanaryHighErrorRate\ncollected   2026-12-28T15:20:36.552859Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\n\
        stable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing\
        \ is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version:\
        \ v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n\
        \     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-28T15:20:36.552859Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2026-12-28T15:20:36Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 7e50f611-e7db-4f16-af2c-ee0de67f5077}
      uid: 12f105ac-5d98-4446-aacd-7aa907c7a1de
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-canary, namespace: running, uid: 5d2a3837-508b-491e-aa33-fa1a0e1e66df}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-stable, namespace: running, uid: 4b4b8410-b8ec-48b7-8d01-e8199c4dd5d4}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server, namespace: running, uid: 4cb457c9-5e34-4dc9-8897-c4a6f8cad119}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server, namespace: running, uid: 07859c48-e02a-4acc-b0bd-71e44950a683}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: summit-server-opt-in, namespace: running, uid: 9a1b3064-347b-4b1b-8f35-7a4be5166ed0}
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
      creationTimestamp: '2026-12-28T15:20:32Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 07859c48-e02a-4acc-b0bd-71e44950a683}
      uid: b306ec8e-041a-4477-92d9-d8cf8043ce77
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:33.215991Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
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
      optInVersion: '236'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-28T15:20:31.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:32.239108Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-28T15:20:32.239108Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2026-12-28T15:20:32.239108Z', version: '236', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: podinfo, namespace: gateway, uid: 7910cb3e-a8cb-428a-a4ce-5a5f1ccb8afb}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: podinfo-primary, namespace: gateway, uid: 0b6905b7-367e-479f-a399-756b76cc6640}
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
      creationTimestamp: '2026-12-28T15:20:31Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 84e17059-b6de-4285-8980-a4c9e12afc8f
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: testers, namespace: gateway, uid: cfd92109-e6a5-47c1-95e3-9a196e07b187}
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
    metadata: {creationTimestamp: '2026-12-28T15:20:31Z', name: testers, namespace: gateway, uid: fd8051ff-0773-41ca-9885-f4e6e4d29f3f}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-28T15:20:36.320844Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-28T15:20:31Z'
      name: podinfo
      namespace: gateway
      uid: cfe6b2ff-a2da-491e-b5f0-edd4c59967c7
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
      annotations: {pullback.dev/decided-at: '2026-12-28T15:20:36.331967Z', pullback.dev/received-at: '2026-12-28T15:20:36.329919Z'}
      creationTimestamp: '2026-12-28T15:20:36Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 2bb0fecf-41a0-46a1-93e1-43f377f94180
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2026-12-28T15:20:36.320844Z'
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
        at: '2026-12-28T15:20:36.492263Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-28T15:20:36Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-28T15:20:37Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers
          at resourceVersion 288, VirtualService gateway/podinfo at resourceVersion 289; the canary''s pods have counted no request for 0.05 s', reason: RollbackActive,
        status: 'True', type: Proved}
      decidedAt: '2026-12-28T15:20:36.331967Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: []
        pods: 1
        storedAt: '2026-12-28T15:20:36.650797Z'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService
        gateway/podinfo at resourceVersion 289; the canary''s pods have counted no request for 0.05 s'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180
        delivered: [decided]
        deliveredAt: '2026-12-28T15:20:37.298682Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:36.777268Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-28T15:20:38.635336Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:38.635336Z'
        reference: podinfo-7b8cb8dc5d.4af1144f1248398f
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-28T15:20:38.731254Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:38.657708Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/2bb0fecf-41a0-46a1-93e1-43f377f94180
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-28T15:20:38.757515Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-28T15:20:38.609998Z'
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService gateway/podinfo
          at resourceVersion 289', the canary's pods have counted no request for 0.05 s]
      provedAt: '2026-12-28T15:20:37.263592Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.085281
      startedAt: '2026-12-28T15:20:36.329919Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-28T15:20:36.415200Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-28T15:20:32Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: cfe6b2ff-a2da-491e-b5f0-edd4c59967c7}
      uid: cfeb772d-98a6-4034-9172-7480ae5445a3
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:33.551015Z', detail: 'no finding: 0 of 16 requests failed on the canary, 0 of 142 on stable; at this rate a canary that fails 5% of
          its requests is found in about 8.2 s', gate: detection, name: requests, state: undecided}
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
      optInVersion: '243'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:32.233406Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-28T15:20:32.233406Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-28T15:20:36.374980Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-28T15:20:36.414217Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-28T15:20:36.416107Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-28T15:20:36.489491Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-28T15:20:37.362515Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s:
          HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService gateway/podinfo at resourceVersion 289;
          the canary''s pods have counted no request for 0.05 s'}
      - {at: '2026-12-28T15:20:37.746377Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2026-12-28T15:20:37.880145Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      - {at: '2026-12-28T15:20:37.941200Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-28T15:20:32.233406Z', version: '243', weight: 10.0}
      - {since: '2026-12-28T15:20:36.416107Z', version: '289', weight: 0.0}
      - {since: '2026-12-28T15:20:37.746377Z', version: '334', weight: 30.0}
      - {since: '2026-12-28T15:20:37.941200Z', version: '343', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', podinfo-0.app.log: '', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason\
        \      alert-fires: CanaryHighErrorRate\ncollected   2026-12-28T15:20:36.650797Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\n\
        stable      podinfo-primary: 0 of 2 pods ready\n            app: registry.example:5000/podinfo-primary:v1\npods        1, 1 of them below\n\npod podinfo-0:\
        \ Running, not ready, restarts 0\n  created 2026-12-28T15:20:31Z, node none\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,10 +1,10\
        \ @@\n metadata:\n   labels:\n-    app: podinfo-primary\n-    version: v1\n+    app: podinfo\n+    version: v2\n spec:\n   containers:\n-  - image: registry.example:5000/podinfo-primary:v1\n\
        +  - image: registry.example:5000/podinfo:v2\n     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-28T15:20:36.650797Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '1'}
      creationTimestamp: '2026-12-28T15:20:36Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: 2bb0fecf-41a0-46a1-93e1-43f377f94180}
      uid: 0701b981-14d0-4bb4-a213-638896a75efd
recordedAt: '2026-12-28T15:20:50.045490+00:00'
