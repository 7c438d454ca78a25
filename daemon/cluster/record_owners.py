"""Finds the canary of a record. The name in it is immutable, and can have gone to another canary (invariants 6 and 28).

1. The record of a release without a controller belongs to the canary of its service that runs its version.
2. Otherwise it belongs to the canary that its name finds, unless that one is of another service.
3. A ``Rollback`` belongs where the record of its release does.

All other records belong to the canary that their name finds.
"""

import dataclasses
from collections import defaultdict

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy import service_objects
from daemon.cluster.service_names import ServiceNames
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import Service


class RecordOwners:
    """Assigns records to canaries. The store tells it of each canary."""

    def __init__(self, store: ClusterCache, names: ServiceNames) -> None:
        self._store = store
        self._names = names
        self._by_stable: defaultdict[Service, set[CanaryRef]] = defaultdict(set)
        """The canaries without a controller, by their stable Service."""

    def link(self, canary: Canary) -> None:
        for service in _list_services(canary):
            self._by_stable[service].add(canary.ref)

    def unlink(self, canary: Canary) -> None:
        for service in _list_services(canary):
            discard(self._by_stable, service, canary.ref)

    def list_releases(self, canary: Canary) -> list[CanaryRevision]:
        """The releases of the canary's service, which can belong to the canary."""
        return self._names.releases.of_services(canary.ref.namespace, _list_services(canary))

    def list_namesakes(self, canary: Canary) -> list[CanaryRevision]:
        """The releases of other services that are stored under the name of this canary."""
        own = _list_services(canary)
        records = self._names.releases.stored_under(canary.ref)
        others = [record for record in records if service_objects.read_stable_service(record) not in own]
        if not (own and others):
            return []
        related = service_objects.add_related(service_objects.name_objects(own, canary.stable_workload), records)
        return [record for record in others if related.isdisjoint(service_objects.list_stable_objects(record))]

    def assign[Record: (Rollback, CanaryRevision)](self, record: Record) -> Record:
        """The record with the name of its canary. The same object if it has that name already."""
        ref, kind = self._find(record)
        if (ref, kind) == (record.canary, record.canary_kind):
            return record
        return dataclasses.replace(record, canary=ref, canary_kind=kind, stored_name=record.stored_ref.name)

    def _find(self, record: Rollback | CanaryRevision) -> tuple[CanaryRef, ObjectKind]:
        """The canary of a record, and the kind of its object."""
        if isinstance(record, CanaryRevision):
            return self._find_owner(record), record.canary_kind
        if (release := self._find_release(record)) is None:
            return self._store.find_ref(record.stored_ref), record.canary_kind
        # A person can leave the kind out. The default has a controller, and its rollback would end with its object.
        is_default = record.canary_kind == FLAGGER_CANARY
        return self._find_owner(release), release.canary_kind if is_default else record.canary_kind

    def _find_owner(self, record: CanaryRevision) -> CanaryRef:
        stable = service_objects.read_stable_service(record)
        if stable is None:
            return self._store.find_ref(record.stored_ref)
        refs = sorted(ref for ref in self._by_stable.get(stable, ()) if ref.namespace == record.namespace)
        canaries = filter(None, map(self._store.canary, refs))
        running = next((canary.ref for canary in canaries if _runs(canary, record)), None)
        return running or self._find_by_name(record, refs)

    def _find_release(self, record: Rollback) -> CanaryRevision | None:
        """The record of the release that a rollback is about. A person's request can have the revision of another
        canary, and only Pullback's evaluation excludes that."""
        releases = self._names.releases.of_revision(record.namespace, record.revision)
        same_name = [release for release in releases if release.stored_ref == record.stored_ref]
        return next(reversed(same_name or (releases if record.is_accepted else [])), None)

    def _find_by_name(self, release: CanaryRevision, of_service: list[CanaryRef]) -> CanaryRef:
        """The canary of a release whose version no canary runs. ``of_service`` are the canaries that have the stable
        Service of the release."""
        stored = release.stored_ref
        named = self._store.canary(self._store.find_ref(stored))
        if named is not None and named.ref in of_service:
            return named.ref if stored in named.names else stored
        objects = service_objects.list_stable_objects(release)
        if of_service and (named is not None or self._names.is_foreign(stored, objects)):
            return of_service[0]
        return self._store.find_ref(stored) if named is None else stored


def _list_services(canary: Canary) -> set[Service]:
    return set() if canary.has_controller else service_objects.list_stable_services(canary)


def _runs(canary: Canary, release: CanaryRevision) -> bool:
    is_same = (canary.workload, canary.revision) == (service_objects.read_workload(release), release.revision)
    return is_same and not canary.is_removed
