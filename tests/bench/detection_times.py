"""How long a failing canary gets requests, with real Envoy: `python -m tests.bench.detection_times --runs 20`.

Each run lets some requests of a healthy canary fail, at random. The time is from the first failed answer to the last
answer of the canary. With `--alerts`, Prometheus, Alertmanager and the shipped rules find the fault instead of the
detection. Prints a line for a Markdown table.
"""

import argparse
import asyncio
import os
import random
import sys
import tempfile
from pathlib import Path

from daemon.sandbox.demo import shop, timings
from daemon.sandbox.demo.shop import CANARY, NAME, NAMESPACE
from daemon.sandbox.demo.stack import CHECKOUT, LoadProfile, Stack, start_stack
from daemon.sandbox.programs.packages import default_cache, find_alerting
from daemon.sandbox.programs.prometheus import SHIPPED_SCRAPE_SECONDS
from tests.bench.results import percentile

_WEIGHT = 20
_WARM_UP_SECONDS = 8.0
_IN_FLIGHT_SECONDS = 0.5
_STEPS = (timings.DECIDED, timings.ZEROED)


async def measure_run(stack: Stack, error_share: float) -> float:
    """Seconds from the first failed answer to the last answer of the canary."""
    scrape = stack.load_profile.scrape_seconds
    # The fault begins at any time between two measurements, or between two scrapes after the rules have enough data.
    alerts = stack.load_profile.window + scrape * random.random() if stack.prometheus else 0.0
    await asyncio.sleep(max(_WARM_UP_SECONDS + random.random(), alerts))
    before = len(stack.records())
    stack.load.tally.responses.clear()
    await stack.break_canary(error_share, random_errors=True)
    await stack.until(lambda: len(stack.records()) > before, "a rollback", within=180.0)
    await stack.until(lambda: stack.weight() == 0, "weight 0")
    await stack.until(lambda: CANARY not in list(stack.mesh.applied.values())[-1].reachable, "weight 0 in Envoy")
    await stack.until(lambda: stack.status().get("zeroedAt"), "the record to say so")
    await asyncio.sleep(_IN_FLIGHT_SECONDS)
    assert stack.record()["spec"]["trigger"] == ("Alert" if stack.prometheus else "Detection")
    first, last = stack.load.tally.first_error_at(shop.NEW), stack.load.tally.last_response_at(shop.NEW)
    assert first is not None
    assert last is not None
    steps = {step.name: step.at - first for step in timings.read_steps(stack) if step.at is not None}
    text = ", ".join(f"{name} {steps[name]:.2f}" for name in _STEPS if name in steps)
    print(f"{last - first:.2f} s ({text}), load {os.getloadavg()[0]:.1f}", file=sys.stderr, flush=True)
    return last - first


async def release_again(stack: Stack, run: int) -> None:
    """A new revision with the same application, which works again."""
    await stack.until(lambda: stack.phase() == "Failed", "Flagger to accept the failure")
    await stack.break_canary(0.0)
    template = shop.template(shop.NEW)
    template["metadata"]["annotations"] = {"run": str(run)}
    unpause = {"metadata": {"annotations": {"pullback.dev/paused": None}}}
    stack.api.patch("canaries", NAME, NAMESPACE, unpause, manager="kubectl")
    stack.api.patch("deployments", NAME, NAMESPACE, {"spec": {"template": template}}, manager="kubectl")
    await stack.until(lambda: stack.weight() >= _WEIGHT, "Flagger to raise the weight", within=120.0)
    pause = {"metadata": {"annotations": {"pullback.dev/paused": "true"}}}
    stack.api.patch("canaries", NAME, NAMESPACE, pause, manager="kubectl")


async def measure_detection(rate: float, error_share: float, runs: int) -> list[float]:
    """``rate``: requests per second of the canary."""
    profile = LoadProfile(rate * 100 / _WEIGHT, detection="act", weight=_WEIGHT)
    took: list[float] = []
    with tempfile.TemporaryDirectory(prefix="pullback-detection-") as folder:
        async with start_stack(Path(folder), None, lambda _: None, profile) as stack:
            for run in range(runs):
                took.append(await measure_run(stack, error_share))
                if run + 1 < runs:
                    await release_again(stack, run)
    return took


async def measure_alerts(rate: float, error_share: float, runs: int) -> list[float]:
    """Every run starts Prometheus anew, so that no earlier alert changes the time."""
    binaries = await find_alerting(default_cache(os.environ, CHECKOUT, Path.home()))
    profile = LoadProfile(rate * 100 / _WEIGHT, float(SHIPPED_SCRAPE_SECONDS), weight=_WEIGHT)
    took: list[float] = []
    for _ in range(runs):
        with tempfile.TemporaryDirectory(prefix="pullback-alerts-") as folder:
            async with start_stack(Path(folder), binaries, lambda _: None, profile) as stack:
                took.append(await measure_run(stack, error_share))
    return took


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.detection_times", description=__doc__)
    parser.add_argument("--rate", type=float, default=50.0, help="requests per second of the canary")
    parser.add_argument("--errors", type=float, default=0.05, help="the fraction that fails")
    parser.add_argument("--runs", type=int, default=20)
    parser.add_argument("--alerts", action="store_true", help="the shipped alert rules instead of the detection")
    given = parser.parse_args()
    measure = measure_alerts if given.alerts else measure_detection
    took = asyncio.run(measure(given.rate, given.errors, given.runs))
    median, high = percentile(took, 0.5), percentile(took, 0.9)
    print(f"| {given.rate:g} requests/s | {given.errors:.0%} | {median:.1f} s | {high:.1f} s | {len(took)} |")


if __name__ == "__main__":
    main()
