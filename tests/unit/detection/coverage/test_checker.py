"""When the requests of a new revision must show."""

import types

import pytest

from daemon.detection.coverage import checker as _checker
from daemon.model.protection import Link
from tests.support.builders.samples import after, canary


class OnlyStable:
    def __init__(self, has_stable=True):
        self._has_stable = has_stable

    async def examine(self, _, *, has_traffic):
        return Link(self._has_stable and not has_traffic, "")


@pytest.mark.parametrize(
    ("reads_pods", "seconds", "has_alerts"),
    [(True, 5, True), (True, 20, False), (False, 20, True), (False, 200, False)],
)
async def test_the_series_of_stable_stand_for_a_release_only_at_its_start(monkeypatch, reads_pods, seconds, has_alerts):
    checker = _checker.ProtectionChecker(
        store=None, snapshots=types.SimpleNamespace(weight=lambda _: 10), leader=None, annotate=None, observer=None,
        examiners=_checker.Examiners(OnlyStable(reads_pods), OnlyStable(), OnlyStable(), None),
        clock=types.SimpleNamespace(now=lambda: after(0)), checks_all=False,
    )  # fmt: skip
    last = _checker._Checks(0)
    for now in (0, seconds):
        monkeypatch.setattr(_checker, "_now", lambda now=now: now)
        found = await checker._collect(canary(), last)
    assert found.alerts.holds is has_alerts
