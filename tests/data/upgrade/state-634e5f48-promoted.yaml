# Objects as the daemon of commit 634e5f48 left them: Flagger has promoted an image together with a setting.
objects:
- collection: /apis/apps/v1/namespaces/flagger/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app: podinfo}
      name: podinfo
      namespace: flagger
      uid: 142a96e3-033c-4565-b98f-dfd416a19b3e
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
          annotations: {checksum/config: bad}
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
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app: podinfo-primary}
      name: podinfo-primary
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: e56415c7-5925-4bf2-9458-d780e749b799}
      uid: a2a7dde3-3024-41e9-825b-e4e4229e0920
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
          annotations: {checksum/config: bad, flagger-id: 9791c627-f9b0-4035-92f9-ac980e9f46bb}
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
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      name: podinfo-65bccfccd7
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 142a96e3-033c-4565-b98f-dfd416a19b3e}
      uid: 754f8820-4fc9-4fdb-a8d5-eda754ecd08a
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
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      name: podinfo-685b957c64
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 142a96e3-033c-4565-b98f-dfd416a19b3e}
      uid: b9320945-614a-47a4-99c2-1b24a035c0ff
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
      creationTimestamp: '2027-01-01T10:36:15Z'
      labels: {app: podinfo, pod-template-hash: 686d4cdc68}
      name: podinfo-686d4cdc68
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 142a96e3-033c-4565-b98f-dfd416a19b3e}
      uid: 901e0814-12b7-47c6-b450-a4578f31f123
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 686d4cdc68}
      template:
        metadata:
          annotations: {checksum/config: good}
          labels: {app: podinfo, pod-template-hash: 686d4cdc68}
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
      annotations: {deployment.kubernetes.io/revision: '4'}
      creationTimestamp: '2027-01-01T10:36:17Z'
      labels: {app: podinfo, pod-template-hash: 9bd9fcff9}
      name: podinfo-9bd9fcff9
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 142a96e3-033c-4565-b98f-dfd416a19b3e}
      uid: f32b1c3e-4529-4651-a3d7-05aad6723fe1
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 9bd9fcff9}
      template:
        metadata:
          annotations: {checksum/config: bad}
          labels: {app: podinfo, pod-template-hash: 9bd9fcff9}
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
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app: podinfo-primary, pod-template-hash: 58cdb4d59b}
      name: podinfo-primary-58cdb4d59b
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: a2a7dde3-3024-41e9-825b-e4e4229e0920}
      uid: cf6c7012-c01e-4275-8410-f8dd0a2dafc8
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 58cdb4d59b}
      template:
        metadata:
          annotations: {flagger-id: d9c7aeb1-13b1-4429-8b45-3d9ffe63c202}
          labels: {app: podinfo-primary, pod-template-hash: 58cdb4d59b}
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
      creationTimestamp: '2027-01-01T10:36:19Z'
      labels: {app: podinfo-primary, pod-template-hash: 76b5b6977d}
      name: podinfo-primary-76b5b6977d
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: a2a7dde3-3024-41e9-825b-e4e4229e0920}
      uid: afa44335-4df2-4203-a15b-cd925dcf16f4
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 76b5b6977d}
      template:
        metadata:
          annotations: {checksum/config: bad, flagger-id: 9791c627-f9b0-4035-92f9-ac980e9f46bb}
          labels: {app: podinfo-primary, pod-template-hash: 76b5b6977d}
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
      annotations: {deployment.kubernetes.io/revision: '3'}
      creationTimestamp: '2027-01-01T10:36:16Z'
      labels: {app: podinfo-primary, pod-template-hash: 7bbd5ddfdc}
      name: podinfo-primary-7bbd5ddfdc
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: a2a7dde3-3024-41e9-825b-e4e4229e0920}
      uid: 309b21cf-7945-4eb0-a5f6-6cabe05aed4f
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 7bbd5ddfdc}
      template:
        metadata:
          annotations: {checksum/config: good, flagger-id: ec96ec41-e2b1-4703-890d-a5e80486bb48}
          labels: {app: podinfo-primary, pod-template-hash: 7bbd5ddfdc}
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
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-01T10:36:15Z'
      labels: {app: podinfo-primary, pod-template-hash: 865d656f9}
      name: podinfo-primary-865d656f9
      namespace: flagger
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: a2a7dde3-3024-41e9-825b-e4e4229e0920}
      uid: f5c3871e-b7ef-4cae-b9a5-c0ab35e6ecc0
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 865d656f9}
      template:
        metadata:
          annotations: {flagger-id: c62b5f7f-cba3-4d82-83d4-de5eae2df260}
          labels: {app: podinfo-primary, pod-template-hash: 865d656f9}
        spec:
          containers:
          - image: podinfo:2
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
      creationTimestamp: '2027-01-01T10:36:14Z'
      name: podinfo
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: e56415c7-5925-4bf2-9458-d780e749b799}
      uid: 4d69131d-5fd1-46c8-aa6d-06b22374c00a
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
    metadata: {creationTimestamp: '2027-01-01T10:36:14Z', name: podinfo, namespace: flagger, uid: e56415c7-5925-4bf2-9458-d780e749b799}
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
      lastAppliedSpec: 9bd9fcff9
      lastPromotedSpec: 9bd9fcff9
      lastTransitionTime: '2026-11-23T07:03:10Z'
      phase: Succeeded
      trackedConfigs: {configmap/settings: 6c9f8f578c}
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: ca88e62440}
      creationTimestamp: '2027-01-01T10:36:15Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-655937b2e2
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: e56415c7-5925-4bf2-9458-d780e749b799}
      uid: 7a343a40-881a-41fe-a449-6425e1b77ce6
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:3']
      templateHash: 655937b2e20be05c
      version: '3'
    status:
      attempt: 1
      checks:
      - at: '2027-01-01T10:36:15.579338Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-01T10:36:15.538360Z']
            release: 686d4cdc68/ca88e62440
            traffic: true
            weight: 50.0
          state: unknown
      configDigests: ca88e62440/
      configHash: ca88e62440
      milestones: {bakeEndsAt: '2026-11-23T07:12:20.000000Z', promotedAt: '2027-01-01T10:36:16.899876Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:02:20.000000Z'
      revision: 686d4cdc68
      stableTemplateHash: 685b957c64
      startedAt: '2026-11-23T07:01:40.000000Z'
      timeline:
      - {at: '2027-01-01T10:36:15.326427Z', count: 1, key: run 1, kind: phase, text: analysis of revision 686d4cdc68 started}
      - {at: '2027-01-01T10:36:15.326427Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-01T10:36:15.408040Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-01T10:36:16.757987Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-01T10:36:16.899876Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-01T10:36:15.326427Z', stablePods: 2, version: '264', weight: 0.0}
      - {since: '2027-01-01T10:36:15.408040Z', stablePods: 2, version: '283', weight: 50.0}
      - {since: '2027-01-01T10:36:16.757987Z', stablePods: 2, version: '300', weight: 0.0}
      workloadRevision: '3'
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-01T10:36:14Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-dca8e7c393
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: e56415c7-5925-4bf2-9458-d780e749b799}
      uid: af5590d1-530b-4416-ad4e-f92ee1f01518
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      attempt: 1
      milestones: {bakeEndsAt: '2026-11-23T07:11:30.000000Z', promotedAt: '2027-01-01T10:36:15.193481Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:01:30.000000Z'
      revision: 685b957c64
      stableTemplateHash: 65bccfccd7
      startedAt: '2026-11-23T07:00:30.000000Z'
      timeline:
      - {at: '2027-01-01T10:36:14.835620Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-01T10:36:14.835620Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-01T10:36:14.920956Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-01T10:36:15.103789Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-01T10:36:15.193481Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-01T10:36:14.835620Z', stablePods: 2, version: '241', weight: 0.0}
      - {since: '2027-01-01T10:36:14.920956Z', stablePods: 2, version: '254', weight: 50.0}
      - {since: '2027-01-01T10:36:15.103789Z', stablePods: 2, version: '264', weight: 0.0}
      workloadRevision: '2'
- collection: /apis/pullback.dev/v1alpha1/namespaces/flagger/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: c29d30b762}
      creationTimestamp: '2027-01-01T10:36:18Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      name: podinfo-ee5aa5db74
      namespace: flagger
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: e56415c7-5925-4bf2-9458-d780e749b799}
      uid: c9366b6c-88f0-4fef-898a-459d7993e6df
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:4']
      templateHash: ee5aa5db74bba81a
      version: '4'
    status:
      attempt: 1
      checks:
      - at: '2027-01-01T10:36:18.639981Z'
        detail: not compared, because no pod of canary runs
        gate: detection
        name: requests
        state: undecided
        verdict:
          evidence: not compared, because no pod of canary runs
          memory:
            raisedAt: ['2027-01-01T10:36:18.547819Z']
            release: 9bd9fcff9/c29d30b762
            traffic: true
            weight: 50.0
          state: unknown
      configDigests: c29d30b762/
      configHash: c29d30b762
      milestones: {bakeEndsAt: '2026-11-23T07:13:10.000000Z', promotedAt: '2027-01-01T10:36:19.928137Z', undo: false}
      phase: Promoted
      promotedAt: '2026-11-23T07:03:10.000000Z'
      revision: 9bd9fcff9
      stableConfigDigests: ca88e62440/
      stableTemplateHash: 686d4cdc68
      startedAt: '2026-11-23T07:02:30.000000Z'
      timeline:
      - {at: '2027-01-01T10:36:18.197375Z', count: 1, key: run 1, kind: phase, text: analysis of revision 9bd9fcff9 started}
      - {at: '2027-01-01T10:36:18.197375Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-01T10:36:18.356622Z', count: 1, key: '50', kind: stage, text: 0% -> 50% of traffic}
      - {at: '2027-01-01T10:36:19.753598Z', count: 1, key: '0', kind: stage, text: 50% -> 0% of traffic}
      - {at: '2027-01-01T10:36:19.928137Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-01T10:36:18.197375Z', stablePods: 2, version: '300', weight: 0.0}
      - {since: '2027-01-01T10:36:18.356622Z', stablePods: 2, version: '325', weight: 50.0}
      - {since: '2027-01-01T10:36:19.753598Z', stablePods: 2, version: '342', weight: 0.0}
      workloadRevision: '4'
- collection: /api/v1/namespaces/flagger/configmaps
  object:
    apiVersion: v1
    data: {mode: bad}
    kind: ConfigMap
    metadata: {creationTimestamp: '2027-01-01T10:36:15Z', name: settings, namespace: flagger, uid: ac97c309-d6fa-4fff-9544-1844f0fea907}
recordedAt: '2027-01-01T10:36:21.016843+00:00'
