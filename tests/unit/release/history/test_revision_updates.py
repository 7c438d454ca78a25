"""When a revision gets a record, and how the record follows the canary."""

import dataclasses
from typing import Any

import pytest

from daemon.cluster.policy.revisions import find_by_template, find_current
from daemon.model.canary import CanaryPhase, CanaryRef, Controller, Revert, Workload
from daemon.model.gate import CheckState, ImageDigest
from daemon.model.revision import AnnotationRecord, CanaryRevision, CheckRecord, Finish, GateRecord, RevisionPhase
from daemon.release.history.policy import revision_updates
from daemon.release.history.policy.revision_updates import RevisionObservation
from daemon.release.history.policy.timeline import PendingEntries
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import record

SECOND_START = samples.after(9000)
"""The start of a second analysis of the same revision."""
PENDING: dict[str, Any] = {
    "revision": "",
    "phase": RevisionPhase.PENDING,
    "attempt": 0,
    "started_at": None,
    "weights": (),
}


def observe(at: float = 2000, *, weight: float | None = 5, version: str = "", **changes: Any) -> RevisionObservation:
    """Return an observation of the canary of ``record()``. ``template`` and ``number`` belong to its workload."""
    without_workload, template, number = (
        changes.pop("without_workload", False),
        changes.pop("template", "t2"),
        changes.pop("number", "7"),
    )
    workload = None if without_workload else samples.workload(template_hash=template, revision_number=number)
    return RevisionObservation(samples.after(at), revision_samples.staged(**changes), workload, weight, version)


def update(
    before: CanaryRevision,
    observed: RevisionObservation,
    *others: CanaryRevision,
    pending: PendingEntries | None = None,
) -> Any:
    return revision_updates.update_record(before, (before, *others), observed, pending or PendingEntries())


def texts(revision: CanaryRevision) -> list[str]:
    return [line.text for line in revision.timeline]


# -- new records


def test_a_record_is_named_after_the_template() -> None:
    new = revision_updates.plan_new_record(observe(template="abcdef0123456789"), (), asked=False)
    assert new is not None
    assert (new.name, new.template_hash, new.canary_uid) == ("podinfo-abcdef0123", "abcdef0123456789", "c-1")
    assert new.images == samples.workload().images


@pytest.mark.parametrize(
    ("observed", "asked", "expected"),
    [
        (observe(), False, True),
        (observe(phase=CanaryPhase.WAITING_PROMOTION), False, True),
        (observe(phase=CanaryPhase.WAITING), False, False),
        (observe(phase=CanaryPhase.WAITING), True, True),
        (observe(phase=CanaryPhase.SUCCEEDED), False, False),
        (observe(phase=CanaryPhase.SUCCEEDED), True, True),
        (observe(deleting=True), True, False),
        (observe(without_workload=True), True, False),
        (observe(template=""), True, False),
    ],
)
def test_a_record_is_created_for_an_analysis_or_a_webhook(
    observed: RevisionObservation, asked: bool, expected: bool
) -> None:
    assert (revision_updates.plan_new_record(observed, (), asked=asked) is not None) == expected


def test_each_template_has_one_record() -> None:
    assert revision_updates.plan_new_record(observe(), (record(),), asked=True) is None
    assert revision_updates.plan_new_record(observe(template="t3"), (record(),), asked=False) is None
    assert revision_updates.plan_new_record(observe(template="t3"), (record(),), asked=True) is not None


def test_shortened_names_are_unique() -> None:
    names = [
        revision_updates.record_name(
            revision_samples.staged(ref=CanaryRef("shop", "n" * 252 + end)), "ABCDEF0123456789"
        )
        for end in "ab"
    ]
    assert len(set(names)) == 2
    assert all(len(name) <= 253 and name.endswith("-abcdef0123") for name in names)


# -- the analysis


