"""Finds the pods of a canary and of its stable version, and where each of them has metrics of its requests.

A pod with a sidecar of Istio or Linkerd is read there. Others are read as their ``prometheus.io`` annotations say, or
else on the ports of their containers.
"""

import dataclasses
import datetime
import functools
import ipaddress
import itertools
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import yarl

from daemon.detection.clients.scraped_ports import ScrapedPorts
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser, parse_readable
from daemon.kubernetes.transport.responses import Page
from daemon.model.canary import Canary, Workload
from daemon.model.measurements import GatewayPods, MeasuredPod, ReadinessProbe
from daemon.model.resources import PODS
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors
from daemon.util.parsing.formats import is_digits, parse_time
from daemon.util.parsing.lenient import at, sequence, text
from daemon.util.parsing.text import truncate_line

_MAX_PODS = 500
_MAX_REMEMBERED_PODS = 20_000
_MAX_LISTED_BYTES = 8 * 1024 * 1024
_MAX_REMEMBERED_LENGTH = 1500
"""A pod with a longer ``repr`` is not cached. Users decide how large their pods are, and how long the paths of their
probes."""
_MAX_PORT = 65_535
_SIDECAR = "istio-proxy"
_SIDECAR_PORT = 15090
_SIDECAR_PATH = "/stats/prometheus"
_SIDECAR_FILTER = "istio_requests_total($|.*reporter.destination)"
"""Asks an Istio sidecar only for the requests that its pod receives. Envoy returns only metrics whose internal name
matches. The labels follow the name, so this leaves out the requests that the pod sends. In old releases of Istio, the
labels come first."""
_GATEWAY_FILTERS = {
    _SIDECAR_PORT: "istio_requests_total",
    19001: "upstream_rq_([0-9]+|time|total|completed|active|retry|pending_failure_eject)$",
}
"""The filters for the metrics of Istio and Envoy Gateway, by port. Without one, Envoy returns a hundred metrics for
each backend."""
_MAX_REASON_LENGTH = 40
_MAX_PATH_LENGTH = 60
_OWN_USE = re.compile(r"exceed(s the|ed its) [a-z ]{0,30}limit|request (is|of) [1-9]")
"""Matches the kubelet's message about a pod that has used more than its limit or its request."""
_LINKERD = "linkerd-proxy"
_LINKERD_PORT = 4191
_PROBED_PATH = re.compile(r'"path":"([^"]{1,200})"')
_PROBED_ADDRESS = re.compile(r"(?:://[^/\s]*|localhost(?::\w+)?|127\.0\.0\.1(?::\w+)?|:\d+)(/[^\s'\";|&]*)?")
"""Matches an address and its path in the command of a probe. Programs such as curl need no scheme."""
_WITHOUT_REQUEST = frozenset({"cat", "ls", "test", "[", "true", "stat", "grep", "pgrep", "pidof", "find"})
"""The programs that send no request. Any other command of a probe can send one."""
_PROBE_SECONDS = 10
"""The default of ``periodSeconds``."""
_STATUS_DELAY = datetime.timedelta(seconds=3)
"""The kubelet can report a restarted container as unready this much after its start."""
_MAX_CONTAINERS = 50
_Address = ipaddress.IPv4Address | ipaddress.IPv6Address
_PORT = "prometheus.io/port"
_PATH = "prometheus.io/path"
_SCRAPE = "prometheus.io/scrape"
_METRICS_PORT = re.compile("metric|prom|monitor|manage|actuator|admin|telemetry")
_HTTP_PORT = re.compile("(?!.*(https|tls|grpc)).*(http|web|api|app|server).*|")
"""Matches the names of ports that can speak plain HTTP. Other ports, such as ``postgres``, get no HTTP request."""
_MAX_GUESSED_PORTS = 3
_FRAMEWORK_PATHS = ("/actuator/prometheus", "/q/metrics")
"""The paths at which Spring and Quarkus serve their metrics."""


