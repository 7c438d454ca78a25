"""Updates the canaries by replicas, which annotations on a Deployment, a Service or a route object declare."""

from collections.abc import Callable, Collection, Iterator

from daemon.concurrency.time_slices import UpdatePriority, UpdateQueue
from daemon.core.cluster.cache import ClusterCache
from daemon.core.cluster.policy import replica_canaries
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.route import CanaryBackends


class ReplicaDiscovery:
    """A change costs nothing in a namespace without such annotations."""

    def __init__(
        self, store: ClusterCache, updates: UpdateQueue, find_users: Callable[[str, str], Collection[CanaryRef]]
    ) -> None:
        """``find_users`` returns the canaries that use the Deployment of this namespace and name."""
        self._store = store
        self._updates = updates
        self._find_users = find_users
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
            self._drop(CanaryRef(namespace, before[0]))
        self.namespace_changed(namespace)

    def namespace_changed(self, namespace: str) -> None:
        if namespace in self._declared:
            with self._updates.change(namespace):
                self._updates.add(self._rebuild, [namespace], UpdatePriority.REBUILD)

    def is_canary(self, workload: Workload) -> bool:
        """Whether annotations declare this Deployment, and its requests come through a Service of stable."""
        workloads, declared = self._store.workloads(workload.namespace), self._declared.get(workload.namespace, {})
        stable = workloads.get(dict(declared.values()).get(workload.name, ""))
        return stable is not None and bool(self._find_shared_service(workload, stable))

    def _rebuild(self, namespace: str) -> Iterator[None]:
        """If several objects declare one canary, only one of them counts."""
        by_canary = {pair[0]: (source, pair) for source, pair in sorted(self._declared.get(namespace, {}).items())}
        for source, declared in by_canary.values():
            if self._declared.get(namespace, {}).get(source) == declared:
                ref = CanaryRef(namespace, declared[0])
                if (canary := self._build(ref, declared[1])) is not None:
                    self._store.put_canary(canary)
                else:
                    self._drop(ref)
            yield

    def _drop(self, ref: CanaryRef) -> None:
        if (known := self._store.canary(ref)) is not None and known.is_by_replicas:
            self._store.drop_canary(ref)

    def _build(self, ref: CanaryRef, stable_name: str) -> Canary | None:
        workloads, known = self._store.workloads(ref.namespace), self._store.canary(ref)
        workload, stable = workloads.get(ref.name), workloads.get(stable_name)
        is_taken = known is not None and not known.is_by_replicas
        is_used = any(one != ref for one in self._find_users(ref.namespace, ref.name))
        if workload is None or stable is None or is_taken or is_used:
            return None
        shared = self._find_shared_service(workload, stable)
        return replica_canaries.build_canary(workload, stable, shared, known) if shared else None

    def _find_shared_service(self, workload: Workload, stable: Workload) -> str:
        namespace = workload.namespace
        services = [one for one in self._store.services(namespace).values() if one.selects(workload.labels)]
        backends = CanaryBackends(namespace, shared=frozenset((namespace, one.name) for one in services))
        return replica_canaries.find_shared_service(services, stable, self._store.routes_to(backends))
