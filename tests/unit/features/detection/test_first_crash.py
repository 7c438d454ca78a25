"""The only pod of a canary dies once, under the daemon's monitor."""

import math
from typing import NamedTuple

import pytest

from daemon import errors
from daemon.features.detection.clients.pod_client import read_pod
from daemon.parsing.formats import format_time
from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease

_RESTART_SECONDS = 4
_COUNTERS = {
    "pods": {"gateway": None},
    "gateway": {"has_pod_metrics": False},
    "one counter": {"gateway": "undivided", "has_pod_metrics": False},
}


class Death(NamedTuple):
    """The pod answers nothing from ``silent_seconds`` before its exit until its restart."""

    at: float
    code: int = 1
    reason: str = "Error"
    silent_seconds: float = 0
    is_disrupted: bool = False


class _Release(MonitoredRelease):
    """``unlisted`` has the seconds in which the API server lists no pods."""

    def __init__(self, canary, stable=None, *, unlisted=(), **options):
        self._deaths, self._unlisted = {"canary": canary, "stable-0": stable}, unlisted
        super().__init__(_Release._answer, **{"can_cut": False, "quiet_before": 10, "longest": 45} | options)

    def _find_death(self, name):
        return self._deaths.get(name) or Death(math.inf)

    def _answer(self, request):
        death = self._find_death(request.pod)
        return -death.silent_seconds <= request.at - death.at < _RESTART_SECONDS and {"status": 502}

    async def find_pods(self, canary, workload, *, stable):
        if int(self.now) in self._unlisted:
            raise errors.Unavailable("the API server is busy")
        return tuple(self._describe(pod.name) for pod in await super().find_pods(canary, workload, stable=stable))

    def _describe(self, name):
        death, status = self._find_death(name), {"phase": "Running", "podIP": "127.0.0.1"}
        if self.now >= death.at:
            end = {"reason": death.reason, "exitCode": death.code, "finishedAt": format_time(samples.after(death.at))}
            status["containerStatuses"] = [{"restartCount": 1, "lastState": {"terminated": end}}]
            status["conditions"] = [
                {"type": "Ready", "status": str(self.now >= death.at + _RESTART_SECONDS)},
                {"type": "DisruptionTarget", "status": str(death.is_disrupted)},
            ]
        return read_pod({"metadata": {"name": name}, "status": status}, port=0, path="/metrics")

    def reconcile_failed(self, canary, error):
        if not isinstance(error, errors.Unavailable):
            super().reconcile_failed(canary, error)

    @property
    def has_failed_for_crash(self):
        return self.end == "rolled back" and "crashes of containers: 1" in self.verdict.evidence


@pytest.mark.parametrize("counters", _COUNTERS)
@pytest.mark.parametrize("can_cut", [False, True])
@pytest.mark.parametrize(("death", "seconds"), [(Death(12), 8), (Death(17, 137, "OOMKilled"), 5)], ids=["exit", "oom"])
def test_a_death_under_requests_is_final(death, seconds, can_cut, counters):
    release = _Release(death, can_cut=can_cut, **_COUNTERS[counters])
    assert release.has_failed_for_crash
    assert release.ended_at <= death.at + seconds


def test_a_restart_by_the_liveness_probe_is_final_after_harm_to_users():
    release = _Release(Death(20, 137, silent_seconds=8), can_cut=True)
    assert release.has_failed_for_crash
    assert release.ended_at < 35  # the wait for a probe of stable is unnecessary


def test_a_failed_list_of_pods_only_delays_the_rollback():
    release = _Release(Death(12), unlisted=range(13, 22))
    assert release.has_failed_for_crash
    assert release.ended_at >= 22


@pytest.mark.parametrize("counters", _COUNTERS)
@pytest.mark.parametrize("unlisted", [(), range(1, 15)], ids=["listed at once", "listed late"])
def test_a_program_that_exits_until_its_database_answers_gets_a_second_chance(unlisted, counters):
    release = _Release(Death(2, silent_seconds=60), unlisted=unlisted, **_COUNTERS[counters])
    assert release.end != "rolled back"


_EXCUSED = {
    "stable has restarted before": {"canary": Death(12), "stable": Death(-3600)},
    "stable crashes too": {"canary": Death(12), "stable": Death(13)},
    "a probe ends stable later": {"canary": Death(12, 137), "stable": Death(22, 137)},
    "a probe ends it without known harm": {"canary": Death(12, 143), "gateway": None},
    "an eviction": {"canary": Death(12, is_disrupted=True)},
    "a restart of the node": {"canary": Death(12, 255, "Unknown")},
    "an undo": {"canary": Death(12), "is_way_back": True},
}


@pytest.mark.parametrize("excuse", _EXCUSED)
def test_a_death_with_an_excuse_is_not_final(excuse):
    assert _Release(**_EXCUSED[excuse]).end != "rolled back"
