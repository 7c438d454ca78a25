"""Calls a pod from the user's computer, which cannot reach its address."""

import contextlib

import aiohttp
import yarl

from daemon.detection.clients.pod_calls import HEADERS
from daemon.kubernetes.port_forward import PodPort, name_pod
from daemon.kubernetes.transport.connection import ApiConnection
from daemon.model.measurements import MeasuredPod
from daemon.monitoring.access import ANONYMOUS
from daemon.setup.protect.monitoring import Endpoint
from daemon.util import errors
from daemon.util.http import http_responses

_TIMEOUT = aiohttp.ClientTimeout(total=10)
_EVERY_METRIC = ("",)


class PodAccess:
    """Calls pods through the proxy of the API server, else through ``session``, which can forward a port."""

    def __init__(self, api: ApiConnection, session: aiohttp.ClientSession) -> None:
        self._api = api
        self._session = session

    async def read_metrics(self, pod: MeasuredPod, url: str) -> str:
        """Reads all metrics that the pod serves at ``url``. Raises ``ExternalError``."""
        endpoint = Endpoint(url, (), self._api, self._session, access=ANONYMOUS)
        return await endpoint.of_pod(pod.namespace, pod.name, yarl.URL(url)).read_text(_EVERY_METRIC)

    async def read_status(self, pod: MeasuredPod, url: str) -> int:
        """Sends a GET to the pod, and returns the HTTP status. Follows no redirect. Raises ``Unavailable``.

        The API server reports its own failures with the same statuses as a pod, so a failure is tried again by a
        forwarded port.
        """
        target = yarl.URL(url, encoded=True)
        port = PodPort(pod.namespace, pod.name, target.port or 0)
        proxy = f"/api/v1/namespaces/{port.namespace}/pods/{port.pod}:{port.port}/proxy{target.raw_path}"

        proxied = 0
        with contextlib.suppress(aiohttp.ClientError, OSError):
            sending = self._api.send(
                "GET", proxy, target.query, body=None, content_type=None, timeout=_TIMEOUT, allow_redirects=False
            )
            async with await sending as response:
                proxied = response.status
        if 200 <= proxied < 400:
            return proxied

        try:
            forwarded = target.with_host(name_pod(port))
            async with self._session.get(forwarded, headers=HEADERS, allow_redirects=False, timeout=_TIMEOUT) as answer:
                return answer.status
        except (aiohttp.ClientError, OSError) as error:
            before = f"HTTP {proxied}" if proxied else "no answer"
            problem = http_responses.describe(error)
            raise errors.Unavailable(f"{before} through the API server, and by a forwarded port: {problem}") from error
