"""Keeps the weight of a canary that gets requests, and has never answered one. Pure.

The other holds end when they find no proof. This one must not: a higher weight would only lose more requests.
Where a gateway counts both versions together, this is also the quickest proof of a canary that nobody can reach.
"""

import dataclasses

from daemon.detection.policy.requests.unanswered import count_closed
from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.service import Reading
from daemon.model.measurements import RequestCounters
from daemon.model.release_memory import OUTAGE_SECONDS, Source
from daemon.model.verdict import CanaryVerdict, VerdictState

_ENOUGH_REQUESTS = 3
_CLEAR_SECONDS = 10.0
"""Losses of about the canary's share are proof after this time. A pod that is ready before it listens loses requests
for no longer."""
_CLEAR_REQUESTS = 10
_SHARE_BY_CHANCE = 1.5


def _count_lost(counters: RequestCounters) -> float:
    return min(counters.requests, count_closed(counters) + counters.abandoned)


@dataclasses.dataclass(frozen=True, slots=True)
class NoAnswer:
    """The losses of a canary before its first answer: ``lost`` of about ``sent`` requests have got none, the first one
    ``seconds`` ago."""

    has_answered: bool = False
    sent: float = 0.0
    lost: float = 0.0
    seconds: float = 0.0
    source: Source | None = None
    """The source that counts the lost requests."""
    knows_pods: bool = False
    """Whether the pods of stable count their answers, so that those of the canary would."""
    is_undivided: bool = False
    """Whether the source counts both versions together, so that no comparison of the versions sees these losses."""

    def add(self, reading: Reading, share: float) -> NoAnswer:
        if reading.canary is not None:
            sent = reading.canary.requests
            lost = _count_lost(reading.canary)
            if sent > lost:
                return NoAnswer(has_answered=True)
        elif self.knows_pods:
            sent = share * reading.stable.requests
            lost = _count_lost(reading.stable)
        else:
            return self

        knows_pods = self.knows_pods or (reading.source is Source.PODS and reading.stable.requests > 0)
        source = self.source or (reading.source if lost else None)
        if source not in {None, reading.source}:
            return dataclasses.replace(self, knows_pods=knows_pods)
        seconds = self.seconds + reading.seconds if source else 0.0
        return NoAnswer(
            has_answered=False,
            sent=self.sent + sent,
            lost=self.lost + lost,
            seconds=seconds,
            source=source,
            knows_pods=knows_pods,
            is_undivided=reading.canary is None,
        )

    @property
    def _is_proof(self) -> bool:
        """Whether the losses prove that the canary fails. If the gateway loses far more than the canary's share, stable
        loses requests too, and the proof takes longer."""
        is_own_share = self.is_undivided and _CLEAR_REQUESTS <= self.lost <= _SHARE_BY_CHANCE * self.sent
        return self.seconds >= (_CLEAR_SECONDS if is_own_share else OUTAGE_SECONDS) and self.lost >= _ENOUGH_REQUESTS

    def apply(self, verdict: CanaryVerdict, *, may_fail: bool) -> CanaryVerdict:
        if self.lost < max(1.0, self.sent / 2) or verdict.state is VerdictState.FAILING or verdict.is_struck:
            return verdict
        evidence = f"the canary has answered no request, and {self.lost:,.0f} have ended without an answer"
        found = dataclasses.replace(verdict, evidence=evidence, rule=RuleName.NO_FIRST_ANSWER)
        if may_fail and self._is_proof:
            return dataclasses.replace(found, state=VerdictState.FAILING, is_lasting=False)
        if verdict.state is VerdictState.SUSPECT:
            return verdict
        return dataclasses.replace(found, state=VerdictState.SUSPECT, awaits_evidence=False)
