# Objects as the daemon of commit 29e4866c left them: a held release with its verdict under each controller, and one without.
objects:
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: podinfo, namespace: flagger, uid: 8e836d13-1966-469e-8548-ff45aaa7fb18}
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
    status: {availableReplicas: 2, observedGeneration: 1, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: podinfo-primary, namespace: flagger, uid: 09f16147-e10a-41f5-a714-11621b5db66c}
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
    status: {availableReplicas: 2, observedGeneration: 1, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/networking.istio.io/v1/namespaces/flagger/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-28T15:20:52Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 496f60dc-5b8a-4241-b67f-2594b42b7d14
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 90
        - destination: {host: podinfo-canary}
          weight: 10
- collection: /apis/flagger.app/v1beta1/namespaces/flagger/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-28T15:20:55.192948Z", "evidence": "no pod of canary can be read: pod podinfo-0:
          HTTP 503 on port 41239"}'}
      creationTimestamp: '2026-12-28T15:20:52Z'
      name: podinfo
      namespace: flagger
      uid: 428e9537-3ee2-40bc-b9e9-0d6f52e727a4
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://flagger:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://flagger:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://flagger:x@pullback.pullback/webhooks/flagger/confirm-promotion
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-28T15:20:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 428e9537-3ee2-40bc-b9e9-0d6f52e727a4}
      uid: b7b44a91-855c-423d-a58d-2966421e9de2
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:55.179140Z', detail: 'detection holds the weight: no pod of canary can be read: pod podinfo-0: HTTP 503 on port 41239', gate: detection,
        name: requests, state: undecided}
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:52.794090Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-28T15:20:52.794090Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-28T15:20:55.233035Z', count: 1, key: hold, kind: check, text: 'a hold begins: no pod of canary can be read: pod podinfo-0: HTTP 503 on port
          41239'}
      weight: 10.0
      weights:
      - {since: '2026-12-28T15:20:52.794090Z', version: '228', weight: 10.0}
- collection: /apis/argoproj.io/v1alpha1/namespaces/argo/rollouts
  object:
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    metadata:
      annotations: {pullback.dev/hold: '{"release": "7bf84f9696", "since": "2026-12-28T15:20:55.169053Z", "evidence": "no pod of canary can be read: pod summit-server-7bf84f9696:
          HTTP 503 on port 41239"}'}
      creationTimestamp: '2026-12-28T15:20:52Z'
      name: summit-server
      namespace: argo
      uid: e18e8cc5-8ab8-48c7-967e-f7b5c9c57e7e
    spec:
      paused: true
      replicas: 4
      selector:
        matchLabels: {app: summit-server}
      strategy:
        canary:
          canaryService: summit-server-canary
          stableService: summit-server-stable
          steps:
          - {setWeight: 5}
          - pause: {}
          - {setWeight: 50}
          trafficRouting:
            istio:
              virtualService:
                name: summit-server
                routes: [primary]
      template:
        metadata:
          labels: {app: summit-server, version: v4}
        spec:
          containers:
          - {image: 'registry.example/summit:v4', name: app}
    status:
      HPAReplicas: 5
      availableReplicas: 5
      blueGreen: {}
      canary:
        weights:
          canary: {podTemplateHash: 7bf84f9696, serviceName: summit-server-canary, weight: 25}
          stable: {podTemplateHash: 789746c88d, serviceName: summit-server-stable, weight: 75}
      controllerPause: true
      currentPodHash: 7bf84f9696
      currentStepHash: 77b4b4f4c6
      currentStepIndex: 1
      message: CanaryPauseStep
      observedGeneration: '4'
      pauseConditions:
      - {reason: CanaryPauseStep, startTime: '2026-12-25T13:04:40Z'}
      phase: Paused
      readyReplicas: 5
      replicas: 5
      selector: app=summit-server
      stableRS: 789746c88d
      updatedReplicas: 1
- collection: /apis/networking.istio.io/v1/namespaces/argo/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: summit-server, namespace: argo, uid: e5459b29-2757-448a-beba-126104661100}
    spec:
      hosts: [api.summit.internal]
      http:
      - name: primary
        route:
        - destination: {host: summit-server-stable}
          weight: 95
        - destination: {host: summit-server-canary}
          weight: 5
