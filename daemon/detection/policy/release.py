"""The state of the detection for one canary, from before its release to the end of the bake. Pure.

``add`` takes a sample of requests, and ``judge`` returns the state with the next verdict. The verdict and its memory
are stored in the record. All other fields are evidence of the last seconds or minutes, which a new leader collects
again while ``resume`` keeps the stored hold.
"""

import dataclasses
import datetime
import enum
import math
from collections.abc import Sequence
from typing import NamedTuple

from daemon.detection.policy import lost_answers, lost_sight, probation
from daemon.detection.policy import replacement as _replacement
from daemon.detection.policy.pods import first_crash, stuck
from daemon.detection.policy.pods.baseline import find_dying_pods
from daemon.detection.policy.pods.states import PodHistory, PodObservation
from daemon.detection.policy.pods.stuck import Silences
from daemon.detection.policy.probes import Findings
from daemon.detection.policy.requests import silent_canary
from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.detection.policy.requests.harm import FAILS_FAR_MORE, Harms, Sign
from daemon.detection.policy.requests.no_answer import NoAnswer
from daemon.detection.policy.requests.sequential import Counts
from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.service import Reading
from daemon.detection.policy.verdict import Sources
from daemon.detection.policy.whole_service import Judgement, Service, analysis, neighbors, stages
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.measurements import DetectionLimits, GatewayInterval, Harm, PodInterval, TrafficSplit
from daemon.model.release_memory import Burst, CanarySight, Outage, OutagePhase, ReleaseMemory, Source, Sums
from daemon.model.verdict import JUDGED_REQUESTS, CanaryVerdict, Strike, VerdictState
from daemon.model.weights import FULL_PERCENT

_NEW_LEADER_SECONDS = 60.0
"""How long a stored hold or wait stays without new evidence."""
_RESET_SECONDS = 20.0
"""How long a suspicion stays without new evidence after a moment at 0%."""
_RECOVERED_SECONDS = 60.0
"""A promoted version has recovered only after this time without a sign, because harm in the bake can come in waves."""
_ENDED_SECONDS = 60.0
"""The record of a promotion can follow the end of the analysis by this time."""
_MAX_RAISES = 20
"""So many last raises of the weight are remembered. Slight harm is found a minute or more after it began, and without a
router each new pod is a higher weight."""
_NO_VERDICT = CanaryVerdict(VerdictState.UNKNOWN)


class Stage(enum.Enum):
    IDLE = enum.auto()
    """Before a release, and after its rollback or its bake."""
    ANALYSIS = enum.auto()
    PROMOTION = enum.auto()
    BAKE = enum.auto()


class Interval(NamedTuple):
    """What both versions have served in one interval: the arguments of ``comparison.add_interval``."""

    canary: Sequence[PodInterval]
    stable: Sequence[PodInterval]
    seconds: float
    gateway: GatewayInterval | None = None
    split: TrafficSplit | None = None
    pod_seconds: float | None = None


class Sample(NamedTuple):
    """The result of one measurement. ``interval`` compares the versions. ``readings`` are for the comparison of the
    service with its past."""

    interval: Interval | None = None
    readings: Sequence[Reading] = ()


