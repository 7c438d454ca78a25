"""Counts the requests whose clients gave up behind Linkerd, which gives them no status. Pure.

Such a request is counted when it begins, and never again. Linkerd has no gauge of the requests in progress, so only
those count that exceed what can still be under way.
"""

import math
from typing import NamedTuple

from daemon.model.measurements import GIVEN_UP, RequestCounters, add_up

_PATIENCE_SECONDS = 4.0
"""A request can be under way for this time, plus ``_TIMES_USUAL`` times stable's mean."""
_TIMES_USUAL = 3.0
"""A request can be under way for so many times stable's mean, plus ``_PATIENCE_SECONDS``."""
_FEW = 3
_MEMORY_SECONDS = 10.0


class GivenUp(NamedTuple):
    """The unanswered requests of one version. ``waiting`` requests have begun, have no answer, and do not count as
    given up yet. ``begun`` are the requests of the last ``seconds``."""

    waiting: float = 0.0
    begun: float = 0.0
    seconds: float = 0.0

    def add(self, served: RequestCounters, seconds: float, usual_seconds: float) -> tuple[GivenUp, RequestCounters]:
        """Adds one interval. Returns the new state, and the counters of the interval with the requests that are now
        known to be given up."""
        if not (served.unanswered or self.waiting):
            return GivenUp(), served
        kept = math.exp(-seconds / _MEMORY_SECONDS)
        begun = self.begun * kept + max(0.0, served.requests + served.unanswered)
        covered = self.seconds * kept + seconds
        waiting = max(0.0, self.waiting + served.unanswered)
        under_way = _FEW + begun / covered * (_PATIENCE_SECONDS + _TIMES_USUAL * usual_seconds)
        new = math.floor(max(0.0, min(waiting - under_way, served.unanswered)))
        given_up = RequestCounters(new, rejected=new, other_rejected=new, abandoned=new, statuses=((GIVEN_UP, new),))
        completed = add_up((served, given_up)) if new else served
        return GivenUp(waiting - new, begun, covered), completed
