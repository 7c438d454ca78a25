# Objects as the daemon of commit 232b233d left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 2
      managedFields:
      - apiVersion: apps/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:progressDeadlineSeconds: {}
            f:revisionHistoryLimit: {}
            f:selector:
              .: {}
              f:matchLabels:
                .: {}
                f:app: {}
                f:track: {}
            f:strategy:
              .: {}
              f:rollingUpdate:
                .: {}
                f:maxSurge: {}
                f:maxUnavailable: {}
              f:type: {}
            f:template:
              .: {}
              f:metadata:
                .: {}
                f:labels:
                  .: {}
                  f:app: {}
                  f:track: {}
                  f:version: {}
              f:spec:
                .: {}
                f:containers: {}
                f:restartPolicy: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-canary
      namespace: held
      uid: 0defe5d4-dd2e-45a5-b7a1-304ffa3603a9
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: apps/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:progressDeadlineSeconds: {}
            f:replicas: {}
            f:revisionHistoryLimit: {}
            f:selector:
              .: {}
              f:matchLabels:
                .: {}
                f:app: {}
                f:track: {}
            f:strategy:
              .: {}
              f:rollingUpdate:
                .: {}
                f:maxSurge: {}
                f:maxUnavailable: {}
              f:type: {}
            f:template:
              .: {}
              f:metadata:
                .: {}
                f:labels:
                  .: {}
                  f:app: {}
                  f:track: {}
                  f:version: {}
              f:spec:
                .: {}
                f:containers: {}
                f:restartPolicy: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-stable
      namespace: held
      uid: 0c9b8928-f90b-4283-abe9-571df2a43db0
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:host: {}
            f:subsets: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server
      namespace: held
      uid: 7283f505-a3b3-4952-acfa-d7e24e2172ae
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-09T18:19:33.541926Z CanaryHighErrorRate (seen 2027-01-09T18:19:33.543000Z)'}
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 2
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:hosts: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server
      namespace: held
      uid: 1b82bc87-1ace-4f96-ab70-d7a31e7dfcef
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 2
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:hosts: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-opt-in
      namespace: held
      uid: 4a9005d4-63bb-4707-afd1-685ce6016485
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
      annotations: {borrowed.pullback.dev/scale-up: '{"object": "held/canary", "original": null, "value": "Disabled", "owners": [], "wasStated": false}'}
      creationTimestamp: '2027-01-09T18:19:29Z'
      managedFields:
      - apiVersion: autoscaling/v2
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:maxReplicas: {}
            f:metrics: {}
            f:minReplicas: {}
            f:scaleTargetRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: canary
      namespace: held
      uid: 8ed89a69-cc7c-4441-818a-e74417d4f699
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
      annotations: {pullback.dev/decided-at: '2027-01-09T18:19:33.547967Z', pullback.dev/received-at: '2027-01-09T18:19:33.543000Z'}
      creationTimestamp: '2027-01-09T18:19:33Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:annotations:
              .: {}
              f:pullback.dev/decided-at: {}
              f:pullback.dev/received-at: {}
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
          f:spec:
            .: {}
            f:alert:
              .: {}
              f:annotations:
                .: {}
                f:summary: {}
                f:threshold: {}
                f:value: {}
              f:externalURL: {}
              f:fingerprint: {}
              f:generatorURL: {}
              f:labels:
                .: {}
                f:alertname: {}
                f:canary: {}
                f:namespace: {}
                f:severity: {}
              f:matchedBy: {}
              f:startsAt: {}
            f:canaryRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
            f:drill: {}
            f:dryRun: {}
            f:grounds:
              .: {}
              f:code: {}
              f:text: {}
            f:reason: {}
            f:requestedBy: {}
            f:revision: {}
            f:severity: {}
            f:trigger: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:33Z'
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:cleanup:
              .: {}
              f:at: {}
              f:autoscalers: {}
              f:detail: {}
              f:scaledDown: {}
              f:scaledFrom: {}
              f:state: {}
              f:templateHash: {}
            f:conditions: {}
            f:decidedAt: {}
            f:evidence:
              .: {}
              f:configMap: {}
              f:missing: {}
              f:pods: {}
              f:storedAt: {}
            f:judgedVersion: {}
            f:message: {}
            f:notices: {}
            f:originals: {}
            f:phase: {}
            f:proof: {}
            f:provedAt: {}
            f:revision: {}
            f:secondsToZero: {}
            f:service: {}
            f:startedAt: {}
            f:version: {}
            f:weights: {}
            f:zeroedAt: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:34Z'
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: b923fee0-0acf-4997-b5b3-e6fdea4a6a36
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2027-01-09T18:19:33.541926Z'
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      drill: false
      dryRun: false
      grounds: {code: alert-fires, text: CanaryHighErrorRate}
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: d6efc1cea73e0ad5
      severity: P1
      trigger: Alert
    status:
      cleanup:
        at: '2027-01-09T18:19:34.488159Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2027-01-09T18:19:33Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-09T18:19:33Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 277, VirtualService held/summit-server-opt-in at resourceVersion 278; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-09T18:19:33.547967Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-09T18:19:33.745257Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/summit-server-canary:v4"],"specHash":"8e8d6aeb0c46c9fe"},"contentHash":"8e8d6aeb0c46c9fe/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 277, VirtualService held/summit-server-opt-in at resourceVersion 278; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36
        delivered: [decided]
        deliveredAt: '2027-01-09T18:19:33.905962Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:33.737909Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-09T18:19:34.564153Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:34.513938Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-09T18:19:34.578415Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:34.578415Z'
        reference: summit-server-d6efc1cea73e0ad5.ec248662cb3dafd6
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2027-01-09T18:19:34.599205Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:34.545928Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/b923fee0-0acf-4997-b5b3-e6fdea4a6a36/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 277, VirtualService held/summit-server-opt-in at resourceVersion 278', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-09T18:19:33.959746Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.034083
      service: summit-server
      startedAt: '2027-01-09T18:19:33.543000Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 20.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2027-01-09T18:19:33.577083Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
          f:spec:
            .: {}
            f:canaryRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
            f:images: {}
            f:templateHash: {}
            f:version: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:29Z'
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:attempt: {}
            f:checks: {}
            f:optInRules: {}
            f:optInVersion: {}
            f:phase: {}
            f:revision: {}
            f:routeAnnotations:
              .: {}
              f:pullback.dev/canary: {}
              f:pullback.dev/stable: {}
              f:pullback.dev/stable-workload: {}
              f:pullback.dev/workload: {}
            f:stableContentHash: {}
            f:stableTemplateHash: {}
            f:startedAt: {}
            f:timeline: {}
            f:weight: {}
            f:weights: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:34Z'
      name: summit-server-d6efc1cea7
      namespace: held
      uid: 214878d0-cc2b-4f5d-8c61-6d90b9337ec6
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-09T18:19:30.545163Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-09T18:19:30.536058Z']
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
      optInVersion: '232'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-09T18:19:29.000000Z'
      timeline:
      - {at: '2027-01-09T18:19:29.571785Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-09T18:19:29.571785Z', count: 1, key: '20', kind: stage, text: 20% of traffic}
      - {at: '2027-01-09T18:19:33.558589Z', count: 1, firing: true, key: a790beef2dcf050a True alert-fires, kind: alert, subject: CanaryHighErrorRate, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-09T18:19:33.576802Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-09T18:19:33.588503Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      - {at: '2027-01-09T18:19:33.601922Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2027-01-09T18:19:34.168313Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 277, VirtualService held/summit-server-opt-in at resourceVersion 278; only the routes were read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-09T18:19:29.571785Z', stablePods: 2, version: '232', weight: 20.0}
      - {since: '2027-01-09T18:19:33.588503Z', stablePods: 2, version: '278', weight: 0.0}
- collection: /api/v1/namespaces/held/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      held/summit-server (AtZero)\nrevision    d6efc1cea73e0ad5\nrollback    held/summit-server-d6efc1cea73e0ad5\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-09T18:19:33.745257Z\ncanary      summit-server-canary: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-canary:v4\nstable      summit-server-stable: 0 of 2 pods ready\n            app: registry.example:5000/summit-server-stable:v3\npods        0, 0 of them below\nlogs        not copied (evidence.log_lines); search your log store in namespace held\n            for the pods and containers below; the rollback began at 2027-01-09T18:19:33.543000Z\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,11 +1,11 @@\n metadata:\n   labels:\n     app: summit-server\n-    track: stable\n-    version: v3\n+    track: canary\n+    version: v4\n spec:\n   containers:\n-  - image: registry.example:5000/summit-server-stable:v3\n+  - image: registry.example:5000/summit-server-canary:v4\n     name: app\n     resources: {}\n   restartPolicy: Always\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-09T18:19:33.745257Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-09T18:19:33Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: summit-server}
      managedFields:
      - apiVersion: v1
        fieldsType: FieldsV1
        fieldsV1:
          f:data:
            .: {}
            f:events.txt: {}
            f:summary.txt: {}
            f:template.diff: {}
          f:immutable: {}
          f:metadata:
            f:annotations:
              .: {}
              f:pullback.dev/evidence-at: {}
              f:pullback.dev/evidence-missing: {}
              f:pullback.dev/evidence-pods: {}
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
              f:pullback.dev/canary: {}
            f:ownerReferences: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:33Z'
      name: summit-server-d6efc1cea73e0ad5-evidence
      namespace: held
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: summit-server-d6efc1cea73e0ad5, uid: b923fee0-0acf-4997-b5b3-e6fdea4a6a36}
      uid: 93f8eb74-b0fe-4396-a39d-64c44a520a4b
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: apps/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:progressDeadlineSeconds: {}
            f:replicas: {}
            f:revisionHistoryLimit: {}
            f:selector:
              .: {}
              f:matchLabels:
                .: {}
                f:app: {}
                f:track: {}
            f:strategy:
              .: {}
              f:rollingUpdate:
                .: {}
                f:maxSurge: {}
                f:maxUnavailable: {}
              f:type: {}
            f:template:
              .: {}
              f:metadata:
                .: {}
                f:labels:
                  .: {}
                  f:app: {}
                  f:track: {}
                  f:version: {}
              f:spec:
                .: {}
                f:containers: {}
                f:restartPolicy: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-canary
      namespace: running
      uid: ed14dd22-aaf7-4b2c-84be-47c0c2ef1e90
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: apps/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:progressDeadlineSeconds: {}
            f:replicas: {}
            f:revisionHistoryLimit: {}
            f:selector:
              .: {}
              f:matchLabels:
                .: {}
                f:app: {}
                f:track: {}
            f:strategy:
              .: {}
              f:rollingUpdate:
                .: {}
                f:maxSurge: {}
                f:maxUnavailable: {}
              f:type: {}
            f:template:
              .: {}
              f:metadata:
                .: {}
                f:labels:
                  .: {}
                  f:app: {}
                  f:track: {}
                  f:version: {}
              f:spec:
                .: {}
                f:containers: {}
                f:restartPolicy: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-stable
      namespace: running
      uid: 3f6f8126-596b-4dcb-b6ea-ecf74eedb9c7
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:host: {}
            f:subsets: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server
      namespace: running
      uid: 1bda06eb-4186-4d80-8801-116f53b589d5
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:hosts: {}
            f:http: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server
      namespace: running
      uid: f910d5f8-9a9f-4188-b07d-2017f7a9135e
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:hosts: {}
            f:http: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: summit-server-opt-in
      namespace: running
      uid: f964cc99-83be-4910-9147-f418de5bb876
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
          f:spec:
            .: {}
            f:canaryRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
            f:images: {}
            f:templateHash: {}
            f:version: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:29Z'
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:attempt: {}
            f:checks: {}
            f:optInRules: {}
            f:optInVersion: {}
            f:phase: {}
            f:revision: {}
            f:routeAnnotations:
              .: {}
              f:pullback.dev/canary: {}
              f:pullback.dev/stable: {}
              f:pullback.dev/stable-workload: {}
              f:pullback.dev/workload: {}
            f:stableContentHash: {}
            f:stableTemplateHash: {}
            f:startedAt: {}
            f:timeline: {}
            f:weight: {}
            f:weights: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:30Z'
      name: summit-server-d6efc1cea7
      namespace: running
      uid: a46e3ef9-cadc-410d-a617-b13e33136fb8
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2027-01-09T18:19:30.624599Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-09T18:19:30.538240Z']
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
      optInVersion: '238'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-09T18:19:29.000000Z'
      timeline:
      - {at: '2027-01-09T18:19:29.575330Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-09T18:19:29.575330Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2027-01-09T18:19:29.575330Z', stablePods: 2, version: '238', weight: 5.0}
