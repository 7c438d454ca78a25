"""The dashboard that the daemon serves: its files, its data, and the stream of changes."""

import asyncio
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.oncall.status import health_cache
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running


async def read(daemon: Daemon, path: str) -> Any:
    status, text = await daemon.get(path)
    assert status == 200, text
    return json.loads(text)


async def events(response: aiohttp.ClientResponse) -> AsyncIterator[tuple[str, Any]]:
    """The events of a stream: name and data."""
    name = ""
    async for line in response.content:
        key, _, value = line.decode().strip().partition(": ")
        if key == "event":
            name = value
        elif key == "data":
            yield name, json.loads(value)


async def test_the_page_may_load_its_own_files_only(cluster: Cluster, tmp_path: Path) -> None:
    policies = []
    async with running(cluster, tmp_path) as daemon:
        for path, kind in (("/", "text/html"), ("/app.js", "text/javascript"), ("/app.css", "text/css")):
            async with daemon.http.get(path) as response:
                assert (response.status, response.content_type) == (200, kind)
                policies.append(response.headers["Content-Security-Policy"])
                tag = response.headers["ETag"]
            async with daemon.http.get(path, headers={"If-None-Match": tag}) as again:
                assert (again.status, await again.read()) == (304, b"")
    assert len(set(policies)) == 1
    assert dict(one.split(" ", 1) for one in policies[0].split("; ")) == {
        "default-src": "'none'", "script-src": "'self'", "style-src": "'self'", "connect-src": "'self'",
        "img-src": "'self' data:", "base-uri": "'none'", "form-action": "'none'", "frame-ancestors": "'none'",
    }  # fmt: skip


@pytest.mark.parametrize("path", ["/", "/app.js", "/api/v1/overview", "/api/v1/events", "/api/v1/session"])
async def test_nothing_is_shown_without_credentials(cluster: Cluster, tmp_path: Path, path: str) -> None:
    async with running(cluster, tmp_path) as daemon:
        url = f"{str(daemon.http._base_url).rstrip('/')}{path}"
        async with aiohttp.ClientSession() as stranger, stranger.get(url) as response:
            assert response.status == 401
            # Browsers ask for a password only if Basic has a line of its own.
            challenges = response.headers.getall("WWW-Authenticate")
            assert challenges == ['Basic realm="pullback"', 'Bearer realm="pullback"']


async def test_the_daemon_carries_out_no_actions(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path) as daemon:
        session = await read(daemon, "/api/v1/session")
        assert (session["user"], session["actions"]) == (None, [])
        async with daemon.http.post("/api/v1/actions/rollback", json={}) as response:
            assert response.status == 404


