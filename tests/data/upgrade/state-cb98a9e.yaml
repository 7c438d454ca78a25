# Objects as the daemon of commit cb98a9e left them: two active rollbacks, and a release in its soak time.
objects:
- collection: /apis/apps/v1/namespaces/held/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-canary, namespace: held, uid: ceee70b0-2ddb-44a6-8cc3-53849fe1fec7}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-stable, namespace: held, uid: a3dba879-105a-45ef-b887-fe03b0117671}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server, namespace: held, uid: 953a7021-69bd-40ed-b78a-73b6a33d78a2}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-25T12:41:02.016235Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: summit-server
      namespace: held
      uid: 1270290b-8972-4a7b-9a16-1e4161e441bb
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-opt-in, namespace: held, uid: e64f9bf8-132e-43ad-a800-a4f9d05655c4}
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
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: canary
      namespace: held
      uid: bae05865-9a4c-4d21-90ae-77a610383f8b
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
      annotations: {pullback.dev/decided-at: '2026-12-25T12:41:02.021236Z', pullback.dev/received-at: '2026-12-25T12:41:02.019401Z'}
      creationTimestamp: '2026-12-25T12:41:02Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea73e0ad5
      namespace: held
      uid: 3c7d2df0-88e4-4781-a8fd-117522144f4b
    spec:
      alert:
        annotations: {summary: summit-server fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: summit-server, namespace: held, severity: critical}
        startsAt: '2026-12-25T12:41:02.016235Z'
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
        at: '2026-12-25T12:41:03.638314Z'
        autoscalers:
        - {kind: HorizontalPodAutoscaler, name: canary, namespace: held, original: 'null'}
        detail: summit-server-canary scaled from 2 to 0
        scaledDown: 1
        scaledFrom: 2
        state: Done
        templateHash: d6efc1cea73e0ad5
      conditions:
      - {lastTransitionTime: '2026-12-25T12:41:02Z', message: 'routes at 0: VirtualService held/summit-server, VirtualService held/summit-server-opt-in', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-25T12:41:03Z', message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 337, VirtualService
          held/summit-server-opt-in at resourceVersion 338', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-25T12:41:02.021236Z'
      evidence:
        configMap: summit-server-d6efc1cea73e0ad5-evidence
        missing: []
        pods: 0
        storedAt: '2026-12-25T12:41:02.361981Z'
      message: 'routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 337, VirtualService held/summit-server-opt-in at resourceVersion
        338'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b
        delivered: [decided]
        deliveredAt: '2026-12-25T12:41:02.537218Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:02.245996Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b
        rejected: []
      - attempts: 4
        channel: team
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b
        delivered: [zeroed, decided, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-25T12:41:03.801401Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:03.703516Z'
        reference: C0DEPLOYS:4000000001.000100
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-25T12:41:03.840811Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:03.735368Z'
        reference: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b/cleaned-up
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/held/summit-server-d6efc1cea73e0ad5/3c7d2df0-88e4-4781-a8fd-117522144f4b
        delivered: [decided, zeroed, evidence-stored, proved, cleaned-up]
        deliveredAt: '2026-12-25T12:41:03.857689Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:03.773782Z'
        reference: summit-server-d6efc1cea73e0ad5.7c514748a10745e1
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
      proof: ['routes read back at 0 for 0.3 s: VirtualService held/summit-server at resourceVersion 337, VirtualService held/summit-server-opt-in at resourceVersion
          338']
      provedAt: '2026-12-25T12:41:03.373602Z'
      revision: d6efc1cea73e0ad5
      secondsToZero: 0.027944
      startedAt: '2026-12-25T12:41:02.019401Z'
      version: v4
      weights:
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 25.0, path: 'http[1]', route: VirtualService held/summit-server}
      - {after: 0.0, before: 100.0, path: 'http[0]', route: VirtualService held/summit-server-opt-in}
      zeroedAt: '2026-12-25T12:41:02.047345Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/held/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-25T12:40:55Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: held
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 1270290b-8972-4a7b-9a16-1e4161e441bb}
      uid: 046b644d-a2aa-4b38-84f7-d3c381c85fb9
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-25T12:40:56.652425Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.held/canary, pullback.dev/stable: summit-server.held/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-25T12:40:51.000000Z'
      timeline:
      - {at: '2026-12-25T12:40:55.652375Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-25T12:40:55.652375Z', count: 1, key: '25', kind: stage, text: 25% of traffic}
      - {at: '2026-12-25T12:41:02.030259Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-25T12:41:02.046343Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-25T12:41:02.054487Z', count: 1, key: '0', kind: stage, text: 25% -> 0% of traffic}
      - {at: '2026-12-25T12:41:02.087608Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService
          held/summit-server, VirtualService held/summit-server-opt-in'}
      - {at: '2026-12-25T12:41:03.394135Z', count: 1, key: summit-server-d6efc1cea73e0ad5 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0
          for 0.3 s: VirtualService held/summit-server at resourceVersion 337, VirtualService held/summit-server-opt-in at resourceVersion 338'}
      weight: 0.0
      weights:
      - {since: '2026-12-25T12:40:55.652375Z', version: '225', weight: 25.0}
      - {since: '2026-12-25T12:41:02.054487Z', version: '270', weight: 0.0}
- collection: /apis/apps/v1/namespaces/running/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-canary, namespace: running, uid: 829a10f7-bdd8-410b-b290-feb5b6646b88}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-stable, namespace: running, uid: fed65b68-e7e1-4718-8d43-6caa5458e139}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server, namespace: running, uid: 2fdb7576-ec2e-42cc-97d9-d8529844bc2d}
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
      uid: 2a05ef8d-b6bb-4b61-a100-e2aba2d11c24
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: summit-server-opt-in, namespace: running, uid: 79da3368-1bda-49de-af12-cab11fb4b228}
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
      creationTimestamp: '2026-12-25T12:40:55Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: summit-server-d6efc1cea7
      namespace: running
      ownerReferences:
      - {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server, uid: 2a05ef8d-b6bb-4b61-a100-e2aba2d11c24}
      uid: 083fb1ea-8f00-47ce-8de4-09a362a5a749
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      checks:
      - {at: '2026-12-25T12:40:56.652577Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      gates:
      - {at: '2026-12-25T12:40:55.678247Z', detail: '5% for 0.4 s of 30 min, 30 min left', hook: confirm-traffic-increase, opened: false, reason: soaking}
      - {at: '2026-12-25T12:40:55.637364Z', detail: no checks are configured, hook: rollout, opened: true, reason: open}
      phase: Analysing
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.running/canary, pullback.dev/stable: summit-server.running/stable, pullback.dev/stable-workload: summit-server-stable,
        pullback.dev/workload: summit-server-canary}
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2026-12-25T12:40:51.000000Z'
      timeline:
      - {at: '2026-12-25T12:40:55.637364Z', count: 2, key: rollout 200 open, kind: hook, lastAt: '2026-12-25T12:40:55.668893Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-25T12:40:55.637672Z', count: 2, key: confirm-traffic-increase 403 state-unknown, kind: hook, lastAt: '2026-12-25T12:40:55.669159Z', text: 'confirm-traffic-increase
          answered 403 state-unknown: revision d6efc1cea73e0ad5 has no record yet, so the soak time is unknown'}
      - {at: '2026-12-25T12:40:55.661444Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2026-12-25T12:40:55.661444Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2026-12-25T12:40:55.677961Z', count: 19, key: rollout 200 open, kind: hook, lastAt: '2026-12-25T12:40:56.075067Z', text: 'rollout answered 200 open:
          no checks are configured'}
      - {at: '2026-12-25T12:40:55.678247Z', count: 19, key: confirm-traffic-increase 403 soaking, kind: hook, lastAt: '2026-12-25T12:40:56.075366Z', text: 'confirm-traffic-increase
          answered 403 soaking: 5% for 0.4 s of 30 min, 30 min left'}
      weight: 5.0
      weights:
      - {since: '2026-12-25T12:40:55.661444Z', version: '230', weight: 5.0}
- collection: /apis/apps/v1/namespaces/gateway/deployments
  object:
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: podinfo, namespace: gateway, uid: cf229fcc-839a-4b9d-9728-8f59a1eccb5d}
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
      uid: 92e88e8b-bb84-4f84-b6c7-6ad40645bc7d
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: testers, namespace: gateway, uid: 22c4c110-abe8-419e-b6b9-4f9bea487127}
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
    metadata: {creationTimestamp: '2026-12-25T12:40:51Z', name: testers, namespace: gateway, uid: 6474b9cd-8200-4d24-9947-370dce48f4e6}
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
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2026-12-25T12:41:02.055885Z CanaryHighErrorRate'}
      creationTimestamp: '2026-12-25T12:40:51Z'
      name: podinfo
      namespace: gateway
      uid: a958b3f7-e71b-48a8-b592-15c14a640d4f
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
      annotations: {pullback.dev/decided-at: '2026-12-25T12:41:02.080880Z', pullback.dev/received-at: '2026-12-25T12:41:02.074208Z'}
      creationTimestamp: '2026-12-25T12:41:02Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-7b8cb8dc5d
      namespace: gateway
      uid: 4b186590-4e11-4511-a9cd-946c0498f286
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: gateway, severity: critical}
        startsAt: '2026-12-25T12:41:02.055885Z'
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
        at: '2026-12-25T12:41:02.318057Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: 0f5b5af57aba9e74
      conditions:
      - {lastTransitionTime: '2026-12-25T12:41:02Z', message: 'routes at 0: HTTPRoute gateway/testers, Ingress gateway/testers, VirtualService gateway/podinfo', reason: RollbackActive,
        status: 'True', type: Zeroed}
      - {lastTransitionTime: '2026-12-25T12:41:03Z', message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 339, Ingress gateway/testers
          at resourceVersion 340, VirtualService gateway/podinfo at resourceVersion 277', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2026-12-25T12:41:02.080880Z'
      driftCorrections: 1
      evidence:
        configMap: podinfo-7b8cb8dc5d-evidence
        missing: ['deployment podinfo-primary: NotFound: GET /apis/apps/v1/namespaces/gateway/deployments/podinfo-primary: HTTP 404 NotFound: deployments.apps "podinfo-primary"
            not found']
        pods: 0
        storedAt: '2026-12-25T12:41:02.424452Z'
      message: 'routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 339, Ingress gateway/testers at resourceVersion 340, VirtualService
        gateway/podinfo at resourceVersion 277'
      notices:
      - attempts: 1
        channel: pager
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286
        delivered: [decided]
        deliveredAt: '2026-12-25T12:41:02.572777Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:02.420259Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286
        rejected: []
      - attempts: 5
        channel: events
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-25T12:41:05.305326Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:05.230067Z'
        reference: podinfo-7b8cb8dc5d.27308413e918377a
        rejected: []
      - attempts: 5
        channel: machine
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286
        delivered: [decided, zeroed, evidence-stored, proved, drift-corrected]
        deliveredAt: '2026-12-25T12:41:05.317296Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:05.209110Z'
        reference: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286/drift-corrected
        rejected: []
      - attempts: 5
        channel: team
        dedupKey: pullback/gateway/podinfo-7b8cb8dc5d/4b186590-4e11-4511-a9cd-946c0498f286
        delivered: [zeroed, decided, evidence-stored, proved, drift-corrected, reply-drift-corrected]
        deliveredAt: '2026-12-25T12:41:05.330179Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2026-12-25T12:41:05.191087Z'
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
      proof: ['routes read back at 0 for 0.3 s: HTTPRoute gateway/testers at resourceVersion 339, Ingress gateway/testers at resourceVersion 340, VirtualService gateway/podinfo
          at resourceVersion 277']
      provedAt: '2026-12-25T12:41:03.531522Z'
      revision: 7b8cb8dc5d
      secondsToZero: 0.108318
      startedAt: '2026-12-25T12:41:02.074208Z'
      version: v2
      weights:
      - {after: 0.0, before: 100.0, path: 'rules[0]', route: HTTPRoute gateway/testers}
      - {after: 0.0, before: 100.0, path: 'rules[0].http.paths[1]', route: Ingress gateway/testers}
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService gateway/podinfo}
      zeroedAt: '2026-12-25T12:41:02.182526Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/gateway/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2026-12-25T12:40:55Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-0f5b5af57a
      namespace: gateway
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: a958b3f7-e71b-48a8-b592-15c14a640d4f}
      uid: c86f04f6-3e7d-4ddf-bd22-6a1b3a182ad7
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['registry.example:5000/podinfo:v2']
      templateHash: 0f5b5af57aba9e74
      version: v2
    status:
      attempt: 1
      checks:
      - {at: '2026-12-25T12:40:56.650322Z', detail: 'not compared, because no pod of canary runs', gate: detection, name: requests, state: undecided}
      phase: Analysing
      revision: 7b8cb8dc5d
      startedAt: '2026-11-23T07:00:00.000000Z'
      timeline:
      - {at: '2026-12-25T12:40:55.654661Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7b8cb8dc5d started}
      - {at: '2026-12-25T12:40:55.654661Z', count: 1, key: '10', kind: stage, text: 10% of traffic}
      - {at: '2026-12-25T12:41:02.121188Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary
          back (alert-fires)'}
      - {at: '2026-12-25T12:41:02.180474Z', count: 1, key: podinfo-7b8cb8dc5d Pending, kind: rollback, text: the rollback begins}
      - {at: '2026-12-25T12:41:02.183124Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2026-12-25T12:41:02.292434Z', count: 1, key: podinfo-7b8cb8dc5d Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: HTTPRoute gateway/testers,
          Ingress gateway/testers, VirtualService gateway/podinfo'}
      - {at: '2026-12-25T12:41:03.575725Z', count: 1, key: podinfo-7b8cb8dc5d Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.3 s:
          HTTPRoute gateway/testers at resourceVersion 339, Ingress gateway/testers at resourceVersion 340, VirtualService gateway/podinfo at resourceVersion 277'}
      - {at: '2026-12-25T12:41:05.181271Z', count: 1, key: raised VirtualService gateway/podinfo, kind: rollback, text: 'somebody raised VirtualService gateway/podinfo
          to 10%, and Pullback set it to 0 again'}
      weight: 0.0
      weights:
      - {since: '2026-12-25T12:40:55.654661Z', version: '237', weight: 10.0}
      - {since: '2026-12-25T12:41:02.183124Z', version: '277', weight: 0.0}
recordedAt: '2026-12-25T12:41:12.249497+00:00'
