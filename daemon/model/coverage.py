"""Which faults of a canary Pullback would see, for the protocol that its users speak (invariant 14)."""

import dataclasses
import enum
from collections.abc import Sequence
from typing import Any

from daemon.model.blind_spots import BlindSpot
from daemon.util.parsing.lenient import mapping, sequence, text

HTTP = "HTTP"
GRPC = "gRPC"


class Fault(enum.StrEnum):
    ERRORS = "errors"
    REFUSALS = "refusals"
    SLOW = "slow answers"
    HANGS = "hangs"
    CLOSED = "closed connections"


@dataclasses.dataclass(frozen=True, slots=True)
class Coverage:
    """The faults that Pullback would see in the traffic of a service. ``remedy`` makes it see more of the ``missed``
    faults."""

    seen: frozenset[Fault]
    protocol: str = HTTP
    remedy: str = ""
    blind_spots: frozenset[BlindSpot] = frozenset()
    """The blind spots that follow from the source of the counters."""

    @property
    def missed(self) -> list[Fault]:
        return [fault for fault in Fault if fault not in self.seen]

    def describe_missed(self) -> str:
        return _list(self.missed)

    def describe(self) -> str:
        """Says which faults Pullback sees and which it can miss, in a sentence without its full stop."""
        if not self.seen:
            return f"In {self.protocol} traffic, Pullback can miss {self.describe_missed()}"
        seen = _list([fault for fault in Fault if fault in self.seen])
        missed = f", and can miss {self.describe_missed()}" if self.missed else ""
        return f"In {self.protocol} traffic, Pullback sees {seen}{missed}"

    def as_json(self) -> dict[str, Any]:
        return {
            "protocol": self.protocol,
            "sees": [fault.value for fault in Fault if fault in self.seen],
            "misses": [fault.value for fault in self.missed],
            "remedy": self.remedy or None,
            "blindSpots": sorted(spot.value for spot in self.blind_spots),
        }


def read_coverage(document: object) -> Coverage | None:
    """Parses the result of ``as_json``. Returns None for the evidence of an earlier version of Pullback, which has no
    coverage."""
    fields = mapping(document)
    if not fields:
        return None
    seen = frozenset(fault for fault in Fault if fault.value in sequence(fields.get("sees")))
    blind_spots = frozenset(spot for spot in BlindSpot if spot.value in sequence(fields.get("blindSpots")))
    return Coverage(seen, GRPC if fields.get("protocol") == GRPC else HTTP, text(fields.get("remedy")), blind_spots)


def _list(faults: Sequence[Fault]) -> str:
    return " and ".join(filter(None, (", ".join(faults[:-1]), *faults[-1:])))
