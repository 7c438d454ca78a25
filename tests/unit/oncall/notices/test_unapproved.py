"""Which promotions have skipped their approval."""

import pytest

from daemon.model.canary import Approval, Controller
from daemon.model.gate import GateProfile
from daemon.model.revision import CanaryRevision
from daemon.oncall.notices.policy.unapproved import lacks_approval
from tests.support.builders import samples


@pytest.mark.parametrize(
    ("state", "enforce", "expected"),
    [
        ({"staged_weight": ("rev2", 50)}, True, True),
        ({"approval": Approval("rev1", ("captain",), None, "")}, True, True),
        ({"approval": Approval("rev2", ("captain",), None, "")}, True, False),
        ({"staged_weight": ("rev2", 100)}, True, False),
        ({}, False, False),
    ],
)
def test_a_deployment_can_skip_the_approval(state, enforce, expected):
    record = CanaryRevision("shop", "a", "", "", samples.ANALYSIS_START, samples.REF, "t", revision="rev2")
    canary = samples.canary(controller=Controller.NONE, **state)
    assert lacks_approval(record, canary, GateProfile(enforce=enforce)) is expected
