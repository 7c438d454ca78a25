# Objects as the daemon of commit 36f1a0b5 left them: a strike under each controller, and a pause without one.
objects:
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: podinfo, namespace: flagger, uid: 57897232-ada9-4074-9792-009c3c8bc7ae}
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
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: podinfo-primary, namespace: flagger, uid: a215cbb1-0459-4cc9-9fad-590432a1c917}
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
      creationTimestamp: '2026-12-30T05:04:17Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 1c358984-453d-48ad-8986-90d66cc981dd
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/flagger.app/v1beta1/namespaces/flagger/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-30T05:04:29.476596Z", "evidence": "17 of
          62 requests failed on the canary, 0 of 551 on stable (status 500)", "cause": "strike"}'}
      creationTimestamp: '2026-12-30T05:04:17Z'
      name: podinfo
      namespace: flagger
      uid: 4904799e-584f-4489-a834-5c388ce08f3d
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://flagger:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://flagger:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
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
      creationTimestamp: '2026-12-30T05:04:18Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 4904799e-584f-4489-a834-5c388ce08f3d}
      uid: db7fb757-8168-4d0c-940d-e35a31384fd1
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:04:29.462910Z'
        detail: 'detection holds the weight: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)
          state: suspect
          strikes:
          - {at: '2026-12-30T05:04:29.462718Z', evidence: '17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)', weight: 10.0}
          struck: true
      comparison: '{"attempt":1,"rows":[["",[[109,0,0,0],[]],[[997,0,0,0],[]]]],"course":[[1798607058,1798607061,[109,0,0,0],[997,0,0,0]]],"final":false}'
      notices:
      - attempts: 1
        channel: events
        dedupKey: pullback/flagger/podinfo-0f5b5af57a/db7fb757-8168-4d0c-940d-e35a31384fd1
        delivered: [strike-1-1]
        deliveredAt: '2026-12-30T05:04:29.648779Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:04:29.620930Z'
        reference: podinfo.ce4053f8652b90c1
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-30T05:04:18.119347Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-30T05:04:18.119347Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-30T05:04:29.520370Z', count: 1, key: set back to 0, kind: action, text: '10% was set back to 0%: 17 of 62 requests failed on the canary, 0 of
          551 on stable (status 500)'}
      - {at: '2026-12-30T05:04:29.525647Z', count: 1, key: strike, kind: check, text: 'a strike begins: 17 of 62 requests failed on the canary, 0 of 551 on stable
          (status 500)'}
      - {at: '2026-12-30T05:04:29.576332Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-30T05:04:18.119347Z', version: '228', weight: 10.0}
      - {since: '2026-12-30T05:04:29.576332Z', version: '354', weight: 0.0}
- collection: /apis/networking.istio.io/v1/namespaces/argo/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server, namespace: argo, uid: 30e17a4e-db9c-47ac-b2ce-2a84570d04b1}
    spec:
      hosts: [api.summit.internal]
      http:
      - name: primary
        route:
        - destination: {host: summit-server-stable}
          weight: 95
        - destination: {host: summit-server-canary}
          weight: 5
- collection: /apis/argoproj.io/v1alpha1/namespaces/argo/rollouts
  object:
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    metadata:
      annotations: {pullback.dev/held-at: 7bf84f9696/77b4b4f4c6 1 1, pullback.dev/hold: '{"release": "7bf84f9696", "since": "2026-12-30T05:04:29.475073Z", "evidence":
          "17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)", "cause": "strike"}', pullback.dev/request-repeated: '357'}
      creationTimestamp: '2026-12-30T05:04:17Z'
      name: summit-server
      namespace: argo
      uid: 81355a99-8dcf-4f74-9efe-e38faafdf76f
    spec:
      replicas: 4
      selector:
        matchLabels: {app: summit-server}
      strategy:
        canary:
          canaryService: summit-server-canary
          stableService: summit-server-stable
          steps:
          - {setWeight: 5}
          - pause: {duration: 10}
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
      - {reason: CanaryPauseStep, startTime: '2026-12-30T05:05:19.000000Z'}
      phase: Paused
      readyReplicas: 5
      replicas: 5
      selector: app=summit-server
      stableRS: 789746c88d
      updatedReplicas: 1
