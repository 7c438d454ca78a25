# Objects as the daemon of commit dceaab74 left them: an outage that holds, one with a strike, a tolerated one, and a hold for a caller.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo, namespace: held, uid: fc172314-14f2-45ad-a02f-2a057b76530d}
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
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo-primary, namespace: held, uid: 8259f116-86a8-4899-9608-9c13ad293077}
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
- collection: /apis/networking.istio.io/v1/namespaces/held/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: held
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: d61ac248-5b90-4633-a0e7-60da2740ef60
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 80
        - destination: {host: podinfo-canary}
          weight: 20
- collection: /apis/flagger.app/v1beta1/namespaces/held/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-31T04:32:52.671157Z", "evidence": "the service
          is worse than before the release: 20 of 79 requests failed on stable, and 0.0% before the release (status 500)"}', pullback.dev/protection: '{"at": "2026-12-31T04:27:37.977453Z",
          "requests": [true, "Pullback reads http_requests_total from its pods; without a proxy, it cannot see closed connections or requests that reach no pod",
          ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect held/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected":
          true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"], "misses": ["hangs", "closed connections"], "remedy":
          "let Pullback read its gateway; see The gateway in docs/how-to/protect.md", "blindSpots": ["content", "no-endpoints"]}}}'}
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: held
      uid: 35716d94-aa8f-4b95-afa6-4d7949d0dc34
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://held:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://held:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://held:x@pullback.pullback/webhooks/flagger/confirm-promotion
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 20
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-31T04:27:20Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: held
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 35716d94-aa8f-4b95-afa6-4d7949d0dc34}
      uid: 7ee9b35c-57c4-4695-bc3d-d6d572b860a9
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:32:55.712700Z'
        detail: 'detection holds the weight: the service is worse than before the release: 20 of 79 requests failed on stable, and 0.0% before the release (status
          500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 'the service is worse than before the release: 20 of 79 requests failed on stable, and 0.0% before the release (status 500)'
          memory:
            answered: true
            baselines:
            - rate: 49.882
              recent:
              - histogram:
                - {limit: 0.1, requests: 2320.37}
                - {requests: 2320.37}
                requests: 2320.37
                seconds: 46.61
            outage:
              canaryOdds: 7.0
              changedAt: '2026-12-31T04:32:52.652244Z'
              evidence: 20 of 79 requests failed on stable, and 0.0% before the release (status 500)
              excess: 64.255
              harmedAt: '2026-12-31T04:32:55.706320Z'
              since: '2026-12-31T04:32:51.637291Z'
              stableOdds: 7.0
              symptom: {harmedShare: 0.12908227848101267, usualShare: 0.005}
              weight: 20.0
            podsSince: '2026-12-31T04:27:20.642148Z'
            raisedAt: ['2026-12-31T04:27:23.576227Z']
            release: 7b8cb8dc5d
            sums: {canary: 3319, canaryClear: 3319, canaryFailed: 14, stable: 12949, stableFailed: 56}
            traffic: true
            weight: 20.0
          sampledWeight: 20.0
          state: suspect
      comparison: '{"attempt":1,"rows":[["",[[3531,77,3531,70620],[["500",77]]],[[13776,311,13776,282500],[["500",311]]]]],"course":[[1798691243,1798691260,[161,0,161,3220],[625,0,625,12880]],[1798691260,1798691269,[81,0,81,1620],[316,0,316,6480]],[1798691269,1798691285,[161,0,161,3220],[627,0,627,12860]],[1798691285,1798691301,[161,0,161,3220],[630,0,630,12920]],[1798691301,1798691317,[164,0,164,3280],[641,0,641,13140]],[1798691317,1798691335,[166,0,166,3320],[646,0,646,13240]],[1798691335,1798691351,[173,0,173,3460],[679,0,679,13860]],[1798691351,1798691367,[162,0,162,3240],[630,0,630,12920]],[1798691367,1798691383,[161,0,161,3220],[630,0,630,12920]],[1798691383,1798691391,[81,0,81,1620],[315,0,315,6460]],[1798691391,1798691399,[81,0,81,1620],[315,0,315,6460]],[1798691399,1798691407,[70,0,70,1400],[274,0,274,5620]],[1798691407,1798691415,[81,0,81,1620],[315,0,315,6460]],[1798691415,1798691423,[80,0,80,1600],[314,0,314,6440]],[1798691423,1798691431,[81,0,81,1620],[315,0,315,6460]],[1798691431,1798691439,[80,0,80,1600],[314,0,314,6440]],[1798691439,1798691447,[81,0,81,1620],[315,0,315,6460]],[1798691447,1798691455,[81,0,81,1620],[314,0,314,6440]],[1798691455,1798691463,[80,0,80,1600],[315,0,315,6460]],[1798691463,1798691471,[81,0,81,1620],[314,0,314,6440]],[1798691471,1798691479,[81,0,81,1620],[315,0,315,6460]],[1798691479,1798691487,[81,0,81,1620],[317,0,317,6500]],[1798691487,1798691491,[40,0,40,800],[156,0,156,3200]],[1798691491,1798691497,[61,0,61,1220],[237,0,237,4860]],[1798691497,1798691501,[41,0,41,820],[160,0,160,3280]],[1798691501,1798691505,[41,0,41,820],[160,0,160,3280]],[1798691505,1798691509,[40,0,40,800],[156,0,156,3200]],[1798691509,1798691513,[40,0,40,800],[156,0,156,3200]],[1798691513,1798691517,[40,0,40,800],[159,0,159,3260]],[1798691517,1798691521,[40,0,40,800],[156,0,156,3200]],[1798691521,1798691525,[41,0,41,820],[158,0,158,3240]],[1798691525,1798691529,[30,0,30,600],[119,0,119,2440]],[1798691529,1798691533,[41,0,41,820],[159,0,159,3260]],[1798691533,1798691537,[40,0,40,800],[157,0,157,3220]],[1798691537,1798691541,[41,0,41,820],[158,0,158,3240]],[1798691541,1798691545,[40,0,40,800],[158,0,158,3240]],[1798691545,1798691547,[20,0,20,400],[78,0,78,1600]],[1798691547,1798691549,[21,0,21,420],[79,0,79,1620]],[1798691549,1798691551,[20,0,20,400],[79,0,79,1620]],[1798691551,1798691554,[30,0,30,600],[118,0,118,2420]],[1798691554,1798691557,[30,0,30,600],[118,0,118,2420]],[1798691557,1798691559,[21,0,21,420],[79,0,79,1620]],[1798691559,1798691561,[20,0,20,400],[79,0,79,1620]],[1798691561,1798691563,[20,0,20,400],[79,0,79,1620]],[1798691563,1798691565,[20,0,20,400],[79,0,79,1620]],[1798691565,1798691567,[21,0,21,420],[79,0,79,1620]],[1798691567,1798691569,[20,0,20,400],[79,0,79,1620]],[1798691569,1798691571,[20,0,20,400],[80,0,80,1640]],[1798691571,1798691575,[41,11,41,820],[158,44,158,3240]],[1798691575,1798691577,[20,6,20,400],[79,24,79,1620]],[1798691577,1798691579,[20,6,20,400],[79,24,79,1620]],[1798691579,1798691581,[20,6,20,400],[78,25,78,1600]],[1798691581,1798691583,[21,6,21,420],[80,24,80,1640]],[1798691583,1798691585,[20,6,20,400],[78,24,78,1600]],[1798691585,1798691587,[20,6,20,400],[79,25,79,1620]],[1798691587,1798691589,[20,6,20,400],[79,24,79,1620]],[1798691589,1798691591,[20,6,20,400],[78,24,78,1600]],[1798691591,1798691593,[21,6,21,420],[80,24,80,1640]],[1798691593,1798691595,[20,6,20,400],[79,25,79,1620]],[1798691595,1798691597,[20,6,20,400],[78,24,78,1600]]],"final":false}'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-31T04:27:20.575441Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-31T04:27:20.575441Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-31T04:27:23.621977Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-31T04:32:52.688868Z', count: 1, key: hold, kind: check, text: 'a hold begins: the service is worse than before the release: 20 of 79 requests
          failed on stable, and 0.0% before the release (status 500)'}
      weight: 20.0
      weights:
      - {since: '2026-12-31T04:27:20.575441Z', stablePods: 2, version: '228', weight: 0.0}
      - {since: '2026-12-31T04:27:23.621977Z', stablePods: 2, version: '340', weight: 20.0}
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo, namespace: flagger, uid: 3bebf0c9-4476-415c-a91a-839e841ec0e3}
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
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo-primary, namespace: flagger, uid: 280db0d0-339d-4e7f-bf3a-81f826d16bd6}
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
- collection: /apis/networking.istio.io/v1/namespaces/flagger/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 6f73f6c1-325a-41cf-9eb0-69a1ab87283f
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
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-31T04:33:02.243950Z", "evidence": "the service
          is worse than before the release: 25 of 81 requests failed on stable, and 0.0% before the release (status 500)", "cause": "strike"}', pullback.dev/protection: '{"at":
          "2026-12-31T04:27:37.742452Z", "requests": [true, "Pullback reads http_requests_total from its pods; without a proxy, it cannot see closed connections or
          requests that reach no pod", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect flagger/podinfo`"], "write": [true, "Pullback
          may write", ""], "wasProtected": true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"], "misses": ["hangs",
          "closed connections"], "remedy": "let Pullback read its gateway; see The gateway in docs/how-to/protect.md", "blindSpots": ["content", "no-endpoints"]}}}'}
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: flagger
      uid: 74e42861-140d-4563-8958-742b84631a9c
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
      canaryWeight: 20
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
      creationTimestamp: '2026-12-31T04:32:47Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 74e42861-140d-4563-8958-742b84631a9c}
      uid: 61e0401d-1019-4396-bec5-2e6dd57158c2
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:33:02.301369Z'
        detail: 'detection holds the weight: the service is worse than before the release: 25 of 81 requests failed on stable, and 0.0% before the release (status
          500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 'the service is worse than before the release: 25 of 81 requests failed on stable, and 0.0% before the release (status 500)'
          memory:
            answered: true
            baselines:
            - rate: 49.899
              recent:
              - histogram:
                - {limit: 0.1, requests: 8089.1}
                - {requests: 8089.1}
                requests: 8089.1
                seconds: 162.121
            outage:
              canaryOdds: 7.0
              changedAt: '2026-12-31T04:33:02.231996Z'
              evidence: 25 of 81 requests failed on stable, and 0.0% before the release (status 500)
              excess: 158.72500000000002
              followsWeight: true
              harmedAt: '2026-12-31T04:33:02.230815Z'
              phase: cut
              since: '2026-12-31T04:32:52.132485Z'
              stableOdds: 7.0
              symptom: {harmedShare: 0.15682098765432098, usualShare: 0.005}
              weight: 20.0
            podsSince: '2026-12-31T04:32:48.040465Z'
            raisedAt: ['2026-12-31T04:32:50.938276Z']
            release: 7b8cb8dc5d
          sampledWeight: 0.0
          state: suspect
          struck: true
      comparison: '{"attempt":1,"rows":[["",[[117,35,117,2340],[["500",35]]],[[895,269,895,17900],[["500",269]]]]],"course":[[1798691570,1798691572,[10,3,10,200],[41,13,41,820]],[1798691572,1798691575,[31,9,31,620],[122,36,122,2440]],[1798691575,1798691577,[20,6,20,400],[80,24,80,1600]],[1798691577,1798691579,[20,6,20,400],[81,24,81,1620]],[1798691579,1798691581,[10,3,10,200],[40,13,40,800]],[1798691581,1798691584,[26,8,26,520],[125,37,125,2500]],[1798691584,1798691586,[0,0,0,0],[101,30,101,2020]],[1798691586,1798691588,[0,0,0,0],[101,31,101,2020]],[1798691588,1798691590,[0,0,0,0],[102,30,102,2040]],[1798691590,1798691592,[0,0,0,0],[102,31,102,2040]]],"final":false}'
      notices:
      - attempts: 1
        channel: team
        dedupKey: pullback/flagger/podinfo-0f5b5af57a/61e0401d-1019-4396-bec5-2e6dd57158c2
        delivered: [outage-cut-0-1]
        deliveredAt: '2026-12-31T04:33:02.378819Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:33:02.334629Z'
        reference: C0DEPLOYS:4000000004.000100
        rejected: []
      - attempts: 1
        channel: machine
        dedupKey: pullback/flagger/podinfo-0f5b5af57a/61e0401d-1019-4396-bec5-2e6dd57158c2
        delivered: [outage-cut-0-1]
        deliveredAt: '2026-12-31T04:33:02.389028Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:33:02.349628Z'
        reference: pullback/flagger/podinfo-0f5b5af57a/61e0401d-1019-4396-bec5-2e6dd57158c2/outage-cut-0-1/outage-cut-0-1
        rejected: []
      - attempts: 1
        channel: events
        dedupKey: pullback/flagger/podinfo-0f5b5af57a/61e0401d-1019-4396-bec5-2e6dd57158c2
        delivered: [outage-cut-0-1]
        deliveredAt: '2026-12-31T04:33:02.398794Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:33:02.365473Z'
        reference: podinfo.eeb47609236dd0f5
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-31T04:32:47.958526Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-31T04:32:47.958526Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-31T04:32:50.967731Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-31T04:32:53.176955Z', count: 1, key: hold, kind: check, text: 'a hold begins: the service is worse than before the release: 25 of 81 requests
          failed on stable, and 0.0% before the release (status 500)'}
      - {at: '2026-12-31T04:33:02.269782Z', count: 1, key: set back to 0, kind: action, text: '20% was set back to 0%: the service is worse than before the release:
          25 of 81 requests failed on stable, and 0.0% before the release (status 500)'}
      - {at: '2026-12-31T04:33:02.285991Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-31T04:32:47.958526Z', stablePods: 2, version: '237', weight: 0.0}
      - {since: '2026-12-31T04:32:50.967731Z', stablePods: 2, version: '742', weight: 20.0}
      - {since: '2026-12-31T04:33:02.285991Z', stablePods: 2, version: '776', weight: 0.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: front, namespace: gateway, uid: eae02867-c365-49d1-bc1d-ca02e268abba}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: front}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: front, version: v1}
        spec:
          containers:
          - image: registry.example:5000/front:v1
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: front-primary, namespace: gateway, uid: 19db2f9b-9414-43d1-825c-652a553e29f4}
    spec:
      progressDeadlineSeconds: 600
      replicas: 2
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: front-primary}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: front-primary, version: v1}
        spec:
          containers:
          - image: registry.example:5000/front-primary:v1
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo, namespace: gateway, uid: 5bc896f2-33e0-44e9-9ad8-1b0d17794c9d}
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
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo-primary, namespace: gateway, uid: f29408cd-9972-4d3f-b764-a7f5e611cbb1}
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
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: front
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: front, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 033f59df-678e-4389-af38-13dcc21d920f
    spec:
      gateways: [mesh]
      hosts: [front]
      http:
      - route:
        - destination: {host: front-primary}
          weight: 100
        - destination: {host: front-canary}
          weight: 0
