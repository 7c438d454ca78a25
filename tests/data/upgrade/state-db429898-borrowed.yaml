# Objects as the daemon of commit db429898 left them: fields of teams that it has changed for a time, a freeze and a bake.
objects:
- collection: /apis/flagger.app/v1beta1/namespaces/suspended/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/held-at: 685b957c64 0 0, pullback.dev/hold: '{"release": "685b957c64", "since": "2027-01-08T11:04:00.751289Z", "evidence": "403 for /cart", "cause": "strike"}', pullback.dev/protection: '{"at": "2027-01-08T11:03:48.364993Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect suspended/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/suspension: '{"release": "685b957c64", "hasPassedStart": true, "field": "suspend", "original": null}', pullback.dev/webhooks: '{"webhooks": [{"name": "pullback-rollback", "type": "rollback", "url": "http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/rollback", "timeout": "3s"}, {"name": "pullback-confirm-traffic-increase", "type": "confirm-traffic-increase", "url": "http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}, {"name": "pullback-confirm-promotion", "type": "confirm-promotion", "url": "http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/confirm-promotion", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}], "followsAnnotation": true, "release": "", "restorations": 0, "reported": false}'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 3
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:metrics': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:progressDeadlineSeconds': {}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}, 'f:spec': {'f:analysis': {'f:webhooks': {}}}}, manager: person, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:failedChecks': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {}}}, manager: flagger, operation: Update, subresource: status, time: '2027-01-08T11:03:51Z'}
      name: podinfo
      namespace: suspended
      uid: b07d83ea-3761-47d3-9213-c766422d0656
    spec:
      analysis:
        interval: 10s
        maxWeight: 15
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: migrate, type: pre-rollout, url: 'http://127.0.0.1:38109/podinfo/pre-rollout'}
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://suspended:71fd2ad1e1e49264a4c0fa325ffbc7ff22cafcc2e47a4df61411e7261e02116a@127.0.0.1:42983/webhooks/flagger/confirm-promotion
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      suspend: true
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:50Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'New revision detected, progressing canary analysis.', reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 685b957c64
      lastPromotedSpec: 65bccfccd7
      lastTransitionTime: '2027-01-08T11:03:51Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/suspended/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 4
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo
      namespace: suspended
      uid: 9fc13d58-649d-40ac-930d-384de7c8bc40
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
          labels: {app: podinfo}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 4
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/apps/v1/namespaces/suspended/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 9f071c82-adb3-49b4-bd7d-00a85a6262a5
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
          annotations: {flagger-id: 40fa06e1-95b7-408a-bf1d-f6cc0b749b74}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 1
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /api/v1/namespaces/suspended/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:47Z'}
      name: podinfo
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 728958f7-dedd-410b-aecc-5d206266dab1
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /api/v1/namespaces/suspended/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-canary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-canary
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 0de75bfb-ea34-4c97-923f-ac17d778ed16
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo}
      type: ClusterIP
- collection: /api/v1/namespaces/suspended/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 17633129-bea9-4455-98f1-4a2c34b82b73
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /apis/networking.istio.io/v1/namespaces/suspended/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      generation: 4
      managedFields:
      - {apiVersion: networking.istio.io/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:51Z'}
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:http': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: podinfo
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 4ab39e4e-61d7-42c9-a92f-1f10e6151334
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/apps/v1/namespaces/suspended/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-65bccfccd7
      namespace: suspended
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 9fc13d58-649d-40ac-930d-384de7c8bc40}
      uid: 8c2f164e-1d25-4c10-8fb7-eeee71ca732d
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
- collection: /apis/apps/v1/namespaces/suspended/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      name: podinfo-685b957c64
      namespace: suspended
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 9fc13d58-649d-40ac-930d-384de7c8bc40}
      uid: 1149933a-8c4c-4031-a855-b387aa348415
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
- collection: /apis/apps/v1/namespaces/suspended/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 8cb559585}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary-8cb559585
      namespace: suspended
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: 9f071c82-adb3-49b4-bd7d-00a85a6262a5}
      uid: 2e988187-eb54-4d62-9a59-b18659eb559a
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 8cb559585}
      template:
        metadata:
          annotations: {flagger-id: 40fa06e1-95b7-408a-bf1d-f6cc0b749b74}
          labels: {app: podinfo-primary, pod-template-hash: 8cb559585}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/suspended/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:48Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo-configuration-1
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: ba65ec6e-a80b-4989-a351-c53570039c67
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"stable":[{"release":"65bccfccd7","templateHash":"3621124be046617d","contentHash":"219fa4d5b1e7675e/062940baee02ce4a","version":{"images":["podinfo:1"],"specHash":"219fa4d5b1e7675e","secrets":""},"recordedAt":"2027-01-08T11:03:48.181845Z"}],"candidate":{"release":"685b957c64","templateHash":"dca8e7c393fc0811","contentHash":"c8eb1b705ff7f4de/062940baee02ce4a","version":{"images":["podinfo:2"],"specHash":"c8eb1b705ff7f4de","secrets":""},"recordedAt":"2027-01-08T11:03:50.270909Z"}}', phase: Configuration}
- collection: /apis/pullback.dev/v1alpha1/namespaces/suspended/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:gates': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      name: podinfo-dca8e7c393
      namespace: suspended
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: b07d83ea-3761-47d3-9213-c766422d0656}
      uid: 94d993dd-898d-4573-ad37-64f632a833c6
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      attempt: 1
      gates:
      - {at: '2027-01-08T11:03:51.052481Z', detail: nothing holds the weight, hook: confirm-traffic-increase, opened: true, reason: open}
      phase: Analysing
      revision: 685b957c64
      stableContentHash: 219fa4d5b1e7675e/062940baee02ce4a
      stableTemplateHash: 65bccfccd7
      startedAt: '2027-01-08T11:03:50.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:50.305475Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-08T11:03:50.305475Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-08T11:03:51.052481Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:51.086941Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      - {at: '2027-01-08T11:03:51.839059Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:51.864165Z', count: 1, key: '10', kind: stage, text: 5% -> 10% of traffic}
      - {at: '2027-01-08T11:04:00.781853Z', count: 1, key: strike, kind: check, text: 'a strike begins: 403 for /cart'}
      - {at: '2027-01-08T11:04:00.796605Z', count: 1, key: set back to 0, kind: action, text: '10% was set back to 0%: 403 for /cart'}
      - {at: '2027-01-08T11:04:00.824527Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:03:50.305475Z', stablePods: 2, version: '299', weight: 0.0}
      - {since: '2027-01-08T11:03:51.086941Z', stablePods: 2, version: '412', weight: 5.0}
      - {since: '2027-01-08T11:03:51.864165Z', stablePods: 2, version: '433', weight: 10.0}
      - {since: '2027-01-08T11:04:00.824527Z', stablePods: 2, version: '588', weight: 0.0}
      workloadRevision: '2'
- collection: /apis/flagger.app/v1beta1/namespaces/threshold/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/held-at: 6cdc78f748/5144cd2696 0 0, pullback.dev/hold: '{"release": "6cdc78f748/5144cd2696", "since": "2027-01-08T11:04:00.753118Z", "evidence": "403 for /cart", "cause": "strike"}', pullback.dev/protection: '{"at": "2027-01-08T11:03:48.371997Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect threshold/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/suspension: '{"release": "6cdc78f748/5144cd2696", "hasPassedStart": true, "field": "canaryReadyThreshold", "original": 75}', pullback.dev/webhooks: '{"webhooks": [{"name": "pullback-rollback", "type": "rollback", "url": "http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/rollback", "timeout": "3s"}, {"name": "pullback-confirm-traffic-increase", "type": "confirm-traffic-increase", "url": "http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}, {"name": "pullback-confirm-promotion", "type": "confirm-promotion", "url": "http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/confirm-promotion", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}], "followsAnnotation": true, "release": "", "restorations": 0, "reported": false}'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 4
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:metrics': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:progressDeadlineSeconds': {}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}, 'f:spec': {'f:analysis': {'f:webhooks': {}}}}, manager: person, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:failedChecks': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {.: {}, 'f:configmap/settings': {}}}}, manager: flagger, operation: Update, subresource: status, time: '2027-01-08T11:03:52Z'}
      name: podinfo
      namespace: threshold
      uid: d8108e7b-7c81-491b-8bfb-2031d89e362c
    spec:
      analysis:
        canaryReadyThreshold: 200
        interval: 10s
        maxWeight: 15
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: migrate, type: pre-rollout, url: 'http://127.0.0.1:35521/podinfo/pre-rollout'}
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://threshold:29e100f841bfcc9e947eac88e421d9f162ddbe8df9e1d4575305d49c9341ca58@127.0.0.1:42983/webhooks/flagger/confirm-promotion
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:50Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'New revision detected, progressing canary analysis.', reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 6cdc78f748
      lastPromotedSpec: 697db777bc
      lastTransitionTime: '2027-01-08T11:03:52Z'
      phase: Progressing
      trackedConfigs: {configmap/settings: 76668fc8d6}
