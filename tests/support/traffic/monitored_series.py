"""Several releases of one service under the daemon's own monitor, with a primary that needs time for its update."""

import dataclasses
import math
from typing import NamedTuple

from daemon.model.canary import CanaryPhase
from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease

_POD_START_SECONDS = 30


class Version(NamedTuple):
    """Flagger promotes it without an analysis, as soon as its canary pod is ready."""

    name: str
    deployed_at: float
    fails_at: float = math.inf
    update_seconds: tuple[float, float] = (30, 60)
    """From the promotion until each pod of the primary runs it."""

    @property
    def promoted_at(self):
        return self.deployed_at + _POD_START_SECONDS


class Page(NamedTuple):
    at: float
    text: str


class MonitoredSeries(MonitoredRelease):
    """The first of the ``versions`` runs already. ``pages`` has the first finding about each other one."""

    def __init__(self, *versions, **options):
        self._versions, self.pages = versions, {}
        super().__init__(MonitoredSeries._fail, **{"rate": 10, "quiet_before": 60} | options)

    def _fail(self, request):
        version = self._find_running(pod=int(request.pod == "stable-1"))
        return request.at >= version.fails_at and request.chance < 0.6 and {"status": 500}

    def _find_last(self, read_time):
        first, *others = self._versions
        return next((version for version in reversed(others) if read_time(version) <= self.now), first)

    def _find_running(self, pod):
        return self._find_last(lambda version: version.promoted_at + version.update_seconds[pod])

    @property
    def has_pods(self):
        return self._canary.is_under_analysis

    def stable_workload(self, _):
        promoted = self._find_last(lambda version: version.promoted_at)
        earlier_pods = sum(self._find_running(pod) is not promoted for pod in range(2))
        return samples.workload(name="podinfo-primary", earlier_pods=earlier_pods)

    def _control(self):
        version = self._find_last(lambda version: version.deployed_at)
        if version is self._versions[0]:
            return
        is_promoted = self.now >= version.promoted_at
        self._promoted_at = version.promoted_at if is_promoted else None
        phase = CanaryPhase.SUCCEEDED if is_promoted else CanaryPhase.PROGRESSING
        self._canary = dataclasses.replace(self._canary, revision=version.name, phase=phase)
        if finding := self._monitor.bake.finding(self._canary):
            self.pages.setdefault(version.name, Page(self.now, finding.text))
