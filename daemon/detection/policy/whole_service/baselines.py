"""Decides which past is the baseline of a release, and for how long it counts.

The baseline ends before the canary's first pod starts, because pods can do harm without requests. It then follows the
service only for the better. Otherwise, harm that grows slowly would become usual.
"""

import dataclasses
import datetime
import math
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from daemon.detection.policy.whole_service import stored_baseline
from daemon.detection.policy.whole_service.past import Past, is_worse
from daemon.detection.policy.whole_service.sources import Sources, SourceState
from daemon.model.measurements import add_up
from daemon.model.release_memory import Source, StoredBaseline

AMPLE_REQUESTS = 200
"""Without a past from before the pods, a baseline waits for so many requests until the canary has traffic."""
FEWEST_REQUESTS = 20
"""The fewest requests of a baseline. Without a past from before the pods, they are enough only once the canary has
traffic."""
_FIRST_POD_SECONDS = 600.0
"""The past from before the first pod is the baseline only for so long. Without a controller, the pods of a canary can
run for days before its first weight, and its release begins later."""
_MOST_GROWTH = 1.5
"""A service whose requests have grown by more than this factor does not count as recovered."""
_TIMES_BETTER = 4.0
"""A service has recovered if its harm has fallen by this factor, and its requests have not grown by
``_MOST_GROWTH``."""

type Baselines = tuple[StoredBaseline, ...]


class FirstPod(NamedTuple):
    """When the first pod of the canary started, and the past up to then."""

    at: datetime.datetime
    pasts: Mapping[Source, Past]
    template: str

    def is_recent(self, at: datetime.datetime) -> bool:
        return (at - self.at).total_seconds() <= _FIRST_POD_SECONDS


def use(sources: Sources, baselines: Baselines) -> Sources:
    """Gives each source its stored baseline. Decisions use the stored form, so that they do not depend on who has
    measured it."""
    loaded = {stored.source: stored_baseline.load(stored) for stored in baselines}
    return {
        source: dataclasses.replace(sources.get(source, SourceState()), baseline=loaded.get(source))
        for source in (*sources, *loaded)
    }


def complete(baselines: Baselines, sources: Sources, before_pods: Mapping[Source, Past], needed: float) -> Baselines:
    """Gives each source its baseline as early as it can have one. ``needed``: the fewest requests of a later past."""
    new = []
    for source, state in sources.items():
        if state.baseline is None:
            earlier = before_pods.get(source, Past())
            stored = earlier.store(source) if earlier.pace.requests >= FEWEST_REQUESTS else None
            new.append(stored or (state.past.store(source) if state.past.pace.requests >= needed else None))
    return _replace(baselines, new)


def follow_recovery(baselines: Baselines, sources: Sources) -> Baselines:
    """Renews the baseline of each source that has recovered. Trouble from before the release excuses harm only while it
    lasts."""
    broken = {stored.source for stored in baselines if stored.is_broken}
    recovered = (source for source, state in sources.items() if _has_recovered(state, was_broken=source in broken))
    return _replace(baselines, (sources[source].past.store(source) for source in recovered))


def _has_recovered(state: SourceState, *, was_broken: bool) -> bool:
    """Whether a source is clearly better than its baseline. Many further requests, such as those of a scanner, only
    dilute the usual harm."""
    if state.baseline is None or state.past.pace.rate > _MOST_GROWTH * (state.baseline.rate or math.inf):
        return False
    if was_broken and state.past.well is not None:
        return not state.past.is_in_trouble and state.past.pace.requests >= AMPLE_REQUESTS
    # Otherwise, a service whose errors vary would end up with its best seconds as the baseline.
    present = state.past.earlier
    return present.requests >= AMPLE_REQUESTS and is_worse(state.baseline.stable, than=present, times=_TIMES_BETTER)


def renew_if_calm(baselines: Baselines, sources: Sources) -> Baselines:
    """Renews the baseline of each calm source, for the new version at 100%. That does not answer for what stable has
    done too, such as a 404 for a feature."""
    return _replace(baselines, (state.past.store(source) for source, state in sources.items() if _is_calm(state)))


def renew_lifetimes(baselines: Baselines, sources: Sources) -> Baselines:
    """Renews the lifetime counters of each calm source, for the new version at 100%. Young pods of stable can have
    served a rare endpoint only during the release."""
    renewed = []
    for stored in baselines:
        state = sources[stored.source]
        lifetime = add_up(state.past.lifetime)
        if state.baseline is not None and _is_calm(state) and lifetime.requests > state.baseline.lifetime.requests:
            longer = state.baseline._replace(lifetime=lifetime)
            renewed.append(stored_baseline.store(stored.source, longer, is_broken=stored.is_broken))
    return _replace(baselines, renewed)


def _is_calm(state: SourceState) -> bool:
    usual = state.baseline
    past = state.past
    return usual is not None and not any(is_worse(part, than=usual.stable) for part in (past.earlier, past.latest))


def forget_harm(sources: Sources) -> Sources:
    """Takes the harm of a failed release out of the past. It must neither become the baseline of the next one, nor make
    that one a fix."""
    restored = {
        source: dataclasses.replace(state, past=state.past.return_to(state.baseline))
        for source, state in sources.items()
        if state.baseline is not None and not _is_calm(state)
    }
    return {**sources, **restored}


def expect_repair(baselines: Baselines, sources: Sources) -> Baselines:
    """Returns the baselines for the bake of a fix: the service must be as well as before its trouble."""
    well = {stored.source: sources[stored.source].past.well for stored in baselines if stored.is_broken}
    known = (stored_baseline.store(source, usual, is_broken=True) for source, usual in well.items() if usual)
    return _replace(baselines, known)


def accept_present(baselines: Baselines, sources: Sources) -> Baselines:
    """Makes the present state the baseline. What is accepted during a release does not make that release a fix."""
    present = filter(None, (state.past.store(source) for source, state in sources.items()))
    return _replace(baselines, (dataclasses.replace(stored, is_broken=False) for stored in present))


def _replace(baselines: Baselines, new: Iterable[StoredBaseline | None]) -> Baselines:
    """Replaces the baselines of the sources in ``new``. Returns the same tuple if nothing is new."""
    by_source = {stored.source: stored for stored in new if stored is not None}
    if not by_source:
        return baselines
    return *(stored for stored in baselines if stored.source not in by_source), *by_source.values()
