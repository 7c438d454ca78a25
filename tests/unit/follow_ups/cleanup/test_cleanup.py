"""The cleanup after zero: which steps it plans, and which workloads it never scales."""

import dataclasses
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.follow_ups.cleanup.policy import plan_cleanup
from daemon.model.canary import Canary, CanaryPhase, Controller, ReportedTraffic
from daemon.model.gate import WebhookType
from daemon.model.loans import DEADLINE, INTERVAL
from daemon.model.rollback import Rollback, RollbackPhase, Timeline
from daemon.model.rollback_status import (
    Cleanup,
    CleanupPolicy,
    CleanupState,
    DeadlineOverride,
    EvidenceRecord,
    PausedAutoscaler,
)
from daemon.model.steps import Borrow, GiveBack, RestoreReplicas, ScaleCanaryToZero, Wait
from daemon.model.suspension import Suspension, Switch
from daemon.traffic.controllers.cleanup_steps import (
    CleanupInput,
    CleanupOptions,
    CleanupStep,
    EmptyReplicaSet,
    PauseAutoscalers,
    RecordCleanup,
    ResumeAutoscalers,
)
from daemon.traffic.controllers.early_pass import is_pass_due, plan_interval
from daemon.traffic.controllers.progress_deadline import has_orphaned_deadline
from daemon.util.parsing.formats import parse_duration
from tests.support.builders import samples

WAITING = Cleanup(CleanupState.WAITING, "", samples.after(61), template_hash="t1")
EVIDENCE = EvidenceRecord("podinfo-evidence", samples.after(65), 2, ())
KEDA = PausedAutoscaler("ScaledObject", "shop", "podinfo", "null")


def record(present: Cleanup | None = WAITING, **changes: Any) -> Rollback:
    timeline = Timeline(started_at=samples.after(61), zeroed_at=samples.after(61.01), proved_at=samples.after(66))
    plain = samples.record(RollbackPhase.PROVED, cleanup=present, timeline=timeline, evidence=EVIDENCE)
    return dataclasses.replace(plain, **changes)


def state(**changes: Any) -> CleanupInput:
    """A canary of Flagger 80 s after the start of its analysis: routes at 0 and proved, pods ready."""
    plain: dict[str, Any] = {
        "now": samples.after(80),
        "record": record(),
        "canary": samples.canary(),
        "workload": samples.workload(template_hash="t1"),
        "routes_at_zero": True,
        "options": CleanupOptions(),
    }
    return CleanupInput(**(plain | changes))


def failed(**changes: Any) -> Canary:
    return samples.canary(CanaryPhase.FAILED, status_weight=0, **changes)


def without_controller(**changes: Any) -> Canary:
    return samples.canary(controller=Controller.NONE, **changes)


def recorded_cleanup(step: CleanupStep) -> Cleanup:
    assert isinstance(step, RecordCleanup), step
    return step.cleanup


def test_the_first_step_records_the_pod_template() -> None:
    cleanup = recorded_cleanup(plan_cleanup(state(record=record(None))))
    assert (cleanup.state, cleanup.template_hash) == (CleanupState.WAITING, "t1")


def test_with_flagger_nothing_is_scaled_before_the_phase_failed() -> None:
    assert plan_cleanup(state()) == Wait()
    assert plan_cleanup(state(workload=samples.workload(template_hash="t1", ready_replicas=0))) == Wait()


def test_the_cleanup_is_done_when_flagger_has_scaled_down() -> None:
    step = plan_cleanup(state(canary=failed(), workload=samples.workload(template_hash="t1", replicas=0)))
    assert recorded_cleanup(step).state is CleanupState.DONE


def test_pods_that_exist_after_failed_are_scaled_down_after_the_grace_period() -> None:
    up = {"canary": failed(), "workload": samples.workload(template_hash="t1")}
    assert plan_cleanup(state(**up)) == Wait(seconds=60.0)
    assert plan_cleanup(state(**up, raised_since=samples.after(50))) == Wait(seconds=30.0)
    assert plan_cleanup(state(**up, raised_since=samples.after(20))) == ScaleCanaryToZero(
        samples.REF, samples.workload(template_hash="t1")
    )