def test_the_start_of_the_analysis_sets_the_revision() -> None:
    digests = (ImageDigest("v2", "sha256:1"),)
    checks = (CheckRecord("confirm-rollout", "image", CheckState.PASSED, "", samples.after(-10)),)
    started = update(record(**PENDING, digests=digests, checks=checks), observe(3, weight=None))
    assert (started.phase, started.revision, started.attempt, started.started_at) == (
        RevisionPhase.ANALYSING,
        "rev2",
        1,
        samples.ANALYSIS_START,
    )
    assert (started.digests, started.checks) == (digests, checks)
    assert texts(started) == ["analysis of revision rev2 started"]


def test_a_repeated_analysis_is_a_new_run() -> None:
    gates = (GateRecord("rollout", False, "paused", "", samples.after(5)),)
    checks = (CheckRecord("rollout", "errors", CheckState.FAILED, "", samples.after(5)),)
    failed = record(phase=RevisionPhase.FAILED, gates=gates, checks=checks)
    started = update(failed, observe(9001, weight=0, analysis_started_at=SECOND_START))
    assert (started.phase, started.attempt, started.started_at) == (RevisionPhase.ANALYSING, 2, SECOND_START)
    assert [(one.weight, one.since) for one in started.weights] == [(0, samples.after(9001))]
    assert (started.gates, started.checks) == ((), ())
    assert texts(started)[0] == "analysis of revision rev2 started (attempt 2)"


@pytest.mark.parametrize("later", [0, 1, 5, -60])
def test_small_differences_of_the_start_time_are_the_same_run(later: float) -> None:
    assert update(record(), observe(analysis_started_at=samples.after(later))).attempt == 1


@pytest.mark.parametrize(
    "observed",
    [observe(template="t3"), observe(without_workload=True), observe(revision=""), observe(phase=CanaryPhase.WAITING)],
)
def test_an_uncertain_analysis_starts_no_run(observed: RevisionObservation) -> None:
    assert update(record(**PENDING), observed).attempt == 0


def test_a_revision_belongs_to_one_record() -> None:
    assert update(record(**PENDING, name="podinfo-other"), observe(), record()).attempt == 0


PHASES: dict[str, tuple[CanaryRevision, RevisionObservation, RevisionPhase]] = {
    "promoted": (record(), observe(phase=CanaryPhase.SUCCEEDED, analysis_started_at=samples.after(6000)),
                 RevisionPhase.PROMOTED),
    "failed": (record(), observe(phase=CanaryPhase.FAILED, analysis_started_at=samples.after(6000)),
        RevisionPhase.FAILED),
    "another analysis": (record(), observe(revision="rev3", template="t3", analysis_started_at=SECOND_START),
        RevisionPhase.SUPERSEDED),
    "another revision in the same analysis": (record(), observe(revision="rev3", template="t3"),
        RevisionPhase.SUPERSEDED),
    "replaced before its analysis": (record(**PENDING), observe(phase=CanaryPhase.WAITING, template="t3"),
                                 RevisionPhase.SUPERSEDED),
    "phase Promoting": (record(), observe(phase=CanaryPhase.PROMOTING), RevisionPhase.ANALYSING),
    "phase Finalising": (record(), observe(phase=CanaryPhase.FINALISING), RevisionPhase.ANALYSING),
    "a newer template without an analysis": (record(), observe(template="t3"), RevisionPhase.ANALYSING),
    "no workload": (record(**PENDING), observe(without_workload=True, phase=CanaryPhase.WAITING),
        RevisionPhase.PENDING),
    "waiting for its analysis": (record(**PENDING), observe(phase=CanaryPhase.WAITING, revision="rev1"),
        RevisionPhase.PENDING),
    "an outdated cache with the previous revision": (
        record(started_at=SECOND_START), observe(revision="rev1", template="t1"), RevisionPhase.ANALYSING),
    "an outdated cache with an earlier failure": (
        record(started_at=SECOND_START, attempt=2), observe(phase=CanaryPhase.FAILED,
        analysis_started_at=samples.after(6000)),
        RevisionPhase.ANALYSING),
    "an outdated cache with an earlier promotion": (
        record(started_at=SECOND_START, attempt=2), observe(phase=CanaryPhase.SUCCEEDED,
        analysis_started_at=samples.after(6000)),
        RevisionPhase.ANALYSING),
}  # fmt: skip