- collection: /apis/flagger.app/v1beta1/namespaces/gateway/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-09T18:19:33.579737Z CanaryHighErrorRate (seen 2027-01-09T18:19:33.581031Z)'}
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: flagger.app/v1beta1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:analysis:
              .: {}
              f:interval: {}
              f:maxWeight: {}
              f:stepWeight: {}
              f:threshold: {}
            f:provider: {}
            f:service:
              .: {}
              f:name: {}
              f:port: {}
              f:targetPort: {}
            f:targetRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      - apiVersion: flagger.app/v1beta1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:canaryWeight: {}
            f:conditions: {}
            f:iterations: {}
            f:lastAppliedSpec: {}
            f:lastPromotedSpec: {}
            f:lastTransitionTime: {}
            f:phase: {}
            f:trackedConfigs: {}
        manager: Python
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:29Z'
      - apiVersion: flagger.app/v1beta1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            f:failedChecks: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:33Z'
      - apiVersion: flagger.app/v1beta1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:annotations:
              .: {}
              f:paused-by.pullback.dev/a790beef2dcf050a: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:34Z'
      name: podinfo
      namespace: gateway
      uid: 7b04b0ee-d896-4de7-b518-a6eeeb11e0df
    spec:
      analysis: {interval: 10s, maxWeight: 50, stepWeight: 5, threshold: 5}
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-09T18:19:29Z', lastUpdateTime: '2027-01-09T18:19:29Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 1000000000
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2027-01-09T18:19:29Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      managedFields:
      - apiVersion: apps/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            .: {}
            f:progressDeadlineSeconds: {}
            f:replicas: {}
            f:revisionHistoryLimit: {}
            f:selector:
              .: {}
              f:matchLabels:
                .: {}
                f:app: {}
            f:strategy:
              .: {}
              f:rollingUpdate:
                .: {}
                f:maxSurge: {}
                f:maxUnavailable: {}
              f:type: {}
            f:template:
              .: {}
              f:metadata:
                .: {}
                f:labels:
                  .: {}
                  f:app: {}
                  f:version: {}
              f:spec:
                .: {}
                f:containers: {}
                f:restartPolicy: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: podinfo
      namespace: gateway
      uid: 3c82dac4-7e43-4283-8e5d-4f27bb4b82c3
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 4
      managedFields:
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:ownerReferences: {}
          f:spec:
            .: {}
            f:gateways: {}
            f:hosts: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      - apiVersion: networking.istio.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec:
            f:http: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:35Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: e47d6ac8-2b47-471e-9433-506fedc4cf55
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 2
      managedFields:
      - apiVersion: gateway.networking.k8s.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: testers
      namespace: gateway
      uid: f33da2ed-457c-41c4-a1aa-c8605acf1e1c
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
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 2
      managedFields:
      - apiVersion: networking.k8s.io/v1
        fieldsType: FieldsV1
        fieldsV1:
          f:spec: {}
        manager: Python
        operation: Update
        time: '2027-01-09T18:19:29Z'
      name: testers
      namespace: gateway
      uid: f4944721-5148-4186-aaa0-d28dcde7a23c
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
      annotations: {pullback.dev/analysis: '2027-01-09T18:19:29Z', pullback.dev/decided-at: '2027-01-09T18:19:33.584310Z', pullback.dev/received-at: '2027-01-09T18:19:33.581031Z'}
      creationTimestamp: '2027-01-09T18:19:33Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:annotations:
              .: {}
              f:pullback.dev/analysis: {}
              f:pullback.dev/decided-at: {}
              f:pullback.dev/received-at: {}
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
          f:spec:
            .: {}
            f:alert:
              .: {}
              f:annotations:
                .: {}
                f:summary: {}
                f:threshold: {}
                f:value: {}
              f:externalURL: {}
              f:fingerprint: {}
              f:generatorURL: {}
              f:labels:
                .: {}
                f:alertname: {}
                f:canary: {}
                f:namespace: {}
                f:severity: {}
              f:matchedBy: {}
              f:startsAt: {}
            f:canaryRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
            f:drill: {}
            f:dryRun: {}
            f:grounds:
              .: {}
              f:code: {}
              f:text: {}
            f:reason: {}
            f:requestedBy: {}
            f:revision: {}
            f:severity: {}
            f:trigger: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:33Z'
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:checksum: {}
            f:cleanup:
              .: {}
              f:at: {}
              f:autoscalers: {}
              f:detail: {}
              f:scaledDown: {}
              f:scaledFrom: {}
              f:state: {}
              f:templateHash: {}
            f:conditions: {}
            f:decidedAt: {}
            f:driftCorrections: {}
            f:evidence:
              .: {}
              f:configMap: {}
              f:missing: {}
              f:pods: {}
              f:storedAt: {}
            f:judgedVersion: {}
            f:message: {}
            f:notices: {}
            f:originals: {}
            f:phase: {}
            f:proof: {}
            f:provedAt: {}
            f:revision: {}
            f:secondsToZero: {}
            f:startedAt: {}
            f:version: {}
            f:weights: {}
            f:zeroedAt: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:35Z'
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: e28d6ae3-67b2-4523-adfd-56577a863fca
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2027-01-09T18:19:33.579737Z'
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      drill: false
      dryRun: false
      grounds: {code: alert-fires, text: CanaryHighErrorRate}
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: 7b8cb8dc5d
      severity: P1
      trigger: Alert
    status:
      checksum: 56bc8d7c66
      cleanup:
        at: '2027-01-09T18:19:33.712875Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2027-01-09T18:19:33Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-09T18:19:34Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 281, Ingress gateway/testers at resourceVersion 282, VirtualService gateway/podinfo at resourceVersion 283; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-09T18:19:33.584310Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary" not found']
        pods: 0
        storedAt: '2027-01-09T18:19:33.758574Z'
      judgedVersion: '{"version":{"images":["registry.example:5000/podinfo:v2"],"specHash":"5cb4ee2da037ff27"},"contentHash":"5cb4ee2da037ff27/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 281, Ingress gateway/testers at resourceVersion 282, VirtualService gateway/podinfo at resourceVersion 283; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca
        delivered: [decided]
        deliveredAt: '2027-01-09T18:19:33.910895Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:33.796456Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-09T18:19:35.754555Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:35.754555Z'
        reference: podinfo-7b8cb8dc5d.4b6e14b46dedcb3b
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2027-01-09T18:19:35.790922Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:35.729934Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/e28d6ae3-67b2-4523-adfd-56577a863fca
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2027-01-09T18:19:35.802381Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-09T18:19:35.717009Z'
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 281, Ingress gateway/testers at resourceVersion 282, VirtualService gateway/podinfo at resourceVersion 283', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-09T18:19:34.065749Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.068123
      startedAt: '2027-01-09T18:19:33.581031Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2027-01-09T18:19:33.649154Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-09T18:19:29Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:metadata:
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
              f:pullback.dev/record-of: {}
            f:ownerReferences: {}
          f:spec:
            .: {}
            f:canaryRef:
              .: {}
              f:apiVersion: {}
              f:kind: {}
              f:name: {}
            f:images: {}
            f:templateHash: {}
            f:version: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:29Z'
      - apiVersion: pullback.dev/v1alpha1
        fieldsType: FieldsV1
        fieldsV1:
          f:status:
            .: {}
            f:attempt: {}
            f:checks: {}
            f:optInRules: {}
            f:optInVersion: {}
            f:phase: {}
            f:revision: {}
            f:stableTemplateHash: {}
            f:startedAt: {}
            f:timeline: {}
            f:weight: {}
            f:weights: {}
        manager: pullback
        operation: Update
        subresource: status
        time: '2027-01-09T18:19:35Z'
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 7b04b0ee-d896-4de7-b518-a6eeeb11e0df}
      uid: 51a8f87e-2bda-4769-855b-23514634a10d
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2027-01-09T18:19:30.544194Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-09T18:19:30.537066Z']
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
      startedAt: '2027-01-09T18:19:29.000000Z'
      timeline:
      - {at: '2027-01-09T18:19:29.574083Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2027-01-09T18:19:29.574083Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2027-01-09T18:19:33.608038Z', count: 1, firing: true, key: a790beef2dcf050a True alert-fires, kind: alert, subject: CanaryHighErrorRate, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-09T18:19:33.635783Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-09T18:19:33.648341Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-09T18:19:33.704100Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2027-01-09T18:19:34.242528Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 281, Ingress gateway/testers at resourceVersion 282, VirtualService gateway/podinfo at resourceVersion 283; only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2027-01-09T18:19:35.697087Z', count: 1, key: '30', kind: stage, text: 0% -> 30% of traffic}
      - {at: '2027-01-09T18:19:35.700607Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo to 30%, and Pullback set it to 0 again'}
      - {at: '2027-01-09T18:19:35.708825Z', count: 1, key: '0', kind: stage, text: 30% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2027-01-09T18:19:29.574083Z', version: '244', weight: 10.0}
      - {since: '2027-01-09T18:19:33.635783Z', version: '283', weight: 0.0}
      - {since: '2027-01-09T18:19:35.697087Z', version: '385', weight: 30.0}
      - {since: '2027-01-09T18:19:35.708825Z', version: '386', weight: 0.0}
- collection: /api/v1/namespaces/gateway/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      gateway/podinfo (Progressing)\nrevision    7b8cb8dc5d\nrollback    gateway/podinfo-7b8cb8dc5d\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-09T18:19:33.758574Z\ncanary      podinfo: 0 of 2 pods ready\n            app: registry.example:5000/podinfo:v2\nstable      podinfo-primary: could not be read\npods        0, 0 of them below\nlogs        not copied (evidence.log_lines); search your log store in namespace gateway\n            for the pods and containers below; the rollback began at 2027-01-09T18:19:33.581031Z\n\nmissing:\n  deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found\n", template.diff: '# the stable workload does not exist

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
      annotations: {pullback.dev/evidence-at: '2027-01-09T18:19:33.758574Z', pullback.dev/evidence-missing: '["deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps \"podinfo-primary\" not found"]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-09T18:19:33Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      managedFields:
      - apiVersion: v1
        fieldsType: FieldsV1
        fieldsV1:
          f:data:
            .: {}
            f:events.txt: {}
            f:summary.txt: {}
            f:template.diff: {}
          f:immutable: {}
          f:metadata:
            f:annotations:
              .: {}
              f:pullback.dev/evidence-at: {}
              f:pullback.dev/evidence-missing: {}
              f:pullback.dev/evidence-pods: {}
            f:labels:
              .: {}
              f:app.kubernetes.io/managed-by: {}
              f:pullback.dev/canary: {}
            f:ownerReferences: {}
        manager: pullback
        operation: Update
        time: '2027-01-09T18:19:33Z'
      name: podinfo-7b8cb8dc5d-evidence
      namespace: gateway
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-7b8cb8dc5d, uid: e28d6ae3-67b2-4523-adfd-56577a863fca}
      uid: c6b50d03-dce2-4bba-a115-ae7bed92926a
recordedAt: '2027-01-09T18:19:45+00:00'