- collection: /apis/pullback.dev/v1alpha1/namespaces/argo/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-28T15:20:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-634586e57c
      namespace: argo
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: e18e8cc5-8ab8-48c7-967e-f7b5c9c57e7e}
      uid: 5a33ec3b-cdc7-48ce-91ce-acbf7d65b431
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: ['registry.example/summit:v4']
      templateHash: 634586e57c9f0e2c
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:55.160047Z', detail: 'detection holds the weight: no pod of canary can be read: pod summit-server-7bf84f9696: HTTP 503 on port 41239',
        gate: detection, name: requests, state: undecided}
      phase: Analysing
      revision: 7bf84f9696
      stableTemplateHash: 789746c88d
      startedAt: '2026-12-28T15:20:52.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:52.777197Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7bf84f9696 started}
      - {at: '2026-12-28T15:20:52.777197Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-28T15:20:55.257143Z', count: 1, key: hold, kind: check, text: 'a hold begins: no pod of canary can be read: pod summit-server-7bf84f9696: HTTP
          503 on port 41239'}
      weight: 5.0
      weights:
      - {since: '2026-12-28T15:20:52.777197Z', version: '239', weight: 5.0}
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: summit-server-canary, namespace: plain, uid: bb9c1caa-a368-4f1d-b531-2a10c624a92d}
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
    status: {availableReplicas: 2, observedGeneration: 1, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: summit-server-stable, namespace: plain, uid: 3f917e10-813b-43fe-9381-32e8be50daa3}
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
    status: {availableReplicas: 2, observedGeneration: 1, readyReplicas: 2, replicas: 2, updatedReplicas: 2}
- collection: /apis/networking.istio.io/v1/namespaces/plain/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: summit-server, namespace: plain, uid: b9c9291d-6654-461d-8621-3cb642ef1ae4}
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
      annotations: {pullback.dev/hold: '{"release": "d6efc1cea73e0ad5", "since": "2026-12-28T15:20:55.194121Z", "evidence": "no pod of canary can be read: pod canary:
          HTTP 503 on port 41239", "limit": 5.0}'}
      creationTimestamp: '2026-12-28T15:20:52Z'
      name: summit-server
      namespace: plain
      uid: 930e7b6e-af20-45bc-a218-4f7f8e9e62d0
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
- collection: /apis/networking.istio.io/v1/namespaces/plain/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-28T15:20:52Z', name: summit-server-opt-in, namespace: plain, uid: e766e6e3-b251-4fd6-a190-40f574651f7c}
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/plain/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-28T15:20:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: plain
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 930e7b6e-af20-45bc-a218-4f7f8e9e62d0}
      uid: c56a81e4-9da9-41c4-8d25-9b3d9eb7b8e7
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-28T15:20:55.180559Z', detail: 'detection holds the weight: no pod of canary can be read: pod canary: HTTP 503 on port 41239', gate: detection,
        name: requests, state: undecided}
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
          match:
          - headers:
              x-canary-opt-in: {exact: 'true'}
        route: VirtualService plain/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      optInVersion: '250'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.plain/canary, pullback.dev/stable: summit-server.plain/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-28T15:20:52.000000Z'
      timeline:
      - {at: '2026-12-28T15:20:52.796016Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-28T15:20:52.796016Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-28T15:20:55.236796Z', count: 1, key: hold, kind: check, text: 'a hold begins: no pod of canary can be read: pod canary: HTTP 503 on port 41239'}
      weight: 5.0
      weights:
      - {since: '2026-12-28T15:20:52.796016Z', version: '250', weight: 5.0}
recordedAt: '2026-12-28T15:20:56.481201+00:00'
