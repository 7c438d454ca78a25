"""The control plane of the sandbox: translates routes of the Kubernetes API into routes of Envoy.

It watches VirtualServices, HTTPRoutes or both, and updates Envoy after each change. For every resourceVersion, it
records when Envoy began to use it. After an update, it writes the status of HTTPRoutes.
"""

import asyncio
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any, Protocol, Self

import aiohttp

from daemon.sandbox.mesh.envoy import RoutesRejectedError, Swap
from daemon.sandbox.mesh.gateway_routes import UnsupportedRouteError, translate_http_routes
from daemon.sandbox.mesh.gateway_status import RouteStatusWriter
from daemon.sandbox.mesh.informer import Informer
from daemon.sandbox.mesh.istio_routes import TranslationError, reachable_clusters, translate
from daemon.util.parsing.json_types import MutableJson

VIRTUAL_SERVICE = "VirtualService"
HTTP_ROUTE = "HTTPRoute"
PATHS = {
    VIRTUAL_SERVICE: "/apis/networking.istio.io/v1/{namespace}virtualservices",
    HTTP_ROUTE: "/apis/gateway.networking.k8s.io/v1/{namespace}httproutes",
}
MAX_APPLIED_STATES = 10_000


class DataPlane(Protocol):
    """The proxy that gets the routes: Envoy, or a recorder in a test."""

    @property
    def clusters(self) -> Collection[str]:
        """The names of the clusters that can receive requests."""
        ...

    async def swap(self, routes: Mapping[str, Any], version: str) -> Swap: ...


@dataclass(frozen=True, slots=True)
class Applied:
    """One state of the routes that Envoy has used. Times are in seconds since the epoch.

    `resource_version` is that of the last change, and `reachable` are the clusters that receive requests.
    """

    resource_version: str
    received_at: float
    written_at: float
    confirmed_at: float
    reachable: frozenset[str] = frozenset()


@dataclass(slots=True)
class Mesh:
    """Keeps the data plane in sync with the routes of these kinds, in one namespace or in all: `async with Mesh(...)`.

    `failure` is the reason why Envoy does not use the latest routes, or None.
    """

    api_url: str
    data_plane: DataPlane
    session: aiohttp.ClientSession
    namespace: str | None = None
    kinds: Sequence[str] = (VIRTUAL_SERVICE,)
    applied: dict[str, Applied] = field(default_factory=dict)
    failure: str | None = None
    _informers: dict[str, Informer] = field(default_factory=dict)
    _unapplied: list[str] = field(default_factory=list)
    _active: tuple[MutableJson, Swap] | None = None
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    _changed: asyncio.Event = field(default_factory=asyncio.Event)
    _tasks: list[asyncio.Task[None]] = field(default_factory=list)

    async def __aenter__(self) -> Self:
        scope = f"namespaces/{self.namespace}/" if self.namespace else ""
        for kind in self.kinds:
            url = self.api_url.rstrip("/") + PATHS[kind].format(namespace=scope)
            self._informers[kind] = Informer(url, self.session, self._apply, self._record_failure)
        for kind, informer in self._informers.items():
            self._tasks.append(asyncio.create_task(informer.run(), name=f"sandbox-mesh-{kind}"))
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        tasks = self._tasks
        self._tasks = []
        for task in tasks:
            task.cancel()
        for ended in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(ended, Exception):  # CancelledError is a BaseException
                raise ended

    async def wait_until_applied(self, resource_version: str, *, timeout: float = 5.0) -> Applied:
        """Wait until Envoy uses a resourceVersion. The message of the TimeoutError contains the last failure."""
        try:
            async with asyncio.timeout(timeout):
                while resource_version not in self.applied:
                    self._changed.clear()
                    await self._changed.wait()
        except TimeoutError:
            reason = self.failure or "the watch has not returned it"
            raise TimeoutError(f"Envoy does not use resourceVersion {resource_version}: {reason}") from None
        return self.applied[resource_version]

    def find_state_without(self, cluster: str) -> Applied | None:
        """Return the first state that sends no requests to this cluster, after one that did."""
        was_reachable = False
        for applied in self.applied.values():
            if was_reachable and cluster not in applied.reachable:
                return applied
            was_reachable = cluster in applied.reachable
        return None

    def _record_failure(self, reason: str) -> None:
        self.failure = reason

    def _objects(self, kind: str) -> list[Mapping[str, Any]]:
        return list(self._informers[kind].objects.values()) if kind in self._informers else []

    async def _apply(self, versions: list[str]) -> None:
        received_at = time.time()
        async with self._lock:
            self._unapplied += versions
            if not all(informer.listed for informer in self._informers.values()):
                return  # the hosts of the other kind would be missing

            versions = self._unapplied
            self._unapplied = []
            routes = self._objects(HTTP_ROUTE)
            status = RouteStatusWriter(self.api_url, self.session)
            try:
                translated = self._translate_routes(routes)
                swap = await self._apply_routes(translated, versions[0])
            except (TranslationError, RoutesRejectedError, aiohttp.ClientError) as error:
                self.failure = str(error) or type(error).__name__
                if isinstance(error, UnsupportedRouteError):
                    await status.reject_route(error, routes, self.data_plane.clusters)
            else:
                self.failure = None
                self._record_applied(versions, received_at, swap, reachable_clusters(translated))
                await status.accept_routes(routes, self.data_plane.clusters)
            finally:
                self._changed.set()

    def _translate_routes(self, routes: Sequence[Mapping[str, Any]]) -> MutableJson:
        translated = translate(self._objects(VIRTUAL_SERVICE))
        hosts = translate_http_routes(routes, self.data_plane.clusters)
        istio_hosts = {*host["domains"] for host in translated["virtual_hosts"]}
        if duplicates := sorted(istio_hosts.intersection(host["name"] for host in hosts)):
            raise TranslationError(f"{', '.join(duplicates)}: both VirtualServices and HTTPRoutes have this host")
        return {**translated, "virtual_hosts": [*translated["virtual_hosts"], *hosts]}

    async def _apply_routes(self, routes: MutableJson, version: str) -> Swap:
        """Update Envoy if its routes change. A new status or annotation, for example, does not change them."""
        if self._active is None or self._active[0] != routes:
            self._active = None  # after a failed update, the routes of Envoy are unknown
            self._active = routes, await self.data_plane.swap(routes, version)
        return self._active[1]

    def _record_applied(
        self, versions: Sequence[str], received_at: float, swap: Swap, reachable: frozenset[str]
    ) -> None:
        for version in versions:
            applied = Applied(
                resource_version=version,
                received_at=received_at,
                written_at=swap.written_at,
                confirmed_at=swap.confirmed_at,
                reachable=reachable,
            )
            self.applied.setdefault(version, applied)
        while len(self.applied) > MAX_APPLIED_STATES:
            del self.applied[next(iter(self.applied))]