def test_repeated_scale_ups_need_an_operator() -> None:
    repeated = dataclasses.replace(WAITING, state=CleanupState.DONE, scaled_down=3)
    up = {"canary": failed(), "workload": samples.workload(template_hash="t1"), "raised_since": samples.after(0)}
    step = plan_cleanup(state(**up, record=record(repeated)))
    assert recorded_cleanup(step).state is CleanupState.MANUAL_ACTION
    assert plan_cleanup(state(**up, record=record(recorded_cleanup(step)))) == Wait()


@pytest.mark.parametrize(
    "changes",
    [
        {"canary": failed(revision="rev3")},
        {"workload": samples.workload(template_hash="t2")},
        {"canary": samples.canary(revision="rev3")},
        {"canary": None},
        {"canary": failed(deleting=True)},
        {"canary": samples.canary(CanaryPhase.PROMOTING)},
        {"canary": samples.canary(CanaryPhase.FINALISING)},
        {"canary": samples.canary(CanaryPhase.SUCCEEDED)},
        {"canary": samples.canary(), "record": record(phase=RollbackPhase.COMPLETED)},
    ],
)
def test_the_workload_of_another_revision_is_never_scaled(changes: dict[str, Any]) -> None:
    plain = {"canary": failed(), "raised_since": samples.after(0), "now": samples.after(500)}
    step = plan_cleanup(state(**(plain | changes)))
    assert recorded_cleanup(step).state is CleanupState.SUPERSEDED


def test_nothing_is_scaled_after_a_failed_promotion() -> None:
    promotion_failed = samples.canary(CanaryPhase.FAILED, status_weight=100)
    assert plan_cleanup(state(canary=promotion_failed, raised_since=samples.after(0), now=samples.after(500))) == Wait()


def test_a_failed_canary_with_traffic_keeps_its_pods() -> None:
    step = plan_cleanup(state(canary=failed(), routes_at_zero=False, raised_since=samples.after(0)))
    assert step == Wait()


def test_a_daemon_set_is_not_scaled() -> None:
    step = plan_cleanup(state(canary=failed(workload_kind="DaemonSet"), workload=None))
    assert recorded_cleanup(step).state is CleanupState.KEPT


def test_the_policy_keep_keeps_the_pods() -> None:
    options = CleanupOptions(policy=CleanupPolicy.KEEP)
    step = plan_cleanup(state(canary=failed(), options=options, raised_since=samples.after(0)))
    assert recorded_cleanup(step).state is CleanupState.KEPT
    assert (
        recorded_cleanup(plan_cleanup(state(canary=without_controller(), options=options))).state is CleanupState.KEPT
    )


# -- the progress deadline

SHORTENING = CleanupOptions(shorten_progress_deadline=True)
NOT_READY = samples.workload(template_hash="t1", ready_replicas=0)
PLANNED_OVERRIDE = dataclasses.replace(
    WAITING, state=CleanupState.DEADLINE_SHORTENED, deadline_override=DeadlineOverride(600, samples.after(77))
)
ACTIVE_OVERRIDE = dataclasses.replace(
    PLANNED_OVERRIDE, deadline_override=DeadlineOverride(600, samples.after(77), set_at=samples.after(78))
)
SHORT_DEADLINE: dict[str, Any] = {"progress_deadline": 1, "borrowed": frozenset({DEADLINE})}
"""A canary with a shortened deadline and its saved value."""


def test_the_deadline_is_not_shortened_immediately() -> None:
    assert plan_cleanup(state(options=SHORTENING, workload=NOT_READY, now=samples.after(66.01))) == Wait(seconds=10.0)


def test_the_original_deadline_is_recorded_before_it_is_shortened() -> None:
    canary = samples.canary(progress_deadline=600)
    cleanup = recorded_cleanup(plan_cleanup(state(options=SHORTENING, workload=NOT_READY, canary=canary)))
    assert cleanup.state is CleanupState.DEADLINE_SHORTENED
    assert cleanup.deadline_override == DeadlineOverride(600, samples.after(80))
    step = plan_cleanup(state(options=SHORTENING, workload=NOT_READY, canary=canary, record=record(cleanup)))
    assert step == Borrow(DEADLINE)


def test_the_deadline_is_shortened_only_if_enabled_and_pods_are_not_ready() -> None:
    assert plan_cleanup(state(options=SHORTENING)) == Wait()
    assert plan_cleanup(state(workload=NOT_READY)) == Wait()


