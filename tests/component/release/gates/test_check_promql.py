"""Checks of kind promql."""

import asyncio
import time
import urllib.parse
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from daemon.sandbox.programs.processes import free_port
from daemon.util import errors
from tests.support.servers.check_setup import run, run_failing, run_passing, run_undecided, serving


class FakePrometheus:
    """A Prometheus that returns configured values."""

    def __init__(self, **numbers: Any) -> None:
        self.numbers = numbers
        self.queries: list[str] = []

    async def answer(self, request: web.Request) -> web.Response:
        query = urllib.parse.parse_qs((await request.read()).decode())["query"][0]
        self.queries.append(query)
        value = self.numbers.get(query.split("{")[0])
        if callable(value):
            answer: web.Response = await value(request)
            return answer
        numbers = [] if value is None else value if isinstance(value, list) else [value]
        result = [{"metric": {"i": str(at)}, "value": [1435781451.781, str(one)]} for at, one in enumerate(numbers)]
        return web.json_response({"status": "success", "data": {"resultType": "vector", "result": result}})


ERROR_RATE = {"kind": "promql", "query": "errors", "max": 0.01}
RATIO = {"kind": "promql", "query": "canary", "stable": "stable", "ratio": {"max": 1.5}}


@pytest.mark.parametrize("age", range(1, 63, 10))
async def test_a_second_burst_is_no_lasting_failure(age: int) -> None:
    """It began ``age`` seconds ago. The errors of the first burst had left the range 40 seconds before that."""

    async def answer(request: web.Request) -> web.Response:
        ago = time.time() - float((await request.post()).get("time", time.time()))
        value = "0" if age < ago <= age + 40 else "0.1"
        return web.json_response({"status": "success", "data": {"resultType": "scalar", "result": [0, value]}})

    async with serving(answer) as url:
        result = await run({"kind": "promql", "query": "rate(errors[1m])", "max": 0.001, "url": url})
    assert (result.state.name, result.window) == ("FAILED", 80)


async def evaluate(run_check: Any, entry: dict[str, Any], **numbers: Any) -> str:
    async with serving(FakePrometheus(**numbers).answer) as url:
        detail: str = await run_check(entry, prometheus_url=url)
        return detail


async def test_limits() -> None:
    assert await evaluate(run_passing, ERROR_RATE, errors=0.0012345) == "0.001234, expected at most 0.01"
    assert await evaluate(run_failing, ERROR_RATE, errors=0.05) == "expected at most 0.01, got 0.05"
    assert (
        await evaluate(run_failing, {"kind": "promql", "query": "up", "min": 2}, up=1) == "expected at least 2, got 1"
    )
    assert (
        await evaluate(run_passing, {"kind": "promql", "query": "up", "min": 1, "max": 3}, up=3) == "3, expected 1 to 3"
    )
    assert await evaluate(run_failing, ERROR_RATE, errors="+Inf") == "expected at most 0.01, got inf"


@pytest.mark.parametrize("value", [None, "NaN"])
async def test_the_configured_result_for_missing_data(value: Any) -> None:
    assert await evaluate(run_undecided, ERROR_RATE, errors=value) == (
        "expected at most 0.01, got no data; if no series means 0, add `or 0 * …` to the query"
    )
    await evaluate(run_passing, {**ERROR_RATE, "no_data": "pass"}, errors=value)
    await evaluate(run_failing, {**ERROR_RATE, "no_data": "fail"}, errors=value)


async def test_the_configured_result_for_too_few_requests() -> None:
    entry = {**ERROR_RATE, "sample": {"query": "seen", "min": 100}}
    expected = "not enough traffic yet: 12 requests, expected at least 100"
    assert await evaluate(run_undecided, entry, seen=12, errors=1) == expected
    assert await evaluate(run_undecided, entry, errors=1) == expected.replace("12", "no")
    assert await evaluate(run_passing, {**entry, "too_few": "pass"}, seen=12, errors=1) == expected
    assert await evaluate(run_failing, {**entry, "too_few": "fail"}, seen=12, errors=0) == expected
    await evaluate(run_failing, entry, seen=100, errors=1)


async def test_the_ratio_to_the_stable_version() -> None:
    assert await evaluate(run_passing, RATIO, canary=0.3, stable=0.25) == (
        "1.2 times stable (canary 0.3, stable 0.25), expected at most 1.5"
    )
    assert await evaluate(run_failing, RATIO, canary=0.5, stable=0.25) == (
        "expected at most 1.5 times stable, got 2 (canary 0.5, stable 0.25)"
    )
    assert await evaluate(run_undecided, RATIO, canary=0.5) == (
        "expected at most 1.5 times stable, got no data of stable (canary 0.5)"
    )
    await evaluate(run_failing, {**RATIO, "max": 0.1}, canary=0.5, stable=0.5)