- collection: /apis/networking.istio.io/v1/namespaces/gateway/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: d924a4e3-23ae-4de0-b1dd-606aac9d65e2
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 80
        - destination: {host: podinfo-canary}
          weight: 20
- collection: /apis/flagger.app/v1beta1/namespaces/gateway/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: front, namespace: gateway, uid: 75120d52-64d3-46b9-ba49-6559d0561ab4}
    spec:
      analysis: {interval: 10s, maxWeight: 50, stepWeight: 5, threshold: 5}
      provider: istio
      service: {name: front, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: front}
    status:
      canaryWeight: 0
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Initialized, status: 'True', type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 5cdfc66d4d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Initialized
      trackedConfigs: {}
- collection: /apis/flagger.app/v1beta1/namespaces/gateway/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-31T04:32:30.135024Z", "evidence": "front
          began to fail right after this canary got more traffic: 183 of 1,009 requests failed, and 0.0% before the release (status 500)"}', pullback.dev/protection: '{"at":
          "2026-12-31T04:27:37.757120Z", "requests": [true, "Pullback reads http_requests_total from its pods; without a proxy, it cannot see closed connections or
          requests that reach no pod", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect gateway/podinfo`"], "write": [true, "Pullback
          may write", ""], "wasProtected": true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"], "misses": ["hangs",
          "closed connections"], "remedy": "let Pullback read its gateway; see The gateway in docs/how-to/protect.md", "blindSpots": ["content", "no-endpoints"]}}}'}
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: gateway
      uid: f41d7af7-da6e-411b-84e3-8d5853bd996b
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://gateway:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://gateway:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://gateway:x@pullback.pullback/webhooks/flagger/confirm-promotion
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 20
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-31T04:32:11Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: f41d7af7-da6e-411b-84e3-8d5853bd996b}
      uid: c466460c-d9b4-4a54-bec4-fe0ce458f132
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:32:51.086681Z'
        detail: 'detection holds the weight: front began to fail right after this canary got more traffic: 486 of 2,018 requests failed, and 0.0% before the release
          (status 500)'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 'front began to fail right after this canary got more traffic: 486 of 2,018 requests failed, and 0.0% before the release (status 500)'
          memory:
            answered: true
            baselines:
            - rate: 49.891
              recent:
              - histogram:
                - {limit: 0.1, requests: 7877.6}
                - {requests: 7877.6}
                requests: 7877.6
                seconds: 157.886
            neighbor:
              name: front
              outage:
                changedAt: '2026-12-31T04:32:30.122362Z'
                evidence: 486 of 2,018 requests failed, and 0.0% before the release (status 500)
                excess: 480.95500000000004
                harmedAt: '2026-12-31T04:32:50.364406Z'
                since: '2026-12-31T04:32:20.011733Z'
                stableOdds: 7.0
                symptom: {harmedShare: 0.09318384539147671, undivided: true, usualShare: 0.005}
                weight: 20.0
              releases: [podinfo]
            podsSince: '2026-12-31T04:32:12.562713Z'
            raisedAt: ['2026-12-31T04:32:14.894858Z']
            release: 7b8cb8dc5d
            sums: {canary: 354, canaryClear: 354, stable: 1415}
            traffic: true
            weight: 20.0
          sampledWeight: 20.0
          state: suspect
      comparison: '{"attempt":1,"rows":[["",[[607,0,607,12140],[]],[[2427,0,2427,48540],[]]]],"course":[[1798691534,1798691536,[10,0,10,200],[40,0,40,800]],[1798691536,1798691538,[20,0,20,400],[81,0,81,1620]],[1798691538,1798691540,[21,0,21,420],[81,0,81,1620]],[1798691540,1798691543,[30,0,30,600],[121,0,121,2420]],[1798691543,1798691545,[20,0,20,400],[80,0,80,1600]],[1798691545,1798691548,[21,0,21,420],[85,0,85,1700]],[1798691548,1798691550,[19,0,19,380],[77,0,77,1540]],[1798691550,1798691552,[31,0,31,620],[122,0,122,2440]],[1798691552,1798691554,[20,0,20,400],[80,0,80,1600]],[1798691554,1798691556,[10,0,10,200],[41,0,41,820]],[1798691556,1798691558,[20,0,20,400],[80,0,80,1600]],[1798691558,1798691560,[20,0,20,400],[81,0,81,1620]],[1798691560,1798691562,[21,0,21,420],[81,0,81,1620]],[1798691562,1798691564,[20,0,20,400],[81,0,81,1620]],[1798691564,1798691566,[20,0,20,400],[81,0,81,1620]],[1798691566,1798691568,[20,0,20,400],[81,0,81,1620]],[1798691568,1798691570,[21,0,21,420],[81,0,81,1620]],[1798691570,1798691573,[30,0,30,600],[122,0,122,2440]],[1798691573,1798691575,[21,0,21,420],[82,0,82,1640]],[1798691575,1798691578,[30,0,30,600],[121,0,121,2420]],[1798691578,1798691580,[20,0,20,400],[81,0,81,1620]],[1798691580,1798691582,[20,0,20,400],[80,0,80,1600]],[1798691582,1798691584,[20,0,20,400],[81,0,81,1620]],[1798691584,1798691586,[21,0,21,420],[81,0,81,1620]],[1798691586,1798691588,[20,0,20,400],[81,0,81,1620]],[1798691588,1798691590,[20,0,20,400],[81,0,81,1620]],[1798691590,1798691592,[20,0,20,400],[81,0,81,1620]],[1798691592,1798691594,[21,0,21,420],[81,0,81,1620]],[1798691594,1798691596,[20,0,20,400],[81,0,81,1620]]],"final":false}'
      notices:
      - attempts: 1
        channel: team
        dedupKey: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132
        delivered: [neighbor-1798691540]
        deliveredAt: '2026-12-31T04:32:51.213790Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:32:51.138009Z'
        reference: C0DEPLOYS:4000000003.000100
        rejected: []
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132
        delivered: [neighbor-1798691540]
        deliveredAt: '2026-12-31T04:32:51.232656Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:32:51.155898Z'
        reference: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132/neighbor-1798691540
        rejected: []
      - attempts: 1
        channel: machine
        dedupKey: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132
        delivered: [neighbor-1798691540]
        deliveredAt: '2026-12-31T04:32:51.244038Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:32:51.180617Z'
        reference: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132/neighbor-1798691540/neighbor-1798691540
        rejected: []
      - attempts: 1
        channel: events
        dedupKey: pullback/gateway/podinfo-0f5b5af57a/c466460c-d9b4-4a54-bec4-fe0ce458f132
        delivered: [neighbor-1798691540]
        deliveredAt: '2026-12-31T04:32:51.251139Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:32:51.199090Z'
        reference: podinfo.53480a7f6492bda0
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-31T04:32:11.902354Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-31T04:32:11.902354Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-31T04:32:14.923629Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-31T04:32:30.153891Z', count: 1, key: hold, kind: check, text: 'a hold begins: front began to fail right after this canary got more traffic:
          183 of 1,009 requests failed, and 0.0% before the release (status 500)'}
      weight: 20.0
      weights:
      - {since: '2026-12-31T04:32:11.902354Z', stablePods: 2, version: '246', weight: 0.0}
      - {since: '2026-12-31T04:32:14.923629Z', stablePods: 2, version: '685', weight: 20.0}
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo, namespace: plain, uid: 4ec00434-3c80-4cf6-af2c-0d6b5e58a4b5}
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
- collection: /apis/apps/v1/namespaces/plain/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-31T04:26:34Z', name: podinfo-primary, namespace: plain, uid: da3ab781-0eb3-4340-852e-5d1f76aa3cdf}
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
- collection: /apis/networking.istio.io/v1/namespaces/plain/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: plain
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 2d934c6f-c914-4857-863f-b7c726fea4bd
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 80
        - destination: {host: podinfo-canary}
          weight: 20