class Situation(NamedTuple):
    """All that ``judge`` needs besides requests. ``now`` is a monotonic time."""

    at: datetime.datetime
    now: float
    limits: DetectionLimits
    stage: Stage = Stage.ANALYSIS
    acts: bool = True
    """Whether the verdict limits the traffic."""
    can_cut: bool = True
    """Whether the canary can return from 0%."""
    can_stable_serve: bool = True
    overruled_since: datetime.datetime | None = None
    """The start of the hold or strike that a person has ended."""
    is_fix: bool = False
    """Whether the release is an undo."""
    pods: PodObservation | None = None
    is_in_use: bool = False
    """Whether the states of the pods count."""
    awaits_weight: bool = False
    """Whether the canary is at 0%, and needs an open gate to leave it."""
    problem: str = ""
    """Why the requests cannot be compared now. Empty if they can."""
    bake_ends_at: datetime.datetime | None = None
    has_pods: bool = True
    """Whether pods of the new version run, or are about to."""
    alert_since: datetime.datetime | None = None
    """The start of the oldest critical alert that fires, and is not about the canary."""
    keeps_weight: bool = False
    """Whether a strike keeps the weight, because stable lacks the pods for all requests."""
    is_rolled_back: bool = False
    is_resumed: bool = False
    """Whether a person has ended a hold of any kind."""
    others: neighbors.Neighbors = neighbors.Neighbors()
    template: str = ""
    """The hash of the canary's pod template. It can be newer than the revision that the controller reports."""
    earlier_pods: int = 0
    """After the analysis: the pods of stable that still run the previous version."""
    looks: lost_sight.Looks = frozendict()
    has_alerts: bool = False
    """Whether alerts would roll back a canary that fails."""
    is_sight_waived: bool = False
    """Whether a person has ended the hold for lost sight."""
    silences: Silences = Silences()
    probes: Findings = Findings()


class _LastHarm(NamedTuple):
    """When a promoted version last had a sign, as a monotonic time, and the requests that it had accepted by then."""

    at: float
    requests: float


class _Carried(NamedTuple):
    """A hold or a wait whose evidence is gone. It stays until a monotonic time."""

    evidence: str = ""
    awaits_evidence: bool = False
    until: float = float("-inf")


@dataclasses.dataclass(frozen=True, slots=True)
class ReleaseState:
    verdict: CanaryVerdict = _NO_VERDICT
    stage: Stage = Stage.IDLE
    requests: Comparison = dataclasses.field(default_factory=Comparison)
    pods: PodHistory = dataclasses.field(default_factory=PodHistory)
    service: Service = dataclasses.field(default_factory=Service)
    no_answer: NoAnswer = dataclasses.field(default_factory=NoAnswer)
    carried: _Carried = dataclasses.field(default_factory=_Carried)
    signs: tuple[Sign, ...] = ()
    """The signs of harm by the promoted version."""
    judged_at: float | None = None
    stage_since: float = 0.0
    last_harm: _LastHarm | None = None
    """When the promoted version last had a sign. A new leader reports no recovery from harm that it has not seen."""
    previous_stage: Stage = Stage.IDLE
    replacement: _replacement.Replacement | None = None
    serving: first_crash.ServingPods = dataclasses.field(default_factory=first_crash.ServingPods)
    measured: frozenset[Source] = frozenset()
    """The sources that have measured the service. They outlast the release, so the protection check stores them."""
    shortfall: lost_answers.Shortfall = dataclasses.field(default_factory=lost_answers.Shortfall)
    lost_share: float = 0.0
    """The part of its requests that the canary did not answer well at the last verdict of its analysis."""

    @property
    def memory(self) -> ReleaseMemory:
        return self.verdict.memory

    @property
    def share(self) -> float:
        """The part of the requests that the new version gets. A header or a mirror has no known share."""
        weight = self.memory.weight if self.stage is Stage.ANALYSIS else FULL_PERCENT
        return weight / FULL_PERCENT

    @property
    def has_pods(self) -> bool:
        """Whether the canary had pods at the last verdict."""
        return self.service.first_pod is not None

    def has_outage(self, phase: OutagePhase) -> bool:
        outage = self.memory.outage
        return outage is not None and outage.phase is phase

    def remember(self, memory: ReleaseMemory) -> ReleaseState:
        return dataclasses.replace(self, verdict=dataclasses.replace(self.verdict, memory=memory))

    def see(self, sight: CanarySight) -> ReleaseState:
        return self if sight == self.memory.sight else self.remember(dataclasses.replace(self.memory, sight=sight))

    def follow(self, judgement: Judgement) -> ReleaseState:
        state = dataclasses.replace(self, service=judgement.service)
        return state if judgement.memory is self.memory else state.remember(judgement.memory)