async def test_a_stable_value_of_zero() -> None:
    assert await evaluate(run_passing, RATIO, canary=0, stable=0) == "canary 0, stable 0: no difference"
    assert await evaluate(run_failing, RATIO, canary=0.01, stable=0) == (
        "expected at most 1.5 times stable, got canary 0.01, stable 0"
    )
    await evaluate(run_passing, {**RATIO, "ratio": {"min": 0.5}}, canary=0.01, stable=0)
    await evaluate(run_passing, {**RATIO, "ratio": {"max": 1.5, "floor": 0.01}}, canary=0.01, stable=0)
    await evaluate(run_failing, {**RATIO, "ratio": {"max": 1.5, "floor": 0.01}}, canary=0.02, stable=0)


@pytest.mark.parametrize("canary", [0.5, "+Inf"])
async def test_a_stable_version_without_data(canary: Any) -> None:
    expected = f"expected at most 1.5 times stable, got inf of stable (canary {float(canary):.4g})"
    assert await evaluate(run_undecided, RATIO, canary=canary, stable="+Inf") == expected
    await evaluate(run_failing, RATIO, canary="+Inf", stable=0.5)


async def test_variables_in_queries_are_replaced() -> None:
    prometheus = FakePrometheus(errors=0)
    entry = {**ERROR_RATE, "query": 'errors{app="$workload",ns="$namespace"}[$window]'}
    async with serving(prometheus.answer) as url:
        await run_passing({**entry, "url": f"{url}/"}, prometheus_url="http://elsewhere.invalid")
    assert prometheus.queries == ['errors{app="podinfo-app",ns="shop"}[90s]']


def respond_with(status: int, text: str, content_type: str = "application/json") -> Any:
    async def answer(_: web.Request) -> web.Response:
        return web.Response(status=status, text=text, content_type=content_type)

    return answer


BAD_QUERY = '{"status":"error","errorType":"bad_data","error":"1:3: parse error: unexpected end of input"}'
TOO_LONG = '{"status":"error","errorType":"timeout","error":"query timed out"}'
MATRIX = '{"status":"success","data":{"resultType":"matrix","result":[]}}'


@pytest.mark.parametrize(
    ("answer", "error", "expected"),
    [
        (respond_with(400, BAD_QUERY), errors.Rejected, "bad_data: 1:3: parse error: unexpected end of input"),
        (respond_with(503, TOO_LONG), errors.Unavailable, "query timed out"),
        (respond_with(502, "<html>", "text/html"), errors.Unavailable, "HTTP 502$"),
        (respond_with(200, "<html>", "text/html"), errors.Unavailable, "not JSON"),
        (respond_with(401, "who?"), errors.Rejected, "credentials were not accepted"),
        (respond_with(200, MATRIX), errors.Rejected, "expected an instant vector or a scalar"),
        (respond_with(200, "[]"), errors.Rejected, "expected an instant vector or a scalar"),
        (respond_with(200, "x" * 2_000_000), errors.Unavailable, "larger than"),
        (lambda _: asyncio.sleep(30), errors.Unavailable, "no answer within 0.3 s"),
    ],
)
async def test_an_unusable_response_is_no_result(answer: Any, error: type[Exception], expected: str) -> None:
    with pytest.raises(error, match=expected.replace("?", r"\?")):
        await evaluate(run, {**ERROR_RATE, "timeout": "300ms"}, errors=answer)


async def test_several_series_are_an_error() -> None:
    with pytest.raises(errors.Rejected, match="expected one number, got 2 series: aggregate them"):
        await evaluate(run, ERROR_RATE, errors=[0, 1])


async def test_an_unavailable_prometheus_is_no_result() -> None:
    with pytest.raises(errors.Unavailable, match="Prometheus at"):
        await run(ERROR_RATE, prometheus_url=f"http://127.0.0.1:{free_port()}")


async def test_a_token_is_sent_but_not_quoted(tmp_path: Path) -> None:
    token = tmp_path / "token"
    token.write_text("a-secret-token", "utf-8")

    async def echo(request: web.Request) -> web.Response:
        return web.Response(status=500, text=request.headers["Authorization"])

    with pytest.raises(errors.Unavailable) as caught:
        await evaluate(run, {**ERROR_RATE, "bearer_token_file": str(token)}, errors=echo)
    assert str(caught.value).endswith("HTTP 500")
