"""The check `promql` with a real Prometheus that scrapes a canary and a stable version."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml
from aiohttp import web

from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import Children, free_port, wait_until_ready
from daemon.util import errors
from tests.support.builders import release_process
from tests.support.servers.check_setup import build_target, run, run_failing, run_passing, run_undecided, serving
from tests.support.servers.external_services import eventually

pytestmark = pytest.mark.e2e

APPS = {"podinfo-app": 0.10, "podinfo-app-primary": 0.05, "clean": 0.0}
"""The fraction of errors by workload."""
PER_SECOND = 100
CODE = ',code=~"5..$$"'


class Counters:
    """Return counters for every workload in the exposition format."""

    def __init__(self) -> None:
        self._began = asyncio.get_running_loop().time()

    async def answer(self, _: web.Request) -> web.Response:
        total = (asyncio.get_running_loop().time() - self._began) * PER_SECOND
        lines = ["# TYPE requests_total counter"]
        for app, share in APPS.items():
            lines.append(f'requests_total{{workload="{app}",code="200"}} {total * (1 - share)}')
            lines.append(f'requests_total{{workload="{app}",code="500"}} {total * share}')
        for pod in ("podinfo-app-7d4b9c6f5d-x2vkq", "podinfo-app-primary-5f6d8c9b7-abcde"):
            lines.append(f'policy_evaluations_total{{namespace="shop",pod="{pod}",decision="ALLOW"}} {total}')
            lines.append(f'user_sessions_created_total{{namespace="shop",pod="{pod}"}} {total}')
        # Another workload whose name begins with the name of the canary.
        pod = "podinfo-app-worker-7d4b9c6f5d-zzzzz"
        lines.append(f'policy_evaluations_total{{namespace="shop",pod="{pod}",decision="ERROR"}} {total}')
        lines.append(f'user_sessions_failed_total{{namespace="shop",pod="{pod}"}} {total}')
        lines.append(f'audit_events_total{{namespace="shop",pod="{pod}"}} {10 * total}')
        return web.Response(text="\n".join([*lines, ""]))


@pytest.fixture
async def prometheus(
    children: Children, session: aiohttp.ClientSession, alerting_binaries: AlertingBinaries, tmp_path: Path
) -> AsyncIterator[str]:
    async with serving(Counters().answer) as target:
        job = {"job_name": "app", "static_configs": [{"targets": [target.removeprefix("http://")]}]}
        path = tmp_path / "prometheus.yaml"
        scrape = {"scrape_interval": "200ms", "scrape_timeout": "200ms"}
        path.write_text(yaml.safe_dump({"global": scrape, "scrape_configs": [job]}), "utf-8")
        address = f"127.0.0.1:{free_port()}"
        child = await children.start("prometheus", [
            alerting_binaries.prometheus, f"--config.file={path}", f"--storage.tsdb.path={tmp_path / 'data'}",
            f"--web.listen-address={address}",
        ])  # fmt: skip
        await wait_until_ready(child, f"http://{address}/-/ready", session)

        async def counted() -> bool:
            query = {"query": "min(count_over_time(requests_total[10s])) > 5"}
            async with session.get(f"http://{address}/api/v1/query", params=query) as response:
                return bool((await response.json())["data"]["result"])

        await eventually(counted, 20)
        yield f"http://{address}"


def share(workload: str) -> str:
    """A query for the errors of one workload."""
    errors_of, all_of = (f'sum(rate(requests_total{{workload="{workload}"{more}}}[$window]))' for more in (CODE, ""))
    return f"{errors_of} / {all_of}"


def criterion(**more: Any) -> dict[str, Any]:
    return {"kind": "promql", "query": share("$workload"), **more}


async def test_criteria_against_a_real_prometheus(prometheus: str) -> None:
    given: dict[str, Any] = {"prometheus_url": prometheus}
    of = build_target(window=10.0)
    assert (await run_passing(criterion(max=0.2), of, **given)) == "0.1, expected at most 0.2"
    assert (await run_failing(criterion(max=0.01), of, **given)) == "expected at most 0.01, got 0.1"

    ratio = criterion(stable=share("$primary"), ratio={"max": 1.5})
    assert (await run_failing(ratio, of, **given)).startswith(
        "expected at most 1.5 times stable, got 2 (canary 0.1, stable"
    )
    await run_passing({**ratio, "ratio": {"max": 2.5}}, of, **given)
    stable_without_errors = {**ratio, "stable": share("clean")}
    assert "got canary 0.1, stable 0" in await run_failing(stable_without_errors, of, **given)
    await run_passing({**stable_without_errors, "ratio": {"max": 1.5, "floor": 0.2}}, of, **given)

    counted = 'sum(increase(requests_total{workload="$workload"}[$window]))'
    enough = criterion(max=0.2, sample={"query": counted, "min": 1})
    await run_passing(enough, of, **given)
    said = await run_undecided({**enough, "sample": {"query": counted, "min": 1e9}}, of, **given)
    assert said.startswith("not enough traffic yet: ")

    await _what_is_not_there_is_no_data(prometheus)
    await _a_query_that_is_none_is_refused(prometheus)
    await _the_shipped_criteria_are_understood(prometheus)
    await _a_counter_that_never_counted_is_a_zero_to_the_shipped_criteria(prometheus)


# Prometheus needs six seconds for the first scrapes, so one test uses it for all cases.


async def _what_is_not_there_is_no_data(prometheus: str) -> None:
    nobody = build_target(workload="nobody")
    assert "got no data" in await run_undecided(criterion(max=1), nobody, prometheus_url=prometheus)
    assert "got no data" in await run_undecided(
        {"kind": "promql", "query": "vector(0) / vector(0)", "max": 1}, prometheus_url=prometheus
    )
    assert (
        await run_passing({"kind": "promql", "query": "scalar(vector(7))", "min": 7}, prometheus_url=prometheus)
    ) == ("7, expected at least 7")


async def _a_query_that_is_none_is_refused(prometheus: str) -> None:
    for query, told in (
        ("sum(", "bad_data: .* parse error"),
        ("requests_total", "expected one number, got 6 series"),
        ("requests_total[1m]", "expected an instant vector or a scalar"),
        ("'text'", "expected an instant vector or a scalar"),
    ):
        with pytest.raises(errors.Rejected, match=told):
            await run({"kind": "promql", "query": query, "min": 1}, prometheus_url=prometheus)


async def _the_shipped_criteria_are_understood(prometheus: str) -> None:
    """These metrics do not exist. The result is "no data", and not an error."""
    shipped = release_process.load().gates.checks
    criteria = {name: one for name, one in shipped.items() if "query" in one}
    assert len(criteria) == 3
    for name, one in criteria.items():
        detail = await run_undecided(one, build_target(workload="nobody", window=10.0), prometheus_url=prometheus)
        assert "no data" in detail or "not enough traffic" in detail, (name, detail)


async def _a_counter_that_never_counted_is_a_zero_to_the_shipped_criteria(prometheus: str) -> None:
    """The metric of failed sessions does not exist yet, and neither does that of audit events."""
    shipped = release_process.load().gates.checks
    of = build_target(window=10.0)
    assert await run_passing(shipped["policies"], of, prometheus_url=prometheus) == "1, expected at least 0.99"
    assert await run_passing(shipped["sessions"], of, prometheus_url=prometheus) == "1, expected at least 0.95"
    assert await run_failing(shipped["audit"], of, prometheus_url=prometheus) == "expected at least 1, got 0"
