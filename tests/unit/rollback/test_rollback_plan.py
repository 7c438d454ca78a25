"""The steps of a rollback, and the names and status of its record."""

import dataclasses
import json
import re
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.kubernetes.records import rollback_client
from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import PRIMARY_CHANGING, CanaryPhase, CanaryRef
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict
from daemon.model.rollback import FINISHED, ConditionType, Rollback, RollbackPhase, StatusPatch, Timeline
from daemon.model.rollback_status import MAX_OBJECT_NAME_LENGTH, evidence_config_map_name
from daemon.model.route import OriginalValue, RouteRef, WeightChange
from daemon.model.steps import AddAlertPause, CreateRollback, Plan, RemoveAlertPause, SetRouteToZero, UpdateRollback
from daemon.rollback.policy import evaluation, rollback_plan
from daemon.rollback.policy.rollback_progress import drift_update_delay
from daemon.rollback.policy.rollback_records import add_route_changes, next_record_name, record_name
from daemon.util.parsing import json_reader
from tests.support.builders import samples
from tests.support.builders.snapshot_strategies import snapshots

ACTIVE = Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE)
OTHER = RouteRef("VirtualService", "shop", "podinfo-gateway")


def apply_status_patch(record: Rollback, patch: StatusPatch) -> Rollback:
    """The record after the status patch."""
    before, written = record.timeline, patch.timeline
    times = {
        field.name: getattr(written, field.name) or getattr(before, field.name)
        for field in dataclasses.fields(Timeline)
    }
    fields = {
        name: value
        for name in (
            "phase",
            "revision",
            "checksum",
            "drift_corrections",
            "weights",
            "originals",
            "proof",
            "conditions",
            "message",
        )
        if (value := getattr(patch, name)) is not None
    }
    return dataclasses.replace(record, timeline=Timeline(**times), **fields)


def apply_plan(snapshot: CanarySnapshot, plan: Plan) -> CanarySnapshot:
    """The snapshot after every step of the plan."""
    for step in plan.steps:
        match step:
            case SetRouteToZero(patch):
                routes = tuple(
                    samples.route(0, ref=one.ref) if one.ref == patch.route else one for one in snapshot.routes
                )
                snapshot = dataclasses.replace(snapshot, routes=routes)
            case CreateRollback(new):
                record = samples.record(
                    name=new.name, revision=new.revision, weights=new.weights, dry_run=new.dry_run,
                    timeline=Timeline(started_at=new.started_at, decided_at=new.decided_at),
                )  # fmt: skip
                snapshot = dataclasses.replace(snapshot, record=record)
            case UpdateRollback(patch=patch):
                assert snapshot.record is not None
                snapshot = dataclasses.replace(snapshot, record=apply_status_patch(snapshot.record, patch))
    return snapshot


def plan_active(snapshot: CanarySnapshot) -> Plan:
    return rollback_plan.plan_rollback(snapshot, evaluation.evaluate_active(snapshot))


def test_a_new_rollback_writes_all_routes_and_the_record() -> None:
    routes = (samples.route(10), samples.route(50, ref=OTHER), samples.route(0))
    plan = plan_active(samples.snapshot(request=samples.request(), routes=routes))

    assert [type(step) for step in plan.steps] == [SetRouteToZero, SetRouteToZero, CreateRollback]
    created = plan.steps[-1]
    assert isinstance(created, CreateRollback)
    assert [(str(one.route), one.before, one.after) for one in created.rollback.weights] == [
        ("VirtualService shop/podinfo", 10, 0), ("VirtualService shop/podinfo-gateway", 50, 0),
    ]  # fmt: skip
    assert (created.rollback.name, created.rollback.started_at) == ("podinfo-rev2", samples.after(61))


def test_without_a_request_there_is_no_plan() -> None:
    assert rollback_plan.plan_rollback(samples.snapshot(), ACTIVE) == Plan()


