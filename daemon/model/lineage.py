"""Reads a log of stable versions as a stack. This is the one definition of an undo, and of the last good version.

1. A new version goes on top.
2. A restart or a new label renews the top.
3. A return to a version in the stack is an *undo*. It removes all versions above that one.
4. A *partial* version is one half of the release above it, so the way back leads past it.

So the stack has no version that people have undone, and the return of such a version is a second try:

    Stable gets    Stack         Undone    Last good
    v1             v1
    v2             v2, v1                  v1
    v3             v3, v2, v1              v2
    v1             v1            v3        none, because a revert would undo the undo
    v3             v3, v1                  v1
"""

import dataclasses
import functools
from collections.abc import Sequence
from typing import Protocol

from daemon.model.version import Version


class LogEntry(Protocol):
    @property
    def version(self) -> Version: ...

    @property
    def is_undo(self) -> bool:
        """Whether the release of this entry has returned to the last good version. The log can lack that version, or
        have another stamp."""
        ...

    @property
    def is_partial(self) -> bool: ...


@dataclasses.dataclass(frozen=True, slots=True)
class Lineage[Entry: LogEntry]:
    stack: tuple[Entry, ...] = ()
    """The version that serves, and then the way back."""
    undone: Entry | None = None
    """The version from which people have returned to the one that serves."""

    @property
    def way_back(self) -> tuple[Entry, ...]:
        """The last good version, and those before it. An undo has none."""
        earlier = self.stack[1:] if self.undone is None else ()
        return tuple(entry for entry in earlier if not entry.is_partial)

    def after(self, entry: Entry) -> Lineage[Entry]:
        depths = (depth for depth, kept in enumerate(self.stack) if kept.version.matches(entry.version))
        depth = next(depths, 1 if entry.is_undo else None)
        if depth is None:
            return Lineage((entry, *self.stack))
        undone = next(iter(self.stack[:depth]), self.undone)
        return Lineage((entry, *self.stack[depth + 1 :]), undone)


def trace[Entry: LogEntry](entries: Sequence[Entry]) -> Lineage[Entry]:
    """Builds the stack from ``entries``, which are all versions that stable has run, the newest first."""
    return functools.reduce(Lineage.after, reversed(entries), Lineage())
