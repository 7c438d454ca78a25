"""Checks of kind http."""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yarl
from aiohttp import web

from daemon.app.dependencies import SystemClock
from daemon.model.gate import CheckState
from daemon.release.gates import checks
from daemon.sandbox.programs.processes import free_port
from daemon.util import errors
from tests.support.servers.certificates import certificate
from tests.support.servers.check_setup import (
    SHARED_SERVICE_TARGET,
    TARGET,
    build_target,
    run,
    run_failing,
    run_passing,
    run_undecided,
    serving,
)

__all__ = ["certificate"]

TOKEN = "a-bearer-token"


class FakeCanary:
    """A server that records requests and returns configured responses."""

    def __init__(self) -> None:
        self.requests: list[tuple[str, str, dict[str, str], bytes]] = []
        self.cookies: list[str] = []

    async def answer(self, request: web.Request) -> web.StreamResponse:
        headers = {name.lower(): value for name, value in request.headers.items()}
        self.requests.append((request.method, request.path_qs, headers, await request.read()))
        match request.path:
            case "/slow":
                await asyncio.sleep(float(request.query.get("s", "30")))
                return web.Response(text="late")
            case "/moved":
                return web.Response(status=302, headers={"Location": request.query.get("to", "/ok")})
            case "/round":
                return web.Response(status=302, headers={"Location": "/round"})
            case "/broken":
                return web.Response(status=500, text="panic: password=hunter2\n at line 1")
            case "/huge":
                return await self._huge(request)
            case "/json":
                return web.json_response({"status": "ok", "version": "v2", "checks": [{"name": "db", "up": True}]})
            case "/cookie":
                answer = web.Response()
                answer.set_cookie("sticky", "pod-1")
                return answer
        return web.Response(text="fine: version v2")

    async def _huge(self, request: web.Request) -> web.StreamResponse:
        answer = web.StreamResponse()
        await answer.prepare(request)
        with contextlib.suppress(ConnectionError):
            while True:
                await answer.write(b"x" * 65536)
        return answer


@pytest.fixture
async def canary() -> AsyncIterator[tuple[FakeCanary, str]]:
    one = FakeCanary()
    async with serving(one.answer) as url:
        yield one, url


RunningCanary = tuple[FakeCanary, str]


async def test_an_expected_response_passes(canary: RunningCanary) -> None:
    _, url = canary
    assert (await run_passing({"kind": "http", "url": f"{url}/ok"})).startswith(f"GET {url}/ok: 200 in ")
    await run_passing({"kind": "http", "url": f"{url}/ok", "contains": "version v2", "matches": r"v\d$"})
    await run_passing({"kind": "http", "url": f"{url}/json", "json": {"status": "ok", "checks.0.up": True}})
    await run_passing({"kind": "http", "url": f"{url}/ok", "latency": "5s"})
    await run_passing({"kind": "http", "url": f"{url}/broken", "status": [404, "5xx"]})
    await run_passing({"kind": "http", "url": f"{url}/ok", "method": "HEAD"})


async def test_the_detail_has_the_expected_and_the_actual_value(canary: RunningCanary) -> None:
    _, url = canary
    assert await run_failing({"kind": "http", "url": f"{url}/ok", "status": [201, 404]}) == (
        f"GET {url}/ok: expected 201 or 404, got 200"
    )
    assert "expected 'v3' in the answer, got 200 without it" in await run_failing(
        {"kind": "http", "url": f"{url}/ok", "contains": "v3"}
    )
    assert "to match '^v2'" in await run_failing({"kind": "http", "url": f"{url}/ok", "matches": "^v2"})
    assert 'expected version to be "v3", got another value' in await run_failing(
        {"kind": "http", "url": f"{url}/json", "json": {"version": "v3"}}
    )
    assert "expected 200 within 10 ms, got it after" in await run_failing(
        {"kind": "http", "url": f"{url}/slow?s=0.1", "latency": "10ms"}
    )