def test_a_dry_run_creates_a_record_and_writes_no_route() -> None:
    snapshot = samples.snapshot(request=samples.request(dry_run=True))
    plan = plan_active(snapshot)
    assert [type(step) for step in plan.steps] == [CreateRollback]

    ended = plan_active(apply_plan(snapshot, plan))
    (step,) = ended.steps
    assert isinstance(step, UpdateRollback)
    assert (step.patch.phase, step.patch.message) == (
        RollbackPhase.DRY_RUN, "dry run; would write VirtualService shop/podinfo http[0]: 10% -> 0%",
    )  # fmt: skip


def test_a_rollback_that_ends_before_its_first_write_has_no_record() -> None:
    assert plan_active(samples.snapshot(request=samples.request(), canary=None)) == Plan()


def test_the_record_contains_the_times_of_zero_and_proof() -> None:
    snapshot = samples.snapshot(
        request=samples.request(), record=samples.record(), routes=(samples.route(0),), zero_since=samples.after(61.25),
        proof=samples.proof(66), now=samples.after(67),
    )  # fmt: skip
    (step,) = plan_active(snapshot).steps
    assert isinstance(step, UpdateRollback)
    patch = step.patch

    assert (patch.phase, patch.seconds_to_zero) == (RollbackPhase.PROVED, 0.25)
    assert (patch.timeline.zeroed_at, patch.timeline.proved_at) == (samples.after(61.25), samples.after(66))
    assert [one.type for one in patch.conditions or ()] == [ConditionType.ZEROED, ConditionType.PROVED]
    assert patch.proof == ("routes read back at 0 for 5.0 s",)


def test_seconds_to_zero_are_never_negative() -> None:
    snapshot = samples.snapshot(
        request=samples.request(), record=samples.record(), routes=(samples.route(0),), zero_since=samples.after(50)
    )
    (step,) = plan_active(snapshot).steps
    assert isinstance(step, UpdateRollback)
    assert step.patch.seconds_to_zero == 0.0


def test_an_escalated_rollback_continues_and_can_be_proved() -> None:
    late = samples.snapshot(request=samples.request(), record=samples.record(), now=samples.after(200))
    plan = plan_active(late)
    assert [type(step) for step in plan.steps] == [SetRouteToZero, UpdateRollback]
    escalated = apply_plan(late, plan)
    assert escalated.record is not None
    assert escalated.record.phase is RollbackPhase.ESCALATED

    proved = samples.changed(escalated, zero_since=samples.after(201), proof=samples.proof(206))
    ended = apply_plan(proved, plan_active(proved))
    assert ended.record is not None
    assert ended.record.phase is RollbackPhase.PROVED
    assert ended.record.timeline.escalated_at == samples.after(200)


def test_drift_corrections_are_written_when_their_number_doubles() -> None:
    written = [
        step.patch.drift_corrections
        for corrections in range(1, 17)
        for step in plan_active(
            samples.snapshot(
                request=samples.request(),
                record=samples.record(drift_corrections=corrections - 1),
                drift_corrections=corrections,
            )
        ).steps
        if isinstance(step, UpdateRollback)
    ]
    assert written == [1, 2, 4, 8, 16]


def test_drift_corrections_are_written_after_a_pause() -> None:
    snapshot = samples.snapshot(
        request=samples.request(),
        record=samples.record(drift_corrections=2),
        drift_corrections=3,
        last_drift_at=samples.after(62),
    )
    assert drift_update_delay(snapshot) == 1.0
    assert not [step for step in plan_active(snapshot).steps if isinstance(step, UpdateRollback)]
    later = dataclasses.replace(snapshot, now=samples.after(63))
    assert [step.patch.drift_corrections for step in plan_active(later).steps if isinstance(step, UpdateRollback)] == [
        3
    ]


def test_original_values_are_never_replaced() -> None:
    first = OriginalValue(
        samples.ROUTE, "http", 0, "", "destination", 0, {"host": "podinfo-canary"}, {"host": "primary"}
    )
    later = dataclasses.replace(first, value={"host": "primary"})
    request = add_route_changes(samples.request(), samples.snapshot(routes=(samples.route(10, originals=(first,)),)))
    again = add_route_changes(request, samples.snapshot(routes=(samples.route(99, originals=(later,)),)))

    assert again.originals == (first,)
    assert [one.before for one in again.weights] == [10]


