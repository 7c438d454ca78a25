"""HTTP responses with invalid headers or bodies."""

import asyncio
import datetime
import ssl
from types import SimpleNamespace
from typing import Any, cast

import pytest

from daemon.kubernetes.transport import responses
from daemon.monitoring.prometheus.queries import PrometheusTrafficMetrics
from daemon.util import errors
from daemon.util.http import http_responses
from tests.fuzz.targets import Response
from tests.support.builders import samples

NOW = datetime.datetime(2026, 12, 1, tzinfo=datetime.UTC)


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        ("99999999999", 3600),
        ("Fri, 31 Dec 9999 23:59:59 -2359", 3600),
        ("Mon, 01 Jan 99999999999 00:00:00 GMT", 30),
    ],
)  # fmt: skip
def test_retry_after_is_between_one_second_and_one_hour(header: str, seconds: float) -> None:
    assert http_responses.retry_after({"Retry-After": header}, NOW) == seconds


@pytest.mark.parametrize(("header", "seconds"), [("3", 3), ("1e400", 60), ("nan", 0), ("99999999999", 60), ("soon", 1)])
def test_retry_after_of_the_kubernetes_api_is_at_most_one_minute(header: str, seconds: float) -> None:
    error = responses.error_for_response(429, {"Retry-After": header}, b"[" * 5000, "GET /")
    assert isinstance(error, errors.RateLimited)
    assert error.retry_after == seconds


def test_errors_of_tls_without_aiohttp_are_described() -> None:
    """Their ``errno`` is a code of OpenSSL."""
    assert http_responses.describe(ssl.SSLCertVerificationError(1, "x")) == "its certificate is not trusted"
    assert http_responses.describe(ssl.SSLError(1, "x")) == "the TLS handshake failed"


@pytest.mark.parametrize("body", [b'{"a":' * 5000, b"[" * 900 + b"]" * 900, b"x" * 2**21, b"hunter2"])
def test_an_invalid_response_of_prometheus_causes_an_error_without_its_text(body: bytes) -> None:
    session = cast("Any", SimpleNamespace(request=lambda *_, **__: Response(body)))
    probe = PrometheusTrafficMetrics(session, url="http://somebody:hunter2@prometheus:9090", query="up", timeout=1)
    with pytest.raises(errors.Unreadable, match="http://prometheus:9090") as caught:
        asyncio.run(probe.read_canary_rate(samples.canary()))
    assert "hunter2" not in str(caught.value)
