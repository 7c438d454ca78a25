"""Gives a service without a controller one name, while a pipeline creates and deletes its objects (invariant 28).

Its name is the first of these that is free:

1. The name under which it was protected, from the annotation ``pullback.dev/protected-canary`` of its stable Service.
2. A name in the records of its releases.
3. The usual name for its objects, which the caller knows.
4. A spare name from its Services.

The remaining names of the rules 1 to 3 still find the service. A name is not free in two cases:

- Another service has it, whether or not that one has a release. See ``is_foreign``.
- Another canary of the same service has its release recorded under it, and is there or about to return.

Each input is an object in the cluster, so all replicas and commands find the same name.
"""

import dataclasses
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence, Set

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy import service_objects
from daemon.cluster.policy.service_objects import ObjectName, read_stable_service, read_workload
from daemon.cluster.release_index import ReleaseIndex
from daemon.model.canary import CanaryRef
from daemon.model.resources import DEPLOYMENT
from daemon.model.revision import CanaryRevision
from daemon.model.route import Service
from daemon.model.service import ServiceSpec
from daemon.traffic.routing.backends import base_name


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class UnnamedCanary:
    """What decides the name of a canary."""

    namespace: str
    stable: Set[Service]
    stable_workload: str
    workload: str
    own: str = ""
    """The name of the canary's object."""
    usual: Sequence[str] = ()
    rivals: Collection[str] = ()
    """The Deployments of the other canaries of its service."""
    is_first: bool = True
    """The canary is the first among those of its service. Only the first can take a name of the service that it does
    not have yet."""

    @property
    def stable_objects(self) -> frozenset[ObjectName]:
        return service_objects.name_objects(self.stable, self.stable_workload)


