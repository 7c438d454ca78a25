{{- $policy := .Values.people.approvalPolicy -}}
{{- if $policy.enabled }}
{{- $name := include "pullback.fullname" . -}}
# RBAC decides who may patch a canary object. This policy decides who may write the annotations that give it more traffic.
# It also applies to new objects, and to /status, through which some resources accept annotations.
#
# A missing annotation counts as "". Everybody who may patch the object can withdraw an approval or an advance, because this
# only lowers traffic, and because a GitOps tool can replace the object. All other rules evaluate the object after the change.
# So the removal of approved-until, approved-used or advance-revision counts as an approval or an advance: it makes them valid
# for longer, again, or for another revision.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-approvals
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [flagger.app]
        apiVersions: [v1beta1]
        operations: [CREATE, UPDATE]
        resources: [canaries, canaries/status]
      # The annotations of a canary without a controller are on a route.
      {{- range fromYamlArray (.Files.Get "files/route-kinds.yaml") }}
      - apiGroups: [{{ .group }}]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [{{ range $index, $resource := .resources }}{{ if $index }}, {{ end }}{{ $resource }}, {{ $resource }}/status{{ end }}]
      {{- end }}
      - apiGroups: [argoproj.io]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [rollouts, rollouts/status]
      # The objects of Pullback: a rollback is released by an annotation, and used approvals are in the status.
      - apiGroups: [pullback.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [rollbacks, rollbacks/status, canaryrevisions/status]
  matchConditions:
    # Pullback marks approvals as used, and adds the revision to an advance.
    - name: not-pullback-itself
      expression: >-
        request.userInfo.username != {{ printf "system:serviceaccount:%s:%s" .Release.Namespace (include "pullback.serviceAccountName" .) | toJson }}
  variables:
    - name: before
      expression: >-
        request.operation == "CREATE" || !has(oldObject.metadata.annotations) ? {} : oldObject.metadata.annotations
    - name: after
      expression: >-
        has(object.metadata.annotations) ? object.metadata.annotations : {}
    - name: changed
      expression: >-
        ["pullback.dev/approved", "pullback.dev/approved-by", "pullback.dev/approved-until", "pullback.dev/approved-used",
        "pullback.dev/approved-reason", "pullback.dev/advance-to", "pullback.dev/advance-by", "pullback.dev/advance-revision",
        "pullback.dev/advance-rules"].filter(key,
        (key in variables.before ? variables.before[key] : "") != (key in variables.after ? variables.after[key] : ""))
    # Annotations that decide which stages, criteria and approvals a canary needs. On new objects too, because they can describe
    # an existing canary.
    - name: gates
      expression: >-
        ["pullback.dev/profile", "pullback.dev/stage-driver", "pullback.dev/canary", "pullback.dev/stable",
        "pullback.dev/workload", "pullback.dev/stable-workload"].exists(key,
        (key in variables.before ? variables.before[key] : "") != (key in variables.after ? variables.after[key] : ""))
    - name: releases
      expression: >-
        "pullback.dev/released-by" in variables.after && variables.after["pullback.dev/released-by"] != "" &&
        ["pullback.dev/released-by", "pullback.dev/released-reason", "pullback.dev/judged-version"].exists(key,
        (key in variables.before ? variables.before[key] : "") != (key in variables.after ? variables.after[key] : ""))
    - name: records
      expression: >-
        request.resource.group == "pullback.dev" && has(request.subResource) && request.subResource == "status"
    # `pullback drill` stores its result in a Rollback that moves no real traffic. The spec is immutable.
    - name: drills
      expression: >-
        request.resource.resource == "rollbacks" && has(object.spec.drill) && object.spec.drill &&
        (object.spec.canaryRef.name == "pullback-drill" || (has(object.spec.dryRun) && object.spec.dryRun))
    - name: approves
      expression: >-
        "pullback.dev/approved" in variables.after && variables.after["pullback.dev/approved"] != "" &&
        variables.changed.exists(key, key.startsWith("pullback.dev/approved"))
    - name: advances
      expression: >-
        "pullback.dev/advance-to" in variables.after && variables.after["pullback.dev/advance-to"] != "" &&
        variables.changed.exists(key, key.startsWith("pullback.dev/advance"))
    - name: listed
      expression: >-
        request.userInfo.username in {{ $policy.users | toJson }} ||
        (has(request.userInfo.groups) && request.userInfo.groups.exists(group, group in {{ $policy.groups | toJson }}))
    - name: names
      expression: >-
        ("pullback.dev/approved-by" in variables.after ? variables.after["pullback.dev/approved-by"] : "")
        .split(",").map(name, name.trim())
    # People who have approved the same revision until the same time. Their names can stay.
    - name: approvers
      expression: >-
        "pullback.dev/approved-by" in variables.before && "pullback.dev/approved-until" in variables.before &&
        !("pullback.dev/approved" in variables.changed) && !("pullback.dev/approved-until" in variables.changed)
        ? variables.before["pullback.dev/approved-by"].split(",").map(name, name.trim()) : []
  validations:
    - expression: >-
        !variables.gates || variables.listed
      reason: Forbidden
      messageExpression: >-
        "expected one of the people of people.approvalPolicy to set or change pullback.dev/profile, stage-driver, canary, stable, workload or stable-workload, got " + request.userInfo.username
    - expression: >-
        !(variables.approves || variables.advances) || variables.listed
      reason: Forbidden
      messageExpression: >-
        "expected one of the people of people.approvalPolicy to approve or advance a canary, got " + request.userInfo.username
    - expression: >-
        !variables.approves ||
        (variables.names.exists(name, name == request.userInfo.username) &&
        variables.names.all(name, name == request.userInfo.username || name in variables.approvers))
      reason: Forbidden
      messageExpression: >-
        "pullback.dev/approved-by: expected " + request.userInfo.username +
        " and only people who have approved the same revision until the same time (pullback.dev/approved-until)"
    - expression: >-
        !(variables.approves && "pullback.dev/approved-used" in variables.changed)
      reason: Forbidden
      message: "pullback.dev/approved-used: only Pullback can change it; to approve again, set a new pullback.dev/approved-until"
    - expression: >-
        !variables.advances ||
        ("pullback.dev/advance-by" in variables.after && variables.after["pullback.dev/advance-by"] == request.userInfo.username)
      reason: Forbidden
      messageExpression: >-
        "pullback.dev/advance-by: expected " + request.userInfo.username
    - expression: >-
        !variables.releases || variables.listed
      reason: Forbidden
      messageExpression: >-
        "expected one of the people of people.approvalPolicy to release a rollback, got " + request.userInfo.username
    - expression: >-
        !variables.releases || variables.after["pullback.dev/released-by"] == request.userInfo.username
      reason: Forbidden
      messageExpression: >-
        "pullback.dev/released-by: expected " + request.userInfo.username
    - expression: >-
        !variables.records || variables.listed || variables.drills
        {{- if .Values.drill.enabled }} || request.userInfo.username == {{ printf "system:serviceaccount:%s:%s-drill" .Release.Namespace $name | toJson }}{{ end }}
      reason: Forbidden
      message: "only Pullback can change the status of its objects"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-approvals
  labels: {{- include "pullback.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}-approvals
  validationActions: [Deny]
  {{- if not .Values.rbac.clusterWide }}
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values: {{- toYaml (uniq .Values.rbac.namespaces) | nindent 12 }}
  {{- end }}
{{- end }}
