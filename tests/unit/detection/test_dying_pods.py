"""What the page says about the pods of a promoted version."""

import pytest

from daemon.detection.policy.pods.baseline import add_lack_of_memory, find_dying_pods
from daemon.detection.policy.pods.states import PodHistory, observe_alone
from daemon.model.measurements import MeasuredPod


@pytest.mark.parametrize(("reason", "is_own_fault"), [("OOMKilled", True), ("Error", False)])
def test_no_dependency_is_blamed_for_a_lack_of_memory(reason, is_own_fault):
    history = PodHistory()
    for now in range(120):
        pods = [
            MeasuredPod(name, (), crashes=1, last_exit=reason) if now > crashed_at else MeasuredPod(name, ())
            for name, crashed_at in {"cart-1": 30, "cart-2": 100}.items()
        ]
        history = history.add(observe_alone(pods), now, has_traffic=True)
    (of_pods,) = find_dying_pods(history, 120)
    of_requests = of_pods._replace(text="9 of 30 requests failed; a dependency can be the cause")
    for sign in (of_pods, add_lack_of_memory(of_requests, history)):
        assert ("OOMKilled" in sign.text, "dependency" in sign.text) == (is_own_fault, not is_own_fault)
