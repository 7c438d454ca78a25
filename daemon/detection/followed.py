"""What a replica knows of one release, or of a protected service between its releases."""

import dataclasses
import math
from collections.abc import Iterable

from daemon.detection.policy.after_rollback import Watch
from daemon.detection.policy.pacing.pace import Demand, Role
from daemon.detection.policy.release import Interval, ReleaseState, Sample, Stage
from daemon.detection.policy.requests import requests_check
from daemon.detection.policy.requests.requests_check import NoDifference
from daemon.detection.policy.sample_time import Freshness, SourceProgress
from daemon.detection.sampling.prober import Prober
from daemon.detection.sampling.readiness_caller import ReadinessCaller
from daemon.detection.sampling.sampler import Sampler
from daemon.model.canary import Canary
from daemon.model.measurements import NO_COUNTERS, PodInterval, RequestCounters, add_up, limit_endpoints
from daemon.model.release_memory import OutagePhase, Source
from daemon.model.verdict import CanaryVerdict

_MAX_MARGINS = 20


@dataclasses.dataclass(slots=True)
class Followed:
    """The readers and the state of one followed release. Decisions depend only on ``state`` and ``freshness``."""

    release: str
    sampler: Sampler
    state: ReleaseState
    is_of_leader: bool
    caller: ReadinessCaller = dataclasses.field(kw_only=True)
    prober: Prober = dataclasses.field(kw_only=True)
    after_rollback: Watch = dataclasses.field(default_factory=Watch, kw_only=True)
    """The bake after a rollback. It belongs to the service, so the next release takes it over."""
    freshness: Freshness = dataclasses.field(default_factory=Freshness)
    margins: dict[tuple[float, float], NoDifference] = dataclasses.field(default_factory=dict)
    """Evidence of no difference, by weight and margin."""
    totals: tuple[RequestCounters, RequestCounters] = (NO_COUNTERS, NO_COUNTERS)
    decides: bool = False
    """Whether the detection acts on the canary, or a check waits for its measurement."""
    is_watched: bool = False
    """Whether the detection acts on the canary, and that has traffic, is held or is probed. The states of its pods must
    then be fresh."""
    step_seconds: float = math.inf
    """After this time at its present weight, a Rollout goes on without asking."""
    reported: CanaryVerdict | None = None
    reported_at: float = -math.inf
    sampled_at: float = -math.inf
    surroundings: tuple[object, ...] = ()
    """What a visit depends on, as of the last change."""

    @property
    def weight(self) -> float | None:
        return self.sampler.steps.present.weight

    @property
    def has_read(self) -> bool:
        return math.isfinite(self.sampled_at)

    @property
    def is_analysed(self) -> bool:
        return self.state.stage is Stage.ANALYSIS

    @property
    def is_between_releases(self) -> bool:
        """Whether the service has no release, so that only its past is measured. The time after a rollback is still a
        part of that release."""
        awaits_recovery = self.state.has_outage(OutagePhase.ROLLED_BACK)
        return self.state.stage is Stage.IDLE and not (self.state.memory.baselines or awaits_recovery)

    @property
    def is_by_gateway(self) -> bool:
        """Whether the gateways count its requests, and the pods have not shown that most take another way."""
        requests = self.state.requests
        is_bypassed = bool(requests.pods_read_at) and not requests.is_by_gateway
        return self.sampler.is_behind_gateway and not is_bypassed

    def call_pods(self, canary: Canary) -> None:
        """Asks whether the pods are stuck, from the first traffic on. A gateway shows that by itself."""
        reader = self.sampler.reader
        is_needed = self.is_watched and bool(self.state.memory.raised_at) and not self.is_by_gateway
        # In an old list, a pod that is shutting down still looks ready.
        if is_needed and reader.reads_pods and not reader.are_pods_outdated:
            has_own_checks = canary.progress is not None and canary.progress.has_checks
            self.caller.call_due_pods(
                lacks_answers=self.state.requests.silence.is_unusual, has_own_checks=has_own_checks
            )
        else:
            self.caller.forget()

    def list_progress(self, interval: float) -> tuple[SourceProgress, ...]:
        """Returns the progress of the reads of each source. It is empty while the canary has no requests to read."""
        if not self.state.memory.has_traffic:
            return ()
        return self.sampler.list_progress(interval, is_by_gateway=self.is_by_gateway)

    def judge_freshness(self, interval: float, now: float, *, acts: bool) -> None:
        """Adds to the verdict whether its samples are recent."""
        step = self.sampler.steps.present
        sources = self.list_progress(interval)
        self.freshness = self.freshness.follow(
            step, sources, now, acts=acts, has_signs=self.state.requests.is_suspicious, step_seconds=self.step_seconds
        )
        self.state = dataclasses.replace(self.state, verdict=self.freshness.apply(self.state.verdict, acts=acts))

    def describe_demand(self, *, is_beside_release: bool) -> Demand:
        return Demand(
            role=self._find_role(is_beside_release=is_beside_release),
            decides=self.decides,
            is_watched=self.is_watched,
            awaits_recovery=self.state.stage is Stage.IDLE and not self.is_between_releases,
            has_signs=self.state.requests.is_suspicious or bool(self.state.signs),
            is_by_gateway=self.is_by_gateway,
            unread_since=self.sampler.find_unread_step() if self.is_watched and self.is_by_gateway else -math.inf,
            step_seconds=self.step_seconds,
        )

    def _find_role(self, *, is_beside_release: bool) -> Role:
        if self.is_between_releases and not self.after_rollback.is_on:
            return Role.NEIGHBOR if is_beside_release else Role.RESTING
        if not self.is_analysed:
            return Role.ENDED
        has_source = self.sampler.may_have_source
        if self.weight != 0 and has_source:
            return Role.SERVING
        if self.is_watched:
            return Role.HELD
        needs_baseline = self.sampler.follows_service and has_source and not self.state.memory.baselines
        return Role.STARTING if needs_baseline else Role.WAITING

    def find_margin(self, weight: float, margin: float) -> NoDifference:
        """Returns the evidence of no difference for this weight and margin. It is collected from the first call on."""
        if (weight, margin) not in self.margins and len(self.margins) >= _MAX_MARGINS:
            del self.margins[next(iter(self.margins))]
        return self.margins.setdefault((weight, margin), NoDifference())

    def count(self, sample: Sample) -> None:
        """Adds a sample to the totals for the charts, and to the evidence for the checks. ``state`` has the sample
        already."""
        if sample.interval is not None:
            self._count_interval(sample.interval)
        elif self.state.stage in {Stage.PROMOTION, Stage.BAKE}:
            # Both sources count the same requests, but only some pods are read.
            source = Source.GATEWAYS if self.sampler.is_behind_gateway else Source.PODS
            served = add_up(reading.whole for reading in sample.readings if reading.source is source)
            self.totals = _add_to_total(self.totals[0], (), served), self.totals[1]

    def _count_interval(self, found: Interval) -> None:
        gateway = found.gateway if self.state.requests.is_by_gateway else None
        if self.state.memory.raised_at:  # from its first traffic on, and so also during a strike
            to_canary, to_stable = (gateway.canary, gateway.stable) if gateway else (None, None)
            self.totals = (
                _add_to_total(self.totals[0], found.canary, to_canary),
                _add_to_total(self.totals[1], found.stable, to_stable),
            )
        for (weight, margin), known in self.margins.items():
            self.margins[weight, margin] = requests_check.add_to_no_difference(
                before=known,
                canary=found.canary,
                stable=found.stable,
                seconds=found.seconds,
                margin=margin,
                gateway=gateway,
            )


def _add_to_total(total: RequestCounters, pods: Iterable[PodInterval], sent: RequestCounters | None) -> RequestCounters:
    """Adds the counters of ``pods`` to ``total``. What a gateway has ``sent`` replaces them, except for the
    endpoints."""
    served = add_up(pod.counters for pod in pods)
    total = add_up((total, served if sent is None else dataclasses.replace(sent, endpoints=served.endpoints)))
    return dataclasses.replace(total, endpoints=limit_endpoints(total.endpoints))
