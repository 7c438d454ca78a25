"""The clocks of Pullback and Argo Rollouts differ. A Rollout has just entered a pause step, and nothing holds it.

With another start, Argo Rollouts would end that pause early (invariants 1, 20 and 23).
"""

import asyncio
import datetime

import pytest

from daemon.app.dependencies import SystemClock
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster.daemon_runner import running


def utc_now():
    return datetime.datetime.now(datetime.UTC)


@pytest.mark.parametrize(
    ("offset", "argo_offset", "dry_run"),
    [
        (0, 0, False),
        (120, 0, False),
        (-10, 0, False),
        (-120, 0, False),
        (-120, 0, True),
        (0, 20, False),
        (0, 120, True),
    ],
)
async def test_a_pause_that_pullback_has_not_prolonged_keeps_its_start(
    cluster, setup, tmp_path, monkeypatch, offset, argo_offset, dry_run
):
    monkeypatch.setattr(SystemClock, "now", lambda _: utc_now() + datetime.timedelta(seconds=offset))
    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)

    async with running(cluster, tmp_path, rollback={"dry_run": dry_run}):
        await asyncio.sleep(1)
        start = utc_now() + datetime.timedelta(seconds=argo_offset)
        pauses = [{"reason": "CanaryPauseStep", "startTime": f"{start:%Y-%m-%dT%H:%M:%SZ}"}]
        status = {"status": {"pauseConditions": pauses}}
        await setup.merge(argo.ROLLOUTS, f"{argo.NAME}/status", status, manager="rollouts-controller")
        await asyncio.sleep(3)

        assert (await setup.get(argo.ROLLOUTS, argo.NAME))["status"]["pauseConditions"] == pauses
