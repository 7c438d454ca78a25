"""Adds the answers that break off to the counts of Traefik, which leaves them out. Pure.

The application counts such an answer as a success, so the pods have more answers than the gateway. Direct callers have
the same effect. But Traefik takes turns by weight, so only lost answers are also missing in the canary's share.
"""

import dataclasses
import math

from daemon.model.measurements import INCOMPLETE, GatewayInterval, RequestCounters, add_up

_ROUTE_SECONDS = 10.0
"""How long a gateway can still apply the earlier weight."""
_READ_SECONDS = 1.5
"""Pods and gateways are not read at the same moment, but about so many seconds apart."""
_FEW = 3
"""The counts of pods and gateways can always differ by so many answers, because they are not read at the same
moment."""
_ROUNDS_APART = 1.5
"""The reads of pods and of a large gateway can be so many of its pauses apart. A round itself takes time, too."""
_TIMES = 2.0
"""By this factor, the two differences can disagree, and the canary can take longer than stable."""


@dataclasses.dataclass(frozen=True, slots=True)
class Uncounted:
    """The answers that the gateway lacks according to the pods, and according to the weight. ``added`` of them count.

    ``ratio``: the canary's requests for each one of stable, by the weight of the last ``seconds``.
    """

    by_pods: float = 0.0
    by_weight: float = 0.0
    added: int = 0
    ratio: float = math.inf
    seconds: float = 0.0
    has_direct_callers: bool = False
    is_confirmed: bool = False
    """Whether the weight has once agreed with the pods. From then on, their count is enough."""

    def restart(self) -> Uncounted:
        return Uncounted(is_confirmed=self.is_confirmed)

    def add(self, served: float, sent: GatewayInterval, ratio: float, seconds: float) -> Uncounted:
        """Adds one interval, in which the canary's pods have ``served`` so many requests. They can be read less often,
        so the sums begin with one of their reads."""
        by_pods = self.by_pods + served - sent.canary.requests
        if self.is_confirmed:
            return dataclasses.replace(self, by_pods=by_pods, by_weight=by_pods, ratio=ratio)
        if ratio != self.ratio:
            return dataclasses.replace(self, ratio=ratio, seconds=0.0)
        if self.seconds <= _ROUTE_SECONDS:
            waited = self.seconds + seconds
            return dataclasses.replace(self, seconds=waited if served else min(waited, _ROUTE_SECONDS))
        by_weight = self.by_weight + ratio * sent.stable.requests - sent.canary.requests
        return dataclasses.replace(self, by_pods=by_pods, by_weight=by_weight)

    def complete(
        self, served: float, sent: GatewayInterval, rate: float, usual_seconds: float
    ) -> tuple[Uncounted, GatewayInterval]:
        """Returns the new state, and ``sent`` with the answers that have certainly broken off.

        ``rate`` and ``usual_seconds`` are those of stable. An application can count a stream when it begins.
        """
        apart_seconds = max(_READ_SECONDS, _ROUNDS_APART * sent.round_seconds)
        under_way = _FEW + self.ratio * rate * (apart_seconds + _TIMES * usual_seconds)
        if self.has_direct_callers or self.by_pods > _TIMES * max(0.0, self.by_weight) + under_way:
            return dataclasses.replace(self, has_direct_callers=True), sent
        # After a stall, many answers leave at once. Only a later read of the gateway shows whether they have arrived.
        new = math.floor(min(self.by_pods - served, self.by_weight) - under_way) - self.added
        has_stable_other_callers = self.by_weight > _TIMES * self.by_pods
        if new <= 0 or not sent.stable.requests or has_stable_other_callers:
            return self, sent
        canary = add_up((sent.canary, RequestCounters(new, new, statuses=((INCOMPLETE, new),))))
        confirmed = dataclasses.replace(self, added=self.added + new, is_confirmed=True)
        return confirmed, dataclasses.replace(sent, canary=canary)
