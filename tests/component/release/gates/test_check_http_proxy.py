"""The answer of a proxy, or an expired token of Pullback, is no evidence about the canary."""

import functools

import aiohttp
import pytest
from aiohttp import test_utils, web

from tests.support.servers.check_setup import run_failing, run_passing, run_undecided, serving


def answering(status):
    async def answer(_):
        return web.Response(status=status)

    return answer


@pytest.fixture
async def proxy(monkeypatch, request):
    monkeypatch.setattr(aiohttp, "ClientSession", functools.partial(aiohttp.ClientSession, trust_env=True))
    async with test_utils.RawTestServer(answering(request.param)) as server:
        for name in ("http_proxy", "https_proxy"):
            monkeypatch.setenv(name, str(server.make_url("")))
        monkeypatch.setenv("no_proxy", ".unrelated")
        yield server


@pytest.mark.parametrize("proxy", [503], indirect=True)
@pytest.mark.parametrize("domain", ["", ".$namespace", ".$namespace.svc", ".$namespace.svc.cluster.local"])
async def test_the_canary_is_called_without_the_proxy(proxy, domain):
    for status, run in ((200, run_passing), (503, run_failing)):
        async with test_utils.RawTestServer(answering(status)) as canary:
            entry = {"kind": "http", "url": f"http://$canary_service{domain}:8080/"}
            assert str(status) in await run(entry, canary_port=canary.port)


@pytest.mark.parametrize(
    ("proxy", "scheme", "expected"),
    [(503, "http", "may come from the proxy"), (407, "https", "the proxy requires valid credentials (HTTP 407)")],
    indirect=["proxy"],
)
async def test_an_error_of_the_proxy_is_undecided(proxy, scheme, expected):
    async with serving(answering(200)) as url:
        assert expected in await run_undecided(
            {"kind": "http", "url": url.replace("http", scheme), "no_answer": "fail"}
        )


async def test_a_rejected_token_is_undecided(tmp_path):
    (tmp_path / "token").write_text("an-old-token")
    async with serving(answering(401)) as url:
        entry = {"kind": "http", "url": url, "bearer_token_file": str(tmp_path / "token")}
        assert "may have expired" in await run_undecided(entry)
