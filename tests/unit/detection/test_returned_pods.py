"""Flagger removes the pods that cause an outage. Their manifest has `replicas`, so self-heal starts them again."""

import dataclasses
import datetime

import pytest

from daemon.detection.policy.whole_service.outage import follow_rollback
from daemon.model.release_memory import Outage, OutagePhase

START = datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)


@pytest.mark.parametrize(
    "seconds_without_pods",
    [range(3, 200), range(3, 7), range(3, 100), [*range(3, 7), *range(40, 44)]],
    ids=["gone", "self-heal", "late sync", "twice"],
)
def test_the_report_knows_whether_the_pods_run_and_is_not_delayed_by_them(seconds_without_pods):
    outage = Outage(phase=OutagePhase.ROLLED_BACK, changed_at=START, has_pods=True)
    for second in range(200):
        at, has_pods = START + datetime.timedelta(seconds=second), second not in seconds_without_pods
        outage = follow_rollback(dataclasses.replace(outage, harmed_at=at), at, has_pods=has_pods)
        assert (outage.phase is OutagePhase.UNRECOVERED, outage.has_pods) == (second >= 63, has_pods)
