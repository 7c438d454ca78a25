# Objects as the daemon of commit 66a7de6 left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-canary, namespace: held, uid: e56537ca-0b13-4c78-9842-7c7e3e5d2609}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-stable, namespace: held, uid: 4895cd0b-8827-4f49-a10b-71cbec977f42}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server, namespace: held, uid: f29dc2d0-9e43-4cee-8868-ac38c2a3866a}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server, namespace: held, uid: c690856e-4bd9-4cb3-804d-faaa30c53402}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-opt-in, namespace: held, uid: 4acf0133-6964-4432-b47e-80b2fd2ead35}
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
    metadata:
      annotations: {pullback.dev/paused-scaler: 'null'}
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: canary
      namespace: held
      uid: cb231a5e-0fd2-414d-996b-e5d21ceda407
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
      annotations: {pullback.dev/before: '{"weights": [{"route": "VirtualService held/summit-server", "path": "http[0]", "before": 100.0, "after": 0.0}, {"route":
          "VirtualService held/summit-server", "path": "http[1]", "before": 25.0, "after": 0.0}, {"route": "VirtualService held/summit-server-opt-in", "path": "http[0]",
          "before": 100.0, "after": 0.0}], "originals": [{"route": "VirtualService held/summit-server", "section": "http", "rule": 0, "ruleName": "", "field": "destination",
          "index": 0, "value": {"host": "summit-server", "subset": "canary"}, "replacedWith": {"match": [{"headers": {"x-canary": {"exact": "true"}}}], "destination":
          {"host": "summit-server", "subset": "stable"}}}, {"route": "VirtualService held/summit-server-opt-in", "section": "http", "rule": 0, "ruleName": "", "field":
          "destination", "index": 0, "value": {"host": "summit-server", "subset": "canary"}, "replacedWith": {"match": [{"headers": {"x-canary-opt-in": {"exact":
          "true"}}}], "destination": {"host": "summit-server", "subset": "stable"}}}]}', pullback.dev/decided-at: '2026-12-25T12:41:02.042528Z', pullback.dev/received-at: '2026-12-25T12:41:02.041289Z'}
      creationTimestamp: '2026-12-25T12:41:02Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: cc7ca562-d007-4346-ba22-46560d3cb54d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: d6efc1cea73e0ad5
      severity: P1
      signal:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        startsAt: '2026-12-25T12:41:02.034924Z'
      trigger: Alert
    status:
      cleanup:
        at: '2026-12-25T12:41:03.610700Z'
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        scalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        state: Done
        template: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-25T12:41:02Z', message: 'routes at 0: VirtualService held/summit-server', reason: RollbackInForce, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-25T12:41:03Z', message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 266, VirtualService
          held/summit-server-opt-in at resourceVersion 267', reason: RollbackInForce, status: 'True', type: Proved}
      decidedAt: '2026-12-25T12:41:02.042528Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        keptAt: '2026-12-25T12:41:02.306507Z'
        missing: []
        pods: 0
      message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 266, VirtualService held/summit-server-opt-in at resourceVersion
        267'
      notices:
      - attempts: 1
        begun: []
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d
        deliveredAt: '2026-12-25T12:41:02.792910Z'
        due: []
        plannedAt: '2026-12-25T12:41:02.251017Z'
        problem: ''
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d
        refused: []
        said: [decided]
      - attempts: 4
        begun: []
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d
        deliveredAt: '2026-12-25T12:41:03.762234Z'
        due: []
        plannedAt: '2026-12-25T12:41:03.657489Z'
        problem: ''
        reference: C0DEPLOYS:4000000001.000100
        refused: []
        said: [zeroed, decided, evidence-kept, proved, cleaned-up]
      - attempts: 5
        begun: []
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d
        deliveredAt: '2026-12-25T12:41:03.786421Z'
        due: []
        plannedAt: '2026-12-25T12:41:03.697735Z'
        problem: ''
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d/cleaned-up
        refused: []
        said: [decided, zeroed, evidence-kept, proved, cleaned-up]
      - attempts: 5
        begun: []
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/cc7ca562-d007-4346-ba22-46560d3cb54d
        deliveredAt: '2026-12-25T12:41:03.819071Z'
        due: []
        plannedAt: '2026-12-25T12:41:03.730926Z'
        problem: ''
        reference: summit-server-d6efc1cea73e0ad5.cce7e229ee51c90d
        refused: []
        said: [decided, zeroed, evidence-kept, proved, cleaned-up]
      originals:
      - field: destination
        index: 0
        replacedWith:
          destination: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService held/summit-server
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      - field: destination
        index: 0
        replacedWith:
          destination: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary-opt-in: {exact: 'true'}
        route: VirtualService held/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      phase: Proved
      proof: ['routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 266, VirtualService held/summit-server-opt-in at resourceVersion
          267']
      provedAt: '2026-12-25T12:41:03.409954Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.048051
      startedAt: '2026-12-25T12:41:02.041289Z'
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 25.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-25T12:41:02.089340Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-25T12:40:56Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: c690856e-4bd9-4cb3-804d-faaa30c53402}
      uid: bb58b062-e95b-4cf4-a031-366ea24f25a8
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      template: d6efc1cea73e0ad5
    status:
      began: '2026-12-25T12:40:51.000000Z'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      run: 1
      timeline:
      - {at: '2026-12-25T12:40:56.245456Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 began}
      - {at: '2026-12-25T12:40:56.245456Z', count: 1, key: '25', kind: stage, text: 25% of traffic}
      - {at: '2026-12-25T12:41:02.070652Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: ROLL_BACK alert-fires'}
      - {at: '2026-12-25T12:41:02.083757Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: Rollback summit-server-d6efc1cea73e0ad5 is
          Pending}
      - {at: '2026-12-25T12:41:02.114986Z', count: 1, key: '0', kind: stage, text: 25% -> 0% of traffic}
      - {at: '2026-12-25T12:41:02.155220Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'Rollback summit-server-d6efc1cea73e0ad5 is
          Zeroed: routes at 0: VirtualService held/summit-server'}
      - {at: '2026-12-25T12:41:03.443186Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'Rollback summit-server-d6efc1cea73e0ad5 is
          Proved: routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 266, VirtualService held/summit-server-opt-in at resourceVersion
          267'}
      weight: 0.0
      weights:
      - {since: '2026-12-25T12:40:56.245456Z', version: '225', weight: 25.0}
      - {since: '2026-12-25T12:41:02.114986Z', version: '267', weight: 0.0}
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-canary, namespace: running, uid: e620d9a0-a3ad-41df-83f9-e7de78464224}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-stable, namespace: running, uid: afc9d3b0-b903-4496-bba5-1fd85ea7f088}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server, namespace: running, uid: 3b2ea202-1480-4ef6-8669-82bb9c52260f}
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
      annotations: {pullback.dev/stage-driver: 'true'}
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: summit-server
      namespace: running
      uid: 2d1a0fa5-d3f9-4a36-8585-455794d048b9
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-opt-in, namespace: running, uid: f449d69c-9a33-4fe6-9b7f-819583e2450e}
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
      creationTimestamp: '2026-12-25T12:40:56Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 2d1a0fa5-d3f9-4a36-8585-455794d048b9}
      uid: d4d1f6d3-dd59-44ef-a6bd-3d846cadab8b
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      template: d6efc1cea73e0ad5
    status:
      began: '2026-12-25T12:40:51.000000Z'
      gates:
      - {at: '2026-12-25T12:40:56.256416Z', detail: '5% for 0.1 s of 30 min, 30 min left', hook: confirm-traffic-increase, opened: false, reason: soaking}
      - {at: '2026-12-25T12:40:56.225444Z', detail: nothing to check, hook: rollout, opened: true, reason: open}
      phase: Analysing
      revision: d6efc1cea73e0ad5
      run: 1
      timeline:
      - {at: '2026-12-25T12:40:56.225444Z', count: 2, key: rollout 200 open, kind: hook, last: '2026-12-25T12:40:56.251287Z', text: 'rollout answered 200 open: nothing
          to check'}
      - {at: '2026-12-25T12:40:56.225715Z', count: 2, key: confirm-traffic-increase 403 cannot-know, kind: hook, last: '2026-12-25T12:40:56.251516Z', text: 'confirm-traffic-increase
          answered 403 cannot-know: nothing is recorded of revision d6efc1cea73e0ad5 yet, so no soak can be counted'}
      - {at: '2026-12-25T12:40:56.248597Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 began}
      - {at: '2026-12-25T12:40:56.248597Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-25T12:40:56.256112Z', count: 17, key: rollout 200 open, kind: hook, last: '2026-12-25T12:40:56.305879Z', text: 'rollout answered 200 open: nothing
          to check'}
      - {at: '2026-12-25T12:40:56.256416Z', count: 17, key: confirm-traffic-increase 403 soaking, kind: hook, last: '2026-12-25T12:40:56.306060Z', text: 'confirm-traffic-increase
          answered 403 soaking: 5% for 0.1 s of 30 min, 30 min left'}
      weight: 5.0
      weights:
      - {since: '2026-12-25T12:40:56.248597Z', version: '230', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: podinfo, namespace: gateway, uid: 66a9f6b0-66b3-40b4-a478-bc22f1541444}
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
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 3d0e5be6-1d05-4a5f-9ec2-db6586ea05dd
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
    metadata: {creationTimestamp: '2026-12-25T12:40:52Z', name: testers, namespace: gateway, uid: 4aeda221-e8c2-4de4-a380-bd49a3afe8d1}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:52Z', name: testers, namespace: gateway, uid: 24f8a011-bb6e-4489-8921-c76c828d928a}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: podinfo, namespace: gateway, uid: e9263ff1-eb40-4e94-8fac-609b7f405fba}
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
      annotations: {pullback.dev/before: '{"weights": [{"route": "HTTPRoute gateway/testers", "path": "rules[0]", "before": 100.0, "after": 0.0}, {"route": "Ingress
          gateway/testers", "path": "rules[0].http.paths[1]", "before": 100.0, "after": 0.0}, {"route": "VirtualService gateway/podinfo", "path": "http[0]", "before":
          10.0, "after": 0.0}], "originals": [{"route": "HTTPRoute gateway/testers", "section": "rules", "rule": 0, "ruleName": "", "field": "backendRef", "index":
          0, "value": {"group": "", "kind": "Service", "name": "podinfo-canary", "port": 80}, "replacedWith": {"matches": [{"headers": [{"name": "x-test", "value":
          "1", "type": "Exact"}], "path": {"type": "PathPrefix", "value": "/"}}], "backendRef": {"group": "", "kind": "Service", "name": "podinfo-primary", "port":
          80}, "weight": 1}}, {"route": "Ingress gateway/testers", "section": "rules", "rule": 0, "ruleName": "shop.example.com", "field": "backend", "index": 1,
          "value": {"service": {"name": "podinfo-canary", "port": {"number": 80}}}, "replacedWith": {"host": "shop.example.com", "path": "/beta", "pathType": "Prefix",
          "backend": {"service": {"name": "podinfo-primary", "port": {"number": 80}}}}}]}', pullback.dev/decided-at: '2026-12-25T12:41:02.095350Z', pullback.dev/received-at: '2026-12-25T12:41:02.094377Z'}
      creationTimestamp: '2026-12-25T12:41:02Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: baf641cb-474f-47ed-b223-3917a1bad6ad
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: 7b8cb8dc5d
      severity: P1
      signal:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        startsAt: '2026-12-25T12:41:02.092634Z'
      trigger: Alert
    status:
      cleanup:
        at: '2026-12-25T12:41:02.626038Z'
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        scalers: []
        state: Waiting
        template: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-25T12:41:02Z', message: 'routes at 0: VirtualService gateway/podinfo', reason: RollbackInForce, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-25T12:41:03Z', message: 'routes read back at 0 for 0.3 s: VirtualService gateway/podinfo at resourceVersion 273', reason: RollbackInForce,
        status: 'True', type: Proved}
      decidedAt: '2026-12-25T12:41:02.095350Z'
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        keptAt: '2026-12-25T12:41:02.707326Z'
        missing: ['deployment podinfo-primary: Missing: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
      holds: 1
      message: 'routes read back at 0 for 0.3 s: VirtualService gateway/podinfo at resourceVersion 273'
      notices:
      - attempts: 1
        begun: []
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad
        deliveredAt: '2026-12-25T12:41:02.858241Z'
        due: []
        plannedAt: '2026-12-25T12:41:02.702874Z'
        problem: ''
        reference: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad
        refused: []
        said: [decided]
      - attempts: 5
        begun: []
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad
        deliveredAt: '2026-12-25T12:41:05.690407Z'
        due: []
        plannedAt: '2026-12-25T12:41:05.649728Z'
        problem: ''
        reference: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad/raised-again
        refused: []
        said: [decided, zeroed, evidence-kept, proved, raised-again]
      - attempts: 5
        begun: []
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad
        deliveredAt: '2026-12-25T12:41:05.709014Z'
        due: []
        plannedAt: '2026-12-25T12:41:05.662364Z'
        problem: ''
        reference: podinfo-7b8cb8dc5d.7d11994312b1f37e
        refused: []
        said: [decided, zeroed, evidence-kept, proved, raised-again]
      - attempts: 5
        begun: []
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/baf641cb-474f-47ed-b223-3917a1bad6ad
        deliveredAt: '2026-12-25T12:41:05.722797Z'
        due: []
        plannedAt: '2026-12-25T12:41:05.633203Z'
        problem: ''
        reference: C0DEPLOYS:4000000002.000100
        refused: []
        said: [zeroed, decided, evidence-kept, proved, raised-again, remark-raised-again]
      originals:
      - field: backendRef
        index: 0
        replacedWith:
          backendRef: {group: '', kind: Service, name: podinfo-primary, port: 80}
          matches:
          - headers:
            - {name: x-test, type: Exact, value: '1'}
            path: {type: PathPrefix, value: /}
          weight: 1
        route: HTTPRoute gateway/testers
        rule: 0
        ruleName: ''
        section: rules
        value: {group: '', kind: Service, name: podinfo-canary, port: 80}
      - field: backend
        index: 1
        replacedWith:
          backend:
            service:
              name: podinfo-primary
              port: {number: 80}
          host: shop.example.com
          path: /beta
          pathType: Prefix
        route: Ingress gateway/testers
        rule: 0
        ruleName: shop.example.com
        section: rules
        value:
          service:
            name: podinfo-canary
            port: {number: 80}
      phase: Proved
      proof: ['routes read back at 0 for 0.3 s: VirtualService gateway/podinfo at resourceVersion 273']
      provedAt: '2026-12-25T12:41:03.601360Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.183579
      startedAt: '2026-12-25T12:41:02.094377Z'
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-25T12:41:02.277956Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-25T12:40:56Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: e9263ff1-eb40-4e94-8fac-609b7f405fba}
      uid: 69200800-cdcf-4e7d-8b9d-bac9118f8fe5
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      template: 0f5b5af57aba9e74
    status:
      began: '2026-11-23T07:00:00.000000Z'
      phase: Analysing
      revision: 7b8cb8dc5d
      run: 1
      timeline:
      - {at: '2026-12-25T12:40:56.249601Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d began}
      - {at: '2026-12-25T12:40:56.249601Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-25T12:41:02.160014Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: ROLL_BACK alert-fires'}
      - {at: '2026-12-25T12:41:02.262886Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-25T12:41:02.276869Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: Rollback podinfo-7b8cb8dc5d is Pending}
      - {at: '2026-12-25T12:41:02.639939Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'Rollback podinfo-7b8cb8dc5d is Zeroed: routes at 0: VirtualService
          gateway/podinfo'}
      - {at: '2026-12-25T12:41:03.632463Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'Rollback podinfo-7b8cb8dc5d is Proved: routes read back
          at 0 for 0.3 s: VirtualService gateway/podinfo at resourceVersion 273'}
      - {at: '2026-12-25T12:41:05.606101Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: VirtualService gateway/podinfo was raised
          to 10% by somebody and taken back to 0}
      weight: 0.0
      weights:
      - {since: '2026-12-25T12:40:56.249601Z', version: '237', weight: 10.0}
      - {since: '2026-12-25T12:41:02.262886Z', version: '273', weight: 0.0}
recordedAt: '2026-12-25T12:41:12.685219+00:00'
