"""Gives a service without a controller one name, while a pipeline creates and deletes its objects (invariant 28).

A service is known by its stable Service. Its name is the first of these that no other canary has:

1. The name under which it was protected, from the annotation ``pullback.dev/protected-canary`` of that Service.
2. A name in the records of its releases.
3. The usual name for its objects, which the caller knows.

The remaining names still find the service. So do the records that were stored under them.
Each input is an object in the cluster, so all replicas and commands find the same name.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy.discovery import read_recorded_backend
from daemon.model.revision import CanaryRevision, newest
from daemon.model.route import Service
from daemon.traffic.routing.backends import STABLE_ANNOTATION


class ServiceNames:
    """The store tells it of each record of a release."""

    def __init__(self, store: ClusterCache) -> None:
        self._store = store
        self._records: dict[tuple[str, str], CanaryRevision] = {}
        """By namespace and name, those that name a stable Service."""
        self._by_service: defaultdict[Service, set[tuple[str, str]]] = defaultdict(set)

    def replace_record(self, before: CanaryRevision | None, after: CanaryRevision | None) -> set[Service]:
        """Returns the stable Services whose name or last release can be another one now."""
        old, new = _find_service(before), _find_service(after)
        if before is not None and old is not None:
            del self._records[before.namespace, before.name]
            discard(self._by_service, old, (before.namespace, before.name))
        if after is not None and new is not None:
            self._records[after.namespace, after.name] = after
            self._by_service[new].add((after.namespace, after.name))
        is_same = before is not None and after is not None and (old, before.phase) == (new, after.phase)
        return set() if is_same else set(filter(None, (old, new)))

    def find_last_release(self, service: Service) -> CanaryRevision | None:
        return newest(self._list_records(service[0], [service]))

    def list_names(self, namespace: str, stable: Iterable[Service], own: str) -> list[str]:
        """Those of the rules 1 and 2, in their order.

        ``own`` is the name of the canary's object. It is first among the recorded names, because the others can be
        those of a second canary of the same Service.
        """
        services = sorted(stable)
        specs = filter(None, (self._store.services(owner).get(name) for owner, name in services))
        records = sorted(self._list_records(namespace, services), key=lambda one: one.began_at, reverse=True)
        recorded = sorted((record.stored_name or record.canary.name for record in records), key=lambda one: one != own)
        return list(dict.fromkeys(filter(None, (*(spec.protected_canary for spec in specs), *recorded))))

    def _list_records(self, namespace: str, services: Iterable[Service]) -> Iterator[CanaryRevision]:
        """A record of another namespace has no say (invariant 11)."""
        keys = (key for service in services for key in sorted(self._by_service.get(service, ())))
        return (self._records[key] for key in keys if key[0] == namespace)


def _find_service(record: CanaryRevision | None) -> Service | None:
    backend = read_recorded_backend(record, STABLE_ANNOTATION) if record is not None else None
    return backend.key if backend is not None else None
