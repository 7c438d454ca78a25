"""Which GitOps object raised a canary, how its controller can ignore the field, and when it is suspended."""

import dataclasses
import json
import shlex
from typing import Any

import pytest
import yaml

from daemon.follow_ups.gitops.policy import (
    GitOpsAction,
    IsSuspended,
    KeepSuspended,
    NotNeeded,
    Resume,
    Suspend,
    after_attempt,
    after_failure,
    after_resumption,
    after_suspension,
    build_follow_up,
    choose_action,
    find_deleted_holders,
    plan_resumption,
    plan_suspension,
)
from daemon.kubernetes.gitops import objects
from daemon.kubernetes.gitops.objects import read_state
from daemon.model.canary import CanaryRef
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension, WeightDrift
from daemon.model.rollback import Rollback, RollbackPhase, Timeline
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import PatchOperation, Route, RoutePatch, RouteRef, RouteStatus
from daemon.model.steps import ManualAction
from daemon.rollback.policy import drift
from daemon.rollback.policy.drift import describe_ignore_rule
from tests.support.builders import samples

REF = RouteRef("VirtualService", "shop", "podinfo")
TRACKING = "argocd.argoproj.io/tracking-id"
FLUX = {"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "flux-system"}
HELM = {"helm.toolkit.fluxcd.io/name": "web", "helm.toolkit.fluxcd.io/namespace": "shop"}
APPS = GitOpsOwner(FollowUpKind.KUSTOMIZATION, "flux-system", "apps")
APPLICATION = GitOpsOwner(FollowUpKind.APPLICATION, "argocd", "web")
RELEASE = GitOpsOwner(FollowUpKind.HELM_RELEASE, "shop", "web")
HOLDER = "shop/podinfo/podinfo-rev2"


def route(labels: Any = None, annotations: Any = None, version: str = "networking.istio.io/v1") -> Route:
    return Route(REF, version, "1", 1, {}, labels=labels or {}, annotations=annotations or {})


def status(manager: str, *paths: str) -> RouteStatus:
    tests = (PatchOperation("test", "/spec/http/0/route/1/destination", {}),)
    writes = tuple(PatchOperation("replace", path, 0) for path in paths or ("/spec/http/0/route/1/weight",))
    return RouteStatus(REF, (), RoutePatch(REF, tests + writes, (), ()), (manager, "pullback"))


def find_drift(manager: str, found: Route | None, *paths: str) -> WeightDrift:
    one = drift.find_drift(status(manager, *paths), found, "argocd")
    assert one is not None
    return one


# -- the owner


@pytest.mark.parametrize(
    ("manager", "labels", "annotations", "expected"),
    [
        ("kustomize-controller", FLUX, {}, "Kustomization flux-system/apps"),
        ("helm-controller", {**FLUX, **HELM}, {}, "HelmRelease shop/web"),
        ("argocd-controller", {}, {TRACKING: "web:networking.istio.io/VirtualService:shop/podinfo"},
         "Application argocd/web"),
        ("argocd-application-controller", {}, {TRACKING: "team-a_web:networking.istio.io/VirtualService:shop/podinfo"},
         "Application team-a/web"),
        ("argocd-controller", {"argocd.argoproj.io/instance": "web", "app.kubernetes.io/instance": "chart"}, {},
         "Application argocd/web"),
        ("argocd-controller", {"app.kubernetes.io/instance": "web"}, {}, "Application argocd/web"),
        # An annotation that was copied from another object. Argo CD ignores it too.
        ("argocd-controller", {"app.kubernetes.io/instance": "web"},
         {TRACKING: "other:networking.istio.io/VirtualService:shop/else"}, "an unnamed Application"),
        ("argocd-controller", {}, {TRACKING: "nonsense"}, "an unnamed Application"),
        ("argocd-controller", {}, {TRACKING: "../../secrets:networking.istio.io/VirtualService:shop/podinfo"},
         "an unnamed Application"),
        ("argocd-controller", {}, {TRACKING: "_web:networking.istio.io/VirtualService:shop/podinfo"},
         "Application argocd/web"),
        ("kustomize-controller", {"kustomize.toolkit.fluxcd.io/name": "apps"}, {}, "an unnamed Kustomization"),
        ("helm-controller", FLUX, {}, "an unnamed HelmRelease"),
    ],
    ids=range(12),
)  # fmt: skip
def test_the_owner_is_read_from_labels_and_annotations(
    manager: str, labels: Any, annotations: Any, expected: str
) -> None:
    assert str(find_drift(manager, route(labels, annotations)).owner) == expected


@pytest.mark.parametrize("manager", ["kubectl-edit", "flagger", "helm", "pullback", "", "argocd"])
def test_other_clients_are_not_gitops_controllers(manager: str) -> None:
    assert drift.find_drift(status(manager), route({**FLUX, **HELM}), "argocd") is None


def test_only_the_latest_writer_has_raised_the_canary() -> None:
    one = dataclasses.replace(status("kubectl-edit"), writers=("kubectl-edit", "kustomize-controller"))
    assert drift.find_drift(one, route(FLUX), "argocd") is None


def test_the_owner_of_a_deleted_route_is_unnamed() -> None:
    assert str(find_drift("kustomize-controller", None).owner) == "an unnamed Kustomization"


# -- the ignored fields


WEIGHTS = ("/spec/http/1/route/0/weight", "/spec/http/1/route/1/weight")


def parse_list(instructions: str, key: str) -> Any:
    """Parse the YAML list after a key of the instructions."""
    rest = instructions.partition(f"{key}: ")[2]
    for end in range(len(rest), 0, -1):
        try:
            read = yaml.safe_load(rest[:end])
        except yaml.YAMLError:
            continue
        if isinstance(read, list):
            return read
    raise AssertionError(instructions)


@pytest.mark.parametrize("manager", ["argocd-controller", "kustomize-controller"])
def test_the_advice_about_a_weight_in_git_is_the_commit(manager):
    advice = find_drift(manager, route()).advice
    assert advice == "commit to VirtualService shop/podinfo: spec.http[0].route[1].weight: 0"


def test_the_advice_about_a_chart_names_its_values_and_the_annotation():
    pointer = "/metadata/annotations/a.b~1weight"
    assert find_drift("helm-controller", route(HELM), pointer).advice == (
        'commit to the Helm values of VirtualService shop/podinfo: metadata.annotations["a.b/weight"]: 0'
    )


def ignore_rule(owner, *fields):
    return describe_ignore_rule(owner, REF, "networking.istio.io", fields, has_rollout=False)


def test_argo_cd_ignores_the_weights_by_a_jq_path() -> None:
    found = ignore_rule(APPLICATION, *WEIGHTS)
    assert parse_list(found, "ignoreDifferences") == [{
        "group": "networking.istio.io", "kind": "VirtualService", "namespace": "shop", "name": "podinfo",
        "jqPathExpressions": [".spec.http[]?.route[]?.weight"],
    }]  # fmt: skip
    assert parse_list(found, "syncOptions") == ["RespectIgnoreDifferences=true"]


def test_argo_cd_ignores_fields_without_indexes_by_a_pointer() -> None:
    pointer = "/metadata/annotations/nginx.ingress.kubernetes.io~1canary-weight"
    found = ignore_rule(APPLICATION, pointer)
    (entry,) = parse_list(found, "ignoreDifferences")
    assert entry["jsonPointers"] == [pointer]
    assert "jqPathExpressions" not in entry


def test_jq_paths_quote_special_keys() -> None:
    found = ignore_rule(APPLICATION, "/metadata/annotations/a.b~1c", "/spec/rules/0/http")
    (entry,) = parse_list(found, "ignoreDifferences")
    assert entry["jqPathExpressions"] == ['.metadata.annotations["a.b/c"]', ".spec.rules[]?.http"]


def test_flux_ignores_the_weights_by_a_pointer() -> None:
    rule = {"paths": list(WEIGHTS), "target": {"kind": "VirtualService", "namespace": "shop", "name": "podinfo"}}
    apps = ignore_rule(APPS, *WEIGHTS)
    assert parse_list(apps, "spec: ignore") == [rule]
    assert (
        "kubectl annotate virtualservice.networking.istio.io podinfo -n shop "
        "kustomize.toolkit.fluxcd.io/reconcile=disabled"
    ) in apps
    release = ignore_rule(RELEASE, *WEIGHTS)
    assert parse_list(release, "spec.driftDetection: ignore") == [rule]


# -- the entry of the record


def record(*follow_ups: FollowUp, **changes: Any) -> Rollback:
    plain = {"timeline": Timeline(started_at=samples.after(61), zeroed_at=samples.after(62)), "follow_ups": follow_ups}
    return samples.record(changes.pop("phase", RollbackPhase.PROVED), **{**plain, **changes})


def entry(there: Rollback, found: WeightDrift, *, suspends: bool = False) -> FollowUp:
    one = build_follow_up(there, found, suspends=suspends, now=samples.after(80))
    assert one is not None
    return one


def test_a_drift_is_recorded_once_with_instructions() -> None:
    found = find_drift("kustomize-controller", route(FLUX), *WEIGHTS)
    one = entry(record(), found)
    assert (one.kind, one.name, one.state) == (
        FollowUpKind.KUSTOMIZATION,
        "flux-system/apps",
        FollowUpState.MANUAL_ACTION,
    )
    assert one.detail.startswith(f"{APPS} (kustomize-controller) raised VirtualService shop/podinfo; ")
    assert found.advice in one.detail
    assert build_follow_up(record(one), found, suspends=False, now=samples.after(99)) is None


def test_a_second_route_of_the_same_owner_is_added_once() -> None:
    first = entry(record(), find_drift("kustomize-controller", route(FLUX)))
    found = find_drift("kustomize-controller", route(FLUX))
    other = dataclasses.replace(found, route=dataclasses.replace(REF, name="podinfo-opt-in"))
    other = dataclasses.replace(other, advice=found.advice.replace("podinfo", "podinfo-opt-in"))
    longer = entry(record(first), other)
    assert "also commit to VirtualService shop/podinfo-opt-in: spec.http[0].route[1].weight: 0" in longer.detail
    assert (longer.state, longer.at) == (first.state, first.at)
    assert build_follow_up(record(longer), other, suspends=False, now=samples.after(99)) is None


def test_an_object_is_suspended_only_if_enabled_and_known() -> None:
    found = find_drift("kustomize-controller", route(FLUX))
    assert entry(record(), found, suspends=True).state is FollowUpState.PENDING
    assert entry(record(is_drill=True), found, suspends=True).state is FollowUpState.MANUAL_ACTION
    unnamed = find_drift("kustomize-controller", route())
    assert entry(record(), unnamed, suspends=True).state is FollowUpState.MANUAL_ACTION


# -- suspension


def gitops_state(owner: GitOpsOwner = APPS, **changes: Any) -> GitOpsState:
    plain: dict[str, Any] = {
        "owner": owner, "resource_version": "7", "is_reconciling": True, "inactive_reason": "is suspended already",
        "field": "null",
        "managed_by": "", "lists_route": True, "suspension": None,
    }  # fmt: skip
    return GitOpsState(**{**plain, **changes})


def plan(found: GitOpsState | None, *, was_suspended: bool = False) -> object:
    return plan_suspension(found, APPS, HOLDER, was_suspended=was_suspended)


def test_an_active_object_that_lists_the_route_is_suspended() -> None:
    assert plan(gitops_state()) == Suspend(Suspension("null", (HOLDER,)))
    assert plan(gitops_state(field="false")) == Suspend(Suspension("false", (HOLDER,)))


def test_a_second_rollback_shares_the_suspension() -> None:
    suspension = Suspension("false", ("shop/other/other-1",))
    assert plan(gitops_state(is_reconciling=False, field="true", suspension=suspension)) == Suspend(
        Suspension("false", ("shop/other/other-1", HOLDER))
    )


@pytest.mark.parametrize(
    ("found", "detail"),
    [
        (None, "there is no Kustomization flux-system/apps"),
        (gitops_state(lists_route=False), "does not list that route"),
        (gitops_state(lists_route=None), "does not list that route"),
        (gitops_state(managed_by="ApplicationSet all"), "is managed by ApplicationSet all, which would resume it"),
        (gitops_state(suspension=Suspension("null", (HOLDER,)), writer="kubectl-edit"), "was resumed by kubectl-edit"),
    ],
    ids=range(5),
)
def test_objects_that_must_not_be_suspended_need_a_person(found: GitOpsState | None, detail: str) -> None:
    step = plan(found)
    assert isinstance(step, ManualAction)
    assert detail in step.detail


def test_an_inactive_object_is_not_suspended() -> None:
    assert plan(gitops_state(is_reconciling=False)) == NotNeeded("Kustomization flux-system/apps is suspended already")


def test_a_suspension_is_found_after_a_crash_and_not_repeated_after_a_resumption() -> None:
    ours = Suspension("null", (HOLDER,))
    assert plan(gitops_state(is_reconciling=False, suspension=ours)) == IsSuspended(ours)
    assert isinstance(plan(gitops_state(), was_suspended=True), ManualAction)
    assert isinstance(plan(gitops_state(is_reconciling=False), was_suspended=True), ManualAction)


def test_the_last_holder_restores_the_original_value() -> None:
    both = Suspension("false", (HOLDER, "shop/other/other-1"))
    assert plan_resumption(gitops_state(is_reconciling=False, suspension=both), (HOLDER,)) == KeepSuspended(
        Suspension("false", ("shop/other/other-1",))
    )
    assert plan_resumption(
        gitops_state(is_reconciling=False, suspension=Suspension("false", (HOLDER,))), (HOLDER,)
    ) == Resume("false")
    # If another client has resumed the object, its field stays.
    assert plan_resumption(gitops_state(suspension=Suspension("false", (HOLDER,))), (HOLDER,)) == Resume(None)
    assert (
        plan_resumption(gitops_state(is_reconciling=False, suspension=Suspension("false", ("shop/x/y",))), (HOLDER,))
        is None
    )
    assert plan_resumption(gitops_state(is_reconciling=False), (HOLDER,)) is None
    assert plan_resumption(None, (HOLDER,)) is None


def test_deleted_holders_are_those_of_this_canary_without_a_record() -> None:
    suspended = FollowUp(
        FollowUpKind.KUSTOMIZATION, "flux-system/apps", FollowUpState.SUSPENDED, "", samples.after(80), {"a": "b"}
    )
    suspension = Suspension(
        "null", (HOLDER, "shop/podinfo/podinfo-rev1", "shop/podinfo-2/podinfo-rev1", "else/podinfo/x")
    )
    canary = CanaryRef("shop", "podinfo")
    assert find_deleted_holders(suspension, canary, (record(suspended),)) == ("shop/podinfo/podinfo-rev1",)
    assert find_deleted_holders(suspension, canary, (record(),)) == (
        HOLDER,
        "shop/podinfo/podinfo-rev1",
    )


# -- the next action


def follow_up(state: FollowUpState, undo: dict[str, str] | None = None) -> FollowUp:
    return FollowUp(FollowUpKind.KUSTOMIZATION, "flux-system/apps", state, "x", samples.after(80), undo)


SAVED = {"spec.suspend": "null"}
PENDING, SUSPENDED, FAILED, MANUAL, DONE = (
    FollowUpState.PENDING, FollowUpState.SUSPENDED, FollowUpState.FAILED, FollowUpState.MANUAL_ACTION,
    FollowUpState.DONE,
)  # fmt: skip


@pytest.mark.parametrize(
    ("one", "state", "suspends", "expected"),
    [
        (follow_up(PENDING), True, True, GitOpsAction.SUSPEND),
        (follow_up(PENDING, SAVED), True, True, GitOpsAction.SUSPEND),
        (follow_up(PENDING), False, True, GitOpsAction.RESUME),
        (follow_up(PENDING, SAVED), False, True, GitOpsAction.RESUME),
        (follow_up(SUSPENDED, SAVED), True, True, GitOpsAction.CHECK),
        (follow_up(SUSPENDED, SAVED), False, True, GitOpsAction.RESUME),
        (follow_up(SUSPENDED, SAVED), True, False, GitOpsAction.RESUME),
        (follow_up(FAILED, SAVED), True, True, GitOpsAction.NONE),
        (follow_up(FAILED, SAVED), False, True, GitOpsAction.RESUME),
        (follow_up(FAILED), False, True, GitOpsAction.NONE),
        (follow_up(MANUAL), True, True, GitOpsAction.NONE),
        (follow_up(MANUAL), False, False, GitOpsAction.NONE),
        (follow_up(DONE), False, True, GitOpsAction.NONE),
    ],
    ids=range(13),
)
def test_the_next_action(one: FollowUp, state: bool, suspends: bool, expected: GitOpsAction) -> None:
    over = record(one, phase=RollbackPhase.COMPLETED)
    assert choose_action(record(one) if state else over, one, overtaken=False, suspends=suspends) is expected
    if state:
        gone_on = choose_action(record(one), one, overtaken=True, suspends=suspends)
        assert gone_on is choose_action(over, one, overtaken=False, suspends=suspends)


def test_the_detail_contains_the_drift_once() -> None:
    first = entry(record(), find_drift("kustomize-controller", route(FLUX), *WEIGHTS), suspends=True)
    suspended = after_suspension(dataclasses.replace(first, saved_values=SAVED), APPS, samples.after(81))
    assert suspended.detail.startswith(f"{APPS} is suspended until this rollback ends, so it deploys nothing")
    assert suspended.detail.endswith(f"; {first.detail}")
    taken = after_failure(suspended, FAILED, f"{APPS} was resumed", samples.after(82), needs_restore=True)
    assert (taken.detail, taken.saved_values) == (f"{APPS} was resumed; {first.detail}", SAVED)
    over = after_resumption(taken, APPS, gitops_state(), Resume(None), samples.after(83))
    assert over == dataclasses.replace(taken, saved_values=None)
    back = after_resumption(suspended, APPS, gitops_state(is_reconciling=False), Resume("null"), samples.after(83))
    assert (back.state, back.detail, back.saved_values) == (DONE, f"{APPS} is resumed", None)


# -- objects in the cluster


def application(policy: Any = None, **more: Any) -> GitOpsState:
    listed = [{"group": "networking.istio.io", "kind": "VirtualService", "namespace": "shop", "name": "podinfo"}]
    document = {"metadata": {}, "spec": {"syncPolicy": policy}, "status": {"resources": listed}, **more}
    return read_state(APPLICATION, document, REF)


@pytest.mark.parametrize(
    ("policy", "is_reconciling"),
    [
        ({"automated": {"selfHeal": True}}, True),
        ({"automated": {"selfHeal": True, "enabled": True}}, True),
        ({"automated": {"selfHeal": True, "enabled": None}}, True),
        ({"automated": {"selfHeal": True, "enabled": False}}, False),
        ({"automated": {"selfHeal": False}}, False),
        ({"automated": {}}, False),
        ({"automated": None}, False),
        ({}, False),
        (None, False),
        ("x", False),
    ],
    ids=range(10),
)
def test_an_application_reverts_changes_only_with_self_heal(policy: Any, is_reconciling: bool) -> None:
    assert application(policy).is_reconciling is is_reconciling


def test_the_manager_and_the_resources_of_an_application() -> None:
    made = {"ownerReferences": [{"kind": "ApplicationSet", "name": "all", "controller": True}]}
    assert application(metadata=made).managed_by == "ApplicationSet all"
    assert application().lists_route is True
    service = {"kind": "Service", "namespace": "shop", "name": "podinfo"}
    assert application(status={"resources": [service]}).lists_route is False
    assert application(status={}).lists_route is False


@pytest.mark.parametrize(
    ("owner", "spec", "status", "lists"),
    [
        (APPS, {}, {"inventory": {"entries": [{"id": "shop_podinfo_networking.istio.io_VirtualService", "v": "v1"}]}},
         True),
        (APPS, {}, {"inventory": {"entries": [{"id": "shop_podinfo_apps_Deployment", "v": "v1"}]}}, False),
        (APPS, {}, {"inventory": {"entries": ["x", {"id": 5}]}}, False),
        (APPS, {}, {}, False),
        (RELEASE, {}, {}, True),
        (RELEASE, {"targetNamespace": "shop"}, {}, True),
        (RELEASE, {"targetNamespace": "else"}, {}, False),
        (RELEASE, {}, {"inventory": {"entries": []}}, False),
    ],
    ids=range(8),
)  # fmt: skip
def test_flux_lists_its_resources_in_the_inventory(owner: GitOpsOwner, spec: Any, status: Any, lists: bool) -> None:
    assert read_state(owner, {"metadata": {}, "spec": spec, "status": status}, REF).lists_route is lists


@pytest.mark.parametrize(
    ("annotation", "suspension"),
    [
        ('{"original": false, "holders": ["a/b/c"]}', Suspension("false", ("a/b/c",))),
        ('{"original": null, "holders": []}', Suspension("null", ())),
        ('{"original": {"x": 1}, "holders": ["a/b/c"]}', Suspension("null", ("a/b/c",))),
        ('{"holders": "a"}', None),
        ("[]", None),
        ("{", None),
        ("", None),
    ],
    ids=range(7),
)
def test_invalid_annotations_are_ignored(annotation: str, suspension: Suspension | None) -> None:
    document = {"metadata": {"annotations": {objects.SUSPENDED: annotation}}, "spec": {"suspend": True}}
    assert read_state(APPS, document, None).suspension == suspension


def test_self_heal_of_an_application_is_restored_without_an_original_value() -> None:
    document = {
        "metadata": {"annotations": {objects.SUSPENDED: '{"original": null, "holders": ["a/b/c"]}'}},
        "spec": {},
    }
    assert read_state(APPLICATION, document, None).suspension == Suspension("true", ("a/b/c",))


def test_a_lost_suspension_needs_a_person_and_has_a_command() -> None:
    suspended = dataclasses.replace(follow_up(SUSPENDED, SAVED), detail="…")
    gone = after_resumption(suspended, APPS, gitops_state(is_reconciling=False), None, samples.after(83))
    assert (gone.state, gone.saved_values) == (FAILED, None)
    command = shlex.split(gone.detail.partition("to resume: ")[2])
    assert command[:4] == ["kubectl", "patch", "kustomization.kustomize.toolkit.fluxcd.io", "apps"]
    assert json.loads(command[command.index("-p") + 1]) == {"spec": {"suspend": False}}
    step = plan_suspension(gitops_state(APPLICATION, is_reconciling=False), APPLICATION, HOLDER, was_suspended=True)
    assert isinstance(step, ManualAction)
    assert json.loads(shlex.split(step.detail)[-1]) == {"spec": {"syncPolicy": {"automated": {"selfHeal": True}}}}
    # Without a known suspension there is nothing to resume.
    for state, found in ((PENDING, gitops_state(is_reconciling=False)), (SUSPENDED, gitops_state()), (SUSPENDED, None)):
        one = after_resumption(dataclasses.replace(suspended, state=state), APPS, found, None, samples.after(83))
        assert one.state is FollowUpState.NOT_NEEDED


def test_a_truncated_detail_contains_no_partial_command() -> None:
    far = dataclasses.replace(REF, namespace="n" * 63, name="r" * 253)
    pointers = [f"/spec/http/{rule}/route/0/weight" for rule in range(6)]
    long = describe_ignore_rule(APPS, far, "networking.istio.io", pointers, has_rollout=False)
    before = dataclasses.replace(follow_up(PENDING), detail=long, drift=long)
    detail = after_attempt(before, "x" * 300, "no answer").detail
    assert len(detail) <= 1024
    assert "kubectl" not in detail
    assert parse_list(detail, "spec: ignore")[0]["paths"] == list(pointers)
