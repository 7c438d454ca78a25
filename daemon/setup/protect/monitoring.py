"""Finds Prometheus and Alertmanager, and calls them from the user's computer."""

import copy
import functools
import ipaddress
import json
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from typing import Any, override

import aiohttp
import yarl

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.port_forward import PodPort, find_pods_at, locate_service_proxy, name_pod, send_through_proxy
from daemon.kubernetes.transport.connection import ApiConnection
from daemon.monitoring.access import ANONYMOUS, Access
from daemon.monitoring.prometheus.api import describe_missing_data
from daemon.monitoring.request_metrics import page_lines
from daemon.monitoring.request_metrics.description import select_cluster
from daemon.monitoring.request_metrics.spellings import Series
from daemon.setup.protect.changes import MissingError
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import json_reader, strict_yaml
from daemon.util.parsing.fields import read_mapping, read_text
from daemon.util.parsing.lenient import at, mapping, sequence

_PROGRAMS = {
    "prometheus": ({"prometheus": {9090}}, {"thanos-query": {9090, 10902}, "vmsingle": {8428, 8429}}),
    "alertmanager": ({"alertmanager": {9093}},),
}
"""For each program, groups of parts of the names of its Services, with their ports. A later group counts only if the
earlier ones find no Service."""
OPENSHIFT_NAMESPACE = "openshift-monitoring"
_OPENSHIFT = {"prometheus": ("thanos-querier", 9091), "alertmanager": ("alertmanager-main", 9094)}
"""The Service and port of each program in OpenShift. Its other Services name ports on which the programs accept only
local connections."""
_NAME_LABELS = ("app.kubernetes.io/name", "app.kubernetes.io/component", "app")
_TIMEOUT = aiohttp.ClientTimeout(total=15)
_MAX_BYTES = 64 * 1024 * 1024
_MAX_VALUES = 5_000_000
"""The most JSON values in an answer: about as many as ``_MAX_BYTES`` of series have."""

type Service = Mapping[str, Any]


def find_url(program: str, services: Sequence[Service], preferred_namespace: str = "") -> str:
    """The address of ``prometheus`` or ``alertmanager`` within the cluster. Raises MissingError."""
    name, secure_port = _OPENSHIFT[program]
    platform = f"{name}.{OPENSHIFT_NAMESPACE}.svc"
    has_platform = platform in map(_host, services)
    services = [one for one in services if not one["metadata"]["namespace"].startswith("openshift-")]
    if has_platform and not any(_find_port(group, one) for group in _PROGRAMS[program] for one in services):
        return f"https://{platform}:{secure_port}"

    groups = ([(one, port) for one in services if (port := _find_port(group, one))] for group in _PROGRAMS[program])
    found = next(filter(None, groups), [])
    # Charts and the operator add a headless Service for the same pods.
    with_address = {one["metadata"]["namespace"] for one, _ in found if not _is_headless(one)}
    found = [
        (one, port) for one, port in found if not (_is_headless(one) and one["metadata"]["namespace"] in with_address)
    ]
    found = [(one, port) for one, port in found if one["metadata"]["namespace"] == preferred_namespace] or found

    urls = [f"http://{one['spec'].get('externalName') or _host(one)}:{port}" for one, port in found]
    if len(urls) != 1:
        seen = (
            f"several Services of {program.title()} ({', '.join(urls)})" if urls else f"no Service of {program.title()}"
        )
        raise MissingError(f"found {seen}; name it with --{program} URL")
    return urls[0]


def _find_port(ports_by_name: Mapping[str, set[int]], service: Service) -> int | None:
    metadata = service["metadata"]
    labels = {**mapping(metadata.get("labels")), **mapping(service["spec"].get("selector"))}
    names = " ".join((metadata["name"], *(labels.get(one, "") for one in _NAME_LABELS)))
    usual = {*ports for name, ports in ports_by_name.items() if name in names}
    ports = sequence(service["spec"].get("ports"))
    return next((one["port"] for one in ports if usual & {one["port"], one.get("targetPort")}), None)


def _is_loopback(url: str) -> bool:
    host = yarl.URL(url).host or ""
    try:
        return ipaddress.ip_address(host).is_loopback or ipaddress.ip_address(host).is_unspecified
    except ValueError:
        return host.rpartition(".")[2] == "localhost"


