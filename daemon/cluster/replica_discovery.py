"""Updates the canaries by replicas, which annotations on a Deployment, a Service or a route object declare."""

from collections.abc import Callable, Collection, Iterable, Iterator

from daemon.cluster.cache import ClusterCache
from daemon.cluster.policy import discovery, replica_canaries
from daemon.cluster.service_names import ServiceNames, UnnamedCanary
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.route import CanaryBackends
from daemon.traffic.routing.backends import base_name
from daemon.util.concurrency.time_slices import UpdatePriority, UpdateQueue


class ReplicaDiscovery:
    """Puts the canaries by replicas into the store, and removes them. A change costs nothing in a namespace where no
    annotation declares one."""

    def __init__(
        self,
        store: ClusterCache,
        updates: UpdateQueue,
        names: ServiceNames,
        find_users: Callable[[str, str], Collection[Canary]],
        on_change: Callable[[Workload], None],
    ) -> None:
        """``find_users`` returns the canaries that use the Deployment of this namespace and name.

        ``on_change`` gets a stable Deployment for which ``has_canary`` can have another result.
        """
        self._store = store
        self._updates = updates
        self._names = names
        self._find_users = find_users
        self._on_change = on_change
        self._declared: dict[str, dict[tuple[str, str], tuple[str, str]]] = {}
        """The canary and stable Deployments, by the namespace, kind and name of the annotated object."""

    def object_changed(self, kind: str, namespace: str, name: str, declared: tuple[str, str] | None) -> None:
        if declared is None and namespace not in self._declared:
            return
        known = self._declared.setdefault(namespace, {})
        before = known.pop((kind, name), None)
        if declared is not None:
            known[kind, name] = declared
        if not known:
            del self._declared[namespace]
        if before is not None and before != declared:
            with self._updates.change(namespace):
                self._replace(namespace, before, None)
        self.namespace_changed(namespace)

    def namespace_changed(self, namespace: str) -> None:
        if namespace in self._declared:
            with self._updates.change(namespace):
                self._updates.add(self._rebuild, [namespace], UpdatePriority.REBUILD)

    def has_canary(self, stable: Workload, expected: Workload | None) -> bool:
        """Whether a Service of stable also sends requests to a declared canary, or to the pods of ``expected``.

        If ``expected`` has a Service of its own, a route is about to name it.
        """
        workloads = self._store.workloads(stable.namespace)
        declared = self._declared.get(stable.namespace, {})
        canaries = [workloads.get(name) for name, other in declared.values() if other == stable.name]
        own_service = discovery.find_own_service(expected, [stable], self._store.services(stable.namespace).values())
        if expected is not None and expected.replicas and not own_service:
            canaries.append(expected)
        return any(self._find_shared_service(workload, stable) for workload in filter(None, canaries))

    def _rebuild(self, namespace: str) -> Iterator[None]:
        """Rebuilds the declared canaries of a namespace. If several objects declare one canary, only one of them
        counts."""
        by_canary = {pair[0]: (source, pair) for source, pair in sorted(self._declared.get(namespace, {}).items())}
        for source, declared in by_canary.values():
            if self._declared.get(namespace, {}).get(source) == declared:
                self._replace(namespace, declared, self._build(namespace, declared))
            yield

    def _replace(self, namespace: str, declared: tuple[str, str], canary: Canary | None) -> None:
        """Replaces the canary of these Deployments, which can have had another name. ``None`` removes it."""
        for known in self._find_users(namespace, declared[0]):
            is_own = known.is_by_replicas and known.object_ref.name == declared[0]
            if is_own and (canary is None or known.ref != canary.ref):
                self._store.drop_canary(known.ref)
        if canary is not None:
            self._store.put_canary(canary)
        if (stable := self._store.workloads(namespace).get(declared[1])) is not None:
            self._on_change(stable)

    def _build(self, namespace: str, declared: tuple[str, str]) -> Canary | None:
        workload, stable = map(self._store.workloads(namespace).get, declared)
        users = self._find_users(namespace, declared[0])
        is_used = not all(one.is_by_replicas and one.workload == declared[0] for one in users)
        if workload is None or stable is None or is_used:
            return None
        if not (shared := self._find_shared_service(workload, stable)):
            return None
        if not (free := self._list_names(workload, stable, shared)):
            return None
        canary = replica_canaries.build_canary(
            names=free, workload=workload, stable=stable, service=shared, known=self._store.canary(free[0])
        )
        return discovery.add_protection(canary, [self._store.services(namespace)[shared]], ())

    def _list_names(self, workload: Workload, stable: Workload, shared: str) -> list[CanaryRef]:
        """The names that no other canary has. The first is that of the canary."""
        namespace = workload.namespace
        declared = (name for name, other in self._declared[namespace].values() if other == stable.name)
        canaries = self._store.workloads(namespace).keys() & declared
        unnamed = UnnamedCanary(
            namespace=namespace,
            stable={(namespace, shared)},
            stable_workload=stable.name,
            workload=workload.name,
            own=workload.name,
            usual=[base_name(shared)],
            rivals=canaries - {workload.name},
            is_first=workload.name == min(canaries),
        )

        def keep_free(names: Iterable[str]) -> list[CanaryRef]:
            refs = (CanaryRef(namespace, name) for name in names)
            return [ref for ref in refs if replica_canaries.can_replace(self._store.canary(ref), stable)]

        return keep_free(self._names.list_names(unnamed)) or keep_free(self._names.list_spare_names(unnamed))[:1]

    def _find_shared_service(self, workload: Workload, stable: Workload) -> str:
        namespace = workload.namespace
        services = [one for one in self._store.services(namespace).values() if one.selects(workload.labels)]
        backends = CanaryBackends(namespace, shared=frozenset((namespace, one.name) for one in services))
        return replica_canaries.find_shared_service(services, stable, self._store.routes_to(backends))
