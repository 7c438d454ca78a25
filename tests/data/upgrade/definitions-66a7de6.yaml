# The definitions of this commit, without descriptions and columns.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels: {app.kubernetes.io/name: pullback}
  name: canaryrevisions.pullback.dev
spec:
  group: pullback.dev
  names:
    categories: [pullback]
    kind: CanaryRevision
    listKind: CanaryRevisionList
    plural: canaryrevisions
    shortNames: [crev]
    singular: canaryrevision
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            properties:
              canaryRef:
                properties:
                  apiVersion: {default: flagger.app/v1beta1, type: string}
                  kind: {default: Canary, type: string}
                  name: {maxLength: 253, minLength: 1, type: string}
                required: [name]
                type: object
              images:
                items: {type: string}
                type: array
              template: {minLength: 1, type: string}
            required: [canaryRef, template]
            type: object
            x-kubernetes-validations:
            - {message: spec is immutable, rule: self == oldSelf}
          status:
            properties:
              acts:
                properties:
                  advance: {type: string}
                  approval: {type: string}
                  approvalAt: {format: date-time, nullable: true, type: string}
                  paused: {type: string}
                  staleAdvance: {type: string}
                  staleApproval: {type: string}
                type: object
              began: {format: date-time, type: string}
              checks:
                items:
                  properties:
                    at: {format: date-time, type: string}
                    detail: {type: string}
                    gate: {type: string}
                    name: {type: string}
                    state:
                      enum: [passed, failed, undecided]
                      type: string
                  required: [gate, name, state, at]
                  type: object
                type: array
              configs: {type: string}
              dropped: {minimum: 0, type: integer}
              gates:
                items:
                  properties:
                    at: {format: date-time, type: string}
                    detail: {type: string}
                    hook: {type: string}
                    opened: {type: boolean}
                    reason: {type: string}
                    refusingSince: {format: date-time, type: string}
                  required: [hook, opened, at]
                  type: object
                type: array
              images:
                items:
                  properties:
                    digest: {type: string}
                    image: {type: string}
                  required: [image, digest]
                  type: object
                type: array
              notices:
                items:
                  properties:
                    attempts: {minimum: 0, type: integer}
                    begun:
                      items: {type: string}
                      type: array
                    channel: {type: string}
                    dedupKey: {type: string}
                    deliveredAt: {format: date-time, type: string}
                    due:
                      items: {type: string}
                      type: array
                    plannedAt: {format: date-time, type: string}
                    problem: {type: string}
                    reference: {type: string}
                    refused:
                      items: {type: string}
                      type: array
                    refusedAt: {format: date-time, type: string}
                    said:
                      items: {type: string}
                      type: array
                  required: [channel]
                  type: object
                type: array
                x-kubernetes-list-map-keys: [channel]
                x-kubernetes-list-type: map
              phase:
                default: Pending
                enum: [Pending, Analysing, Promoted, Failed, Superseded]
                type: string
              promotedAt: {format: date-time, nullable: true, type: string}
              revision: {type: string}
              run: {minimum: 0, type: integer}
              timeline:
                items:
                  properties:
                    at: {format: date-time, type: string}
                    count: {minimum: 1, type: integer}
                    key: {type: string}
                    kind:
                      enum: [phase, stage, check, hook, alert, act, rollback, flagger]
                      type: string
                    last: {format: date-time, type: string}
                    text: {type: string}
                  required: [at, kind, text]
                  type: object
                type: array
              weight: {nullable: true, type: number}
              weights:
                items:
                  properties:
                    since: {format: date-time, type: string}
                    version: {type: string}
                    weight: {type: number}
                  required: [weight, since]
                  type: object
                type: array
              workloadRevision: {type: string}
            type: object
        required: [spec]
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels: {app.kubernetes.io/name: pullback}
  name: rollbacks.pullback.dev
