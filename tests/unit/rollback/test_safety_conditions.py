"""Conditions whose loss would harm users: each case fails if its condition is dropped."""

import dataclasses

import pytest

from daemon.model.alert import LabelNames
from daemon.model.canary import ANY_REVISION, CanaryPhase, Controller
from daemon.model.decision import Reason, Verdict
from daemon.model.rollback import RollbackPhase, Timeline
from daemon.model.snapshot_parts import AlertEvidence, AlertFacts, DriftFacts, WriteFacts
from daemon.model.steps import AbortRollout, Fallback, ScaleCanaryToZero, SetRouteToZero
from daemon.rollback.policy import active_rollback, evaluation, preconditions, returned_revision, rollback_plan
from daemon.rollback.policy.active_rollback import ActiveRollback, Observed, State
from daemon.traffic.controllers.kinds import controller_of
from tests.support.builders import samples

NO_PODS = samples.workload(ready_replicas=0, has_status=True)


def rollout(phase=CanaryPhase.PROGRESSING, **changes):
    return samples.canary(phase, controller=Controller.ARGO, **changes)


def steps(fallback=Fallback.NONE, **changes):
    snapshot = samples.snapshot(**{"request": samples.request(), "record": samples.record()} | changes)
    return {
        type(one) for one in rollback_plan.plan_rollback(snapshot, evaluation.evaluate_active(snapshot), fallback).steps
    }


@pytest.mark.parametrize(("template", "weight", "aborts"), [("t2", 0, True), ("t3", 0, False), ("t3", 10, True)])
def test_an_abort_is_not_repeated_for_the_next_pod_template(template, weight, aborts):
    """The spec of a Rollout has the fix before its status names the next revision."""
    aborted = samples.snapshot(canary=rollout(abort_requested=True), workload=samples.workload(template_hash="t2"))
    rollback = active_rollback.advance(ActiveRollback(samples.request(), State.ZEROING), Observed(aborted, None))
    workload, routes = samples.workload(template_hash=template), (samples.route(weight),)
    assert (AbortRollout in steps(canary=rollout(), workload=workload, routes=routes, abort=rollback.abort)) is aborts


@pytest.mark.parametrize(("ready", "waits"), [(1, True), (4, True), (5, False)])
def test_with_dynamic_stable_scale_half_of_the_stable_pods_must_be_ready(ready, waits):
    canary, stable = rollout(dynamic_stable_scale=True), samples.workload(replicas=10, ready_replicas=ready)
    snapshot = samples.snapshot(
        now=samples.after(600), canary=canary, stable_workload=stable, request=samples.request()
    )
    assert (controller_of(canary).wait_before_zero(snapshot, canary) is not None) is waits


@pytest.mark.parametrize(("released_by", "has_returned"), [("", True), ("ann", False)])
def test_a_released_revision_is_not_rolled_back_when_it_returns(released_by, has_returned):
    timeline = Timeline(zeroed_at=samples.after(62), next_revision_began_at=samples.after(90))
    last = samples.record(RollbackPhase.COMPLETED, timeline=timeline, released_by=released_by)
    assert returned_revision.has_returned(samples.canary(), samples.workload(), last, (), earlier=()) is has_returned


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"stable_workload": NO_PODS}, Reason.STABLE_NOT_READY),
        ({"record": samples.record(released_by="ann")}, Reason.RELEASED),
    ],
)
def test_a_request_has_the_preconditions_of_an_alert(changes, reason):
    assert evaluation.evaluate_request(samples.snapshot(request=samples.request(), **changes)).reason is reason


@pytest.mark.parametrize(
    ("changes", "can_restore"),
    [
        ({"workload": samples.workload(has_status=True)}, True),
        ({"workload": NO_PODS}, False),
        ({"canary": samples.canary(CanaryPhase.FAILED)}, False),
        ({"canary": rollout(abort_requested=True)}, False),
    ],
)
def test_routes_return_only_to_pods_that_stay(changes, can_restore):
    assert preconditions.can_restore_routes(samples.snapshot(**changes)) is can_restore


def test_a_dry_run_aborts_nothing_while_stable_has_no_pods():
    dynamic = {"canary": rollout(dynamic_stable_scale=True), "stable_workload": NO_PODS}
    assert AbortRollout in steps(**dynamic)
    assert AbortRollout not in steps(**dynamic, request=samples.request(dry_run=True))


def test_corrections_wait_for_their_rate_limit():
    assert (SetRouteToZero in steps(), SetRouteToZero in steps(drift=DriftFacts(delay=0.5))) == (True, False)


@pytest.mark.parametrize(
    ("fallback", "changes", "scales"),
    [
        (Fallback.REDIRECT_OR_SCALE, {}, True),
        (Fallback.REDIRECT, {}, False),
        (Fallback.NONE, {}, False),
        (Fallback.REDIRECT_OR_SCALE, {"routes": (samples.route(50),)}, False),
        (Fallback.REDIRECT_OR_SCALE, {"routes": (samples.route(0),)}, False),
        (Fallback.REDIRECT_OR_SCALE, {"canary": samples.canary()}, False),
    ],
)
def test_the_fallback_removes_pods_only_where_that_is_allowed_and_safe(fallback, changes, scales):
    refused = {"canary": samples.discovered(), "writes": WriteFacts(refused="no", redirect_refused=True)}
    assert (ScaleCanaryToZero in steps(fallback, **refused | changes)) is scales


@pytest.mark.parametrize(
    ("changes", "labels", "lasts"),
    [
        ({}, {}, True),
        ({}, {"version": "v2"}, False),
        ({"canary": rollout()}, {}, True),
        ({"alerts": AlertFacts(resolved=frozenset({samples.alert().key}))}, {}, False),
    ],
)
def test_only_a_firing_alert_about_any_version_holds_the_next_revision(changes, labels, lasts):
    snapshot, alert = samples.snapshot(**changes), samples.alert(**labels)
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence())
    assert (evaluation.build_lasting_pause(snapshot, alert, decision, evidence=AlertEvidence()) is not None) is lasts


def test_the_end_of_one_alert_does_not_end_the_pause_of_another():
    pause = dataclasses.replace(samples.pause("other"), revision=ANY_REVISION, starts_at=samples.after(0))
    snapshot = samples.snapshot(canary=samples.canary(alert_pauses=(pause,)))
    decision = evaluation.evaluate_alert(
        snapshot, samples.alert(firing=False), samples.PAUSE, LabelNames(), evidence=AlertEvidence()
    )
    assert decision.verdict is Verdict.IGNORE


@pytest.mark.parametrize(
    ("changes", "rule"),
    [({"dry_run": True}, samples.PAUSE), ({"canary": samples.canary(is_way_back=True)}, samples.ROLLBACK)],
)
def test_an_alert_changes_nothing_in_a_dry_run_or_on_the_way_back(changes, rule):
    decision = evaluation.evaluate_alert(
        samples.snapshot(**changes), samples.alert(), rule, LabelNames(), evidence=AlertEvidence()
    )
    assert decision.verdict is Verdict.IGNORE
