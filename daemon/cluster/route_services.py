"""Finds the services of a route object in the store, and remembers what that answer depends on.

``policy.shared_routes`` has the rules.
"""

import dataclasses
import functools
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy import discovery, shared_routes
from daemon.cluster.policy.shared_routes import ServicePart
from daemon.cluster.release_index import ReleaseIndex
from daemon.model.canary import Workload
from daemon.model.revision import CanaryRevision, newest
from daemon.model.route import Backend, CanaryBackends, Route, RouteRef, Service
from daemon.model.service import ServiceSpec


@dataclasses.dataclass(frozen=True, slots=True)
class WorkloadFinders:
    """The functions that return the Deployment behind the backends of each version."""

    canary: Callable[[CanaryBackends], Workload | None]
    stable: Callable[[CanaryBackends], Workload | None]


class RouteServices:
    """Divides route objects into their services. Discovery asks it for each new version of a route object."""

    def __init__(self, store: ClusterCache, releases: ReleaseIndex, find: WorkloadFinders) -> None:
        self._store = store
        self._releases = releases
        self._find = find
        self._inputs: dict[RouteRef, set[tuple[str, str]]] = {}
        """The Services and workload keys on which the division of an object depends. Only objects with signs of several
        services have them."""
        self._by_input: defaultdict[tuple[str, str], set[RouteRef]] = defaultdict(set)

    def list_dependents(self, namespace: str, key: str) -> set[RouteRef]:
        """The objects whose services can change with this Service, or with a Deployment of this ``workload_keys``."""
        return self._by_input.get((namespace, key), set())

    def has_several(self, ref: RouteRef) -> bool:
        """Whether the object has signs of several services, even if they are one canary now."""
        return ref in self._inputs

    def forget(self, ref: RouteRef) -> None:
        for key in self._inputs.pop(ref, ()):
            discard(self._by_input, key, ref)

    def divide(self, route: Route, earlier: Route | None) -> list[ServicePart]:
        """The services of a route object. Empty if the whole object describes one canary. ``earlier`` is the object
        before its rollbacks."""
        lasts = (self.find_last(route, [service]) for service in sorted(route.services))
        listed = shared_routes.list_candidates(route, earlier, filter(None, lasts))
        candidates = [part for part in dict.fromkeys(listed) if self._is_allowed(route, part)]
        if len({part.applications for part in candidates}) > 1:
            self._inputs[route.ref] = {*self._list_inputs(part) for part in candidates}
        for key in self._inputs.get(route.ref, ()):
            self._by_input[key].add(route.ref)
        parts = shared_routes.merge(candidates, self._identify)
        parts = shared_routes.keep_together(parts, functools.partial(self._has_changed_others, route))
        return parts if shared_routes.is_shared(route, parts) else []

    def find_last(self, route: Route, stable: Iterable[Service]) -> CanaryRevision | None:
        """The last release of these Services that the namespace of the object has recorded."""
        return newest(self._releases.of_services(route.ref.namespace, stable))

    def _is_allowed(self, route: Route, part: ServicePart) -> bool:
        return discovery.filter_backends(route, part.backends, self._store.grants)[0] is not None

    def _list_inputs(self, part: ServicePart) -> Iterator[tuple[str, str]]:
        services = {*part.backends.of_both_versions.services, *discovery.possible_stable_services(part.backends)}
        selected = discovery.list_selected_applications(self._find_specs(services))
        yield from services
        yield from ((part.backends.namespace, key) for key in discovery.workload_keys(part.backends, ()) | selected)

    def _identify(self, backends: CanaryBackends) -> str:
        """What tells the stable pods from those of other services. Empty if nothing is known about them."""
        if (stable := self._find.stable(_with_usual_stable(backends))) is not None:
            return stable.name
        if not backends.has_stable:
            return ""
        specs = [spec for spec in self._find_specs(backend.key for backend in backends.stable) if spec.selector]
        workloads = self._store.workloads(backends.namespace).values()
        selected = (workload.name for spec in specs for workload in workloads if spec.selects(workload.labels))
        canary = self._find.canary(backends)
        others = [str(sorted(spec.selector.items())) for spec in specs] + ([canary.name] if canary else [])
        return min(selected, default="") or next(iter(others), "")

    def _has_changed_others(self, route: Route, own: ServicePart, parts: Sequence[ServicePart]) -> bool:
        namespace = route.ref.namespace
        stable = _with_usual_stable(own.backends).stable
        releases = self._releases.of_services(namespace, (backend.key for backend in stable))
        workload = self._find.canary(own.backends)
        revisions = {record.revision for record in releases} | ({workload.template_hash} if workload else set())
        rollbacks = (*self._store.records_of_revision(namespace, revision) for revision in revisions)
        return shared_routes.has_changed_others(route, own, parts, releases=releases, rollbacks=rollbacks)

    def _find_specs(self, services: Iterable[Service]) -> list[ServiceSpec]:
        return list(filter(None, (self._store.services(namespace).get(name) for namespace, name in sorted(services))))


def _with_usual_stable(backends: CanaryBackends) -> CanaryBackends:
    """Adds the Services with the usual stable names if the backends have no stable one. The last step of a release can
    name only the canary."""
    usual = (Backend(*service) for service in discovery.possible_stable_services(backends))
    return discovery.with_stable(backends, backends.stable or usual)
