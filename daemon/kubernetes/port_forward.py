"""Reaches Services from outside the cluster, as ``kubectl port-forward`` does, or else through the proxy of the API
server. Their URLs stay as they are."""

import asyncio
import contextlib
import functools
import socket
from collections.abc import AsyncIterator, Mapping
from typing import Any, NamedTuple, override

import aiohttp
import yarl
from aiohttp.abc import AbstractResolver, ResolveResult

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.transport.connection import POD_NAMESPACE_FILE, ApiConnection
from daemon.model.resources import PODS, SERVICES
from daemon.util import errors
from daemon.util.http import trust
from daemon.util.parsing.fields import read_list, read_mapping
from daemon.util.parsing.lenient import at

_PROTOCOL = "v4.channel.k8s.io"
_DATA = b"\0"
"""The data channel. The first byte of a message names its channel, and the first message of a channel has the port."""
_CHUNK_BYTES = 64 * 1024
_LOOPBACK = "127.0.0.1"
_POD_SUFFIX = ".pod.invalid"
_PROXY_TIMEOUT = aiohttp.ClientTimeout(total=15, sock_read=5)
"""The time limits of a request through the API server's proxy. A firewall before the nodes drops packets, as on EKS."""
_PROXY_FAILURES = frozenset({401, 403, 500, 502, 503, 504})
_REFUSED = "HTTP 403; your role needs the verbs get and create on pods/portforward"
"""Explains a refused port forward. kubectl needs only ``create``, because it falls back from a WebSocket to a POST."""
_PLAIN_HEADERS = frozenset({"host", "accept", "accept-encoding", "user-agent", "content-type", "content-length"})


class PodPort(NamedTuple):
    namespace: str
    pod: str
    port: int


def name_pod(pod: PodPort) -> str:
    """Returns a host name for the pod that only ``open_session`` can resolve."""
    return f"{pod.pod}.{pod.namespace}{_POD_SUFFIX}"


async def find_pods(client: KubernetesClient, host: str, port: int) -> list[PodPort]:
    """The running pods behind ``SERVICE.NAMESPACE[.svc...]`` or ``POD.SERVICE.NAMESPACE.svc...``.

    Empty for other hosts, and if the user may not read them.
    """
    if host.endswith(_POD_SUFFIX):
        pod_name, _, place = host.removesuffix(_POD_SUFFIX).rpartition(".")
        return [PodPort(place, pod_name, port)]

    parts = host.split(".")
    names = parts[: parts.index("svc")] if "svc" in parts else parts if len(parts) == 2 else []
    if len(names) not in {2, 3}:
        return []
    *wanted, name, namespace = names

    try:
        spec = read_mapping(await client.get(SERVICES, namespace, name), "spec")
        selector = ",".join(f"{key}={value}" for key, value in read_mapping(spec, "selector").items())
        pods = (await client.list(PODS, namespace, labels=selector))[0] if selector else []
    except errors.ExternalError:
        return []

    target = next((one.get("targetPort") for one in read_list(spec, "ports") if one.get("port") == port), None) or port
    return [
        PodPort(namespace, pod["metadata"]["name"], number)
        for pod in pods
        if wanted in ([], [pod["metadata"]["name"]]) and is_running(pod) and (number := _find_port(pod, target))
    ]


async def find_pods_at(client: KubernetesClient, url: yarl.URL) -> list[PodPort]:
    return await find_pods(client, url.host or "", url.port or 0)


def is_running(pod: Mapping[str, Any]) -> bool:
    """Whether the pod runs, and is not being deleted."""
    return at(pod, "status", "phase") == "Running" and not at(pod, "metadata", "deletionTimestamp")


def _find_port(pod: Mapping[str, Any], target: int | str) -> int:
    if isinstance(target, int):
        return target
    ports = (*read_list(container, "ports") for container in read_list(pod["spec"], "containers"))
    return next((one["containerPort"] for one in ports if one.get("name") == target), 0)


@contextlib.asynccontextmanager
async def open_session(
    client: KubernetesClient, api: ApiConnection, timeout: float | None = None
) -> AsyncIterator[aiohttp.ClientSession]:
    resolver = _Resolver(client, api)
    connector = aiohttp.TCPConnector(resolver=resolver, ssl=trust.system_context())
    limit = aiohttp.ClientTimeout(total=timeout)
    middlewares = () if POD_NAMESPACE_FILE.exists() else (functools.partial(_reach_service, api),)
    try:
        async with aiohttp.ClientSession(
            connector=connector, trust_env=True, timeout=limit, middlewares=middlewares
        ) as session:
            yield session
    finally:
        await resolver.close()


