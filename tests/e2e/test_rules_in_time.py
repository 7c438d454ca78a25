"""The time from the first error to weight 0 with the alert rules and routes from config/, at 5% errors."""

import asyncio
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon.sandbox.demo import timings
from daemon.sandbox.demo.shop import CANARY, NEW
from daemon.sandbox.demo.stack import ROUTE, RULES, LoadProfile, Stack, start_stack
from daemon.sandbox.programs.alertmanager import with_receiver
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.prometheus import DURATION, MILLISECONDS, SHIPPED_SCRAPE_SECONDS
from tests.support.cluster.daemon_runner import eventually

pytestmark = [pytest.mark.e2e, pytest.mark.slow]

SHARE = 0.05
AS_INSTALLED = LoadProfile(150.0, float(SHIPPED_SCRAPE_SECONDS))
IN_FLIGHT = 0.25


def spelled(value: Any) -> Any:
    """Convert durations to milliseconds, because Prometheus formats them differently."""
    if isinstance(value, dict):
        return {key: spelled(each) for key, each in value.items()}
    if isinstance(value, list):
        return [spelled(each) for each in value]
    if not isinstance(value, str):
        return value
    return DURATION.sub(lambda found: f"{int(found[1]) * MILLISECONDS[found[2]]}ms", value)


async def after_a_scrape(stack: Stack) -> None:
    """Wait for a scrape. The time until the next scrape is the longest detection delay."""
    assert stack.prometheus is not None
    targets = f"{stack.prometheus.url}/api/v1/targets?state=active"

    async def last() -> str:
        async with stack.session.get(targets) as response:
            (target,) = (await response.json())["data"]["activeTargets"]
        return str(target["lastScrape"])

    before = await last()

    async def scraped() -> bool:
        return await last() != before

    await eventually(scraped, within=2 * stack.load_profile.scrape_seconds + 5, every=0.05)


@pytest.mark.parametrize(
    ("timing", "promised"),
    [
        pytest.param(AS_INSTALLED, 60.0, id="as-installed"),
        pytest.param(LoadProfile.for_error_share(SHARE), 40.0, id="demo"),
    ],
)
async def test_time_from_the_first_error_to_zero(
    timing: LoadProfile, promised: float, alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    async with start_stack(tmp_path, alerting_binaries, print, timing) as stack:
        await asyncio.sleep(timing.window + timing.scrape_seconds)  # until the alert rules have enough data
        assert not stack.records(), "rolled back while nothing was wrong"
        await after_a_scrape(stack)
        await stack.break_canary(SHARE)
        await stack.until(lambda: stack.mesh.find_state_without(CANARY), "weight 0 in Envoy", within=2 * promised)
        await stack.until(lambda: stack.status().get("zeroedAt"), "the record to say so")
        await asyncio.sleep(IN_FLIGHT)
        cut = await timings.count_requests(stack)
        await asyncio.sleep(2)
        assert (await timings.count_requests(stack)).canary == cut.canary
        for line in timings.rows(timings.read_steps(stack)):
            print(*line)
        in_force, zeroed = (
            stack.mesh.find_state_without(CANARY),
            datetime.fromisoformat(stack.status()["zeroedAt"]).timestamp(),
        )
        loaded = [yaml.safe_load((tmp_path / "rules" / path.name).read_text("utf-8")) for path in RULES]
        routed = yaml.safe_load((tmp_path / "alertmanager.yaml").read_text("utf-8"))

    onset = stack.load.tally.first_error_at(NEW)
    assert onset is not None
    assert in_force is not None
    assert zeroed - onset < promised
    assert in_force.confirmed_at - onset < promised
    # Only the address and the token of the configuration files differ.
    shipped = yaml.safe_load(ROUTE.read_text("utf-8"))
    assert routed == with_receiver(shipped, f"{stack.daemon_url}/webhooks/alertmanager", stack.token_file)
    if timing is AS_INSTALLED:
        assert spelled(loaded) == spelled([yaml.safe_load(path.read_text("utf-8")) for path in RULES])