@pytest.mark.parametrize("case", PHASES)
def test_the_phase_after_an_observation(case: str) -> None:
    before, observed, phase = PHASES[case]
    ended = update(before, observed)
    assert ended.phase is phase
    assert len(texts(ended)) == (1 if ended.is_ended else 0)


def test_the_promotion_time_is_that_of_the_controller() -> None:
    ended = update(record(), observe(7000, phase=CanaryPhase.SUCCEEDED, analysis_started_at=samples.after(6000)))
    assert ended.promoted_at == samples.after(6000)


def test_an_ended_revision_does_not_change() -> None:
    for phase in (RevisionPhase.PROMOTED, RevisionPhase.FAILED, RevisionPhase.SUPERSEDED):
        ended = record(phase=phase)
        for canary_phase in CanaryPhase:
            assert update(ended, observe(phase=canary_phase, weight=25, revision="rev3", template="t3")) == ended


@pytest.mark.parametrize("phase", [CanaryPhase.WAITING, CanaryPhase.SUCCEEDED])
def test_a_replaced_revision_is_pending_again_if_its_template_returns(phase: CanaryPhase) -> None:
    """A person has restored the template, or a replica with an outdated cache marked it as replaced too early."""
    closed = GateRecord("confirm-rollout", False, "check-failed", "no", samples.after(0), samples.after(0))
    waiting = record(**PENDING, gates=(closed,))
    replaced = update(waiting, observe(phase=phase, revision="rev1", template="t3"))
    assert replaced.phase is RevisionPhase.SUPERSEDED
    again = update(replaced, observe(2100, phase=phase, revision="rev1"))
    assert (again.phase, again.gates, texts(again)[-1]) == (
        RevisionPhase.PENDING,
        (),
        "the workload has this template again",
    )
    assert update(again, observe(2200)).phase is RevisionPhase.ANALYSING


# -- finding records


def test_the_current_record_belongs_to_the_present_analysis() -> None:
    this, other = record(), record(name="podinfo-t1", template_hash="t1", revision="rev1")
    assert find_current((other, this), revision_samples.staged()) == this
    assert find_current((other, this), revision_samples.staged(revision="rev1")) == other
    assert find_current((other, this), revision_samples.staged(revision="rev3")) is None
    assert find_current((other, this), revision_samples.staged(revision="")) is None
    assert find_current((record(**PENDING),), revision_samples.staged(revision="")) is None
    assert find_current((this,), revision_samples.staged(analysis_started_at=SECOND_START)) is None


def test_a_pending_record_is_found_by_its_template() -> None:
    this = record(**PENDING)
    assert find_by_template((record(template_hash="t1"), this), "t2") == this
    assert find_by_template((record(template_hash=""),), "") is None


# -- weights


def test_a_new_weight_is_recorded_with_its_time() -> None:
    weighed = update(record(), observe(2800, weight=25, version="120"))
    assert [(one.weight, one.since, one.version) for one in weighed.weights[-1:]] == [(25, samples.after(2800), "120")]
    assert texts(weighed) == ["5% -> 25% of traffic"]


@pytest.mark.parametrize(
    ("observed", "added"),
    [
        (observe(weight=5.004), False),
        (observe(weight=None), False),
        (observe(weight=0, version="100"), False),
        (observe(weight=0, version="99"), False),
        (observe(weight=25, version="101"), True),
        (observe(weight=25, version="1000"), True),
        (observe(weight=25), True),
        (observe(weight=25, revision="rev1"), False),
        (observe(weight=25, phase=CanaryPhase.PROMOTING), True),
        (observe(weight=0, phase=CanaryPhase.FAILED), True),
    ],
)
def test_only_new_weights_are_recorded(observed: RevisionObservation, added: bool) -> None:
    """The last weight in the record is 5%, at version 101."""
    assert (len(update(record(), observed).weights) > 2) == added