class ServiceNames:
    """Finds the free names for the canary of a service. The store tells it of each Service, and keeps ``releases`` up
    to date."""

    def __init__(self, store: ClusterCache) -> None:
        self._store = store
        self.releases = ReleaseIndex()
        self._marked: defaultdict[CanaryRef, set[Service]] = defaultdict(set)
        """The Services by their annotation ``pullback.dev/protected-canary``."""

    def replace_service(self, before: ServiceSpec | None, after: ServiceSpec | None) -> set[CanaryRef]:
        """Indexes the annotation of a changed Service. Returns the names that the annotation has had before and after
        the change."""
        old = _read_mark(before)
        new = _read_mark(after)
        if before is not None and old is not None:
            discard(self._marked, old, (before.namespace, before.name))
        if after is not None and new is not None:
            self._marked[new].add((after.namespace, after.name))
        return set(filter(None, (old, new)))

    def list_claimants(self, ref: CanaryRef) -> set[Service]:
        """The Services that have this name in their annotation, or in the record of a release."""
        return {*self._marked.get(ref, ()), *filter(None, map(read_stable_service, self.releases.stored_under(ref)))}

    def name_marked(self, spec: ServiceSpec) -> CanaryRef:
        """The name in the annotation of a Service. Its usual name if that annotation is a copy."""
        ref = CanaryRef(spec.namespace, spec.protected_canary)
        is_copy = self.is_foreign(ref, service_objects.name_objects([(spec.namespace, spec.name)], ""))
        return CanaryRef(spec.namespace, base_name(spec.name)) if is_copy else ref

    # -- the names of one canary

    def list_names(self, canary: UnnamedCanary) -> list[str]:
        """The free names of a canary in their order: protected, recorded and usual ones (rules 1 to 3 of this
        module)."""
        records = self.releases.of_services(canary.namespace, canary.stable)
        specs = filter(None, map(self._find_spec, sorted(canary.stable)))
        marks = [spec.protected_canary for spec in specs]
        # A second canary leaves a name in the records too. It must not replace that of the service.
        counts = Counter(record.stored_ref.name for record in records)
        recorded = sorted(counts, key=lambda name: (name != canary.own, -counts[name]))
        shared = [*marks, *recorded, *canary.usual]
        if not canary.is_first:
            held = {record.stored_ref.name for record in _list_holders(records) if _is_of(record, canary)}
            shared = [name for name in shared if name in held]
        return self._keep_own(canary, [*self._keep_unheld(canary, shared, records), canary.own])

    def list_spare_names(self, canary: UnnamedCanary) -> list[str]:
        """The free spare names of a canary, which come from its Services (rule 4 of this module)."""
        stable = sorted(name for _, name in canary.stable)
        names = [*map(base_name, stable), *stable] if canary.is_first else []
        return self.keep_free(canary, [*names, canary.workload])

    def keep_free(self, canary: UnnamedCanary, names: Iterable[str]) -> list[str]:
        records = self.releases.of_services(canary.namespace, canary.stable)
        return self._keep_own(canary, self._keep_unheld(canary, names, records))

    def _keep_own(self, canary: UnnamedCanary, names: Iterable[str]) -> list[str]:
        refs = (CanaryRef(canary.namespace, name) for name in dict.fromkeys(names) if name)
        return [ref.name for ref in refs if not self.is_foreign(ref, canary.stable_objects)]

    # -- between two canaries of one service

    def _keep_unheld(self, canary: UnnamedCanary, names: Iterable[str], records: Sequence[CanaryRevision]) -> list[str]:
        """The ``names`` that no other canary of the service holds. A canary without a record follows those that are
        gone, so only the present ones keep their names from it."""
        own = next((record for record in reversed(records) if _is_of(record, canary)), None)
        held = {
            holder.stored_ref.name
            for holder in _list_holders(records)
            if not _is_of(holder, canary)
            if read_workload(holder) in canary.rivals or (own is not None and self._is_expected(holder, beside=own))
        }
        return [name for name in names if name not in held]

    def _is_expected(self, absent: CanaryRevision, beside: CanaryRevision) -> bool:
        """Whether a pipeline can be about to create the route of a release again, which has run ``beside`` another."""
        if absent.stored_ref == beside.stored_ref:
            return False  # one has followed the other
        workload = self._store.workloads(absent.namespace).get(read_workload(absent))
        is_deployed = workload is not None and workload.template_hash == absent.template_hash
        rollbacks = (one for one in self._store.records_of_revision(absent.namespace, absent.revision) if one.is_active)
        # A version that was there before a rollback is not its fix.
        if any(is_deployed or rollback.created_at >= beside.created_at for rollback in rollbacks):
            return True
        return is_deployed and not (absent.is_ended or beside.is_ended)

    # -- between two services

    def is_foreign(self, ref: CanaryRef, stable: frozenset[ObjectName]) -> bool:
        """Whether the name belongs to another service than that of these stable objects. A deleted service has none.

        Of the services that have the name in a record or an annotation, the first of these differences decides: it is
        in a record, it is in the annotation, the Service has that name, its release is later, the Service is older.
        """
        records = self.releases.stored_under(ref)
        own = service_objects.add_related(stable, records)
        present = (record for record in records if any(map(self._exists, service_objects.list_stable_objects(record))))
        last = {read_stable_service(record): place for place, record in enumerate(present)}
        marked = self._marked.get(ref, set())

        def rank(service: Service) -> tuple[float, ...]:
            spec = self._find_spec(service)
            age = -spec.created_at.timestamp() if spec is not None and spec.created_at is not None else 0
            return service in last, service in marked, base_name(service[1]) == ref.name, last.get(service, 0), age

        claimants = {*filter(None, last), *marked}
        others = {service for service in claimants if not self.leads_to(service, own)}
        return max(map(rank, others), default=()) > max(map(rank, claimants - others), default=())

    def is_reused(self, record: CanaryRevision) -> bool:
        """Whether the names of the canary's objects in this release have gone to another service since."""
        workload = self._store.workloads(record.namespace).get(read_workload(record))
        if workload is not None and service_objects.runs_other_application(workload, record):
            return True
        records = self.releases.with_canary_objects(record.namespace, service_objects.list_canary_objects(record))
        own = service_objects.list_stable_objects(record)
        return bool(records) and own.isdisjoint(service_objects.list_stable_objects(records[-1]))

    def leads_to(self, service: Service, objects: frozenset[ObjectName]) -> bool:
        """Whether a Service is one of these objects, or selects the pods of one."""
        spec = self._find_spec(service)
        workloads = self._store.workloads(service[0])
        deployed = filter(None, (workloads.get(one.name) for one in objects if one.kind == DEPLOYMENT))
        is_selecting = spec is not None and any(spec.selects(workload.labels) for workload in deployed)
        return is_selecting or service_objects.name_service(service) in objects

    def _exists(self, one: ObjectName) -> bool:
        present = self._store.workloads if one.kind == DEPLOYMENT else self._store.services
        return one.name in present(one.namespace)

    def _find_spec(self, service: Service) -> ServiceSpec | None:
        return self._store.services(service[0]).get(service[1])


def _read_mark(spec: ServiceSpec | None) -> CanaryRef | None:
    return CanaryRef(spec.namespace, spec.protected_canary) if spec is not None and spec.protected_canary else None


def _list_holders(oldest_first: Iterable[CanaryRevision]) -> Iterable[CanaryRevision]:
    """The last record under each name."""
    return {record.stored_ref: record for record in oldest_first}.values()


def _is_of(record: CanaryRevision, canary: UnnamedCanary) -> bool:
    return read_workload(record) == canary.workload