@pytest.mark.parametrize(
    "changes",
    [
        {"canary": failed(**SHORT_DEADLINE)},
        {"canary": samples.canary(revision="rev3", **SHORT_DEADLINE)},
        {"workload": samples.workload(template_hash="t2", ready_replicas=0)},
        {"record": record(ACTIVE_OVERRIDE, phase=RollbackPhase.COMPLETED)},
        {"canary": samples.canary(CanaryPhase.SUCCEEDED, **SHORT_DEADLINE)},
    ],
)
def test_the_deadline_is_always_restored(changes: dict[str, Any]) -> None:
    plain = {"canary": samples.canary(**SHORT_DEADLINE), "workload": NOT_READY, "record": record(ACTIVE_OVERRIDE)}
    assert plan_cleanup(state(**(plain | changes))) == GiveBack(DEADLINE)


@pytest.mark.parametrize("seconds", [300, 1])
def test_a_deadline_that_another_client_has_set_stays(seconds: int) -> None:
    cleanup = recorded_cleanup(
        plan_cleanup(state(record=record(ACTIVE_OVERRIDE), canary=failed(progress_deadline=seconds)))
    )
    assert cleanup.deadline_override is not None
    assert cleanup.deadline_override.restored_at == samples.after(80)


def test_a_deleted_canary_needs_no_restore() -> None:
    cleanup = recorded_cleanup(plan_cleanup(state(record=record(ACTIVE_OVERRIDE), canary=None, workload=None)))
    assert not cleanup.needs_restore
    step = plan_cleanup(state(record=record(cleanup), canary=None, workload=None))
    assert recorded_cleanup(step).state is CleanupState.SUPERSEDED


def test_no_other_step_follows_while_the_deadline_is_short() -> None:
    assert plan_cleanup(state(record=record(ACTIVE_OVERRIDE), canary=samples.canary(**SHORT_DEADLINE))) == Wait()


def test_the_override_is_active_when_it_is_observed() -> None:
    cleanup = recorded_cleanup(
        plan_cleanup(state(record=record(PLANNED_OVERRIDE), canary=samples.canary(**SHORT_DEADLINE)))
    )
    assert cleanup.deadline_override == DeadlineOverride(600, samples.after(77), set_at=samples.after(80))
    assert cleanup.state is CleanupState.DEADLINE_SHORTENED


def test_a_new_leader_shortens_a_recorded_deadline() -> None:
    canary = samples.canary(progress_deadline=600)
    for late in (80, 92.5, 300):
        step = plan_cleanup(
            state(record=record(PLANNED_OVERRIDE), canary=canary, workload=NOT_READY, now=samples.after(late))
        )
        assert step == Borrow(DEADLINE)


def test_a_recorded_override_ends_if_another_client_changes_the_deadline() -> None:
    cleanup = recorded_cleanup(
        plan_cleanup(state(record=record(PLANNED_OVERRIDE), canary=samples.canary(progress_deadline=300)))
    )
    assert not cleanup.needs_restore


def test_a_client_that_keeps_restoring_the_deadline_wins() -> None:
    back = {"canary": samples.canary(progress_deadline=600), "workload": NOT_READY, "record": record(ACTIVE_OVERRIDE)}
    assert plan_cleanup(state(**back)) == Borrow(DEADLINE)
    cleanup = recorded_cleanup(plan_cleanup(state(**back, now=samples.after(100))))
    assert not cleanup.needs_restore


@pytest.mark.parametrize(
    "canary",
    [
        samples.canary(**SHORT_DEADLINE),
        samples.canary(progress_deadline=1),
        samples.canary(CanaryPhase.WAITING, **SHORT_DEADLINE),
    ],
)
def test_a_short_deadline_is_not_recorded_as_the_original(canary: Canary) -> None:
    assert plan_cleanup(state(options=SHORTENING, workload=NOT_READY, canary=canary)) == Wait()


# -- deleted records


def test_a_short_deadline_without_a_record_is_restored() -> None:
    short = samples.canary(**SHORT_DEADLINE)
    assert has_orphaned_deadline(short, [])
    assert has_orphaned_deadline(short, [record(None), record(WAITING)])


