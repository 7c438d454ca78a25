"""Calls a path of a pod (invariant 34): without credentials, without following a redirect, and without keeping a body.

Each call has its own connection. On an open one, a network policy that drops packets would look like a silent pod.
"""

import asyncio
from collections.abc import Callable

import aiohttp
import yarl

from daemon import __version__
from daemon.detection.clients.status_names import name_status
from daemon.detection.protocols import CallResult
from daemon.model.measurements import EndpointCounters, MeasuredPod, RequestCounters
from daemon.model.probe import Probe
from daemon.monitoring.request_metrics.families import Outcome, find_outcome

HEADERS = {"User-Agent": f"pullback/{__version__}", "Connection": "close"}
_TIMEOUT = aiohttp.ClientTimeout(total=15, sock_connect=1)
"""The time limits of a call. A sidecar of Pullback accepts each connection, and needs 10 seconds to report that it
cannot reach the pod."""
_MAX_PORT = 65_535
_MAX_BODY_BYTES = 1024 * 1024
"""So much of a body is read and dropped, because an application can count a client that leaves earlier as an error."""
_GIVEN_UP = 499
"""The status with which proxies count a request whose client has left."""
_NO_STATUS = 0
"""The status with which proxies count a request whose connection has closed."""


class HttpPodCalls:
    """Implements ``PodCalls``."""

    async def call(self, url: str, note_accepted: Callable[[], None]) -> CallResult:
        try:
            async with (
                _open_session(note_accepted) as session,
                session.get(yarl.URL(url, encoded=True), allow_redirects=False),
            ):
                return CallResult.ANSWERED
        except TimeoutError:
            return CallResult.NO_ANSWER
        except aiohttp.ClientError, OSError:
            return CallResult.REFUSED

    async def probe(self, pod: MeasuredPod, probe: Probe) -> RequestCounters | None:
        if not (url := locate_probe(pod, probe)):
            return None

        now = asyncio.get_running_loop().time
        accepted = asyncio.Event()
        began = now()
        try:
            async with (
                _open_session(accepted.set) as session,
                session.get(yarl.URL(url, encoded=True), allow_redirects=False) as response,
            ):
                await _drop_body(response)
        except TimeoutError:
            return count_answer(probe, _GIVEN_UP, now() - began) if accepted.is_set() else None
        except aiohttp.ClientError, OSError:
            seconds = now() - began
            is_failure = accepted.is_set() and await self._admits_pullback(pod, url)
            return count_answer(probe, _NO_STATUS, seconds) if is_failure else None
        return None if _is_from_proxy(response, pod) else count_answer(probe, response.status, now() - began)

    async def _admits_pullback(self, pod: MeasuredPod, url: str) -> bool:
        """Whether the pod answers its readiness path on the port of ``url``.

        Mutual TLS closes a connection as a failing application does, but then the same port does not answer this path
        either.
        """
        is_same_port = bool(pod.readiness.url) and yarl.URL(pod.readiness.url).port == yarl.URL(url).port
        if pod.has_sidecar or not is_same_port:
            return False
        return await self.call(pod.readiness.url, lambda: None) is CallResult.ANSWERED


def locate_probe(pod: MeasuredPod, probe: Probe) -> str:
    """Returns the URL of a probe at this pod. It is empty if the pod has no such port."""
    port = int(probe.port) if probe.port.isdigit() else dict(pod.ports).get(probe.port, 0)
    if not (pod.address and 0 < port <= _MAX_PORT):
        return ""
    return f"{yarl.URL.build(scheme='http', host=pod.address, port=port).origin()}{probe.target}"


def count_answer(probe: Probe, code: int, seconds: float) -> RequestCounters:
    """Returns the answer to a probe as one request, in the form in which the counters of a pod would have it."""
    labels = {"code": str(code)}
    outcome = find_outcome(labels, ("code",))
    status = name_status(labels, ("code",), outcome, is_grpc=False)
    statuses = ((status, 1.0),) if status is not None else ()
    failed = float(outcome is Outcome.FAILED)
    rejected = float(outcome is Outcome.REJECTED)
    return RequestCounters(
        requests=1.0,
        failed=failed,
        rejected=rejected,
        other_rejected=rejected,
        abandoned=float(code == _GIVEN_UP),
        duration=seconds,
        statuses=statuses,
        endpoints=(EndpointCounters(probe.path, 1.0, failed, statuses=statuses, duration=seconds),),
    )


def _open_session(note_accepted: Callable[[], None]) -> aiohttp.ClientSession:
    async def on_connected(*_: object) -> None:
        note_accepted()

    trace = aiohttp.TraceConfig()
    trace.on_connection_create_end.append(on_connected)
    return aiohttp.ClientSession(headers=HEADERS, timeout=_TIMEOUT, trace_configs=[trace], auto_decompress=False)


async def _drop_body(response: aiohttp.ClientResponse) -> None:
    async for _ in response.content.iter_any():
        if response.content.total_bytes >= _MAX_BODY_BYTES:
            return


def _is_from_proxy(response: aiohttp.ClientResponse, pod: MeasuredPod) -> bool:
    """Whether a sidecar of the pod, or of Pullback, has refused the probe or could not pass it on."""
    headers = response.headers
    is_of_envoy = headers.get("Server", "").endswith("envoy") and "X-Envoy-Upstream-Service-Time" not in headers
    is_denied = pod.has_sidecar and response.status == 403
    return is_denied or (response.status >= 400 and (is_of_envoy or "L5d-Proxy-Error" in headers))