def test_the_number_of_weights_is_limited() -> None:
    revision = record(weights=())
    for step in range(300):
        revision = update(revision, observe(step, weight=step % 7))
    assert len(revision.weights) == 100
    assert revision.weights[-1].since == samples.after(299)


# -- unimportant changes


def test_new_details_and_counts_are_no_new_status() -> None:
    gate = GateRecord("rollout", False, "paused", "paused", samples.after(5))
    check = CheckRecord("rollout", "errors", CheckState.PASSED, "0.1%", samples.after(5))
    before = update(
        record(annotations=AnnotationRecord()), observe(), pending=PendingEntries(gates=(gate,), checks=(check,))
    )
    later = dataclasses.replace(check, detail="0.2%", at=samples.after(9))
    again = update(
        before, observe(), pending=PendingEntries(gates=(dataclasses.replace(gate, detail="p"),), checks=(later,))
    )
    assert again != before
    assert revision_updates.is_same_status(before, again)
    failed = dataclasses.replace(later, state=CheckState.FAILED)
    assert not revision_updates.is_same_status(
        before, update(before, observe(), pending=PendingEntries(checks=(failed,)))
    )
    assert not revision_updates.is_same_status(before, update(before, observe(weight=25)))


def test_a_reverted_revision_is_marked() -> None:
    revert = Revert("t1", "t2", "rev2", "ann", samples.after(5000))
    back = dataclasses.replace(observe(phase=CanaryPhase.SUCCEEDED, template="t1"), now=samples.after(5001))
    assert back.workload is not None
    back = dataclasses.replace(back, workload=dataclasses.replace(back.workload, revert=revert))
    promoted = record(phase=RevisionPhase.PROMOTED, promoted_at=samples.after(4000))
    reverted = update(promoted, back)
    assert (reverted.phase, texts(reverted)[-1]) == (
        RevisionPhase.REVERTED, "reverted by ann: the previous version is restored",
    )  # fmt: skip
    assert update(dataclasses.replace(promoted, template_hash="t0"), back).phase is RevisionPhase.PROMOTED


def test_without_a_controller_a_finished_revision_is_promoted() -> None:
    at_zero = observe(phase=CanaryPhase.AT_ZERO, weight=0, controller=Controller.NONE)
    assert update(record(), at_zero).phase is RevisionPhase.ANALYSING
    finished = update(record(finish=Finish(samples.after(4000))), at_zero)
    assert (finished.phase, finished.promoted_at) == (RevisionPhase.PROMOTED, samples.after(4000))


STABLE_BEFORE = samples.workload(name="podinfo-stable", images=("podinfo:v1",), template_hash="s1")
STABLE_AFTER = samples.workload(name="podinfo-stable", template_hash="s2")


@pytest.mark.parametrize(("stable", "is_removed", "phase", "expected"), [
    (STABLE_AFTER, True, CanaryPhase.AT_ZERO, RevisionPhase.PROMOTED),
    (STABLE_AFTER, False, CanaryPhase.AT_ZERO, RevisionPhase.PROMOTED),
    (STABLE_AFTER, False, CanaryPhase.PROGRESSING, RevisionPhase.ANALYSING),
    (STABLE_BEFORE, True, CanaryPhase.AT_ZERO, RevisionPhase.CANCELLED),
    (STABLE_BEFORE, False, CanaryPhase.AT_ZERO, RevisionPhase.ANALYSING),
    (dataclasses.replace(STABLE_AFTER, template_hash="s1"), False, CanaryPhase.AT_ZERO, RevisionPhase.ANALYSING),
    (None, True, CanaryPhase.AT_ZERO, RevisionPhase.ANALYSING),
], ids=["one deployment", "only the stable version", "canary with requests", "only the removal", "weight 0",
        "the same image from the beginning", "unknown stable version"])  # fmt: skip
