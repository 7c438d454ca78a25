"""``promote --full`` after a retry of a Rollout that is aborted again."""

import pytest

from daemon.model.canary import CanaryPhase, Controller
from daemon.model.rollback import RollbackPhase, Timeline
from daemon.oncall.actions.full_promotion import Progress, find_progress
from daemon.oncall.status.query_service import CanaryStatus
from daemon.util import errors
from tests.support.builders import revision_samples, samples


def find_after(*spans, attempt=2, now=135):
    """The attempt begins at second 100. Each span has the beginning and the end of a rollback."""
    canary = samples.canary(controller=Controller.ARGO, phase=CanaryPhase.FAILED, abort_requested=True)
    record = revision_samples.record(attempt=attempt, started_at=samples.after(100))
    rollbacks = [
        samples.record(
            RollbackPhase.COMPLETED,
            created_at=samples.after(began),
            timeline=Timeline(completed_at=samples.after(ended)),
        )
        for began, ended in spans
    ]
    status = CanaryStatus(canary, None, record, 0, None, succeeded=False)
    return find_progress(status, None, canary.revision, is_restarted=False, rollbacks=rollbacks, now=samples.after(now))


def test_a_retry_that_the_earlier_rollback_has_undone_is_promoted():
    assert find_after((90, 110)) is Progress.READY


@pytest.mark.parametrize(
    ("spans", "attempt"), [([], 2), ([(60, 80)], 2), ([(90, 110), (120, 130)], 2), ([(99, 110)], 1)]
)
def test_an_attempt_that_has_failed_by_itself_is_not_promoted(spans, attempt):
    with pytest.raises(errors.PullbackError, match="has failed"):
        find_after(*spans, attempt=attempt)


def test_a_command_that_is_pasted_late_asks_for_another_retry():
    with pytest.raises(errors.PullbackError, match="to deploy it again"):
        find_after((90, 110), now=400)
