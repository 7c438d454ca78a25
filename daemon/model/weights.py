"""What the weights of a route object mean to its data plane."""

import dataclasses
import enum
from collections.abc import Iterable


class AllZero(enum.Enum):
    """What happens to the requests of a rule whose weights are all 0."""

    FAIL = "fail"
    """The requests get errors."""
    EQUAL_PARTS = "equal-parts"
    """Each backend gets the same part of the requests."""
    UNDEFINED = "undefined"
    """The data plane does not define what happens. Pullback assumes that the canary gets all requests."""


@dataclasses.dataclass(frozen=True, slots=True)
class WeightSemantics:
    """How a data plane reads the weights of a rule."""

    default: int = 1
    """The weight of a backend if the object states none."""
    largest: int = 2**31 - 1
    """The largest weight that the API server accepts."""
    all_zero: AllZero = AllZero.FAIL

    def apply(self, stated: Iterable[object]) -> tuple[int | None, ...]:
        """The weights that the data plane applies, for the stated ones. ``None`` if a weight is unreadable."""
        weights = tuple(self.default if one is None else self._read(one) for one in stated)
        gets_all = len(weights) == 1 and (weights[0] is None or self.all_zero is not AllZero.FAIL)
        are_equal = self.all_zero is AllZero.EQUAL_PARTS and all(one == 0 for one in weights)
        return (1,) * len(weights) if gets_all or are_equal else weights

    def _read(self, stated: object) -> int | None:
        return stated if type(stated) is int and 0 <= stated <= self.largest else None


FULL_PERCENT = 100.0
TOLERANCE_PERCENT = 0.01
"""Percentages that differ by less than this are the same weight. Weights are whole numbers, but percentages computed
from them are floats."""


def is_same_weight(one: float, other: float) -> bool:
    return abs(one - other) < TOLERANCE_PERCENT


def exceeds(weight: float, limit: float) -> bool:
    return weight > limit and not is_same_weight(weight, limit)