def test_a_deployment_ends_a_release_without_a_controller(
    stable: Workload | None, is_removed: bool, phase: CanaryPhase, expected: RevisionPhase
) -> None:
    observed = observe(weight=0, controller=Controller.NONE, phase=phase, is_removed=is_removed)
    observed = dataclasses.replace(observed, workload=None if is_removed else observed.workload, stable=stable)
    assert update(record(stable_template="s1"), observed).phase is expected


@pytest.mark.parametrize(
    ("stable", "expected"), [(STABLE_AFTER, RevisionPhase.PROMOTED), (STABLE_BEFORE, RevisionPhase.SUPERSEDED)]
)
def test_the_next_release_ends_one_that_an_opt_in_rule_has_kept_open(stable, expected):
    observed = dataclasses.replace(observe(template="t3", revision="rev3", controller=Controller.NONE), stable=stable)
    assert update(record(stable_template="s1"), observed).phase is expected


def test_a_promotion_is_recorded_before_the_next_release_has_requests():
    observed = observe(template="t3", revision="rev3", controller=Controller.NONE, phase=CanaryPhase.AT_ZERO)
    updated = update(record(stable_template="s1"), dataclasses.replace(observed, stable=STABLE_AFTER))
    assert updated.phase is RevisionPhase.PROMOTED


def test_an_undo_does_not_look_for_the_opt_in_rules_that_its_promotion_has_closed():
    promoted = record(phase=RevisionPhase.PROMOTED, promoted_at=samples.after(3000), opt_in_rules=("rule",))
    assert update(promoted, observe(9001, analysis_started_at=SECOND_START)).opt_in_rules == ()


def test_the_template_of_an_outdated_deployment_does_not_get_the_name_of_the_next_revision():
    observed = observe(revision="rev3")
    observed = dataclasses.replace(observed, workload=dataclasses.replace(observed.workload, replicas=0))
    assert update(record(**PENDING), observed).revision == ""


def test_a_replica_adds_the_stable_configuration_that_another_one_did_not_know():
    updated = update(record(config_digests="m2/s1"), observe(stable_config_digests="m1/s1"))
    assert updated.stable_config_digests == "m1/s1"


def test_another_config_map_during_an_analysis_does_not_keep_its_start():
    assert update(record(config_hash="c1"), observe(2000, config_hash="c2")).started_at == samples.after(2000)


def test_without_a_controller_a_revert_changes_the_stable_deployment() -> None:
    promoted = record(phase=RevisionPhase.PROMOTED, promoted_at=samples.after(3000))
    observed = observe(4000, weight=0, controller=Controller.NONE, phase=CanaryPhase.AT_ZERO)

    def revert(at: float, revision: str) -> Any:
        reverted = Revert("s1", "s2", revision, "ann", samples.after(at))
        return update(promoted, dataclasses.replace(observed, stable=samples.workload(revert=reverted))).phase

    assert revert(3500, "rev2") is RevisionPhase.REVERTED
    assert revert(2500, "rev2") is RevisionPhase.PROMOTED
    assert revert(3500, "rev3") is RevisionPhase.PROMOTED


@pytest.mark.parametrize(
    ("content", "changed_at", "phase"),
    [
        ("old/b", 3500, RevisionPhase.REVERTED),
        ("old/a", 100, RevisionPhase.PROMOTED),
        ("x/a", 3500, RevisionPhase.PROMOTED),
    ],
    ids=["the previous version", "an outdated cache", "a third version"],
)
def test_without_a_controller_a_commit_can_revert_the_promotion(content, changed_at, phase):
    promoted = record(phase=RevisionPhase.PROMOTED, promoted_at=samples.after(3000), stable_content="old/a")
    observed = observe(4000, weight=0, controller=Controller.NONE, phase=CanaryPhase.AT_ZERO)
    stable = dataclasses.replace(STABLE_BEFORE, content_hash=content, template_changed_at=samples.after(changed_at))
    assert update(promoted, dataclasses.replace(observed, stable=stable)).phase is phase
