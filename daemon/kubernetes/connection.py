"""The connection to the Kubernetes API server, the priority of requests on it, and the namespace of this pod.

kubernetes_asyncio provides the configuration (in-cluster, kubeconfig, token refresh) and TLS. Requests use its session
directly, because its typed methods have no default timeout, traverse each body twice, and return None for a patch
with status 201.
"""

import asyncio
import contextlib
import json
import pathlib
import urllib.parse
import urllib.request
from collections.abc import AsyncIterator, Mapping
from typing import Any, Protocol, Self

import aiohttp

from daemon.kubernetes import library
from daemon.model import errors
from daemon.model.resources import FIELD_MANAGER

_MAX_CONNECTIONS = 0
"""No limit: a route write must not wait for a connection that a watch or a slow request occupies."""
_READ_BUFFER_BYTES = 256 * 1024
_SERVICE_ACCOUNT_TOKEN = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount/token")
POD_NAMESPACE_FILE = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")


def read_own_namespace() -> str:
    """The namespace of this pod. Outside of a pod, ``default``."""
    try:
        return POD_NAMESPACE_FILE.read_text(encoding="utf-8").strip()
    except OSError:
        return "default"


class ApiConnection:
    """An authenticated HTTP session with the API server at ``url``."""

    def __init__(self, api: Any, url: str, *, impersonated_user: str = "") -> None:
        self._api = api
        self.url = url
        self._impersonated_user = impersonated_user

    @classmethod
    async def open(cls, *, kubeconfig: pathlib.Path | None, context: str | None) -> Self:
        """Uses the service account in a pod, and otherwise a kubeconfig: the argument, KUBECONFIG or ~/.kube/config.

        Raises ConfigurationError if no configuration can be read.
        """
        configuration = library.Configuration()
        try:
            if kubeconfig is None and context is None and _is_in_pod():
                library.config.load_incluster_config(client_configuration=configuration)
            else:
                await library.config.load_kube_config(
                    config_file=None if kubeconfig is None else str(kubeconfig),
                    context=context,
                    client_configuration=configuration,
                    persist_config=False,
                )
        except (library.config.ConfigException, OSError) as error:
            raise errors.ConfigurationError(f"cannot configure access to a Kubernetes API: {error}") from error
        configuration.connection_pool_maxsize = _MAX_CONNECTIONS
        api = library.ApiClient(configuration)
        _replace_session(api, configuration.host)
        api.user_agent = f"{FIELD_MANAGER}/1"
        return cls(api, configuration.host)

    def impersonate(self, user: str) -> "ApiConnection":
        """The same connection, for requests with the permissions of ``user``. The API server logs both names."""
        return ApiConnection(self._api, self.url, impersonated_user=user)

    async def close(self) -> None:
        await self._api.close()

    async def send(
        self,
        method: str,
        path: str,
        query: Mapping[str, str],
        body: Any,
        content_type: str | None,
        timeout: aiohttp.ClientTimeout,
    ) -> aiohttp.ClientResponse:
        headers = {"Accept": "application/json, */*", "User-Agent": self._api.user_agent}
        if self._impersonated_user:
            headers["Impersonate-User"] = self._impersonated_user
        if body is not None:
            headers["Content-Type"] = content_type or "application/json"
        # Refreshes the token if the configuration supports it.
        await self._api.update_params_for_auth(headers, [], ["BearerToken"])
        rest = self._api.rest_client
        tls_options = {"server_hostname": rest.server_hostname} if rest.server_hostname else {}
        response: aiohttp.ClientResponse = await rest.pool_manager.request(
            method,
            self.url + path,
            params=query or None,
            data=None if body is None else json.dumps(body).encode(),
            headers=headers,
            timeout=timeout,
            proxy=rest.proxy,
            proxy_headers=rest.proxy_headers,
            **tls_options,
        )
        return response


def _replace_session(api: Any, host: str) -> None:
    """Uses a session that reads the proxy variables of the environment only once.

    The session of kubernetes_asyncio reads them in a thread, twice for each request. This takes as long as the request.
    """
    rest = api.rest_client
    original = rest.pool_manager
    rest.pool_manager = aiohttp.ClientSession(connector=original.connector, read_bufsize=_READ_BUFFER_BYTES)
    original.detach()
    url = urllib.parse.urlsplit(host)
    if rest.proxy is None and not urllib.request.proxy_bypass(url.hostname or ""):
        rest.proxy = urllib.request.getproxies().get(url.scheme)


def _is_in_pod() -> bool:
    return _SERVICE_ACCOUNT_TOKEN.exists()


# -- priority for writes of routes and records
#
# If the API server is slow, or many rollbacks happen at the same time, the leader tasks would otherwise delay them.


class Priority(Protocol):
    """Decides when a request may be sent."""

    def slot(self, method: str) -> contextlib.AbstractAsyncContextManager[None]:
        """Waits until the request may be sent. The context lasts until the response is complete."""
        ...


class Urgent:
    """Sends every request immediately, and knows whether writes are in progress."""

    def __init__(self) -> None:
        self._writes = 0
        self._idle = asyncio.Event()
        self._idle.set()

    @contextlib.asynccontextmanager
    async def slot(self, method: str) -> AsyncIterator[None]:
        if method == "GET":
            yield
            return
        self._writes += 1
        self._idle.clear()
        try:
            yield
        finally:
            self._writes -= 1
            if not self._writes:
                self._idle.set()

    async def wait_for_writes(self, max_seconds: float) -> None:
        """Returns when no write is in progress, or after ``max_seconds``."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(max_seconds):
                await self._idle.wait()


class Background:
    """Sends at most ``connections`` requests at the same time, each after the urgent writes.

    A request waits for them at most ``max_wait`` seconds, so that many alerts do not stop the other work.
    """

    def __init__(self, urgent: Urgent, connections: int, max_wait: float) -> None:
        self._urgent = urgent
        self._connections = asyncio.Semaphore(connections)
        self._max_wait = max_wait

    @contextlib.asynccontextmanager
    async def slot(self, method: str) -> AsyncIterator[None]:  # noqa: ARG002 - reads and writes wait alike
        async with self._connections:
            await self._urgent.wait_for_writes(self._max_wait)
            yield