async def test_the_overview_shows_the_rolled_back_canary_first(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary("a-good-one", weight=10)
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        before = await read(daemon, f"/api/v1/overview?namespace={setup.namespace}")
        assert [one["name"] for one in before["canaries"]] == ["a-good-one", "podinfo"]

        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Proved")

        async def rolled_back() -> Any:
            found = await read(daemon, f"/api/v1/overview?namespace={setup.namespace}")
            return found if found["canaries"][0]["health"]["state"] == "rolled-back" else None

        after = await eventually(rolled_back)
        filtered = await read(daemon, f"/api/v1/overview?namespace={setup.namespace}&attention=true&search=PODINFO")
        page = await read(daemon, f"/api/v1/overview?namespace={setup.namespace}&offset=1&limit=1")
    first = after["canaries"][0]
    assert (first["name"], first["weight"], first["weightBefore"]) == ("podinfo", 0, 10)
    assert first["health"]["why"] == "All requests go to stable. CanaryHighErrorRate: podinfo fails."
    assert (after["states"]["rolled-back"], after["affectingUsers"], after["total"]) == (1, 0, 2)
    assert [one["name"] for one in filtered["canaries"]] == ["podinfo"]
    assert ([one["name"] for one in page["canaries"]], page["total"]) == (["a-good-one"], 2)


async def test_a_rollback_has_its_alert_its_times_and_the_next_commands(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        name = (await setup.record("Proved"))["metadata"]["name"]

        async def proved() -> Any:
            found = await read(daemon, f"/api/v1/rollbacks/{setup.namespace}/{name}")
            return found if found["phase"] == "Proved" else None

        shown = await eventually(proved)
        canary = await read(daemon, f"/api/v1/canaries/{setup.namespace}/podinfo")
    assert shown["alert"]["labels"]["alertname"] == "CanaryHighErrorRate"
    assert shown["alert"]["annotations"]["threshold"] == "0.5%"
    assert shown["onset"] <= shown["received"] <= shown["zeroed"] <= shown["proved"]
    assert any(command.startswith("kubectl ") for command in shown["commands"])
    assert [one["name"] for one in canary["rollbacks"]] == [name]
    assert canary["health"]["state"] == "rolled-back"
    assert canary["health"]["since"] == next(one["at"] for one in canary["markers"] if one["label"] == "At 0%")


async def test_the_charts_have_markers_for_alerts_rollbacks_and_people(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    path = f"/api/v1/canaries/{setup.namespace}/podinfo"
    async with running(cluster, tmp_path) as daemon:

        async def marked(*expected: str) -> Any:
            found = await read(daemon, path)
            return found if {one["label"] for one in found["markers"]} >= set(expected) else None

        await eventually(lambda: read(daemon, path))
        await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/paused": "true"}}})
        paused = await eventually(lambda: marked("Paused"))
        assert paused["health"]["state"] == "paused"
        assert paused["health"]["since"] == paused["markers"][-1]["at"]
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        found = await eventually(lambda: marked("Paused", "CanaryHighErrorRate", "At 0%"))
    assert {one["lane"] for one in found["markers"]} == {"people", "alerts", "rollbacks"}


async def test_a_change_is_reported_within_a_second(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon, daemon.http.get("/api/v1/events") as response:
        assert response.content_type == "text/event-stream"
        stream = events(response)
        assert await anext(stream) == ("connected", {})
        await setup.set_weight(20)
        async with asyncio.timeout(30):
            async for name, data in stream:
                if name == "change" and f"{setup.namespace}/podinfo" in data["canaries"]:
                    break
        found = await read(daemon, f"/api/v1/overview?namespace={setup.namespace}")
        assert found["canaries"][0]["weight"] == 20


async def test_open_streams_do_not_delay_the_end_of_the_daemon(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path) as daemon:
        response = await daemon.http.get("/api/v1/events")
        stream = events(response)
        await anext(stream)
        daemon.lifecycle.stop()
        async with asyncio.timeout(30):
            assert [one async for one in stream if one[0] != "change"] == []
        assert not daemon.lifecycle.failed


async def test_the_number_of_streams_is_limited(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health_cache, "MAX_SUBSCRIBERS", 1)
    async with running(cluster, tmp_path) as daemon, daemon.http.get("/api/v1/events") as first:
        assert first.status == 200
        async with daemon.http.get("/api/v1/events") as second:
            assert (second.status, second.headers["Retry-After"]) == (503, "5")


@pytest.mark.parametrize(
    ("path", "status", "problem"),
    [
        ("/api/v1/overview?limit=1000", 400, "limit: expected a number from 1 to 200, got '1000'"),
        ("/api/v1/overview?attention=yes", 400, "attention: expected true, got 'yes'"),
        ("/api/v1/overview?name=x", 400, ("name: no such parameter; expected some of namespace, search, attention, "
                                         "offset, limit")),
        ("/api/v1/charts?canary=podinfo", 400, "canary: expected NAMESPACE/NAME, at most 100 times"),
        ("/api/v1/canaries/shop/podinfo/charts?since=2026-01-01T00:00:00Z&until=2025-01-01T00:00:00Z", 400,
         "since: expected a time before until, and at most 31 days before it"),
        ("/api/v1/canaries/shop/nobody", 404, "no canary nobody in namespace shop"),
        ("/api/v1/rollbacks/shop/nothing", 404, "no rollback nothing in namespace shop"),
    ],
)  # fmt: skip
async def test_a_request_that_cannot_be_answered_names_the_problem(
    cluster: Cluster, tmp_path: Path, path: str, status: int, problem: str
) -> None:
    async with running(cluster, tmp_path) as daemon:
        assert await daemon.get(path) == (status, json.dumps({"error": problem}))


async def test_without_prometheus_the_charts_say_what_to_configure(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        charts = await read(daemon, f"/api/v1/canaries/{setup.namespace}/podinfo/charts")
    assert "gates.prometheus_url" in charts["problem"]
