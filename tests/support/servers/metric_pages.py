"""The default pages of programs with many series, written while they are sent.

Each series has counted 9 requests, of which one was slower than every bucket. One series in ten has the status 500.
"""

import asyncio
import contextlib
import itertools
import zlib

from aiohttp import web
from aiohttp.test_utils import RawTestServer

_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10)
_PERCENTILES = tuple(round(0.001 * 1.166**step, 9) for step in range(68))
"""As many as Micrometer has between a millisecond and 30 seconds."""
_CHUNK_BYTES = 256 * 1024


def _list_calls(series):
    calls = itertools.product(range(series // 10 + 1), ("GET", "POST"), (200, 204, 400, 404, 500))
    return itertools.islice(calls, series)


def _histogram(name, series, limits, bucket='{labels},le="{limit}"', value="{}"):
    yield f"# HELP {name} A histogram.\n# TYPE {name} histogram\n"
    counts = [*((limit, 8) for limit in limits), ("+Inf", 9)]
    lines = [f"{name}_bucket{{{bucket.format(labels='@', limit=le)}}} {value.format(count)}\n" for le, count in counts]
    template = "".join(lines) + f"{name}_sum{{@}} 1.5\n{name}_count{{@}} 9\n"
    yield from (template.replace("@", labels) for labels in series)


def ingress_nginx(series):
    """Six histograms come before the counter: 26 KB for each series."""
    labels = [
        'canary="",controller_class="k8s.io/ingress-nginx",controller_namespace="ingress-nginx",'
        f'controller_pod="ingress-nginx-controller-559584768b-g5tnh",host="app{app}.example.com",ingress="app{app}",'
        f'method="{method}",namespace="shop",path="/",service="app{app}",status="{status}"'
        for app, method, status in _list_calls(series)
    ]
    prefix, sizes = "nginx_ingress_controller_", range(10, 101, 10)
    for part in ("connect", "header", "request"):
        yield from _histogram(f"{prefix}{part}_duration_seconds", labels, _SECONDS)
    yield from _histogram(f"{prefix}request_size", labels, sizes)
    yield from (f"{prefix}requests{{{one}}} 9\n" for one in labels)
    yield from _histogram(f"{prefix}response_duration_seconds", labels, _SECONDS)
    yield from _histogram(f"{prefix}response_size", labels, sizes)


def spring(series, **form):
    """With ``percentiles-histogram``: 12 KB for each series."""
    labels = [
        f'application="shop",error="none",exception="none",method="{method}",outcome="SUCCESS",status="{status}",'
        f'uri="/api/v1/items{app}/{{id}}"'
        for app, method, status in _list_calls(series)
    ]
    yield from _histogram("http_server_requests_seconds", labels, _PERCENTILES, **form)
    yield from (f"http_server_requests_seconds_max{{{one}}} 0.2\n" for one in labels)


def spring_with_exemplars(series):
    """Before Micrometer 1.13, labels end with a comma. With tracing, a bucket can have an exemplar."""
    exemplar = '{}.0 # {{span_id="00f067aa0ba902b7",trace_id="4bf92f3577b34da6a3ce929d0e0e4736"}} 0.004 1700000000.1'
    return spring(series, bucket='{labels},le="{limit}",', value=exemplar)


def express(series):
    """prom-client writes the limit of a bucket first."""
    labels = [
        f'status_code="{code}",method="{verb}",path="/items{app}/#val"' for app, verb, code in _list_calls(series)
    ]
    limits = (0.003, 0.03, 0.1, 0.3, 1.5, 10)
    return _histogram("http_request_duration_seconds", labels, limits, bucket='le="{limit}",{labels}')


def caddy(series):
    """Three further histograms have the same labels and begin alike."""
    labels = [
        f'code="{code}",handler="reverse_proxy",host="app{app}.example.com",method="{method}",server="srv0"'
        for app, method, code in _list_calls(series)
    ]
    for name in ("request_duration_seconds", "request_size_bytes", "response_duration_seconds", "response_size_bytes"):
        yield from _histogram(f"caddy_http_{name}", labels, _SECONDS if "seconds" in name else range(256, 2305, 256))


def list_chunks(parts):
    chunk = bytearray()
    for part in parts:
        chunk += part.encode()
        if len(chunk) >= _CHUNK_BYTES:
            yield bytes(chunk)
            chunk.clear()
    yield bytes(chunk)


@contextlib.asynccontextmanager
async def serving(write_page, *, is_compressed=False, delay=0.0):
    """Yields the server. ``write_page`` returns the parts of one page. ``server.sent`` counts their bytes."""

    async def answer(request):
        response = web.StreamResponse(headers={"Content-Encoding": "gzip"} if is_compressed else {})
        compressor = zlib.compressobj(1, wbits=31)
        await asyncio.sleep(delay)
        with contextlib.suppress(ConnectionError):
            await response.prepare(request)
            for chunk in list_chunks(write_page()):
                server.sent += len(chunk)
                await response.write(compressor.compress(chunk) if is_compressed else chunk)
            await response.write_eof(compressor.flush() if is_compressed else b"")
        return response

    server = RawTestServer(answer, host="127.0.0.1")
    server.sent = 0
    async with server:
        yield server