def _is_headless(service: Service) -> bool:
    return bool(service["spec"].get("clusterIP") == "None")


def _host(service: Service) -> str:
    return f"{service['metadata']['name']}.{service['metadata']['namespace']}.svc"


class Endpoint:
    """The HTTP API of a program, as this computer calls it. ``url`` is the address for the daemon.

    It reaches a Service through the proxy of the API server, else through ``session``, which can forward a port.
    """

    def __init__(
        self,
        url: str,
        services: Sequence[Service],
        api: ApiConnection,
        session: aiohttp.ClientSession,
        access: Access,
    ) -> None:
        self.access = access
        self.cluster_labels: Mapping[str, str] = {}
        self.url = yarl.URL(url)
        self._api = api
        self._session = session
        name, namespace, suffix, *_ = (*(self.url.host or "").split("."), "", "")
        is_service = suffix == "svc" or f"{self.url.host}.svc" in map(_host, services)
        self.namespace = namespace if is_service else ""
        """The namespace of the program's Service. Empty unless the address is a Service."""
        self._proxy = locate_service_proxy(namespace, name, self.url) if is_service else ""
        self._target = self.url
        """The address for this computer."""

    def reached_at(self, url: yarl.URL, proxy: str = "") -> Endpoint:
        """Returns an endpoint of the same program that this computer calls at ``url``, or through ``proxy``."""
        other = copy.copy(self)
        other._target = url  # noqa: SLF001
        other._proxy = proxy  # noqa: SLF001
        return other

    def within(self, cluster_labels: Mapping[str, str]) -> Endpoint:
        """Returns an endpoint of the same program whose queries leave out other clusters."""
        other = copy.copy(self)
        other.cluster_labels = cluster_labels
        return other

    def of_pod(self, namespace: str, name: str, url: yarl.URL) -> Endpoint:
        """Returns an endpoint for the port and path of ``url`` on a pod. The pod gets no credentials."""
        pod = PodPort(namespace, name, url.port or 0)
        other = self.reached_at(
            url.with_host(name_pod(pod)), f"/api/v1/namespaces/{namespace}/pods/{name}:{pod.port}/proxy"
        )
        other.access = ANONYMOUS
        return other

    async def find_replicas(self, client: KubernetesClient) -> list[Endpoint]:
        """Returns an endpoint for each pod of the Service, because replicas of Alertmanager do not share alerts."""
        url = self.url
        pods = await find_pods_at(client, url) if self.namespace and url.scheme == "http" else []
        replicas = [self.of_pod(one.namespace, one.pod, url.with_port(one.port)) for one in pods]
        for one in replicas:
            one.access = self.access
        return replicas if pods[1:] else [self]

    @override
    def __str__(self) -> str:
        return str(self.url.with_user(None))

    async def read_configuration(self, path: str, section: str, field: str) -> Mapping[str, Any]:
        """Reads the YAML configuration in a field of the answer. Empty if the program does not show it, as Thanos does
        not."""
        try:
            answer = await self.call("GET", path)
        except (errors.NotFound, errors.Rejected) as error:
            # VictoriaMetrics answers an unsupported path with 400. So does a Go server that expects TLS.
            is_unsupported = error.status in {400, 403, 405, 501} and "HTTPS server" not in str(error)
            if isinstance(error, errors.Rejected) and not is_unsupported:
                raise
            return {}
        document = strict_yaml.load(read_text(read_mapping(answer, section), field), f"the configuration of {self}")
        return mapping(document)

    async def call(self, method: str, path: str, body: Any = None, **query: str) -> Any:
        """Sends a request, and returns the JSON of the answer. Raises ``ExternalError``."""
        try:
            return json_reader.loads(await self._send(method, path, body, query) or "null", values=_MAX_VALUES)
        except json_reader.MalformedJsonError as error:
            raise errors.Unavailable(f"{method} {self}{path}: cannot read the answer: {error}") from error

    async def query(self, text: str) -> Any:
        """Runs an instant query. It is sent as a form, because a URL has a length limit."""
        text = select_cluster(text, self.cluster_labels)
        return await self.call("POST", "/api/v1/query", yarl.URL.build(query={"query": text}).raw_query_string.encode())

    async def read_series(self, query: str) -> list[Series]:
        """Runs a query, and returns the labels and value of each series. Raises ``ExternalError``, also for a partial
        answer."""
        answer = mapping(await self.query(query))
        if problem := describe_missing_data(answer):
            raise errors.Unavailable(f"{self}: {problem}")
        return [(one["metric"], float(one["value"][1])) for one in sequence(at(answer, "data", "result"))]

    async def read_text(self, names: Collection[str]) -> str:
        """Reads the metrics of a pod that begin with these ``names``. See ``select_totals``. Raises
        ``ExternalError``."""
        keep = functools.partial(_select_metrics, str(self._target.with_user(None)), frozenset(names))
        return (await self._send(method="GET", path="", body=None, query=dict(self._target.query), keep=keep)).decode()

    async def _send(
        self, method: str, path: str, body: Any, query: Mapping[str, str], keep: http_responses.ChunkFilter = aiter
    ) -> bytes:
        path = self._target.path.rstrip("/") + path
        request = f"{method} {self._target.with_user(None).with_path(path)}"
        before = ""
        kind = "application/x-www-form-urlencoded" if isinstance(body, bytes) else "application/json"
        headers = self.access.read_headers(str(self))
        tls = self.access.read_tls(str(self))

        if self._proxy and not headers:
            try:
                proxied = send_through_proxy(
                    self._api, method, path=self._proxy + path, query=query, body=body, content_type=kind
                )
                return _require_success(f"{request} through the API server", *await _read(request, proxied, keep))
            except aiohttp.ClientResponseError as error:
                before = f" (through the API server: HTTP {error.status})"
            except (aiohttp.ClientError, OSError) as error:
                before = f" (through the API server: {http_responses.describe(error)})"
            self._proxy = ""

        try:
            url = self._target.with_path(path)
            data = body if body is None or isinstance(body, bytes) else json.dumps(body)
            sending = self._session.request(
                method,
                url,
                params=query,
                data=data,
                headers={"Content-Type": kind, **headers},
                ssl=tls,
                allow_redirects=not headers,
                timeout=_TIMEOUT,
            )
            status, raw = await _read(request, sending, keep)
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise errors.Unavailable(f"{request}: {http_responses.describe(error)}{before}") from error
        return _require_success(request, status, raw)


