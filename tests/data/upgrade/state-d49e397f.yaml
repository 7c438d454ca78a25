# Objects as the daemon of commit d49e397f left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-canary, namespace: held, uid: 0a44c6eb-ab64-48f0-a89c-132ca9880f2d}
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-stable, namespace: held, uid: 0358bb1a-1e82-4647-8a8f-793b23b247f9}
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server, namespace: held, uid: fb481a9c-76a9-4621-850f-9b344fc0cc8e}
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
      annotations: {paused-by.pullback.dev/0000000000000001: '* 2026-12-26T19:07:26.994023Z CanaryHighErrorRate', paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-26T19:07:02.690542Z
          CanaryHighErrorRate'}
      creationTimestamp: '2026-12-26T19:07:15Z'
      name: summit-server
      namespace: held
      uid: b3c48a76-b203-4efd-b69f-22e5b69ea64b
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-opt-in, namespace: held, uid: 0aa9775e-690f-41d4-b047-1a9a3d482184}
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
      annotations: {pullback.dev/paused-autoscaler: '{"scaleUp": {}}'}
      creationTimestamp: '2026-12-26T19:07:15Z'
      name: canary
      namespace: held
      uid: a9428dce-b7dc-4797-b608-80ec970d984e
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
      annotations: {pullback.dev/decided-at: '2026-12-26T19:07:27.000891Z', pullback.dev/received-at: '2026-12-26T19:07:26.994983Z'}
      creationTimestamp: '2026-12-26T19:07:27Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 0682b8e3-775f-4490-a486-62e9488d3490
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: '0000000000000001'
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2026-12-26T19:07:26.994023Z'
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
        at: '2026-12-26T19:07:27.805209Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: '{"scaleUp": {}}'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-26T19:07:27Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-26T19:07:27Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 399, VirtualService
          held/summit-server-opt-in at resourceVersion 400; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True',
        type: Proved}
      decidedAt: '2026-12-26T19:07:27.000891Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-26T19:07:27.132684Z'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 399, VirtualService held/summit-server-opt-in at resourceVersion
        400; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490
        delivered: [decided]
        deliveredAt: '2026-12-26T19:07:27.346253Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:27.116802Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T19:07:27.844811Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:27.844811Z'
        reference: summit-server-d6efc1cea73e0ad5.7bff109afefbec40
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T19:07:27.872443Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:27.816918Z'
        reference: C0DEPLOYS:4000000004.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T19:07:27.884286Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:27.829860Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/0682b8e3-775f-4490-a486-62e9488d3490/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 399, VirtualService held/summit-server-opt-in at resourceVersion
          400', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-26T19:07:27.337791Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.035464
      startedAt: '2026-12-26T19:07:26.994983Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 5.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-26T19:07:27.030447Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-26T19:07:23Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: b3c48a76-b203-4efd-b69f-22e5b69ea64b}
      uid: 4a97a3fa-29c4-42b8-91b2-34b25a0d966e
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T19:07:24.987433Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      notices:
      - attempts: 1
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e
        delivered: [firing-1]
        deliveredAt: '2026-12-26T19:07:24.090052Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:24.027733Z'
        reference: C0DEPLOYS:4000000003.000100
        rejected: []
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e
        delivered: [firing-1]
        deliveredAt: '2026-12-26T19:07:24.103099Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:24.040164Z'
        reference: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e/firing-1
        rejected: []
      - attempts: 1
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e
        delivered: [firing-1]
        deliveredAt: '2026-12-26T19:07:24.114246Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:24.054153Z'
        reference: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e/firing-1/firing-1
        rejected: []
      - attempts: 1
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea7/4a97a3fa-29c4-42b8-91b2-34b25a0d966e
        delivered: [firing-1]
        deliveredAt: '2026-12-26T19:07:24.125337Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:24.072583Z'
        reference: summit-server.fbd335419944d7a5
        rejected: []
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
      optInVersion: '344'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-26T19:07:15.000000Z'
      timeline:
      - {at: '2026-12-26T19:07:23.999888Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-26T19:07:23.999888Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-26T19:07:27.021879Z', count: 1, key: 0000000000000001 True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-26T19:07:27.030258Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-26T19:07:27.044582Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-26T19:07:27.058889Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2026-12-26T19:07:27.579652Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.2 s: VirtualService held/summit-server at resourceVersion 399, VirtualService held/summit-server-opt-in at resourceVersion 400; only the routes were
          read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2026-12-26T19:07:23.999888Z', version: '344', weight: 5.0}
      - {since: '2026-12-26T19:07:27.058889Z', version: '400', weight: 0.0}
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-canary, namespace: running, uid: 067a79e8-9864-4798-9f7f-34c8a79b938f}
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-stable, namespace: running, uid: 737dc338-dd34-4bfe-8dcb-3da46fabc69f}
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server, namespace: running, uid: 495d7e02-5bdf-4955-9351-7e4aaf848ad6}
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
      creationTimestamp: '2026-12-26T19:07:15Z'
      name: summit-server
      namespace: running
      uid: cf007dc9-f099-4f89-af9f-26b0e3dd772b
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: summit-server-opt-in, namespace: running, uid: c07e10d4-d1f0-4cb3-aa13-516e1db7b075}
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
      creationTimestamp: '2026-12-26T19:07:23Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: cf007dc9-f099-4f89-af9f-26b0e3dd772b}
      uid: 7c893363-1c45-408a-a0b8-5a222172379d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T19:07:24.987706Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      gates:
      - {at: '2026-12-26T19:07:24.031104Z', detail: '5% for 11 s of 30 min, 30 min left', hook: confirm-traffic-increase, opened: false, reason: soaking}
      - {at: '2026-12-26T19:07:23.967154Z', detail: no checks are configured, hook: rollout, opened: true, reason: open}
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
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-26T19:07:15.000000Z'
      timeline:
      - {at: '2026-12-26T19:07:23.967154Z', count: 2, key: rollout 200 open, kind: hook, lastAt: '2026-12-26T19:07:24.008160Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-26T19:07:23.967595Z', count: 2, key: confirm-traffic-increase 403 state-unknown, kind: hook, lastAt: '2026-12-26T19:07:24.008515Z', text: 'confirm-traffic-increase
          answered 403 state-unknown: revision d6efc1cea73e0ad5 has no record yet, so the soak time is unknown'}
      - {at: '2026-12-26T19:07:24.004909Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-26T19:07:24.004909Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-26T19:07:24.030728Z', count: 21, key: rollout 200 open, kind: hook, lastAt: '2026-12-26T19:07:35.004810Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-26T19:07:24.031104Z', count: 21, key: confirm-traffic-increase 403 soaking, kind: hook, lastAt: '2026-12-26T19:07:35.005171Z', text: 'confirm-traffic-increase
          answered 403 soaking: 5% for 11 s of 30 min, 30 min left'}
      weight: 5.0
      weights:
      - {since: '2026-12-26T19:07:24.004909Z', version: '238', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: podinfo, namespace: gateway, uid: 99b4a8d4-1b11-4a23-8659-ae15c7ad43ef}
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
      creationTimestamp: '2026-12-26T19:07:15Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: c941337e-d824-4e98-addb-2c7427f7aade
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: testers, namespace: gateway, uid: 59095908-64c3-40b0-8944-c2888b41d69a}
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
    metadata: {creationTimestamp: '2026-12-26T19:07:15Z', name: testers, namespace: gateway, uid: 1e1215f5-f248-49a8-82aa-5b8cdb143370}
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
      annotations: {paused-by.pullback.dev/0000000000000002: '* 2026-12-26T19:07:27.031725Z CanaryHighErrorRate', paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-26T19:07:02.708465Z
          CanaryHighErrorRate'}
      creationTimestamp: '2026-12-26T19:07:15Z'
      name: podinfo
      namespace: gateway
      uid: 7a09f574-755d-429a-99ef-a3d3058bc1f5
    spec:
      analysis: {interval: 10s, maxWeight: 50, stepWeight: 5, threshold: 5}
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2026-11-23T21:43:10Z', lastUpdateTime: '2026-11-23T21:43:10Z', message: as recorded, reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 7b8cb8dc5d
      lastPromotedSpec: 5cdfc66d4d
      lastTransitionTime: '2026-11-23T21:43:10Z'
      phase: Progressing
      trackedConfigs: {configmap/podinfo: a1b2c3d4e5f60718}
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2026-12-26T19:07:27.034062Z', pullback.dev/received-at: '2026-12-26T19:07:27.032770Z'}
      creationTimestamp: '2026-12-26T19:07:27Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 9dcb6948-6f47-4b91-87b0-81207309cc18
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: '0000000000000002'
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2026-12-26T19:07:27.031725Z'
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: 7b8cb8dc5d
      severity: P1
      trigger: Alert
    status:
      checksum: 68dd889fd6
      cleanup:
        at: '2026-12-26T19:07:27.096412Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-26T19:07:27Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-26T19:07:27Z', message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 403, Ingress gateway/testers
          at resourceVersion 404, VirtualService gateway/podinfo at resourceVersion 405; only the routes were read: no metrics show that the requests have stopped',
        reason: RollbackActive, status: 'True', type: Proved}
      configDigests: 480bed9a07/
      decidedAt: '2026-12-26T19:07:27.034062Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
        storedAt: '2026-12-26T19:07:27.154560Z'
      message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 403, Ingress gateway/testers at resourceVersion 404, VirtualService
        gateway/podinfo at resourceVersion 405; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18
        delivered: [decided]
        deliveredAt: '2026-12-26T19:07:27.350820Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:27.205341Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-26T19:07:30.134635Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:30.134635Z'
        reference: podinfo-7b8cb8dc5d.150ffa69d827673c
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-26T19:07:30.179024Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:30.113018Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/9dcb6948-6f47-4b91-87b0-81207309cc18
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-26T19:07:30.205859Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T19:07:30.102657Z'
        reference: C0DEPLOYS:4000000005.000100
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
      proof: ['routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 403, Ingress gateway/testers at resourceVersion 404, VirtualService gateway/podinfo
          at resourceVersion 405', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2026-12-26T19:07:27.483993Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.03337
      startedAt: '2026-12-26T19:07:27.032770Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 5.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-26T19:07:27.066140Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: 480bed9a07}
      creationTimestamp: '2026-12-26T19:07:23Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 7a09f574-755d-429a-99ef-a3d3058bc1f5}
      uid: 3c9698a2-9a98-4a93-a6e1-58f4cddd85f1
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T19:07:24.987598Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      configDigests: 480bed9a07/
      configHash: 480bed9a07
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
      optInVersion: '345'
      phase: Analysing
      revision: 7b8cb8dc5d
      stableTemplateHash: 5cdfc66d4d
      startedAt: '2026-11-23T21:43:10.000000Z'
      timeline:
      - {at: '2026-12-26T19:07:24.000719Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-26T19:07:24.000719Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-26T19:07:27.049628Z', count: 1, key: 0000000000000002 True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-26T19:07:27.065659Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-26T19:07:27.075976Z', count: 1, key: '0', kind: stage, text: 5% -> 0% of traffic}
      - {at: '2026-12-26T19:07:27.094028Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-26T19:07:27.614585Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s:
          HTTPRoute gateway/testers at resourceVersion 403, Ingress gateway/testers at resourceVersion 404, VirtualService gateway/podinfo at resourceVersion 405;
          only the routes were read: no metrics show that the requests have stopped'}
      - {at: '2026-12-26T19:07:30.093502Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      weight: 0.0
      weights:
      - {since: '2026-12-26T19:07:24.000719Z', version: '345', weight: 5.0}
      - {since: '2026-12-26T19:07:27.075976Z', version: '405', weight: 0.0}
recordedAt: '2026-12-26T19:07:38.159856+00:00'