def resume(
    release: str,
    stage: Stage,
    now: float,
    stored: CanaryVerdict | None,
    hold: Hold | None,
    earlier: ReleaseState | None,
) -> ReleaseState:
    """Begins with the ``stored`` verdict of this release, and with the past that the ``earlier`` state has seen."""
    verdict = stored if stored is not None and stored.memory.release in {"", release} else _NO_VERDICT
    memory = dataclasses.replace(verdict.memory, release=release)
    carried = _Carried()
    if stage is Stage.ANALYSIS:
        if memory.outage is not None and verdict.state is VerdictState.FAILING:
            memory = dataclasses.replace(memory, outage=None)  # a person can have ended the rollback
        carried = _Carried(_find_suspicion(verdict, hold), verdict.awaits_evidence, now + _NEW_LEADER_SECONDS)
        verdict = dataclasses.replace(verdict, state=VerdictState.UNKNOWN, strikes=_find_strikes(verdict, hold))

    sums = memory.sums
    requests = Comparison(
        total=Counts(sums.canary, sums.canary_failed, sums.stable, sums.stable_failed),
        clear_requests=(sums.canary_clear, sums.canary_clear),
        harms=Harms(untested=frozenset(memory.untested)),
        has_hung=memory.has_hung,
    )

    earlier = earlier or ReleaseState()
    is_same_release = earlier.memory.release == release
    if stage is Stage.ANALYSIS and not is_same_release and memory.outage is None:
        memory = dataclasses.replace(memory, outage=_inherit_outage(earlier))
    service = stages.resume(earlier.service, memory, has_same_pods=is_same_release or _has_early_pods(earlier))
    if stage is Stage.BAKE and not is_same_release and earlier.service.sources:
        service, memory, _ = stages.begin_bake_at_once(service, memory)
        # Only a verdict with evidence is stored, and the next leader needs this baseline.
        verdict = dataclasses.replace(verdict, evidence=verdict.evidence or "no requests were compared")

    state = ReleaseState(
        verdict, stage, requests, service=service, carried=carried, stage_since=now, measured=earlier.measured
    )
    return state.remember(memory)


def _has_early_pods(earlier: ReleaseState) -> bool:
    """Whether the pods that the ``earlier`` state has seen belong to the next release. With ``replicas`` in its
    manifest, the pods of a release start up to one interval before Flagger reports it."""
    first = earlier.service.first_pod
    own_since = earlier.memory.pods_since
    return first is not None and (own_since is None or first.at > own_since)


def _inherit_outage(earlier: ReleaseState) -> Outage | None:
    """Returns the outage of the previous analysis as a tolerated one, or None.

    The next commit can be the fix, so the outage holds nothing. But it keeps its start, and pages if it goes on.
    """
    outage = earlier.memory.outage
    if outage is None or earlier.stage is not Stage.ANALYSIS or earlier.verdict.state is VerdictState.FAILING:
        return None
    return dataclasses.replace(outage, phase=OutagePhase.TOLERATED, canary_odds=0.0, follows_weight=False)


def _find_suspicion(verdict: CanaryVerdict, hold: Hold | None) -> str:
    """Returns the evidence of a suspicion that must be carried on, or an empty text. Strikes, outages, lost sight and
    the readiness of pods continue by themselves."""
    if verdict.memory.outage is not None or neighbors.find_open(verdict.memory) is not None:
        return ""
    if hold is not None and hold.cause is Cause.SUSPICION and hold.is_active and not hold.has_no_ready_pod:
        return hold.evidence
    is_held = verdict.state is VerdictState.SUSPECT and not (verdict.is_struck or verdict.has_no_ready_pod)
    return verdict.evidence if is_held and verdict.rule != RuleName.LOST_SIGHT else ""


def _find_strikes(verdict: CanaryVerdict, hold: Hold | None) -> tuple[Strike, ...]:
    """Returns the strikes of a stored verdict, or the one that only the hold shows. The hold can be written before the
    record."""
    is_known = verdict.strikes or verdict.memory.outage or verdict.memory.recoveries
    if hold is not None and hold.cause is Cause.STRIKE and not is_known:
        return (Strike(hold.since, hold.evidence, 0.0),)
    return verdict.strikes


