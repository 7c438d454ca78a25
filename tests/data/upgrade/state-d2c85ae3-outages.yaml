# Objects as the daemon of commit d2c85ae3 left them: an outage that holds, one that goes on at 0%, and one that a strike has ended.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo, namespace: held, uid: d3627b30-ae3f-404f-8e2d-3aa823d98fdb}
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
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo-primary, namespace: held, uid: 5f3b54ee-1308-4977-93d6-1abe5c87c855}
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
- collection: /apis/networking.istio.io/v1/namespaces/held/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: held
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 5c83ffb9-4f78-46aa-b05e-728c746290e5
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
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-30T16:49:57.975610Z", "evidence": "the service
          is worse than before the release: 468 of 1,631 requests failed on stable, and 0.2% before the release"}', pullback.dev/protection: '{"at": "2026-12-30T16:48:13.301108Z",
          "requests": [true, "Pullback reads http_requests_total from its pods; without a proxy, it cannot see closed connections or requests that reach no pod",
          ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect held/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected":
          true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"], "misses": ["hangs", "closed connections"], "remedy":
          "let Pullback read its gateway; see The gateway in docs/how-to/protect.md"}}}'}
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: held
      uid: 9a05678e-b12c-4772-acab-e5f51ee23bc6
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
      creationTimestamp: '2026-12-30T16:47:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: held
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 9a05678e-b12c-4772-acab-e5f51ee23bc6}
      uid: 670b4322-f337-4062-bf09-f83a8e8fa9ee
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T16:49:57.916509Z'
        detail: 'detection holds the weight: the service is worse than before the release: 468 of 1,631 requests failed on stable, and 0.2% before the release'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 'the service is worse than before the release: 468 of 1,631 requests failed on stable, and 0.2% before the release'
          memory:
            answered: true
            baselines:
            - rate: 49.426
              recent:
              - failed: 4.78
                histogram:
                - {limit: 0.1, requests: 1923.37}
                - {requests: 1923.37}
                requests: 1923.37
                seconds: 38.563
                statuses:
                - {harm: failed, requests: 4.78, status: '500'}
            outage:
              changedAt: '2026-12-30T16:49:57.915455Z'
              evidence: 468 of 1,631 requests failed on stable, and 0.2% before the release
              harmedAt: '2026-12-30T16:49:57.915455Z'
              since: '2026-12-30T16:49:37.734641Z'
              stableOdds: 7.0
              symptom: {harmedShare: 0.14597026364193746, usualShare: 0.005}
              weight: 20.0
            raisedAt: ['2026-12-30T16:47:51.124237Z']
            release: 7b8cb8dc5d
            sums: {canary: 1116, canaryClear: 1116, canaryFailed: 119, stable: 4459, stableFailed: 476}
            traffic: true
            weight: 20.0
          state: suspect
      comparison: '{"attempt":1,"rows":[["",[[923,61,923,18460],[["500",61]]],[[3690,246,3690,73840],[["500",246]]]]],"course":[[1798649271,1798649274,[29,0,29,580],[115,0,115,2320]],[1798649274,1798649277,[21,0,21,420],[80,0,80,1620]],[1798649277,1798649281,[41,0,41,820],[164,1,164,3280]],[1798649281,1798649284,[31,0,31,620],[124,0,124,2480]],[1798649284,1798649287,[20,0,20,400],[81,0,81,1620]],[1798649287,1798649291,[41,0,41,820],[163,1,163,3260]],[1798649291,1798649293,[30,0,30,600],[120,0,120,2400]],[1798649293,1798649297,[31,0,31,620],[124,1,124,2480]],[1798649297,1798649301,[41,0,41,820],[164,0,164,3280]],[1798649301,1798649304,[40,0,40,800],[162,1,162,3240]],[1798649304,1798649307,[21,1,21,420],[82,0,82,1640]],[1798649307,1798649311,[40,0,40,800],[163,0,163,3260]],[1798649311,1798649313,[11,0,11,220],[42,0,42,840]],[1798649313,1798649333,[31,0,31,620],[128,1,128,2560]],[1798649333,1798649336,[46,0,46,920],[179,0,179,3580]],[1798649336,1798649339,[40,0,40,800],[159,1,159,3180]],[1798649339,1798649358,[194,1,194,3880],[778,2,778,15560]],[1798649358,1798649381,[215,59,215,4300],[862,238,862,17240]]],"final":false}'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-30T16:47:46.128695Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-30T16:47:46.128695Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-30T16:47:51.170612Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-30T16:48:36.821643Z', count: 2, key: hold, kind: check, lastAt: '2026-12-30T16:49:58.056778Z', text: 'a hold begins: the service is worse than
          before the release: 468 of 1,631 requests failed on stable, and 0.2% before the release'}
      - {at: '2026-12-30T16:48:48.009286Z', count: 1, key: end of hold, kind: check, text: the hold ends}
      weight: 20.0
      weights:
      - {since: '2026-12-30T16:47:46.128695Z', version: '232', weight: 0.0}
      - {since: '2026-12-30T16:47:51.170612Z', version: '496', weight: 20.0}
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo, namespace: flagger, uid: b3a051ea-60c8-4fca-bc36-9ecd2934e864}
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
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo-primary, namespace: flagger, uid: bda322a0-3fce-45e2-86ef-b10034ccd94a}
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
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: cfbdefc9-d9ea-4260-976d-b5d315f3f739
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
      annotations: {pullback.dev/held-at: 7b8cb8dc5d 0 0, pullback.dev/hold: '{"release": "7b8cb8dc5d", "since": "2026-12-30T16:48:11.793320Z", "evidence": "the service
          is worse than before the release: 49 of 161 requests failed on stable, and 0.2% before the release", "cause": "strike"}', pullback.dev/protection: '{"at":
          "2026-12-30T16:48:13.140130Z", "requests": [true, "Pullback reads http_requests_total from its pods; without a proxy, it cannot see closed connections or
          requests that reach no pod", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect flagger/podinfo`"], "write": [true, "Pullback
          may write", ""], "wasProtected": true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"], "misses": ["hangs",
          "closed connections"], "remedy": "let Pullback read its gateway; see The gateway in docs/how-to/protect.md"}}}'}
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: flagger
      uid: b12b5f84-8737-43e5-be99-34cfbf7c752d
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
      creationTimestamp: '2026-12-30T16:47:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: b12b5f84-8737-43e5-be99-34cfbf7c752d}
      uid: 6f3da380-a8d9-4bb2-b156-c29296dab69c
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T16:49:58.465321Z'
        detail: 'detection holds the weight: the service fails without the canary too: 49 of 161 requests failed on stable, and 0.2% before the release'
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: 'the service fails without the canary too: 49 of 161 requests failed on stable, and 0.2% before the release'
          memory:
            answered: true
            baselines:
            - rate: 49.521
              recent:
              - failed: 4.78
                histogram:
                - {limit: 0.1, requests: 1931.88}
                - {requests: 1931.88}
                requests: 1931.88
                seconds: 38.733
                statuses:
                - {harm: failed, requests: 4.78, status: '500'}
            outage:
              canaryOdds: 6.836979717481356
              changedAt: '2026-12-30T16:48:58.067604Z'
              evidence: 49 of 161 requests failed on stable, and 0.2% before the release
              followsWeight: true
              harmedAt: '2026-12-30T16:49:58.422588Z'
              phase: shared
              since: '2026-12-30T16:48:01.607413Z'
              stableOdds: 7.0
              symptom: {harmedShare: 0.15467391304347827, usualShare: 0.005}
              weight: 20.0
            raisedAt: ['2026-12-30T16:47:51.189214Z']
            release: 7b8cb8dc5d
            sums: {stable: 3680, stableFailed: 1110}
          state: suspect
          struck: true
      comparison: '{"attempt":1,"rows":[["",[[202,37,202,4040],[["500",37]]],[[3414,939,3414,68740],[["500",939]]]]],"course":[[1798649271,1798649274,[19,0,19,380],[75,0,75,1520]],[1798649274,1798649278,[41,0,41,820],[162,0,162,3280]],[1798649278,1798649281,[20,0,20,400],[80,2,80,1620]],[1798649281,1798649284,[21,6,21,420],[82,25,82,1660]],[1798649284,1798649288,[60,19,60,1200],[240,73,240,4860]],[1798649288,1798649292,[41,12,41,820],[161,49,161,3260]],[1798649296,1798649300,[0,0,0,0],[204,62,204,4120]],[1798649300,1798649304,[0,0,0,0],[202,62,202,4080]],[1798649304,1798649308,[0,0,0,0],[201,60,201,4060]],[1798649308,1798649312,[0,0,0,0],[202,62,202,4080]],[1798649329,1798649331,[0,0,0,0],[241,73,241,4840]],[1798649348,1798649351,[0,0,0,0],[184,56,184,3700]],[1798649353,1798649356,[0,0,0,0],[222,67,222,4460]],[1798649358,1798649360,[0,0,0,0],[188,57,188,3780]],[1798649377,1798649379,[0,0,0,0],[970,291,970,19420]]],"final":false}'
      notices:
      - attempts: 2
        channel: events
        dedupKey: pullback/flagger/podinfo-0f5b5af57a/6f3da380-a8d9-4bb2-b156-c29296dab69c
        delivered: [outage-cut-0-1, outage-shared-0-1]
        deliveredAt: '2026-12-30T16:49:01.090153Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T16:49:00.115696Z'
        reference: podinfo.97e0954dd96b30a4
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-30T16:47:46.217826Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-30T16:47:46.217826Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-30T16:47:51.227426Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-30T16:48:03.718608Z', count: 1, key: hold, kind: check, text: 'a hold begins: the service is worse than before the release: 49 of 161 requests
          failed on stable, and 0.2% before the release'}
      - {at: '2026-12-30T16:48:11.867465Z', count: 1, key: set back to 0, kind: action, text: '20% was set back to 0%: the service is worse than before the release:
          49 of 161 requests failed on stable, and 0.2% before the release'}
      - {at: '2026-12-30T16:48:11.891001Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2026-12-30T16:47:46.217826Z', version: '246', weight: 0.0}
      - {since: '2026-12-30T16:47:51.227426Z', version: '498', weight: 20.0}
      - {since: '2026-12-30T16:48:11.891001Z', version: '642', weight: 0.0}
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo, namespace: running, uid: 42de927b-72fe-4496-9939-4d6244016745}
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
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-30T16:47:10Z', name: podinfo-primary, namespace: running, uid: 7552d52b-d2ab-4b47-b388-1178488b1a4f}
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
- collection: /apis/networking.istio.io/v1/namespaces/running/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: running
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 4e0583ae-d584-43df-b177-5a398fb906fb
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 95
        - destination: {host: podinfo-canary}
          weight: 5
