"""Writing and reading ``CanaryRevision`` objects."""

import dataclasses
import datetime
import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.kubernetes.records import revision_client
from daemon.migrations import names, records
from daemon.model.gate import CheckState, ImageDigest
from daemon.model.notice import DeliveryState
from daemon.model.pod_start import PodStart, StartCause
from daemon.model.revision import (
    AnnotationRecord,
    CanaryRevision,
    CheckRecord,
    EntryKind,
    Finish,
    GateRecord,
    Milestones,
    MissedAlert,
    NewRevision,
    RevisionPhase,
    TimelineEntry,
    WeightRecord,
    changes,
)
from daemon.model.route import OriginalValue
from tests.support.builders import revision_samples, samples
from tests.support.messages import configurations

NEW = NewRevision("shop", "podinfo-t2", samples.REF, "c-1", "t2", ("registry.example:5000/podinfo:v2",))
EMPTY = revision_samples.record(
    revision="", phase=RevisionPhase.PENDING, attempt=0, started_at=None, workload_revision="", weights=(),
    resource_version="7", created_at=samples.after(62), has_owner=True,
)  # fmt: skip
FULL = dataclasses.replace(
    EMPTY,
    revision="rev2",
    phase=RevisionPhase.PROMOTED,
    attempt=2,
    started_at=samples.after(0.000001),
    promoted_at=samples.after(9000),
    config_hash="c0ffee",
    config_digests="c0/ffee",
    stable_config_digests="be/ef",
    workload_revision="7",
    stable_template="9b1d",
    stable_content="5c1e/77a0",
    route_annotations={"pullback.dev/canary": "podinfo.shop/canary"},
    weights=(WeightRecord(0, samples.after(1), "100"), WeightRecord(12.5, samples.after(2))),
    checks=(CheckRecord("rollout", "errors", CheckState.UNDECIDED, "not enough traffic: ü", samples.after(3)),),
    digests=(ImageDigest("registry.example:5000/podinfo:v2", "sha256:1"),),
    missed_alerts=(
        MissedAlert("f1", samples.after(1), "CanaryErrors", "ambiguous", "why", (samples.REF,), samples.after(2)),
    ),
    gates=(
        GateRecord("rollout", True, "open", "passed: errors", samples.after(4)),
        GateRecord("confirm-promotion", False, "paused", "paused by ann", samples.after(4), samples.after(5)),
    ),
    annotations=AnnotationRecord("true", "25", "rev2 ann ", samples.after(6), "rev2 bob ", "10"),
    timeline=(
        TimelineEntry(samples.after(1), EntryKind.STAGE, "5", "0% -> 5% of traffic"),
        TimelineEntry(samples.after(7), EntryKind.HOOK, "soaking", "19 min left", 12, samples.after(8)),
    ),
    dropped_entries=3,
    milestones=Milestones(
        samples.after(1),
        samples.after(2),
        samples.after(3),
        is_undo=True,
        has_failed_checks=True,
        bake_ends_at=samples.after(4),
    ),
    pod_start=PodStart(
        StartCause.CRASH, samples.after(4), "why", "pod", "app", is_promotion=True, is_lasting=True, config_map="kept"
    ),
    opt_in_rules=(OriginalValue(samples.ROUTE, "http", 1, "", "backend", 0, {"c": 1}, {"d": 2}),),
    opt_in_version="17",
    kept_rules=("VirtualService shop/podinfo http[1]",),
    comparison="{}",
    configuration=configurations.stopped()[0].configuration,
    version_suffix="3fa1c2",
    closed_rules=(OriginalValue(samples.ROUTE, "http", 0, "", "backend", 0, {"c": 3}, {"d": 4}),),
    finish=Finish(samples.after(8), 3),
    notices=(
        DeliveryState("team", "k", pending=("a",), delivered=("b",), reference="C1:1", planned_at=samples.after(9)),
    ),
)
WRITABLE = list(changes(EMPTY, FULL))


def stored_object(status: Any = None, spec: Any = None) -> dict[str, Any]:
    """The new object as the API server returns it."""
    document: dict[str, Any] = json.loads(json.dumps(revision_client.as_document(NEW)))
    document["metadata"] |= {"uid": "v-1", "resourceVersion": "7", "creationTimestamp": "2026-11-23T07:01:02Z"}
    if status is not None:
        document["status"] = json.loads(json.dumps(status))
    if spec is not None:
        document["spec"] = spec
    return document


