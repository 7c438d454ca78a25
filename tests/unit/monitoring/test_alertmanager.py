"""Reading firing alerts from the Alertmanager API."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

import aiohttp
import pytest
from aiohttp import test_utils, web

from daemon.model.alert import Alert, AlertGroup
from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from daemon.util import errors


def api_alert(name: str = "A", **changes: Any) -> dict[str, Any]:
    plain = {
        "labels": {"alertname": name}, "annotations": {}, "startsAt": "2026-11-23T07:00:00.000Z",
        "endsAt": "2026-11-23T08:00:00.000Z", "updatedAt": "2026-11-23T07:00:00.000Z", "generatorURL": "",
        "fingerprint": "0000000000000001", "receivers": [{"name": "pullback"}],
        "status": {"inhibitedBy": [], "silencedBy": [], "state": "active"},
    }  # fmt: skip
    return plain | changes


async def poll(*alerts: Any, is_selected: Any = lambda _: True) -> AlertGroup:
    async def answer(_: web.Request) -> web.Response:
        return web.json_response(list(alerts))

    return await poll_server(answer, is_selected=is_selected)


async def poll_server(
    answer: Callable[[web.Request], Awaitable[web.StreamResponse]],
    *,
    is_selected: Any = lambda _: True,
    timeout: float = 5,
) -> AlertGroup:
    application = web.Application()
    application.router.add_get("/api/v2/alerts", answer)
    async with test_utils.TestServer(application) as server, aiohttp.ClientSession() as session:
        return await AlertmanagerAlerts(
            session, urls=[str(server.make_url(""))], receiver="", is_selected=is_selected,
            bearer_token_file=None, username="", password_file=None, timeout=timeout,ca_file=None, headers={},
        ).read_firing_alerts()  # fmt: skip


def names(group: AlertGroup) -> list[str]:
    return [one.name for one in group.alerts if isinstance(one, Alert)]


@pytest.mark.parametrize("field", ["fingerprint", "startsAt", "annotations", "generatorURL"])
@pytest.mark.parametrize("value", [["a"], {"a": 1}, 7, True])
async def test_an_invalid_field_affects_only_its_own_alert(field: str, value: Any) -> None:
    good = api_alert("Good")
    assert "Good" in names(await poll(api_alert("Bad", **{field: value}), good))


async def test_all_alerts_are_returned_newest_first() -> None:
    old = [api_alert("Old", fingerprint=f"{number:016x}") for number in range(6_001)]
    new = api_alert("New", fingerprint="ffffffffffffffff", startsAt="2026-11-23T07:30:00.123Z")
    group = await poll(*old, new, None)
    assert names(group)[0] == "New"
    assert (len(group.alerts), group.truncated) == (6_003, 0)


async def test_alerts_that_are_not_selected_are_left_out() -> None:
    def is_selected(labels: Mapping[str, str]) -> bool:
        return labels["alertname"] == "Good"

    group = await poll(api_alert("Other", fingerprint="0000000000000002"), api_alert("Good"), is_selected=is_selected)
    assert (names(group), group.truncated) == (["Good"], 0)


async def hangs(_: web.Request) -> web.StreamResponse:
    await asyncio.sleep(60)
    raise AssertionError


async def stops_midway(request: web.Request) -> web.StreamResponse:
    response = web.StreamResponse()
    await response.prepare(request)
    await response.write(b'[{"labels": {')
    await asyncio.sleep(60)
    return response


async def returns_html(_: web.Request) -> web.StreamResponse:
    return web.Response(text="<html>please log in</html>", content_type="text/html")


async def redirects(request: web.Request) -> web.StreamResponse:
    raise web.HTTPFound(request.path)


async def never_ends(request: web.Request) -> web.StreamResponse:
    response = web.StreamResponse()
    await response.prepare(request)
    await response.write(b"[")
    entry = b'{"labels": {"alertname": "A"}},' * 10_000
    while True:
        await response.write(entry)


@pytest.mark.parametrize("answer", [hangs, stops_midway, returns_html, redirects, never_ends])
async def test_an_invalid_response_causes_an_external_error_in_time(answer: Any) -> None:
    with pytest.raises(errors.ExternalError):
        await poll_server(answer, timeout=0.3 if answer in {hangs, stops_midway} else 20)


async def test_a_response_above_the_limit_is_not_read() -> None:
    with pytest.raises(errors.Rejected, match=r"more than 16 MiB of alerts: limit alert_polling\.receiver"):
        await poll_server(never_ends, timeout=20)
