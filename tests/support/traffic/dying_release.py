"""A release whose pods die once, under the daemon's monitor."""

import math
from typing import NamedTuple

from daemon.detection.clients.pod_client import read_pod
from daemon.util import errors
from daemon.util.parsing.formats import format_time
from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease

_RESTART_SECONDS = 4


class Death(NamedTuple):
    """The pod answers nothing from ``silent_seconds`` before its exit until its restart."""

    at: float
    code: int = 1
    reason: str = "Error"
    silent_seconds: float = 0
    is_disrupted: bool = False


class DyingRelease(MonitoredRelease):
    """``unlisted`` has the seconds in which the API server lists no pods."""

    def __init__(self, canary, stable=None, *, unlisted=(), **options):
        self._deaths, self._unlisted = {"canary": canary, "stable-0": stable}, unlisted
        super().__init__(DyingRelease._answer, **{"can_cut": False, "quiet_before": 10, "longest": 45} | options)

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
        return read_pod({"metadata": {"name": name}, "status": status}, port=0, path="/metrics", scraped=None)

    def reconcile_failed(self, canary, error):
        if not isinstance(error, errors.Unavailable):
            super().reconcile_failed(canary, error)

    @property
    def has_failed_for_crash(self):
        return self.end == "rolled back" and "crashes of containers: 1" in self.verdict.evidence
