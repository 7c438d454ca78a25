"""A Kubernetes client that reads and replaces complete objects, as Flagger does.

The client of the daemon sends patches only. Flagger replaces complete objects, and can therefore overwrite the changes
of other clients.
"""

import json
import ssl as tls
from collections.abc import Mapping
from types import TracebackType
from typing import Self

import aiohttp
import msgspec

from daemon.util.parsing.json_types import MutableJson

MERGE_PATCH = "application/merge-patch+json"


class ApiError(Exception):
    """The API server returned an error. Status 0 means that there was no response."""

    def __init__(self, status: int, reason: str, message: str) -> None:
        super().__init__(message)
        self.status = status
        self.reason = reason

    @property
    def is_not_found(self) -> bool:
        return self.status == 404

    @property
    def is_conflict(self) -> bool:
        return self.status == 409 and self.reason != "AlreadyExists"


class HaltedError(Exception):
    """Ends a tick. The controller sends the message to the event webhooks."""


class ApiClient:
    """Sends JSON requests with one field manager."""

    def __init__(
        self,
        url: str,
        *,
        agent: str,
        timeout: float = 10.0,
        headers: Mapping[str, str] | None = None,
        ssl: tls.SSLContext | bool = True,
    ) -> None:
        self._url = url.rstrip("/")
        self._agent = agent
        self._timeout = aiohttp.ClientTimeout(total=timeout)
        self._headers = {"User-Agent": f"{agent}/sandbox", "Accept": "application/json", **(headers or {})}
        self._ssl = ssl
        self._session: aiohttp.ClientSession | None = None

    async def __aenter__(self) -> Self:
        self._session = aiohttp.ClientSession(headers=self._headers, timeout=self._timeout)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._session is not None:
            await self._session.close()
            self._session = None

    async def get(self, path: str) -> MutableJson:
        return await self._call("GET", path)

    async def find(self, path: str) -> MutableJson | None:
        """Return the object, or None if it does not exist."""
        try:
            return await self.get(path)
        except ApiError as error:
            if error.is_not_found:
                return None
            raise

    async def create(self, path: str, body: MutableJson) -> MutableJson:
        return await self._call("POST", path, body)

    async def replace(self, path: str, body: MutableJson) -> MutableJson:
        """Replace an object. Raises ApiError with ``is_conflict`` if it has changed since ``body`` was read."""
        return await self._call("PUT", path, body)

    async def merge(self, path: str, body: MutableJson) -> MutableJson:
        return await self._call("PATCH", path, body, MERGE_PATCH)

    async def _call(
        self, method: str, path: str, body: MutableJson | None = None, content_type: str = "application/json"
    ) -> MutableJson:
        if self._session is None:
            raise RuntimeError("the client is not open: use `async with`")
        query = {} if method == "GET" else {"fieldManager": self._agent}
        data = None if body is None else json.dumps(body).encode()

        try:
            async with self._session.request(
                method,
                self._url + path,
                params=query,
                data=data,
                ssl=self._ssl,
                headers={} if data is None else {"Content-Type": content_type},
            ) as response:
                raw = await response.read()
                status = response.status
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise ApiError(0, "Unreachable", f"{method} {path}: {type(error).__name__}: {error}") from error
        return _decoded(status, raw)


def _decoded(status: int, raw: bytes) -> MutableJson:
    try:
        answer = msgspec.json.decode(raw)
    except ValueError, msgspec.DecodeError:
        answer = {}
    if not 200 <= status <= 299 or not isinstance(answer, dict):
        details = answer if isinstance(answer, dict) else {}
        message = str(details.get("message") or raw[:300].decode(errors="replace"))
        raise ApiError(status, str(details.get("reason", "")), message)
    return answer


def object_path(group: str, version: str, namespace: str, plural: str, name: str = "") -> str:
    """Return the REST path of an object, or of a collection if ``name`` is empty."""
    root = f"/apis/{group}/{version}" if group else f"/api/{version}"
    return f"{root}/namespaces/{namespace}/{plural}" + (f"/{name}" if name else "")


def deployment_path(namespace: str, name: str = "") -> str:
    return object_path(group="apps", version="v1", namespace=namespace, plural="deployments", name=name)


def resource_version(body: MutableJson) -> str:
    return str(body["metadata"].get("resourceVersion", ""))