async def _read(
    request: str, sending: Awaitable[aiohttp.ClientResponse], keep: http_responses.ChunkFilter
) -> tuple[int, bytes]:
    async with await sending as response:
        raw, has_more = await http_responses.read_body(response, _MAX_BYTES, keep if response.status == 200 else aiter)
    if has_more:
        raise errors.Unreadable(f"{request}: the answer has more than {_MAX_BYTES >> 20} MiB")
    return response.status, raw


async def _select_metrics(source: str, names: frozenset[str], chunks: AsyncIterable[bytes]) -> AsyncIterator[bytes]:
    blocks = page_lines.Blocks(source)
    async for chunk in chunks:
        yield "".join(page_lines.select_totals(block, names) for block in blocks.cut(chunk)).encode()
    yield "".join(page_lines.select_totals(block, names) for block in blocks.cut(b"")).encode()


def _require_success(request: str, status: int, raw: bytes) -> bytes:
    if status != 200:
        kind = errors.NotFound if status == 404 else errors.Rejected
        error = kind(f"{request}: HTTP {status} {raw[:300].decode(errors='replace').strip()}")
        error.status = status
        raise error
    return raw


def find_endpoint(
    program: str, url: str, services: Sequence[Service], build: Callable[[str], Endpoint], preferred_namespace: str = ""
) -> Endpoint:
    """Builds the endpoint of a program at ``url``, or at its Service if ``url`` is empty. Raises ``MissingError``.

    A loopback address, such as that of a port-forward, only serves this computer, so the daemon gets that of the
    Service.
    """
    if not url:
        return build(find_url(program, services, preferred_namespace))
    if not _is_loopback(url):
        return build(url)
    try:
        found = find_url(program, services, preferred_namespace)
    except MissingError as error:
        raise MissingError(f"{error} as the pods of Pullback reach it") from None
    return build(found + yarl.URL(url).path.rstrip("/")).reached_at(yarl.URL(url))