def without_nulls(patch: dict[str, Any]) -> dict[str, Any]:
    """The result of a merge patch of an empty object."""
    return {
        key: without_nulls(value) if isinstance(value, dict) else value
        for key, value in patch.items()
        if value is not None
    }


def write_and_read(record: CanaryRevision) -> CanaryRevision:
    status = without_nulls(revision_client.as_status(changes(EMPTY, record)))
    return revision_client.read_revision(stored_object(status))


def test_the_canary_owns_a_new_object() -> None:
    assert revision_client.read_revision(stored_object()) == EMPTY
    (owner,) = stored_object()["metadata"]["ownerReferences"]
    assert (owner["kind"], owner["name"], owner["uid"]) == ("Canary", "podinfo", "c-1")


def test_the_full_record_has_a_value_for_each_field() -> None:
    immutable = {
        "namespace", "name", "uid", "resource_version", "created_at", "canary", "template_hash", "images", "version",
        "canary_kind", "first_config_hash", "stored_name", "has_owner", "is_summary",
    }  # fmt: skip
    assert {*WRITABLE, *immutable} == {field.name for field in dataclasses.fields(CanaryRevision)}


def test_all_fields_are_written_and_read() -> None:
    assert write_and_read(FULL) == FULL


@pytest.mark.parametrize("name", WRITABLE)
def test_a_field_is_written_without_a_change_of_others(name: str) -> None:
    record = dataclasses.replace(EMPTY, **{name: getattr(FULL, name)})
    assert write_and_read(record) == record


@pytest.mark.parametrize("name", WRITABLE)
def test_a_field_can_be_cleared(name: str) -> None:
    record = dataclasses.replace(FULL, **{name: getattr(EMPTY, name)})
    before = without_nulls(revision_client.as_status(changes(EMPTY, FULL)))
    patched = without_nulls(before | revision_client.as_status(changes(FULL, record)))
    assert revision_client.read_revision(stored_object(patched)) == record


def test_only_changed_fields_are_written() -> None:
    assert revision_client.as_status(changes(FULL, FULL)) == {}
    assert revision_client.as_status({"name": "x", "dropped_entries": 4}) == {"droppedEntries": 4}


def test_lists_contain_no_null_because_the_schema_does_not_allow_it() -> None:
    status = revision_client.as_status(changes(EMPTY, FULL))
    lists = [one for value in status.values() if isinstance(value, list) for one in value]
    assert None not in lists
    assert all(value is not None for one in lists if isinstance(one, dict) for value in one.values())


def test_the_newest_weight_has_a_field_for_kubectl() -> None:
    assert revision_client.as_status(changes(EMPTY, FULL))["weight"] == 12.5
    assert revision_client.as_status(changes(FULL, EMPTY))["weight"] is None


def test_long_texts_are_truncated() -> None:
    long = "x" * 5000
    record = dataclasses.replace(
        EMPTY,
        checks=(CheckRecord("rollout", "errors", CheckState.FAILED, long, samples.after(3)),),
        gates=(GateRecord("rollout", False, "check-failed", long, samples.after(4)),),
    )
    read = write_and_read(record)
    assert (len(read.checks[0].detail), len(read.gates[0].detail)) == (1024, 1024)


INVALID: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "a phase of a later version": ({"phase": "Baking"}, {"phase": RevisionPhase.PENDING}),
    "invalid numbers": ({"attempt": "twice", "droppedEntries": {}, "workloadRevision": 7}, {"workload_revision": "7"}),
    "invalid times": ({"startedAt": "soon", "promotedAt": 12}, {}),
    "weights without a time, or a weight": (
        {"weights": [{"weight": 5}, {"weight": "x", "since": "2026-11-23T07:00:01Z"}, 7, None,
                     {"weight": 5, "since": "2026-11-23T07:00:02Z"}]},
        {"weights": (WeightRecord(5, samples.after(2)),)}),
    "a check of a later version": (
        {"checks": [{"gate": "rollout", "name": "a", "state": "skipped", "at": "2026-11-23T07:00:01Z"}, "b"]},
        {"checks": (CheckRecord("rollout", "a", CheckState.UNDECIDED, "", samples.after(1)),)}),
    "invalid images": (
        {"images": ["v2", None, {"image": "v2", "digest": "sha256:1"}]}, {"digests": (ImageDigest("v2", "sha256:1"),)}),
    "gates without a time": ({"gates": [{"hook": "rollout", "opened": True}, 1]}, {}),
    "invalid annotations": ({"annotations": ["paused"]}, {}),
    "entries without a time, and of a later version": (
        {"timeline": [{"text": "x"}, {"at": "2026-11-23T07:00:01Z", "kind": "weather", "text": "rain", "count": "x"}]},
        {"timeline": (TimelineEntry(samples.after(1), EntryKind.FLAGGER, "", "rain"),)}),
    "invalid lists": (
        {"weights": 5, "checks": "x", "images": 7, "gates": {}, "timeline": True, "notices": 3}, {}),
    "an invalid status": ([], {}),  # type: ignore[dict-item]
}  # fmt: skip