class KubernetesPodClient:
    """Implements ``PodClient``."""

    def __init__(self, client: KubernetesClient, *, port: int, path: str, scraped: ScrapedPorts | None = None) -> None:
        """``port`` replaces the automatic choice of the metrics port, unless it is 0. ``path`` is the metrics path of
        pods without an annotation."""
        self._client = client
        self._scraped = scraped
        self._port = port
        self._path = path
        self._known: dict[int, MeasuredPod] = {}
        """The decoded pods, by the hash of their JSON. Decoding it is most of the work of a list, and few pods
        change."""

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        selector = select_pods(canary, workload, stable=stable)
        if not selector:
            return ()
        pods: list[MeasuredPod] = []
        listed = size = 0
        async for page in self._client.pages(PODS, canary.workload_namespace, labels=selector):
            pods += await self._read_page(page, canary.workload_namespace)
            listed = listed + len(page.raw_objects)
            size = size + sum(map(len, page.raw_objects))
            if listed >= _MAX_PODS or size >= _MAX_LISTED_BYTES:
                break
        return tuple(sorted(pods, key=lambda pod: pod.name))

    async def _read_page(self, page: Page, namespace: str) -> list[MeasuredPod]:
        if len(self._known) >= _MAX_REMEMBERED_PODS:
            self._known.clear()

        by_hash = {hash(bytes(raw)): raw for raw in page.raw_objects}
        pods = [self._known[key] for key in by_hash if key in self._known]
        changed = {key: raw for key, raw in by_hash.items() if key not in self._known}

        keys = iter(changed)
        ports = None
        async for item in dataclasses.replace(page, raw_objects=tuple(changed.values())).objects():
            key = next(keys)
            if (pod := self._read(item.document)) is None:
                continue
            if self._scraped is not None and not pod.endpoints:
                # Prometheus can learn a port at any time, so such a pod is not remembered.
                ports = await self._scraped.find(namespace) if ports is None else ports
                pod = self._read(item.document, ports) or pod
            elif len(repr(pod)) <= _MAX_REMEMBERED_LENGTH:
                self._known[key] = pod
            pods.append(pod)
        return pods

    def _read(
        self, document: Mapping[str, Any], ports: Mapping[str, Sequence[int]] | None = None
    ) -> MeasuredPod | None:
        return next(iter(parse_readable(lambda pod: read_pod(pod, self._port, self._path, ports), [document])), None)


def select_pods(canary: Canary, workload: Workload | None, *, stable: bool) -> str:
    """The label selector of one version. Empty if it is unknown."""
    labels = dict(workload.labels) if workload is not None else {}
    if label := controller_of(canary).traits.revision_label:
        # Both versions are pods of the same Rollout.
        revision = canary.promoted_revision if stable else canary.revision
        labels = {label: revision} if revision else {}
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


async def find_gateways(client: KubernetesClient, gateways: Sequence[GatewayPods]) -> tuple[MeasuredPod, ...]:
    """The running pods of all gateways, in turns, so that the first few include each gateway.

    Only pods in their namespaces count: others can have the same labels. A namespace that Pullback may not read is an
    error only if no other has a gateway.
    """
    found: list[list[MeasuredPod]] = []
    refusal = None
    for gateway in gateways:
        selector = ",".join(f"{key}={value}" for key, value in sorted(gateway.labels.items()))
        try:
            pods, _ = await client.list(PODS, gateway.namespace, labels=selector, limit=_MAX_PODS)
        except errors.Rejected as error:
            refusal = error
            continue
        read = parse_readable(functools.partial(_read_gateway, gateway=gateway), pods)
        found.append(sorted(filter(None, read), key=lambda pod: pod.name))

    if refusal is not None and not any(found):
        raise refusal
    merged = _merge_entries([*of_gateway for of_gateway in found])
    names = dict.fromkeys(pod.name for turn in itertools.zip_longest(*found) for pod in turn if pod is not None)
    return tuple(merged[name] for name in names)


def _merge_entries(pods: Sequence[MeasuredPod]) -> dict[str, MeasuredPod]:
    """Returns each gateway pod once, by name. A pod that several entries select has the endpoint of the first, and
    serves the namespaces of all."""
    merged: dict[str, MeasuredPod] = {}
    for pod in pods:
        first = merged.get(pod.name, pod)
        serves = tuple(sorted({*first.serves, *pod.serves})) if first.serves and pod.serves else ()
        merged[pod.name] = dataclasses.replace(first, serves=serves)
    return merged


@object_parser("Pod")
def _read_gateway(document: Mapping[str, Any], gateway: GatewayPods) -> MeasuredPod | None:
    """Reads a gateway pod from its JSON. The administrator has chosen the port, so the pod can have the address of its
    node."""
    address = _find_address(document)
    stats_filter = _GATEWAY_FILTERS.get(gateway.port, "") if gateway.path == _SIDECAR_PATH else ""
    url = _url(address, gateway.port, gateway.path, stats_filter) if address is not None else ""
    name = text(at(document, "metadata", "name"))
    return MeasuredPod(f"{gateway.namespace}/{name}", (url,), gateway.namespace, serves=gateway.serves) if url else None