def _restart_service(state: ReleaseState) -> ReleaseState:
    return dataclasses.replace(state, service=state.service.restart())


# -- new facts


def follow_traffic(
    state: ReleaseState, weight: float, at: datetime.datetime, now: float, *, has_traffic: bool
) -> ReleaseState:
    """Records the canary's weight. If the canary gets its traffic or loses it, earlier requests no longer count."""
    before = state.memory
    verdict = state.verdict
    if (weight, has_traffic) == (before.weight, before.has_traffic):
        return state
    if weight == FULL_PERCENT and before.weight < FULL_PERCENT:
        state = state.follow(stages.hand_over(state.service, before, at))
        before = state.memory

    has_more = weight > before.weight or has_traffic > before.has_traffic
    raised_at = (*before.raised_at, at)[-_MAX_RAISES:] if has_more else before.raised_at
    state = state.remember(dataclasses.replace(before, weight=weight, has_traffic=has_traffic, raised_at=raised_at))

    if not has_switched(before, state.memory):
        return _restart_service(state) if before.weight == FULL_PERCENT else state
    if before.weight and (suspicion := _find_suspicion(verdict, None)):
        state = dataclasses.replace(state, carried=_Carried(suspicion, until=now + _RESET_SECONDS))
    requests = state.requests.restart(is_after_strike=bool(verdict.strikes))
    return _restart_service(dataclasses.replace(state, requests=requests))


def has_switched(before: ReleaseMemory, after: ReleaseMemory) -> bool:
    """Whether the canary has got its traffic, or lost it."""
    return (before.has_traffic, bool(before.weight)) != (after.has_traffic, bool(after.weight))


def add(state: ReleaseState, sample: Sample, limits: DetectionLimits, at: datetime.datetime) -> ReleaseState:
    if (interval := sample.interval) is not None:
        requests = add_interval(
            before=state.requests,
            canary=interval.canary,
            stable=interval.stable,
            seconds=interval.seconds,
            limits=limits,
            gateway=interval.gateway,
            split=interval.split,
            pod_seconds=interval.pod_seconds,
        )
        shortfall = state.shortfall.add(interval.canary, interval.stable, interval.seconds)
        state = dataclasses.replace(state, requests=requests, shortfall=shortfall)
    elif sample.readings:
        # A gateway that counts both versions together goes on while a canary that hangs gives no interval.
        seconds = max(reading.seconds for reading in sample.readings)
        state = dataclasses.replace(state, shortfall=state.shortfall.wait(seconds))

    for reading in sample.readings:
        state = _add_reading(state, reading, limits, at)
        state = state.see(lost_sight.expect_requests(state.memory, reading, state.share, at))
    return _note_serving_pods(state, sample, at) if state.stage is Stage.ANALYSIS else state


def _note_serving_pods(state: ReleaseState, sample: Sample, at: datetime.datetime) -> ReleaseState:
    serving = state.serving
    interval = sample.interval
    if interval is not None:
        serving = serving.add_own(interval.canary, state.pods, at)
        if interval.gateway is not None:
            serving = serving.add_sent(interval.gateway.canary, 1.0, state.pods, at)
    for reading in sample.readings:
        if reading.canary is None:  # one counter has both versions
            serving = serving.add_sent(reading.whole, state.share, state.pods, at)
    return state if serving is state.serving else dataclasses.replace(state, serving=serving)


def _add_reading(state: ReleaseState, new: Reading, limits: DetectionLimits, at: datetime.datetime) -> ReleaseState:
    # A promotion can start new pods, which repeat the trouble that has passed during a strike.
    start_seconds = limits.strike_duration if state.verdict.strikes and state.stage is not Stage.ANALYSIS else 0.0
    judgement, reading = stages.add(
        Judgement(state.service, state.memory),
        new,
        limits,
        at,
        share=state.share,
        start_seconds=None if state.stage is Stage.IDLE else start_seconds,
    )
    state = state.follow(judgement)
    memory = judgement.memory
    if reading is None or state.stage is not Stage.ANALYSIS or not memory.has_traffic or memory.has_answered:
        return state
    no_answer = state.no_answer.add(reading, state.share)
    state = dataclasses.replace(state, no_answer=no_answer)
    return state.remember(dataclasses.replace(memory, has_answered=no_answer.has_answered))