@pytest.mark.parametrize("case", INVALID)
def test_invalid_values_are_left_out(case: str) -> None:
    status, expected = INVALID[case]
    assert revision_client.read_revision(stored_object(status)) == dataclasses.replace(EMPTY, **expected)


def test_an_invalid_spec_counts_as_empty() -> None:
    read = revision_client.read_revision(stored_object(spec={"canaryRef": "podinfo", "images": 7}))
    assert (read.canary.name, read.template_hash, read.images) == ("", "", ())


json_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=5) | st.just("2026-11-23T07:00:01Z"),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(
        st.sampled_from(["at", "since", "weight", "kind", "state", "count", "opened", "pending", "channel"]), inner,
        max_size=4),
    max_leaves=8,
)  # fmt: skip
STATUS = [*revision_client.as_status(changes(EMPTY, FULL))]


@settings(max_examples=200)
@given(json_values | st.dictionaries(st.sampled_from(STATUS), json_values), json_values)
def test_no_content_of_an_object_raises_an_error(status: Any, spec: Any) -> None:
    document = stored_object()
    read = revision_client.read_revision(document | {"status": status, "spec": spec})
    assert (read.name, read.created_at) == ("podinfo-t2", samples.after(62))


times = st.datetimes(
    datetime.datetime(2000, 1, 1), datetime.datetime(2100, 1, 1), timezones=st.just(datetime.UTC)  # noqa: DTZ001
)  # fmt: skip
texts = st.text(max_size=20).filter(lambda text: text not in names.REASONS)
"""A reason of an earlier release is read under its new name."""


@given(
    st.builds(
        dataclasses.replace,
        st.just(EMPTY),
        revision=texts,
        phase=st.sampled_from(RevisionPhase),
        started_at=st.none() | times,
        weights=st.lists(st.builds(WeightRecord, st.floats(0, 100), times, texts), max_size=3).map(tuple),
        gates=st.lists(st.builds(GateRecord, texts, st.booleans(), texts, texts, times, st.none() | times)).map(tuple),
        annotations=st.builds(AnnotationRecord, texts, texts, texts, st.none() | times, texts),
        timeline=st.lists(
            st.builds(
                TimelineEntry,
                times,
                st.sampled_from(EntryKind),
                texts,
                texts,
                st.integers(1, 99),
                st.none() | times,
            )
        ).map(tuple),
    )
)
def test_all_valid_values_are_written_and_read(record: CanaryRevision) -> None:
    assert write_and_read(record) == record


def test_a_record_of_an_earlier_release_gets_its_milestones_from_its_timeline():
    keys = ("run 1", "Promoted", "run 2", "Failed", "run 3", "way back", "routes closed")
    timeline = tuple(TimelineEntry(samples.after(at), EntryKind.PHASE, key, "") for at, key in enumerate(keys))
    record = revision_client.read_revision(
        stored_object(revision_client.as_status({"timeline": timeline, "attempt": 3}))
    )
    assert record.milestones == Milestones(samples.after(1), samples.after(3), samples.after(6), is_undo=True)


def test_the_rules_that_an_earlier_finish_has_closed_outlast_it():
    rule = {
        "route": str(samples.ROUTE),
        "section": "http",
        "rule": 0,
        "field": "backend",
        "index": 0,
        "value": {"a": 1},
    }
    before = revision_client.read_revision(
        stored_object({"finish": {"at": "2030-01-01T00:00:00Z", "originals": [rule]}})
    )
    changed = records.upgrade_changes(before, changes(before, dataclasses.replace(before, finish=None)))

    status = revision_client.as_status(changed)

    assert status["finish"] is None
    assert [one["value"] for one in status["closedRules"]] == [{"a": 1}]
