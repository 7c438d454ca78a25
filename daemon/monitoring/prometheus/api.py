"""The HTTP API of Prometheus, which Thanos, Mimir and VictoriaMetrics also serve."""

import asyncio
import re
from collections.abc import Mapping
from typing import Any

import aiohttp
import yarl

from daemon.monitoring.access import Access
from daemon.monitoring.request_metrics.description import select_cluster
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.http.http_client import HttpResponse
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import sequence
from daemon.util.parsing.text import truncate_line, without_credentials

_MAX_BODY_BYTES = 1024 * 1024
"""The default limit for the size of an answer. A valid instant query returns few series, with one number each."""
_MAX_ERROR_LENGTH = 300
_CURRENT_DATA = {"latency_offset": "1ms", "nocache": "1"}
"""The parameters that make an instant query return the current state.

By default, VictoriaMetrics answers with the state of 30 seconds ago, when a canary may have had no requests or no
errors yet. Its older versions know only ``nocache``. Prometheus ignores both parameters.
"""
_EXTERNAL_LABELS = re.compile(r"^( +)external_labels:\n((?:\1 .*\n)+)", re.MULTILINE)
_HINT_PREFIX = "PromQL info:"
"""Marks the hints about a query that Prometheus 2 puts among the warnings. They do not mean that data is missing."""


class PrometheusApi:
    """The client of one server with the API of Prometheus. Its error messages contain no credentials and no answer of a
    proxy, because they are stored."""

    def __init__(self, session: aiohttp.ClientSession, url: str, access: Access, timeout: float | None = None) -> None:
        """``timeout`` is in seconds. Without it, the caller sets a time limit."""
        self._session = session
        self._url = url.rstrip("/")
        self._access = access
        self._timeout = timeout
        self._instant_parameters = _CURRENT_DATA
        self._is_shared: bool | None = None
        self.name = f"Prometheus at {without_credentials(self._url)}"

    async def read(
        self,
        method: str,
        path: str,
        parameters: Mapping[str, str],
        *,
        max_bytes: int = _MAX_BODY_BYTES,
        allows_partial: bool = False,
    ) -> Any:
        """Sends a request to ``/api/v1/PATH``, and returns the ``data`` of a complete answer.

        Raises Rejected for an invalid query or invalid credentials, and Unavailable for other failures.
        """
        further = self._instant_parameters if path == "query" else {}
        answer = await self.send(method, path, {**parameters, **further}, max_bytes)
        if answer.status == 400 and any(name.encode() in answer.body for name in further):
            self._instant_parameters = {}  # this server rejects parameters that it does not know
            answer = await self.send(method, path, parameters, max_bytes)

        if answer.status in {400, 422}:
            raise errors.Rejected(f"{self.name}: {_read_error(answer)}")
        if answer.status in {401, 403}:
            raise errors.Rejected(f"{self.name}: HTTP {answer.status}: credentials were not accepted")
        if answer.status != 200:
            raise errors.Unavailable(f"{self.name}: {_read_error(answer)}")

        document = answer.json(self.name)
        if not isinstance(document, dict):
            expected = "an instant vector or a scalar" if path == "query" else "an object"
            raise errors.Rejected(f"{self.name}: expected {expected}")
        if allows_partial and "data" in document:
            return document["data"]
        if document.get("status") != "success":
            raise errors.Rejected(f"{self.name}: {_read_error(answer)}")
        if problem := describe_missing_data(document):
            raise errors.Unavailable(f"{self.name}: {problem}")
        return document.get("data")

    async def send(self, method: str, path: str, parameters: Mapping[str, str], max_bytes: int) -> HttpResponse:
        """Sends a request to ``/api/v1/PATH``, and returns the answer with any status. Raises Unavailable without
        one."""
        labels = self._access.cluster_labels
        if labels and "query" in parameters and await self._can_have_other_clusters():
            parameters = {**parameters, "query": select_cluster(parameters["query"], labels)}
        return await self._send(method, path, parameters, max_bytes)

    async def _can_have_other_clusters(self) -> bool:
        """Whether the server can have the series of other clusters. False for the Prometheus that adds the external
        labels: there, labels of these names belong to the pods."""
        if self._is_shared is None:
            answer = await self._send("GET", "status/config", {}, _MAX_BODY_BYTES)
            if answer.status in {429, 502, 503, 504}:
                return True
            # The global section comes first, so the beginning of a large answer is enough.
            lines = answer.body.decode(errors="replace").replace('\\"', "").replace("\\n", "\n")
            section = _EXTERNAL_LABELS.search(lines)
            own = {line.strip() for line in section[2].splitlines()} if section else set()
            self._is_shared = any(f"{name}: {one}" not in own for name, one in self._access.cluster_labels.items())
        return self._is_shared

    async def _send(self, method: str, path: str, parameters: Mapping[str, str], max_bytes: int) -> HttpResponse:
        headers = self._access.read_headers("Prometheus")
        tls = self._access.read_tls("Prometheus")
        base = without_credentials(self._url) if "Authorization" in headers else self._url
        is_get = method == "GET"

        try:
            url = yarl.URL(f"{base}/api/v1/{path}")
            async with (
                asyncio.timeout(self._timeout),
                self._session.request(
                    method,
                    url,
                    params=parameters if is_get else None,
                    data=None if is_get else parameters,
                    headers=headers,
                    ssl=tls,
                    timeout=http_responses.NO_TIMEOUT,
                    # A redirect would remove the body of a POST, and send the configured headers to another host.
                    allow_redirects=is_get and not self._access.headers,
                ) as response,
            ):
                body, is_truncated = await http_responses.read_body(response, max_bytes)
                return HttpResponse(
                    url, response.status, headers=response.headers, body=body, is_complete=not is_truncated
                )
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise errors.Unavailable(f"{self.name}: {http_responses.describe(error)}") from error


def describe_missing_data(document: Mapping[str, Any]) -> str:
    """Says why an answer is partial. Empty for a complete one. If a store fails, VictoriaMetrics sets ``isPartial``,
    and Thanos adds a warning."""
    warnings = [one for one in map(str, sequence(document.get("warnings"))) if _HINT_PREFIX not in one]
    if not warnings and not document.get("isPartial"):
        return ""
    return truncate_line(without_credentials(": ".join(["the answer is partial", *warnings[:1]])), _MAX_ERROR_LENGTH)


def _read_error(answer: HttpResponse) -> str:
    try:
        document = json_reader.loads(answer.body)
        return f"{document['errorType']}: {document['error']}"[:_MAX_ERROR_LENGTH]
    except ValueError, KeyError, TypeError, RecursionError:
        return f"HTTP {answer.status}"
