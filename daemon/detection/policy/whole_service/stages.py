"""The steps of the comparison with the past in each stage of a release.

Each step gets the ``Service``, which only the leader has, and the stored ``ReleaseMemory``. It returns both.
"""

import dataclasses
import datetime
import itertools
from typing import NamedTuple

from daemon.detection.policy import peaks
from daemon.detection.policy.pods.baseline import blame_older_trouble
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.service import Reading
from daemon.detection.policy.whole_service import analysis, attribution, baselines, mix, sources, trouble
from daemon.detection.policy.whole_service import outage as outages
from daemon.detection.policy.whole_service.analysis import Circumstances
from daemon.detection.policy.whole_service.baselines import Baselines, FirstPod
from daemon.detection.policy.whole_service.past import MEMORY_SECONDS
from daemon.detection.policy.whole_service.sources import Sources, SourceState
from daemon.detection.policy.whole_service.trouble import Trouble, Troubles
from daemon.model.measurements import DetectionLimits
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory
from daemon.model.weights import FULL_PERCENT


@dataclasses.dataclass(frozen=True, slots=True)
class Service:
    """What the leader knows of a service as a whole. It is not stored, so a new leader collects all of it again."""

    sources: Sources = dataclasses.field(default_factory=dict)
    troubles: Troubles = dataclasses.field(default_factory=dict)
    """The troubles as of the last reading of each source."""
    first_pod: FirstPod | None = None
    """The start of the canary's first pod. It is set while the canary has pods."""
    ended: Outage | None = None
    """The last outage, if it has ended by itself."""
    watched_since: datetime.datetime | None = None
    """Between its releases: since when the service has a baseline, because another one of the namespace is released."""

    def restart(self) -> Service:
        """Begins the comparison anew, so that earlier requests no longer count."""
        return dataclasses.replace(self, sources=sources.restart(self.sources), troubles={})

    def forget_harm(self) -> Service:
        return dataclasses.replace(self, sources=baselines.forget_harm(self.sources))

    def list_troubles(self, *, is_minor: bool) -> list[Trouble]:
        return [found for found in itertools.chain(*self.troubles.values()) if found.is_minor == is_minor]

    def find_trouble(self, share: float) -> Trouble | None:
        return attribution.choose(self.sources, self.list_troubles(is_minor=False), share)


class Judgement(NamedTuple):
    """The result of one step of the comparison with the past. ``signs`` are about a new version that has all
    requests."""

    service: Service
    memory: ReleaseMemory
    signs: tuple[Sign, ...] = ()


def resume(earlier: Service, memory: ReleaseMemory, *, has_same_pods: bool) -> Service:
    """Keeps the past that this replica has seen, and takes the stored baselines."""
    known = {source: SourceState(state.past, state.rate) for source, state in earlier.sources.items()}
    return Service(baselines.use(known, memory.baselines), first_pod=earlier.first_pod if has_same_pods else None)


def follow_pods(service: Service, at: datetime.datetime, template: str | None) -> Service:
    """Notes the first pod of the canary, with the past up to then. ``template`` is that of the canary's pods, or None
    if it has none."""
    first = service.first_pod
    if template is None:
        first = None
    elif first is None or first.template != template:
        first = FirstPod(at, {source: state.past for source, state in service.sources.items()}, template)
    return service if first is service.first_pod else dataclasses.replace(service, first_pod=first)


def add(
    known: Judgement,
    new: Reading,
    limits: DetectionLimits,
    at: datetime.datetime,
    *,
    share: float,
    start_seconds: float | None,
) -> tuple[Judgement, Reading | None]:
    """Adds a reading. Returns the new judgement, and the joined reading once it is long enough. ``start_seconds`` is
    None between releases."""
    service, memory, _ = known
    state, reading = service.sources.get(new.source, SourceState()).batch(new, share)

    troubles = service.troubles
    if reading is not None and (start_seconds is not None or service.watched_since):
        state = state.compare(reading, limits, share=share, start_seconds=start_seconds or 0.0, at=at)
        is_new_version = share == 1 and start_seconds is not None
        compared = {**service.sources, new.source: state}
        course, found = trouble.describe(compared, new.source, limits, share, is_new_version=is_new_version)
        state = dataclasses.replace(state, course=course)
        troubles = {**troubles, new.source: found}

    if reading is not None and memory.outage is not None:
        outage = outages.observe(memory.outage, reading, at, is_alone=share == 1)
        memory = dataclasses.replace(memory, outage=peaks.observe(outage, reading, state.baseline))

    service = dataclasses.replace(service, sources={**service.sources, new.source: state}, troubles=troubles)
    return Judgement(service, memory), reading


