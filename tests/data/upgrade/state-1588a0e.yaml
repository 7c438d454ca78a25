# Objects as the daemon of commit 1588a0e left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-canary, namespace: held, uid: 9ac601c1-b36a-4210-8662-dac770163930}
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-stable, namespace: held, uid: b04aa64b-93ef-4a11-b11c-d1777df9cb3f}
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server, namespace: held, uid: e193e151-bcbb-4e93-b63c-452458538856}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-26T04:23:52.690542Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-26T04:23:46Z'
      name: summit-server
      namespace: held
      uid: 97cd3407-4d87-4fa3-8d01-5a942d02c034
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-opt-in, namespace: held, uid: 3a792d20-e0e0-44cd-b8e3-50cf7f876bfb}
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
      annotations: {pullback.dev/paused-autoscaler: 'null'}
      creationTimestamp: '2026-12-26T04:23:46Z'
      name: canary
      namespace: held
      uid: 4da0e883-0f82-408b-8349-e7787f382079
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
      annotations: {pullback.dev/decided-at: '2026-12-26T04:23:52.692946Z', pullback.dev/received-at: '2026-12-26T04:23:52.691538Z'}
      creationTimestamp: '2026-12-26T04:23:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        matchedBy: canary="summit-server" in namespace held
        startsAt: '2026-12-26T04:23:52.690542Z'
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
        at: '2026-12-26T04:23:53.104651Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-26T04:23:52Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-26T04:23:52Z', message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 303, VirtualService
          held/summit-server-opt-in at resourceVersion 304', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-26T04:23:52.692946Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-26T04:23:52.776633Z'
      message: 'routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 303, VirtualService held/summit-server-opt-in at resourceVersion
        304'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
        delivered: [decided]
        deliveredAt: '2026-12-26T04:23:52.850222Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:52.776385Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T04:23:53.150130Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.121306Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T04:23:53.165132Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.165132Z'
        reference: summit-server-d6efc1cea73e0ad5.7357362bd21701f1
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-26T04:23:53.184139Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.136075Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/4dcdbea7-b373-4d8c-b5b0-7cb6b5f352ff/cleaned-up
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
      proof: ['routes read back at 0 for 0.2 s: VirtualService held/summit-server at resourceVersion 303, VirtualService held/summit-server-opt-in at resourceVersion
          304']
      provedAt: '2026-12-26T04:23:52.994171Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.015881
      startedAt: '2026-12-26T04:23:52.691538Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 25.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-26T04:23:52.707419Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-26T04:23:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 97cd3407-4d87-4fa3-8d01-5a942d02c034}
      uid: eeb2646d-ddd7-492c-a0f5-2ad805034f4d
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T04:23:47.681966Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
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
      optInVersion: '228'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-26T04:23:46.000000Z'
      timeline:
      - {at: '2026-12-26T04:23:46.687857Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-26T04:23:46.687857Z', count: 1, key: '25', kind: stage, text: 25% of traffic}
      - {at: '2026-12-26T04:23:52.699144Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-26T04:23:52.707166Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-26T04:23:52.717504Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-26T04:23:52.726357Z', count: 1, key: '0', kind: stage, text: 25% -> 0% of traffic}
      - {at: '2026-12-26T04:23:53.007519Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.2 s: VirtualService held/summit-server at resourceVersion 303, VirtualService held/summit-server-opt-in at resourceVersion 304'}
      weight: 0.0
      weights:
      - {since: '2026-12-26T04:23:46.687857Z', version: '228', weight: 25.0}
      - {since: '2026-12-26T04:23:52.726357Z', version: '304', weight: 0.0}
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-canary, namespace: running, uid: 973a874b-c32c-4826-b412-07f8410a4188}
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-stable, namespace: running, uid: bcd7508c-1d4a-4db8-9b23-add77d15e234}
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server, namespace: running, uid: 48c08ce2-9b78-4418-8582-8f0b6036fab8}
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
      creationTimestamp: '2026-12-26T04:23:46Z'
      name: summit-server
      namespace: running
      uid: 70043235-c4a3-4d03-8fff-a5fe3224b02f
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: summit-server-opt-in, namespace: running, uid: 6776b15c-fe4b-483c-a87e-894f818dabff}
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
      creationTimestamp: '2026-12-26T04:23:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 70043235-c4a3-4d03-8fff-a5fe3224b02f}
      uid: adc95fed-0900-435f-8fe9-34437c1873ad
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T04:23:47.682171Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      gates:
      - {at: '2026-12-26T04:23:46.700887Z', detail: '5% for 11 s of 30 min, 30 min left', hook: confirm-traffic-increase, opened: false, reason: soaking}
      - {at: '2026-12-26T04:23:46.658353Z', detail: no checks are configured, hook: rollout, opened: true, reason: open}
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
      optInVersion: '234'
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-26T04:23:46.000000Z'
      timeline:
      - {at: '2026-12-26T04:23:46.658353Z', count: 2, key: rollout 200 open, kind: hook, lastAt: '2026-12-26T04:23:46.693700Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-26T04:23:46.658674Z', count: 2, key: confirm-traffic-increase 403 state-unknown, kind: hook, lastAt: '2026-12-26T04:23:46.693961Z', text: 'confirm-traffic-increase
          answered 403 state-unknown: revision d6efc1cea73e0ad5 has no record yet, so the soak time is unknown'}
      - {at: '2026-12-26T04:23:46.691197Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-26T04:23:46.691197Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-26T04:23:46.700629Z', count: 21, key: rollout 200 open, kind: hook, lastAt: '2026-12-26T04:23:57.688285Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-26T04:23:46.700887Z', count: 21, key: confirm-traffic-increase 403 soaking, kind: hook, lastAt: '2026-12-26T04:23:57.688804Z', text: 'confirm-traffic-increase
          answered 403 soaking: 5% for 11 s of 30 min, 30 min left'}
      weight: 5.0
      weights:
      - {since: '2026-12-26T04:23:46.691197Z', version: '234', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: podinfo, namespace: gateway, uid: 32a958c9-56b1-4ca4-8985-ba2e98f0e617}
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
      creationTimestamp: '2026-12-26T04:23:46Z'
      name: podinfo
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 5e3fa0b2-7c58-4a43-b8b6-1f2c6f9ad0c4}
      uid: 69bd5ed1-f71e-4705-b770-35279615380b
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: testers, namespace: gateway, uid: 74dd2b69-d455-42bb-ab6b-718b2ed7e568}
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
    metadata: {creationTimestamp: '2026-12-26T04:23:46Z', name: testers, namespace: gateway, uid: 07ce67fd-f25e-486a-88a1-81f9b074257e}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-26T04:23:52.708465Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-26T04:23:46Z'
      name: podinfo
      namespace: gateway
      uid: b4d4ef92-f577-41a0-94fe-518f117e6554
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
      trackedConfigs: {configmap/podinfo: a1b2c3d4e5f60718}
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2026-12-26T04:23:52.710221Z', pullback.dev/received-at: '2026-12-26T04:23:52.709308Z'}
      creationTimestamp: '2026-12-26T04:23:52Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 72ae9bba-83b8-4bac-babe-2c1ae9bf1959
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        matchedBy: canary="podinfo" in namespace gateway
        startsAt: '2026-12-26T04:23:52.708465Z'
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
        at: '2026-12-26T04:23:52.755778Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-26T04:23:52Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-26T04:23:53Z', message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 307, Ingress gateway/testers
          at resourceVersion 308, VirtualService gateway/podinfo at resourceVersion 309', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-26T04:23:52.710221Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
        storedAt: '2026-12-26T04:23:52.784824Z'
      message: 'routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 307, Ingress gateway/testers at resourceVersion 308, VirtualService
        gateway/podinfo at resourceVersion 309'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959
        delivered: [decided]
        deliveredAt: '2026-12-26T04:23:52.853260Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:52.801171Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-26T04:23:53.197893Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.197893Z'
        reference: podinfo-7b8cb8dc5d.d1c90e0aecf30af5
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-26T04:23:53.210706Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.170954Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/72ae9bba-83b8-4bac-babe-2c1ae9bf1959
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-26T04:23:53.216585Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-26T04:23:53.156014Z'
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
      proof: ['routes read back at 0 for 0.2 s: HTTPRoute gateway/testers at resourceVersion 307, Ingress gateway/testers at resourceVersion 308, VirtualService gateway/podinfo
          at resourceVersion 309']
      provedAt: '2026-12-26T04:23:53.035319Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.026395
      startedAt: '2026-12-26T04:23:52.709308Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-26T04:23:52.735703Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-26T04:23:46Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: b4d4ef92-f577-41a0-94fe-518f117e6554}
      uid: 30cd5eb2-6aa2-4404-9696-b1be4b73937c
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - {at: '2026-12-26T04:23:47.682093Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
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
      optInVersion: '241'
      phase: Analysing
      revision: 7b8cb8dc5d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-26T04:23:46.688367Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-26T04:23:46.688367Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-26T04:23:52.720721Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-26T04:23:52.731146Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-26T04:23:52.745829Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-26T04:23:52.754324Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-26T04:23:53.057059Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s:
          HTTPRoute gateway/testers at resourceVersion 307, Ingress gateway/testers at resourceVersion 308, VirtualService gateway/podinfo at resourceVersion 309'}
      - {at: '2026-12-26T04:23:53.123453Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 30%, and Pullback set it to 0 again'}
      weight: 0.0
      weights:
      - {since: '2026-12-26T04:23:46.688367Z', version: '241', weight: 10.0}
      - {since: '2026-12-26T04:23:52.745829Z', version: '309', weight: 0.0}
recordedAt: '2026-12-26T04:24:05.221118+00:00'
