"""What both versions have answered during one analysis. People read it, and no decision depends on it.

``status.comparison`` of a ``CanaryRevision`` stores it as JSON text, so that a watch need not parse it.
"""

import dataclasses
from typing import Annotated, NamedTuple

import msgspec

from daemon.model.revision import CanaryRevision

WRITE_SECONDS = 10.0
"""The shortest time between two writes for one release."""

_Number = Annotated[int, msgspec.Meta(ge=0, le=10**15)]


class Counts(NamedTuple):
    requests: _Number = 0
    harmed: _Number = 0
    """The requests that failed, hung, or were refused or redirected."""
    timed: _Number = 0
    milliseconds: _Number = 0
    """What the ``timed`` requests took together."""

    def add(self, other: Counts, times: int = 1) -> Counts:
        return Counts(*(max(0, own + times * added) for own, added in zip(self, other, strict=True)))

    @property
    def harmed_share(self) -> float | None:
        return min(1.0, self.harmed / self.requests) if self.requests else None

    @property
    def mean_milliseconds(self) -> float | None:
        return self.milliseconds / self.timed if self.timed else None


class Answers(NamedTuple):
    counts: Counts = Counts()
    statuses: tuple[tuple[str, _Number], ...] = ()
    """The most frequent statuses with their counts, without plain successes."""


class Row(NamedTuple):
    endpoint: str
    """The endpoint that the row is about. Empty for all requests."""
    canary: Answers
    stable: Answers


class Period(NamedTuple):
    """What both versions have answered between ``start`` and ``end``, which are seconds since 1970."""

    start: _Number
    end: _Number
    canary: Counts
    stable: Counts


@dataclasses.dataclass(frozen=True, slots=True)
class StoredComparison:
    attempt: int
    rows: tuple[Row, ...] = ()
    """The row for all requests, and then those of the endpoints that differ most."""
    course: tuple[Period, ...] = ()
    final: bool = False
    """The comparison includes the last requests of the analysis."""

    def dump(self) -> str:
        return msgspec.json.encode(self).decode()


def read_comparison(record: CanaryRevision | None) -> StoredComparison | None:
    """The comparison that a record stores. None if it is missing, unreadable, or about an earlier analysis."""
    if record is None or not record.comparison:
        return None
    try:
        found = msgspec.json.decode(record.comparison, type=StoredComparison)
    except msgspec.MsgspecError, RecursionError, UnicodeError:
        return None
    return found if found.attempt == record.attempt else None
