"""If every request of a canary fails, the query for its successes has no series. The version is then the cause."""

import pytest

from daemon.kubernetes.argo_rollouts import rollout_failure
from daemon.rollback.policy import failure_reason, flagger_events
from tests.support.builders import revision_samples, samples

FLAGGER = "Halt advancement no values found for istio metric request-success-rate"
ARGO = 'Rollout aborted update to revision 2: Metric "success" assessed Error due to consecutiveErrors (5)'


@pytest.mark.parametrize(
    "failure",
    [flagger_events._read_message(FLAGGER), rollout_failure.read_failure({}, {"message": ARGO}, ())],
    ids=["flagger", "argo"],
)
def test_a_check_without_a_value_does_not_clear_the_version(failure):
    reason = failure_reason.describe(failure, samples.canary(), revision_samples.record())
    assert "the check is broken, or the canary has answered no request" in reason