- collection: /apis/apps/v1/namespaces/threshold/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 5
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo
      namespace: threshold
      uid: a65cd3f6-002a-4ea7-81eb-ad76548c232e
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
          labels: {app: podinfo}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 5
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/apps/v1/namespaces/threshold/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: cbf35f57-7b76-4bd9-9181-ad7fbd98c6ba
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
          annotations: {flagger-id: 4694bf43-3b98-4e5e-a6ad-c43876a2b700}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 1
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /api/v1/namespaces/threshold/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:47Z'}
      name: podinfo
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: 052e2f09-a6ee-4539-b0d0-43a8c8adb152
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /api/v1/namespaces/threshold/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-canary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-canary
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: b1340747-071a-4cc1-a813-05837e6a48c4
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo}
      type: ClusterIP
- collection: /api/v1/namespaces/threshold/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: 63154bbd-37a0-47dd-a876-645091d7c74c
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /apis/networking.istio.io/v1/namespaces/threshold/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      generation: 4
      managedFields:
      - {apiVersion: networking.istio.io/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:52Z'}
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:http': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: podinfo
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: e2a52213-862b-4755-8b5b-9b8d9eeda78b
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/apps/v1/namespaces/threshold/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 697db777bc}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-697db777bc
      namespace: threshold
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: a65cd3f6-002a-4ea7-81eb-ad76548c232e}
      uid: a7e187a0-98a3-43b7-a6ab-b447c9a80bb9
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 697db777bc}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: 697db777bc}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/threshold/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 6cdc78f748}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      name: podinfo-6cdc78f748
      namespace: threshold
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: a65cd3f6-002a-4ea7-81eb-ad76548c232e}
      uid: aeabea9b-1888-4af3-9b1f-b130111a9185
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo, pod-template-hash: 6cdc78f748}
      template:
        metadata:
          labels: {app: podinfo, pod-template-hash: 6cdc78f748}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/threshold/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 66d6f5db8}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary-66d6f5db8
      namespace: threshold
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: cbf35f57-7b76-4bd9-9181-ad7fbd98c6ba}
      uid: cc2ffb7c-ee34-453e-b381-00aaf893c5e8
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 66d6f5db8}
      template:
        metadata:
          annotations: {flagger-id: 4694bf43-3b98-4e5e-a6ad-c43876a2b700}
          labels: {app: podinfo-primary, pod-template-hash: 66d6f5db8}
        spec:
          containers:
          - envFrom:
            - configMapRef: {name: settings}
            image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/threshold/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      annotations: {pullback.dev/first-config-hash: 5144cd2696}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/first-config-hash': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:configDigests': {}, 'f:configHash': {}, 'f:gates': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableConfigDigests': {}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      name: podinfo-6e4b09080d
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: 00b6a121-44cb-4416-8869-7d53531aefe9
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: 6e4b09080ddd9eeb
      version: '2'
    status:
      attempt: 1
      configDigests: 5144cd2696/
      configHash: 5144cd2696
      gates:
      - {at: '2027-01-08T11:03:51.301764Z', detail: nothing holds the weight, hook: confirm-traffic-increase, opened: true, reason: open}
      phase: Analysing
      revision: 6cdc78f748
      stableConfigDigests: 5144cd2696/
      stableContentHash: 9d4561975a2d568c/062940baee02ce4a
      stableTemplateHash: 697db777bc
      startedAt: '2027-01-08T11:03:50.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:50.352936Z', count: 1, key: run 1, kind: phase, text: analysis of revision 6cdc78f748 started}
      - {at: '2027-01-08T11:03:50.352936Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-08T11:03:51.301764Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:51.329599Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      - {at: '2027-01-08T11:03:52.088586Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:52.109327Z', count: 1, key: '10', kind: stage, text: 5% -> 10% of traffic}
      - {at: '2027-01-08T11:04:00.783926Z', count: 1, key: strike, kind: check, text: 'a strike begins: 403 for /cart'}
      - {at: '2027-01-08T11:04:00.796658Z', count: 1, key: set back to 0, kind: action, text: '10% was set back to 0%: 403 for /cart'}
      - {at: '2027-01-08T11:04:00.823788Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:03:50.352936Z', stablePods: 2, version: '310', weight: 0.0}
      - {since: '2027-01-08T11:03:51.329599Z', stablePods: 2, version: '428', weight: 5.0}
      - {since: '2027-01-08T11:03:52.109327Z', stablePods: 2, version: '446', weight: 10.0}
      - {since: '2027-01-08T11:04:00.823788Z', stablePods: 2, version: '589', weight: 0.0}
      workloadRevision: '2'
- collection: /apis/pullback.dev/v1alpha1/namespaces/threshold/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:48Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo-configuration-1
      namespace: threshold
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: d8108e7b-7c81-491b-8bfb-2031d89e362c}
      uid: c36efbb6-33ca-4517-b402-4b8f1c80c9a8
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"stable":[{"release":"697db777bc/5144cd2696","templateHash":"e6eadf17adac5b61","contentHash":"9d4561975a2d568c/062940baee02ce4a","version":{"images":["podinfo:1"],"specHash":"9d4561975a2d568c","configMaps":{"settings":"e6d049075954680082491caa8b0f0a6d"},"secrets":""},"recordedAt":"2027-01-08T11:03:48.189924Z"}],"candidate":{"release":"6cdc78f748/5144cd2696","templateHash":"6e4b09080ddd9eeb","contentHash":"e2cead2c982595e4/062940baee02ce4a","version":{"images":["podinfo:2"],"specHash":"e2cead2c982595e4","configMaps":{"settings":"e6d049075954680082491caa8b0f0a6d"},"secrets":""},"recordedAt":"2027-01-08T11:03:50.322289Z"},"copies":{"e6d049075954680082491caa8b0f0a6d":"podinfo-configuration-1-e6d0490759"}}', phase: Configuration}
- collection: /api/v1/namespaces/threshold/configmaps
  object:
    apiVersion: v1
    binaryData: {}
    data: {a: b}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/original: '{"name": "settings", "labels": {}, "annotations": {}}'}
      creationTimestamp: '2027-01-08T11:03:48Z'
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:binaryData': {}, 'f:data': {.: {}, 'f:a': {}}, 'f:immutable': {}, 'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/original': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}, 'f:ownerReferences': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      name: podinfo-configuration-1-e6d0490759
      namespace: threshold
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, kind: CanaryRevision, name: podinfo-configuration-1, uid: c36efbb6-33ca-4517-b402-4b8f1c80c9a8}
      uid: f4deadfd-50d3-4e05-b9e8-b12c2bf76453
- collection: /api/v1/namespaces/threshold/configmaps
  object:
    apiVersion: v1
    data: {a: b}
    kind: ConfigMap
    metadata:
      creationTimestamp: '2027-01-08T11:03:46Z'
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:data': {.: {}, 'f:a': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: settings
      namespace: threshold
      uid: dc9dfdf0-2741-4372-ac69-26d5c6f3089b
- collection: /apis/argoproj.io/v1alpha1/namespaces/argo/rollouts
  object:
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/held-at: 7bf84f9696/77b4b4f4c6 1 1, pullback.dev/hold: '{"release": "7bf84f9696", "since": "2027-01-08T11:04:00.755075Z", "evidence": "slow"}', pullback.dev/protection: '{"at": "2027-01-08T11:03:56.397285Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect argo/summit-server`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/request-repeated: '701'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      managedFields:
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:canary': {.: {}, 'f:canaryService': {}, 'f:stableService': {}, 'f:steps': {}, 'f:trafficRouting': {.: {}, 'f:istio': {.: {}, 'f:virtualService': {.: {}, 'f:name': {}, 'f:routes': {}}}}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:HPAReplicas': {}, 'f:availableReplicas': {}, 'f:blueGreen': {}, 'f:canary': {.: {}, 'f:weights': {.: {}, 'f:canary': {.: {}, 'f:podTemplateHash': {}, 'f:serviceName': {}, 'f:weight': {}}, 'f:stable': {.: {}, 'f:podTemplateHash': {}, 'f:serviceName': {}, 'f:weight': {}}}}, 'f:controllerPause': {}, 'f:currentPodHash': {}, 'f:currentStepHash': {}, 'f:currentStepIndex': {}, 'f:message': {}, 'f:observedGeneration': {}, 'f:phase': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:selector': {}, 'f:stableRS': {}, 'f:updatedReplicas': {}}}, manager: lab, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {'f:pauseConditions': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:16Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {'f:pullback.dev/held-at': {}, 'f:pullback.dev/hold': {}, 'f:pullback.dev/protection': {}, 'f:pullback.dev/request-repeated': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:16Z'}
      name: summit-server
      namespace: argo
      uid: e5a80e4b-f4a3-4485-a997-2b9a1c755f16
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
      - {reason: CanaryPauseStep, startTime: '2027-01-08T11:05:06.000000Z'}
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
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}, 'f:http': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server
      namespace: argo
      uid: dc6605c3-330a-4898-93a0-d9ad8eafdb28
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
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: summit-server}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      name: summit-server-634586e57c
      namespace: argo
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: e5a80e4b-f4a3-4485-a997-2b9a1c755f16}
      uid: c69f5c33-7def-4c6f-b793-6763aafe4020
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: ['registry.example/summit:v4']
      templateHash: 634586e57c9f0e2c
      version: v4
    status:
      attempt: 1
      phase: Analysing
      revision: 7bf84f9696
      stableTemplateHash: 789746c88d
      startedAt: '2027-01-08T11:03:55.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:55.787185Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7bf84f9696 started}
      - {at: '2027-01-08T11:03:55.787185Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2027-01-08T11:04:00.786014Z', count: 1, key: hold, kind: check, text: 'a hold begins: slow'}
      weight: 5.0
      weights:
      - {since: '2027-01-08T11:03:55.787185Z', stablePods: 4, version: '490', weight: 5.0}