def _set_baselines(service: Service, memory: ReleaseMemory, new: Baselines) -> Judgement:
    if new is memory.baselines:
        return Judgement(service, memory)
    service = dataclasses.replace(service, sources=baselines.use(service.sources, new))
    return Judgement(service, dataclasses.replace(memory, baselines=new))


def _complete_baselines(service: Service, memory: ReleaseMemory, at: datetime.datetime, needed: float) -> Judgement:
    first = service.first_pod if service.first_pod is not None and service.first_pod.is_recent(at) else None
    if memory.pods_since is None and service.sources:
        memory = dataclasses.replace(memory, pods_since=first.at if first else at)
    completed = baselines.complete(memory.baselines, service.sources, first.pasts if first else {}, needed)
    return _set_baselines(service, memory, completed)


def hand_over(service: Service, memory: ReleaseMemory, at: datetime.datetime) -> Judgement:
    """Settles the baselines when the canary is about to get all requests, or its analysis ends without that."""
    # Without traffic, as in a blue-green release, the baseline of a quiet service is still open.
    service, memory, _ = _complete_baselines(service, memory, at, needed=0)
    is_long = outages.seconds_between(memory.pods_since or at, at) >= MEMORY_SECONDS
    if memory.outage is None:
        renew = baselines.renew_if_calm if is_long else baselines.renew_lifetimes
        service, memory, _ = _set_baselines(service, memory, renew(memory.baselines, service.sources))
    return Judgement(service.restart(), memory)


def judge_analysis(
    service: Service,
    memory: ReleaseMemory,
    limits: DetectionLimits,
    circumstances: Circumstances,
    *,
    is_undo: bool,
    alert_since: datetime.datetime | None,
) -> Judgement:
    """Takes the baselines, decides whether the release is a fix, and follows an outage during the analysis.

    ``alert_since`` is the start of the oldest critical alert about stable that still fires.
    """
    at = circumstances.at
    has_begun = service.first_pod is not None or memory.has_traffic
    if has_begun:
        needed = baselines.FEWEST_REQUESTS if memory.has_traffic else baselines.AMPLE_REQUESTS
        service, memory, _ = _complete_baselines(service, memory, at, needed)
    if memory.outage is None:
        recovered = baselines.follow_recovery(memory.baselines, service.sources)
        service, memory, _ = _set_baselines(service, memory, recovered)

    has_older_alert = alert_since is not None and (memory.pods_since is None or alert_since < memory.pods_since)
    is_fix = is_undo or has_older_alert or any(stored.is_broken for stored in memory.baselines)
    if is_fix != memory.is_fix:
        service = service.restart()
        memory = dataclasses.replace(memory, is_fix=is_fix)
    if not (has_begun or memory.outage):
        return Judgement(service, memory)

    service, memory, _ = _follow_outage(service, memory, circumstances)
    if memory.weight != FULL_PERCENT:
        return Judgement(service, memory)
    refusals = trouble.find_signs(service.sources, {}, limits)
    lasting = tuple(sign for sign in refusals if sign.level is Level.LASTING)
    return Judgement(service, memory, lasting)


