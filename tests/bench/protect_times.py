"""The time from the first failed request to 0%: after `pullback protect`, and with Flagger alone.

CONTROLLER_ASSETS=~/controllers python -m pytest -s tests/bench/protect_times.py
"""

import asyncio
import statistics

import pytest

from tests.controllers.conftest import assets
from tests.controllers.protected_shop import ISTIO, Application, Shop
from tests.support.servers.external_services import alerting_binaries

__all__ = ["alerting_binaries", "assets"]

RELEASES = 5
ANALYSIS = {
    "stepWeights": list(range(50, 70)),
    "metrics": [{"name": "request-success-rate", "thresholdRange": {"min": 99}, "interval": "1m"}],
}
"""With Flagger's shortest interval of 10 s, and the threshold of 5 failed checks that its tutorials use."""


@pytest.mark.timeout(600)
async def test_time_to_zero(assets, alerting_binaries, tmp_path):
    groups = {
        kind: [Application(f"{kind}{number}", ISTIO, rate=10, analysis=ANALYSIS) for number in range(RELEASES)]
        for kind in ("pullback", "flagger")
    }
    async with Shop([*groups["pullback"], *groups["flagger"]], tmp_path).running(assets, alerting_binaries) as shop:
        await shop.protect("pullback0")
        await asyncio.gather(*(shop.protect(one.name) for one in groups["pullback"][1:]))

        async def release(application):
            application.rate = 100  # the canary gets half of them
            await shop.deploy(application.name, "v2", errors=0.05)
            await shop.until(lambda: application.at_zero, within=300)
            application.rate = 0

        await asyncio.gather(*map(release, shop.applications.values()))
        await shop.until(lambda: all(shop.triggers(one.name) for one in groups["pullback"]))
        assert [shop.triggers(one.name) for one in groups["pullback"]] == [["Detection"]] * RELEASES
    for kind, group in groups.items():
        seconds = sorted(round(one.at_zero - one.first_failure, 1) for one in group)
        print(f"\n{kind}: median {statistics.median(seconds)} s of {seconds}")
