"""Writing and reading ``Rollback`` objects."""

import dataclasses
import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.kubernetes.records import rollback_client
from daemon.model.rollback import (
    AlertRecord,
    Condition,
    ConditionType,
    NewRollback,
    Rollback,
    RollbackPhase,
    StatusPatch,
    Timeline,
    Trigger,
)
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import OriginalValue, WeightChange
from tests.support.builders import samples

ORIGINAL = OriginalValue(samples.ROUTE, "http", 1, "beta", "mirrors", 0, {"host": "podinfo-canary"}, None)
WEIGHT = WeightChange(samples.ROUTE, "http[0]", 12.5, 0)


def new(**changes: Any) -> NewRollback:
    plain: dict[str, Any] = {
        "namespace": "shop",
        "name": "podinfo-rev2",
        "canary": samples.REF,
        "revision": "rev2",
        "trigger": Trigger.ALERT,
        "reason": "alert-fires: HighErrorRate",
        "requested_by": "alertmanager",
        "alert": AlertRecord("a790", samples.after(60), {"alertname": "A"}, {"summary": "ü"}, "http://p", "http://am"),
        "dry_run": False,
        "started_at": samples.after(61.000001),
        "decided_at": samples.after(61.5),
        "weights": (WEIGHT,),
    }
    return NewRollback(**(plain | changes))


def stored(document: dict[str, Any], status: dict[str, Any] | None = None) -> dict[str, Any]:
    """The object as the API server returns it: with metadata, and without the status of the create request."""
    copied: dict[str, Any] = json.loads(json.dumps(document))
    copied.pop("status", None)
    copied["metadata"] |= {"uid": "u-1", "resourceVersion": "7", "creationTimestamp": "2026-11-23T07:01:02Z"}
    if status is not None:
        copied["status"] = json.loads(json.dumps(status))
    return copied


def test_a_new_object_contains_everything_except_status_fields() -> None:
    """The API server ignores the status of a new object, and a release only restores values from the status."""
    asked = new()
    read = rollback_client.read_rollback(stored(rollback_client.as_document(asked)))
    assert (read.name, read.canary, read.revision, read.trigger) == ("podinfo-rev2", samples.REF, "rev2", Trigger.ALERT)
    assert (read.reason, read.requested_by, read.dry_run) == (asked.reason, asked.requested_by, False)
    assert (read.alert, read.weights, read.originals) == (asked.alert, (), ())
    assert (read.phase, read.started_at, read.timeline.started_at) == (RollbackPhase.PENDING, asked.started_at, None)
    assert read.timeline.decided_at == asked.decided_at


def test_all_status_fields_are_written_and_read() -> None:
    patch = StatusPatch(
        phase=RollbackPhase.PROVED,
        revision="rev2",
        timeline=Timeline(**{
            field.name: samples.after(62) for field in dataclasses.fields(Timeline) if field.name != "received_at"
        }),
        seconds_to_zero=0.25,
        checksum="58b65dd85",
        drift_corrections=3,
        weights=(WEIGHT,),
        originals=(ORIGINAL,),
        proof=("routes read back at 0",),
        conditions=(Condition(ConditionType.ZEROED, "alert-fires", "routes at 0", samples.after(62)),),
        message="proved",
    )  # fmt: skip
    status = rollback_client.as_status(patch)
    read = rollback_client.read_rollback(stored(rollback_client.as_document(new()), status))
    assert (read.phase, read.checksum, read.drift_corrections, read.message) == (
        RollbackPhase.PROVED,
        "58b65dd85",
        3,
        "proved",
    )
    assert (read.weights, read.originals, read.proof) == ((WEIGHT,), (ORIGINAL,), ("routes read back at 0",))
    assert {time for name, time in dataclasses.asdict(read.timeline).items() if name != "received_at"} == {
        samples.after(62)
    }
    assert read.conditions == (Condition(ConditionType.ZEROED, "AlertFires", "routes at 0", samples.after(62)),)
    assert status["secondsToZero"] == 0.25


