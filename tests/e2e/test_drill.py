"""Drills during a release, with real Alertmanager, Envoy and daemon."""

import asyncio
import json
import sys
import time
from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon.sandbox.demo import timings
from daemon.sandbox.demo.shop import NAME, NAMESPACE
from daemon.sandbox.demo.stack import CHECKOUT, Stack, start_stack
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.util.parsing import formats
from tests.support.builders.objects import Json

pytestmark = pytest.mark.e2e

START_AND_CLEANUP_SECONDS = 20.0


async def drill(stack: Stack, *more: str, timeout: str = "30s") -> tuple[int, Json]:
    """Run the command in a separate process, as a CronJob does."""
    assert stack.alertmanager is not None
    words = ["drill", "-n", NAMESPACE, "--config", str(stack.configuration), "--alertmanager-url",
             stack.alertmanager.url, "--timeout", timeout, "-o", "json", *more]  # fmt: skip
    began = time.monotonic()
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "daemon", *words, cwd=CHECKOUT, stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )  # fmt: skip
    out, err = await asyncio.wait_for(process.communicate(), timeout=90)
    assert out, err.decode()
    # The command must report a failure within its timeout, plus the time for start and cleanup.
    assert time.monotonic() - began < formats.parse_duration(timeout) + START_AND_CLEANUP_SECONDS
    answer: Json = json.loads(out)
    print(answer["outcome"], answer["failedStep"], {one["event"]: one["sinceAlert"] for one in answer["timeline"]})
    for kind in ("canaries", "deployments", "virtualservices"):
        assert "pullback-drill" not in {one["metadata"]["name"] for one in stack.api.list(kind, NAMESPACE)}
    return process.returncode or 0, answer


async def metric(stack: Stack, outcome: str) -> float:
    async with stack.session.get(f"{stack.daemon_url}/metrics") as response:
        lines = (await response.text()).splitlines()
    name = f'pullback_last_drill_timestamp_seconds{{outcome="{outcome}"}} '
    return next((float(line.removeprefix(name)) for line in lines if line.startswith(name)), 0.0)


async def rewire(stack: Stack, matcher: str) -> None:
    """Change the matcher of the route to Pullback in Alertmanager."""
    assert stack.alertmanager is not None
    path = stack.folder / "alertmanager.yaml"
    config: Any = yaml.safe_load(path.read_text("utf-8"))
    config["route"]["routes"][0]["matchers"] = [matcher]
    path.write_text(yaml.safe_dump(config), "utf-8")
    async with stack.session.post(f"{stack.alertmanager.url}/-/reload") as response:
        assert response.status == 200, await response.text()


@pytest.mark.slow
async def test_drills_do_not_change_a_release_and_report_what_is_broken(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    async with start_stack(tmp_path, alerting_binaries, print) as stack:
        before = await timings.count_requests(stack)
        weight, route = stack.weight(), stack.api.read("virtualservices", NAME, NAMESPACE)

        code, answer = await drill(stack)
        assert (code, answer["problem"], answer["remaining"]) == (0, None, [])
        times = {one["event"]: one["sinceAlert"] for one in answer["timeline"]}
        assert set(times) == {"sent", "received", "decided", "zeroed", "proved", "completed"}
        assert times["zeroed"] < 2
        code, answer = await drill(stack, "--canary", NAME)
        assert (code, answer["problem"], set(times) - {one["event"] for one in answer["timeline"]}) == (
            0, None, {"zeroed", "proved"},
        )  # fmt: skip
        assert await metric(stack, "passed") > 0
        assert await metric(stack, "failed") == 0

        # Remove the permission to write VirtualServices, which is the only one that the daemon needs here.
        stack.api.faults.fail(403, verb="patch", resource="virtualservices", name="pullback-drill", times=None)
        code, answer = await drill(stack)
        assert (code, answer["failedStep"]) == (1, "write")
        assert "`patch virtualservices.networking.istio.io`" in answer["problem"]
        stack.api.faults.clear()

        # Remove the route to Pullback from Alertmanager.
        await rewire(stack, 'alertname=~"Canary.+"')
        code, answer = await drill(stack, timeout="8s")
        assert (code, answer["failedStep"]) == (1, "webhook")
        assert "receivers of the alert: pullback-drill" in answer["problem"]
        await rewire(stack, 'alertname=~"Canary.+|PullbackDrill"')

        assert (await drill(stack))[0] == 0
        await stack.end_daemon()
        code, answer = await drill(stack, timeout="6s")
        assert (code, answer["failedStep"]) == (1, "daemon")
        await stack.start_daemon()
        assert 0 < await metric(stack, "passed") < await metric(stack, "failed")

        # The release has not changed.
        after = await timings.count_requests(stack)
        assert (stack.weight(), stack.phase()) == (weight, "Progressing")
        assert route is not None
        assert stack.api.read("virtualservices", NAME, NAMESPACE) == route
        assert after.canary > before.canary
        assert not [one for one in stack.records() if not one["spec"].get("drill")]
