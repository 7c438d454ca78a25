"""Finds the records of releases without a controller by what they say, whichever canary they belong to."""

import enum
from collections import defaultdict
from collections.abc import Hashable, Iterable

from daemon.cluster.indexes import discard
from daemon.cluster.policy import service_objects
from daemon.cluster.policy.service_objects import ObjectName
from daemon.model.canary import CanaryRef
from daemon.model.revision import CanaryRevision, newest
from daemon.model.route import Service


class _By(enum.Enum):
    STABLE_SERVICE = enum.auto()
    CANARY_OBJECT = enum.auto()
    STORED_NAME = enum.auto()
    REVISION = enum.auto()


class ReleaseIndex:
    """An index of the records that name a stable Service. Each query returns the oldest first.

    A query finds only records of one namespace, so those of another have no say (invariant 11).
    """

    def __init__(self) -> None:
        self._records: dict[str, dict[str, CanaryRevision]] = {}
        """The records, by namespace and name."""
        self._names: defaultdict[tuple[str, _By, Hashable], set[str]] = defaultdict(set)

    def replace(self, before: CanaryRevision | None, after: CanaryRevision | None) -> list[CanaryRevision]:
        """Replaces ``before`` with ``after``. Returns those of the two whose change can concern the name or the last
        release of a service."""
        old = _list_keys(before) if before is not None else []
        new = _list_keys(after) if after is not None else []
        if before is not None and old:
            self._remove(before, old)
        if after is not None and new:
            self._records.setdefault(after.namespace, {})[after.name] = after
            for key in new:
                self._names[key].add(after.name)
        if before is not None and after is not None and (set(old), before.phase) == (set(new), after.phase):
            return []
        return [record for record, keys in ((before, old), (after, new)) if record is not None and keys]

    def _remove(self, record: CanaryRevision, keys: Iterable[tuple[str, _By, Hashable]]) -> None:
        del self._records[record.namespace][record.name]
        if not self._records[record.namespace]:
            del self._records[record.namespace]
        for key in keys:
            discard(self._names, key, record.name)

    def of_services(self, namespace: str, stable: Iterable[Service]) -> list[CanaryRevision]:
        return self._find(namespace, _By.STABLE_SERVICE, stable)

    def find_last(self, stable: Service) -> CanaryRevision | None:
        return newest(self.of_services(stable[0], [stable]))

    def with_canary_objects(self, namespace: str, objects: Iterable[ObjectName]) -> list[CanaryRevision]:
        return self._find(namespace, _By.CANARY_OBJECT, objects)

    def stored_under(self, ref: CanaryRef) -> list[CanaryRevision]:
        return self._find(ref.namespace, _By.STORED_NAME, [ref.name])

    def of_revision(self, namespace: str, revision: str) -> list[CanaryRevision]:
        return self._find(namespace, _By.REVISION, [revision])

    def _find(self, namespace: str, by: _By, values: Iterable[Hashable]) -> list[CanaryRevision]:
        names = {*self._names.get((namespace, by, value), ()) for value in values}
        records = (self._records[namespace][name] for name in names)
        return sorted(records, key=lambda record: (record.began_at, record.created_at, record.name))


def _list_keys(record: CanaryRevision) -> list[tuple[str, _By, Hashable]]:
    stable = service_objects.read_stable_service(record)
    if stable is None:
        return []
    return [
        (record.namespace, _By.STABLE_SERVICE, stable),
        (record.namespace, _By.STORED_NAME, record.stored_ref.name),
        (record.namespace, _By.REVISION, record.revision),
        *((record.namespace, _By.CANARY_OBJECT, one) for one in service_objects.list_canary_objects(record)),
    ]