- collection: /apis/pullback.dev/v1alpha1/namespaces/argo/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: summit-server}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      name: summit-server-configuration-1
      namespace: argo
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: e5a80e4b-f4a3-4485-a997-2b9a1c755f16}
      uid: 8e5cf630-e4f7-4be6-a556-33bc1c62ca1a
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"candidate":{"release":"7bf84f9696","templateHash":"634586e57c9f0e2c","contentHash":"9bf1c214ac4a5c23/062940baee02ce4a","version":{"images":["registry.example/summit:v4"],"specHash":"9bf1c214ac4a5c23","secrets":""},"recordedAt":"2027-01-08T11:03:55.755247Z"}}', phase: Configuration}
- collection: /apis/argoproj.io/v1alpha1/namespaces/paused/rollouts
  object:
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/held-at: 7bf84f9696/77b4b4f4c6 1 1, pullback.dev/paused: 'true', pullback.dev/paused-by: sandbox-admin, pullback.dev/paused-reason: a slow query, pullback.dev/protection: '{"at": "2027-01-08T11:03:56.404905Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect paused/summit-server`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/request-repeated: '573'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      managedFields:
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:canary': {.: {}, 'f:canaryService': {}, 'f:stableService': {}, 'f:steps': {}, 'f:trafficRouting': {.: {}, 'f:istio': {.: {}, 'f:virtualService': {.: {}, 'f:name': {}, 'f:routes': {}}}}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:HPAReplicas': {}, 'f:availableReplicas': {}, 'f:blueGreen': {}, 'f:canary': {.: {}, 'f:weights': {.: {}, 'f:canary': {.: {}, 'f:podTemplateHash': {}, 'f:serviceName': {}, 'f:weight': {}}, 'f:stable': {.: {}, 'f:podTemplateHash': {}, 'f:serviceName': {}, 'f:weight': {}}}}, 'f:controllerPause': {}, 'f:currentPodHash': {}, 'f:currentStepHash': {}, 'f:currentStepIndex': {}, 'f:message': {}, 'f:observedGeneration': {}, 'f:phase': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:selector': {}, 'f:stableRS': {}, 'f:updatedReplicas': {}}}, manager: lab, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {'f:pauseConditions': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      - {apiVersion: argoproj.io/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {'f:pullback.dev/held-at': {}, 'f:pullback.dev/paused': {}, 'f:pullback.dev/paused-by': {}, 'f:pullback.dev/paused-reason': {}, 'f:pullback.dev/protection': {}, 'f:pullback.dev/request-repeated': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: summit-server
      namespace: paused
      uid: b2816070-1f66-4dbb-9fdd-d80d6781ea4d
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
      - {reason: CanaryPauseStep, startTime: '2037-01-05T11:03:55.000000Z'}
      phase: Paused
      readyReplicas: 5
      replicas: 5
      selector: app=summit-server
      stableRS: 789746c88d
      updatedReplicas: 1
- collection: /apis/networking.istio.io/v1/namespaces/paused/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}, 'f:http': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server
      namespace: paused
      uid: 7868d764-c863-4e19-94bd-3e18f49656e3
    spec:
      hosts: [api.summit.internal]
      http:
      - name: primary
        route:
        - destination: {host: summit-server-stable}
          weight: 95
        - destination: {host: summit-server-canary}
          weight: 5
- collection: /apis/pullback.dev/v1alpha1/namespaces/paused/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: summit-server}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:annotations': {.: {}, 'f:advance': {}, 'f:approval': {}, 'f:paused': {}, 'f:staleAdvance': {}, 'f:staleApproval': {}}, 'f:attempt': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      name: summit-server-634586e57c
      namespace: paused
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: b2816070-1f66-4dbb-9fdd-d80d6781ea4d}
      uid: 3c931950-68c0-4bb7-9341-d0fcda111f5a
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: ['registry.example/summit:v4']
      templateHash: 634586e57c9f0e2c
      version: v4
    status:
      annotations: {advance: '', approval: '', paused: 'true', staleAdvance: '', staleApproval: ''}
      attempt: 1
      phase: Analysing
      revision: 7bf84f9696
      stableTemplateHash: 789746c88d
      startedAt: '2027-01-08T11:03:55.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:55.812271Z', count: 1, key: run 1, kind: phase, text: analysis of revision 7bf84f9696 started}
      - {at: '2027-01-08T11:03:55.812271Z', count: 1, key: '5', kind: stage, text: 5% of traffic}
      - {at: '2027-01-08T11:04:00.408626Z', count: 1, key: paused, kind: action, text: 'paused by sandbox-admin: a slow query'}
      weight: 5.0
      weights:
      - {since: '2027-01-08T11:03:55.812271Z', stablePods: 4, version: '495', weight: 5.0}
- collection: /apis/pullback.dev/v1alpha1/namespaces/paused/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: summit-server}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      name: summit-server-configuration-1
      namespace: paused
      ownerReferences:
      - {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server, uid: b2816070-1f66-4dbb-9fdd-d80d6781ea4d}
      uid: db2e4caf-2701-4c61-a438-b9d780024d12
    spec:
      canaryRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: summit-server}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"candidate":{"release":"7bf84f9696","templateHash":"634586e57c9f0e2c","contentHash":"9bf1c214ac4a5c23/062940baee02ce4a","version":{"images":["registry.example/summit:v4"],"specHash":"9bf1c214ac4a5c23","secrets":""},"recordedAt":"2027-01-08T11:03:55.794125Z"}}', phase: Configuration}
- collection: /apis/flagger.app/v1beta1/namespaces/frozen/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/freeze: '{"by": "sandbox-admin", "reason": "an incident"}', pullback.dev/held-at: 685b957c64 0 0, pullback.dev/protection: '{"at": "2027-01-08T11:03:48.380670Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect frozen/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/webhooks: '{"webhooks": [{"name": "pullback-rollback", "type": "rollback", "url": "http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/rollback", "timeout": "3s"}, {"name": "pullback-confirm-traffic-increase", "type": "confirm-traffic-increase", "url": "http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}, {"name": "pullback-confirm-promotion", "type": "confirm-promotion", "url": "http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/confirm-promotion", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}], "followsAnnotation": true, "release": "", "restorations": 0, "reported": false}'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 2
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:metrics': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:progressDeadlineSeconds': {}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}, 'f:spec': {'f:analysis': {'f:webhooks': {}}}}, manager: person, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:failedChecks': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {}}}, manager: flagger, operation: Update, subresource: status, time: '2027-01-08T11:03:52Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {'f:pullback.dev/freeze': {}, 'f:pullback.dev/held-at': {}, 'f:pullback.dev/protection': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: podinfo
      namespace: frozen
      uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778
    spec:
      analysis:
        interval: 10s
        maxWeight: 15
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: migrate, type: pre-rollout, url: 'http://127.0.0.1:35273/podinfo/pre-rollout'}
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://frozen:d2d1363a139f73321e669aa6fc4ba9746f977b7e08bd9541cbf8bf4d350f553a@127.0.0.1:42983/webhooks/flagger/confirm-promotion
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:50Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'New revision detected, progressing canary analysis.', reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 685b957c64
      lastPromotedSpec: 65bccfccd7
      lastTransitionTime: '2027-01-08T11:03:52Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/frozen/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 4
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo
      namespace: frozen
      uid: 12158d78-9014-4c2e-8a89-3ffc0d6341ab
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
          labels: {app: podinfo}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 4
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/apps/v1/namespaces/frozen/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: b4621edc-7b0a-451d-8abb-6f90366227df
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
          annotations: {flagger-id: 32b0000d-e8d3-488e-ab4d-edef84e3ae7f}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 1
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /api/v1/namespaces/frozen/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:47Z'}
      name: podinfo
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: 27597853-deb0-4289-9710-fe1f6a0d6cad
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /api/v1/namespaces/frozen/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-canary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-canary
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: 381dae57-3d6b-41f0-96da-6f5631661679
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo}
      type: ClusterIP
