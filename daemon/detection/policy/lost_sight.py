"""Lost sight is not health (invariant 26). Pure.

* A source has *measured* a service once it has counted requests of stable. Other sources do not matter here.
* Pullback has lost sight while such a source fails, and no other one compares the versions. The weight then stays.
* Too few requests are no failure. Many libraries create their counters with the first request, so a pod that answers
  without them fails only when it should have had enough requests for a verdict.
* The step has usually expired by the time the reads work again. So the hold lasts until Pullback has watched for as
  long as it was blind, up to 20 seconds. Otherwise, a version would ship on the evidence from before the loss.
"""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import NamedTuple

from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.service import Reading
from daemon.model.release_memory import LOST_SIGHT_PAGE_TIME, CanarySight, ReleaseMemory, Source, SourceSight
from daemon.model.verdict import JUDGED_REQUESTS, CanaryVerdict, VerdictState

_MOST_OWED_SECONDS = 20.0
_FIRST_SERIES_SECONDS = 5.0
"""The time from the first weight until a pod has answered a request, and Pullback has read its new counter."""


class Look(NamedTuple):
    """What the last reads of one source have shown."""

    has_counted: bool
    """Whether the source has counted requests of stable."""
    sight: SourceSight | None = None
    """Whether the source reads the canary, and why not. None if the canary has not been read yet, as by a new
    leader."""
    missing_counters: str = ""
    """The problem in words, if the canary's pods answer without the counters that stable has."""
    stable_problem: str = ""
    """The problem in words, if only the pods of stable do not answer."""


type Looks = Mapping[Source, Look]
"""The look at each source. A source that cannot work for this service is left out."""


def add_measured(measured: frozenset[Source], looks: Looks) -> frozenset[Source]:
    return frozenset(source for source, look in looks.items() if look.has_counted or source in measured)


def pass_on(sight: CanarySight) -> frozenset[Source]:
    """The sources that the next release relies on. People hear only once of one that another has replaced."""
    kept = (known for known in sight.sources if sight.is_blind or known.compares or not known.problem)
    return frozenset(known.source for known in kept)


def expect_requests(memory: ReleaseMemory, reading: Reading, share: float, at: datetime.datetime) -> CanarySight:
    """Adds the requests that the canary should have had beside those of stable."""
    sight = memory.sight
    if sight.expected_requests is None or reading.source is not Source.PODS or share == 1:
        return sight
    expected = reading.stable.requests / reading.coverage * share / (1 - share)
    seconds_with_weight = min(reading.seconds, (at - max(memory.raised_at, default=at)).total_seconds())
    most = JUDGED_REQUESTS * seconds_with_weight / _FIRST_SERIES_SECONDS
    return dataclasses.replace(sight, expected_requests=sight.expected_requests + min(expected, most))


def observe(before: CanarySight, measured: frozenset[Source], looks: Looks) -> CanarySight:
    """Updates the state of each source from its last reads. A source that has not been read keeps its stored state."""
    stored = {known.source: known for known in before.sources}
    sources = []
    expected = before.expected_requests
    for source in sorted(add_measured(measured.union(stored), looks)):
        _, seen, missing_counters, stable_problem = looks[source]
        if stable_problem and before.is_lasting:
            # Alone, it must not hold the fix of a stable version that hangs. But it keeps sight from returning.
            seen = SourceSight(source, stable_problem)
        if source is Source.PODS and seen is not None:
            expected = (expected or 0.0) if missing_counters else None
            if expected is not None and expected >= JUDGED_REQUESTS:
                seen = SourceSight(source, missing_counters)
        sources.append(seen or stored.get(source, SourceSight(source)))
    return dataclasses.replace(before, sources=tuple(sources), expected_requests=expected)


def advance(sight: CanarySight, at: datetime.datetime, seconds: float, *, is_spared: bool) -> CanarySight:
    """Begins and ends the hold. ``seconds`` have passed since the last call."""
    if is_spared or (not sight.is_blind and sight.owed_seconds <= seconds):
        return CanarySight(sight.sources, sight.expected_requests)
    if not sight.is_blind:
        return dataclasses.replace(sight, owed_seconds=sight.owed_seconds - seconds)
    since = sight.lost_since or at
    return dataclasses.replace(
        sight,
        lost_since=since,
        owed_seconds=min(sight.owed_seconds + seconds, _MOST_OWED_SECONDS),
        is_overdue=at - since >= LOST_SIGHT_PAGE_TIME,
    )


def apply(verdict: CanaryVerdict) -> CanaryVerdict:
    """Makes the verdict suspect while sight is lost. Evidence of harm takes precedence."""
    sight = verdict.memory.sight
    if sight.lost_since is None or verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING}:
        return verdict
    return dataclasses.replace(
        verdict, state=VerdictState.SUSPECT, evidence=sight.evidence, is_lasting=False, rule=RuleName.LOST_SIGHT
    )