class _Pages(NamedTuple):
    """The URLs at which a pod serves its metrics. ``guesses`` are tried if nothing names the application's page."""

    sidecar: str = ""
    linkerd_port: int = 0
    application: str = ""
    guesses: tuple[str, ...] = ()


def _find_sidecar_page(address: _Address, containers: Sequence[Mapping[str, Any]]) -> _Pages:
    names = [container.get("name") for container in containers]
    if _SIDECAR in names:
        return _Pages(sidecar=_url(address, _SIDECAR_PORT, _SIDECAR_PATH, _SIDECAR_FILTER))
    if _LINKERD in names:
        port = _find_linkerd_port(containers[names.index(_LINKERD)])
        return _Pages(sidecar=_url(address, port, "/metrics"), linkerd_port=port)
    return _Pages()


def _add_application_page(
    pages: _Pages,
    address: _Address,
    containers: Sequence[Mapping[str, Any]],
    annotations: Mapping[str, Any],
    *,
    path: str,
    scraped_ports: Sequence[int],
) -> _Pages:
    """Adds the application's own page, as the ``prometheus.io`` annotations name it. Without them and without a
    sidecar, it guesses the page."""
    if annotations.get(_SCRAPE) == "false":
        return pages

    annotated_port = str(annotations.get(_PORT) or "")
    if is_digits(annotated_port):
        return pages._replace(application=_url(address, int(annotated_port), str(annotations.get(_PATH) or path)))
    if pages.sidecar:
        return pages

    paths = (str(annotations[_PATH]),) if annotations.get(_PATH) else (path, *_FRAMEWORK_PATHS)
    urls = (_url(address, port, tried) for port in _guess_ports(containers, scraped_ports) for tried in paths)
    return pages._replace(guesses=tuple(filter(None, urls)))


@object_parser("Pod")
def read_pod(
    document: Mapping[str, Any],
    port: int,
    path: str,
    scraped: Mapping[str, Sequence[int]] | None,
) -> MeasuredPod | None:
    """Reads a pod from its JSON.

    Returns None if the pod has the address of its node, or does not run and was not evicted for its use. A user who can
    annotate a pod chooses its port, and this must not be a port of the node. ``scraped`` are the ports that Prometheus
    scrapes, by pod.
    """
    metadata, spec, status = (document.get(part) or {} for part in ("metadata", "spec", "status"))
    name, namespace = (str(metadata.get(field) or "") for field in ("name", "namespace"))
    if status.get("reason") == "Evicted" and _OWN_USE.search(str(status.get("message"))):
        return MeasuredPod(name, (), namespace, is_ready=False, is_evicted=True, last_exit="Evicted")
    address = _find_address(document)
    if address is None or spec.get("hostNetwork"):
        return None

    containers = [*(spec.get("containers") or ()), *(spec.get("initContainers") or ())][:_MAX_CONTAINERS]
    if port:
        pages = _Pages(application=_url(address, port, path))
    else:
        scraped_ports = (scraped or {}).get(str(metadata.get("name")), ())
        pages = _find_sidecar_page(address, containers)
        annotations = metadata.get("annotations") or {}
        pages = _add_application_page(pages, address, containers, annotations, path=path, scraped_ports=scraped_ports)

    states = _lasting_containers(spec, status)
    conditions = status.get("conditions") or ()
    down = sum(map(_is_down, states))
    paths, periods = _read_probes(containers)
    last_exit, last_exit_at, last_exit_code = _find_last_exit(states)
    return MeasuredPod(
        name,
        tuple(filter(None, (pages.sidecar, pages.application))),
        namespace,
        node=str(spec.get("nodeName") or ""),
        is_ready=all(one.get("status") == "True" for one in conditions if one.get("type") == "Ready"),
        crashes=sum(int(one.get("restartCount") or 0) for one in states) + down,
        is_down=bool(down),
        probe_paths=paths,
        probe_periods=periods,
        has_sidecar=bool(pages.sidecar),
        guesses=pages.guesses,
        is_node_lost=_is_node_lost(conditions),
        last_exit=last_exit,
        last_exit_at=last_exit_at,
        has_lapsed=_has_lapsed(conditions, states),
        mesh_workload=pages.sidecar and (_read_sidecar_variable(containers, "ISTIO_META_WORKLOAD_NAME") or name),
        started_at=_find_start(metadata, status),
        last_exit_code=last_exit_code,
        linkerd_port=pages.linkerd_port,
        restart_sizes=_read_restart_sizes(containers),
        readiness=_read_readiness(address, containers),
        address=str(address),
        ports=tuple(_list_ports(containers)),
    )


