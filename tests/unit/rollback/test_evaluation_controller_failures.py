"""Which failures of a controller need a rollback record."""

import dataclasses
import datetime

import pytest

from daemon.model.canary import Canary, CanaryPhase, Controller
from daemon.model.revision import CanaryRevision, Milestones, RevisionPhase
from daemon.rollback.policy.evaluation import MAX_FAILURE_AGE, has_unrecorded_failure
from tests.support.builders import samples

NOW = samples.after(600)
FAILED = samples.canary(phase=CanaryPhase.FAILED)


def revision(
    phase: RevisionPhase = RevisionPhase.ANALYSING, failed_at: datetime.datetime | None = None
) -> CanaryRevision:
    return CanaryRevision(
        namespace="shop", name="podinfo-1", uid="u", resource_version="1", created_at=samples.after(0),
        canary=FAILED.ref, template_hash="t", revision=FAILED.revision, phase=phase, attempt=1,
        started_at=samples.after(0), milestones=Milestones(failed_at=failed_at),
    )  # fmt: skip


def test_a_recorded_analysis_that_failed_needs_a_rollback_record() -> None:
    assert has_unrecorded_failure(FAILED, [revision()], [], NOW)
    assert has_unrecorded_failure(FAILED, [revision(RevisionPhase.FAILED, NOW - MAX_FAILURE_AGE / 2)], [], NOW)


@pytest.mark.parametrize(
    "canary",
    [
        dataclasses.replace(FAILED, phase=CanaryPhase.PROGRESSING),
        dataclasses.replace(FAILED, promoted_revision=FAILED.revision),
        dataclasses.replace(FAILED, controller=Controller.NONE),
        dataclasses.replace(FAILED, controller=Controller.ARGO, abort_requested=False),
    ],
    ids=["under analysis", "the promoted revision", "no controller", "a Rollout that was not aborted"],
)
def test_other_states_are_no_failure(canary: Canary) -> None:
    assert not has_unrecorded_failure(canary, [revision()], [], NOW)


def test_old_and_recorded_failures_need_no_record() -> None:
    assert not has_unrecorded_failure(FAILED, [], [], NOW)
    assert not has_unrecorded_failure(FAILED, [revision(RevisionPhase.FAILED, NOW - 2 * MAX_FAILURE_AGE)], [], NOW)
    assert not has_unrecorded_failure(FAILED, [revision()], [samples.record(revision=FAILED.revision)], NOW)
