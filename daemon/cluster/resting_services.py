"""Keeps a service known after a pipeline has deleted every object that describes its canary (invariant 28).

The record of the last release names the stable Service and its Deployment. While both exist and no other canary uses
that Deployment, the service *rests*: it has its name, its records, its bake and its revert.

It does not rest yet while the pipeline can be about to create the route again: as long as the canary's Deployment runs
another version than stable, or a rollback holds the routes.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy import discovery, replica_canaries
from daemon.cluster.service_names import ServiceNames
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.revision import CanaryRevision, newest
from daemon.model.route import Service
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION
from daemon.util.concurrency.time_slices import UpdatePriority, UpdateQueue

_WORKLOADS = discovery.WORKLOAD_ANNOTATION, discovery.STABLE_WORKLOAD_ANNOTATION


class RestingServices:
    """Its updates come after those of the other discoveries, so it fills only the gaps that they leave."""

    def __init__(
        self,
        store: ClusterCache,
        updates: UpdateQueue,
        names: ServiceNames,
        find_users: Callable[[str, str], Collection[Canary]],
    ) -> None:
        self._store = store
        self._updates = updates
        self._names = names
        self._find_users = find_users
        self._resting: dict[Service, CanaryRef] = {}
        self._workloads: dict[Service, set[tuple[str, str]]] = {}
        """The Deployments of the last release of each stable Service, as (namespace, name)."""
        self._by_workload: defaultdict[tuple[str, str], set[Service]] = defaultdict(set)

    def services_changed(self, services: Iterable[Service]) -> None:
        self._updates.add(self._rebuild, services, UpdatePriority.REBUILD)

    def workload_changed(self, namespace: str, name: str) -> None:
        """The Deployment has changed, or the canaries that use it."""
        self.services_changed(self._by_workload.get((namespace, name), ()))

    def rollback_changed(self, ref: CanaryRef) -> None:
        if (last := newest(self._store.revisions(ref))) is not None:
            self.workload_changed(ref.namespace, last.route_annotations.get(discovery.STABLE_WORKLOAD_ANNOTATION, ""))

    def _rebuild(self, service: Service) -> None:
        last = self._names.find_last_release(service)
        self._index(service, last)
        canary = self._build(service, last) if last is not None else None
        before = self._resting.pop(service, None)
        known = self._store.canary(before) if before is not None else None
        if known is not None and known.is_between_routes and (canary is None or canary.ref != known.ref):
            self._store.drop_canary(known.ref)
        if canary is not None:
            self._resting[service] = canary.ref
            self._store.put_canary(canary)

    def _index(self, service: Service, last: CanaryRevision | None) -> None:
        for workload in self._workloads.pop(service, ()):
            discard(self._by_workload, workload, service)
        if last is not None:
            names = map(last.route_annotations.get, _WORKLOADS)
            self._workloads[service] = {(service[0], name) for name in names if name}
            for workload in self._workloads[service]:
                self._by_workload[workload].add(service)

    def _build(self, service: Service, last: CanaryRevision) -> Canary | None:
        namespace, own = service[0], self._resting.get(service)
        stable = discovery.find_recorded_workload(last, self._store.workloads(namespace))
        backend = discovery.read_recorded_backend(last, STABLE_ANNOTATION)
        spec = self._store.services(namespace).get(service[1])
        if stable is None or backend is None or spec is None or self._awaits_route(last, stable):
            return None
        # A canary Ingress usually has the name of its Service, and records of rollbacks can have that name.
        removed = discovery.read_recorded_backend(last, CANARY_ANNOTATION)
        names = [*self._names.list_names(namespace, [service], ""), *([removed.service] if removed else ())]
        refs = [CanaryRef(namespace, name) for name in names]
        others = filter(None, (self._store.canary(refs[0]), *self._find_users(namespace, stable.name)))
        if not all(other.is_between_routes and other.ref == own for other in others):
            return None
        return discovery.add_protection(replica_canaries.build_resting(refs, stable, backend, last), [spec], ())

    def _awaits_route(self, last: CanaryRevision, stable: Workload) -> bool:
        workloads = self._store.workloads(last.namespace)
        workload = workloads.get(last.route_annotations.get(discovery.WORKLOAD_ANNOTATION, ""))
        is_held = any(record.is_active and record.weights for record in self._store.records(last.canary))
        if workload is None or not workload.replicas:
            return is_held
        return is_held or workload.template_hash != last.template_hash or not last.is_taken_over_by(stable, workload)
