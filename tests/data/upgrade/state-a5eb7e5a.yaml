# Objects as the daemon of commit a5eb7e5a left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-canary, namespace: held, uid: b53b871d-7c01-477a-a30a-8d4580990522}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-stable, namespace: held, uid: 3080f1b3-ad24-4da7-a2cb-88e56ad8efb4}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server, namespace: held, uid: 565e64fc-3da7-48af-9316-641e706d4325}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-02T17:00:31.063359Z CanaryHighErrorRate (seen 2027-01-02T17:00:31.064725Z)'}
      creationTimestamp: '2027-01-02T17:00:26Z'
      name: summit-server
      namespace: held
      uid: 5f425e2c-9b22-43ca-a8d4-e24955034fc0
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-opt-in, namespace: held, uid: 2c607a75-3de8-4f1a-ab57-f22dd0b70297}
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
      creationTimestamp: '2027-01-02T17:00:26Z'
      name: canary
      namespace: held
      uid: 7c7f3f3d-4cc4-4a87-83ff-73dcbb192a6c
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
      annotations: {pullback.dev/decided-at: '2027-01-02T17:00:31.068258Z', pullback.dev/received-at: '2027-01-02T17:00:31.064725Z'}
      creationTimestamp: '2027-01-02T17:00:31Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 41cadbb3-6273-4f26-9adc-b6ca6ce8907e
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2027-01-02T17:00:31.063359Z'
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
        at: '2027-01-02T17:00:32.564476Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-02T17:00:31Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-02T17:00:31Z', message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 276, VirtualService
          held/summit-server-opt-in at resourceVersion 278; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2027-01-02T17:00:31.068258Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-02T17:00:31.533138Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/summit-server-canary:v4"],"specHash":"8e8d6aeb0c46c9fe"},"contentHash":"8e8d6aeb0c46c9fe/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion
        278; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e
        delivered: [decided]
        deliveredAt: '2027-01-02T17:00:31.791271Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:31.463796Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-02T17:00:32.631728Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:32.593085Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-02T17:00:32.659657Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:32.659657Z'
        reference: summit-server-d6efc1cea73e0ad5.9abdee72406fe22c
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-02T17:00:32.728643Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:32.613503Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/41cadbb3-6273-4f26-9adc-b6ca6ce8907e/cleaned-up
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
      proof: ['routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion
          278', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-02T17:00:31.678757Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.131018
      startedAt: '2027-01-02T17:00:31.064725Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2027-01-02T17:00:31.195743Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-02T17:00:27Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 5f425e2c-9b22-43ca-a8d4-e24955034fc0}
      uid: 04e4481d-5840-46d8-bc5d-b2a28ed924f8
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-02T17:00:28.101004Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-02T17:00:28.062776Z']
            release: d6efc1cea73e0ad5
            traffic: true
            weight: 5.0
          state: unknown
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
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-02T17:00:26.000000Z'
      timeline:
      - {at: '2027-01-02T17:00:27.124178Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-02T17:00:27.124178Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2027-01-02T17:00:31.142141Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2027-01-02T17:00:31.194169Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-02T17:00:31.200203Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2027-01-02T17:00:31.264282Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2027-01-02T17:00:32.137769Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.3 s: VirtualService held/summit-server at resourceVersion 276, VirtualService held/summit-server-opt-in at resourceVersion 278; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-02T17:00:27.124178Z', stablePods: 2, version: '231', weight: 5.0}
      - {since: '2027-01-02T17:00:31.200203Z', stablePods: 2, version: '278', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires:\
        \ CanaryHighErrorRate\ncollected   2027-01-02T17:00:31.533138Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\n\
        stable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing\
        \ is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version:\
        \ v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n\
        \     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-02T17:00:31.533138Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-02T17:00:31Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 41cadbb3-6273-4f26-9adc-b6ca6ce8907e}
      uid: 2e4ad1df-b49f-4a6d-ba5c-1e1f837f810e
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-canary, namespace: running, uid: d72bf95e-987d-4dbd-be51-c525ef554ba4}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-stable, namespace: running, uid: 8f5a45d7-5cd7-42a6-823d-089bd9685b82}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server, namespace: running, uid: 065aa93a-6bdf-4cff-8647-12cf6293ffa5}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server, namespace: running, uid: ff7e7410-71c0-45c5-8983-fea4f153f743}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: summit-server-opt-in, namespace: running, uid: fcd6c8cf-6f32-4d3f-83e6-f49477c884bc}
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
      creationTimestamp: '2027-01-02T17:00:27Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: ff7e7410-71c0-45c5-8983-fea4f153f743}
      uid: c2d58105-8a30-473e-a285-19cd00aaa04f
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-02T17:00:28.189745Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-02T17:00:28.064783Z']
            release: d6efc1cea73e0ad5
            traffic: true
            weight: 5.0
          state: unknown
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
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-02T17:00:26.000000Z'
      timeline:
      - {at: '2027-01-02T17:00:27.127998Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-02T17:00:27.127998Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2027-01-02T17:00:27.127998Z', stablePods: 2, version: '236', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: podinfo, namespace: gateway, uid: d9922337-fae9-4835-bfcf-56f0128c39cd}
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
- collection: /apis/networking.istio.io/v1/namespaces/gateway/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2027-01-02T17:00:26Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 20699126-56cd-4c30-b0f8-61dbbaaaa3c5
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: testers, namespace: gateway, uid: 4c45ed53-9d18-4ae9-ad6c-29ff4dffb179}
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
    metadata: {creationTimestamp: '2027-01-02T17:00:26Z', name: testers, namespace: gateway, uid: 8d0e821e-8708-43c7-966b-8c9ca316c52d}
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
      annotations: {paused-by.pullback.dev/bbbbbbbbbbbbbbbb: '* 2027-01-02T17:00:31.063402Z CanaryHighErrorRate (seen 2027-01-02T17:00:31.064725Z)'}
      creationTimestamp: '2027-01-02T17:00:26Z'
      name: podinfo
      namespace: gateway
      uid: 5dacb46c-a36c-43c6-9c6f-b3bea02f1a52
    spec:
      analysis: {interval: 10s, maxWeight: 50, stepWeight: 5, threshold: 5}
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
      annotations: {pullback.dev/decided-at: '2027-01-02T17:00:31.075621Z', pullback.dev/received-at: '2027-01-02T17:00:31.064725Z'}
      creationTimestamp: '2027-01-02T17:00:31Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: fffa33cc-1614-44a9-908e-324ace6757f8
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: bbbbbbbbbbbbbbbb
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2027-01-02T17:00:31.063402Z'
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
        at: '2027-01-02T17:00:31.277326Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2027-01-02T17:00:31Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-02T17:00:31Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 277, Ingress gateway/testers
          at resourceVersion 279, VirtualService gateway/podinfo at resourceVersion 280; only the routes were read: no metrics show that the requests have stopped',
        reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-02T17:00:31.075621Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
        storedAt: '2027-01-02T17:00:31.507357Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/podinfo:v2"],"specHash":"5cb4ee2da037ff27"},"contentHash":"5cb4ee2da037ff27/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 277, Ingress gateway/testers at resourceVersion 279, VirtualService
        gateway/podinfo at resourceVersion 280; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8
        delivered: [decided]
        deliveredAt: '2027-01-02T17:00:31.761144Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:31.466922Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-02T17:00:35.362487Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:35.362487Z'
        reference: podinfo-7b8cb8dc5d.12cb6851a97c9c72
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-02T17:00:35.399862Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:35.311135Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/fffa33cc-1614-44a9-908e-324ace6757f8
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2027-01-02T17:00:35.420707Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-02T17:00:35.267073Z'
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 277, Ingress gateway/testers at resourceVersion 279, VirtualService gateway/podinfo
          at resourceVersion 280', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-02T17:00:31.652815Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.134715
      startedAt: '2027-01-02T17:00:31.064725Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2027-01-02T17:00:31.199440Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-02T17:00:27Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 5dacb46c-a36c-43c6-9c6f-b3bea02f1a52}
      uid: e7df62bf-3dcf-4232-8ec7-e2a52ad83bf5
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2027-01-02T17:00:28.096812Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-02T17:00:28.063743Z']
            release: 7b8cb8dc5d
            traffic: true
            weight: 10.0
          state: unknown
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
      - {at: '2027-01-02T17:00:27.127109Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2027-01-02T17:00:27.127109Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2027-01-02T17:00:31.150961Z', count: 1, key: bbbbbbbbbbbbbbbb True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2027-01-02T17:00:31.195415Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-02T17:00:31.201145Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-02T17:00:31.264911Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2027-01-02T17:00:32.122490Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s:
          HTTPRoute gateway/testers at resourceVersion 277, Ingress gateway/testers at resourceVersion 279, VirtualService gateway/podinfo at resourceVersion 280;
          only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2027-01-02T17:00:35.245469Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      weight: 0.0
      weights:
      - {since: '2027-01-02T17:00:27.127109Z', version: '243', weight: 10.0}
      - {since: '2027-01-02T17:00:31.201145Z', version: '280', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\n\
        collected   2027-01-02T17:00:31.507357Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary:\
        \ could not be read\npods        0, 0 of them below\n\nmissing:\n  deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary:\
        \ HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found\n", template.diff: '# the stable workload does not exist

        --- stable

        +++ canary

        @@ -0,0 +1,10 @@

        +metadata:

        +  labels:

        +    app: podinfo

        +    version: v2

        +spec:

        +  containers:

        +  - image: registry.example:5000/podinfo:v2

        +    name: app

        +    resources: {}

        +  restartPolicy: Always

        '}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-02T17:00:31.507357Z', pullback.dev/evidence-missing: '["deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary:
          HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found"]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-02T17:00:31Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: fffa33cc-1614-44a9-908e-324ace6757f8}
      uid: 2a7458ee-05f8-48f1-aa47-939d7b32c639
recordedAt: '2027-01-02T17:00:42.272758+00:00'
