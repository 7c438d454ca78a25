# Objects as the daemon of commit b532537d left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-canary, namespace: held, uid: cbde8bbd-a17d-4ef1-8376-e4cdf9378d6e}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-stable, namespace: held, uid: 3c1b8342-80e3-4cdb-9f7a-dfe9d4282bac}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server, namespace: held, uid: 540dc993-2ff3-462d-953e-4979b1a27686}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-05T03:45:49.042597Z CanaryHighErrorRate (seen 2027-01-05T03:45:49.043353Z)'}
      creationTimestamp: '2027-01-05T03:45:43Z'
      name: summit-server
      namespace: held
      uid: 6b5f6941-8260-4186-aa28-d2f46ac9d61c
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-opt-in, namespace: held, uid: df828f57-5d0c-4a35-bc0e-5ba761aba4df}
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
      creationTimestamp: '2027-01-05T03:45:43Z'
      name: canary
      namespace: held
      uid: 64263b97-8bda-4d69-acde-eefcb00a7eb3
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
      annotations: {pullback.dev/decided-at: '2027-01-05T03:45:49.044884Z', pullback.dev/received-at: '2027-01-05T03:45:49.043353Z'}
      creationTimestamp: '2027-01-05T03:45:49Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 97f56540-b32c-4343-8862-d2ced7804e17
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2027-01-05T03:45:49.042597Z'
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
        at: '2027-01-05T03:45:49.988407Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-05T03:45:49Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-05T03:45:49Z', message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 281, VirtualService held/summit-server-opt-in at resourceVersion
          282; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-05T03:45:49.044884Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-05T03:45:49.253240Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/summit-server-canary:v4"],"specHash":"8e8d6aeb0c46c9fe"},"contentHash":"8e8d6aeb0c46c9fe/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 281, VirtualService held/summit-server-opt-in at resourceVersion 282; only the routes were read: no
        metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17
        delivered: [decided]
        deliveredAt: '2027-01-05T03:45:49.374192Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:49.250953Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-05T03:45:50.075656Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:50.075656Z'
        reference: summit-server-d6efc1cea73e0ad5.37ba4e2d8779a61a
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-05T03:45:50.102503Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:50.019873Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-05T03:45:50.133878Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:50.044531Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/97f56540-b32c-4343-8862-d2ced7804e17/cleaned-up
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
      proof: ['routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 281, VirtualService held/summit-server-opt-in at resourceVersion 282', 'only the routes were read: no
          metrics show that the requests have stopped']
      provedAt: '2027-01-05T03:45:49.510257Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.044984
      startedAt: '2027-01-05T03:45:49.043353Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2027-01-05T03:45:49.088337Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-05T03:45:44Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 6b5f6941-8260-4186-aa28-d2f46ac9d61c}
      uid: 79818f08-e311-443a-bd46-3fc7e16052dc
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-05T03:45:45.085889Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-05T03:45:45.042599Z']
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
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-05T03:45:43.000000Z'
      timeline:
      - {at: '2027-01-05T03:45:44.103284Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-05T03:45:44.103284Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2027-01-05T03:45:49.062770Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-05T03:45:49.087994Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-05T03:45:49.089043Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2027-01-05T03:45:49.140840Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService held/summit-server, VirtualService
          held/summit-server-opt-in'}
      - {at: '2027-01-05T03:45:49.686547Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s: VirtualService held/summit-server
          at resourceVersion 281, VirtualService held/summit-server-opt-in at resourceVersion 282; only the routes were read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-05T03:45:44.103284Z', stablePods: 2, version: '231', weight: 5.0}
      - {since: '2027-01-05T03:45:49.089043Z', stablePods: 2, version: '282', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires: CanaryHighErrorRate\ncollected \
        \  2027-01-05T03:45:49.253240Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\nstable      summit-server-stable: 0 of 2 pods\
        \ ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n\
        \   labels:\n     app: summit-server\n-    track: stable\n-    version: v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n\
        +  - image: registry.example:5000/summit-server-canary:v4\n     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-05T03:45:49.253240Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-05T03:45:49Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 97f56540-b32c-4343-8862-d2ced7804e17}
      uid: df9a73e8-0dd9-4ba5-a956-5ca04ba7fa00
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-canary, namespace: running, uid: fde661cc-fb1f-4dc5-91c5-1337f1e966d5}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-stable, namespace: running, uid: 6973f4be-2c7d-470e-86c6-13415344fc73}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server, namespace: running, uid: f0abd83c-83ce-4b91-b689-6a2ee2d760ad}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server, namespace: running, uid: 2758b020-b89d-4f84-98ec-481b408fc354}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: summit-server-opt-in, namespace: running, uid: 84ec1102-e2fa-423a-93bb-4ab83b35646f}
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
      creationTimestamp: '2027-01-05T03:45:44Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 2758b020-b89d-4f84-98ec-481b408fc354}
      uid: dedd5884-5a0e-4a96-bb56-d70fa57446de
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-05T03:45:45.175757Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-05T03:45:45.043451Z']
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
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-05T03:45:43.000000Z'
      timeline:
      - {at: '2027-01-05T03:45:44.119055Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-05T03:45:44.119055Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2027-01-05T03:45:44.119055Z', stablePods: 2, version: '236', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: podinfo, namespace: gateway, uid: afbc245b-87ba-4032-9398-3c34a641245a}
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
      creationTimestamp: '2027-01-05T03:45:43Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 4583176b-9aa6-4e25-b4df-0f5280702f45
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: testers, namespace: gateway, uid: 8ca3ca8a-025d-4eb4-a34b-c9a1c20c5f24}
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
    metadata: {creationTimestamp: '2027-01-05T03:45:43Z', name: testers, namespace: gateway, uid: 8a2a1e34-9af1-4082-8331-c9d47b01d5af}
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
      annotations: {paused-by.pullback.dev/bbbbbbbbbbbbbbbb: '* 2027-01-05T03:45:49.097493Z CanaryHighErrorRate (seen 2027-01-05T03:45:49.103994Z)'}
      creationTimestamp: '2027-01-05T03:45:43Z'
      name: podinfo
      namespace: gateway
      uid: 5517cb02-15a9-46b1-96d0-6eef99478b83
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
      annotations: {pullback.dev/decided-at: '2027-01-05T03:45:49.107442Z', pullback.dev/received-at: '2027-01-05T03:45:49.103994Z'}
      creationTimestamp: '2027-01-05T03:45:49Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 6ed20b82-539e-4102-8f64-c0f6386ebe98
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: bbbbbbbbbbbbbbbb
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2027-01-05T03:45:49.097493Z'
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
        at: '2027-01-05T03:45:49.221126Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2027-01-05T03:45:49Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-05T03:45:49Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService
          gateway/podinfo at resourceVersion 289; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-05T03:45:49.107442Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary" not found']
        pods: 0
        storedAt: '2027-01-05T03:45:49.287827Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/podinfo:v2"],"specHash":"5cb4ee2da037ff27"},"contentHash":"5cb4ee2da037ff27/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService gateway/podinfo at resourceVersion 289;
        only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98
        delivered: [decided]
        deliveredAt: '2027-01-05T03:45:49.395590Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:49.299725Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-05T03:45:51.280211Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:51.280211Z'
        reference: podinfo-7b8cb8dc5d.514e2ebb9947ddf9
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-05T03:45:51.297018Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:51.257860Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/6ed20b82-539e-4102-8f64-c0f6386ebe98
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2027-01-05T03:45:51.342651Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-05T03:45:51.242037Z'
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 287, Ingress gateway/testers at resourceVersion 288, VirtualService gateway/podinfo at resourceVersion 289',
        'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-05T03:45:49.588558Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.081694
      startedAt: '2027-01-05T03:45:49.103994Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2027-01-05T03:45:49.185688Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-05T03:45:44Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 5517cb02-15a9-46b1-96d0-6eef99478b83}
      uid: 2faada65-2b0f-4d97-8cee-1df98a183a0c
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2027-01-05T03:45:45.085183Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-05T03:45:45.039993Z']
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
      - {at: '2027-01-05T03:45:44.077583Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2027-01-05T03:45:44.077583Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2027-01-05T03:45:49.152668Z', count: 1, key: bbbbbbbbbbbbbbbb True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-05T03:45:49.185109Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-05T03:45:49.186413Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-05T03:45:49.219636Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService
          gateway/podinfo'}
      - {at: '2027-01-05T03:45:49.744892Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion
          287, Ingress gateway/testers at resourceVersion 288, VirtualService gateway/podinfo at resourceVersion 289; only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2027-01-05T03:45:51.231875Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo to 30%, and Pullback set it to 0 again'}
      weight: 0.0
      weights:
      - {since: '2027-01-05T03:45:44.077583Z', version: '243', weight: 10.0}
      - {since: '2027-01-05T03:45:49.186413Z', version: '289', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-05T03:45:49.287827Z\n\
        canary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary: could not be read\npods        0, 0 of them below\n\nmissing:\n  deployment\
        \ podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found\n", template.diff: '# the stable
        workload does not exist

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
      annotations: {pullback.dev/evidence-at: '2027-01-05T03:45:49.287827Z', pullback.dev/evidence-missing: '["deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary:
          HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found"]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-05T03:45:49Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: 6ed20b82-539e-4102-8f64-c0f6386ebe98}
      uid: 464ca554-d050-4d7b-ab6e-ae2addd8c448
recordedAt: '2027-01-05T03:46:03+00:00'
