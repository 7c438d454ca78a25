"""Many applications have no counter of requests until they have answered one."""

import pytest

from daemon.util import errors
from tests.support.traffic.monitored_release import MonitoredRelease


class _WithLateCounters(MonitoredRelease):
    async def read(self, pod):
        if pod.name == "canary" and not self._counters[pod.name].requests:
            raise errors.Rejected("no known metrics of requests")
        return await super().read(pod)


@pytest.mark.parametrize("gateway", ["divided", None])
def test_a_healthy_canary_is_not_held_at_its_first_weight(gateway):
    release = _WithLateCounters(lambda *_: None, gateway=gateway, longest=20)
    assert {verdict.state for verdict in release.verdicts} == {"unknown", "healthy"}


def test_a_canary_that_never_counts_a_request_is_held():
    def close(_, request):
        return request.pod == "canary" and {"status": 502}

    release = _WithLateCounters(close, gateway=None, longest=10)
    assert release.verdict.state == "suspect"
    assert release.verdict.evidence.startswith("no pod of canary can be read")
