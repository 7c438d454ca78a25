"""Trouble that is over makes no release a fix.

A release that counts as a fix is judged neither for slowness nor for harm to both versions. Here, stable is well.
"""

import dataclasses

import pytest

from daemon.model.canary import NO_REVISION, AlertPause
from daemon.model.rollback import RollbackPhase, Timeline
from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease

WEEK = 7 * 86400


def locks_a_table(release, request):
    return request.at - release.canary_served_at < 3 and request.chance < 0.3 and {"status": 500}


def takes_three_seconds(release, request):
    return (request.pod == "canary" or release.end == "promoted") and {"seconds": 3.0}


class AfterOldPage(MonitoredRelease):
    """A week ago, a dependency failed for a moment in the bake of the version that is stable now."""

    def records(self, _):
        at, reason = samples.after(-WEEK), "alert-after-promotion: a dependency can be the cause"
        times = {"created_at": at, "timeline": Timeline(started_at=at, decided_at=at)}
        return (samples.record(RollbackPhase.COMPLETED, revision="rev1", reason=reason, **times),)


class AfterEndedAlert(MonitoredRelease):
    """The alert that has rolled back the previous canary ends before this one gets its first request."""

    def _control(self):
        alerts = (AlertPause("a", samples.after(-300), NO_REVISION, "Errors"),) if self.now < -2 else ()
        self._canary = dataclasses.replace(self._canary, alert_pauses=alerts)
        super()._control()


@pytest.mark.parametrize("fault", [locks_a_table, takes_three_seconds])
@pytest.mark.parametrize("kind", [pytest.param(MonitoredRelease, id="control"), AfterOldPage, AfterEndedAlert])
def test_trouble_that_is_over_excuses_no_release(kind, fault):
    release = kind(fault, rate=10, after=180)
    harmed = sum(at < release.ended_at for at in release.harmed)
    assert release.end == "rolled back", f"{release.end} after {harmed} harmed requests; page: {release.page!r}"