def watch_as_neighbor(state: ReleaseState, at: datetime.datetime, *, is_wanted: bool) -> ReleaseState:
    """Begins or ends the watch of a service between its releases. ``is_wanted`` is true if its namespace has a release.

    Call it before a sample, which can already have the harm.
    """
    service = neighbors.watch(state.service, at, is_wanted=is_wanted)
    return state if service is state.service else dataclasses.replace(state, service=service)


def report_outage(state: ReleaseState, at: datetime.datetime) -> neighbors.Report | None:
    """Returns the outage of this service for the other releases of its namespace, or None if it has none."""
    if state.stage is Stage.ANALYSIS:
        return neighbors.report_analysed(state.memory)
    return neighbors.report_alone(state.service, at, is_promoted=state.stage is not Stage.IDLE)


# -- the verdict


def judge(state: ReleaseState, situation: Situation) -> ReleaseState:
    service = state.service.forget_harm() if _is_canary_leaving(state, situation) else state.service
    service = stages.follow_pods(service, situation.at, situation.template if situation.has_pods else None)
    state = _enter_stage(dataclasses.replace(state, service=service), situation)
    match situation.stage:
        case Stage.ANALYSIS:
            state = _judge_analysis(state, situation)
        case Stage.PROMOTION | Stage.BAKE:
            state = _judge_promoted(state, situation)
        case Stage.IDLE:
            state = _judge_ended(state, situation)
    return dataclasses.replace(state, judged_at=situation.now, measured=_find_measured(state, situation))


def _find_measured(state: ReleaseState, situation: Situation) -> frozenset[Source]:
    if situation.is_sight_waived:
        return frozenset()
    if state.stage is Stage.ANALYSIS and situation.acts:
        return lost_sight.pass_on(state.memory.sight)
    # The last pods of the previous version can have metrics that the new one has removed.
    has_just_ended = state.previous_stage is not Stage.IDLE and situation.now - state.stage_since < _ENDED_SECONDS
    if state.stage is Stage.PROMOTION or has_just_ended:
        return state.measured
    return lost_sight.add_measured(state.measured, situation.looks)


def _is_canary_leaving(state: ReleaseState, situation: Situation) -> bool:
    """Whether the release has failed so recently that the counters can still show the harm of its requests or pods."""
    # An overruled version is idle from its promotion on, and its requests are the past of the next one.
    if situation.stage is not Stage.IDLE or not situation.acts:
        return False
    if state.stage is not Stage.IDLE:
        return state.stage is Stage.ANALYSIS
    has_just_ended = state.previous_stage is Stage.ANALYSIS and situation.now - state.stage_since < _ENDED_SECONDS
    awaits_recovery = state.has_outage(OutagePhase.ROLLED_BACK)
    return has_just_ended or awaits_recovery


def _enter_stage(state: ReleaseState, situation: Situation) -> ReleaseState:
    if situation.stage is state.stage:
        return state
    state = watch_as_neighbor(state, situation.at, is_wanted=False)
    if state.stage is Stage.ANALYSIS:
        if state.share < 1:
            state = state.follow(stages.hand_over(state.service, state.memory, situation.at))
        state = dataclasses.replace(state, requests=Comparison(), pods=PodHistory())
    if situation.stage is Stage.BAKE:
        state = state.follow(stages.begin_bake(state.service, state.memory))
    return dataclasses.replace(
        state, stage=situation.stage, previous_stage=state.stage, stage_since=situation.now, signs=()
    )


