"""The clocks of Pullback and Flagger differ by two minutes, and a release fails in that time (invariant 23)."""

import datetime

import pytest

from daemon.app.dependencies import SystemClock
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import running


def utc_now():
    return datetime.datetime.now(datetime.UTC)


@pytest.mark.parametrize("offset", [0, 120, -120])
async def test_an_alert_rolls_back_whatever_the_clock_of_the_daemon_says(cluster, setup, tmp_path, monkeypatch, offset):
    monkeypatch.setattr(SystemClock, "now", lambda _: utc_now() + datetime.timedelta(seconds=offset))
    await setup.add_canary(weight=25, began=f"{utc_now() - datetime.timedelta(seconds=30):%Y-%m-%dT%H:%M:%SZ}")

    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))

        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer
        await setup.wait_for_zero()


@pytest.mark.parametrize("offset", [120, -120])
async def test_an_alert_rolls_back_whatever_the_clock_of_flagger_says(cluster, setup, tmp_path, offset):
    began, written = (f"{utc_now() + datetime.timedelta(seconds=offset - age):%Y-%m-%dT%H:%M:%SZ}" for age in (30, 0))
    await setup.add_canary(weight=25, began=began)
    conditions = (await setup.get(CANARIES, "podinfo"))["status"]["conditions"]
    status = {"lastTransitionTime": written, "conditions": [conditions[0] | {"lastUpdateTime": written}]}
    await setup.merge(CANARIES, "podinfo/status", {"status": status}, manager="flagger")

    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))

        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer
        await setup.wait_for_zero()