def _find_start(metadata: Mapping[str, Any], status: Mapping[str, Any]) -> datetime.datetime | None:
    starts = map(_read_running_since, status.get("containerStatuses") or ())
    of_pod = parse_time(status.get("startTime") or metadata.get("creationTimestamp"))
    return max(filter(None, starts), default=of_pod)


def _read_running_since(container: Mapping[str, Any]) -> datetime.datetime | None:
    return parse_time(at(container, "state", "running", "startedAt"))


def _read_sidecar_variable(containers: Sequence[Mapping[str, Any]], name: str) -> str:
    variables = (one for each in containers if each.get("name") == _SIDECAR for one in each.get("env") or ())
    return next((str(one.get("value") or "") for one in variables if one.get("name") == name), "")


def _find_linkerd_port(proxy: Mapping[str, Any]) -> int:
    """Returns the admin port of a Linkerd sidecar. The installation of Linkerd, and an annotation of the pod, can
    choose another port than the default."""
    named = (port["containerPort"] for port in proxy.get("ports") or () if port.get("name") == "linkerd-admin")
    return int(next(named, _LINKERD_PORT))


def _list_ports(containers: Sequence[Mapping[str, Any]]) -> list[tuple[str, int]]:
    """The name and the number of each TCP port."""
    declared = [*(container.get("ports") or ())[:_MAX_CONTAINERS] for container in containers]
    return [
        (str(one.get("name") or ""), int(one["containerPort"]))
        for one in declared
        if one.get("protocol", "TCP") == "TCP"
    ]


def _guess_ports(containers: Sequence[Mapping[str, Any]], scraped: Sequence[int]) -> list[int]:
    """The ports that can have metrics, the most likely first."""
    named = _list_ports(containers)
    found = [number for fits in (_METRICS_PORT.search, _HTTP_PORT.fullmatch) for name, number in named if fits(name)]
    return list(dict.fromkeys((*sorted(scraped), *found)))[:_MAX_GUESSED_PORTS]


