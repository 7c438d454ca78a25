"""Which version a revert restores, and its steps."""

import dataclasses
import datetime
from typing import Any

import pytest

from daemon.cluster.policy.revisions import is_known_good
from daemon.model.canary import Canary, CanaryPhase, Controller, Revert, SkippedAnalysis, Workload
from daemon.model.revision import CanaryRevision, Milestones, PodTemplate, RevertState, RevisionPhase
from daemon.model.steps import Wait
from daemon.revert import policy
from daemon.traffic.controllers.revert_steps import (
    Failed,
    Finished,
    PromoteFully,
    RestoreAnalysis,
    RevertStep,
    SkipAnalysis,
)
from tests.support.builders import revision_samples, samples


def template(number: int, *, images: str = "", name: str = "") -> PodTemplate:
    return PodTemplate(f"{name or 'podinfo'}-{number}", number, f"t{number}", (images or f"podinfo:v{number}",), {})


def record(number: int, phase: RevisionPhase = RevisionPhase.PROMOTED, at: float | None = None) -> CanaryRevision:
    when = samples.after(number * 100 if at is None else at) if phase is RevisionPhase.PROMOTED else None
    return revision_samples.record(name=f"podinfo-t{number}", template_hash=f"t{number}", phase=phase, promoted_at=when)


def workload(number: int, **changes: Any) -> Workload:
    return samples.workload(template_hash=f"t{number}", images=(f"podinfo:v{number}",), **changes)


HISTORY = [template(number) for number in (1, 2, 3, 4)]
STABLE_HISTORY = [template(1, images="podinfo:v2", name="primary"), template(2, images="podinfo:v4", name="primary")]
FAILED, REVERTED = RevisionPhase.FAILED, RevisionPhase.REVERTED

CHOICES: dict[str, tuple[list[CanaryRevision], list[PodTemplate], int | None]] = {
    "the last promoted version": ([record(4), record(1), record(2), record(3, FAILED)], [], 2),
    "the latest promotion, not the highest number": ([record(4), record(1, at=350), record(2)], [], 1),
    "without reverted versions": ([record(4), record(3, REVERTED), record(2)], [], 2),
    "only failures are recorded": ([record(4), record(3, FAILED)], [], None),
    "nothing is recorded": ([], [], None),
    "without a record, but stable before": ([record(4)], STABLE_HISTORY, 2),
    "a record has priority over the history": ([record(4), record(1)], STABLE_HISTORY, 1),
}


# -- the steps

REVERT = Revert("t1", "t2", "bad", "ann", samples.after(0))
SKIPPED = SkippedAnalysis("t1", samples.after(0))


def state(phase: CanaryPhase, revision: str, promoted: str, *, skips: bool = False, **changes: Any) -> RevertState:
    canary = samples.canary(phase, revision=revision, promoted_revision=promoted, status_weight=0,
                          analysis_skipped=SKIPPED if skips else None)  # fmt: skip
    defaults: dict[str, Any] = {
        "canary": canary, "workload": workload(1, revert=REVERT), "pending_rollout": "", "stable": workload(1),
        "skips_analysis": skips,
    }  # fmt: skip
    return RevertState(**(defaults | changes))


def failed(at: float, *, skips: bool = False) -> RevertState:
    """The phase is Failed since this time."""
    found = state(CanaryPhase.FAILED, "good", "bad", skips=skips)
    return dataclasses.replace(found, canary=dataclasses.replace(found.canary, analysis_started_at=samples.after(at)))


def argo(phase: CanaryPhase, revision: str, promoted: str, *, skips: bool = False) -> RevertState:
    chosen = state(phase, revision, promoted, skips=skips)
    return dataclasses.replace(chosen, canary=dataclasses.replace(chosen.canary, controller=Controller.ARGO))


SUCCEEDED, PROGRESSING, BROKEN = CanaryPhase.SUCCEEDED, CanaryPhase.PROGRESSING, CanaryPhase.FAILED
STEPS: dict[str, tuple[RevertState, type[RevertStep]]] = {
    "Flagger has not observed the template": (state(SUCCEEDED, "bad", "bad"), SkipAnalysis),
    "another client has restored the field": (
        state(PROGRESSING, "good", "bad", skips=True, skips_analysis=False), SkipAnalysis),
    "Flagger analyses": (state(PROGRESSING, "good", "bad", skips=True), Wait),
    "a person has scaled the canary to 0": (
        state(PROGRESSING, "good", "bad", workload=workload(1, revert=REVERT, replicas=0)), Wait),
    "Flagger completes the earlier promotion": (state(CanaryPhase.PROMOTING, "bad", "old", skips=True), Wait),
    "Flagger has completed the earlier promotion": (state(SUCCEEDED, "bad", "bad", skips=True), Wait),
    "Flagger has promoted the version": (state(SUCCEEDED, "good", "good", skips=True), RestoreAnalysis),
    "the stable Deployment is not ready": (state(SUCCEEDED, "good", "good", pending_stable_rollout="1 of 2"), Wait),
    "the stable Deployment is ready": (state(SUCCEEDED, "good", "good"), Finished),
    "Flagger has rejected the version": (failed(30, skips=True), RestoreAnalysis),
    "Flagger has rejected the version, and the analysis is restored": (failed(30), Failed),
    "Flagger has not started the version after an earlier failure": (failed(-30, skips=True), Wait),
    "another client has deployed another version": (
        state(PROGRESSING, "other", "bad", skips=True, workload=workload(3)), RestoreAnalysis),
    "another client has deployed another version, and the analysis is restored": (state(PROGRESSING, "other", "bad",
        workload=workload(3)), Failed),
    "Argo Rollouts has not observed the template": (argo(SUCCEEDED, "bad", "bad"), Wait),
    "Argo Rollouts analyses": (argo(PROGRESSING, "good", "bad"), PromoteFully),
    "Argo Rollouts promotes": (argo(PROGRESSING, "good", "bad", skips=True), Wait),
    "Argo Rollouts has promoted the version": (argo(SUCCEEDED, "good", "good"), Finished),
    "Argo Rollouts has rejected the version": (argo(BROKEN, "good", "bad"), Failed),
}  # fmt: skip