def _judge_analysis(state: ReleaseState, situation: Situation) -> ReleaseState:
    judgement = _judge_service(state, situation)
    limits = situation.limits
    now = situation.now
    state = state.follow(judgement)
    refusals = judgement.signs
    seconds = 0.0 if state.judged_at is None else max(0.0, now - state.judged_at)
    state = _follow_sight(state, situation, seconds)
    memory = state.memory
    requests = state.requests
    sight = state.memory.sight
    is_unread = sight.is_blind and bool(situation.problem)
    pods = _observe_pods(state, situation, has_traffic=situation.is_in_use or situation.probes.loads_pods)
    carried = state.carried if now < state.carried.until else _Carried()
    sources = Sources(
        pods=pods,
        requests=requests,
        has_traffic=memory.has_traffic,
        awaits_weight=situation.awaits_weight,
        problem=sight.problem if is_unread else situation.problem,
        is_silent=is_unread and sight.lost_since is not None,
        is_fix=_may_be_slower(memory, situation),
        inherited=carried.evidence,
        is_crash_final=_is_crash_final(state, pods, situation),
        silences=situation.silences,
        probes=situation.probes.signs,
    )

    if sources.is_silent:
        seconds = 0.0  # no suspicion runs out while nothing can confirm it
    # In a peak, a strike would overload stable. So only lasting harm takes the canary's traffic.
    is_peak = memory.outage is not None and memory.outage.is_peak
    strikes = situation.acts and (state.verdict.is_struck or not is_peak)
    moment = probation.Moment(
        situation.at,
        now,
        seconds=seconds,
        weight=memory.weight,
        acts=strikes,
        can_cut=situation.can_cut,
        keeps_weight=situation.keeps_weight,
    )
    verdict = probation.decide(state.verdict, sources, limits, moment)
    verdict = _settle_wait_for_evidence(verdict, carried, memory)
    verdict = _add_findings_of_service(verdict, state, situation, refusals)

    memory = _remember_requests(memory, requests, situation.at)
    memory = neighbors.advance(state.service, memory, situation.others, situation.at, is_resumed=situation.is_resumed)
    verdict = silent_canary.apply(
        dataclasses.replace(verdict, memory=memory), requests, is_resumed=situation.is_resumed
    )
    verdict = situation.probes.apply(lost_sight.apply(neighbors.apply(analysis.apply(verdict))))
    verdict = situation.silences.apply(stuck.prolong(verdict, state.verdict, pods, now))
    lost_share = max(lost_answers.find_lost_share(state.shortfall, memory), situation.silences.stuck_share)
    return dataclasses.replace(state, verdict=verdict, pods=pods, lost_share=lost_share)


def _remember_requests(memory: ReleaseMemory, requests: Comparison, at: datetime.datetime) -> ReleaseMemory:
    """Adds what the next leader and the gates must know of the comparison."""
    return dataclasses.replace(
        memory,
        sums=_sum_up(requests),
        untested=tuple(sorted(requests.harms.untested)),
        has_hung=requests.has_hung,
        burst=_follow_burst(memory.burst, requests, at),
    )


def _follow_burst(known: Burst | None, requests: Comparison, at: datetime.datetime) -> Burst | None:
    """Returns the largest burst that has passed. A new leader keeps the ``known`` one until it has seen one itself.

    A burst can be too short for a strike, or lie between two samples. It still raises Pullback's own alerts.
    """
    watches = (harms.total.find_watch(Harm.FAILED) for harms in (requests.harms, requests.gateway_harms))
    failed = round(max(watch.burst for watch in watches))
    is_new = failed and (known is None or failed != known.failed)
    return Burst(at, failed) if is_new else known


def _settle_wait_for_evidence(verdict: CanaryVerdict, carried: _Carried, memory: ReleaseMemory) -> CanaryVerdict:
    """Decides whether the release waits for more requests. A new leader continues the wait of the previous one, and a
    fix never waits."""
    if carried.awaits_evidence and verdict.state in {VerdictState.HEALTHY, VerdictState.UNKNOWN}:
        verdict = dataclasses.replace(verdict, state=VerdictState.UNKNOWN, awaits_evidence=True)
    if verdict.awaits_evidence and any(stored.is_broken for stored in memory.baselines):
        # Users fail for as long as a fix waits, and among so many errors it often has a few more by chance.
        verdict = dataclasses.replace(verdict, awaits_evidence=False)
    return verdict