spec:
  group: pullback.dev
  names:
    categories: [pullback]
    kind: Rollback
    listKind: RollbackList
    plural: rollbacks
    shortNames: [rb]
    singular: rollback
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            properties:
              canaryRef:
                properties:
                  apiVersion: {default: flagger.app/v1beta1, type: string}
                  kind: {default: Canary, type: string}
                  name: {maxLength: 253, minLength: 1, type: string}
                required: [name]
                type: object
              drill: {default: false, type: boolean}
              dryRun: {default: false, type: boolean}
              reason: {maxLength: 1024, type: string}
              requestedBy: {type: string}
              revision: {type: string}
              severity:
                enum: [P1, P2, P3, P4, P5]
                type: string
              signal:
                properties:
                  annotations:
                    additionalProperties: {type: string}
                    type: object
                  endsAt: {format: date-time, nullable: true, type: string}
                  externalURL: {type: string}
                  fingerprint: {type: string}
                  generatorURL: {type: string}
                  labels:
                    additionalProperties: {type: string}
                    type: object
                  startsAt: {format: date-time, type: string}
                type: object
              trigger:
                default: Operator
                enum: [Alert, Operator, Flagger, Criteria]
                type: string
            required: [canaryRef]
            type: object
            x-kubernetes-validations:
            - {message: spec is immutable, rule: self == oldSelf}
          status:
            properties:
              checksum: {type: string}
              cleanup:
                properties:
                  at: {format: date-time, type: string}
                  detail: {type: string}
                  nudge:
                    nullable: true
                    properties:
                      at: {format: date-time, type: string}
                      original: {nullable: true, type: integer}
                      restoredAt: {format: date-time, nullable: true, type: string}
                      setAt: {format: date-time, nullable: true, type: string}
                    type: object
                  scaledDown: {minimum: 0, type: integer}
                  scaledFrom: {minimum: 0, type: integer}
                  scalers:
                    items:
                      properties:
                        kind: {type: string}
                        name: {type: string}
                        namespace: {type: string}
                        original: {type: string}
                        restoredAt: {format: date-time, type: string}
                      required: [kind, name]
                      type: object
                    type: array
                  state:
                    enum: [Waiting, Nudged, Done, Kept, Overtaken, Trouble]
                    type: string
                  template: {type: string}
                type: object
              completedAt: {format: date-time, type: string}
              conditions:
                items:
                  properties:
                    lastTransitionTime: {format: date-time, type: string}
                    message: {maxLength: 32768, type: string}
                    observedGeneration: {format: int64, minimum: 0, type: integer}
                    reason: {maxLength: 1024, type: string}
                    status:
                      enum: ['True', 'False', Unknown]
                      type: string
                    type: {maxLength: 316, type: string}
                  required: [type, status]
                  type: object
                type: array
                x-kubernetes-list-map-keys: [type]
                x-kubernetes-list-type: map
              decidedAt: {format: date-time, type: string}
              drill:
                properties:
                  at: {format: date-time, type: string}
                  message: {type: string}
                  outcome:
                    enum: [Passed, Failed]
                    type: string
                type: object
              escalatedAt: {format: date-time, type: string}
              evidence:
                properties:
                  configMap: {type: string}
                  keptAt: {format: date-time, type: string}
                  missing:
                    items: {type: string}
                    type: array
                  pods: {minimum: 0, type: integer}
                type: object
              followUps:
                items:
                  properties:
                    at: {format: date-time, type: string}
                    detail: {type: string}
                    kind: {type: string}
                    name: {type: string}
                    state: {type: string}
                    undo:
                      additionalProperties: {type: string}
                      type: object
                  required: [kind, name, state]
                  type: object
                type: array
                x-kubernetes-list-map-keys: [kind, name]
                x-kubernetes-list-type: map
              holds: {minimum: 0, type: integer}
              message: {type: string}
              nextRevisionBeganAt: {format: date-time, type: string}
              notices:
                items:
                  properties:
                    attempts: {minimum: 0, type: integer}
                    begun:
                      items: {type: string}
                      type: array
                    channel: {type: string}
                    dedupKey: {type: string}
                    deliveredAt: {format: date-time, type: string}
                    due:
                      items: {type: string}
                      type: array
                    plannedAt: {format: date-time, type: string}
                    problem: {type: string}
                    reference: {type: string}
                    refused:
                      items: {type: string}
                      type: array
                    refusedAt: {format: date-time, type: string}
                    said:
                      items: {type: string}
                      type: array
                  required: [channel]
                  type: object
                type: array
                x-kubernetes-list-map-keys: [channel]
                x-kubernetes-list-type: map
              originals:
                items:
                  properties:
                    field: {type: string}
                    index: {type: integer}
                    replacedWith: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    route: {type: string}
                    rule: {type: integer}
                    ruleName: {type: string}
                    section: {type: string}
                    value: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  required: [route]
                  type: object
                type: array
              phase:
                enum: [Pending, Zeroed, Proved, Completed, Failed, Escalated, DryRun]
                type: string
              proof:
                items: {type: string}
                type: array
              provedAt: {format: date-time, type: string}
              revision: {type: string}
              secondsToZero: {type: number}
              startedAt: {format: date-time, type: string}
              weights:
                items:
                  properties:
                    after: {type: number}
                    before: {type: number}
                    path: {type: string}
                    route: {type: string}
                  required: [route]
                  type: object
                type: array
              zeroedAt: {format: date-time, type: string}
            type: object
        required: [spec]
        type: object
    served: true
    storage: true
    subresources:
      status: {}