def test_follow_ups_are_written_and_read() -> None:
    helm = FollowUp(FollowUpKind.HELM, "shop/web", FollowUpState.DONE, "revision 8 …", samples.after(70))
    pending = dataclasses.replace(
        helm, name="shop/other", state=FollowUpState.PENDING, saved_values={"suspend": "false"}
    )
    status = rollback_client.as_status(StatusPatch(follow_ups=(helm, pending)))
    assert "savedValues" not in status["followUps"][0]
    read = rollback_client.read_rollback(stored(rollback_client.as_document(new()), status))
    assert read.follow_ups == (helm, pending)
    long = rollback_client.as_status(StatusPatch(follow_ups=(dataclasses.replace(helm, detail="x" * 5000),)))
    assert len(long["followUps"][0]["detail"]) == 1024


@pytest.mark.parametrize(
    "section",
    [None, 5, [5], [{}], [{"kind": "Moon", "state": "Done"}], [{"kind": "Helm", "state": "Done", "at": "noon"}]],
)
def test_invalid_follow_ups_are_left_out(section: Any) -> None:
    document = stored(rollback_client.as_document(new()), {"followUps": section})
    assert rollback_client.read_rollback(document).follow_ups == ()


def test_only_changed_fields_are_written() -> None:
    assert rollback_client.as_status(StatusPatch()) == {}
    assert rollback_client.as_status(StatusPatch(drift_corrections=0, weights=(), message="")) == {
        "driftCorrections": 0,
        "weights": [],
        "message": "",
    }


def test_an_object_by_a_person_has_default_values() -> None:
    document = {
        "metadata": {"namespace": "shop", "name": "mine", "creationTimestamp": "2026-11-23T07:01:02Z"},
        "spec": {"canaryRef": {"name": "podinfo"}},
    }
    read = rollback_client.read_rollback(document)
    assert (read.canary, read.trigger, read.revision, read.alert) == (samples.REF, Trigger.MANUAL, "", None)
    assert (read.phase, read.started_at) == (RollbackPhase.PENDING, samples.after(62))


@pytest.mark.parametrize(
    "changes",
    [
        {"status": None},
        {"status": {"phase": "Odd", "startedAt": "noon", "conditions": [{"type": "Odd"}], "driftCorrections": None}},
        {"spec": {"canaryRef": None, "trigger": "Moon", "alert": {"startsAt": None}}},
        {"metadata": {"annotations": {rollback_client.RECEIVED_AT: "?", rollback_client.DECIDED_AT: ""}}},
        {"metadata": {"annotations": None}},
    ],
    ids=str,
)
def test_invalid_values_raise_no_error(changes: dict[str, Any]) -> None:
    document = stored(rollback_client.as_document(new()))
    document["metadata"] |= changes.pop("metadata", {})
    read = rollback_client.read_rollback(document | changes)
    assert (read.name, read.phase) == ("podinfo-rev2", RollbackPhase.PENDING)


label_maps = st.dictionaries(st.text(st.characters(exclude_categories=["Cs"]), max_size=20),
                             st.text(st.characters(exclude_categories=["Cs"]), max_size=5000), max_size=60)  # fmt: skip


@given(label_maps, label_maps, st.text(st.characters(exclude_categories=["Cs"]), max_size=4000))
def test_the_object_has_a_limited_size_for_every_alert(
    labels: dict[str, str], annotations: dict[str, str], reason: str
) -> None:
    alert = AlertRecord("f", samples.after(60), labels, annotations, "g" * 9000, "e" * 9000)
    document = rollback_client.as_document(new(alert=alert, reason=reason))
    assert len(json.dumps(document["spec"]["alert"], ensure_ascii=False).encode()) < 300 * 1024
    assert len(document["spec"]["reason"]) <= 1024
    assert rollback_client.read_rollback(stored(document)).reason == reason[:1024]


def test_finished_phases() -> None:
    finished = {phase for phase in RollbackPhase if samples.record(phase).is_finished}
    assert finished == {RollbackPhase.COMPLETED, RollbackPhase.FAILED, RollbackPhase.DRY_RUN}
    assert isinstance(samples.record(), Rollback)