- collection: /apis/flagger.app/v1beta1/namespaces/running/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/protection: '{"at": "2026-12-30T16:49:30.784155Z", "requests": [true, "Pullback reads http_requests_total from its pods; without
          a proxy, it cannot see closed connections or requests that reach no pod", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect running/podinfo`"],
          "write": [true, "Pullback may write", ""], "wasProtected": true, "coverage": {"requests": {"protocol": "HTTP", "sees": ["errors", "refusals", "slow answers"],
          "misses": ["hangs", "closed connections"], "remedy": "let Pullback read its gateway; see The gateway in docs/how-to/protect.md"}}}'}
      creationTimestamp: '2026-12-30T16:47:10Z'
      name: podinfo
      namespace: running
      uid: 3138f225-9c71-49e9-8351-ba419779e6ff
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://running:x@pullback.pullback/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://running:x@pullback.pullback/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://running:x@pullback.pullback/webhooks/flagger/confirm-promotion
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 5
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T07:00:00Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/pullback.dev/v1alpha1/namespaces/running/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-30T16:47:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: running
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 3138f225-9c71-49e9-8351-ba419779e6ff}
      uid: c1f53fa4-d71e-4a12-a4a5-5c972bfe8e3a
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - at: '2026-12-30T16:49:56.466500Z'
        detail: 1 of 81 requests failed on the canary, 5 of 1,536 on stable; these are too few requests for a decision
        gate: detection
        name: requests
        state: undecided
        verdict:
          awaitsEvidence: true
          evidence: 1 of 81 requests failed on the canary, 5 of 1,536 on stable; these are too few requests for a decision
          memory:
            answered: true
            baselines:
            - rate: 49.426
              recent:
              - failed: 4.78
                histogram:
                - {limit: 0.1, requests: 1923.37}
                - {requests: 1923.37}
                requests: 1923.37
                seconds: 38.563
                statuses:
                - {harm: failed, requests: 4.78, status: '500'}
            raisedAt: ['2026-12-30T16:47:51.348648Z', '2026-12-30T16:49:18.721151Z']
            recoveries:
            - {cutAt: '2026-12-30T16:48:09.816220Z', followsWeight: true, prompt: true, weight: 20.0}
            release: 7b8cb8dc5d
            sums: {canary: 81, canaryClear: 81, canaryFailed: 1, stable: 1536, stableFailed: 5}
            traffic: true
            weight: 5.0
          state: unknown
      comparison: '{"attempt":1,"rows":[["",[[215,31,215,4300],[["500",31]]],[[2712,166,2712,54280],[["500",166]]]]],"course":[[1798649271,1798649274,[29,0,29,580],[114,0,114,2300]],[1798649274,1798649277,[20,0,20,400],[81,0,81,1640]],[1798649277,1798649281,[41,3,41,820],[164,14,164,3280]],[1798649281,1798649284,[31,9,31,620],[123,37,123,2460]],[1798649284,1798649287,[20,6,20,400],[81,24,81,1620]],[1798649287,1798649290,[41,13,41,820],[163,49,163,3260]],[1798649290,1798649292,[0,0,0,0],[52,16,52,1040]],[1798649292,1798649294,[0,0,0,0],[102,20,102,2040]],[1798649294,1798649297,[0,0,0,0],[102,1,102,2040]],[1798649297,1798649301,[0,0,0,0],[205,0,205,4100]],[1798649301,1798649304,[0,0,0,0],[203,1,203,4060]],[1798649304,1798649307,[0,0,0,0],[51,0,51,1020]],[1798649307,1798649311,[0,0,0,0],[203,1,203,4060]],[1798649311,1798649313,[0,0,0,0],[107,0,107,2140]],[1798649313,1798649316,[0,0,0,0],[122,0,122,2440]],[1798649333,1798649335,[0,0,0,0],[219,1,219,4380]],[1798649359,1798649371,[12,0,12,240],[220,1,220,4400]],[1798649371,1798649379,[21,0,21,420],[400,1,400,8000]]],"final":false}'
      notices:
      - attempts: 2
        channel: events
        dedupKey: pullback/running/podinfo-0f5b5af57a/c1f53fa4-d71e-4a12-a4a5-5c972bfe8e3a
        delivered: [outage-cut-0-1, unprotected-1]
        deliveredAt: '2026-12-30T16:49:21.458757Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-30T16:49:20.228777Z'
        reference: podinfo.2470688b55d727b4
        rejected: []
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-30T16:47:46.258578Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-30T16:47:46.258578Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2026-12-30T16:47:51.429222Z', count: 1, key: '20', kind: stage, text: 0% -> 20% of traffic}
      - {at: '2026-12-30T16:48:00.682817Z', count: 1, key: hold, kind: check, text: 'a hold begins: the service is worse than before the release: 14 of 82 requests
          failed on stable, and 0.2% before the release'}
      - {at: '2026-12-30T16:48:09.941982Z', count: 1, key: set back to 0, kind: action, text: '20% was set back to 0%: the service is worse than before the release:
          14 of 82 requests failed on stable, and 0.2% before the release'}
      - {at: '2026-12-30T16:48:09.971261Z', count: 1, key: '0', kind: stage, text: 20% -> 0% of traffic}
      - {at: '2026-12-30T16:49:13.601777Z', count: 1, key: end of hold, kind: check, text: the hold ends}
      - {at: '2026-12-30T16:49:19.213577Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      weight: 5.0
      weights:
      - {since: '2026-12-30T16:47:46.258578Z', version: '260', weight: 0.0}
      - {since: '2026-12-30T16:47:51.429222Z', version: '502', weight: 20.0}
      - {since: '2026-12-30T16:48:09.971261Z', version: '624', weight: 0.0}
      - {since: '2026-12-30T16:49:19.213577Z', version: '851', weight: 5.0}
recordedAt: '2026-12-30T16:50:02.670406+00:00'
