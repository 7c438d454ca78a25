"""Actions of people and answers of gates in the record of a revision, and updates by several replicas."""

import dataclasses
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.model.canary import CanaryPhase
from daemon.model.gate import CheckState, ImageDigest, PromotionPolicy
from daemon.model.revision import AnnotationRecord, CanaryRevision, CheckRecord, GateRecord, RevisionPhase
from daemon.release.gates.policy import approvals
from daemon.release.history.policy import revision_updates
from daemon.release.history.policy.annotations import is_advance_for_revision
from daemon.release.history.policy.revision_updates import RevisionObservation
from daemon.release.history.policy.timeline import PendingEntries
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import record

UNBOUND = revision_samples.advance(revision="")
UNNAMED = revision_samples.advance(revision="", by="")


def observe(
    at: float = 2000, *, weight: float | None = 5, version: str = "", template: str = "t2", **changes: Any
) -> Any:
    """Return an observation of the canary of ``record()``."""
    workload = samples.workload(template_hash=template, revision_number="7")
    return RevisionObservation(samples.after(at), revision_samples.staged(**changes), workload, weight, version)


def update(before: CanaryRevision, *observations: RevisionObservation) -> CanaryRevision:
    for observed in observations:
        before = revision_updates.update_record(before, (before,), observed, PendingEntries())
    return before


def add_pending(before: CanaryRevision, **pending: Any) -> CanaryRevision:
    return revision_updates.update_record(before, (before,), observe(), PendingEntries(**pending))


def texts(revision: CanaryRevision) -> list[str]:
    return [line.text for line in revision.timeline]


# -- actions of people


def test_every_action_is_recorded_once_with_its_person() -> None:
    paused: dict[str, Any] = {"paused": True, "paused_by": "ann", "paused_reason": "lunch"}
    approved: dict[str, Any] = {"approval": revision_samples.approval(by=("ann", "ben"))}
    updated = update(
        record(),
        observe(2001, **paused),
        observe(2002, **paused),
        observe(2003, advance_request=revision_samples.advance(25)),
        observe(2004, advance_request=revision_samples.advance(25), **approved),
        observe(2005, **approved),
        observe(2006),
    )
    assert texts(updated) == [
        "paused by ann: lunch",
        "resumed by a person",
        "soak times up to 25% skipped by ann",
        "revision rev2 approved by ann, ben until 2026-11-23 08:45:00Z",
        "approval withdrawn",
    ]


def test_actions_without_a_name() -> None:
    updated = update(
        record(),
        observe(paused=True),
        observe(paused=True, advance_request=UNNAMED, approval=revision_samples.approval(by=())),
    )
    assert texts(updated) == [
        "paused by a person",
        "soak times up to 25% skipped by an unnamed person",
        "revision rev2 approved by an unnamed person until 2026-11-23 08:45:00Z",
    ]


def test_an_approval_of_another_revision_is_not_recorded() -> None:
    approved = observe(2000, approval=revision_samples.approval(revision="rev1", key="rev1 ann"))
    assert texts(update(record(), approved, observe(2001))) == []


def test_the_time_of_an_approval_is_its_first_observation() -> None:
    first = update(
        record(),
        observe(2000, approval=revision_samples.approval()),
        observe(2100, approval=revision_samples.approval()),
    )
    assert first.annotations.approval_at == samples.after(2000)
    another = update(first, observe(2200, approval=revision_samples.approval(key="rev2 ben")))
    assert another.annotations.approval_at == samples.after(2200)


def test_a_new_run_does_not_extend_an_approval() -> None:
    fields = revision_samples.approval(expires_at=None)
    failed = dataclasses.replace(update(record(), observe(2000, approval=fields)), phase=RevisionPhase.FAILED)
    again = update(failed, observe(30_000, approval=fields, analysis_started_at=samples.after(30_000)))
    assert again.attempt == 2
    assert approvals.approval_expiry(fields, again, PromotionPolicy().expires) == samples.after(2000 + 4 * 3600)


