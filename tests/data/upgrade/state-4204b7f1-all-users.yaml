# Objects as the daemon of commit 4204b7f1 left them: a rollback from a step that names only the canary.
objects:
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-04T06:21:46Z', name: summit-server-canary, namespace: plain, uid: 69e0ecc1-f05e-434b-9104-8ec4243279a5}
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
    status: {availableReplicas: 2, observedGeneration: 9, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-04T06:21:46Z', name: summit-server-stable, namespace: plain, uid: 0eb39c4e-2863-49c5-9853-b3458b616db3}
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
    status: {availableReplicas: 2, observedGeneration: 9, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/networking.istio.io/v1/namespaces/plain/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata: {creationTimestamp: '2027-01-04T06:21:46Z', name: summit-server, namespace: plain, uid: 7abc929d-e944-424f-9eae-8bd7e1f590d1}
    spec:
      host: summit-server
      subsets:
      - labels: {track: stable}
        name: stable
      - labels: {track: canary}
        name: canary
- collection: /apis/networking.istio.io/v1/namespaces/plain/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {paused-by.pullback.dev/cccccccccccccccc: '* 2027-01-04T06:21:51.907318Z CanaryHighErrorRate (seen 2027-01-04T06:21:51.912903Z)', pullback.dev/canary: summit-server/canary, pullback.dev/stable: summit-server/stable}
      creationTimestamp: '2027-01-04T06:21:46Z'
      name: summit-server
      namespace: plain
      uid: 4093f4a1-9fde-4b41-b4aa-bbbeb75b1f59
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
- collection: /apis/networking.istio.io/v1/namespaces/plain/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2027-01-04T06:21:46Z', name: summit-server-opt-in, namespace: plain, uid: 300543ef-7046-44d2-842c-005c8c269171}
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/plain/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2027-01-04T06:21:51.919217Z', pullback.dev/received-at: '2027-01-04T06:21:51.912903Z'}
      creationTimestamp: '2027-01-04T06:21:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: plain
      uid: 94320167-584d-4313-8bb4-c73207ea2608
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: cccccccccccccccc
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: plain, severity: critical}
        matchedBy: canary="summit-server" in namespace plain
        startsAt: '2027-01-04T06:21:51.907318Z'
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
        at: '2027-01-04T06:21:53.073333Z'
        autoscalers: []
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-04T06:21:52Z', message: 'routes at 0: VirtualService plain/summit-server, VirtualService plain/summit-server-opt-in', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-04T06:21:52Z', message: 'routes read back at 0 for 0.2 s: VirtualService plain/summit-server at resourceVersion 307, VirtualService plain/summit-server-opt-in at resourceVersion
          308; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-04T06:21:51.919217Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-04T06:21:52.400826Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/summit-server-canary:v4"],"specHash":"8e8d6aeb0c46c9fe"},"contentHash":"8e8d6aeb0c46c9fe/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.2 s: VirtualService plain/summit-server at resourceVersion 307, VirtualService plain/summit-server-opt-in at resourceVersion 308; only the routes were read: no
        metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608
        delivered: [decided]
        deliveredAt: '2027-01-04T06:21:53.198703Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-04T06:21:52.897664Z'
        reference: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-04T06:21:53.716168Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-04T06:21:53.716168Z'
        reference: summit-server-d6efc1cea73e0ad5.e6e2c1abc27f7545
        rejected: []
      - attempts: 3
        channel: team
        dedupKey: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608
        delivered: [zeroed, decided, proved, evidence-stored, cleaned-up]
        deliveredAt: '2027-01-04T06:21:53.819215Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-04T06:21:53.347569Z'
        reference: C0DEPLOYS:4000000003.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-04T06:21:54.463027Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-04T06:21:53.119745Z'
        reference: pullback/plain/summit-server-d6efc1cea73e0ad5/94320167-584d-4313-8bb4-c73207ea2608/cleaned-up
        rejected: []
      originals:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService plain/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
        route: VirtualService plain/summit-server
        rule: 1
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
        route: VirtualService plain/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      phase: Proved
      proof: ['routes read back at 0 for 0.2 s: VirtualService plain/summit-server at resourceVersion 307, VirtualService plain/summit-server-opt-in at resourceVersion 308', 'only the routes were read:
          no metrics show that the requests have stopped']
      provedAt: '2027-01-04T06:21:52.586808Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.133534
      startedAt: '2027-01-04T06:21:51.912903Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService plain/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[1]', route: VirtualService plain/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService plain/summit-server-opt-in}
      zeroedAt: '2027-01-04T06:21:52.046437Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/plain/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-04T06:21:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: plain
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 4093f4a1-9fde-4b41-b4aa-bbbeb75b1f59}
      uid: 5d59eff0-799e-4096-9cf9-ef19c087f11d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-04T06:21:47.832738Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-04T06:21:47.714466Z']
            release: d6efc1cea73e0ad5
            traffic: true
            weight: 100.0
          state: unknown
      optInRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService plain/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
        route: VirtualService plain/summit-server
        rule: 1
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
        route: VirtualService plain/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      optInVersion: '248'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.plain/canary, pullback.dev/stable: summit-server.plain/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-04T06:21:46.000000Z'
      timeline:
      - {at: '2027-01-04T06:21:46.784582Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-04T06:21:46.784582Z', count: 1, key: '100', kind: stage, text: 100% of traffic}
      - {at: '2027-01-04T06:21:52.001032Z', count: 1, key: cccccccccccccccc True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-04T06:21:52.040808Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-04T06:21:52.049065Z', count: 1, key: '0', kind: stage, text: 100% -> 0% of traffic}
      - {at: '2027-01-04T06:21:52.160809Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService plain/summit-server, VirtualService
          plain/summit-server-opt-in'}
      - {at: '2027-01-04T06:21:52.729994Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s: VirtualService plain/summit-server
          at resourceVersion 307, VirtualService plain/summit-server-opt-in at resourceVersion 308; only the routes were read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-04T06:21:46.784582Z', stablePods: 2, version: '248', weight: 100.0}
      - {since: '2027-01-04T06:21:52.049065Z', stablePods: 2, version: '308', weight: 0.0}
- collection: /api/v1/namespaces/plain/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      plain/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    plain/summit-server-d6efc1cea73e0ad5\nreason      alert-fires: CanaryHighErrorRate\ncollected\
        \   2027-01-04T06:21:52.400826Z\ncanary      summit-server-canary: 2 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\nstable      summit-server-stable: 2 of 2 pods\
        \ ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n\
        \   labels:\n     app: summit-server\n-    track: stable\n-    version: v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n\
        +  - image: registry.example:5000/summit-server-canary:v4\n     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-04T06:21:52.400826Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-04T06:21:52Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: plain
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 94320167-584d-4313-8bb4-c73207ea2608}
      uid: 062a3f9c-0612-4227-af39-093346f6275a
recordedAt: '2027-01-04T06:21:59+00:00'
