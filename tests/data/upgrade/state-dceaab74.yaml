# Objects as the daemon of commit dceaab74 left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-canary, namespace: held, uid: 470f9984-d569-4fca-be09-75a97ffca15d}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-stable, namespace: held, uid: 190dd6a6-4887-449a-a965-24b7366f56ec}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server, namespace: held, uid: d6e21a55-286e-470e-b504-0dabf6d2960c}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-31T04:28:38.647495Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-31T04:28:32Z'
      name: summit-server
      namespace: held
      uid: 9238cc51-a345-4299-b93e-6d5b266f0101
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-opt-in, namespace: held, uid: 980cf677-a7a7-4d0d-8e73-fa023e10703e}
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
      creationTimestamp: '2026-12-31T04:28:32Z'
      name: canary
      namespace: held
      uid: 60caae54-acda-482e-b2db-fa70c3d2b545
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
      annotations: {pullback.dev/decided-at: '2026-12-31T04:28:38.658325Z', pullback.dev/received-at: '2026-12-31T04:28:38.648243Z'}
      creationTimestamp: '2026-12-31T04:28:38Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 5e983887-7854-40c8-8360-58d01357afec
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2026-12-31T04:28:38.647495Z'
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
        at: '2026-12-31T04:28:41.416702Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-31T04:28:38Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-31T04:28:40Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 282, VirtualService
          held/summit-server-opt-in at resourceVersion 283; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2026-12-31T04:28:38.658325Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-31T04:28:39.047889Z'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion
        283; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec
        delivered: [decided]
        deliveredAt: '2026-12-31T04:28:39.515035Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:39.050706Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-31T04:28:41.589225Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:41.589225Z'
        reference: summit-server-d6efc1cea73e0ad5.ed9447f38f53e750
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-31T04:28:41.645608Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:41.462984Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-31T04:28:41.713340Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:41.514645Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/5e983887-7854-40c8-8360-58d01357afec/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion
          283', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-31T04:28:39.124487Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.050536
      startedAt: '2026-12-31T04:28:38.648243Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-31T04:28:38.698779Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-31T04:28:33Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 9238cc51-a345-4299-b93e-6d5b266f0101}
      uid: 0e649f86-b01d-4d83-bbc6-7ba955f5d5c1
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:28:34.702746Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2026-12-31T04:28:34.641482Z']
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
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-31T04:28:32.000000Z'
      timeline:
      - {at: '2026-12-31T04:28:33.740150Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-31T04:28:33.740150Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-31T04:28:38.685060Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-31T04:28:38.698565Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-31T04:28:38.708673Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2026-12-31T04:28:38.772234Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-31T04:28:40.585996Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.2 s: VirtualService held/summit-server at resourceVersion 282, VirtualService held/summit-server-opt-in at resourceVersion 283; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2026-12-31T04:28:33.740150Z', stablePods: 2, version: '231', weight: 5.0}
      - {since: '2026-12-31T04:28:38.708673Z', stablePods: 2, version: '283', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires:\
        \ CanaryHighErrorRate\ncollected   2026-12-31T04:28:39.047889Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\n\
        stable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\n\nnothing\
        \ is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version:\
        \ v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n\
        \     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-31T04:28:39.047889Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2026-12-31T04:28:39Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 5e983887-7854-40c8-8360-58d01357afec}
      uid: 81878c66-1a89-40c6-8972-99b539885d47
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-canary, namespace: running, uid: 9571d3c1-5078-4a57-a224-60ecec20da65}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-stable, namespace: running, uid: 4a261698-39a7-437c-9791-1bae9662741b}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server, namespace: running, uid: 4a5ae1cf-94a8-4914-aea3-9bbbad5858a2}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server, namespace: running, uid: e1f6e442-7fad-4e19-8401-6f8fb0d2a271}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: summit-server-opt-in, namespace: running, uid: ffcb0c3e-de9c-43b4-af14-038560ed0e88}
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
      creationTimestamp: '2026-12-31T04:28:33Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: e1f6e442-7fad-4e19-8401-6f8fb0d2a271}
      uid: 18ff7014-f79e-4ca5-9f5a-5cf886543dd6
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:28:34.848739Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2026-12-31T04:28:34.642088Z']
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
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-31T04:28:32.000000Z'
      timeline:
      - {at: '2026-12-31T04:28:33.740876Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-31T04:28:33.740876Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2026-12-31T04:28:33.740876Z', stablePods: 2, version: '236', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: podinfo, namespace: gateway, uid: 03de1b4a-d1be-460e-acde-6fa6655fd3ce}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: podinfo-primary, namespace: gateway, uid: 82bdc30a-2b7f-413e-aa44-71351cf88a25}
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
      creationTimestamp: '2026-12-31T04:28:32Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 3f4caef1-a40e-4dad-9c0e-8b1dbeacee30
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: testers, namespace: gateway, uid: 382502a8-5ada-4c8c-a994-9425b3b5f280}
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
    metadata: {creationTimestamp: '2026-12-31T04:28:32Z', name: testers, namespace: gateway, uid: 59a04588-52eb-40f5-8230-ee31e83fbcf9}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-31T04:28:38.833918Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-31T04:28:32Z'
      name: podinfo
      namespace: gateway
      uid: e03fb453-b3e5-4d8c-9078-cb8dda2904ab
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
      annotations: {pullback.dev/decided-at: '2026-12-31T04:28:38.848459Z', pullback.dev/received-at: '2026-12-31T04:28:38.842849Z'}
      creationTimestamp: '2026-12-31T04:28:38Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 1bc7795d-250a-4366-8ee3-f1d222e35564
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2026-12-31T04:28:38.833918Z'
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
        at: '2026-12-31T04:28:39.075068Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-31T04:28:38Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-31T04:28:40Z', message: 'routes read back at 0 for 0.4 s: HTTPRoute gateway/testers at resourceVersion 292, Ingress gateway/testers
          at resourceVersion 293, VirtualService gateway/podinfo at resourceVersion 294; only the routes were read: no metrics show that the requests have stopped',
        reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-31T04:28:38.848459Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-31T04:28:39.211764Z'
      message: 'routes read back at 0 for 0.4 s: HTTPRoute gateway/testers at resourceVersion 292, Ingress gateway/testers at resourceVersion 293, VirtualService
        gateway/podinfo at resourceVersion 294; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564
        delivered: [decided]
        deliveredAt: '2026-12-31T04:28:39.796136Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:39.340747Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-31T04:28:45.314111Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:45.314111Z'
        reference: podinfo-7b8cb8dc5d.020a6db76b370fc5
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-31T04:28:45.398792Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:45.215848Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/1bc7795d-250a-4366-8ee3-f1d222e35564
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-31T04:28:45.472764Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:45.140208Z'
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
      proof: ['routes read back at 0 for 0.4 s: HTTPRoute gateway/testers at resourceVersion 292, Ingress gateway/testers at resourceVersion 293, VirtualService gateway/podinfo
          at resourceVersion 294', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-31T04:28:39.572445Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.13688
      startedAt: '2026-12-31T04:28:38.842849Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-31T04:28:38.979729Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-31T04:28:33Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: e03fb453-b3e5-4d8c-9078-cb8dda2904ab}
      uid: 640bb379-8168-4915-aaae-269013ee6337
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:28:34.702255Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2026-12-31T04:28:34.640574Z']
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
      optInVersion: '244'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-31T04:28:33.702639Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-31T04:28:33.702639Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-31T04:28:38.796418Z', count: 1, key: a790beef2dcf050a True alert-pauses, kind: alert, text: 'CanaryHighErrorRate fires: the weight does not
          rise (alert-pauses)'}
      - {at: '2026-12-31T04:28:38.933372Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-31T04:28:38.965847Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-31T04:28:38.980602Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-31T04:28:39.072816Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-31T04:28:40.929368Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.4 s:
          HTTPRoute gateway/testers at resourceVersion 292, Ingress gateway/testers at resourceVersion 293, VirtualService gateway/podinfo at resourceVersion 294;
          only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2026-12-31T04:28:45.026498Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2026-12-31T04:28:45.054032Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      - {at: '2026-12-31T04:28:45.091277Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-31T04:28:33.702639Z', stablePods: 2, version: '244', weight: 10.0}
      - {since: '2026-12-31T04:28:38.980602Z', stablePods: 2, version: '294', weight: 0.0}
      - {since: '2026-12-31T04:28:45.026498Z', stablePods: 2, version: '412', weight: 30.0}
      - {since: '2026-12-31T04:28:45.091277Z', stablePods: 2, version: '413', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\n\
        collected   2026-12-31T04:28:39.211764Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary:\
        \ 0 of 2 pods ready\n            app: registry.example:5000/podinfo-primary:v1\npods        0, 0 of them below\n\nnothing is missing\n", template.diff: "---\
        \ stable\n+++ canary\n@@ -1,10 +1,10 @@\n metadata:\n   labels:\n-    app: podinfo-primary\n-    version: v1\n+    app: podinfo\n+    version: v2\n spec:\n\
        \   containers:\n-  - image: registry.example:5000/podinfo-primary:v1\n+  - image: registry.example:5000/podinfo:v2\n     name: app\n     resources: {}\n\
        \   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2026-12-31T04:28:39.211764Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2026-12-31T04:28:39Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: 1bc7795d-250a-4366-8ee3-f1d222e35564}
      uid: 1278fc34-5b10-4eed-9a83-e461b4d55d88
recordedAt: '2026-12-31T04:28:57.251755+00:00'