- collection: /api/v1/namespaces/frozen/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: 669496af-192c-46f3-8f10-a7307167703a
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /apis/networking.istio.io/v1/namespaces/frozen/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      generation: 3
      managedFields:
      - {apiVersion: networking.istio.io/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}, 'f:http': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:52Z'}
      name: podinfo
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: bb94dec7-f59e-4f70-a973-6610087ee959
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 90
        - destination: {host: podinfo-canary}
          weight: 10
- collection: /apis/apps/v1/namespaces/frozen/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-65bccfccd7
      namespace: frozen
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 12158d78-9014-4c2e-8a89-3ffc0d6341ab}
      uid: d57d3dca-eb04-4513-a918-40f355e9493d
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
- collection: /apis/apps/v1/namespaces/frozen/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      name: podinfo-685b957c64
      namespace: frozen
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 12158d78-9014-4c2e-8a89-3ffc0d6341ab}
      uid: 241cc75c-0245-4d1d-bf24-1898dba0e58d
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
- collection: /apis/apps/v1/namespaces/frozen/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 7c46d58f66}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary-7c46d58f66
      namespace: frozen
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: b4621edc-7b0a-451d-8abb-6f90366227df}
      uid: 75013876-c485-4da6-b017-a469ad854439
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 7c46d58f66}
      template:
        metadata:
          annotations: {flagger-id: 32b0000d-e8d3-488e-ab4d-edef84e3ae7f}
          labels: {app: podinfo-primary, pod-template-hash: 7c46d58f66}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/frozen/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:48Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo-configuration-1
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: 20f94b38-63bd-4a1e-8e07-77eaf4b8d918
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"stable":[{"release":"65bccfccd7","templateHash":"3621124be046617d","contentHash":"219fa4d5b1e7675e/062940baee02ce4a","version":{"images":["podinfo:1"],"specHash":"219fa4d5b1e7675e","secrets":""},"recordedAt":"2027-01-08T11:03:48.189230Z"}],"candidate":{"release":"685b957c64","templateHash":"dca8e7c393fc0811","contentHash":"c8eb1b705ff7f4de/062940baee02ce4a","version":{"images":["podinfo:2"],"specHash":"c8eb1b705ff7f4de","secrets":""},"recordedAt":"2027-01-08T11:03:50.294216Z"}}', phase: Configuration}
- collection: /apis/pullback.dev/v1alpha1/namespaces/frozen/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:annotations': {.: {}, 'f:advance': {}, 'f:approval': {}, 'f:paused': {}, 'f:staleAdvance': {}, 'f:staleApproval': {}}, 'f:attempt': {}, 'f:gates': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      name: podinfo-dca8e7c393
      namespace: frozen
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: 233f32ff-8ce8-4a31-92cc-ef699e9cf778}
      uid: 71c296b6-a3f5-481e-a397-fc5bcec89409
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      annotations: {advance: '', approval: '', paused: 'true', staleAdvance: '', staleApproval: ''}
      attempt: 1
      gates:
      - {at: '2027-01-08T11:03:51.185722Z', detail: nothing holds the weight, hook: confirm-traffic-increase, opened: true, reason: open}
      phase: Analysing
      revision: 685b957c64
      stableContentHash: 219fa4d5b1e7675e/062940baee02ce4a
      stableTemplateHash: 65bccfccd7
      startedAt: '2027-01-08T11:03:50.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:50.341863Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-08T11:03:50.341863Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-08T11:03:51.185722Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:51.262923Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      - {at: '2027-01-08T11:03:52.023719Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:52.045366Z', count: 1, key: '10', kind: stage, text: 5% -> 10% of traffic}
      - {at: '2027-01-08T11:04:00.735785Z', count: 1, key: paused, kind: action, text: 'frozen by sandbox-admin: an incident'}
      weight: 10.0
      weights:
      - {since: '2027-01-08T11:03:50.341863Z', stablePods: 2, version: '300', weight: 0.0}
      - {since: '2027-01-08T11:03:51.262923Z', stablePods: 2, version: '419', weight: 5.0}
      - {since: '2027-01-08T11:03:52.045366Z', stablePods: 2, version: '440', weight: 10.0}
      workloadRevision: '2'
- collection: /apis/flagger.app/v1beta1/namespaces/failed/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {paused-by.pullback.dev/a790beef2dcf050a: '* 2027-01-08T11:04:00.712537Z CanaryHighErrorRate (seen 2027-01-08T11:04:00.714896Z)'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 2
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:metrics': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:progressDeadlineSeconds': {}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:analysis': {'f:webhooks': {}}}}, manager: person, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {}}}, manager: flagger, operation: Update, subresource: status, time: '2027-01-08T11:03:51Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {'f:failedChecks': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:00Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:paused-by.pullback.dev/a790beef2dcf050a': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:01Z'}
      name: podinfo
      namespace: failed
      uid: efe34027-3c01-428e-a7dc-09ac609cd79d
    spec:
      analysis:
        interval: 10s
        maxWeight: 15
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: migrate, type: pre-rollout, url: 'http://127.0.0.1:41413/podinfo/pre-rollout'}
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 10
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:50Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'New revision detected, progressing canary analysis.', reason: Progressing, status: Unknown, type: Promoted}
      failedChecks: 1000000000
      iterations: 0
      lastAppliedSpec: 685b957c64
      lastPromotedSpec: 65bccfccd7
      lastTransitionTime: '2027-01-08T11:03:51Z'
      phase: Progressing
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/failed/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 4
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:50Z'}
      name: podinfo
      namespace: failed
      uid: 7f8d868b-f43f-45e2-bd1b-9fa2af683b7e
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
          labels: {app: podinfo}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 4
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/apps/v1/namespaces/failed/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: ba77ddf5-fe13-4924-9c40-7d469b7aad11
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
          annotations: {flagger-id: 04704dde-fe03-41d0-b67e-8b15942b23da}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 1
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /api/v1/namespaces/failed/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:47Z'}
      name: podinfo
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: 31d15c17-761a-461e-ba36-ba645a17e9aa
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /api/v1/namespaces/failed/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-canary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-canary
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: 9fe127b1-c47e-4f2f-8147-c7f960f66fb1
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo}
      type: ClusterIP
