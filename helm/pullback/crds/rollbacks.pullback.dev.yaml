# A Rollback sets the traffic of a canary to 0: spec is the request, status the progress.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rollbacks.pullback.dev
  labels:
    app.kubernetes.io/name: pullback
spec:
  group: pullback.dev
  scope: Namespaced
  names:
    plural: rollbacks
    singular: rollback
    kind: Rollback
    listKind: RollbackList
    shortNames: [rb]
    categories: [pullback]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Canary
          type: string
          jsonPath: .spec.canaryRef.name
          priority: 1
          description: The canary. Only with -o wide.
        - name: Version
          type: string
          jsonPath: .status.version
          description: The version label of the pods, else the tag of their image.
        - name: Trigger
          type: string
          jsonPath: .spec.trigger
          description: What started the rollback.
        - name: Reason
          type: string
          jsonPath: .spec.reason
          priority: 1
          description: Why the rollback was started. Only with -o wide.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: Phase of the rollback.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
        - name: To-Zero
          type: number
          jsonPath: .status.secondsToZero
          description: Seconds from the request until the canary was at 0%.
      schema:
        openAPIV3Schema:
          description: A rollback of one revision of one canary. Creating one starts a rollback. Schema version 15.
          type: object
          required: [spec]
          properties:
            apiVersion:
              description: Version of this schema.
              type: string
            kind:
              description: Always Rollback.
              type: string
            # The server allows no description here. The name consists of canary and revision, so duplicate requests conflict.
            metadata:
              type: object
            spec:
              description: The request. It cannot be changed afterwards.
              type: object
              required: [canaryRef]
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: spec is immutable
              properties:
                canaryRef:
                  description: The canary, in the namespace of this object.
                  type: object
                  required: [name]
                  properties:
                    apiVersion:
                      description: API version of the object that describes the canary.
                      type: string
                      default: flagger.app/v1beta1
                    kind:
                      description: Kind of the object that describes the canary.
                      type: string
                      default: Canary
                    name:
                      description: Name of the object that describes the canary.
                      type: string
                      minLength: 1
                      maxLength: 253
                revision:
                  description: >-
                    The revision to roll back. Empty means the one under analysis when the object is created.
                  type: string
                trigger:
                  description: >-
                    What requested the rollback - an alert (Alert), a person (Manual), a failure by the canary's controller
                    (Controller), failed success criteria (Criteria), the comparison of requests (Detection), or the
                    return of a revision that was rolled back (Return).
                  type: string
                  enum: [Alert, Manual, Controller, Criteria, Detection, Return, Operator, Flagger]  # deprecated: Operator, Flagger
                  default: Manual
                reason:
                  description: The reason as text.
                  type: string
                  maxLength: 1024
                grounds:
                  description: The facts in a reason that Pullback has written. Leave it out when you create a Rollback.
                  type: object
                  properties:
                    code:
                      description: The reason of the decision, for example canary-is-worse.
                      type: string
                    text:
                      description: What was seen, without the code and the probability of a false alarm.
                      type: string
                    olderTrouble:
                      description: The record is a page about a fix that has not helped.
                      type: boolean
                    undo:
                      description: Who has undone which revert.
                      type: string
                failure:
                  description: Why the controller has ended the release. Only with the trigger Controller.
                  type: object
                  properties:
                    kind:
                      description: Deadline, StableNotReady, Check, Measurement, Webhook, Abort or Unknown. Abort counts as a manual rollback.
                      type: string
                    check:
                      description: The name of the metric or webhook, if it is known.
                      type: string
                requestedBy:
                  description: The person or system that started the rollback.
                  type: string
                signal: {description: Deprecated name of alert., type: object, x-kubernetes-preserve-unknown-fields: true}
                alert:
                  description: The alert that caused the rollback.
                  type: object
                  properties:
                    fingerprint:
                      description: Alertmanager's fingerprint of the alert.
                      type: string
                    startsAt:
                      description: When the alert began to fire.
                      type: string
                      format: date-time
                    endsAt:
                      description: When the alert was resolved. Absent or null while it fires.
                      type: string
                      format: date-time
                      nullable: true
                    labels:
                      description: The alert's labels.
                      type: object
                      additionalProperties:
                        type: string
                    annotations:
                      description: The alert's annotations.
                      type: object
                      additionalProperties:
                        type: string
                    generatorURL:
                      description: Link to the expression of the alert.
                      type: string
                    matchedBy:
                      description: How Pullback found the canary, for example by a label, by the expression, or as the only active one.
                      type: string
                    externalURL:
                      description: Link to the Alertmanager that sent the alert.
                      type: string
                severity:
                  description: Severity of the incident. Without it, policy.severity of the configuration applies.
                  type: string
                  enum: [P1, P2, P3, P4, P5]
                dryRun:
                  description: Plan and report, but change no traffic.
                  type: boolean
                  default: false
                drill:
                  description: The rollback belongs to a drill, and opens no incident.
                  type: boolean
                  default: false
            status:
              description: What Pullback did, and when.
              type: object
              properties:
                phase:
                  description: Phase of the rollback.
                  type: string
                  enum: [Pending, Zeroed, Proved, Completed, Failed, Escalated, DryRun]
                revision:
                  description: The revision that is rolled back, once known.
                  type: string
                version:
                  description: The version label of the pods, else the tag of their image.
                  type: string
                drill:
                  description: Result of the drill.
                  type: object
                  properties:
                    outcome:
                      description: Whether the drill passed.
                      type: string
                      enum: [Passed, Failed]
                    at:
                      description: When the drill ended.
                      type: string
                      format: date-time
                    message:
                      description: The step that failed, and why.
                      type: string
                checksum:
                  description: Flagger's checksum of the revision, if known.
                  type: string
                analysisId:
                  description: Names the analysis of Flagger that was rolled back, if a person has created this object.
                  type: string
                configDigests:
                  description: A hash of the ConfigMaps that Flagger tracked, a slash, and a hash of the Secrets.
                  type: string
                service:
                  description: The stable Service of what was rolled back. Only for a canary with a route and without a controller.
                  type: string
                judgedVersion:
                  description: The version that was rolled back, as JSON with its images and the digests of its pod spec and configuration.
                  type: string
                nextTemplateHash:
                  description: The hash of a newer pod template that had the requests before Flagger noticed it. Its revision is rolled back too.
                  type: string
                startedAt:
                  description: When the request was received.
                  type: string
                  format: date-time
                decidedAt:
                  description: When Pullback decided to roll back.
                  type: string
                  format: date-time
                zeroedAt:
                  description: When the weight of the canary was 0 on all routes.
                  type: string
                  format: date-time
                provedAt:
                  description: When Pullback proved that the canary gets no traffic.
                  type: string
                  format: date-time
                escalatedAt:
                  description: When a person was notified.
                  type: string
                  format: date-time
                completedAt:
                  description: When the rollback ended.
                  type: string
                  format: date-time
                nextRevisionBeganAt:
                  description: When the next revision started, which ended this rollback.
                  type: string
                  format: date-time
                secondsToZero:
                  description: Seconds from startedAt to zeroedAt.
                  type: number
                holds: {description: Deprecated name of driftCorrections., type: integer}
                driftCorrections:
                  description: How often the canary was raised during the rollback and set to 0 again.
                  type: integer
                  minimum: 0
                weights:
                  description: The canary's weight on each route, before and after.
                  type: array
                  items:
                    description: One route.
                    type: object
                    required: [route]
                    properties:
                      route:
                        description: The route object, as kind/namespace/name.
                        type: string
                      path:
                        description: Path of the weight in the object.
                        type: string
                      before:
                        description: The weight before, in percent.
                        type: number
                      after:
                        description: The weight after, in percent.
                        type: number
                originals:
                  description: Original values of changed rules. Pullback restores them when a person ends the rollback, or when the next revision has pods.
                  type: array
                  items:
                    description: One changed field.
                    type: object
                    required: [route]
                    properties:
                      route:
                        description: The route object, as kind/namespace/name.
                        type: string
                      section:
                        description: The list of rules, such as http, tcp or tls.
                        type: string
                      rule:
                        description: Index of the rule within its section.
                        type: integer
                      ruleName:
                        description: Name of the rule, if it has one.
                        type: string
                      field:
                        description: The changed field of the rule.
                        type: string
                      index:
                        description: Index within the field, if it is a list.
                        type: integer
                      value:
                        description: The value before.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      replacedWith:
                        description: The value after.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                proof:
                  description: The observations that prove 0%.
                  type: array
                  items:
                    description: One observation.
                    type: string
                conditions:
                  description: Conditions of the rollback.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    description: One condition.
                    type: object
                    required: [type, status]
                    properties:
                      type:
                        description: The type of the condition.
                        type: string
                        maxLength: 316
                      status:
                        description: Whether the condition is true.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: The reason as an identifier, for example WriteRejected.
                        type: string
                        maxLength: 1024
                      message:
                        description: The reason as text.
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        description: When the status last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The generation of the object that the condition is about.
                        type: integer
                        format: int64
                        minimum: 0
                evidence:
                  description: The evidence, which is stored before the pods are deleted.
                  type: object
                  properties:
                    configMap:
                      description: Name of the ConfigMap, in this namespace.
                      type: string
                    keptAt: {description: Deprecated name of storedAt., type: string}
                    storedAt:
                      description: When it was written.
                      type: string
                      format: date-time
                    pods:
                      description: Number of pods.
                      type: integer
                      minimum: 0
                    missing:
                      description: What could not be read.
                      type: array
                      items:
                        description: The missing item, and the reason.
                        type: string
                cleanup:
                  description: What happened to the canary's pods.
                  type: object
                  properties:
                    state:
                      description: State of the cleanup.
                      type: string
                      enum: [Waiting, DeadlineShortened, Done, Kept, Superseded, ManualAction, Nudged, Overtaken, Trouble]  # deprecated: Nudged, Overtaken, Trouble
                    detail:
                      description: The reason as text.
                      type: string
                    at:
                      description: Since when the cleanup is in this state.
                      type: string
                      format: date-time
                    template: {description: Deprecated name of templateHash., type: string}
                    templateHash:
                      description: A hash of the pod template that was rolled back. No other is scaled down.
                      type: string
                    nudge: {description: Deprecated name of deadlineOverride., type: object, x-kubernetes-preserve-unknown-fields: true}
                    deadlineOverride:
                      description: The original progress deadline of the Canary while it is shortened.
                      type: object
                      nullable: true
                      properties:
                        original:
                          description: Seconds to restore. Absent or null if none was set.
                          type: integer
                          nullable: true
                        at:
                          description: When Pullback decided to shorten the deadline.
                          type: string
                          format: date-time
                        setAt:
                          description: When the API server confirmed the shorter deadline.
                          type: string
                          format: date-time
                          nullable: true
                        restoredAt:
                          description: When it was restored.
                          type: string
                          format: date-time
                          nullable: true
                    scalers: {description: Deprecated name of autoscalers., type: array, items: {description: One entry., type: object, x-kubernetes-preserve-unknown-fields: true}}
                    autoscalers:
                      description: Autoscalers that were paused.
                      type: array
                      items:
                        description: One autoscaler.
                        type: object
                        required: [kind, name]
                        properties:
                          kind:
                            description: Its kind.
                            type: string
                          namespace:
                            description: Its namespace. Absent means the namespace of this object.
                            type: string
                          name:
                            description: Its name.
                            type: string
                          original:
                            description: The value to restore, as JSON.
                            type: string
                          restoredAt:
                            description: When it was restored.
                            type: string
                            format: date-time
                    scaledDown:
                      description: How often Pullback scaled the workload to 0.
                      type: integer
                      minimum: 0
                    scaledFrom:
                      description: The replicas of the workload before that.
                      type: integer
                      minimum: 0
                followUps:
                  description: Changes of Helm releases and GitOps objects, so that they do not raise the canary again.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [kind, name]
                  items:
                    description: One of them.
                    type: object
                    required: [kind, name, state]
                    properties:
                      kind:
                        description: Helm, Application, Kustomization, HelmRelease or FlaggerHooks.
                        type: string
                      name:
                        description: The changed object as NAMESPACE/NAME.
                        type: string
                      state:
                        description: Pending, Done, Failed (a person must act), NotNeeded, Suspended (until the rollback ends) or ManualAction.
                        type: string
                      detail:
                        description: What was done, what it waits for, or what a person must do.
                        type: string
                      at:
                        description: Since when it is in this state.
                        type: string
                        format: date-time
                      drift:
                        description: Which routes the GitOps object has raised, and which commit prevents that.
                        type: string
                      routes:
                        description: The routes that the GitOps object has raised.
                        type: array
                        items:
                          description: One route as KIND NAMESPACE/NAME.
                          type: string
                      undo: {description: Deprecated name of savedValues., type: object, x-kubernetes-preserve-unknown-fields: true}
                      savedValues:
                        description: Original values, which are restored when the rollback ends.
                        type: object
                        additionalProperties:
                          description: One value.
                          type: string
                notices:
                  description: The notifications by channel.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [channel]
                  items:
                    description: One channel.
                    type: object
                    required: [channel]
                    properties:
                      channel:
                        description: The channel's name in the configuration.
                        type: string
                      dedupKey:
                        description: The key by which the channel recognises a repeated notification.
                        type: string
                      due: {description: Deprecated name of pending., type: array, items: {description: One entry., type: string}}
                      pending:
                        description: Notifications that are not delivered yet.
                        type: array
                        items:
                          description: The key of a notification.
                          type: string
                      said: {description: Deprecated name of delivered., type: array, items: {description: One entry., type: string}}
                      delivered:
                        description: Notifications that the channel has accepted.
                        type: array
                        items:
                          description: The key of a notification.
                          type: string
                      refused: {description: Deprecated name of rejected., type: array, items: {description: One entry., type: string}}
                      rejected:
                        description: Notifications that the channel has rejected. Pullback does not send them again.
                        type: array
                        items:
                          description: The key of a notification.
                          type: string
                      begun: {description: Deprecated name of inFlight., type: array, items: {description: One entry., type: string}}
                      inFlight:
                        description: Notifications that were sent, but without a response. The channel may have accepted them.
                        type: array
                        items:
                          description: The key of a notification.
                          type: string
                      reference:
                        description: The message or incident in the channel.
                        type: string
                      attempts:
                        description: Number of delivery attempts.
                        type: integer
                        minimum: 0
                      problem: {description: Deprecated name of error., type: string}
                      error:
                        description: Why the last attempt failed.
                        type: string
                      plannedAt:
                        description: Since when notifications are pending.
                        type: string
                        format: date-time
                      deliveredAt:
                        description: When the channel last accepted a notification.
                        type: string
                        format: date-time
                      refusedAt: {description: Deprecated name of rejectedAt., type: string}
                      rejectedAt:
                        description: When the channel last rejected a notification.
                        type: string
                        format: date-time
                message:
                  description: The present state as text.
                  type: string
                ending:
                  description: The message about the end of the rollback, without its code.
                  type: string
                statement:
                  description: The message without its code and its command. Empty if it has no command.
                  type: string
