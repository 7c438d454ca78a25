"""A complete rollback with real traffic, Prometheus, Alertmanager and Envoy."""

import asyncio
import time
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from daemon.sandbox.demo import timings
from daemon.sandbox.demo.shop import CANARY, NEW
from daemon.sandbox.demo.stack import LoadProfile, Stack, start_stack
from daemon.sandbox.programs.packages import AlertingBinaries
from tests.e2e import dashboard

pytestmark = pytest.mark.e2e

IN_FLIGHT = 0.25
CLOCKS = ("startedAt", "decidedAt", "zeroedAt", "provedAt", "completedAt")


async def begin_to_fail(stack: Stack, error_share: float = 0.2) -> None:
    """Start a stack, and send traffic without errors until the alert rules have enough data."""
    await asyncio.sleep(stack.load_profile.window + 0.5)
    assert not stack.records(), "rolled back while nothing was wrong"
    await stack.break_canary(error_share)


async def completed(stack: Stack) -> None:
    await stack.until(lambda: stack.status().get("phase") == "Completed", "the record to be Completed")


def epoch(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


async def read_dashboard(stack: Stack) -> tuple[dict[str, Any], dict[str, Any]]:
    """What Pullback's own pages show: the charts of the canary since the alert, and the rollback."""
    record, headers = stack.record(), {"Authorization": f"Bearer {stack.token}"}
    since = {"since": record["spec"]["alert"]["startsAt"]}
    found = []
    for path, query in (("canaries/shop/podinfo/charts", since), (f"rollbacks/shop/{record['metadata']['name']}", {})):
        url = f"{stack.daemon_url}/api/v1/{path}"
        async with stack.session.get(url, headers=headers, params=query) as response:
            found.append(await response.json())
    return found[0], found[1]


async def test_a_failing_canary_receives_no_more_requests_after_seconds(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    folder = tmp_path / "run [1]"  # Prometheus interprets the paths of rule files as patterns.
    folder.mkdir()
    async with start_stack(folder, alerting_binaries, print) as stack, dashboard.opened(stack) as grafana:
        # A canary without pods is a proof too. While its pods stay, only Prometheus can give the proof.
        kept_pods = stack.api.faults.fail(503, verb="patch", resource="deployments", user_agent="flagger", times=None)
        await begin_to_fail(stack)
        await stack.until(lambda: stack.mesh.find_state_without(CANARY), "weight 0 in Envoy")
        await asyncio.sleep(IN_FLIGHT)
        cut = await timings.count_requests(stack)
        await stack.until(lambda: stack.status().get("provedAt"), "the proof")
        stack.api.faults.remove(kept_pods)
        await completed(stack)
        end = await timings.count_requests(stack)
        await asyncio.sleep(2 * stack.load_profile.scrape_seconds)  # wait for the last scrape
        without_data = await grafana.without_data()
        on_the_routes = await grafana.shown("Weight on the routes")
        of_the_traffic = await grafana.shown("Traffic distribution", "B")
        gates, decisions = await grafana.legends("Gate answers"), await grafana.legends("Decisions")
        charts, shown = await read_dashboard(stack)

    (record,) = stack.records()
    status, signal = record["status"], record["spec"]["alert"]
    for line in timings.rows(timings.read_steps(stack)):
        print(*line)

    # Envoy sends requests to the canary before weight 0, none afterwards, and still sends requests to the stable
    # version.
    assert cut.canary > 30
    assert end.canary == cut.canary
    assert end.stable > cut.stable + 100
    in_force = stack.mesh.find_state_without(CANARY)
    assert in_force is not None
    assert stack.load.tally.sent_after(in_force.confirmed_at + IN_FLIGHT, NEW) == 0

    # The times in the record are in order, and the start of the alert is before them.
    assert signal["labels"]["workload"] == "podinfo"
    assert signal["labels"]["version"] == NEW
    clocks = [epoch(signal["startsAt"]), *(epoch(status[clock]) for clock in CLOCKS)]
    assert all(earlier <= later for earlier, later in pairwise(clocks)), clocks
    assert 0 < status["secondsToZero"] < 1
    assert any("Prometheus: the canary's request rate is 0" in line for line in status["proof"])

    first_bad = stack.load.tally.first_error_at(NEW)
    assert first_bad is not None
    assert epoch(status["zeroedAt"]) - first_bad < 10
    assert stack.phase() == "Failed"
    assert stack.weight() == 0

    assert not without_data, "queries of the shipped dashboard, or of the Flagger example"
    assert (on_the_routes[0], on_the_routes[-1]) == (10, 0)
    assert max(of_the_traffic) == pytest.approx(10, abs=6)
    assert of_the_traffic[-1] == 0
    assert charts["problem"] is None
    assert max(filter(None, charts["series"]["errors"]["canary"])) > 0.01
    assert all(charts["series"][name]["stable"] for name in ("requests", "errors", "p50", "p95", "p99"))
    assert epoch(shown["firstFailure"]) <= epoch(shown["lastRequest"] or shown["zeroed"]) + 1
    # These counters exist from the start, so that `increase()` also contains the first event.
    assert gates["200", "rollback"] >= 1
    assert gates["403", "rollback"] >= 1
    assert decisions["alert-fires", "alertmanager", "ROLL_BACK"] >= 1


@pytest.mark.slow
async def test_a_daemon_that_is_killed_several_times_finishes_the_rollback_with_one_record(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    # At weight 0, the alert ends after four scrapes. It must outlast the start of a daemon.
    async with start_stack(tmp_path, alerting_binaries, print, LoadProfile(scrape_seconds=5)) as stack:
        await begin_to_fail(stack, error_share=1.0)
        # The Rollback object is not stored yet, so no webhook got status 200. The daemon loses the alert when it dies.
        stack.api.faults.hang(verb="create", resource="rollbacks")
        await stack.until(lambda: stack.mesh.find_state_without(CANARY), "weight 0 in Envoy")
        assert not stack.records()
        await stack.end_daemon(kill=True)
        stack.api.faults.clear()
        await asyncio.sleep(IN_FLIGHT)
        cut = await timings.count_requests(stack)

        await stack.start_daemon()
        await stack.until(stack.records, "the record: Alertmanager sends again what was not accepted")
        await stack.end_daemon(kill=True)

        await stack.start_daemon()
        began = time.monotonic()
        assert await stack.end_daemon() == 0
        assert time.monotonic() - began < 3, "SIGTERM has to be heeded at once"
        assert stack.status().get("phase") != "Completed"

        await stack.start_daemon()
        await completed(stack)
        assert (await timings.count_requests(stack)).canary == cut.canary
        assert len(stack.records()) == 1
        assert stack.weight() == 0


@pytest.mark.parametrize("share", [1.0, 0.2, 0.05, 0.02, 0.016])
def test_the_load_profile_causes_enough_errors_for_the_alert_rules(share: float) -> None:
    timing = LoadProfile.for_error_share(share)
    assert timing.requests_per_second * 0.1 * share * timing.window >= 6
    assert timing.requests_per_second <= 300
    assert timing.window <= 20