- collection: /api/v1/namespaces/failed/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: a3ac08d8-3555-4342-8aa7-3f774fa02df6
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /apis/networking.istio.io/v1/namespaces/failed/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      generation: 4
      managedFields:
      - {apiVersion: networking.istio.io/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:51Z'}
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:http': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: podinfo
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: 2f1d9723-0218-4ff7-b96a-bb61f8d2f4b8
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/apps/v1/namespaces/failed/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-65bccfccd7
      namespace: failed
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 7f8d868b-f43f-45e2-bd1b-9fa2af683b7e}
      uid: 0e82bc9f-4ec3-4d51-82d2-9501c994d243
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
- collection: /apis/apps/v1/namespaces/failed/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      name: podinfo-685b957c64
      namespace: failed
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 7f8d868b-f43f-45e2-bd1b-9fa2af683b7e}
      uid: ced4d05b-0b97-4d08-8d19-0bfbd31b3bb2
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
- collection: /apis/apps/v1/namespaces/failed/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 5cd89c8f9b}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary-5cd89c8f9b
      namespace: failed
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: ba77ddf5-fe13-4924-9c40-7d469b7aad11}
      uid: e6c39bee-6a5f-469b-94e7-df0204f76d99
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 5cd89c8f9b}
      template:
        metadata:
          annotations: {flagger-id: 04704dde-fe03-41d0-b67e-8b15942b23da}
          labels: {app: podinfo-primary, pod-template-hash: 5cd89c8f9b}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/failed/rollbacks
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: Rollback
    metadata:
      annotations: {pullback.dev/decided-at: '2027-01-08T11:04:00.716492Z', pullback.dev/received-at: '2027-01-08T11:04:00.714896Z'}
      creationTimestamp: '2027-01-08T11:04:00Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/decided-at': {}, 'f:pullback.dev/received-at': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:alert': {.: {}, 'f:annotations': {.: {}, 'f:summary': {}, 'f:threshold': {}, 'f:value': {}}, 'f:externalURL': {}, 'f:fingerprint': {}, 'f:generatorURL': {}, 'f:labels': {.: {}, 'f:alertname': {}, 'f:canary': {}, 'f:namespace': {}, 'f:severity': {}}, 'f:matchedBy': {}, 'f:startsAt': {}}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:drill': {}, 'f:dryRun': {}, 'f:reason': {}, 'f:requestedBy': {}, 'f:revision': {}, 'f:severity': {}, 'f:trigger': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:checksum': {}, 'f:cleanup': {.: {}, 'f:at': {}, 'f:autoscalers': {}, 'f:detail': {}, 'f:scaledDown': {}, 'f:scaledFrom': {}, 'f:state': {}, 'f:templateHash': {}}, 'f:conditions': {}, 'f:decidedAt': {}, 'f:evidence': {.: {}, 'f:configMap': {}, 'f:missing': {}, 'f:pods': {}, 'f:storedAt': {}}, 'f:judgedVersion': {}, 'f:message': {}, 'f:notices': {}, 'f:originals': {}, 'f:phase': {}, 'f:proof': {}, 'f:provedAt': {}, 'f:revision': {}, 'f:secondsToZero': {}, 'f:startedAt': {}, 'f:version': {}, 'f:weights': {}, 'f:zeroedAt': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:01Z'}
      name: podinfo-685b957c64
      namespace: failed
      uid: 58e9bb59-c08f-4ef2-bb27-87b5866a7143
    spec:
      alert:
        annotations: {summary: podinfo fails, threshold: 0.5%, value: 5%}
        externalURL: http://alertmanager.example
        fingerprint: a790beef2dcf050a
        generatorURL: http://prometheus.example/graph
        labels: {alertname: CanaryHighErrorRate, canary: podinfo, namespace: failed, severity: critical}
        matchedBy: canary="podinfo" in namespace failed
        startsAt: '2027-01-08T11:04:00.712537Z'
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      drill: false
      dryRun: false
      reason: 'alert-fires: CanaryHighErrorRate'
      requestedBy: alertmanager
      revision: 685b957c64
      severity: P1
      trigger: Alert
    status:
      checksum: cf9fb4b6f
      cleanup:
        at: '2027-01-08T11:04:00.789043Z'
        autoscalers: []
        detail: for Flagger to accept the failure and scale the canary down
        scaledDown: 0
        scaledFrom: 0
        state: Waiting
        templateHash: dca8e7c393fc0811
      conditions:
      - {lastTransitionTime: '2027-01-08T11:04:00Z', message: 'routes at 0: VirtualService failed/podinfo', reason: RollbackActive, status: 'True', type: Zeroed}
      - {lastTransitionTime: '2027-01-08T11:04:01Z', message: 'routes read back at 0 for 0.2 s: VirtualService failed/podinfo at resourceVersion 579; only the routes were read: no metrics show that the requests have stopped', reason: RollbackActive, status: 'True', type: Proved}
      decidedAt: '2027-01-08T11:04:00.716492Z'
      evidence:
        configMap: podinfo-685b957c64-evidence
        missing: []
        pods: 0
        storedAt: '2027-01-08T11:04:00.869510Z'
      judgedVersion: '{"version":{"images":["podinfo:2"],"specHash":"c8eb1b705ff7f4de"},"contentHash":"c8eb1b705ff7f4de/062940baee02ce4a"}'
      message: 'routes read back at 0 for 0.2 s: VirtualService failed/podinfo at resourceVersion 579; only the routes were read: no metrics show that the requests have stopped'
      notices:
      - attempts: 4
        channel: events
        dedupKey: pullback/failed/podinfo-685b957c64/58e9bb59-c08f-4ef2-bb27-87b5866a7143
        delivered: [decided, zeroed, evidence-stored, proved]
        deliveredAt: '2027-01-08T11:04:01.048459Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:04:01.048459Z'
        reference: podinfo-685b957c64.2548cf875567b0b5
        rejected: []
      originals: []
      phase: Proved
      proof: ['routes read back at 0 for 0.2 s: VirtualService failed/podinfo at resourceVersion 579', 'only the routes were read: no metrics show that the requests have stopped']
      provedAt: '2027-01-08T11:04:01.029977Z'
      revision: 685b957c64
      secondsToZero: 0.024408
      startedAt: '2027-01-08T11:04:00.714896Z'
      version: '2'
      weights:
      - {after: 0.0, before: 10.0, path: 'http[0]', route: VirtualService failed/podinfo}
      zeroedAt: '2027-01-08T11:04:00.739304Z'
- collection: /apis/pullback.dev/v1alpha1/namespaces/failed/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:phase': {}, 'f:revision': {}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:04:01Z'}
      name: podinfo-dca8e7c393
      namespace: failed
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: efe34027-3c01-428e-a7dc-09ac609cd79d}
      uid: 4939024e-423d-4d32-b6a0-a56e894f19fa
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      attempt: 1
      phase: Analysing
      revision: 685b957c64
      stableContentHash: 219fa4d5b1e7675e/062940baee02ce4a
      stableTemplateHash: 65bccfccd7
      startedAt: '2027-01-08T11:03:50.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:50.326039Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-08T11:03:50.326039Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-08T11:03:51.184135Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      - {at: '2027-01-08T11:03:51.936170Z', count: 1, key: '10', kind: stage, text: 5% -> 10% of traffic}
      - {at: '2027-01-08T11:04:00.723939Z', count: 1, key: a790beef2dcf050a True alert-fires, kind: alert, text: 'CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)'}
      - {at: '2027-01-08T11:04:00.738998Z', count: 1, key: podinfo-685b957c64 Pending, kind: rollback, text: the rollback begins}
      - {at: '2027-01-08T11:04:00.759537Z', count: 1, key: '0', kind: stage, text: 10% -> 0% of traffic}
      - {at: '2027-01-08T11:04:00.778018Z', count: 1, key: podinfo-685b957c64 Zeroed, kind: rollback, text: 'the canary is at 0%: routes at 0: VirtualService failed/podinfo'}
      - {at: '2027-01-08T11:04:01.044731Z', count: 1, key: podinfo-685b957c64 Proved, kind: rollback, text: 'no traffic, proved: routes read back at 0 for 0.2 s: VirtualService failed/podinfo at resourceVersion 579; only the routes were read: no metrics show that the requests have stopped'}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:03:50.326039Z', stablePods: 2, version: '301', weight: 0.0}
      - {since: '2027-01-08T11:03:51.184135Z', stablePods: 2, version: '416', weight: 5.0}
      - {since: '2027-01-08T11:03:51.936170Z', stablePods: 2, version: '437', weight: 10.0}
      - {since: '2027-01-08T11:04:00.759537Z', stablePods: 2, version: '579', weight: 0.0}
      workloadRevision: '2'
- collection: /api/v1/namespaces/failed/configmaps
  object:
    apiVersion: v1
    data: {events.txt: 'there are no events

        ', summary.txt: "canary      failed/podinfo (Progressing)\nrevision    685b957c64\nrollback    failed/podinfo-685b957c64\nreason      alert-fires: CanaryHighErrorRate\ncollected   2027-01-08T11:04:00.869510Z\ncanary      podinfo: 2 of 2 pods ready\n            podinfo: podinfo:2\nstable      podinfo-primary: 2 of 2 pods ready\n            podinfo: podinfo:1\npods        0, 0 of them below\nlogs        not copied (evidence.log_lines); search your log store in namespace failed\n            for the pods and containers below; the rollback began at 2027-01-08T11:04:00.714896Z\n\nnothing is missing\n", template.diff: "--- stable\n+++ canary\n@@ -1,13 +1,11 @@\n metadata:\n-  annotations:\n-    flagger-id: 04704dde-fe03-41d0-b67e-8b15942b23da\n   labels:\n-    app: podinfo-primary\n+    app: podinfo\n spec:\n   containers:\n-  - image: podinfo:1\n+  - image: podinfo:2\n     name: podinfo\n     ports:\n     - containerPort: 9898\n       name: http\n     resources: {}\n"}
    immutable: true
    kind: ConfigMap
    metadata:
      annotations: {pullback.dev/evidence-at: '2027-01-08T11:04:00.869510Z', pullback.dev/evidence-missing: '[]', pullback.dev/evidence-pods: '0'}
      creationTimestamp: '2027-01-08T11:04:00Z'
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/canary: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:data': {.: {}, 'f:events.txt': {}, 'f:summary.txt': {}, 'f:template.diff': {}}, 'f:immutable': {}, 'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/evidence-at': {}, 'f:pullback.dev/evidence-missing': {}, 'f:pullback.dev/evidence-pods': {}}, 'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/canary': {}}, 'f:ownerReferences': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:04:00Z'}
      name: podinfo-685b957c64-evidence
      namespace: failed
      ownerReferences:
      - {apiVersion: pullback.dev/v1alpha1, blockOwnerDeletion: false, controller: false, kind: Rollback, name: podinfo-685b957c64, uid: 58e9bb59-c08f-4ef2-bb27-87b5866a7143}
      uid: 96f6b39a-4fa3-46ed-898f-8a8936ab2ea3