def test_deadlines_with_a_record_or_without_a_saved_value_are_not_changed() -> None:
    assert not has_orphaned_deadline(samples.canary(**SHORT_DEADLINE), [record(ACTIVE_OVERRIDE)])
    assert not has_orphaned_deadline(samples.canary(**SHORT_DEADLINE), [record(PLANNED_OVERRIDE), record(None)])
    assert not has_orphaned_deadline(samples.canary(progress_deadline=1), [])


# -- without a controller


def test_without_a_controller_the_canary_is_scaled_down_after_the_proof() -> None:
    not_proved = record(timeline=Timeline(started_at=samples.after(61), zeroed_at=samples.after(61.01)))
    assert plan_cleanup(state(canary=without_controller(), record=not_proved)) == Wait()
    assert plan_cleanup(state(canary=without_controller(), routes_at_zero=False)) == Wait()
    assert plan_cleanup(state(canary=without_controller())) == ScaleCanaryToZero(
        samples.REF, samples.workload(template_hash="t1")
    )


def test_with_a_shared_service_the_canary_is_scaled_down_before_the_proof() -> None:
    """Only the scale-down ends these requests. The data plane gets time to apply the routes before it."""
    not_proved = record(timeline=Timeline(started_at=samples.after(61), zeroed_at=samples.after(76)))
    shared = state(canary=without_controller(), record=not_proved, shared_paths="HTTPRoute shop/staff rules[0]")
    assert plan_cleanup(shared) == Wait(seconds=CleanupOptions().settle - 4)
    later = dataclasses.replace(shared, now=samples.after(90))
    step = plan_cleanup(later)
    assert isinstance(step, ScaleCanaryToZero)
    assert "HTTPRoute shop/staff rules[0]" in step.ended_requests


def test_pods_of_an_unknown_workload_are_not_reported_as_deleted() -> None:
    cleanup = recorded_cleanup(plan_cleanup(state(canary=without_controller(workload=""), workload=None)))
    assert cleanup.state is CleanupState.KEPT
    deleted = recorded_cleanup(plan_cleanup(state(canary=without_controller(), workload=None)))
    assert deleted.state is CleanupState.DONE


def test_autoscalers_are_paused_before_the_scale_down() -> None:
    assert plan_cleanup(state(canary=without_controller(), scalers=(KEDA,))) == PauseAutoscalers((KEDA,))


def test_the_scale_down_waits_for_evidence_for_a_limited_time() -> None:
    without_evidence = record(evidence=None)
    assert plan_cleanup(state(canary=without_controller(), record=without_evidence, evidence_waited=10)) == Wait(
        seconds=10.0
    )
    assert plan_cleanup(state(canary=without_controller(), record=without_evidence, evidence_waited=19)) == Wait(
        seconds=1.0
    )
    assert isinstance(
        plan_cleanup(state(canary=without_controller(), record=without_evidence, evidence_waited=20)), ScaleCanaryToZero
    )


@pytest.mark.parametrize(
    "now", [62.0, 61 + 3600, -3600], ids=["immediately", "a new leader, later", "the clock was set back"]
)
def test_the_time_for_evidence_starts_with_the_leader(now: float) -> None:
    without_evidence = {"canary": without_controller(), "record": record(evidence=None), "now": samples.after(now)}
    assert plan_cleanup(state(**without_evidence)) == Wait(seconds=20.0)
    assert isinstance(plan_cleanup(state(**without_evidence, evidence_waited=20)), ScaleCanaryToZero)


def test_a_workload_that_runs_both_versions_is_never_scaled_down() -> None:
    """With a wrong annotation pullback.dev/workload, the pods of the canary are the stable pods."""
    canary = samples.discovered(explicit_stable_workload="podinfo")
    cleanup = recorded_cleanup(plan_cleanup(state(canary=canary, scalers=(KEDA,))))
    assert cleanup.state is CleanupState.KEPT
    assert "Deployment podinfo also runs the stable version" in cleanup.detail
    assert isinstance(plan_cleanup(state(canary=samples.discovered())), ScaleCanaryToZero)


def test_autoscalers_are_resumed_for_the_next_revision() -> None:
    paused = dataclasses.replace(WAITING, state=CleanupState.DONE, autoscalers=(KEDA,), scaled_down=1, scaled_from=2)
    step = plan_cleanup(state(canary=without_controller(revision="rev3"), record=record(paused)))
    assert step == ResumeAutoscalers((KEDA,))


