"""A rollback belongs to one attempt of one revision."""

import dataclasses

import pytest

from daemon.model.rollback import RollbackPhase, Timeline
from daemon.oncall.status.policy import release_time
from tests.support.builders import revision_samples, samples


@pytest.mark.parametrize(("started_after", "is_present"), [(-60, True), (600, False)], ids=["its own", "a retry"])
def test_a_retry_is_another_release(started_after, is_present):
    canary = samples.canary()
    rollback = samples.record(phase=RollbackPhase.COMPLETED, revision=canary.revision)
    rollback = dataclasses.replace(
        rollback, timeline=Timeline(received_at=samples.after(100), completed_at=samples.after(110))
    )
    analysis = revision_samples.record(revision=canary.revision, started_at=samples.after(100 + started_after))
    assert release_time.is_of_present_release(rollback, canary, [analysis]) is is_present
