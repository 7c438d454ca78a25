"""The record says whether harm in the bake has passed. The real monitor runs in virtual time."""

import math
import types

import pytest

from daemon.detection.policy import release as _release
from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease


@pytest.mark.parametrize(
    ("periods", "has_recovered"),
    [([(110, 150)], True), ([(110, math.inf)], False), ([(110, 150), (280, math.inf)], False)],
    ids=["passes", "lasts", "returns"],
)
def test_only_harm_that_has_passed_counts_as_a_recovery(periods, has_recovered):
    def fail(_, request):
        return any(start <= request.at < end for start, end in periods) and request.chance < 0.35 and {"status": 500}

    release = MonitoredRelease(fail, after=230, rate=5)
    assert release.page
    assert (release.verdict.memory.recovered_at is not None) is has_recovered


def test_time_without_requests_is_no_recovery():
    state = _release.ReleaseState(last_harm=_release._LastHarm(0, 0))
    later = types.SimpleNamespace(now=600, at=samples.after(600))
    assert _release._follow_recovery(state, later).memory.recovered_at is None
