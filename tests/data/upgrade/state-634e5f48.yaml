# Objects as the daemon of commit 634e5f48 left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-canary, namespace: held, uid: f3ead626-bd0d-427d-9a04-79142e845e48}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-stable, namespace: held, uid: 3ca144af-36f5-4d2d-9c49-219fa540b8fa}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server, namespace: held, uid: 9cf1059a-4e43-4b59-a672-82d73822c659}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-01T10:41:38.282134Z CanaryHighErrorRate (seen 2027-01-01T10:41:38.283068Z)'}
      creationTimestamp: '2027-01-01T10:41:33Z'
      name: summit-server
      namespace: held
      uid: a127d102-6752-414f-bfc1-352ef552d27e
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-opt-in, namespace: held, uid: c630bf9a-c9f9-4ff6-b5c1-19f3765dd2d0}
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
      creationTimestamp: '2027-01-01T10:41:33Z'
      name: canary
      namespace: held
      uid: 42b1823e-2bf0-441e-b713-1560d9c016d6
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
      annotations: {pullback.dev/decided-at: '2027-01-01T10:41:38.287796Z', pullback.dev/received-at: '2027-01-01T10:41:38.283068Z'}
      creationTimestamp: '2027-01-01T10:41:38Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: c5f201f7-ebde-48d5-9e88-e1955c5b1658
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2027-01-01T10:41:38.282134Z'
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
        at: '2027-01-01T10:41:39.643199Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-01T10:41:38Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-01T10:41:39Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 275, VirtualService
          held/summit-server-opt-in at resourceVersion 277; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2027-01-01T10:41:38.287796Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-01T10:41:38.578583Z'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 275, VirtualService held/summit-server-opt-in at resourceVersion
        277; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658
        delivered: [decided]
        deliveredAt: '2027-01-01T10:41:38.740969Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:38.564212Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-01T10:41:39.773369Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.687916Z'
        reference: C0DEPLOYS:4000000002.000100
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-01T10:41:39.806186Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.806186Z'
        reference: summit-server-d6efc1cea73e0ad5.2dcc0ccb8e9f071d
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-01T10:41:39.843928Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.729142Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/c5f201f7-ebde-48d5-9e88-e1955c5b1658/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 275, VirtualService held/summit-server-opt-in at resourceVersion
          277', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-01T10:41:38.725831Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.080857
      startedAt: '2027-01-01T10:41:38.283068Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2027-01-01T10:41:38.363925Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-01T10:41:34Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: a127d102-6752-414f-bfc1-352ef552d27e}
      uid: 292151db-3820-464d-a8ab-7992360f8e14
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-01T10:41:35.297537Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-01T10:41:35.279883Z']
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
      startedAt: '2027-01-01T10:41:33.000000Z'
      timeline:
      - {at: '2027-01-01T10:41:34.319984Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-01T10:41:34.319984Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2027-01-01T10:41:38.312744Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2027-01-01T10:41:38.347506Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2027-01-01T10:41:38.357913Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-01T10:41:38.404508Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2027-01-01T10:41:39.094464Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.2 s: VirtualService held/summit-server at resourceVersion 275, VirtualService held/summit-server-opt-in at resourceVersion 277; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-01T10:41:34.319984Z', stablePods: 2, version: '231', weight: 5.0}
      - {since: '2027-01-01T10:41:38.347506Z', stablePods: 2, version: '277', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires:\
        \ CanaryHighErrorRate\ncollected   2027-01-01T10:41:38.578583Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\n\
        stable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing\
        \ is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version:\
        \ v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n\
        \     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-01T10:41:38.578583Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-01T10:41:38Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: c5f201f7-ebde-48d5-9e88-e1955c5b1658}
      uid: b62cb480-21cf-4882-abc2-bbc7ceab7118
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-canary, namespace: running, uid: 67916797-a53b-4dd3-89d5-dc2dc32ec795}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-stable, namespace: running, uid: 7c8a1a03-5f62-4615-a3ad-332260a51d4e}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server, namespace: running, uid: 9a711923-6b20-4c6f-99bb-4105ea880e99}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server, namespace: running, uid: 53717472-b769-4f98-85dc-c8644c7a461a}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: summit-server-opt-in, namespace: running, uid: d5808fd8-19e3-499e-a8d3-1bd85dc60e8c}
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
      creationTimestamp: '2027-01-01T10:41:34Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 53717472-b769-4f98-85dc-c8644c7a461a}
      uid: 40f54da4-da4e-405c-8628-ee56e9a8284d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-01T10:41:35.380287Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-01T10:41:35.281477Z']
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
      optInVersion: '240'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-01T10:41:33.000000Z'
      timeline:
      - {at: '2027-01-01T10:41:34.331044Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-01T10:41:34.331044Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2027-01-01T10:41:34.331044Z', stablePods: 2, version: '240', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: podinfo, namespace: gateway, uid: 0201488e-6c06-4e70-b580-c66f52678d14}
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
      creationTimestamp: '2027-01-01T10:41:33Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 61374c48-b3ba-441b-af91-5123828d7982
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: testers, namespace: gateway, uid: 271676c9-8e4f-43b0-8888-9828354d0155}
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
    metadata: {creationTimestamp: '2027-01-01T10:41:33Z', name: testers, namespace: gateway, uid: f5c6ecc3-bf6f-4dbc-bba8-0bc3e54c3489}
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
      annotations: {paused-by.pullback.dev/bbbbbbbbbbbbbbbb: '* 2027-01-01T10:41:38.282166Z CanaryHighErrorRate (seen 2027-01-01T10:41:38.283068Z)'}
      creationTimestamp: '2027-01-01T10:41:33Z'
      name: podinfo
      namespace: gateway
      uid: ccd207d9-0637-4f7f-a96c-d65b35839eb1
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
      annotations: {pullback.dev/decided-at: '2027-01-01T10:41:38.288946Z', pullback.dev/received-at: '2027-01-01T10:41:38.283068Z'}
      creationTimestamp: '2027-01-01T10:41:38Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 047145d6-89d7-4484-b7a6-e6c8a78ede7e
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: bbbbbbbbbbbbbbbb
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2027-01-01T10:41:38.282166Z'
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
        at: '2027-01-01T10:41:38.416691Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2027-01-01T10:41:38Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-01T10:41:38Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 276, Ingress gateway/testers
          at resourceVersion 278, VirtualService gateway/podinfo at resourceVersion 279; only the routes were read: no metrics show that the requests have stopped',
        reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-01T10:41:38.288946Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
        storedAt: '2027-01-01T10:41:38.577586Z'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 276, Ingress gateway/testers at resourceVersion 278, VirtualService
        gateway/podinfo at resourceVersion 279; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e
        delivered: [decided]
        deliveredAt: '2027-01-01T10:41:38.741796Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:38.565624Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-01T10:41:39.635734Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.635734Z'
        reference: podinfo-7b8cb8dc5d.0b09ace7d702cb84
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-01T10:41:39.783600Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.669510Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/047145d6-89d7-4484-b7a6-e6c8a78ede7e
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2027-01-01T10:41:39.811276Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-01T10:41:39.604075Z'
        reference: C0DEPLOYS:4000000001.000100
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 276, Ingress gateway/testers at resourceVersion 278, VirtualService gateway/podinfo
          at resourceVersion 279', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-01T10:41:38.835046Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.081791
      startedAt: '2027-01-01T10:41:38.283068Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2027-01-01T10:41:38.364859Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-01T10:41:34Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: ccd207d9-0637-4f7f-a96c-d65b35839eb1}
      uid: e820761f-4a25-42b3-a875-c83d3625657b
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2027-01-01T10:41:35.296469Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-01T10:41:35.280796Z']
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
      - {at: '2027-01-01T10:41:34.320816Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2027-01-01T10:41:34.320816Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2027-01-01T10:41:38.317190Z', count: 1, key: bbbbbbbbbbbbbbbb True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2027-01-01T10:41:38.348280Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-01T10:41:38.363653Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-01T10:41:38.405448Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2027-01-01T10:41:39.086743Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s:
          HTTPRoute gateway/testers at resourceVersion 276, Ingress gateway/testers at resourceVersion 278, VirtualService gateway/podinfo at resourceVersion 279;
          only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2027-01-01T10:41:39.157642Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2027-01-01T10:41:39.350804Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      - {at: '2027-01-01T10:41:39.381466Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2027-01-01T10:41:34.320816Z', version: '243', weight: 10.0}
      - {since: '2027-01-01T10:41:38.348280Z', version: '279', weight: 0.0}
      - {since: '2027-01-01T10:41:39.157642Z', version: '346', weight: 30.0}
      - {since: '2027-01-01T10:41:39.381466Z', version: '355', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\n\
        collected   2027-01-01T10:41:38.577586Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary:\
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
      annotations: {pullback.dev/evidence-at: '2027-01-01T10:41:38.577586Z', pullback.dev/evidence-missing: '["deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary:
          HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found"]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-01T10:41:38Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: 047145d6-89d7-4484-b7a6-e6c8a78ede7e}
      uid: 10496ece-1f65-4181-868a-e1254f22cb71
recordedAt: '2027-01-01T10:41:49.387300+00:00'