async def _reach_service(
    api: ApiConnection, request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
) -> aiohttp.ClientResponse:
    """Sends a request. If a Service cannot be reached directly, tries the proxy of the API server."""
    url = request.url
    host = request.url.host or ""
    names = f"{host}.".partition(".svc.")[0].rstrip(".").split(".")
    if ".svc." in f"{host}." or host.endswith(_POD_SUFFIX):
        request.proxy = None  # an HTTP_PROXY of the user's company does not know the cluster

    body = await request.body.as_bytes() if request.body else None
    try:
        return await send(request)
    except aiohttp.ClientConnectorDNSError, aiohttp.ServerDisconnectedError:
        # The API server would not pass credentials on.
        if len(names) != 2 or not _PLAIN_HEADERS.issuperset(map(str.lower, request.headers)):
            raise

        path = locate_service_proxy(names[1], names[0], url) + url.raw_path
        with contextlib.suppress(aiohttp.ClientError, OSError):
            service = f"/api/v1/namespaces/{names[1]}/services/{names[0]}"
            async with await api.send(
                method="GET", path=service, query={}, body=None, content_type=None, timeout=_PROXY_TIMEOUT
            ) as found:
                if found.status == 404:
                    found.raise_for_status()  # the host is no Service
            kind = request.headers.get("Content-Type")
            return await send_through_proxy(
                api, request.method, path=path, query=url.query, body=body, content_type=kind
            )
        raise


def locate_service_proxy(namespace: str, name: str, url: yarl.URL) -> str:
    """The path at which the API server passes requests on to the scheme and port of ``url`` at this Service."""
    return f"/api/v1/namespaces/{namespace}/services/{url.scheme}:{name}:{url.port}/proxy"


async def send_through_proxy(
    api: ApiConnection, method: str, path: str, query: Mapping[str, str], body: Any, content_type: str | None
) -> aiohttp.ClientResponse:
    """Sends a request through the proxy of the API server.

    Raises ClientError or OSError, also for a status with which the API server reports its own failure.
    """
    response = await api.send(method, path, query=query, body=body, content_type=content_type, timeout=_PROXY_TIMEOUT)
    if response.status in _PROXY_FAILURES:
        response.raise_for_status()
    return response


class _Resolver(AbstractResolver):
    """Resolves the name of a Service to a local port that leads to one of its pods."""

    def __init__(self, client: KubernetesClient, api: ApiConnection) -> None:
        self._client = client
        self._api = api
        self._system = aiohttp.ThreadedResolver()
        self._servers: dict[PodPort, asyncio.Server] = {}
        self._connections: set[asyncio.Task[None]] = set()

    @override
    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        pods = [] if POD_NAMESPACE_FILE.exists() else await find_pods(self._client, host, port)
        if not pods:
            return await self._system.resolve(host, port, family)
        local = (self._servers.get(pods[0]) or await self._listen(pods[0])).sockets[0].getsockname()[1]
        return [ResolveResult(hostname=host, host=_LOOPBACK, port=local, family=socket.AF_INET, proto=0, flags=0)]

    @override
    async def close(self) -> None:
        for server in self._servers.values():
            server.close()
        for task in self._connections:
            task.cancel()
        await asyncio.gather(*self._connections, return_exceptions=True)

    async def _listen(self, target: PodPort) -> asyncio.Server:
        try:
            await (await self._connect(target)).close()
        except aiohttp.ClientError as error:
            problem = getattr(error, "status", type(error).__name__)
            cause = _REFUSED if problem == 403 else problem
            raise errors.NotForwarded(
                0, f"cannot forward a port to pod {target.namespace}/{target.pod}: {cause}"
            ) from error

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.create_task(self._forward(target, reader, writer))
            self._connections.add(task)
            task.add_done_callback(self._connections.discard)

        server = await asyncio.start_server(accept, _LOOPBACK)
        if self._servers.setdefault(target, server) is not server:
            server.close()
        return self._servers[target]

    async def _connect(self, target: PodPort) -> aiohttp.ClientWebSocketResponse:
        path = f"/api/v1/namespaces/{target.namespace}/pods/{target.pod}/portforward?ports={target.port}"
        return await self._api.open_websocket(path, _PROTOCOL)

    async def _forward(self, target: PodPort, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(aiohttp.ClientError, OSError):
            async with await self._connect(target) as tunnel:
                copies = [asyncio.create_task(one) for one in (_send(reader, tunnel), _receive(tunnel, writer))]
                try:
                    await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
                finally:
                    for task in copies:
                        task.cancel()
                    await asyncio.gather(*copies, return_exceptions=True)


async def _send(reader: asyncio.StreamReader, tunnel: aiohttp.ClientWebSocketResponse) -> None:
    while data := await reader.read(_CHUNK_BYTES):
        await tunnel.send_bytes(_DATA + data)


async def _receive(tunnel: aiohttp.ClientWebSocketResponse, writer: asyncio.StreamWriter) -> None:
    has_port = False
    async for message in tunnel:
        if message.type is aiohttp.WSMsgType.BINARY and message.data[:1] == _DATA:
            writer.write(message.data[1 if has_port else 3 :])
            has_port = True
            await writer.drain()