- collection: /apis/flagger.app/v1beta1/namespaces/plain/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/protection: '{"at": "2026-12-31T04:27:37.964206Z", "requests": [true, "Pullback reads http_requests_total from its pods; without
          a proxy, it cannot see closed connections or requests that reach no pod", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect plain/podinfo`"],
          "write": [true, "Pullback may write", ""], "wasProtected": true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"],
          "misses": ["hangs", "closed connections"], "remedy": "let Pullback read its gateway; see The gateway in docs/how-to/protect.md", "blindSpots": ["content",
          "no-endpoints"]}}}'}
      creationTimestamp: '2026-12-31T04:26:34Z'
      name: podinfo
      namespace: plain
      uid: 5cf86eef-3528-402f-8ba2-159bf4a721e4
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://plain:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://plain:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://plain:x@pullback.pullback/webhooks/flagger/confirm-promotion
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 20
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/pullback.dev/v1alpha1/namespaces/plain/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-31T04:27:20Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: plain
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 5cf86eef-3528-402f-8ba2-159bf4a721e4}
      uid: c515da0f-0ac4-4ea2-87e2-257e948e8e3e
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-31T04:33:14.897471Z'
        detail: 'no finding: 0 of 79 requests failed on the canary, 13 of 404 on stable; at this rate there are too few requests to find a fault'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 0 of 79 requests failed on the canary, 13 of 404 on stable; at this rate there are too few requests to find a fault
          memory:
            answered: true
            baselines:
            - rate: 49.882
              recent:
              - histogram:
                - {limit: 0.1, requests: 2320.37}
                - {requests: 2320.37}
                requests: 2320.37
                seconds: 46.61
            outage:
              changedAt: '2026-12-31T04:33:14.896942Z'
              evidence: 3 of 18 requests failed on stable, and 0.0% before the release (status 500)
              excess: 13.599999999999978
              followsWeight: true
              harmedAt: '2026-12-31T04:33:14.896445Z'
              phase: tolerated
              since: '2026-12-31T04:27:51.136847Z'
              stableOdds: 7.0
              symptom: {harmedShare: 0.08583333333333333, usualShare: 0.005}
              weight: 20.0
            podsSince: '2026-12-31T04:27:20.643158Z'
            raisedAt: ['2026-12-31T04:27:23.614966Z']
            release: 7b8cb8dc5d
            sums: {canary: 79, canaryClear: 79, stable: 404, stableFailed: 13}
            traffic: true
            weight: 20.0
          sampledWeight: 20.0
          state: healthy
      comparison: '{"attempt":1,"rows":[["",[[79,0,79,1580],[]],[[407,36,407,8360],[["500",36]]]]],"course":[[1798691243,1798691247,[19,0,19,380],[74,0,74,1560]],[1798691247,1798691250,[41,0,41,820],[158,0,158,3260]],[1798691250,1798691254,[19,0,19,380],[72,0,72,1480]],[1798691254,1798691262,[0,0,0,0],[3,1,3,60]],[1798691262,1798691273,[0,0,0,0],[3,1,3,60]],[1798691273,1798691283,[0,0,0,0],[3,1,3,60]],[1798691283,1798691293,[0,0,0,0],[3,1,3,60]],[1798691293,1798691303,[0,0,0,0],[3,1,3,60]],[1798691303,1798691313,[0,0,0,0],[3,1,3,60]],[1798691313,1798691323,[0,0,0,0],[3,1,3,60]],[1798691323,1798691335,[0,0,0,0],[3,1,3,60]],[1798691335,1798691345,[0,0,0,0],[3,1,3,60]],[1798691345,1798691355,[0,0,0,0],[3,1,3,60]],[1798691355,1798691365,[0,0,0,0],[3,1,3,60]],[1798691365,1798691375,[0,0,0,0],[3,1,3,60]],[1798691375,1798691385,[0,0,0,0],[3,1,3,60]],[1798691385,1798691395,[0,0,0,0],[3,1,3,60]],[1798691395,1798691405,[0,0,0,0],[4,1,4,80]],[1798691405,1798691415,[0,0,0,0],[3,2,3,60]],[1798691415,1798691425,[0,0,0,0],[3,1,3,60]],[1798691425,1798691435,[0,0,0,0],[3,1,3,60]],[1798691435,1798691445,[0,0,0,0],[3,1,3,60]],[1798691445,1798691455,[0,0,0,0],[3,1,3,60]],[1798691455,1798691465,[0,0,0,0],[3,1,3,60]],[1798691465,1798691475,[0,0,0,0],[3,1,3,60]],[1798691475,1798691485,[0,0,0,0],[3,1,3,60]],[1798691485,1798691495,[0,0,0,0],[3,1,3,60]],[1798691495,1798691505,[0,0,0,0],[3,1,3,60]],[1798691505,1798691516,[0,0,0,0],[3,1,3,60]],[1798691516,1798691525,[0,0,0,0],[3,1,3,60]],[1798691525,1798691537,[0,0,0,0],[3,1,3,60]],[1798691537,1798691547,[0,0,0,0],[3,1,3,60]],[1798691547,1798691557,[0,0,0,0],[3,1,3,60]],[1798691557,1798691567,[0,0,0,0],[3,1,3,60]],[1798691567,1798691576,[0,0,0,0],[3,2,3,60]],[1798691576,1798691587,[0,0,0,0],[3,1,3,60]],[1798691587,1798691597,[0,0,0,0],[3,1,3,60]]],"final":false}'
      notices:
      - attempts: 1
        channel: team
        dedupKey: pullback/plain/podinfo-0f5b5af57a/c515da0f-0ac4-4ea2-87e2-257e948e8e3e
        delivered: [outage-held-0-1]
        deliveredAt: '2026-12-31T04:28:48.610650Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:48.362655Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 1
        channel: events
        dedupKey: pullback/plain/podinfo-0f5b5af57a/c515da0f-0ac4-4ea2-87e2-257e948e8e3e
        delivered: [outage-held-0-1]
        deliveredAt: '2026-12-31T04:28:48.712779Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:48.541058Z'
        reference: podinfo.5831e046ceb9a71d
        rejected: []
      - attempts: 1
        channel: machine
        dedupKey: pullback/plain/podinfo-0f5b5af57a/c515da0f-0ac4-4ea2-87e2-257e948e8e3e
        delivered: [outage-held-0-1]
        deliveredAt: '2026-12-31T04:28:48.780887Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-31T04:28:48.463901Z'
        reference: pullback/plain/podinfo-0f5b5af57a/c515da0f-0ac4-4ea2-87e2-257e948e8e3e/outage-held-0-1/outage-held-0-1
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-31T04:27:20.591603Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-31T04:27:20.591603Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-31T04:27:23.670240Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-31T04:28:48.186933Z', count: 1, key: hold, kind: check, text: 'a hold begins: the service is worse than before the release: 3 of 18 requests
          failed on stable, and 0.0% before the release (status 500)'}
      - {at: '2026-12-31T04:33:14.927256Z', count: 1, key: end of hold, kind: check, text: the hold ends}
      weight: 20.0
      weights:
      - {since: '2026-12-31T04:27:20.591603Z', stablePods: 2, version: '273', weight: 0.0}
      - {since: '2026-12-31T04:27:23.670240Z', stablePods: 2, version: '343', weight: 20.0}
recordedAt: '2026-12-31T04:33:18.354650+00:00'
