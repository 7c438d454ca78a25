"""Remembers objects that exceed a limit or have an unexpected form.

Their last readable version stays in the store: they count as neither changed nor deleted. An active rollback therefore
stays active, and no new decision uses the unreadable version.
"""

import dataclasses
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from typing import override

_MAX_LARGE_OBJECTS_BYTES = 48 * 1024 * 1024
"""Memory for the large objects of one namespace. Ten objects of the maximum size need it."""


@dataclasses.dataclass(frozen=True, slots=True)
class UnreadableObject:
    """An object that cannot be read. ``versions`` counts the unreadable versions since the last readable one."""

    kind: str
    namespace: str
    name: str
    version: str
    problem: str
    versions: int = 1

    @override
    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}: {self.problem}"


class UnreadableObjects:
    """The objects that cannot be read at present. ``report`` is called for the first, second, fourth, eighth …
    unreadable version of an object."""

    def __init__(self) -> None:
        self._objects: dict[tuple[str, str, str], UnreadableObject] = {}
        self.report: Callable[[UnreadableObject], None] = lambda _: None

    def update(self, kind: str, namespace: str, name: str, version: str, problem: str) -> None:
        """Notes one observed version of an object. ``problem`` is empty if it is readable, or if the object is
        deleted."""
        key = (kind, namespace, name)
        if not problem:
            self._objects.pop(key, None)
            return
        known = self._objects.get(key)
        if known is not None and (known.version, known.problem) == (version, problem):
            return
        versions = 1 if known is None else known.versions + 1
        unreadable = UnreadableObject(kind, namespace, name=name, version=version, problem=problem, versions=versions)
        self._objects[key] = unreadable
        is_power_of_two = not versions & (versions - 1)
        if is_power_of_two:
            self.report(unreadable)

    def problem(self, kind: str, namespace: str, name: str) -> str:
        """Why an object cannot be read. Empty if it is readable or does not exist."""
        found = self._objects.get((kind, namespace, name))
        return found.problem if found is not None else ""

    def all(self) -> tuple[UnreadableObject, ...]:
        return tuple(self._objects.values())

    def counts(self) -> Mapping[str, int]:
        """The number of unreadable objects by kind."""
        return Counter(one.kind for one in self._objects.values())

    def warning(self) -> str:
        """Counts the unreadable objects by kind, in one line without their names. Empty if every object is readable."""
        counts = ", ".join(f"{count} {kind}" for kind, count in sorted(self.counts().items()))
        return f"objects that cannot be read: {counts}; the log and `pullback doctor` name them" if counts else ""


class LargeObjects:
    """Limits the memory for large objects of one namespace. Its users could otherwise use up the daemon's memory."""

    def __init__(self, smallest: int) -> None:
        """``smallest``: the memory in bytes from which an object is large."""
        self._smallest = smallest
        self._sizes: defaultdict[str, dict[tuple[str, str], int]] = defaultdict(dict)
        """The size of each large object: by namespace, then by kind and name."""

    def update(self, kind: str, namespace: str, name: str, size: int) -> str:
        """Notes the ``size`` of one observed version in bytes, which is 0 if the object is deleted.

        Returns why this version must not be read. The previous one then stays in the store.
        """
        sizes = self._sizes[namespace]
        key = (kind, name)
        before = sizes.pop(key, 0)
        if size < self._smallest:
            if not sizes:
                del self._sizes[namespace]
            return ""

        is_too_much = sum(sizes.values()) + size > _MAX_LARGE_OBJECTS_BYTES
        if before or not is_too_much:
            sizes[key] = before if is_too_much else size
        if not is_too_much:
            return ""
        return (
            f"the large objects of namespace {namespace} need more than {_MAX_LARGE_OBJECTS_BYTES >> 20} MiB of memory"
        )
