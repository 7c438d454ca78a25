"""A service that still fails after its rollback is watched until it recovers."""

import pytest

from tests.support.traffic.monitored_release import MonitoredRelease


@pytest.mark.parametrize(
    ("end", "options"),
    [(300, {}), (700, {"can_cut": False}), (400, {"leader_changes": [300]}), (400, {"gateway": None})],
)
def test_the_recovery_is_stored_within_two_minutes(end, options):
    def fail(_, request):
        return 15 <= request.at < end and request.chance < 0.3 and {"status": 500}

    release = MonitoredRelease(fail, rate=10, after=end + 20, **options)
    assert release.phases[-2:] == ["unrecovered", "recovered"]
    outage = release.verdict.memory.outage
    assert end < 15 + (outage.changed_at - outage.since).total_seconds() < end + 120