def _add_findings_of_service(
    verdict: CanaryVerdict, state: ReleaseState, situation: Situation, refusals: Sequence[Sign]
) -> CanaryVerdict:
    """Adds what no comparison of the versions shows: a canary that has never answered, and refusals at 100%."""
    memory = state.memory
    if memory.has_traffic and not memory.has_answered:
        has_other_cause = memory.is_fix or (memory.outage is not None and not memory.outage.symptom.is_undivided)
        verdict = state.no_answer.apply(verdict, may_fail=situation.can_stable_serve and not has_other_cause)
    if refusals:
        verdict = dataclasses.replace(
            verdict, state=VerdictState.FAILING, evidence=refusals[0].text, is_lasting=False, rule=refusals[0].rule
        )
    if not situation.acts:
        verdict = dataclasses.replace(verdict, is_lasting=False)
    return verdict


def _observe_pods(state: ReleaseState, situation: Situation, *, has_traffic: bool) -> PodHistory:
    if situation.pods is None:
        return state.pods
    return state.pods.add(situation.pods, situation.now, has_traffic=has_traffic)


def _follow_sight(state: ReleaseState, situation: Situation, seconds: float) -> ReleaseState:
    if not situation.acts:
        return state.see(CanarySight())
    if situation.pods is not None and situation.pods.ready == 0:
        seconds = 0.0  # the rules for pods apply, and there is nothing to read

    before = state.memory.sight
    sight = lost_sight.observe(before, state.measured, situation.looks)
    has_returned = before.is_lasting and before.is_blind and not sight.is_blind
    if has_returned and state.verdict.strikes:
        # The harm from before the loss has had its strike, and would now look like a relapse.
        state = dataclasses.replace(state, requests=state.requests.restart(is_after_strike=True))

    is_needed = _repairs_stable(state, situation) or not situation.can_stable_serve
    is_spared = is_needed or situation.has_alerts or situation.is_sight_waived
    return state.see(lost_sight.advance(sight, situation.at, seconds, is_spared=is_spared))


def _repairs_stable(state: ReleaseState, situation: Situation) -> bool:
    is_way_out = state.has_outage(OutagePhase.ONLY_STABLE)
    return state.memory.is_fix or situation.is_fix or is_way_out


def _is_crash_final(state: ReleaseState, pods: PodHistory, situation: Situation) -> bool:
    if _repairs_stable(state, situation):
        return False  # one crash can be chance, and a rollback would leave users with a version that is known to fail
    ages = ((situation.at - strike.at).total_seconds() for strike in state.verdict.strikes)
    struck_at = situation.now - min(ages, default=math.inf)
    return first_crash.is_final(pods, state.serving, situation.now, struck_at=struck_at)


def _may_be_slower(memory: ReleaseMemory, situation: Situation) -> bool:
    """Whether the canary is a fix that may be slower than stable. Errors are fast, but a stable version with mild
    trouble is still a standard for the speed of its fix."""
    if not memory.is_fix or situation.is_fix or situation.alert_since is not None:
        return memory.is_fix
    totals = (*stored.recent[:1] for stored in memory.baselines)
    return any(total.failed + total.abandoned >= FAILS_FAR_MORE * total.requests for total in totals)


def _sum_up(requests: Comparison) -> Sums:
    total = requests.total
    return Sums(
        total.canary,
        total.canary_failed,
        stable=total.stable,
        stable_failed=total.stable_failed,
        canary_clear=round(max(requests.clear_requests)),
    )


def _judge_service(state: ReleaseState, situation: Situation) -> Judgement:
    if state.verdict.state is VerdictState.FAILING:
        return Judgement(state.service, state.memory)
    circumstances = analysis.Circumstances(
        situation.at,
        strike_seconds=situation.limits.strike_duration if situation.can_cut else 0.0,
        overruled_since=situation.overruled_since,
        can_stable_serve=situation.can_stable_serve,
    )
    return stages.judge_analysis(
        state.service,
        state.memory,
        situation.limits,
        circumstances,
        is_undo=situation.is_fix,
        alert_since=situation.alert_since,
    )