async def test_an_error_of_the_canary_fails_without_quoting_it(canary: RunningCanary) -> None:
    _, url = canary
    detail = await run_failing({"kind": "http", "url": f"{url}/broken"})
    assert detail == f"GET {url}/broken: expected 200-299, got 500"


async def test_a_canary_that_does_not_answer_fails(canary: RunningCanary) -> None:
    _, url = canary
    detail = await run_failing({"kind": "http", "url": f"{url}/slow", "timeout": "200ms", "no_answer": "fail"})
    assert detail == f"GET {url}/slow: expected 200-299 within 0.2 s, got no answer"
    unreachable = f"http://127.0.0.1:{free_port()}/"
    detail = await run_failing({"kind": "http", "url": unreachable, "no_answer": "fail"})
    assert detail.startswith(f"GET {unreachable}: expected 200-299, got no answer: ")


async def test_another_host_that_does_not_answer_is_undecided(canary: RunningCanary) -> None:
    _, url = canary
    detail = await run_undecided({"kind": "http", "url": f"{url}/slow", "timeout": "200ms"})
    assert detail == f"cannot decide: GET {url}/slow: expected 200-299 within 0.2 s, got no answer"
    unreachable = f"http://127.0.0.1:{free_port()}/"
    detail = await run_undecided({"kind": "http", "method": "POST", "url": unreachable})
    assert detail.startswith(f"cannot decide: POST {unreachable}: expected 200-299, got no answer: ")
    await run_failing({"kind": "http", "url": f"{url}/broken"})  # any HTTP response proves that the server runs


async def test_the_default_url_is_the_service_of_the_canary(canary: RunningCanary) -> None:
    port = yarl.URL(canary[1]).port
    assert "GET http://podinfo-svc-canary.shop/: 200" in await run_passing({"kind": "http"}, canary_port=port)


async def test_a_service_that_does_not_exist_fails() -> None:
    detail = await run_failing({"kind": "http"}, dns_error=socket.EAI_NONAME)
    assert detail.endswith("expected 200-299, got no answer: its name cannot be resolved")


@pytest.mark.parametrize("options", [{}, {"no_answer": "fail"}])
async def test_a_temporary_dns_failure_is_undecided(options: dict[str, str]) -> None:
    detail = await run_undecided({"kind": "http", **options}, dns_error=socket.EAI_AGAIN)
    assert detail.startswith("cannot decide: GET http://podinfo-svc-canary.shop/: ")


async def test_a_service_of_both_versions_does_not_count_as_the_canary() -> None:
    with pytest.raises(errors.Rejected, match="no Service selects only the canary pods"):
        await run({"kind": "http"}, SHARED_SERVICE_TARGET)
    await run_undecided({"kind": "http", "url": "http://podinfo.shop.invalid/"}, SHARED_SERVICE_TARGET)


async def test_redirects_are_followed_only_if_configured(canary: RunningCanary) -> None:
    _, url = canary
    assert "got 302" in await run_failing({"kind": "http", "url": f"{url}/moved"})
    await run_passing({"kind": "http", "url": f"{url}/moved", "status": 302})
    await run_passing({"kind": "http", "url": f"{url}/moved", "redirects": True})
    redirected = await run_failing({"kind": "http", "url": f"{url}/moved?to=http://localhost:1/x", "redirects": True})
    assert redirected.endswith("expected 200-299, got a redirect to another host, or from https to http")
    assert "more than 5 redirects" in await run_failing({"kind": "http", "url": f"{url}/round", "redirects": True})


async def test_an_endless_response_is_truncated(canary: RunningCanary) -> None:
    _, url = canary
    await run_passing({"kind": "http", "url": f"{url}/huge", "timeout": "5s", "contains": "xxx"})
    assert "expected JSON, got more than 262144 bytes" in await run_failing(
        {"kind": "http", "url": f"{url}/huge", "json": {"a": 1}}
    )


