# Objects as the daemon of commit db429898 left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 2
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-canary
      namespace: held
      uid: 526d20b7-edb8-4504-9353-e8f23a544ef9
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-stable
      namespace: held
      uid: d816b963-6892-4f4c-9439-fabb008a242d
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:host': {}, 'f:subsets': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server
      namespace: held
      uid: 710262ad-db7b-44dd-9186-472ec8feaa8b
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-08T11:05:57.640282Z CanaryHighErrorRate (seen 2027-01-08T11:05:57.640997Z)'}
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 2
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server
      namespace: held
      uid: d5ee0b3d-af85-48c9-bc0f-95f57de320d8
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 2
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-opt-in
      namespace: held
      uid: 2f6b869a-ec80-4c47-8b3c-b7211ebd4860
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
      creationTimestamp: '2027-01-08T11:05:53Z'
      managedFields:
      - {apiVersion: autoscaling/v2, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:maxReplicas': {}, 'f:metrics': {}, 'f:minReplicas': {}, 'f:scaleTargetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: canary
      namespace: held
      uid: 52b4e070-c710-4ebd-ad80-9d406f4e34a9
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
      annotations: {pullback.dev/decided-at: '2027-01-08T11:05:57.643487Z', pullback.dev/received-at: '2027-01-08T11:05:57.640997Z'}
      creationTimestamp: '2027-01-08T11:05:57Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/decided-at': {}, 'f:pullback.dev/received-at': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:alert': {.: {}, 'f:annotations': {.: {}, 'f:summary': {}, 'f:threshold': {}, 'f:value': {}}, 'f:externalURL': {}, 'f:fingerprint': {}, 'f:generatorURL': {}, 'f:labels': {.: {}, 'f:alertname': {}, 'f:canary': {}, 'f:namespace': {}, 'f:severity': {}}, 'f:matchedBy': {}, 'f:startsAt': {}}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:drill': {}, 'f:dryRun': {}, 'f:reason': {}, 'f:requestedBy': {}, 'f:revision': {}, 'f:severity': {}, 'f:trigger': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:57Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:cleanup': {.: {}, 'f:at': {}, 'f:autoscalers': {}, 'f:detail': {}, 'f:scaledDown': {}, 'f:scaledFrom': {}, 'f:state': {}, 'f:templateHash': {}}, 'f:conditions': {}, 'f:decidedAt': {}, 'f:evidence': {.: {}, 'f:configMap': {}, 'f:missing': {}, 'f:pods': {}, 'f:storedAt': {}}, 'f:judgedVersion': {}, 'f:message': {}, 'f:notices': {}, 'f:originals': {}, 'f:phase': {}, 'f:proof': {}, 'f:provedAt': {}, 'f:revision': {}, 'f:secondsToZero': {}, 'f:startedAt': {}, 'f:version': {}, 'f:weights': {}, 'f:zeroedAt': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:58Z'}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 8b2c32a1-e02a-4ffa-9dbb-f3014002581a
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2027-01-08T11:05:57.640282Z'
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
        at: '2027-01-08T11:05:58.361127Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-08T11:05:57Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-08T11:05:58Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 280, VirtualService held/summit-server-opt-in at resourceVersion 281; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-08T11:05:57.643487Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-08T11:05:57.803680Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/summit-server-canary:v4"],"specHash":"8e8d6aeb0c46c9fe"},"contentHash":"8e8d6aeb0c46c9fe/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 280, VirtualService held/summit-server-opt-in at resourceVersion 281; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a
        delivered: [decided]
        deliveredAt: '2027-01-08T11:05:57.945507Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:57.799629Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-08T11:05:58.469324Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:58.469324Z'
        reference: summit-server-d6efc1cea73e0ad5.3ab5915a10b01746
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-08T11:05:58.490912Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:58.425473Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-08T11:05:58.555037Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:57.828122Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/8b2c32a1-e02a-4ffa-9dbb-f3014002581a/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 280, VirtualService held/summit-server-opt-in at resourceVersion 281', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-08T11:05:58.015210Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.029475
      startedAt: '2027-01-08T11:05:57.640997Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 20.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2027-01-08T11:05:57.670472Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:checks': {}, 'f:optInRules': {}, 'f:optInVersion': {}, 'f:phase': {}, 'f:revision': {}, 'f:routeAnnotations': {.: {}, 'f:pullback.dev/canary': {}, 'f:pullback.dev/stable': {}, 'f:pullback.dev/stable-workload': {}, 'f:pullback.dev/workload': {}}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:58Z'}
      name: summit-server-d6efc1cea7
      namespace: held
      uid: e0f08756-07ae-4da7-bd1f-fe7fa138edfb
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-08T11:05:54.636776Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-08T11:05:54.626619Z']
            release: d6efc1cea73e0ad5
            traffic: true
            weight: 20.0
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
      optInVersion: '236'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-08T11:05:53.000000Z'
      timeline:
      - {at: '2027-01-08T11:05:53.665631Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-08T11:05:53.665631Z', count: 1, key: '20', kind: stage, text: 20% of traffic}
      - {at: '2027-01-08T11:05:57.655836Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-08T11:05:57.670245Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-08T11:05:57.689070Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2027-01-08T11:05:57.718530Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      - {at: '2027-01-08T11:05:58.050103Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 280, VirtualService held/summit-server-opt-in at resourceVersion 281; only the routes were read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:05:53.665631Z', stablePods: 2, version: '236', weight: 20.0}
      - {since: '2027-01-08T11:05:57.718530Z', stablePods: 2, version: '281', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-08T11:05:57.803680Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\nstable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\nlogs        not copied (evidence.log_lines); search your log store in namespace held\n            for the pods and containers below; the rollback began at 2027-01-08T11:05:57.640997Z\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version: v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-08T11:05:57.803680Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-08T11:05:57Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:data': {.: {}, 'f:events.txt': {}, 'f:summary.txt': {}, 'f:template.diff': {}}, 'f:immutable': {}, 'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/evidence-at': {}, 'f:pullback.dev/evidence-missing': {}, 'f:pullback.dev/evidence-pods': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/canary': {}}, 'f:ownerReferences': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:57Z'}
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: 8b2c32a1-e02a-4ffa-9dbb-f3014002581a}
      uid: 279415f1-f8a6-4676-a728-fc5b451b91f6
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-canary
      namespace: running
      uid: 4d498230-84c9-438b-a827-b67869d464c9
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-stable
      namespace: running
      uid: 0a9dca23-cf8f-4ea3-8352-c4cc33195892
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:host': {}, 'f:subsets': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server
      namespace: running
      uid: 1d546ca2-08a3-4c57-8517-cc22ef42c90e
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}, 'f:http': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server
      namespace: running
      uid: 73bb2151-2189-4efa-bd0c-2d0488f8915c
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}, 'f:http': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: summit-server-opt-in
      namespace: running
      uid: 42e606f5-e9f5-4465-bf2a-548d2b1158b7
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
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:checks': {}, 'f:optInRules': {}, 'f:optInVersion': {}, 'f:phase': {}, 'f:revision': {}, 'f:routeAnnotations': {.: {}, 'f:pullback.dev/canary': {}, 'f:pullback.dev/stable': {}, 'f:pullback.dev/stable-workload': {}, 'f:pullback.dev/workload': {}}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:54Z'}
      name: summit-server-d6efc1cea7
      namespace: running
      uid: 0e4b8247-77f1-4a72-8779-dd404e3fb340
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-08T11:05:54.719092Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-08T11:05:54.632145Z']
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
      optInVersion: '242'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-08T11:05:53.000000Z'
      timeline:
      - {at: '2027-01-08T11:05:53.683501Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-08T11:05:53.683501Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2027-01-08T11:05:53.683501Z', stablePods: 2, version: '242', weight: 5.0}
