"""Decides how often pods are read, so that their answers take only a small share of a core. Pure."""

import dataclasses
import math
import statistics
from collections.abc import Iterable, Sequence

ACTING_SHARE = 0.016
"""The share of a pod's time that its answers may take while the detection acts. The average answer takes longer than
the fastest, so this leaves room below 3%."""
REPORTING_SHARE = 0.004
"""The share of a pod's time that its answers may take while the detection only reports."""
EXTRA_SHARE = 0.005
"""The further share of a pod's time for the histograms of a sidecar, and for the application behind it."""
_GATEWAY_SHARE = 0.048
"""The share of each gateway replica's time that its answers may take, which leaves room below 5%."""
_MAX_UNCERTAIN_GATEWAY_SECONDS = 0.15
"""The highest cost that is assumed for a gateway with few answers: what Traefik needs for a page with 3,000 series."""
_MIN_ANSWERS = 3
"""The cost of a read is known from so many answers on. The first answers of a process are slow, so they alone decide
nothing."""
_MAX_ANSWERS = 10
"""The cost of a read comes from so many last answers."""
_CERTAIN_ANSWERS = 5
"""From so many answers on, their cost counts in full."""
_MAX_UNCERTAIN_SECONDS = 0.1
"""The highest cost that is assumed with fewer than ``_CERTAIN_ANSWERS``. One busy moment can delay all of the first
answers, and must not cause a long pause."""
_MIN_PAUSE_SECONDS = 0.2
"""A pause up to this length counts as none, because no measurement follows sooner anyway."""
_MAX_CANARY_SECONDS = 0.08
_OUTLIER = 3.0


@dataclasses.dataclass(frozen=True, slots=True)
class ReadCost:
    """The seconds that the last answers of one pod took."""

    answers: tuple[float, ...] = ()

    def add(self, seconds: float) -> ReadCost:
        return ReadCost((*self.answers, seconds)[-_MAX_ANSWERS:])

    @property
    def seconds(self) -> float:
        """The work of one answer. The fastest one has waited least for other requests and for the network."""
        if len(self.answers) < _MIN_ANSWERS:
            return 0.0
        fastest = min(self.answers)
        return fastest if len(self.answers) >= _CERTAIN_ANSWERS else min(fastest, _MAX_UNCERTAIN_SECONDS)


def pause_after(cost: float, share: float) -> float:
    """The seconds from one read of this cost to the next."""
    return cost / share if cost / share > _MIN_PAUSE_SECONDS else 0.0


def pause_of_gateway(replicas: Iterable[ReadCost]) -> float:
    """The seconds between two reads of one gateway. Each of the ``replicas`` has answered."""
    costs = [
        min(*replica.answers, math.inf if len(replica.answers) >= _MIN_ANSWERS else _MAX_UNCERTAIN_GATEWAY_SECONDS)
        for replica in replicas
    ]
    # A new replica has few series yet, and an overloaded one must not blind the detection.
    return pause_after(statistics.median(costs), _GATEWAY_SHARE)


def cost_of_round(canary: Sequence[float], stable: Sequence[float]) -> float:
    """The cost that sets the pace for pods with these costs. Both versions must be read at the same moments.

    A stable pod that costs far more than the others does not set the pace: it is read less often. A canary that answers
    very slowly, unlike stable, is probably overloaded, and must not escape the measurement by that.
    """
    usual = statistics.median_low(stable) if stable else 0.0
    of_stable = max((cost for cost in stable if cost <= _OUTLIER * usual), default=0.0)
    return max(of_stable, min(max(canary, default=0.0), _MAX_CANARY_SECONDS))