- collection: /apis/flagger.app/v1beta1/namespaces/baking/canaries
  object:
    apiVersion: flagger.app/v1beta1
    kind: Canary
    metadata:
      annotations: {pullback.dev/detection: act, pullback.dev/protection: '{"at": "2027-01-08T11:03:48.384632Z", "requests": [false, "detection.mode is off", ""], "alerts": [false, "no alert can reach Pullback", "run `pullback protect baking/podinfo`"], "write": [true, "Pullback may write", ""], "wasProtected": false, "measured": []}', pullback.dev/webhooks: '{"webhooks": [{"name": "pullback-rollback", "type": "rollback", "url": "http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/rollback", "timeout": "3s"}, {"name": "pullback-confirm-traffic-increase", "type": "confirm-traffic-increase", "url": "http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}, {"name": "pullback-confirm-promotion", "type": "confirm-promotion", "url": "http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/confirm-promotion", "timeout": "3s", "muteAlert": true, "metadata": {"pullback": "hold-only"}}], "followsAnnotation": true, "release": "", "restorations": 0, "reported": false}'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 2
      managedFields:
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:analysis': {.: {}, 'f:interval': {}, 'f:maxWeight': {}, 'f:metrics': {}, 'f:stepWeight': {}, 'f:threshold': {}}, 'f:progressDeadlineSeconds': {}, 'f:provider': {}, 'f:service': {.: {}, 'f:name': {}, 'f:port': {}, 'f:targetPort': {}}, 'f:targetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:46Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:pullback.dev/detection': {}}}, 'f:spec': {'f:analysis': {'f:webhooks': {}}}}, manager: person, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {'f:pullback.dev/protection': {}}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: flagger.app/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:canaryWeight': {}, 'f:conditions': {}, 'f:failedChecks': {}, 'f:iterations': {}, 'f:lastAppliedSpec': {}, 'f:lastPromotedSpec': {}, 'f:lastTransitionTime': {}, 'f:phase': {}, 'f:trackedConfigs': {}}}, manager: flagger, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      name: podinfo
      namespace: baking
      uid: dc54b686-bd91-4e38-b9e8-9910c63f5796
    spec:
      analysis:
        interval: 10s
        maxWeight: 15
        metrics:
        - interval: 1m
          name: request-success-rate
          thresholdRange: {min: 99}
        stepWeight: 5
        threshold: 5
        webhooks:
        - {name: migrate, type: pre-rollout, url: 'http://127.0.0.1:42501/podinfo/pre-rollout'}
        - {name: pullback-rollback, timeout: 3s, type: rollback, url: 'http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/rollback'}
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-traffic-increase
          timeout: 3s
          type: confirm-traffic-increase
          url: http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/confirm-traffic-increase
        - metadata: {pullback: hold-only}
          muteAlert: true
          name: pullback-confirm-promotion
          timeout: 3s
          type: confirm-promotion
          url: http://baking:ae0e53009646c804b2d216195434967bee1a927b68e0dc237046e2f74b9eb2c6@127.0.0.1:42983/webhooks/flagger/confirm-promotion
      progressDeadlineSeconds: 600
      provider: istio
      service: {name: podinfo, port: 80, targetPort: 9898}
      targetRef: {apiVersion: apps/v1, kind: Deployment, name: podinfo}
    status:
      canaryWeight: 0
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:55Z', lastUpdateTime: '2027-01-08T11:03:55Z', message: 'Canary analysis completed successfully, promotion finished.', reason: Succeeded, status: 'True', type: Promoted}
      failedChecks: 0
      iterations: 0
      lastAppliedSpec: 685b957c64
      lastPromotedSpec: 685b957c64
      lastTransitionTime: '2027-01-08T11:03:55Z'
      phase: Succeeded
      trackedConfigs: {}
- collection: /apis/apps/v1/namespaces/baking/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 5
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: lab, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      name: podinfo
      namespace: baking
      uid: 8c44e7a8-30be-401f-b6c7-1f232ff54446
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
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 0
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:50Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 5
      readyReplicas: 0
      replicas: 0
      unavailableReplicas: 0
      updatedReplicas: 0
- collection: /apis/apps/v1/namespaces/baking/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 2
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:53Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:53Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:53Z'}
      name: podinfo-primary
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: cbc97cd1-e8b7-4a58-aff5-42ed2a6e69f3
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
          annotations: {flagger-id: 32508fc1-2ec2-48ef-b283-df3203f3ec2d}
          labels: {app: podinfo-primary}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:53Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:46Z', lastUpdateTime: '2027-01-08T11:03:46Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 2
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /api/v1/namespaces/baking/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      labels: {app: podinfo}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:47Z'}
      name: podinfo
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: dc78d188-21ad-41ca-a808-61914751e461
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /api/v1/namespaces/baking/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-canary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-canary
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: 40c42988-b7ce-476d-a2a3-6e228226bf00
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo}
      type: ClusterIP
- collection: /api/v1/namespaces/baking/services
  object:
    apiVersion: v1
    kind: Service
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:46Z'
      labels: {app: podinfo-primary}
      managedFields:
      - {apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:labels': {.: {}, 'f:app': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:ports': {}, 'f:selector': {.: {}, 'f:app': {}}, 'f:type': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: aeb1010e-9128-4b06-b2f8-7814f58051f8
    spec:
      ports:
      - {name: http, port: 80, protocol: TCP, targetPort: 9898}
      selector: {app: podinfo-primary}
      type: ClusterIP
- collection: /apis/networking.istio.io/v1/namespaces/baking/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {helm.toolkit.fluxcd.io/driftDetection: disabled, kustomize.toolkit.fluxcd.io/reconcile: disabled}
      creationTimestamp: '2027-01-08T11:03:47Z'
      generation: 5
      managedFields:
      - {apiVersion: networking.istio.io/v1beta1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:helm.toolkit.fluxcd.io/driftDetection': {}, 'f:kustomize.toolkit.fluxcd.io/reconcile': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:gateways': {}, 'f:hosts': {}, 'f:http': {}}}, manager: flagger, operation: Update, time: '2027-01-08T11:03:54Z'}
      name: podinfo
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, blockOwnerDeletion: true, controller: true, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: 1bf3bf0a-08ea-4889-95b3-627178bc0143
    spec:
      gateways: [mesh]
      hosts: [podinfo]
      http:
      - route:
        - destination: {host: podinfo-primary}
          weight: 100
        - destination: {host: podinfo-canary}
          weight: 0
- collection: /apis/apps/v1/namespaces/baking/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 65bccfccd7}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-65bccfccd7
      namespace: baking
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 8c44e7a8-30be-401f-b6c7-1f232ff54446}
      uid: b8a4bae0-4aba-4eb4-b8a5-b2f221d715e6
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
- collection: /apis/apps/v1/namespaces/baking/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app: podinfo, pod-template-hash: 685b957c64}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:50Z'}
      name: podinfo-685b957c64
      namespace: baking
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo, uid: 8c44e7a8-30be-401f-b6c7-1f232ff54446}
      uid: 947c90bd-7d52-4198-bc4a-11bd6a503afc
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
- collection: /apis/apps/v1/namespaces/baking/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:53Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 56486f6466}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:53Z'}
      name: podinfo-primary-56486f6466
      namespace: baking
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: cbc97cd1-e8b7-4a58-aff5-42ed2a6e69f3}
      uid: 0926c869-520f-4ac4-a983-153c22f35e0a
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 56486f6466}
      template:
        metadata:
          annotations: {flagger-id: 32508fc1-2ec2-48ef-b283-df3203f3ec2d}
          labels: {app: podinfo-primary, pod-template-hash: 56486f6466}
        spec:
          containers:
          - image: podinfo:2
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/baking/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:46Z'
      generation: 1
      labels: {app: podinfo-primary, pod-template-hash: 6d566db644}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:annotations': {.: {}, 'f:flagger-id': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:46Z'}
      name: podinfo-primary-6d566db644
      namespace: baking
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: podinfo-primary, uid: cbc97cd1-e8b7-4a58-aff5-42ed2a6e69f3}
      uid: 90f52f1c-0ce4-4d57-a8f7-a3e80a3d2415
    spec:
      replicas: 0
      selector:
        matchLabels: {app: podinfo-primary, pod-template-hash: 6d566db644}
      template:
        metadata:
          annotations: {flagger-id: 7d726ae8-9f46-48b0-9e4e-ccaa36976072}
          labels: {app: podinfo-primary, pod-template-hash: 6d566db644}
        spec:
          containers:
          - image: podinfo:1
            name: podinfo
            ports:
            - {containerPort: 9898, name: http}
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/baking/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:48Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:48Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:configuration': {}, 'f:phase': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:53Z'}
      name: podinfo-configuration-1
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: 6bcfc9b1-0177-4634-9a8a-9f9d1903157f
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: []
      templateHash: configuration-1
      version: ''
    status: {configuration: '{"stable":[{"release":"685b957c64","templateHash":"dca8e7c393fc0811","contentHash":"c8eb1b705ff7f4de/062940baee02ce4a","version":{"images":["podinfo:2"],"specHash":"c8eb1b705ff7f4de","secrets":""},"recordedAt":"2027-01-08T11:03:50.295425Z"},{"release":"65bccfccd7","templateHash":"3621124be046617d","contentHash":"219fa4d5b1e7675e/062940baee02ce4a","version":{"images":["podinfo:1"],"specHash":"219fa4d5b1e7675e","secrets":""},"recordedAt":"2027-01-08T11:03:48.189774Z"}]}', phase: Configuration}