def _follow_outage(service: Service, before: ReleaseMemory, circumstances: Circumstances) -> Judgement:
    share = before.weight / FULL_PERCENT
    outage = before.outage
    found = service.find_trouble(share)
    if outage is not None:
        outage = outages.sharpen(outage, found, service.sources.get(outage.symptom.source, SourceState()))
        # The pods can be read later than the gateway that has shown the harm.
        age = outages.seconds_between(outage.since, circumstances.at)
        # The first requests of an endpoint can overstate its trouble.
        minor = {small.symptom.endpoint for small in service.list_troubles(is_minor=True)}
        is_minor = found is None and outage.symptom.endpoint in minor and not outage.is_overdue
        if is_minor or mix.is_another_mix(service.sources, outage.symptom, age, is_new_version=share == 1):
            return Judgement(service.restart(), dataclasses.replace(before, outage=None))
    elif found is not None:
        state = service.sources[found.symptom.source]
        is_first = service.ended is None and outages.follows(found.since, before.raised_at[:1] or [found.since])
        if is_first and found.is_from_start and before.pods_since and state.past.is_in_trouble:
            # The pods can have done harm before their analysis, in which the comparison begins.
            worse_since = circumstances.at - datetime.timedelta(seconds=state.past.worse_seconds)
            found = found._replace(since=min(found.since, max(worse_since, before.pods_since)))
        outage = outages.begin(found, before, circumstances.at, service.ended)
        outage = _measure_load(outage, service.sources)
    else:
        return Judgement(service, before)

    memory, is_accepted = analysis.advance(before, outage, found, circumstances)
    if is_accepted:
        accepted = baselines.accept_present(memory.baselines, service.sources)
        service, memory, _ = _set_baselines(service, memory, accepted)
    if memory.outage is not None or (before.outage is None and not is_accepted):
        return Judgement(service, memory)
    ended = None if is_accepted or outage.phase is OutagePhase.ONLY_STABLE else outage
    return Judgement(dataclasses.replace(service.restart(), ended=ended), memory)


def _measure_load(outage: Outage, known: Sources) -> Outage:
    """Measures the load of a new outage, from the readings since its harm began."""
    source = peaks.choose_source(outage, {source: state.rate for source, state in known.items()})
    state = known[source]
    outage = peaks.begin(outage, source, state.rate)
    for reading in state.list_since(outage.seconds):
        outage = peaks.observe(outage, reading, state.baseline)
    return outage


def begin_bake(service: Service, memory: ReleaseMemory) -> Judgement:
    repaired = baselines.expect_repair(memory.baselines, service.sources)
    return _set_baselines(service if repaired is memory.baselines else service.restart(), memory, repaired)


def begin_bake_at_once(service: Service, memory: ReleaseMemory) -> Judgement:
    """Begins a bake for which no analysis has taken a baseline. That is then the past of the version that the
    deployment replaces."""
    taken = baselines.complete(memory.baselines, service.sources, {}, needed=baselines.FEWEST_REQUESTS)
    memory = dataclasses.replace(memory, is_fix=any(stored.is_broken for stored in taken))
    service, memory, _ = _set_baselines(service, memory, taken)
    return begin_bake(service, memory)


def judge_promoted(
    service: Service, memory: ReleaseMemory, limits: DetectionLimits, at: datetime.datetime
) -> Judgement:
    """Returns the signs of a promoted version. Those that last cause a page. A fix may be slower than stable, unless it
    was meant to end measured trouble."""
    signs = trouble.find_signs(service.sources, service.troubles, limits)
    if any(stored.is_broken for stored in memory.baselines):
        age = outages.seconds_between(memory.pods_since or at, at)
        is_new = bool(signs) and any(state.past.has_worsened_within(age) for state in service.sources.values())
        signs = [blame_older_trouble(sign, has_recovered=is_new) for sign in signs]
    elif memory.is_fix:
        signs = [sign for sign in signs if not sign.is_latency]
    evidence = signs[0].text if signs and service.find_trouble(1.0) else ""
    return Judgement(service, dataclasses.replace(memory, outage=None, trouble=evidence), tuple(signs))


def judge_ended(service: Service, outage: Outage, at: datetime.datetime, *, is_rolled_back: bool) -> Outage | None:
    """Follows the outage of a release that has ended without a promotion, also if other evidence has caused the
    rollback."""
    if is_rolled_back and outage.is_real and outage.phase in {OutagePhase.HELD, OutagePhase.TOLERATED, OutagePhase.CUT}:
        outage = analysis.roll_back(outage, at)
    return outages.follow_rollback(outage, at, has_pods=service.first_pod is not None)