def test_the_next_revision_gets_the_replicas_back() -> None:
    """Flagger treats an empty Deployment as ready, promotes it, and scales the stable version to 0."""
    scaled_down = dataclasses.replace(WAITING, state=CleanupState.DONE, scaled_down=1, scaled_from=2)
    empty = samples.workload(template_hash="t2", replicas=0)
    starting = samples.canary(revision="rev3")
    step = plan_cleanup(state(canary=starting, workload=empty, record=record(scaled_down)))
    assert step == RestoreReplicas(samples.REF, empty, 2)
    waiting = samples.canary(CanaryPhase.WAITING, revision="rev3")
    assert plan_cleanup(state(canary=waiting, workload=empty, record=record(scaled_down))) == Wait()


@pytest.mark.parametrize(
    "canary", [without_controller(revision="rev3"), samples.canary(revision="rev3")], ids=["no controller", "Flagger"]
)
def test_replicas_are_not_restored_after_a_revision_that_had_pods(canary: Canary) -> None:
    """The end of the next release scales the canary to 0 too, and must not look like the earlier scale-down."""
    scaled_down = dataclasses.replace(WAITING, state=CleanupState.DONE, scaled_down=1, scaled_from=2)
    up = samples.workload(template_hash="t2", replicas=2)
    cleanup = recorded_cleanup(plan_cleanup(state(canary=canary, workload=up, record=record(scaled_down))))
    assert (cleanup.state, cleanup.scaled_from) == (CleanupState.DONE, 0)
    over = samples.workload(template_hash="t2", replicas=0)
    assert plan_cleanup(state(canary=canary, workload=over, record=record(cleanup))) == Wait()


def test_an_outdated_workload_is_not_a_revision_with_pods() -> None:
    scaled_down = dataclasses.replace(WAITING, state=CleanupState.DONE, scaled_down=1, scaled_from=2)
    before = samples.workload(template_hash="t1", replicas=2)
    step = plan_cleanup(state(canary=samples.canary(revision="rev3"), workload=before, record=record(scaled_down)))
    assert step == Wait()


def test_a_dry_run_has_no_cleanup() -> None:
    assert plan_cleanup(state(record=record(None, dry_run=True), canary=failed())) == Wait()


phases = st.sampled_from(CanaryPhase)


@given(
    phase=phases,
    revision=st.sampled_from(["rev2", "rev3"]),
    template=st.sampled_from(["t1", "t2"]),
    replicas=st.integers(0, 3),
    ready=st.integers(0, 3),
    status_weight=st.sampled_from([0, 50, 100]),
    at_zero=st.booleans(),
    raised_at=st.sampled_from([None, 0.0, 79.0]),
    finished=st.booleans(),
    shortens=st.booleans(),
)
def test_the_target_of_flagger_is_scaled_only_after_it_has_accepted_the_failure(
    phase: CanaryPhase, revision: str, template: str, replicas: int, ready: int, status_weight: int, at_zero: bool,
    raised_at: float | None, finished: bool, shortens: bool,
) -> None:  # fmt: skip
    step = plan_cleanup(
        state(
            canary=samples.canary(phase, revision=revision, status_weight=status_weight, progress_deadline=600),
            workload=samples.workload(template_hash=template, replicas=replicas, ready_replicas=ready),
            routes_at_zero=at_zero,
            raised_since=None if raised_at is None else samples.after(raised_at),
            record=record(phase=RollbackPhase.COMPLETED if finished else RollbackPhase.PROVED),
            options=CleanupOptions(shorten_progress_deadline=shortens),
            now=samples.after(90),
        )
    )
    if isinstance(step, ScaleCanaryToZero):
        assert (phase, revision, template, at_zero) == (CanaryPhase.FAILED, "rev2", "t1", True)
        assert status_weight != 100
        assert raised_at == 0.0
    assert not isinstance(step, Borrow | GiveBack), "the record stores the original deadline first"


# -- in an outage

UNPROVED = Timeline(started_at=samples.after(61), zeroed_at=samples.after(61.01))