@pytest.mark.parametrize("match", [[{"uri": {"prefix": "x" * 200}}], [{}] * 2_000], ids=["many bytes", "many values"])
def test_original_values_of_large_routes_fit_into_the_record(match: list[Any]) -> None:
    """Otherwise the API server would reject the record, or Pullback could not read it."""
    refs = [samples.ROUTE, *(RouteRef("VirtualService", "other", f"claim-{number}") for number in range(10))]
    found = []
    for ref in refs:
        originals = tuple(
            OriginalValue(ref, "http", rule, "", "backend", 0, {"host": "podinfo-canary"}, {"match": match})
            for rule in range(1 if ref == samples.ROUTE else 1_000)
        )
        view = samples.route(10, ref=ref, originals=originals)
        assert view.zero is not None
        changes = tuple(WeightChange(ref, f"http[{rule}]", 10, 0) for rule in range(len(originals)))
        zero = dataclasses.replace(view.zero, changes=changes)
        found.append(dataclasses.replace(view, zero=zero))
    request = add_route_changes(samples.request(), samples.snapshot(routes=tuple(found)))
    assert request.originals[0].route == request.weights[0].route == samples.ROUTE

    status = rollback_client.as_status(StatusPatch(weights=request.weights, originals=request.originals))
    written = json.dumps({"metadata": {"name": "podinfo-1"}, "spec": {}, "status": status})
    assert len(written) < 1024 * 1024
    document = json_reader.loads(written)
    document["metadata"]["creationTimestamp"] = "2026-11-23T07:01:02Z"
    read = rollback_client.read_rollback(document)
    assert (read.weights, read.originals) == (request.weights, request.originals)


def test_pauses_of_earlier_revisions_are_removed() -> None:
    pauses = (samples.pause("w1"), samples.pause("old", revision="rev1"))
    found = rollback_plan.plan_alert_pauses(samples.snapshot(canary=samples.canary(alert_pauses=pauses)))
    assert found == (RemoveAlertPause(samples.REF, ("old",)),)
    assert rollback_plan.plan_alert_pauses(samples.snapshot()) == ()
    assert rollback_plan.plan_alert_pauses(samples.snapshot(canary=None)) == ()


def test_the_number_of_alert_pauses_is_limited() -> None:
    """The API server rejects objects with more than 256 KiB of annotations."""
    written = tuple(samples.pause(f"w{number}") for number in range(MAX_ALERT_PAUSES - 5))
    firing = tuple(samples.pause(f"f{number}") for number in range(30))
    found = rollback_plan.plan_alert_pauses(
        samples.snapshot(canary=samples.canary(alert_pauses=written), pending_alert_pauses=firing)
    )
    assert found == tuple(AddAlertPause(samples.REF, pause) for pause in firing[:5])


def test_the_final_phase_depends_on_whether_the_canary_was_at_zero() -> None:
    promoted = samples.snapshot(
        request=samples.request(), record=samples.record(), canary=samples.canary(CanaryPhase.SUCCEEDED)
    )
    zeroed = samples.record(timeline=Timeline(started_at=samples.after(61), zeroed_at=samples.after(62)))
    superseded = samples.snapshot(request=samples.request(), record=zeroed, canary=samples.canary(revision="rev3"))
    never_zero = dataclasses.replace(superseded, record=samples.record())
    ends = [apply_plan(snapshot, plan_active(snapshot)).record for snapshot in (promoted, superseded, never_zero)]
    assert [end.phase if end else None for end in ends] == [
        RollbackPhase.FAILED, RollbackPhase.COMPLETED, RollbackPhase.FAILED,
    ]  # fmt: skip


# -- properties


@given(snapshots)
def test_after_an_executed_plan_nothing_is_left_to_do(snapshot: CanarySnapshot) -> None:
    done = snapshot
    for _ in range(3):  # start, end, and one more pass
        done = apply_plan(done, plan_active(done))
    assert plan_active(done) == Plan()