- collection: /apis/flagger.app/v1beta1/namespaces/gateway/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-08T11:05:57.673397Z CanaryHighErrorRate (seen 2027-01-08T11:05:57.674261Z)'}
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {}}}, manager: lab, operation: Update, subresource: status, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {'f:failedChecks': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:57Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:paused-by.pullback.dev/a790beef2dcf050a': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:58Z'}
      name: podinfo
      namespace: gateway
      uid: 74d2d993-0543-4aea-b99c-bfd02f66037c
    spec:
      analysis: {interval: 10s, maxWeight: 50, stepWeight: 5, threshold: 5}
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-08T11:05:53Z', lastUpdateTime: '2027-01-08T11:05:53Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 1000000000
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2027-01-08T11:05:53Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: podinfo
      namespace: gateway
      uid: 729c4bda-e6d7-4e2c-b2e3-dc4b62062181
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
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 4
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:http': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:58Z'}
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: a468815b-b9a3-4aa2-9d0c-d2c6a69c85a2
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 2
      managedFields:
      - {apiVersion: gateway.networking.k8s.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: testers
      namespace: gateway
      uid: cd7af4cc-9cc5-4541-a52c-fba64b7d727d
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
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 2
      managedFields:
      - {apiVersion: networking.k8s.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {}}, manager: Python, operation: Update, time: '2027-01-08T11:05:53Z'}
      name: testers
      namespace: gateway
      uid: 7e3d375c-0e8a-4b56-bafd-03470f7e990b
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2027-01-08T11:05:57.675832Z', pullback.dev/received-at: '2027-01-08T11:05:57.674261Z'}
      creationTimestamp: '2027-01-08T11:05:57Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/decided-at': {}, 'f:pullback.dev/received-at': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:alert': {.: {}, 'f:annotations': {.: {}, 'f:summary': {}, 'f:threshold': {}, 'f:value': {}}, 'f:externalURL': {}, 'f:fingerprint': {}, 'f:generatorURL': {}, 'f:labels': {.: {}, 'f:alertname': {}, 'f:canary': {}, 'f:namespace': {}, 'f:severity': {}}, 'f:matchedBy': {}, 'f:startsAt': {}}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:drill': {}, 'f:dryRun': {}, 'f:reason': {}, 'f:requestedBy': {}, 'f:revision': {}, 'f:severity': {}, 'f:trigger': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:57Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:checksum': {}, 'f:cleanup': {.: {}, 'f:at': {}, 'f:autoscalers': {}, 'f:detail': {}, 'f:scaledDown': {}, 'f:scaledFrom': {}, 'f:state': {}, 'f:templateHash': {}}, 'f:conditions': {}, 'f:decidedAt': {}, 'f:driftCorrections': {}, 'f:evidence': {.: {}, 'f:configMap': {}, 'f:missing': {}, 'f:pods': {}, 'f:storedAt': {}}, 'f:judgedVersion': {}, 'f:message': {}, 'f:notices': {}, 'f:originals': {}, 'f:phase': {}, 'f:proof': {}, 'f:provedAt': {}, 'f:revision': {}, 'f:secondsToZero': {}, 'f:startedAt': {}, 'f:version': {}, 'f:weights': {}, 'f:zeroedAt': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:58Z'}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: eeb93ac1-2695-42a2-9d96-0ef4aa44a290
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2027-01-08T11:05:57.673397Z'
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
        at: '2027-01-08T11:05:57.776437Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2027-01-08T11:05:57Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-08T11:05:58Z', message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 285, Ingress gateway/testers at resourceVersion 286, VirtualService gateway/podinfo at resourceVersion 287; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-08T11:05:57.675832Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary" not found']
        pods: 0
        storedAt: '2027-01-08T11:05:57.839859Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/podinfo:v2"],"specHash":"5cb4ee2da037ff27"},"contentHash":"5cb4ee2da037ff27/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 285, Ingress gateway/testers at resourceVersion 286, VirtualService gateway/podinfo at resourceVersion 287; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290
        delivered: [decided]
        deliveredAt: '2027-01-08T11:05:57.956777Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:57.854613Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-08T11:05:58.530645Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:58.530645Z'
        reference: podinfo-7b8cb8dc5d.1f53d428ac322aa4
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-08T11:05:58.564914Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:58.481360Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/eeb93ac1-2695-42a2-9d96-0ef4aa44a290
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2027-01-08T11:05:58.586697Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:05:58.459069Z'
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
      proof: ['routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 285, Ingress gateway/testers at resourceVersion 286, VirtualService gateway/podinfo at resourceVersion 287', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-08T11:05:58.066904Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.056198
      startedAt: '2027-01-08T11:05:57.674261Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2027-01-08T11:05:57.730459Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:05:53Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:53Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:checks': {}, 'f:optInRules': {}, 'f:optInVersion': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:05:58Z'}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 74d2d993-0543-4aea-b99c-bfd02f66037c}
      uid: 64e10cf4-a096-4527-9969-38369d666018
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2027-01-08T11:05:54.636037Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-08T11:05:54.627463Z']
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
      optInVersion: '248'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2027-01-08T11:05:53.000000Z'
      timeline:
      - {at: '2027-01-08T11:05:53.669010Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2027-01-08T11:05:53.669010Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2027-01-08T11:05:57.695210Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-08T11:05:57.724897Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-08T11:05:57.729464Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-08T11:05:57.765822Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2027-01-08T11:05:58.193238Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 285, Ingress gateway/testers at resourceVersion 286, VirtualService gateway/podinfo at resourceVersion 287; only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2027-01-08T11:05:58.322672Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2027-01-08T11:05:58.340135Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo to 30%, and Pullback set it to 0 again'}
      - {at: '2027-01-08T11:05:58.373308Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:05:53.669010Z', version: '248', weight: 10.0}
      - {since: '2027-01-08T11:05:57.724897Z', version: '287', weight: 0.0}
      - {since: '2027-01-08T11:05:58.322672Z', version: '359', weight: 30.0}
      - {since: '2027-01-08T11:05:58.373308Z', version: '363', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-08T11:05:57.839859Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary: could not be read\npods        0, 0 of them below\nlogs        not copied (evidence.log_lines); search your log store in namespace gateway\n            for the pods and containers below; the rollback began at 2027-01-08T11:05:57.674261Z\n\nmissing:\n  deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found\n", template.diff: '# the stable workload does not exist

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
      annotations: {pullback.dev/evidence-at: '2027-01-08T11:05:57.839859Z', pullback.dev/evidence-missing: '["deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found"]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-08T11:05:57Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:data': {.: {}, 'f:events.txt': {}, 'f:summary.txt': {}, 'f:template.diff': {}}, 'f:immutable': {}, 'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/evidence-at': {}, 'f:pullback.dev/evidence-missing': {}, 'f:pullback.dev/evidence-pods': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/canary': {}}, 'f:ownerReferences': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:05:57Z'}
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: eeb93ac1-2695-42a2-9d96-0ef4aa44a290}
      uid: 9588bb04-5828-404f-9188-6f2a1b6f3bd9
recordedAt: '2027-01-08T11:06:10+00:00'