@pytest.mark.parametrize("phase", [RevisionPhase.PROMOTED, RevisionPhase.FAILED, RevisionPhase.SUPERSEDED])
def test_actions_after_the_end_are_not_recorded(phase: RevisionPhase) -> None:
    ended = record(phase=phase)
    assert update(ended, observe(paused=True, phase=CanaryPhase.SUCCEEDED)) == ended


def test_an_advance_from_before_the_revision_is_ignored() -> None:
    fresh = record(revision="", phase=RevisionPhase.PENDING, attempt=0, started_at=None, weights=())
    begun = update(fresh, observe(3, advance_request=UNBOUND))
    assert not is_advance_for_revision(begun, revision_samples.staged(advance_request=UNBOUND))
    assert texts(begun)[1:] == ["5% of traffic"]


def test_an_advance_during_the_analysis_is_for_this_revision() -> None:
    updated = update(record(), observe(advance_request=UNBOUND))
    assert is_advance_for_revision(updated, revision_samples.staged(advance_request=UNBOUND))
    assert not is_advance_for_revision(updated, revision_samples.staged(advance_request=revision_samples.advance()))
    assert not is_advance_for_revision(updated, revision_samples.staged(revision="rev3", advance_request=UNBOUND))
    assert not is_advance_for_revision(record(), revision_samples.staged(advance_request=UNBOUND)), (
        "the record does not contain it yet"
    )
    assert not is_advance_for_revision(None, revision_samples.staged(advance_request=UNBOUND))


def test_a_repeated_advance_is_valid() -> None:
    stale = record(annotations=AnnotationRecord(stale_advance="25", advance="25"))
    said_again = update(stale, observe(2000), observe(2001, advance_request=UNBOUND))
    assert is_advance_for_revision(said_again, revision_samples.staged(advance_request=UNBOUND))


# -- observations of this replica


def gate(reason: str, at: float, *, opened: bool = False) -> GateRecord:
    return GateRecord("rollout", opened, reason, f"{reason} at {at:g}", samples.after(at))


CLOSED_SINCE: dict[str, tuple[list[GateRecord], float | None]] = {
    "one reason": ([gate("paused", 10)], 10),
    "the same reason again": ([gate("paused", 10), gate("paused", 99)], 10),
    "different reasons": ([gate("paused", 10), gate("state-unknown", 20), gate("check-failed", 30)], 10),
    "a soak time": ([gate("soaking", 10)], None),
    "a reason after a soak time": ([gate("soaking", 10), gate("approval-missing", 20)], 20),
    "a soak time after a reason": ([gate("paused", 10), gate("soaking", 20)], None),
    "closed again": ([gate("paused", 10), gate("open", 20, opened=True), gate("paused", 30)], 30),
    "open": ([gate("paused", 10), gate("open", 20, opened=True)], None),
}  # fmt: skip


@pytest.mark.parametrize("case", CLOSED_SINCE)
@pytest.mark.parametrize("at_once", [True, False])
def test_closed_since(case: str, at_once: bool) -> None:
    fields, since = CLOSED_SINCE[case]
    revision = record()
    for pending in [tuple(fields)] if at_once else [(one,) for one in fields]:
        revision = add_pending(revision, gates=pending)
    held = revision.gate("rollout")
    assert held is not None
    assert held.closed_since == (None if since is None else samples.after(since))
    assert held.detail == fields[-1].detail


def test_the_latest_results_are_sorted_by_name() -> None:
    def check(name: str, state: CheckState) -> CheckRecord:
        return CheckRecord("rollout", name, state, "", samples.after(5))

    revision = add_pending(record(), checks=(check("b", CheckState.FAILED), check("a", CheckState.PASSED)))
    revision = add_pending(
        revision, checks=(check("b", CheckState.PASSED),), digests=(ImageDigest("y", "1"), ImageDigest("x", "2"))
    )
    assert revision.checks == (check("a", CheckState.PASSED), check("b", CheckState.PASSED))
    assert revision.digests == (ImageDigest("x", "2"), ImageDigest("y", "1"))


