"""The bake of a rollback: compares the whole service with its baseline from before the release (invariant 27). Pure.

It begins when a release has lost its requests without a promotion, for any reason. It knows no causes: the
requests decide. It ends with its time or with the next release, unless it has found harm. Only recovered requests end
that, so this state is separate from that of a release, and the record of the stopped one keeps it for the next leader.

It decides nothing about traffic. Harm that lasts for a minute becomes ``UNRECOVERED``, which pages.
"""

import dataclasses
import datetime
from typing import NamedTuple

from daemon.cluster.policy import rollback_bake
from daemon.detection.policy.release import ReleaseState, Sample, Stage
from daemon.detection.policy.symptoms import find_seen_excess
from daemon.detection.policy.whole_service import Judgement, Service, baselines, stages
from daemon.detection.policy.whole_service import outage as outages
from daemon.detection.policy.whole_service.sources import SourceState
from daemon.model.measurements import DetectionLimits
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory

_DRAIN = datetime.timedelta(seconds=10)
"""So long after the route write, the counters can still show requests to the canary."""
_SHORTEST_RENEWAL = datetime.timedelta(minutes=5)
"""The shortest length of a renewed bake. While a known cause remains, one bake follows the other."""
_TIMES_WORSE = 2.0
"""A promoted version that harms so many times as many requests has a fault of its own."""


class Stop(NamedTuple):
    """The last release, if it has lost its requests without a promotion. ``memory`` is the stored one."""

    template: str
    memory: ReleaseMemory
    bake: datetime.timedelta
    has_cause: bool = False
    """Whether the release has left something that can harm users at any time."""


@dataclasses.dataclass(frozen=True, slots=True)
class Watch:
    """The state of the bake after a rollback."""

    template: str = ""
    """The template of the stopped release. It names the record that stores ``memory``."""
    memory: ReleaseMemory = dataclasses.field(default_factory=ReleaseMemory)
    """The stored part of the bake. ``bake_ends_at`` is set while the bake is on. ``pods_since`` tells for which release
    it has begun."""
    service: Service = dataclasses.field(default_factory=Service)

    @property
    def is_on(self) -> bool:
        return self.memory.bake_ends_at is not None

    def explains(self, promoted: ReleaseState) -> bool:
        """Whether the trouble in the bake of a later release is the harm for which people have been paged."""
        found = promoted.service.find_trouble(1.0)
        if found is None or (harm := rollback_bake.read_open(self.memory, found.harmed_at)) is None:
            return False
        return found.share <= _TIMES_WORSE * find_seen_excess(harm.symptom)


def resume(template: str, memory: ReleaseMemory, since: datetime.datetime, earlier: Service) -> Watch:
    """Returns a bake that compares the requests from ``since`` on. ``earlier`` has the past that this replica has
    seen."""
    service = stages.resume(earlier, memory, has_same_pods=False)
    return Watch(template, memory, dataclasses.replace(service, watched_since=since))


def add(watch: Watch, sample: Sample, limits: DetectionLimits, at: datetime.datetime) -> Watch:
    if not watch.is_on:
        return watch
    known = Judgement(watch.service, watch.memory)
    since = watch.service.watched_since or at
    for reading in sample.readings:
        if reading.seconds <= outages.seconds_between(since, at):
            known, _ = stages.add(known, reading, limits, at, share=1.0, start_seconds=None)
    return Watch(watch.template, known.memory, known.service)


def judge(watch: Watch, release: ReleaseState, stop: Stop | None, at: datetime.datetime) -> Watch:
    """Begins, continues, renews or ends the bake of a rollback.

    ``release`` is the state of the present release. ``stop`` is None while that has requests, and in its bake.
    """
    harm = rollback_bake.read_open(watch.memory, at)
    if harm is not None:
        watch = _follow_harm(watch, harm, release, at)
    if rollback_bake.read_open(watch.memory, at) is not None:
        return watch
    if stop is None:
        return _remember(_end(watch), pods_since=None)

    if stop.memory.pods_since != watch.memory.pods_since:
        return _begin(stop, release, at)
    if at < (watch.memory.bake_ends_at or at):
        return _look_for_harm(watch, release, at)
    return _renew(watch, stop, release, at) if stop.has_cause else _end(watch)


def _begin(stop: Stop, release: ReleaseState, at: datetime.datetime) -> Watch:
    """Begins the bake of a stopped release. An outage that has begun during the release goes on."""
    memory = ReleaseMemory(
        baselines=stop.memory.baselines,
        outage=rollback_bake.read_open(release.memory, at),
        bake_ends_at=at + stop.bake,
        pods_since=stop.memory.pods_since,
    )
    return resume(stop.template, memory, at + _DRAIN, release.service)


def _renew(watch: Watch, stop: Stop, release: ReleaseState, at: datetime.datetime) -> Watch:
    """Begins a further bake, with new baselines if the service is calm. A cause can remain for days, in which the usual
    requests change."""
    renewed = baselines.renew_if_calm(watch.memory.baselines, watch.service.sources)
    memory = dataclasses.replace(watch.memory, baselines=renewed, bake_ends_at=at + max(stop.bake, _SHORTEST_RENEWAL))
    if watch.is_on:
        return Watch(watch.template, memory, _use_baselines(watch.service, memory))
    return resume(stop.template, memory, at, release.service)


def _end(watch: Watch) -> Watch:
    return dataclasses.replace(_remember(watch, baselines=(), bake_ends_at=None), service=Service())


def _look_for_harm(watch: Watch, release: ReleaseState, at: datetime.datetime) -> Watch:
    """Opens an outage if the service is in trouble. A source without a baseline from before the release gets its first
    requests as one."""
    completed = baselines.complete(watch.memory.baselines, watch.service.sources, {}, baselines.FEWEST_REQUESTS)
    watch = _remember(watch, baselines=completed)
    watch = dataclasses.replace(watch, service=_use_baselines(watch.service, watch.memory))
    if (found := watch.service.find_trouble(1.0)) is None:
        return watch
    # The minute counts from the first harmed request. The canary's pods get no time to end, because they are no cause.
    outage = outages.enter(outages.begin(found, watch.memory, at), OutagePhase.ROLLED_BACK, found.since)
    return _remember(watch, outage=dataclasses.replace(outage, has_pods=release.has_pods, has_lost_pods=True))


def _follow_harm(watch: Watch, harm: Outage, release: ReleaseState, at: datetime.datetime) -> Watch:
    if release.stage is Stage.BAKE and harm.phase is OutagePhase.ROLLED_BACK:
        return _remember(watch, outage=None)  # nobody has been paged, so the promoted version answers for it
    service = watch.service
    harm = outages.sharpen(harm, service.find_trouble(1.0), service.sources.get(harm.symptom.source, SourceState()))
    watch = _remember(watch, outage=outages.follow_rollback(harm, at, has_pods=release.has_pods))
    is_over = rollback_bake.read_open(watch.memory, at) is None
    return dataclasses.replace(watch, service=service.restart()) if is_over else watch


def _use_baselines(service: Service, memory: ReleaseMemory) -> Service:
    return dataclasses.replace(service, sources=baselines.use(service.sources, memory.baselines))


def _remember(watch: Watch, **changes: object) -> Watch:
    return dataclasses.replace(watch, memory=dataclasses.replace(watch.memory, **changes))  # type: ignore[arg-type]
