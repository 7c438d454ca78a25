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
from daemon.cluster.policy import discovery, replica_canaries, service_objects
from daemon.cluster.service_names import ServiceNames, UnnamedCanary
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.revision import CanaryRevision, newest
from daemon.model.route import Service
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION, base_name
from daemon.util.concurrency.time_slices import UpdatePriority, UpdateQueue

_WORKLOADS = discovery.WORKLOAD_ANNOTATION, discovery.STABLE_WORKLOAD_ANNOTATION


class RestingServices:
    """Puts a canary into the store for each resting service. Its updates come after those of the other discoveries, so
    it fills only the gaps that they leave."""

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
        """Rebuilds the services that depend on a Deployment, after it or the canaries that use it have changed."""
        self.services_changed(self._by_workload.get((namespace, name), ()))

    def rollback_changed(self, ref: CanaryRef) -> None:
        if (last := newest(self._store.revisions(ref))) is not None:
            self.workload_changed(ref.namespace, last.route_annotations.get(discovery.STABLE_WORKLOAD_ANNOTATION, ""))

    def _rebuild(self, service: Service) -> None:
        last = self._names.releases.find_last(service)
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
        namespace = service[0]
        own = self._resting.get(service)
        stable = discovery.find_recorded_workload(last, self._store.workloads(namespace))
        backend = discovery.read_recorded_backend(last, STABLE_ANNOTATION)
        spec = self._store.services(namespace).get(service[1])
        if stable is None or backend is None or spec is None:
            return None
        if not all(other.is_between_routes and other.ref == own for other in self._find_users(namespace, stable.name)):
            return None
        is_reused = self._is_reused(last, stable)
        if self._is_held(service, last) or (not is_reused and self._awaits_route(last, stable)):
            return None
        if not (refs := self._list_names(service, last, stable, is_reused=is_reused)):
            return None
        canary = replica_canaries.build_resting(refs, stable, backend, last)
        canary = replica_canaries.without_canary_objects(canary) if is_reused else canary
        return discovery.add_protection(canary, [spec], ())

    def _list_names(
        self, service: Service, last: CanaryRevision, stable: Workload, *, is_reused: bool
    ) -> list[CanaryRef]:
        """The names of a resting service. Empty if it goes on under its name with other objects, or under a
        controller."""
        unnamed = UnnamedCanary(
            namespace=service[0],
            stable={service},
            stable_workload=stable.name,
            workload=service_objects.read_workload(last),
        )
        named = (name for name in self._names.list_names(unnamed) if not self._is_of_controller(name, service))
        names = list(named) or self._names.list_spare_names(unnamed)[:1]
        if not names or self._is_taken(CanaryRef(service[0], names[0]), service):
            return []

        # A canary Ingress usually has the name of its Service, and people can know the service by it.
        removed = discovery.read_recorded_backend(last, CANARY_ANNOTATION)
        if removed is not None and not is_reused:
            names += self._names.keep_free(unnamed, [removed.service])
        return [CanaryRef(service[0], name) for name in names]

    def _is_of_controller(self, name: str, service: Service) -> bool:
        """Whether a controller releases another service under this name."""
        known = self._store.canary(CanaryRef(service[0], name))
        if known is None or not known.has_controller:
            return False
        return service not in known.backends.of_both_versions.services and base_name(service[1]) != name

    def _is_taken(self, ref: CanaryRef, service: Service) -> bool:
        known = self._store.canary(ref)
        return known is not None and not (known.is_between_routes and ref == self._resting.get(service))

    def _is_reused(self, last: CanaryRevision, stable: Workload) -> bool:
        """Whether another service has the names of the canary's objects in this release. Its record can be late."""
        users = self._find_users(last.namespace, service_objects.read_workload(last))
        present = (user for user in users if not user.is_removed)
        return any(user.stable_workload != stable.name for user in present) or self._names.is_reused(last)

    def _is_held(self, service: Service, last: CanaryRevision) -> bool:
        """Whether a rollback holds the routes. Until the service rests, its records can be beside another's."""
        active = (record for record in self._store.records(last.canary) if record.is_active and record.weights)
        releases = (self._names.releases.of_revision(last.namespace, record.revision) for record in active)
        return any(not found or service in map(service_objects.read_stable_service, found) for found in releases)

    def _awaits_route(self, last: CanaryRevision, stable: Workload) -> bool:
        workload = self._store.workloads(last.namespace).get(service_objects.read_workload(last))
        if workload is None or not workload.replicas:
            return False
        return workload.template_hash != last.template_hash or not last.is_taken_over_by(stable, workload)
