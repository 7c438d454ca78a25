# Objects as the daemon of commit a5eb7e5a left them: Flagger has promoted an image together with a setting, and both settings have copies.
objects:
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app: podinfo}
      name: podinfo
      namespace: flagger
      uid: 43cf7fa8-ed84-404d-8adc-922001dc1178
    spec:
      progressDeadlineSeconds: 600
      replicas: 0
      revisionHistoryLimit: 10
      selector:
        matchLabels: {app: podinfo}
      strategy:
        rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
        type: RollingUpdate
      template:
        metadata:
          labels: {app: podinfo}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:4
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 0
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:02:30Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable,
        status: 'True', type: Progressing}
      - {lastTransitionTime: '2026-11-23T07:00:00Z', lastUpdateTime: '2026-11-23T07:00:00Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable,
        status: 'True', type: Available}
      observedGeneration: 11
      readyReplicas: 0
      replicas: 0
      unavailableReplicas: 0
      updatedReplicas: 0
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app: podinfo-primary}
      name: podinfo-primary
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: 62709299-74af-4c0c-aa18-dd64c44efc41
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
          annotations: {flagger-id: d58fee49-807a-4934-ab5c-a3ea3ddd4836}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:4
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2026-11-23T07:00:10Z', lastUpdateTime: '2026-11-23T07:02:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable,
        status: 'True', type: Progressing}
      - {lastTransitionTime: '2026-11-23T07:00:10Z', lastUpdateTime: '2026-11-23T07:00:10Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable,
        status: 'True', type: Available}
      observedGeneration: 4
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      name: podinfo-65bccfccd7
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 43cf7fa8-ed84-404d-8adc-922001dc1178}
      uid: 448b7edb-797a-4866-a8ec-7d32dded7bbc
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 65bccfccd7}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: 65bccfccd7}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app: podinfo, pod-template-hash: 66778554c8}
      name: podinfo-66778554c8
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 43cf7fa8-ed84-404d-8adc-922001dc1178}
      uid: 9361ba86-77fd-4821-94d0-3b16678fd1cf
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 66778554c8}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: 66778554c8}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:4
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      name: podinfo-685b957c64
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 43cf7fa8-ed84-404d-8adc-922001dc1178}
      uid: 7cc81832-b8d0-4f82-9994-484d621fe1b5
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 685b957c64}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: 685b957c64}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '3'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app: podinfo, pod-template-hash: dd7fd4bb9}
      name: podinfo-dd7fd4bb9
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 43cf7fa8-ed84-404d-8adc-922001dc1178}
      uid: 349ae442-7269-4839-8cea-55e31b29e267
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: dd7fd4bb9}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: dd7fd4bb9}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:3
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '3'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app: podinfo-primary, pod-template-hash: 6bb5696599}
      name: podinfo-primary-6bb5696599
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: 62709299-74af-4c0c-aa18-dd64c44efc41}
      uid: 30288374-3658-4549-9da3-200c59a8878c
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 6bb5696599}
      template:
        metadata:
          annotations: {flagger-id: cc91f8f7-358c-40f9-ab52-a94df9aa7e1b}
          labels: {app: podinfo-primary, pod-template-hash: 6bb5696599}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:3
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app: podinfo-primary, pod-template-hash: 6f6ff84689}
      name: podinfo-primary-6f6ff84689
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: 62709299-74af-4c0c-aa18-dd64c44efc41}
      uid: 5d33f35c-32c8-44ea-97a3-2f42a7ad029a
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 6f6ff84689}
      template:
        metadata:
          annotations: {flagger-id: d25a6841-c8c3-4786-b5eb-384ff5d257a7}
          labels: {app: podinfo-primary, pod-template-hash: 6f6ff84689}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app: podinfo-primary, pod-template-hash: 7d957f6b94}
      name: podinfo-primary-7d957f6b94
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: 62709299-74af-4c0c-aa18-dd64c44efc41}
      uid: 339b2a0e-76ba-47d6-8e43-88c0480bfd46
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 7d957f6b94}
      template:
        metadata:
          annotations: {flagger-id: f329ccc2-50c7-436f-b1de-723f861ca212}
          labels: {app: podinfo-primary, pod-template-hash: 7d957f6b94}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/flagger/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-02T17:00:46Z'
      labels: {app: podinfo-primary, pod-template-hash: 7f9b5c69bd}
      name: podinfo-primary-7f9b5c69bd
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: 62709299-74af-4c0c-aa18-dd64c44efc41}
      uid: 655a0cd8-802d-413e-88a9-e0ba31a6bfa1
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 7f9b5c69bd}
      template:
        metadata:
          annotations: {flagger-id: d58fee49-807a-4934-ab5c-a3ea3ddd4836}
          labels: {app: podinfo-primary, pod-template-hash: 7f9b5c69bd}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:4
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/networking.istio.io/v1/namespaces/flagger/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-02T17:00:44Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: 39e02ade-0588-47a9-aa83-46468b065813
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
      annotations: {pullback.dev/detection: act, pullback.dev/protection: '{"at": "2027-01-02T17:00:46.605480Z", "requests": [null, "no pod of stable is ready", "check
          its pods"], "alerts": [false, "no alert can reach Pullback", "run `pullback protect flagger/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected":
          false, "coverage": {"requests": {"protocol": "HTTP", "sees": [], "misses": ["errors", "refusals", "slow answers", "hangs", "closed connections"], "remedy":
          "check its pods", "blindSpots": ["content", "no-endpoints"]}}}'}
      creationTimestamp: '2027-01-02T17:00:44Z'
      name: podinfo
      namespace: flagger
      uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4
    spec:
      analysis:
        interval: 10s
        maxWeight: 50
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 50
        threshold: 5
        webhooks:
        - metadata: {who: lab}
          name: hook-confirm-rollout
          type: confirm-rollout
          url: http://127.0.0.1:42699/podinfo/confirm-rollout
        - metadata: {who: lab}
          name: hook-pre-rollout
          type: pre-rollout
          url: http://127.0.0.1:42699/podinfo/pre-rollout
        - metadata: {who: lab}
          name: hook-rollout
          type: rollout
          url: http://127.0.0.1:42699/podinfo/rollout
        - metadata: {who: lab}
          name: hook-confirm-traffic-increase
          type: confirm-traffic-increase
          url: http://127.0.0.1:42699/podinfo/confirm-traffic-increase
        - metadata: {who: lab}
          name: hook-confirm-promotion
          type: confirm-promotion
          url: http://127.0.0.1:42699/podinfo/confirm-promotion
        - metadata: {who: lab}
          name: hook-post-rollout
          type: post-rollout
          url: http://127.0.0.1:42699/podinfo/post-rollout
        - {name: hook-event, type: event, url: 'http://127.0.0.1:42699/podinfo/event'}
        - {name: hook-rollback, type: rollback, url: 'http://127.0.0.1:40281/webhooks/flagger/rollback'}
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 0
      conditions:
      - {lastTransitionTime: '2026-11-23T07:03:10Z', lastUpdateTime: '2026-11-23T07:03:10Z', message: 'Canary analysis completed successfully, promotion finished.',
        reason: Succeeded, status: 'True', type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 66778554c8
      lastPromotedSpec: 66778554c8
      lastTransitionTime: '2026-11-23T07:03:10Z'
      phase: Succeeded
      trackedConfigs: {configmap/settings: 7694665c99}
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-configuration-1
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: aac08c6f-36b3-404c-8b1e-e1c4cb3da1eb
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"stable":[{"release":"dd7fd4bb9/13adf6a263","templateHash":"f551b37fac33d3a2","contentHash":"cf2f54c7cd0653ab/062940baee02ce4a","version":{"images":["podinfo:3"],"specHash":"cf2f54c7cd0653ab","configMaps":{"settings":"b1a917e98c12995eee9e715da6e9e26b"},"secrets":""},"recordedAt":"2027-01-02T17:00:45.289457Z"}],"copies":{"b1a917e98c12995eee9e715da6e9e26b":"podinfo-configuration-1-b1a917e98c"}}',
      phase: Configuration}
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-configuration-2
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: d3d057b1-cd93-4a90-ad25-43e53ffaf7ec
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-2
      version: ''
    status: {configuration: '{"stable":[{"release":"66778554c8/bb51024ba2","templateHash":"d7c8aa957390b223","contentHash":"9f8c8c6517c5c01c/062940baee02ce4a","version":{"images":["podinfo:4"],"specHash":"9f8c8c6517c5c01c","configMaps":{"settings":"75df71db104aac33c11d82ebc093c80e"},"secrets":""},"recordedAt":"2027-01-02T17:00:45.762971Z","changes":[{"name":"settings","before":"b1a917e98c12995eee9e715da6e9e26b","after":"75df71db104aac33c11d82ebc093c80e","writtenAt":"2027-01-02T17:00:45Z","keys":["mode"]}]},{"release":"dd7fd4bb9/13adf6a263","templateHash":"f551b37fac33d3a2","contentHash":"cf2f54c7cd0653ab/062940baee02ce4a","version":{"images":["podinfo:3"],"specHash":"cf2f54c7cd0653ab","configMaps":{"settings":"b1a917e98c12995eee9e715da6e9e26b"},"secrets":""},"recordedAt":"2027-01-02T17:00:45.289457Z"}],"copies":{"b1a917e98c12995eee9e715da6e9e26b":"podinfo-configuration-1-b1a917e98c","75df71db104aac33c11d82ebc093c80e":"podinfo-configuration-2-75df71db10"}}',
      phase: Configuration}
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: bb51024ba2}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-d7c8aa9573
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: 32b78904-785f-499b-849b-f20e745e3706
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:4']
      templateHash: d7c8aa957390b223
      version: '4'
    status:
      attempt: 1
      configDigests: bb51024ba2/
      configHash: bb51024ba2
      milestones: {bakeEndsAt: '2036-11-20T07:03:10.000000Z', promotedAt: '2027-01-02T17:00:46.189653Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:03:10.000000Z'
      revision: 66778554c8
      stableConfigDigests: 13adf6a263/
      stableContentHash: cf2f54c7cd0653ab/062940baee02ce4a
      stableTemplateHash: dd7fd4bb9
      startedAt: '2026-11-23T07:02:30.000000Z'
      timeline:
      - {at: '2027-01-02T17:00:45.803477Z', count: 1, key: run 1, kind: phase, text: analysis of revision 66778554c8 started}
      - {at: '2027-01-02T17:00:45.803477Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-02T17:00:45.941820Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-02T17:00:46.120329Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-02T17:00:46.189653Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-02T17:00:45.803477Z', stablePods: 2, version: '299', weight: 0.0}
      - {since: '2027-01-02T17:00:45.941820Z', stablePods: 2, version: '322', weight: 50.0}
      - {since: '2027-01-02T17:00:46.120329Z', stablePods: 2, version: '332', weight: 0.0}
      workloadRevision: '4'
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-02T17:00:44Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-dca8e7c393
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: 9c00e63a-09fe-48a6-bbfd-8275080ec6c2
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      attempt: 1
      milestones: {bakeEndsAt: '2036-11-20T07:01:30.000000Z', promotedAt: '2027-01-02T17:00:45.187716Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:01:30.000000Z'
      revision: 685b957c64
      stableContentHash: 219fa4d5b1e7675e/062940baee02ce4a
      stableTemplateHash: 65bccfccd7
      startedAt: '2026-11-23T07:00:30.000000Z'
      timeline:
      - {at: '2027-01-02T17:00:44.859243Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-02T17:00:44.859243Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-02T17:00:44.930952Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-02T17:00:45.129096Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-02T17:00:45.187716Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-02T17:00:44.859243Z', stablePods: 2, version: '242', weight: 0.0}
      - {since: '2027-01-02T17:00:44.930952Z', stablePods: 2, version: '255', weight: 50.0}
      - {since: '2027-01-02T17:00:45.129096Z', stablePods: 2, version: '264', weight: 0.0}
      workloadRevision: '2'
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: 13adf6a263}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-f551b37fac
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 6de3ed25-3d3d-41db-81c5-1b72d21da9e4}
      uid: c2c92a0c-5310-4dc8-87a2-c288f8907cf3
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:3']
      templateHash: f551b37fac33d3a2
      version: '3'
    status:
      attempt: 1
      configDigests: 13adf6a263/
      configHash: 13adf6a263
      milestones: {bakeEndsAt: '2036-11-20T07:02:20.000000Z', promotedAt: '2027-01-02T17:00:45.666282Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:02:20.000000Z'
      revision: dd7fd4bb9
      stableContentHash: c8eb1b705ff7f4de/062940baee02ce4a
      stableTemplateHash: 685b957c64
      startedAt: '2026-11-23T07:01:40.000000Z'
      timeline:
      - {at: '2027-01-02T17:00:45.333772Z', count: 1, key: run 1, kind: phase, text: analysis of revision dd7fd4bb9 started}
      - {at: '2027-01-02T17:00:45.333772Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-02T17:00:45.422448Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-02T17:00:45.602502Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-02T17:00:45.666282Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-02T17:00:45.333772Z', stablePods: 2, version: '264', weight: 0.0}
      - {since: '2027-01-02T17:00:45.422448Z', stablePods: 2, version: '289', weight: 50.0}
      - {since: '2027-01-02T17:00:45.602502Z', stablePods: 2, version: '299', weight: 0.0}
      workloadRevision: '3'
- collection: /api/v1/namespaces/flagger/configmaps
  object:
    apiVersion: v1
    binaryData: {}
    data: {mode: value-that-works}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/original: '{"name": "settings", "labels": {"app.kubernetes.io/managed-by": "Helm"}, "annotations": {}}'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-configuration-1-b1a917e98c
      namespace: flagger
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, kind: CanaryRevision, name: podinfo-configuration-1, uid: aac08c6f-36b3-404c-8b1e-e1c4cb3da1eb}
      uid: 079b7b61-c3f0-4345-8007-a81a8f1d5e91
- collection: /api/v1/namespaces/flagger/configmaps
  object:
    apiVersion: v1
    binaryData: {}
    data: {mode: value-that-fails}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/original: '{"name": "settings", "labels": {"app.kubernetes.io/managed-by": "Helm"}, "annotations": {}}'}
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-configuration-2-75df71db10
      namespace: flagger
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, kind: CanaryRevision, name: podinfo-configuration-2, uid: d3d057b1-cd93-4a90-ad25-43e53ffaf7ec}
      uid: e68926e5-3f01-4ac4-96cb-11ad67c759cf
- collection: /api/v1/namespaces/flagger/configmaps
  object:
    apiVersion: v1
    data: {mode: value-that-fails}
    kind: ConfigMap
    metadata:
      creationTimestamp: '2027-01-02T17:00:45Z'
      labels: {app.kubernetes.io/managed-by: Helm}
      name: settings
      namespace: flagger
      uid: 6e99f383-0ed7-435b-b395-198eb23404df
recordedAt: '2027-01-02T17:00:48.251557+00:00'