def _lasting_containers(spec: Mapping[str, Any], status: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """The statuses of the containers and of the native sidecars. Other init containers are meant to end."""
    names = {one.get("name") for one in spec.get("initContainers") or () if one.get("restartPolicy") == "Always"}
    sidecars = [one for one in status.get("initContainerStatuses") or () if one.get("name") in names]
    return [*(status.get("containerStatuses") or ()), *sidecars]


def _read_restart_sizes(containers: Sequence[Mapping[str, Any]]) -> frozenset[tuple[str, str]]:
    policies = ((one, policy) for one in containers for policy in (one.get("resizePolicy") or ())[:_MAX_CONTAINERS])
    restarting = (
        (one, text(policy.get("resourceName")))
        for one, policy in policies
        if policy.get("restartPolicy") == "RestartContainer"
    )
    return frozenset(
        (text(one.get("name")), f"{name} {part} {text(at(one, 'resources', part, name))}")
        for one, name in restarting
        for part in ("requests", "limits")
    )


def _is_node_lost(conditions: Sequence[Mapping[str, Any]]) -> bool:
    """Whether the conditions show trouble from outside the pod: a silent node, a disruption, or a resize in progress.

    For a silent node, Kubernetes changes only ``Ready``. A closed readiness gate has its own reason.
    """
    true = {one.get("type") for one in conditions if one.get("status") == "True"}
    is_gated = any(one.get("reason") == "ReadinessGatesNotReady" for one in conditions)
    # A resize that has failed has a reason, and stays in progress.
    is_resized = any(one.get("type") == "PodResizeInProgress" and not one.get("reason") for one in conditions)
    return (
        is_resized or "DisruptionTarget" in true or ("ContainersReady" in true and "Ready" not in true and not is_gated)
    )


def _has_lapsed(conditions: Sequence[Mapping[str, Any]], containers: Sequence[Mapping[str, Any]]) -> bool:
    unready = (one for one in conditions if one.get("type") == "Ready" and one.get("status") != "True")
    since = next((parse_time(one.get("lastTransitionTime")) for one in unready), None)
    if since is None or not containers:
        return False
    starts = map(_read_running_since, containers)
    return all(start is not None and since - start > _STATUS_DELAY for start in starts)


def _find_last_exit(containers: Sequence[Mapping[str, Any]]) -> tuple[str, datetime.datetime | None, int]:
    """Returns the reason, the time and the exit code of the last exit of any container."""
    ends = [at(one, field, "terminated") for field in ("state", "lastState") for one in containers]
    last = max(filter(None, ends), key=lambda end: str(end.get("finishedAt") or ""), default=None)
    if not last:
        return "", None, 0
    reason = truncate_line(str(last.get("reason") or ""), _MAX_REASON_LENGTH)
    return reason, parse_time(last.get("finishedAt")), int(last.get("exitCode") or 0)


def _is_down(container: Mapping[str, Any]) -> bool:
    """Whether a container has ended and not started again. ``restartCount`` rises only when it starts again."""
    state = container.get("state") or {}
    return "terminated" in state or at(state, "waiting", "reason") == "CrashLoopBackOff"


def _read_probes(containers: Sequence[Mapping[str, Any]]) -> tuple[tuple[str, ...], tuple[float, ...]]:
    """The paths of all probes of the application, and the periods of those that go on after its start."""
    # Istio points the probes at its agent, and keeps their paths in a variable.
    paths = _PROBED_PATH.findall(_read_sidecar_variable(containers, "ISTIO_KUBE_APP_PROBERS"))
    periods = []
    for container in containers:
        if container.get("name") in (_SIDECAR, _LINKERD):
            continue
        for kind in ("startupProbe", "readinessProbe", "livenessProbe"):
            probe = container.get(kind) or {}
            command = " ".join(map(str, sequence(at(probe, "exec", "command"))))
            if "httpGet" in probe:
                paths.append(str(probe["httpGet"].get("path") or "/"))
            elif "grpc" not in command and (address := _PROBED_ADDRESS.search(command)):
                paths.append(address[1] or "/")
            elif "grpc" not in probe and not _can_send_request(command):
                continue
            if kind != "startupProbe":
                periods.append(float(max(1, probe.get("periodSeconds") or _PROBE_SECONDS)))
    return tuple(dict.fromkeys(path.partition("?")[0] for path in paths)), tuple(periods)


def _read_readiness(address: _Address, containers: Sequence[Mapping[str, Any]]) -> ReadinessProbe:
    """The first readiness probe that calls the pod itself by plain HTTP."""
    for container in containers:
        request = at(container, "readinessProbe", "httpGet")
        if not request or request.get("host") or request.get("scheme") == "HTTPS":
            continue
        named = {port.get("name"): port["containerPort"] for port in container.get("ports") or ()}
        port = request.get("port")
        path = "/" + str(request.get("path") or "").lstrip("/")
        return ReadinessProbe(
            url=_url(address, port if isinstance(port, int) else int(named.get(port, 0)), path),
            path=truncate_line(path.partition("?")[0], _MAX_PATH_LENGTH),
            timeout=float(container["readinessProbe"].get("timeoutSeconds") or 1),
        )
    return ReadinessProbe()


def _can_send_request(command: str) -> bool:
    programs = (word.rpartition("/")[2] for word in command.split() if not word.startswith("-"))
    return next((name for name in programs if name not in {"sh", "bash"}), "true") not in _WITHOUT_REQUEST


def _find_address(document: Mapping[str, Any]) -> _Address | None:
    """Returns the IP address of a pod, or None if the pod does not run."""
    metadata, status = (document.get(part) or {} for part in ("metadata", "status"))
    if status.get("phase") != "Running" or metadata.get("deletionTimestamp"):
        return None
    try:
        return ipaddress.ip_address(str(status.get("podIP") or ""))
    except ValueError:
        return None


def _url(address: _Address, port: int, path: str, stats_filter: str = "") -> str:
    """Returns the URL of a path at a pod. It is empty if the pod's annotations give no usable URL."""
    if not 0 < port <= _MAX_PORT:
        return ""
    try:
        url = yarl.URL.build(scheme="http", host=str(address), port=port, path="/").join(yarl.URL(path))
    except ValueError:
        return ""
    if url.host != str(address) or url.port != port:
        return ""
    return str(url.update_query(filter=stats_filter) if stats_filter else url)
