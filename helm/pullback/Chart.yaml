apiVersion: v2
name: pullback
description: Sets the traffic of a canary to 0% when it harms users, and keeps it there.
type: application
version: 0.13.0
appVersion: 0.13.0
# Pullback needs SelfSubjectReview (Kubernetes 1.28). people.approvalPolicy needs 1.30.
kubeVersion: ">=1.28.0-0"
keywords: [canary, rollback, istio, flagger, alertmanager, progressive-delivery, sre]
annotations:
  artifacthub.io/license: Apache-2.0
