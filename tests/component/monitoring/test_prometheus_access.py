"""The proof, checks, charts and ``pullback doctor`` call Prometheus in the same way."""

import ssl

import aiohttp
import pytest
from aiohttp import test_utils, web

from daemon.app.rollbacks import build_traffic_metrics
from daemon.model.gate import CheckState
from daemon.model.measurements import ChartRange
from daemon.monitoring.access import ANONYMOUS
from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.prometheus.queries import PrometheusCanaryMetrics
from daemon.monitoring.promql.templates import metric_names
from daemon.release.gates import checks
from daemon.settings import Settings
from daemon.setup.doctor import examination, live_endpoints
from daemon.util import errors
from tests.support.servers.certificates import certificate
from tests.support.servers.check_setup import CANARY, TARGET, run, run_passing, serving

__all__ = ["certificate"]

ZERO = {"status": "success", "data": {"resultType": "vector", "result": [{"value": [1, "0"], "values": [[0, "0"]]}]}}
CHECK = {"kind": "promql", "query": "errors", "max": 0.01}


def answering(document, seen=None):
    async def answer(request):
        if seen is not None:
            seen.append((request.headers.get("Authorization"), request.headers.get("X-Scope-OrgID")))
        return web.json_response(document)

    return answer


async def run_check(entry, settings, session):
    dependencies = checks.CheckDependencies(
        session,
        None,
        None,
        settings.proof.prometheus_url,
        None,
        None,
        prometheus_access=settings.prometheus.access,
        known_metrics=None,
    )
    return (await checks.build({"one": entry}, dependencies)["one"].run(TARGET)).state


@pytest.mark.parametrize(
    ("field", "header"), [("bearer_token_file", "Bearer hush"), ("password_file", "Basic NzpodXNo")]
)
async def test_all_callers_use_the_credentials_the_authority_and_the_headers(field, header, certificate, tmp_path):
    authority, seen, elsewhere = certificate, [], []
    (tmp_path / "secret").write_bytes(b"\xef\xbb\xbfhush\r\n")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(authority, tmp_path / "key.pem")
    server = test_utils.RawTestServer(answering(ZERO, seen))
    await server.start_server(ssl=tls)
    async with server, aiohttp.ClientSession() as session, serving(answering(ZERO, elsewhere)) as other_url:
        url = str(server.make_url("/prometheus"))
        access = {field: tmp_path / "secret", "username": 7, "ca_file": authority, "headers": {"X-Scope-OrgID": 42}}
        settings = Settings(proof={"prometheus_url": url}, prometheus=access)
        assert await build_traffic_metrics(settings, session).read_canary_rate(CANARY) == 0
        assert await run_check(CHECK, settings, session) is CheckState.PASSED
        charts = PrometheusCanaryMetrics(session, url=url, window=60, timeout=30, access=settings.prometheus.access)
        assert await charts.read_query("up", ChartRange(0, 15, 15)) == [0, None]
        live = await live_endpoints.read_documents(settings, session, examination.build_context(settings))
        assert not examination.has_failure(live.findings)
        await run_check({**CHECK, "url": other_url}, settings, session)
        with pytest.raises(errors.Unavailable, match="certificate is not trusted"):
            await PrometheusApi(session, url, access=ANONYMOUS).read("GET", "query", {})
    assert (set(seen), elsewhere) == ({(header, "42")}, [(None, None)])


@pytest.mark.parametrize("sign", [{"isPartial": True}, {"warnings": ["one store did not answer"]}])
async def test_a_partial_answer_proves_nothing_and_passes_no_check(sign):
    async with serving(answering(ZERO | sign)) as url, aiohttp.ClientSession() as session:
        with pytest.raises(errors.Unavailable, match="partial"):
            await run({**CHECK, "no_data": "pass"}, prometheus_url=url)
        settings = Settings(proof={"prometheus_url": url.replace("://", "://ops:madeUpPw1@")})
        with pytest.raises(errors.Unavailable, match=f"^Prometheus at {url}: the answer is partial"):
            await build_traffic_metrics(settings, session).read_canary_rate(CANARY)


async def test_a_hint_does_not_make_an_answer_partial():
    async with serving(answering(ZERO | {"warnings": ["PromQL info: metric might not be a counter"]})) as url:
        assert await run_passing(CHECK, prometheus_url=url)


async def test_queries_ask_for_current_data_unless_the_server_rejects_this():
    seen = []

    async def answer(request):
        seen.append(sorted(request.query))
        is_known = "nocache" not in request.query
        return web.json_response(ZERO) if is_known else web.Response(status=400, text="unknown name nocache")

    async with serving(answer) as url, aiohttp.ClientSession() as session:
        api = PrometheusApi(session, url, access=ANONYMOUS)
        assert [await api.read("GET", "query", {"query": "up"}) for _ in range(2)] == [ZERO["data"]] * 2
    assert seen == [["latency_offset", "nocache", "query"], ["query"], ["query"]]


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ('sum(rate({__name__="a", pod=~"$workload-.{5}"}[$window] offset $window))', ("a",)),
        ('SUM BY (x) (a) > 1e3 and {"http.server.requests"}', ("a", "http.server.requests")),
        ("rate(a) default 0", ()),
    ],
)
def test_metric_names_come_from_the_parser(query, names):
    assert metric_names(query) == names