- collection: /apis/pullback.dev/v1alpha1/namespaces/baking/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:50Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback, pullback.dev/record-of: podinfo}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}, 'f:pullback.dev/record-of': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:50Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:gates': {}, 'f:milestones': {.: {}, 'f:bakeEndsAt': {}, 'f:promotedAt': {}, 'f:undo': {}}, 'f:notices': {}, 'f:phase': {}, 'f:promotedAt': {}, 'f:revision': {}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:55Z'}
      name: podinfo-dca8e7c393
      namespace: baking
      ownerReferences:
      - {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo, uid: dc54b686-bd91-4e38-b9e8-9910c63f5796}
      uid: 1e39792f-0e90-459a-81aa-54abbcf94632
    spec:
      canaryRef: {apiVersion: flagger.app/v1beta1, kind: Canary, name: podinfo}
      images: ['podinfo:2']
      templateHash: dca8e7c393fc0811
      version: '2'
    status:
      attempt: 1
      gates:
      - {at: '2027-01-08T11:03:53.540286Z', detail: nothing holds the weight, hook: confirm-promotion, opened: true, reason: open}
      - {at: '2027-01-08T11:03:51.195714Z', detail: nothing holds the weight, hook: confirm-traffic-increase, opened: true, reason: open}
      milestones: {bakeEndsAt: '2027-01-08T12:03:55.000000Z', promotedAt: '2027-01-08T11:03:55.037868Z', undo: false}
      notices:
      - attempts: 1
        channel: events
        dedupKey: pullback/baking/podinfo-dca8e7c393/1e39792f-0e90-459a-81aa-54abbcf94632
        delivered: [promoted-1]
        deliveredAt: '2027-01-08T11:03:55.054964Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:03:55.043928Z'
        reference: podinfo.08cc9e20b6f0ad85
        rejected: []
      phase: Promoted
      promotedAt: '2027-01-08T11:03:55.000000Z'
      revision: 685b957c64
      stableContentHash: 219fa4d5b1e7675e/062940baee02ce4a
      stableTemplateHash: 65bccfccd7
      startedAt: '2027-01-08T11:03:50.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:50.333754Z', count: 1, key: run 1, kind: phase, text: analysis of revision 685b957c64 started}
      - {at: '2027-01-08T11:03:50.333754Z', count: 1, key: '0', kind: stage, text: 0% of traffic}
      - {at: '2027-01-08T11:03:51.195714Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:51.300012Z', count: 1, key: '5', kind: stage, text: 0% -> 5% of traffic}
      - {at: '2027-01-08T11:03:52.069538Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:52.090870Z', count: 1, key: '10', kind: stage, text: 5% -> 10% of traffic}
      - {at: '2027-01-08T11:03:52.801846Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:52.824115Z', count: 1, key: '15', kind: stage, text: 10% -> 15% of traffic}
      - {at: '2027-01-08T11:03:53.530714Z', count: 1, key: confirm-traffic-increase 200 open, kind: hook, text: 'confirm-traffic-increase answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:53.540286Z', count: 1, key: confirm-promotion 200 open, kind: hook, text: 'confirm-promotion answered 200 open: nothing holds the weight'}
      - {at: '2027-01-08T11:03:54.304310Z', count: 1, key: '0', kind: stage, text: 15% -> 0% of traffic}
      - {at: '2027-01-08T11:03:55.037868Z', count: 1, key: Promoted, kind: phase, text: 'promoted: it is the stable version now'}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:03:50.333754Z', stablePods: 2, version: '302', weight: 0.0}
      - {since: '2027-01-08T11:03:51.300012Z', stablePods: 2, version: '421', weight: 5.0}
      - {since: '2027-01-08T11:03:52.090870Z', stablePods: 2, version: '444', weight: 10.0}
      - {since: '2027-01-08T11:03:52.824115Z', stablePods: 2, version: '454', weight: 15.0}
      - {since: '2027-01-08T11:03:54.304310Z', stablePods: 2, version: '472', weight: 0.0}
      workloadRevision: '2'
- collection: /apis/apps/v1/namespaces/finished/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 2
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:59Z'}
      name: summit-server-canary
      namespace: finished
      uid: fafe1267-de59-470e-aff4-c1a522bab022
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
    status:
      availableReplicas: 0
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:55Z', lastUpdateTime: '2027-01-08T11:03:55Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:55Z', lastUpdateTime: '2027-01-08T11:03:55Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 2
      readyReplicas: 0
      replicas: 0
      unavailableReplicas: 0
      updatedReplicas: 0
- collection: /apis/apps/v1/namespaces/finished/deployments
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 2
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:progressDeadlineSeconds': {}, 'f:replicas': {}, 'f:revisionHistoryLimit': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:strategy': {.: {}, 'f:rollingUpdate': {.: {}, 'f:maxSurge': {}, 'f:maxUnavailable': {}}, 'f:type': {}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:track': {}}}, 'f:spec': {.: {}, 'f:restartPolicy': {}}}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:59Z'}
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:availableReplicas': {}, 'f:conditions': {}, 'f:observedGeneration': {}, 'f:readyReplicas': {}, 'f:replicas': {}, 'f:unavailableReplicas': {}, 'f:updatedReplicas': {}}}, manager: kube-controller-manager, operation: Update, subresource: status, time: '2027-01-08T11:03:59Z'}
      name: summit-server-stable
      namespace: finished
      uid: 6a5bc32a-b56e-4aac-aa3d-c0a8c73654ff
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
          labels: {app: summit-server, track: stable, version: v4}
        spec:
          containers:
          - image: registry.example:5000/summit-server-canary:v4
            name: app
            resources: {}
          restartPolicy: Always
    status:
      availableReplicas: 2
      conditions:
      - {lastTransitionTime: '2027-01-08T11:03:55Z', lastUpdateTime: '2027-01-08T11:03:59Z', message: 'sandbox: NewReplicaSetAvailable', reason: NewReplicaSetAvailable, status: 'True', type: Progressing}
      - {lastTransitionTime: '2027-01-08T11:03:55Z', lastUpdateTime: '2027-01-08T11:03:55Z', message: 'sandbox: MinimumReplicasAvailable', reason: MinimumReplicasAvailable, status: 'True', type: Available}
      observedGeneration: 2
      readyReplicas: 2
      replicas: 2
      unavailableReplicas: 0
      updatedReplicas: 2
- collection: /apis/networking.istio.io/v1/namespaces/finished/destinationrules
  object:
    apiVersion: networking.istio.io/v1
    kind: DestinationRule
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:host': {}, 'f:subsets': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server
      namespace: finished
      uid: 8a323c04-985b-4052-805f-04a525d595b3
    spec:
      host: summit-server
      subsets:
      - labels: {track: stable}
        name: stable
      - labels: {track: canary}
        name: canary