@pytest.mark.parametrize(
    ("changes", "removes_pods"),
    [
        pytest.param({}, True, id="outage"),
        pytest.param({"has_outage": False}, False, id="no outage"),
        pytest.param({"now": samples.after(65)}, False, id="the proxies need their time"),
        pytest.param({"routes_at_zero": False}, False, id="a route is open"),
        pytest.param({"stable": samples.workload(ready_replicas=0, has_status=True)}, False, id="the only ready pods"),
        pytest.param({"options": CleanupOptions(policy=CleanupPolicy.KEEP)}, False, id="keep"),
    ],
)
def test_an_outage_waits_neither_for_the_proof_nor_for_a_controller(changes, removes_pods):
    def plan(canary, **fields):
        return plan_cleanup(
            state(canary=canary, record=record(timeline=UNPROVED), **{"has_outage": True} | fields | changes)
        )

    closed = ReportedTraffic(0, is_applied=True)
    rollout = failed(controller=Controller.ARGO, abort_requested=True, traffic=closed, replica_set=samples.workload())
    unready = samples.workload(template_hash="t1", ready_replicas=0)
    assert isinstance(plan(without_controller()), ScaleCanaryToZero) is removes_pods
    assert isinstance(plan(rollout), EmptyReplicaSet) is removes_pods
    with_unread_path = plan(rollout, routes_at_zero=False, awaits_controller=changes.get("routes_at_zero", True))
    assert isinstance(with_unread_path, EmptyReplicaSet) is removes_pods
    assert isinstance(plan(samples.canary(), workload=unready), RecordCleanup) is removes_pods
    assert not isinstance(plan(dataclasses.replace(rollout, traffic=ReportedTraffic(20))), EmptyReplicaSet)


@pytest.mark.parametrize("switch", [None, *Switch])
def test_the_early_pass_waits_until_flagger_runs_again(switch):
    """Flagger skips a pass while it rests, and the same interval would ask for no second one."""
    canary = samples.canary(webhook_types=frozenset({WebhookType.ROLLBACK}), suspension=Suspension("", switch=switch))
    outage = state(canary=canary, record=record(timeline=UNPROVED), has_outage=True)

    assert is_pass_due(outage, canary) is (switch is None)


@pytest.mark.parametrize("interval", ["", "1m", "45s", "1m30s"])
def test_the_interval_of_flagger_changes_by_a_millisecond_and_returns(interval):
    assert plan_interval(samples.canary(analysis_interval=interval), is_due=True) == Borrow(INTERVAL)
    changed = INTERVAL.choose_value(interval or None)
    assert parse_duration(changed) == pytest.approx(parse_duration(interval or "1m") + 0.001)
    borrowed = samples.canary(analysis_interval=changed, borrowed=frozenset({INTERVAL}))
    assert plan_interval(borrowed, is_due=True) is None
    assert plan_interval(borrowed, is_due=False) == GiveBack(INTERVAL)


@pytest.mark.parametrize(
    ("analysed", "written_at", "is_shortened"),
    [
        pytest.param("t0", -5, False, id="a fix"),
        pytest.param("t1", 55, True, id="a later write of the same template"),
        pytest.param("", 55, False, id="a later write, without a record"),
        pytest.param("", -5, True, id="no later write, without a record"),
    ],
)
def test_the_deadline_is_short_only_for_the_template_that_flagger_analyses(analysed, written_at, is_shortened):
    outage = state(
        workload=samples.workload(template_hash="t1", template_changed_at=samples.after(written_at)),
        stable=samples.workload(ready_replicas=1),
        has_outage=True,
        analysed_template=analysed,
    )
    assert isinstance(plan_cleanup(outage), RecordCleanup) is is_shortened
    planned = record(dataclasses.replace(WAITING, deadline_override=DeadlineOverride(None, samples.after(79))))
    assert isinstance(plan_cleanup(dataclasses.replace(outage, record=planned)), Borrow) is is_shortened


@pytest.mark.parametrize("canary", [failed(), without_controller()], ids=["Flagger", "no controller"])
@pytest.mark.parametrize(("replicas", "ready", "expected"), [(2, 1, ScaleCanaryToZero), (0, 2, Wait), (2, 0, Wait)])
def test_the_last_pods_that_serve_stay_also_if_the_status_of_stable_is_outdated(canary, replicas, ready, expected):
    stable = samples.workload(name="podinfo-primary", replicas=replicas, ready_replicas=ready, has_status=True)
    assert isinstance(plan_cleanup(state(canary=canary, stable=stable, raised_since=samples.after(0))), expected)
