"""How long a suspicion of the detection closes a gate, and when people hear of it."""

import dataclasses

import pytest

from daemon.model.decision import Reason
from daemon.model.gate import CheckState
from daemon.model.notice import ChannelStyle, Severity
from daemon.model.revision import DETECTION_GATE, CheckRecord, GateRecord
from daemon.model.verdict import CanaryVerdict, VerdictState, write_verdict
from daemon.oncall.notices.policy import revision_notices
from daemon.traffic.limit.traffic_limit import find_stored_limit
from tests.support.builders import samples
from tests.support.builders.revision_samples import gate_snapshot


@pytest.mark.parametrize(
    ("hooks", "is_lasting", "title"),
    [("confirm-traffic-increase", True, "is held"), ("rollback", True, "nothing holds"), ("rollback", False, "")],
)
def test_a_lasting_difference_is_announced_with_its_effect(hooks, is_lasting, title):
    snapshot = gate_snapshot()
    canary = dataclasses.replace(snapshot.canary, webhook_types=frozenset({hooks}))
    result = write_verdict(CanaryVerdict(VerdictState.SUSPECT, "slow", is_lasting), canary, holds=True)
    check = CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, result.detail, snapshot.now, result.verdict)
    record = dataclasses.replace(snapshot.record, checks=(check,))
    notice = revision_notices.build_difference_notice(
        record, canary, ChannelStyle.CHAT, Severity.P1, limit=find_stored_limit
    )
    assert title in notice.text if is_lasting else notice is None


def test_an_undecided_gate_is_announced_after_15_minutes():
    gate = GateRecord("confirm-traffic-increase", False, Reason.CHECK_UNDECIDED, "", samples.after(0))
    assert revision_notices.gate_notice_time(gate, 4 * 3600, has_failed_first_check=False) == samples.after(900)