- collection: /apis/pullback.dev/v1alpha1/namespaces/argo/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:04:18Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-634586e57c
      namespace: argo
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: 81355a99-8dcf-4f74-9efe-e38faafdf76f}
      uid: aaee5c9d-6c2a-4607-9fd8-f7b724794920
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: ['registry.example/summit:v4']
      templateHash: 634586e57c9f0e2c
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:04:29.460108Z'
        detail: 'detection holds the weight: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)
          state: suspect
          strikes:
          - {at: '2026-12-30T05:04:29.459859Z', evidence: '17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)', weight: 5.0}
          struck: true
      comparison: '{"attempt":1,"rows":[["",[[109,0,0,0],[]],[[1000,0,0,0],[]]]],"course":[[1798607058,1798607061,[109,0,0,0],[1000,0,0,0]]],"final":false}'
      notices:
      - attempts: 1
        channel: events
        dedupKey: pullback/argo/summit-server-634586e57c/aaee5c9d-6c2a-4607-9fd8-f7b724794920
        delivered: [strike-1-1]
        deliveredAt: '2026-12-30T05:04:29.648406Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:04:29.620266Z'
        reference: summit-server.fee7b6054f740d6b
        rejected: []
      phase: Analysing
      revision: 7bf84f9696
      stableTemplateHash: 789746c88d
      startedAt: '2026-12-30T05:04:17.000000Z'
      timeline:
      - {at: '2026-12-30T05:04:18.118684Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7bf84f9696 started}
      - {at: '2026-12-30T05:04:18.118684Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-30T05:04:29.520028Z', count: 1, key: strike, kind: check, text: 'a strike begins: 17 of 62 requests failed on the canary, 0 of 551 on stable
          (status 500)'}
      weight: 5.0
      weights:
      - {since: '2026-12-30T05:04:18.118684Z', version: '239', weight: 5.0}
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-canary, namespace: plain, uid: 02b408ad-87c4-47a8-8bd6-a5e7999d8d71}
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
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-stable, namespace: plain, uid: a812dee9-c5e6-46d4-8f23-63bcdbf7facb}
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
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server, namespace: plain, uid: 9cc84596-1d3e-420e-a669-564de1ec176c}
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
      annotations: {pullback.dev/hold: '{"release": "d6efc1cea73e0ad5", "since": "2026-12-30T05:04:29.479084Z", "evidence": "17 of 62 requests failed on the canary,
          0 of 551 on stable (status 500)", "limit": 0.0, "requested": 20.0, "cause": "strike"}'}
      creationTimestamp: '2026-12-30T05:04:17Z'
      name: summit-server
      namespace: plain
      uid: 86b6b179-07d0-40ad-8106-896984f6fc88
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
- collection: /apis/networking.istio.io/v1/namespaces/plain/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-opt-in, namespace: plain, uid: e6316cbc-0990-45e8-9c6a-cf8852774616}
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/plain/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:04:18Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: plain
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 86b6b179-07d0-40ad-8106-896984f6fc88}
      uid: 90ac9a8b-bffd-4c5b-badd-6a87e434fe52
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T05:04:29.465162Z'
        detail: 'detection holds the weight: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)
          state: suspect
          strikes:
          - {at: '2026-12-30T05:04:29.464990Z', evidence: '17 of 62 requests failed on the canary, 0 of 551 on stable (status 500)', weight: 20.0}
          struck: true
      closedRules:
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
      comparison: '{"attempt":1,"rows":[["",[[109,0,0,0],[]],[[1007,0,0,0],[]]]],"course":[[1798607058,1798607061,[109,0,0,0],[1007,0,0,0]]],"final":false}'
      notices:
      - attempts: 1
        channel: events
        dedupKey: pullback/plain/summit-server-d6efc1cea7/90ac9a8b-bffd-4c5b-badd-6a87e434fe52
        delivered: [strike-1-1]
        deliveredAt: '2026-12-30T05:04:29.687155Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T05:04:29.661275Z'
        reference: summit-server.075114c2be7a4791
        rejected: []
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
      startedAt: '2026-12-30T05:04:17.000000Z'
      timeline:
      - {at: '2026-12-30T05:04:18.120482Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-30T05:04:18.120482Z', count: 1, key: '20', kind: stage, text: 20% of traffic}
      - {at: '2026-12-30T05:04:29.504079Z', count: 1, key: strike, kind: check, text: 'a strike begins: 17 of 62 requests failed on the canary, 0 of 551 on stable
          (status 500)'}
      - {at: '2026-12-30T05:04:29.537141Z', count: 1, key: set back to 0, kind: action, text: '20% was set back to 0%: 17 of 62 requests failed on the canary, 0 of
          551 on stable (status 500)'}
      - {at: '2026-12-30T05:04:29.596267Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-30T05:04:18.120482Z', version: '250', weight: 20.0}
      - {since: '2026-12-30T05:04:29.596267Z', version: '363', weight: 0.0}
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-canary, namespace: held, uid: 568ea65c-9f96-43f1-8bcc-39a614589b01}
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
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-stable, namespace: held, uid: 0ba358be-f49e-4b1c-a57c-ed818a9e9bb5}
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
- collection: /apis/networking.istio.io/v1/namespaces/held/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server, namespace: held, uid: 58d9f009-55ff-4630-91d8-3b81331aa6d6}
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
      annotations: {pullback.dev/paused: 'true', pullback.dev/paused-by: sandbox-admin, pullback.dev/paused-weight: '20'}
      creationTimestamp: '2026-12-30T05:04:17Z'
      name: summit-server
      namespace: held
      uid: 1fa5f1ef-459a-4aeb-8c5d-4700ad5fdd8b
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
          weight: 80
        - destination: {host: summit-server, subset: canary}
          weight: 20
- collection: /apis/networking.istio.io/v1/namespaces/held/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata: {creationTimestamp: '2026-12-30T05:04:17Z', name: summit-server-opt-in, namespace: held, uid: 7a7b25a1-c20a-4e00-8a2c-bafdc94226ee}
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
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T05:04:18Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 1fa5f1ef-459a-4aeb-8c5d-4700ad5fdd8b}
      uid: 5296a55a-ba52-4615-946f-e0a1a532098d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      annotations: {advance: '', approval: '', paused: 'true', staleAdvance: '', staleApproval: ''}
      attempt: 1
      checks:
      - at: '2026-12-30T05:04:19.135717Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict: {evidence: 'not compared, because no pod of canary runs', state: unknown}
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
      optInVersion: '255'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-30T05:04:17.000000Z'
      timeline:
      - {at: '2026-12-30T05:04:18.119820Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-30T05:04:18.119820Z', count: 1, key: '20', kind: stage, text: 20% of traffic}
      - {at: '2026-12-30T05:04:26.322489Z', count: 1, key: paused, kind: action, text: paused by sandbox-admin}
      weight: 20.0
      weights:
      - {since: '2026-12-30T05:04:18.119820Z', version: '255', weight: 20.0}
recordedAt: '2026-12-30T05:04:31.212685+00:00'