def _judge_promoted(state: ReleaseState, situation: Situation) -> ReleaseState:
    memory = state.memory
    is_baking = situation.stage is Stage.BAKE
    is_way_out = state.has_outage(OutagePhase.ONLY_STABLE)
    if is_way_out and not is_baking:
        return _restart_service(state)  # the promotion is still replacing the pods that fail
    if is_way_out or memory.is_fix or state.replacement is not None or _begins_with_crashes(state, situation):
        state = _follow_replacement(state, situation)
    pods = _observe_pods(state, situation, has_traffic=is_baking)
    memory = dataclasses.replace(memory, bake_ends_at=situation.bake_ends_at if memory.baselines else None, trouble="")
    bake_seconds_left = (situation.bake_ends_at - situation.at).total_seconds() if situation.bake_ends_at else math.inf
    if state.replacement is not None and not state.replacement.is_overdue(situation.now, bake_seconds_left):
        return dataclasses.replace(state.remember(memory), pods=pods, signs=())
    _, memory, signs = stages.judge_promoted(state.service, memory, situation.limits, situation.at)
    signs = (*signs, *find_dying_pods(pods, situation.now))
    return _follow_recovery(dataclasses.replace(state.remember(memory), pods=pods, signs=signs), situation)


def _begins_with_crashes(state: ReleaseState, situation: Situation) -> bool:
    """Whether pods are down when the bake begins. They can be the earlier ones, whose crashes leave no request in a
    baseline."""
    is_first = situation.stage is Stage.BAKE and state.pods.observed_at is None
    return is_first and any(pod.is_down for pod in (situation.pods or PodObservation()).canary)


def _follow_replacement(state: ReleaseState, situation: Situation) -> ReleaseState:
    """Follows how a fix replaces the earlier pods, and drops the evidence against them with the last one."""
    replacement = _replacement.follow(state.replacement, situation.earlier_pods, situation.now)
    if replacement is None and state.replacement is not None:
        state = dataclasses.replace(_restart_service(state), pods=PodHistory())
        # The count of good requests since the last harm begins again too.
        state = dataclasses.replace(state, last_harm=state.last_harm and state.last_harm._replace(requests=0.0))
    return dataclasses.replace(state, replacement=replacement)


def _follow_recovery(state: ReleaseState, situation: Situation) -> ReleaseState:
    """Records when the promoted version last had a sign, and when it has recovered.

    Failed reads and missing users leave no sign either, so a recovery needs new requests (invariant 8).
    """
    harm = state.last_harm
    requests = max((source.course.unrefused for source in state.service.sources.values()), default=0.0)
    if state.signs:
        harm = _LastHarm(situation.now, requests)
        recovered_at = None
    elif harm and situation.now - harm.at >= _RECOVERED_SECONDS and requests - harm.requests >= JUDGED_REQUESTS:
        harm = None
        recovered_at = situation.at
    else:
        return state
    memory = dataclasses.replace(state.memory, recovered_at=recovered_at)
    return dataclasses.replace(state.remember(memory), last_harm=harm)


def _judge_ended(state: ReleaseState, situation: Situation) -> ReleaseState:
    before = state.memory
    if not (before.outage or before.baselines or before.bake_ends_at):
        return state
    is_over = situation.now - state.stage_since >= _ENDED_SECONDS
    outage = before.outage
    is_rolled_back = situation.is_rolled_back or state.verdict.state is VerdictState.FAILING
    if outage is not None and (is_over or is_rolled_back):
        outage = stages.judge_ended(state.service, outage, situation.at, is_rolled_back=is_rolled_back)
    baselines = () if is_over else before.baselines
    return state.remember(dataclasses.replace(before, outage=outage, baselines=baselines, bake_ends_at=None))