@given(snapshots, st.data())
def test_an_interrupted_plan_is_completed_by_the_next_one(snapshot: CanarySnapshot, data: st.DataObject) -> None:
    plan = plan_active(snapshot)
    executed = tuple(step for step in plan.steps if data.draw(st.booleans()))
    once = apply_plan(snapshot, Plan(executed))
    left = plan_active(once)
    missing = {step.patch.route for step in left.steps if isinstance(step, SetRouteToZero)}
    assert missing == {step.patch.route for step in plan.steps if isinstance(step, SetRouteToZero)} - {
        step.patch.route for step in executed if isinstance(step, SetRouteToZero)
    }


@given(snapshots, st.sampled_from(sorted(FINISHED)))
def test_a_finished_record_is_not_changed(snapshot: CanarySnapshot, phase: RollbackPhase) -> None:
    finished = dataclasses.replace(snapshot, record=samples.record(phase))
    plan = plan_active(finished)
    assert not [step for step in plan.steps if isinstance(step, UpdateRollback | CreateRollback)]


@given(snapshots)
def test_no_route_is_written_during_a_promotion_or_for_another_revision(snapshot: CanarySnapshot) -> None:
    canary, request = snapshot.canary, snapshot.request
    writes = [step for step in plan_active(snapshot).steps if isinstance(step, SetRouteToZero)]
    if writes:
        assert canary is not None
        assert request is not None
        assert canary.phase not in PRIMARY_CHANGING
        assert not canary.promotion_failed
        assert request.revision == canary.revision
        assert not request.dry_run


NAME = re.compile(r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?")
object_names = st.from_regex(r"[a-z0-9]([-a-z0-9]{0,240}[a-z0-9])?", fullmatch=True)
hashes = st.from_regex(r"[0-9a-zA-Z]{0,16}", fullmatch=True)


def test_a_record_is_named_after_canary_and_revision() -> None:
    ref = CanaryRef("shop", "podinfo")
    assert record_name(ref, "7b8cb8dc5d") == "podinfo-7b8cb8dc5d"
    assert record_name(ref, "") == "podinfo"
    assert record_name(ref, "7B8C", 3) == "podinfo-7b8c-3"


@given(object_names, hashes, st.integers(1, 99))
def test_every_record_name_is_valid(name: str, revision: str, ordinal: int) -> None:
    name = record_name(CanaryRef("shop", name), revision, ordinal)
    assert len(name) <= MAX_OBJECT_NAME_LENGTH
    assert NAME.fullmatch(name)


def test_shortened_names_are_unique() -> None:
    first, second = (record_name(CanaryRef("shop", "c" * 250 + last), "7b8cb8dc5d") for last in "ab")
    assert first != second
    assert (len(first), len(second)) == (MAX_OBJECT_NAME_LENGTH, MAX_OBJECT_NAME_LENGTH)


@given(object_names)
def test_the_name_of_the_evidence_follows_from_the_record(record: str) -> None:
    name = evidence_config_map_name(record)
    assert name == evidence_config_map_name(record)
    assert len(name) <= MAX_OBJECT_NAME_LENGTH
    assert NAME.fullmatch(name)
    assert name.endswith("-evidence")
    assert name == f"{record}-evidence" or len(record) > MAX_OBJECT_NAME_LENGTH - len("-evidence")


def test_a_new_rollback_never_gets_the_name_of_a_finished_one() -> None:
    completed = samples.record(RollbackPhase.COMPLETED)
    second = samples.record(RollbackPhase.DRY_RUN, name="podinfo-rev2-2")
    state = samples.record(RollbackPhase.PROVED)
    canary = samples.canary()
    assert next_record_name(canary, []) == "podinfo-rev2"
    assert next_record_name(canary, [state]) == "podinfo-rev2"
    assert next_record_name(canary, [completed]) == "podinfo-rev2-2"
    assert next_record_name(canary, [second, completed]) == "podinfo-rev2-3"
    assert next_record_name(canary, [second]) == "podinfo-rev2"


@given(st.permutations([samples.record(RollbackPhase.FAILED, name=f"podinfo-rev2{tail}") for tail in ("", "-2", "-3")]))
def test_the_next_name_does_not_depend_on_the_order_of_records(records: list[object]) -> None:
    assert next_record_name(samples.canary(), records) == "podinfo-rev2-4"  # type: ignore[arg-type]