- collection: /apis/networking.istio.io/v1/namespaces/finished/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      annotations: {pullback.dev/finish: d6efc1cea73e0ad5}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 2
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server
      namespace: finished
      uid: 43b8d37f-6798-4e02-8ea1-70ed625688a0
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
- collection: /apis/networking.istio.io/v1/namespaces/finished/virtualservices
  object:
    apiVersion: networking.istio.io/v1
    kind: VirtualService
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 2
      managedFields:
      - {apiVersion: networking.istio.io/v1, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:hosts': {}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server-opt-in
      namespace: finished
      uid: 14795d5f-2beb-417b-820c-dc2cce82a344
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
- collection: /apis/autoscaling/v2/namespaces/finished/horizontalpodautoscalers
  object:
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata:
      annotations: {pullback.dev/paused-autoscaler: 'null'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      managedFields:
      - {apiVersion: autoscaling/v2, fieldsType: FieldsV1, fieldsV1: {'f:spec': {.: {}, 'f:maxReplicas': {}, 'f:metrics': {}, 'f:minReplicas': {}, 'f:scaleTargetRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}}}, manager: Python, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: canary
      namespace: finished
      uid: 35043879-4046-49e2-9603-6a6cbe712978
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
- collection: /apis/apps/v1/namespaces/finished/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app: summit-server, pod-template-hash: 64d95ddf7d, track: canary, version: v4}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server-canary-64d95ddf7d
      namespace: finished
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: summit-server-canary, uid: fafe1267-de59-470e-aff4-c1a522bab022}
      uid: bd7bb05a-af48-43c8-890c-de53430155ac
    spec:
      replicas: 0
      selector:
        matchLabels: {app: summit-server, pod-template-hash: 64d95ddf7d, track: canary}
      template:
        metadata:
          labels: {app: summit-server, pod-template-hash: 64d95ddf7d, track: canary, version: v4}
        spec:
          containers:
          - image: registry.example:5000/summit-server-canary:v4
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/finished/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '1'}
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app: summit-server, pod-template-hash: 7c8685b678, track: stable, version: v3}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:55Z'}
      name: summit-server-stable-7c8685b678
      namespace: finished
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: summit-server-stable, uid: 6a5bc32a-b56e-4aac-aa3d-c0a8c73654ff}
      uid: 4e3e2e2f-73a5-4aa0-a8bc-e2f0b61cb991
    spec:
      replicas: 0
      selector:
        matchLabels: {app: summit-server, pod-template-hash: 7c8685b678, track: stable}
      template:
        metadata:
          labels: {app: summit-server, pod-template-hash: 7c8685b678, track: stable, version: v3}
        spec:
          containers:
          - image: registry.example:5000/summit-server-stable:v3
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/apps/v1/namespaces/finished/replicasets
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      annotations: {deployment.kubernetes.io/revision: '2'}
      creationTimestamp: '2027-01-08T11:03:59Z'
      generation: 1
      labels: {app: summit-server, pod-template-hash: 8665cfc8df, track: stable, version: v4}
      managedFields:
      - {apiVersion: apps/v1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:annotations': {.: {}, 'f:deployment.kubernetes.io/revision': {}}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}, 'f:ownerReferences': {}}, 'f:spec': {.: {}, 'f:replicas': {}, 'f:selector': {.: {}, 'f:matchLabels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}}}, 'f:template': {.: {}, 'f:metadata': {.: {}, 'f:labels': {.: {}, 'f:app': {}, 'f:pod-template-hash': {}, 'f:track': {}, 'f:version': {}}}, 'f:spec': {.: {}, 'f:containers': {}, 'f:restartPolicy': {}}}}}, manager: kube-controller-manager, operation: Update, time: '2027-01-08T11:03:59Z'}
      name: summit-server-stable-8665cfc8df
      namespace: finished
      ownerReferences:
      - {apiVersion: apps/v1, blockOwnerDeletion: true, controller: true, kind: Deployment, name: summit-server-stable, uid: 6a5bc32a-b56e-4aac-aa3d-c0a8c73654ff}
      uid: 236aa834-0bd1-42b6-9cbe-d67d2c554e29
    spec:
      replicas: 0
      selector:
        matchLabels: {app: summit-server, pod-template-hash: 8665cfc8df, track: stable}
      template:
        metadata:
          labels: {app: summit-server, pod-template-hash: 8665cfc8df, track: stable, version: v4}
        spec:
          containers:
          - image: registry.example:5000/summit-server-canary:v4
            name: app
            resources: {}
          restartPolicy: Always
- collection: /apis/pullback.dev/v1alpha1/namespaces/finished/canaryrevisions
  object:
    apiVersion: pullback.dev/v1alpha1
    kind: CanaryRevision
    metadata:
      creationTimestamp: '2027-01-08T11:03:55Z'
      generation: 1
      labels: {app.kubernetes.io/managed-by: pullback}
      managedFields:
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:metadata': {'f:labels': {.: {}, 'f:app.kubernetes.io/managed-by': {}}}, 'f:spec': {.: {}, 'f:canaryRef': {.: {}, 'f:apiVersion': {}, 'f:kind': {}, 'f:name': {}}, 'f:images': {}, 'f:templateHash': {}, 'f:version': {}}}, manager: pullback, operation: Update, time: '2027-01-08T11:03:55Z'}
      - {apiVersion: pullback.dev/v1alpha1, fieldsType: FieldsV1, fieldsV1: {'f:status': {.: {}, 'f:attempt': {}, 'f:closedRules': {}, 'f:finish': {.: {}, 'f:at': {}, 'f:scaledFrom': {}}, 'f:milestones': {.: {}, 'f:bakeEndsAt': {}, 'f:promotedAt': {}, 'f:undo': {}}, 'f:notices': {}, 'f:optInRules': {}, 'f:optInVersion': {}, 'f:phase': {}, 'f:promotedAt': {}, 'f:revision': {}, 'f:routeAnnotations': {.: {}, 'f:pullback.dev/canary': {}, 'f:pullback.dev/stable': {}, 'f:pullback.dev/stable-workload': {}, 'f:pullback.dev/workload': {}}, 'f:stableContentHash': {}, 'f:stableTemplateHash': {}, 'f:startedAt': {}, 'f:timeline': {}, 'f:weight': {}, 'f:weights': {}, 'f:workloadRevision': {}}}, manager: pullback, operation: Update, subresource: status, time: '2027-01-08T11:03:59Z'}
      name: summit-server-d6efc1cea7
      namespace: finished
      uid: ba1ac9d5-f2dd-4f20-b36c-94daf2fbca11
    spec:
      canaryRef: {apiVersion: networking.istio.io/v1, kind: VirtualService, name: summit-server}
      images: ['registry.example:5000/summit-server-canary:v4']
      templateHash: d6efc1cea73e0ad5
      version: v4
    status:
      attempt: 1
      closedRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService finished/summit-server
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
        route: VirtualService finished/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      finish: {at: '2027-01-08T11:03:59.219353Z', scaledFrom: 2}
      milestones: {bakeEndsAt: '2027-01-08T12:03:59.219353Z', promotedAt: '2027-01-08T11:03:59.285826Z', undo: false}
      notices:
      - attempts: 1
        channel: events
        dedupKey: pullback/finished/summit-server-d6efc1cea7/ba1ac9d5-f2dd-4f20-b36c-94daf2fbca11
        delivered: [promoted-1]
        deliveredAt: '2027-01-08T11:03:59.314427Z'
        error: ''
        inFlight: []
        pending: []
        plannedAt: '2027-01-08T11:03:59.299497Z'
        reference: summit-server.ae1a9c16fa568ae2
        rejected: []
      optInRules:
      - field: backend
        index: 0
        replacedWith:
          backend: {host: summit-server, subset: stable}
          match:
          - headers:
              x-canary: {exact: 'true'}
        route: VirtualService finished/summit-server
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
        route: VirtualService finished/summit-server-opt-in
        rule: 0
        ruleName: ''
        section: http
        value: {host: summit-server, subset: canary}
      optInVersion: '513'
      phase: Promoted
      promotedAt: '2027-01-08T11:03:59.219353Z'
      revision: d6efc1cea73e0ad5
      routeAnnotations: {pullback.dev/canary: summit-server.finished/canary, pullback.dev/stable: summit-server.finished/stable, pullback.dev/stable-workload: summit-server-stable, pullback.dev/workload: summit-server-canary}
      stableContentHash: 8ed0c2e1d3a9eb32/062940baee02ce4a
      stableTemplateHash: 0db28a2323cb2027
      startedAt: '2027-01-08T11:03:55.000000Z'
      timeline:
      - {at: '2027-01-08T11:03:55.854784Z', count: 1, key: run 1, kind: phase, text: analysis of revision d6efc1cea73e0ad5 started}
      - {at: '2027-01-08T11:03:55.854784Z', count: 1, key: '100', kind: stage, text: 100% of traffic}
      - {at: '2027-01-08T11:03:59.285826Z', count: 1, key: '0', kind: stage, text: 100% -> 0% of traffic}
      - {at: '2027-01-08T11:03:59.285826Z', count: 1, key: Promoted, kind: phase, text: 'promoted: the stable Deployment runs it now'}
      weight: 0.0
      weights:
      - {since: '2027-01-08T11:03:55.854784Z', stablePods: 2, version: '513', weight: 100.0}
      - {since: '2027-01-08T11:03:59.285826Z', stablePods: 2, version: '552', weight: 0.0}
      workloadRevision: '1'
recordedAt: '2027-01-08T11:04:20+00:00'