async def test_variables_in_the_request_are_replaced(canary: RunningCanary) -> None:
    one, url = canary
    entry = {
        "kind": "http", "method": "POST", "url": f"{url}/run/$name?ns=$namespace",
        "headers": {"X-Revision": "$revision"}, "body": {"name": "load", "metadata": {"cmd": "hey http://$canary_service/"}},
    }  # fmt: skip
    await run_passing(entry)
    ((method, path, headers, body),) = one.requests
    assert (method, path) == ("POST", "/run/podinfo?ns=shop")
    assert (headers["x-revision"], headers["content-type"]) == ("7b8cb8dc5d", "application/json")
    assert body == b'{"name": "load", "metadata": {"cmd": "hey http://podinfo-svc-canary/"}}'
    await run_passing({"kind": "http", "method": "PUT", "url": url, "body": "weight=$weight"})
    assert one.requests[1][3] == b"weight=5"


async def test_a_token_is_sent_only_to_its_host_and_not_quoted(canary: RunningCanary, tmp_path: Path) -> None:
    one, url = canary
    token = tmp_path / "token"
    token.write_text(TOKEN, "utf-8")

    authorizations: list[str | None] = []

    async def echo(request: web.Request) -> web.Response:
        authorizations.append(request.headers.get("Authorization"))
        return web.Response(status=403, text=f"not for {request.headers.get('Authorization')} or {TOKEN}")

    async with serving(echo) as other:
        entry = {"kind": "http", "bearer_token_file": str(token), "redirects": True}
        detail = await run_failing({**entry, "url": other})
        assert TOKEN not in detail
        await run_failing({**entry, "url": f"{url}/moved?to={other}/x"})
    assert authorizations == [f"Bearer {TOKEN}", None]
    assert one.requests[0][2]["authorization"] == f"Bearer {TOKEN}"


async def test_credentials_and_queries_of_the_url_are_not_quoted(canary: RunningCanary) -> None:
    _, url = canary
    detail = await run_passing({"kind": "http", "url": url.replace("://", "://user:hush@") + "/ok?key=hush"})
    assert "hush" not in detail


async def test_cookies_are_not_kept() -> None:
    one = FakeCanary()
    async with serving(one.answer) as url, aiohttp.ClientSession(cookie_jar=aiohttp.CookieJar(unsafe=True)) as session:
        no_client: Any = None
        dependencies = checks.CheckDependencies(
            session, no_client, SystemClock(), "", None, lambda _: None, known_metrics=None
        )
        check = checks.build({"it": {"kind": "http", "url": f"{url}/cookie"}}, dependencies)["it"]
        for _ in range(2):
            assert (await check.run(TARGET)).state is CheckState.PASSED
    assert all("cookie" not in headers for _, _, headers, _ in one.requests)


async def test_an_invalid_name_prevents_the_request(canary: RunningCanary) -> None:
    one, url = canary
    with pytest.raises(errors.Rejected, match="has an invalid value"):
        await run({"kind": "http", "url": f"{url}/$revision"}, build_target(revision="../../admin"))
    assert one.requests == []


@pytest.fixture
async def https_server(certificate: Path) -> AsyncIterator[tuple[str, Path]]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certificate.with_name("key.pem"))
    application = web.Application()
    application.router.add_get("/", FakeCanary().answer)
    runner = web.AppRunner(application, shutdown_timeout=0.1)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context).start()
    yield f"https://127.0.0.1:{runner.addresses[0][1]}/", certificate
    await runner.cleanup()


async def test_certificates_are_verified_by_default(https_server: tuple[str, Path]) -> None:
    url, certificate = https_server
    assert "certificate" in (await run_failing({"kind": "http", "url": url, "no_answer": "fail"})).lower()
    await run_passing({"kind": "http", "url": url, "ca_file": str(certificate)})
    await run_passing({"kind": "http", "url": url, "verify": False})
