"""Chooses the next reads within a share of the CPU. Pure.

Each read has a shortest and a longest pause. Reads that are only *possible* get a small share of a core, which gives a
few releases their full speed. Reads that are *due* get the whole share. If that is too little, all pauses grow by the
same factor, so no service waits for ever.
"""

from collections.abc import Iterable
from typing import NamedTuple

SPARE_SHARE = 0.15
_SAVED_SECONDS = 0.15
"""The most CPU time that reads can use at once. Alerts share the event loop with them."""
_REMEMBERED_UNITS = 200.0
_CREDIT_SECONDS = 0.5
"""Counters that are in memory already must not wait until a large list of pods is paid for."""


class Pause(NamedTuple):
    """The seconds between two reads."""

    shortest: float
    longest: float

    @staticmethod
    def between(shortest: float, longest: float) -> Pause:
        return Pause(shortest, max(shortest, longest))


class Request[Key](NamedTuple):
    """A read whose shortest pause is over. ``lateness`` is its wait in longest pauses, so it is due from 1."""

    key: Key
    lateness: float
    cpu_seconds: float
    has_credit: bool = False


class UnitCost(NamedTuple):
    """What one comparison, or the read of one pod, has recently cost. It limits how many start at once."""

    spent: float = 0.02
    units: float = 10.0

    @property
    def seconds(self) -> float:
        return self.spent / self.units

    def add(self, spent: float, units: float) -> UnitCost:
        kept = _REMEMBERED_UNITS / (_REMEMBERED_UNITS + units)
        return UnitCost(self.spent * kept + spent, self.units * kept + units)


class Budget(NamedTuple):
    """The CPU seconds that are ``left`` for due reads, and those that are ``spare`` for the others."""

    left: float = _SAVED_SECONDS
    spare: float = _SAVED_SECONDS

    def after(self, seconds: float, share: float, spent: float) -> Budget:
        left = self.left + share * seconds - spent
        # Due reads can exceed the spare share for hours. That debt must not slow the next single release.
        spare = max(-_SAVED_SECONDS, self.spare + min(share, SPARE_SHARE) * seconds - spent)
        saved = max(_SAVED_SECONDS, share * seconds)
        return Budget(min(left, saved), min(spare, saved))

    def choose[Key](self, requests: Iterable[Request[Key]]) -> list[Key]:
        """The latest first."""
        chosen, planned = [], 0.0
        for request in sorted(requests, key=lambda request: -request.lateness):
            if request.lateness < 1:
                available = min(self.left, self.spare)
            else:
                available = min(self.left + _CREDIT_SECONDS, _SAVED_SECONDS) if request.has_credit else self.left
            if planned < available:
                chosen.append(request.key)
                planned += request.cpu_seconds
        return chosen