@pytest.mark.parametrize("case", STEPS)
def test_steps(case: str) -> None:
    revert_state, step = STEPS[case]
    assert type(policy.plan_revert(revert_state)) is step


DUE: dict[str, tuple[Canary, Workload | None, float, bool]] = {
    "Flagger analyses": (
        state(PROGRESSING, "good", "bad", skips=True).canary, workload(1, revert=REVERT), 60, False),
    "the version is promoted": (state(SUCCEEDED, "good", "good", skips=True).canary, workload(1, revert=REVERT), 60,
        True),
    "the revert takes too long": (
        state(PROGRESSING, "good", "bad", skips=True).canary, workload(1, revert=REVERT), 601, True),
    "Flagger has not run for a long time": (
        state(SUCCEEDED, "bad", "bad", skips=True).canary, workload(1, revert=REVERT), 3600, False),
    "Flagger runs again after a long time": (
        dataclasses.replace(state(PROGRESSING, "good", "bad", skips=True).canary,
                            analysis_started_at=samples.after(3590)),
        workload(1, revert=REVERT), 3600, False),
    "the workload has another version": (
        state(PROGRESSING, "good", "bad", skips=True).canary, workload(3), 3, True),
    "the workload has another version, recently": (state(SUCCEEDED, "bad", "bad", skips=True).canary, workload(2), 1,
        False),
    "the clock of the laptop is ahead": (state(PROGRESSING, "good", "bad", skips=True).canary, workload(3), -300, True),
    "a committed undo is not annotated yet": (state(SUCCEEDED, "bad", "bad", skips=True).canary, workload(1), 1, False),
    "a full promotion has ended": (state(SUCCEEDED, "good", "good", skips=True).canary, workload(1), 60, True),
    "a full promotion is slow": (state(PROGRESSING, "good", "bad", skips=True).canary, workload(1), 900, False),
    "the analysis is not skipped": (state(SUCCEEDED, "good", "good").canary, workload(1), 900, False),
}  # fmt: skip


@pytest.mark.parametrize("case", DUE)
def test_when_the_analysis_is_restored(case: str) -> None:
    canary, present, seconds, expected = DUE[case]
    now = samples.after(0) + datetime.timedelta(seconds=seconds)
    assert policy.is_restore_due(canary, present, now, is_rolled_back=False) is expected


def test_a_version_is_known_good_after_a_recorded_promotion() -> None:
    again = dataclasses.replace(record(1, RevisionPhase.ANALYSING), milestones=Milestones(promoted_at=samples.after(1)))
    assert is_known_good(workload(1), [record(1)])
    assert is_known_good(workload(1), [again])  # the version is analysed again
    assert not is_known_good(workload(1), [record(1, FAILED), record(2)])


@pytest.mark.parametrize(
    ("interval", "phase", "pending", "seconds", "has_stalled"),
    [
        ("10s", SUCCEEDED, "", 31, True),
        ("10s", PROGRESSING, "", 31, False),
        ("1m", SUCCEEDED, "", 1, True),
        ("1m", SUCCEEDED, "0 of 2 pods are available", 70, False),
        ("10m", SUCCEEDED, "0 of 2 pods are available", 91, True),
        ("", PROGRESSING, "", 1, True),
        ("1m", PROGRESSING, "0 of 2 pods are available", 300, False),
    ],
)
def test_when_the_primary_gets_the_version_without_flagger(interval, phase, pending, seconds, has_stalled):
    found = state(phase, "bad", "bad", skips=True, pending_rollout=pending)
    found = dataclasses.replace(found, canary=dataclasses.replace(found.canary, analysis_interval=interval))
    assert policy.has_stalled(found, samples.after(seconds)) is has_stalled


def test_a_primary_without_replicas_is_not_reported_as_reverted():
    step = policy.plan_revert(state(SUCCEEDED, "good", "good", stable=workload(1, replicas=0)))
    assert isinstance(step, Failed)
    assert "podinfo-primary has 0 replicas" in step.detail
