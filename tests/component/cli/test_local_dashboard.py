"""`pullback dashboard`: who can open it, and its actions with the rights of its user."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from daemon.server.authentication import LocalAccess
from tests.support.cluster import daemon_runner, dashboard_setup
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.dashboard_setup import ANN, EVE, NAMESPACE, Release

ASKED = {"namespace": NAMESPACE, "name": "podinfo", "reason": "a <b>test</b>"}


@pytest.fixture
async def release(tmp_path: Path) -> AsyncIterator[Release]:
    async with dashboard_setup.release(tmp_path) as found:
        await found.setup.add_canary(weight=10)
        yield found


async def post(http: aiohttp.ClientSession, path: str, **changes: Any) -> tuple[int, Any]:
    async with http.post(f"/api/v1/actions/{path}", json=ASKED | changes) as response:
        return response.status, await response.json()


async def ready(http: aiohttp.ClientSession) -> None:
    """The dashboard knows the canary."""

    async def known() -> bool:
        async with http.get("/api/v1/overview") as response:
            return len((await response.json())["canaries"]) == 1

    await eventually(known)


async def test_the_url_on_the_command_line_of_the_browser_is_valid_once() -> None:
    access = LocalAccess("secret")
    app = web.Application(middlewares=[access.middleware()])

    async def show(_: web.Request) -> web.Response:
        return web.Response(text="opened")

    app.router.add_get("/", show)
    async with TestServer(app, host="127.0.0.1") as server:
        access.port = server.port or 0
        url = access.create_one_time_url()
        statuses = []
        for _ in range(2):
            jar = aiohttp.CookieJar(unsafe=True)  # cookies of an IP address
            async with aiohttp.ClientSession(cookie_jar=jar) as browser, browser.get(url) as answer:
                statuses.append(answer.status)
    assert statuses == [200, 401]


async def test_only_the_browser_that_opened_the_address_has_access(release: Release) -> None:
    async with dashboard_setup.open_dashboard(release, ANN) as http:
        base = str(http._base_url).rstrip("/")
        async with http.get("/api/v1/session") as response:
            session = await response.json()
        assert (session["user"], "rollback" in session["actions"]) == (ANN, True)
        async with aiohttp.ClientSession() as other:
            for path in ("/", "/?token=guessed", "/api/v1/overview"):
                async with other.get(base + path) as response:
                    assert response.status == 401


@pytest.mark.parametrize(
    "headers",
    [
        {"Host": "attacker.example:80"},
        {"Origin": "http://attacker.example"},
        {"Origin": "null"},
        {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site"},
    ],
    ids=str,
)
async def test_other_web_pages_have_no_access(release: Release, headers: dict[str, str]) -> None:
    async with dashboard_setup.open_dashboard(release, ANN) as http:
        async with http.get("/api/v1/overview", headers=headers) as response:
            assert response.status == 403
        if "Sec-Fetch-Site" not in headers:
            async with http.post("/api/v1/actions/pause", json=ASKED, headers=headers) as response:
                assert response.status == 403
    assert "annotations" not in (await release.setup.get(CANARIES, "podinfo"))["metadata"]


async def test_a_form_cannot_send_an_action(release: Release) -> None:
    async with (
        dashboard_setup.open_dashboard(release, ANN) as http,
        http.post("/api/v1/actions/pause", data=ASKED) as response,
    ):
        assert response.status == 403


async def test_a_pause_is_shown_and_then_written_in_the_name_of_the_user(release: Release) -> None:
    async with dashboard_setup.open_dashboard(release, ANN) as http:
        await ready(http)
        status, preview = await post(http, "pause/preview")
        assert status == 200
        assert preview["command"] == "pullback pause podinfo -n shop --reason 'a <b>test</b>'"
        status, result = await post(http, "pause")
        assert (status, result["succeeded"]) == (200, True)
    written = (await release.setup.get(CANARIES, "podinfo"))["metadata"]["annotations"]
    assert preview["changes"] == {"Canary shop/podinfo": {"metadata": {"annotations": written}}}
    assert written["pullback.dev/paused-by"] == ANN


async def test_a_rollback_shows_its_patch_and_sets_the_weight_to_0(release: Release, tmp_path: Path) -> None:
    async with (
        daemon_runner.running(release.cluster, tmp_path),
        dashboard_setup.open_dashboard(release, ANN) as http,
    ):
        await ready(http)

        async def read_weights():
            """The dashboard can know the canary before its routes."""
            _, preview = await post(http, "rollback/preview")
            return preview["weights"]

        assert await eventually(read_weights) == ["VirtualService shop/podinfo http[0]: 10% → 0%"]
        status, result = await post(http, "rollback")
        assert (status, result["succeeded"]) == (200, True), result
    assert await release.setup.weights() == [100, 0]
    assert (await release.setup.record())["spec"]["requestedBy"] == ANN


@pytest.mark.parametrize("action", ["pause", "promote", "approve", "rollback"])
async def test_a_user_without_the_right_is_refused_by_the_api_server(release: Release, action: str) -> None:
    before = (await release.setup.get(CANARIES, "podinfo"))["metadata"]["resourceVersion"]
    async with dashboard_setup.open_dashboard(release, EVE) as http:
        await ready(http)
        status, answer = await post(http, action)
    assert status == 409
    assert EVE in answer["error"]
    assert "cannot" in answer["error"]
    assert (await release.setup.get(CANARIES, "podinfo"))["metadata"]["resourceVersion"] == before
    assert await release.setup.records() == []


async def test_an_action_that_is_not_possible_says_why_before_it_runs(release: Release) -> None:
    async with dashboard_setup.open_dashboard(release, ANN) as http:
        await ready(http)
        status, answer = await post(http, "release/preview")
        assert (status, "no rollback is active" in answer["error"]) == (409, True)
        status, answer = await post(http, "approve/preview", revision="another")
        assert (status, "another" in answer["error"]) == (409, True)
