"""Finds a rare endpoint whose requests hang or lose their connection. Pure.

The application counts no such request, and a gateway counts it without its endpoint. So the evidence has two parts:
the canary no longer answers the endpoint, and the gateway has lost about as many requests as that endpoint gets.
"""

import dataclasses
import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from daemon.detection.policy.requests.durations import count_slow_answers
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import ATTEMPT_SECONDS, Level, rate
from daemon.detection.policy.requests.persistence import Tally, log_ratio, total
from daemon.detection.policy.rules import RuleName
from daemon.model.measurements import MAX_ENDPOINTS, Harm, RequestCounters, count_harmed

NO_ANSWER = frozenset({"502", "503", "504"})
_NEEDED = {Level.LASTING: (7, 8.0), Level.CLEAR: (4, 5.0), Level.SUSPECTED: (2, 2.0)}
"""What each level needs: the fewest attempts, and the log-likelihood ratio of each part of the evidence."""
_TIMES = 3.0
"""By this factor, the lost requests must exceed those of stable, and can differ from the missing answers."""
_RARE = 0.1
"""The rule applies only below this share of lost requests. The harm of a larger part is clear in the total."""


def count_closed(counters: RequestCounters) -> float:
    """The requests for which a gateway reports that no pod has answered."""
    return sum(count for status, count in counters.statuses if status.name in NO_ANSWER)


def with_only_closed(counters: RequestCounters) -> RequestCounters:
    return dataclasses.replace(counters, failed=count_closed(counters))


def count_hung(counters: RequestCounters, usual_seconds: float) -> float:
    """The requests whose clients gave up after they had waited for seconds."""
    return counters.abandoned and min(counters.abandoned, count_slow_answers(counters, usual_seconds, at_most=False)[1])


class _Sums(NamedTuple):
    """The requests and the lost ones at the gateway, and the answers that the pods have counted."""

    seconds: float = 0.0
    canary: Tally = (0.0, 0.0)
    stable: Tally = (0.0, 0.0)
    attempts: int = 0
    canary_answers: float = 0.0
    stable_answers: float = 0.0


class _Gap(NamedTuple):
    """The answers of stable for one endpoint since the last one of the canary, and the sums at that time."""

    start: _Sums
    answers: float = 0.0


@dataclasses.dataclass(frozen=True, slots=True)
class Unanswered:
    """Follows the lost requests at the gateways, and the ``gaps`` in the canary's answers by endpoint."""

    sums: _Sums = dataclasses.field(default_factory=_Sums)
    attempt_at: float = -math.inf
    gaps: Mapping[str, _Gap] = frozendict()

    def add_sent(self, sent: tuple[RequestCounters, RequestCounters], usual_seconds: float, now: float) -> Unanswered:
        """Adds one interval of the gateways."""
        new, old = (_tally(one, usual_seconds) for one in sent)
        sums = self.sums._replace(
            seconds=now, canary=total((self.sums.canary, new)), stable=total((self.sums.stable, old))
        )
        if new[1] and now - self.attempt_at >= ATTEMPT_SECONDS:
            return Unanswered(sums._replace(attempts=sums.attempts + 1), now, self.gaps)
        return Unanswered(sums, self.attempt_at, self.gaps)

    def add_served(self, canary: RequestCounters, stable: RequestCounters) -> Unanswered:
        """Adds one interval of the pods."""
        sums = self.sums._replace(
            canary_answers=self.sums.canary_answers + canary.requests,
            stable_answers=self.sums.stable_answers + stable.requests,
        )
        gaps = dict(self.gaps)
        for one in (*stable.endpoints, *canary.endpoints):
            is_scan = count_harmed(one.statuses, Harm.REFUSED) >= one.requests
            if one.name not in gaps and len(gaps) < MAX_ENDPOINTS and not is_scan:
                gaps[one.name] = _Gap(_Sums())
        for one in stable.endpoints:
            if gap := gaps.get(one.name):
                gaps[one.name] = _Gap(gap.start, gap.answers + one.requests)
        gaps |= {one.name: _Gap(sums) for one in canary.endpoints if one.name in gaps}
        return Unanswered(sums, self.attempt_at, gaps)

    def find(self, tolerance: float) -> Iterator[Sign]:
        """Yields a sign for each endpoint that the canary leaves unanswered. ``tolerance`` is the part of its requests
        that any canary may lose."""
        for name, gap in self.gaps.items():
            if level := self._weigh(gap, tolerance):
                new = _since(self.sums.canary, gap.start.canary)
                old = _since(self.sums.stable, gap.start.stable)
                text = (
                    f"{new[1]:,.0f} requests got no answer from the canary, and {old[1]:,.0f} from stable; "
                    f"the canary has answered no request to {name}, and stable {gap.answers:,.0f}"
                )
                seconds = self.sums.seconds - gap.start.seconds
                sign = Sign(text, level, is_from_start=not gap.start.canary_answers, seconds=seconds)
                yield sign._replace(rule=RuleName.UNANSWERED_ENDPOINT)

    def list_harmful(self) -> list[str]:
        return [name for name, gap in self.gaps.items() if self._weigh(gap, 0.0) in {Level.CLEAR, Level.LASTING}]

    def _weigh(self, gap: _Gap, tolerance: float) -> Level | None:
        now = self.sums
        start = gap.start
        attempts = now.attempts - start.attempts
        all_answers = now.stable_answers - start.stable_answers
        if not (attempts and all_answers):
            return None
        canary = _since(now.canary, start.canary)
        share = gap.answers / all_answers
        if not max(tolerance, share / _TIMES) < rate(canary) < min(_RARE, share * _TIMES):
            return None
        allowed = _TIMES * max(rate(_since(now.stable, start.stable)), rate(now.stable))
        of_lost = log_ratio(canary, (now.stable[0], now.stable[0] * allowed))
        of_missing = gap.answers * math.log1p((now.canary_answers - start.canary_answers) / all_answers)
        for level, (fewest, needed) in _NEEDED.items():
            if attempts >= fewest and min(of_lost, of_missing) >= needed:
                return level
        return None


def _tally(counters: RequestCounters, usual_seconds: float) -> Tally:
    return counters.requests, count_closed(counters) + count_hung(counters, usual_seconds)


def _since(now: Tally, before: Tally) -> Tally:
    return now[0] - before[0], now[1] - before[1]
