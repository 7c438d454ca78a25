# A CanaryRevision is the history of one revision of a canary: stages, checks, gates and approvals.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: canaryrevisions.pullback.dev
  labels:
    app.kubernetes.io/name: pullback
spec:
  group: pullback.dev
  scope: Namespaced
  names:
    plural: canaryrevisions
    singular: canaryrevision
    kind: CanaryRevision
    listKind: CanaryRevisionList
    shortNames: [crev]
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
        - name: Revision
          type: string
          jsonPath: .status.revision
          description: The name that the controller gives the revision.
        - name: Version
          type: string
          jsonPath: .spec.version
          description: The version label of the pods, else the tag of their image.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: Phase of the revision.
        - name: Weight
          type: number
          jsonPath: .status.weight
          description: The canary's weight in percent.
        - name: Started
          type: date
          jsonPath: .status.startedAt
          description: Time since the start of the analysis.
      schema:
        openAPIV3Schema:
          description: The history of one revision of a canary. Only Pullback writes it. Schema version 15.
          type: object
          required: [spec]
          properties:
            apiVersion:
              description: Version of this schema.
              type: string
            kind:
              description: Always CanaryRevision.
              type: string
            metadata:
              type: object
            spec:
              description: The revision. It cannot be changed afterwards.
              type: object
              required: [canaryRef]
              anyOf: [{required: [templateHash]}, {required: [template]}]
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
                template: {description: Deprecated name of templateHash., type: string}
                templateHash:
                  description: A hash of the pod template. It identifies the revision before the controller does.
                  type: string
                  minLength: 1
                version:
                  description: The version label of the pods, else the tag of their image.
                  type: string
                images:
                  description: Its container images.
                  type: array
                  items:
                    description: One image.
                    type: string
            status:
              description: The observed history.
              type: object
              properties:
                revision:
                  description: The name that the controller gives the revision. Empty until the controller reports it.
                  type: string
                phase:
                  description: Phase of the revision. A record in the phase Configuration is no revision, and owns copies of ConfigMaps.
                  type: string
                  enum: [Pending, Analysing, Promoted, Failed, Reverted, Superseded, Cancelled, Configuration]
                  default: Pending
                run: {description: Deprecated name of attempt., type: integer}
                attempt:
                  description: How often the revision was analysed.
                  type: integer
                  minimum: 0
                began: {description: Deprecated name of startedAt., type: string}
                startedAt:
                  description: When the last analysis of the revision started.
                  type: string
                  format: date-time
                promotedAt:
                  description: When it became the stable version.
                  type: string
                  format: date-time
                  nullable: true
                configs: {description: Deprecated name of configHash., type: string}
                configHash:
                  description: A hash of its ConfigMaps and Secrets.
                  type: string
                configDigests:
                  description: A hash of its ConfigMaps, a slash, and a hash of its Secrets.
                  type: string
                stableConfigDigests:
                  description: The same for the stable version at the start of the analysis.
                  type: string
                stableTemplateHash:
                  description: The pod template of the stable version at the start of the analysis. Empty with Flagger.
                  type: string
                stableContentHash:
                  description: The same pod template without its labels and restarts. Not for a Rollout.
                  type: string
                routeAnnotations:
                  description: The canary in annotations of Pullback, for the time after the release has removed it. Only without a controller.
                  type: object
                  nullable: true
                  additionalProperties:
                    description: The value of one annotation.
                    type: string
                workloadRevision:
                  description: The workload's revision number, for kubectl rollout undo.
                  type: string
                weight:
                  description: The canary's last observed weight in percent.
                  type: number
                  nullable: true
                weights:
                  description: The weights of the last analysis, oldest first. Soak times are calculated from them.
                  type: array
                  items:
                    description: One weight.
                    type: object
                    required: [weight, since]
                    properties:
                      weight:
                        description: The weight in percent.
                        type: number
                      since:
                        description: Since when the canary has this weight.
                        type: string
                        format: date-time
                      version:
                        description: The highest resource version of the routes at that time.
                        type: string
                      stablePods:
                        description: The replicas of stable at that time. A strike moves no requests to far fewer pods.
                        type: integer
                checks:
                  description: The newest result of each check.
                  type: array
                  items:
                    description: One check of one gate.
                    type: object
                    required: [gate, name, state, at]
                    properties:
                      gate:
                        description: The gate that requires it.
                        type: string
                      name:
                        description: Its name in the configuration.
                        type: string
                      state:
                        description: The result of the check.
                        type: string
                        enum: [passed, failed, undecided]
                      detail:
                        description: What was expected and what was observed.
                        type: string
                      # Generated by `make generate` from daemon/kubernetes/records/verdict_fields.py.
                      verdict:
                        description: The verdict on the canary. Only the result of the detection has it.
                        type: object
                        properties:
                          state:
                            description: The worst result of all sources.
                            type: string
                            enum:
                            - healthy
                            - unknown
                            - suspect
                            - failing
                          evidence:
                            description: What was seen, or why nothing is known.
                            type: string
                          lasting:
                            description: People must hear of the difference.
                            type: boolean
                          noReadyPod:
                            description: Every request to the canary fails.
                            type: boolean
                          latency:
                            description: The evidence is about durations.
                            type: boolean
                          struck:
                            description: A strike takes the traffic of the canary now. Afterwards, it starts again from the first step.
                            type: boolean
                          awaitsEvidence:
                            description: The canary has failed more often than stable, on too few requests for a decision. Only the promotion waits.
                            type: boolean
                          strikes:
                            description: The strikes for harm by the canary itself in this analysis, oldest first.
                            type: array
                            items:
                              description: Clear evidence of harm.
                              type: object
                              properties:
                                at:
                                  description: When it began.
                                  type: string
                                  format: date-time
                                evidence:
                                  description: What was seen.
                                  type: string
                                weight:
                                  description: The weight that the canary had, in percent.
                                  type: number
                          differentSeconds:
                            description: How long differences without harm have held the release.
                            type: number
                          suspectedSeconds:
                            description: How long suspicions of harm have recently held the release.
                            type: number
                          memory:
                            description: What the next leader needs to continue.
                            type: object
                            properties:
                              release:
                                description: The revision, with the hash of its ConfigMaps and Secrets.
                                type: string
                              fix:
                                description: The release is an undo, or stable was in severe trouble before the canary's first pod, and still is.
                                type: boolean
                              weight:
                                description: The last weight of the canary, in percent.
                                type: number
                              traffic:
                                description: Some route sends requests to the canary.
                                type: boolean
                              raisedAt:
                                description: When the canary last got more traffic, oldest first.
                                type: array
                                items:
                                  type: string
                                  format: date-time
                              answered:
                                description: The canary has answered a request of a user.
                                type: boolean
                              sums:
                                description: The requests of both versions. They decide whether the promotion waits for more requests.
                                type: object
                                properties:
                                  canary:
                                    description: The requests of the canary.
                                    type: integer
                                  canaryFailed:
                                    description: The failed requests of the canary.
                                    type: integer
                                  stable:
                                    description: The requests of stable.
                                    type: integer
                                  stableFailed:
                                    description: The failed requests of stable.
                                    type: integer
                                  canaryClear:
                                    description: The requests of the canary whose outcome some source can tell.
                                    type: integer
                              untested:
                                description: Endpoints that have harmed users, and have given no good answer since the strike.
                                type: array
                                items:
                                  type: string
                              hung:
                                description: Requests hung at the last strike.
                                type: boolean
                              burst:
                                description: The largest burst of failures. It can excuse Pullback's own alerts.
                                type: object
                                properties:
                                  at:
                                    description: When the failures had passed.
                                    type: string
                                    format: date-time
                                  failed:
                                    description: The failed requests.
                                    type: integer
                              baselines:
                                description: What the service answered before the release. The baselines are removed when the bake ends.
                                type: array
                                items:
                                  description: What one source has counted for the whole service before the release.
                                  type: object
                                  properties:
                                    source:
                                      description: The source that has counted.
                                      type: string
                                      enum:
                                      - pods
                                      - gateways
                                    rate:
                                      description: Requests per second.
                                      type: number
                                    recent:
                                      description: 'The requests of the last minutes: all of them, and then by endpoint.'
                                      type: array
                                      items:
                                        description: The requests to a service, or to one of its endpoints.
                                        type: object
                                        properties:
                                          endpoint:
                                            description: The endpoint. Empty for all requests.
                                            type: string
                                          requests:
                                            description: The number of requests. Older ones count less.
                                            type: number
                                          failed:
                                            description: The requests with a server error.
                                            type: number
                                          rejected:
                                            description: The requests with a client error.
                                            type: number
                                          otherRejected:
                                            description: The client errors other than 401 and 404.
                                            type: number
                                          abandoned:
                                            description: The requests that the client gave up.
                                            type: number
                                          seconds:
                                            description: How long the requests took together.
                                            type: number
                                          statuses:
                                            description: The statuses of the answers.
                                            type: array
                                            items:
                                              description: The answers with one status other than a plain success.
                                              type: object
                                              properties:
                                                status:
                                                  description: The status, for example 503.
                                                  type: string
                                                harm:
                                                  description: What the status means for a user.
                                                  type: string
                                                  enum:
                                                  - failed
                                                  - hung until the client gave up
                                                  - were refused or redirected
                                                  - were rejected
                                                  - took seconds longer than usual
                                                requests:
                                                  description: The number of answers with this status.
                                                  type: number
                                          histogram:
                                            description: The durations of the requests.
                                            type: array
                                            items:
                                              description: One step of a histogram.
                                              type: object
                                              properties:
                                                limit:
                                                  description: The upper limit in seconds. The last step has none.
                                                  type: number
                                                requests:
                                                  description: The requests that took no longer than the limit.
                                                  type: number
                                    lifetime:
                                      description: The requests since the start of the pods, for endpoints that had few in the last minutes.
                                      type: array
                                      items:
                                        description: The requests to a service, or to one of its endpoints.
                                        type: object
                                        properties:
                                          endpoint:
                                            description: The endpoint. Empty for all requests.
                                            type: string
                                          requests:
                                            description: The number of requests. Older ones count less.
                                            type: number
                                          failed:
                                            description: The requests with a server error.
                                            type: number
                                          rejected:
                                            description: The requests with a client error.
                                            type: number
                                          otherRejected:
                                            description: The client errors other than 401 and 404.
                                            type: number
                                          abandoned:
                                            description: The requests that the client gave up.
                                            type: number
                                          seconds:
                                            description: How long the requests took together.
                                            type: number
                                          statuses:
                                            description: The statuses of the answers.
                                            type: array
                                            items:
                                              description: The answers with one status other than a plain success.
                                              type: object
                                              properties:
                                                status:
                                                  description: The status, for example 503.
                                                  type: string
                                                harm:
                                                  description: What the status means for a user.
                                                  type: string
                                                  enum:
                                                  - failed
                                                  - hung until the client gave up
                                                  - were refused or redirected
                                                  - were rejected
                                                  - took seconds longer than usual
                                                requests:
                                                  description: The number of answers with this status.
                                                  type: number
                                          histogram:
                                            description: The durations of the requests.
                                            type: array
                                            items:
                                              description: One step of a histogram.
                                              type: object
                                              properties:
                                                limit:
                                                  description: The upper limit in seconds. The last step has none.
                                                  type: number
                                                requests:
                                                  description: The requests that took no longer than the limit.
                                                  type: number
                                    broken:
                                      description: The service had become far worse, so the release is a fix.
                                      type: boolean
                              outage:
                                description: The present outage. Set while the service is clearly worse than its baseline.
                                type: object
                                properties:
                                  phase:
                                    description: What Pullback does about the outage, or has found.
                                    type: string
                                    enum:
                                    - held
                                    - only-stable
                                    - tolerated
                                    - cut
                                    - rolled-back
                                    - recovered
                                    - unrecovered
                                    - shared
                                  evidence:
                                    description: What was seen.
                                    type: string
                                  symptom:
                                    description: Which requests show the outage.
                                    type: object
                                    properties:
                                      source:
                                        description: The source that counts the requests.
                                        type: string
                                        enum:
                                        - pods
                                        - gateways
                                      endpoint:
                                        description: The harmed endpoint. Empty for all requests.
                                        type: string
                                      slowerThan:
                                        description: The seconds from which a request counts as harmed. With 0, failures count.
                                        type: number
                                      usualShare:
                                        description: The harmed share before the release.
                                        type: number
                                      harmedShare:
                                        description: The lowest harmed share that the outage is expected to have.
                                        type: number
                                      undivided:
                                        description: The source counts both versions together.
                                        type: boolean
                                      usualRate:
                                        description: The harmed requests per second before the release.
                                        type: number
                                  since:
                                    description: When the harm began.
                                    type: string
                                    format: date-time
                                  harmedAt:
                                    description: When the harm was last seen.
                                    type: string
                                    format: date-time
                                  changedAt:
                                    description: When this phase began.
                                    type: string
                                    format: date-time
                                  weight:
                                    description: The weight of the canary when the harm began, in percent.
                                    type: number
                                  followsWeight:
                                    description: The harm began shortly after the weight had risen.
                                    type: boolean
                                  stableOdds:
                                    description: The log odds that stable, or the undivided service, is still harmed.
                                    type: number
                                  canaryOdds:
                                    description: The log odds that the canary is harmed too.
                                    type: number
                                  excess:
                                    description: How many more requests than usual the outage has harmed.
                                    type: number
                                  waves:
                                    description: The outage has seemed to end, and has returned at once.
                                    type: boolean
                                  pods:
                                    description: 'After the rollback: pods of the canary still run.'
                                    type: boolean
                                  load:
                                    description: Whether the outage is a peak, in which the service needs the pods of the canary.
                                    type: object
                                    properties:
                                      source:
                                        description: The source that counts the answers.
                                        type: string
                                        enum:
                                        - pods
                                        - gateways
                                      peakRate:
                                        description: The rate of good answers per second above which traffic is a peak. 0 if the earlier rate is unknown.
                                        type: number
                                      surplus:
                                        description: The good answers during the outage beyond the peak rate. Negative if there were fewer.
                                        type: number
                                  lostPods:
                                    description: 'After the rollback: the pods of the canary have been removed once. A deployment tool can have started them again.'
                                    type: boolean
                              recoveries:
                                description: Earlier outages that ended at 0%, oldest first.
                                type: array
                                items:
                                  description: An outage that ended while a strike kept the canary at 0%.
                                  type: object
                                  properties:
                                    cutAt:
                                      description: When the canary lost its traffic.
                                      type: string
                                      format: date-time
                                    weight:
                                      description: The weight at which the harm began, in percent.
                                      type: number
                                    prompt:
                                      description: The outage ended within the usual time of a strike.
                                      type: boolean
                                    followsWeight:
                                      description: Deprecated. Only records before schema version 9 have it.
                                      type: boolean
                              bakeEndsAt:
                                description: The end of the bake. Set while the service is compared with its baseline, after a promotion or a rollback.
                                type: string
                                format: date-time
                              podsSince:
                                description: When the first pod of the canary started.
                                type: string
                                format: date-time
                              neighbor:
                                description: The last outage of another service that has held the release.
                                type: object
                                properties:
                                  name:
                                    description: The name of the other service's canary object.
                                    type: string
                                  outage:
                                    description: What is known of the other service's outage.
                                    type: object
                                    properties:
                                      phase:
                                        description: What Pullback does about the outage, or has found.
                                        type: string
                                        enum:
                                        - held
                                        - only-stable
                                        - tolerated
                                        - cut
                                        - rolled-back
                                        - recovered
                                        - unrecovered
                                        - shared
                                      evidence:
                                        description: What was seen.
                                        type: string
                                      symptom:
                                        description: Which requests show the outage.
                                        type: object
                                        properties:
                                          source:
                                            description: The source that counts the requests.
                                            type: string
                                            enum:
                                            - pods
                                            - gateways
                                          endpoint:
                                            description: The harmed endpoint. Empty for all requests.
                                            type: string
                                          slowerThan:
                                            description: The seconds from which a request counts as harmed. With 0, failures count.
                                            type: number
                                          usualShare:
                                            description: The harmed share before the release.
                                            type: number
                                          harmedShare:
                                            description: The lowest harmed share that the outage is expected to have.
                                            type: number
                                          undivided:
                                            description: The source counts both versions together.
                                            type: boolean
                                          usualRate:
                                            description: The harmed requests per second before the release.
                                            type: number
                                      since:
                                        description: When the harm began.
                                        type: string
                                        format: date-time
                                      harmedAt:
                                        description: When the harm was last seen.
                                        type: string
                                        format: date-time
                                      changedAt:
                                        description: When this phase began.
                                        type: string
                                        format: date-time
                                      weight:
                                        description: The weight of the canary when the harm began, in percent.
                                        type: number
                                      followsWeight:
                                        description: The harm began shortly after the weight had risen.
                                        type: boolean
                                      stableOdds:
                                        description: The log odds that stable, or the undivided service, is still harmed.
                                        type: number
                                      canaryOdds:
                                        description: The log odds that the canary is harmed too.
                                        type: number
                                      excess:
                                        description: How many more requests than usual the outage has harmed.
                                        type: number
                                      waves:
                                        description: The outage has seemed to end, and has returned at once.
                                        type: boolean
                                      pods:
                                        description: 'After the rollback: pods of the canary still run.'
                                        type: boolean
                                      load:
                                        description: Whether the outage is a peak, in which the service needs the pods of the canary.
                                        type: object
                                        properties:
                                          source:
                                            description: The source that counts the answers.
                                            type: string
                                            enum:
                                            - pods
                                            - gateways
                                          peakRate:
                                            description: The rate of good answers per second above which traffic is a peak. 0 if the earlier rate is unknown.
                                            type: number
                                          surplus:
                                            description: The good answers during the outage beyond the peak rate. Negative if there were fewer.
                                            type: number
                                      lostPods:
                                        description: 'After the rollback: the pods of the canary have been removed once. A deployment tool can have started them again.'
                                        type: boolean
                                  releases:
                                    description: The names of all canaries that the outage holds. Set once it needs a person.
                                    type: array
                                    items:
                                      type: string
                                  over:
                                    description: The outage no longer holds the release.
                                    type: boolean
                              silence:
                                description: The evidence, while a strike lasts because the canary answers none of the requests that sidecars route to it.
                                type: string
                              recoveredAt:
                                description: When harm in the bake had been over for a minute. It is removed if the harm returns.
                                type: string
                                format: date-time
                              sight:
                                description: Whether Pullback can still read the canary.
                                type: object
                                properties:
                                  sources:
                                    description: What each source shows of the canary. Empty if the service was never measured.
                                    type: array
                                    items:
                                      description: What a source that has measured the service shows of the canary.
                                      type: object
                                      properties:
                                        source:
                                          description: The source that counts.
                                          type: string
                                          enum:
                                          - pods
                                          - gateways
                                        problem:
                                          description: Why the reads of the source fail.
                                          type: string
                                        compares:
                                          description: The source shows the results of each version.
                                          type: boolean
                                  expectedRequests:
                                    description: 'While the canary''s pods answer without counters: the requests that they should have had.'
                                    type: number
                                  lostSince:
                                    description: Since when lost sight holds the release. Set only during that hold.
                                    type: string
                                    format: date-time
                                  owedSeconds:
                                    description: How long the reads must work until the hold for lost sight ends.
                                    type: number
                                  overdue:
                                    description: The hold for lost sight has lasted five minutes, and pages.
                                    type: boolean
                              trouble:
                                description: 'In the bake: the evidence, while the service is clearly worse than its baseline. It need not have paged yet.'
                                type: string
                          sampledWeight:
                            description: 'The weight of the step from which the verdict has requests. At a higher one, the gates wait. Without this field,

                              they wait for no sample.'
                            type: number
                          awaitsSample:
                            description: The detection is behind, and holds the release until it has read the canary.
                            type: boolean
                          closesGates:
                            description: Whether a suspicion closes the gates, or is only reported. Records before schema version 10 do not have it.
                            type: boolean
                          rule:
                            description: The name of the rule that has found the evidence. Empty if nothing is found, and before schema version 13.
                            type: string
                          falseAlarm:
                            description: The highest probability that a healthy revision fails with such evidence. 0 if it is unknown.
                            type: number
                      # End of the generated part.
                      at:
                        description: When the check ended.
                        type: string
                        format: date-time
                images:
                  description: The digests of its images.
                  type: array
                  items:
                    description: One image.
                    type: object
                    required: [image, digest]
                    properties:
                      image:
                        description: The image as the pod template names it.
                        type: string
                      digest:
                        description: The digest at the time of the check.
                        type: string
                gates:
                  description: The last answer of each gate.
                  type: array
                  items:
                    description: One gate.
                    type: object
                    required: [hook, opened, at]
                    properties:
                      hook:
                        description: The type of the webhook.
                        type: string
                      opened:
                        description: Whether the gate was open.
                        type: boolean
                      reason:
                        description: The reason of the answer.
                        type: string
                      detail:
                        description: The reason as text.
                        type: string
                      statement:
                        description: The detail without the command that ends it.
                        type: string
                      at:
                        description: When the answer last changed.
                        type: string
                        format: date-time
                      refusingSince: {description: Deprecated name of closedSince., type: string}
                      closedSince:
                        description: Since when the gate is closed, not counting soak times.
                        type: string
                        format: date-time
                acts: {description: Deprecated name of annotations., type: object, x-kubernetes-preserve-unknown-fields: true}
                annotations:
                  description: The annotations of people on the canary object, as last observed.
                  type: object
                  properties:
                    paused:
                      description: pullback.dev/paused.
                      type: string
                    advance:
                      description: pullback.dev/advance-to and related annotations.
                      type: string
                    approval:
                      description: pullback.dev/approved and related annotations.
                      type: string
                    approvalAt:
                      description: When this approval was first observed.
                      type: string
                      format: date-time
                      nullable: true
                    staleApproval:
                      description: An approval that was written before this analysis. It has no effect.
                      type: string
                    staleAdvance:
                      description: An advance-to that was written before this revision. It has no effect.
                      type: string
                timeline:
                  description: What happened, oldest first. Only the newest entries are kept.
                  type: array
                  items:
                    description: One entry.
                    type: object
                    required: [at, kind, text]
                    properties:
                      at:
                        description: When it happened.
                        type: string
                        format: date-time
                      kind:
                        description: The type of the event.
                        type: string
                        enum: [phase, stage, check, hook, alert, action, rollback, flagger, act]  # deprecated: act
                      key:
                        description: Events with the same key share one entry.
                        type: string
                      text:
                        description: The event as text.
                        type: string
                      subject:
                        description: The name of an alert, or the evidence of a hold.
                        type: string
                      firing:
                        description: The alert fires, and is not resolved.
                        type: boolean
                      ignored:
                        description: The alert has had no effect.
                        type: boolean
                      count:
                        description: How often it happened within one stage.
                        type: integer
                        minimum: 1
                      last: {description: Deprecated name of lastAt., type: string}
                      lastAt:
                        description: When it last happened.
                        type: string
                        format: date-time
                dropped: {description: Deprecated name of droppedEntries., type: integer}
                missedAlerts:
                  description: Alerts during this analysis that would roll a canary back, but matched none or several.
                  type: array
                  items:
                    type: object
                    properties:
                      fingerprint:
                        description: The fingerprint of the alert.
                        type: string
                      startsAt:
                        description: When the alert began to fire.
                        type: string
                        format: date-time
                      alertname:
                        description: The name of the alert.
                        type: string
                      reason:
                        description: unmatched, ambiguous, name-not-polled, or policy-ignores for an alert that counts as another cluster's.
                        type: string
                      detail:
                        description: Why it matches no single canary, or how it can reach Pullback.
                        type: string
                      candidates:
                        description: The active canaries that it can mean, as NAMESPACE/NAME.
                        type: array
                        items:
                          type: string
                      at:
                        description: When Pullback first received it.
                        type: string
                        format: date-time
                      resolved:
                        description: The alert has ended.
                        type: boolean
                      suppressed:
                        description: The alert is silenced or inhibited, so it pages nobody.
                        type: boolean
                droppedEntries:
                  description: Number of entries that were deleted because there were too many.
                  type: integer
                  minimum: 0
                optInRules:
                  description: The rules that a rollback would change, in the form of status.finish.originals.
                  type: array
                  items:
                    description: One field of a rule.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                closedRules:
                  description: The values that the owner of a route gave its rules, while the traffic limit lowers or closes them. In the form of status.finish.originals.
                  type: array
                  items:
                    description: One field of a rule.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                optInVersion:
                  description: The highest resource version of the routes when optInRules or keptRules were read.
                  type: string
                keptRules:
                  description: The rules that their owner has kept at 0% while others of the same route object had a weight.
                  type: array
                  items: {description: The route object and the path of one rule., type: string}
                configuration:
                  description: The last versions of the service as JSON, with the digests and the changed keys of their ConfigMaps. Only in the phase Configuration.
                  type: string
                versionSuffix:
                  description: Tells the version apart from an earlier one with the same images.
                  type: string
                comparison:
                  description: The requests, statuses and latency of both versions as JSON, for the dashboard and for pullback wait.
                  type: string
                  maxLength: 16384
                milestones:
                  description: What later decisions need to know about this revision.
                  type: object
                  properties:
                    promotedAt:
                      description: Its last promotion, also in an earlier analysis.
                      type: string
                      format: date-time
                    failedAt:
                      description: Its last failure, also in an earlier analysis.
                      type: string
                      format: date-time
                    closedAt:
                      description: When this analysis lost its requests, if it had no weight. Under Flagger, also when a reverted version lost its last pod.
                      type: string
                      format: date-time
                    bakeEndsAt:
                      description: The end of the bake after its last promotion.
                      type: string
                      format: date-time
                    undo:
                      description: This analysis returns to the last good version.
                      type: boolean
                    failedChecks:
                      description: The controller's own checks have reached their threshold in this analysis.
                      type: boolean
                podStart:
                  description: Why the new pods are not ready, or were not when the analysis ended.
                  type: object
                  properties:
                    cause:
                      description: Image, Configuration, Memory, KilledByProbe, Crash, Refused, NoNode or Evicted. With Probe, Waiting and Unknown, the start can be only slow.
                      type: string
                    since:
                      description: When Pullback first saw the fault, or the slow start.
                      type: string
                      format: date-time
                    detail:
                      description: The cause as text. It contains nothing from a log.
                      type: string
                    pod:
                      description: A pod that shows the cause.
                      type: string
                    container:
                      description: The container of that pod.
                      type: string
                    promotion:
                      description: The pod belongs to the stable Deployment, which takes the revision over.
                      type: boolean
                    lasting:
                      description: It has lasted for two minutes.
                      type: boolean
                    configMap:
                      description: Keeps the state and the logs of the pod for the evidence.
                      type: string
                finish:
                  description: Set when the stable Deployment runs this revision.
                  type: object
                  nullable: true
                  required: [at]
                  properties:
                    at:
                      description: When all requests were sent to the stable version.
                      type: string
                      format: date-time
                    scaledFrom:
                      description: Replicas of the canary before it was scaled down.
                      type: integer
                      minimum: 0
                    originals:
                      description: Original values of changed rules. Pullback restores them for the next revision.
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