# -- properties

fields: dict[str, st.SearchStrategy[Any]] = {
    "paused": st.booleans(),
    "advance_request": st.sampled_from([None, UNBOUND, revision_samples.advance(50)]),
    "approval": st.sampled_from(
        [None, revision_samples.approval(), revision_samples.approval(expires_at=None, key="w")]
    ),
}
observations = st.builds(
    observe,
    st.integers(0, 20_000),
    weight=st.sampled_from([None, 0, 5, 25, 50]),
    version=st.sampled_from(["", "90", "101", "102", "1000"]),
    template=st.sampled_from(["t2", "t2", "t3"]),
    phase=st.sampled_from(CanaryPhase) | st.just(CanaryPhase.PROGRESSING),
    revision=st.sampled_from(["rev2", "rev2", "rev3", ""]),
    analysis_started_at=st.sampled_from([None, samples.ANALYSIS_START, samples.after(4), samples.after(9000)]),
    **fields,
)
starts = st.sampled_from(
    [record(), record(revision="", phase=RevisionPhase.PENDING, attempt=0, started_at=None, weights=())]
    + [record(phase=phase) for phase in RevisionPhase]
)  # fmt: skip


@settings(max_examples=300)
@given(starts, st.lists(observations, max_size=12))
def test_a_repeated_observation_changes_nothing(revision: CanaryRevision, sequence: list[RevisionObservation]) -> None:
    for observed in sequence:
        revision = update(revision, observed)
        assert update(revision, observed) == revision


@given(starts, st.lists(observations, max_size=12))
def test_each_run_has_its_own_weights(revision: CanaryRevision, sequence: list[RevisionObservation]) -> None:
    for observed in sequence:
        before, revision = revision, update(revision, observed)
        assert revision.attempt - before.attempt in {0, 1}
        if revision.attempt > before.attempt:
            assert len(revision.weights) <= 1
            assert all(one.since == observed.now for one in revision.weights)
            assert revision.started_at is not None
        else:
            assert revision.weights[: len(before.weights)] == before.weights
        assert len(revision.weights) - len(before.weights) <= 1


HISTORY = ((0, 100), (5, 101), (25, 108), (5, 112), (0, 113), (25, 120), (50, 1001))
"""Weights of the routes and their resource versions, in order."""


@settings(max_examples=300)
@given(st.lists(st.tuples(st.integers(0, 2), st.integers(0, 2)), max_size=60))
def test_replicas_with_outdated_caches_add_no_old_weights(steps: list[tuple[int, int]]) -> None:
    """Each replica observes the weights with its own delay, and writes them into the same record."""
    revision, places = record(weights=()), [0, 0, 0]
    for step, (replica, ahead) in enumerate(steps):
        places[replica] = min(places[replica] + ahead, len(HISTORY) - 1)
        weight, version = HISTORY[places[replica]]
        revision = update(revision, observe(step, weight=weight, version=str(version)))
        versions = [int(one.version) for one in revision.weights]
        assert versions == sorted(set(versions))
        assert all((one.weight, int(one.version)) in HISTORY for one in revision.weights)
        assert all(one.weight != two.weight for one, two in zip(revision.weights, revision.weights[1:], strict=False))
    stages = [line.key for line in revision.timeline]
    assert stages == [f"{one.weight:g}" for one in revision.weights]


@given(st.lists(st.booleans(), max_size=20))
def test_an_outdated_cache_does_not_end_a_revision(outdated: list[bool]) -> None:
    """The cache of one of two replicas does not contain the present analysis yet."""
    started_at = samples.after(9000)
    revision = record(started_at=started_at, revision="rev3", template_hash="t3")
    old: RevisionObservation = observe(9001, version="90", weight=50)
    new: RevisionObservation = observe(
        9001, version="200", weight=5, revision="rev3", template="t3", analysis_started_at=started_at
    )
    revision = update(revision, new)
    assert update(revision, *[old if lags else new for lags in outdated]) == revision
