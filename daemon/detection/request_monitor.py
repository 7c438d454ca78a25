"""Decides which canaries are measured, and keeps the verdict on each.

``scheduler`` decides when a canary is read, ``sampler`` reads its requests, and ``policy.release`` turns them into
the next state. The leader measures all canaries under analysis, and the protected ones also before a release and in its
bake. Another replica measures only those for which a check of kind ``requests`` runs there.
"""

import asyncio
import contextlib
import dataclasses
import math
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from typing import Any

from daemon.cluster.burst import AlertBurst
from daemon.cluster.store import Store
from daemon.detection import probe_order, rollback_watch
from daemon.detection.followed import Followed
from daemon.detection.neighborhood import Neighborhood
from daemon.detection.policy import after_rollback, release, reports
from daemon.detection.policy.pods.baseline import add_lack_of_memory
from daemon.detection.policy.release import Situation, Stage
from daemon.detection.policy.requests import requests_check
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.protocols import PodCalls, PodClient, PodMetrics
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.prober import ProbeOrder, Prober
from daemon.detection.sampling.readiness_caller import ReadinessCaller
from daemon.detection.sampling.request_readers import PodReader
from daemon.detection.sampling.sampler import Order, Sampler
from daemon.detection.sampling.scheduler import NO_CANARY, Scheduler
from daemon.detection.sampling.version_reader import VersionReader
from daemon.detection.situation import (
    add_analysis,
    add_promotion,
    has_open_page,
    has_pods,
    is_undo,
    observe_versions,
    read_stored,
    read_template,
)
from daemon.detection.visits import Visits
from daemon.model import protection, protocols
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, CanaryRef
from daemon.model.gate import CheckResult, CheckState, PromotionPolicy
from daemon.model.measurements import DetectionLimits, MeasurementState, RequestCounters, RequestFinding
from daemon.model.release_memory import Source
from daemon.model.stable_update import count_earlier_pods
from daemon.model.verdict import CanaryVerdict, VerdictState, write_verdict
from daemon.model.weights import FULL_PERCENT
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import system
from daemon.util.concurrency.time_slices import iterate_in_slices

_FIND_CANARIES_SECONDS = 1.0
_ENDED_SECONDS = 30.0
"""How long the results of a measurement are kept after its end."""
_CHECK_MEMORY_SECONDS = 300.0
"""How long another replica than the leader measures after a check has asked."""
_AFTER_ERROR_SECONDS = 5.0


@dataclasses.dataclass(frozen=True, slots=True)
class MonitorTiming:
    """The pace of the measurements. ``interval`` is the seconds between two measurements of a canary, and they use at
    most ``cpu_share`` of one core."""

    interval: float = 0.33
    cpu_share: float = 0.65


@dataclasses.dataclass(frozen=True, slots=True)
class DetectionProfile:
    """How the canaries of one profile are judged. With ``acts``, the detection acts also without the annotation
    ``pullback.dev/detection``."""

    limits: DetectionLimits
    acts: bool = False
    is_off: bool = False


@dataclasses.dataclass(frozen=True, slots=True)
class _Bake:
    """What the monitor has found since the promotion began."""

    snapshots: SnapshotBuilder
    find: Callable[[Canary], Followed | None]

    def is_baking(self, canary: Canary) -> bool:
        return self.snapshots.bake_ends_at(canary) is not None

    def signs(self, canary: Canary) -> list[Sign]:
        measured = self.find(canary)
        if measured is None or measured.after_rollback.explains(measured.state):
            return []
        return [add_lack_of_memory(sign, measured.state.pods) for sign in measured.state.signs]

    def finding(self, canary: Canary) -> RequestFinding | None:
        """Returns the first lasting harm of the promoted version, or None."""
        lasting = (sign for sign in self.signs(canary) if sign.level is Level.LASTING)
        findings = (
            RequestFinding(sign.text, sign.is_latency, sign.rule, is_older_trouble=sign.is_older_trouble)
            for sign in lasting
        )
        return next(findings, None)


class RequestMonitor:
    """Implements ``RequestComparison``."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        leader: protocols.LeaderStatus,
        pods: PodClient | None,
        metrics: PodMetrics,
        calls: PodCalls,
        observer: protocols.Observer,
        cpu_time: Callable[[], float],
        timing: MonitorTiming,
        gateways: GatewayReader | None,
        burst: AlertBurst,
        dry_run: bool,
        pod_states: PodClient,
        profiles: Mapping[str, DetectionProfile],
        clock: system.Clock,
        promotion_policy: Callable[[Canary], PromotionPolicy],
    ) -> None:
        """``pods`` is None if only gateways are read. ``pod_states`` then lists the pods for their readiness.

        ``cpu_time`` returns the CPU seconds that the event loop's thread has used.
        """
        self._clock = clock
        self._promotion_policy = promotion_policy
        self._ended: dict[CanaryRef, Followed] = {}
        self._pod_states = pod_states
        self._dry_run = dry_run
        self._profiles = profiles
        self._burst = burst
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._leader = leader
        self._pods = pods
        self._metrics = metrics
        self._calls = calls
        self._observer = observer
        self._timing = timing
        self._gateways = gateways
        self._scheduler = Scheduler(
            take_sample=self._measure,
            gateways=gateways,
            burst=self._burst,
            observer=observer,
            cpu_time=cpu_time,
            interval=timing.interval,
            cpu_share=timing.cpu_share,
        )
        self._visits = Visits()
        self._measured: dict[CanaryRef, Followed] = {}
        self._neighborhood = Neighborhood(self._measured)
        self._asked_at: dict[CanaryRef, float] = {}
        self._failed_at: dict[CanaryRef, float] = {}
        self.bake = _Bake(snapshots, self._find)

    # -- what is known

    def _find(self, canary: Canary) -> Followed | None:
        measured = self._measured.get(canary.ref)
        return measured if measured is not None and measured.release == canary.release else None

    def _find_last(self, canary: Canary) -> Followed | None:
        """The measurement of the canary's release, also shortly after its end."""
        measured = self._measured.get(canary.ref) or self._ended.get(canary.ref)
        return measured if measured is not None and measured.release == canary.release else None

    def _find_analysed(self, canary: Canary) -> Followed | None:
        measured = self._find(canary)
        return measured if measured is not None and measured.is_analysed else None

    def verdict(self, canary: Canary) -> CanaryVerdict | None:
        """Returns the verdict on the canary. It is None if this replica has not judged the revision, and after its
        analysis."""
        measured = self._find_analysed(canary)
        return measured.state.verdict if measured is not None and measured.state.judged_at is not None else None

    def totals(self, canary: Canary) -> tuple[RequestCounters, RequestCounters] | None:
        """All requests of canary and stable that this replica has counted. Those of the bake are the canary's."""
        measured = self._find_last(canary)
        return measured.totals if measured is not None else None

    def lost_share(self, canary: Canary) -> float:
        """The part of its requests that the canary last failed to answer well. 0 if this replica does not know."""
        measured = self._find_last(canary)
        return measured.state.lost_share if measured is not None else 0.0

    def limits(self, canary: Canary) -> DetectionLimits:
        """Returns the limits of the canary's profile, with its intended changes. An undo takes back whatever the stable
        version has changed, so all its changes are intended."""
        limits = self.profile(canary).limits
        intended = ("*",) if is_undo(self._store, canary) else canary.intended_changes
        return dataclasses.replace(limits, intended_changes=intended) if intended else limits

    def reader(self, canary: Canary) -> PodReader | None:
        """Returns the reader of the canary's pods, or None if this replica does not compare the versions."""
        measured = self._find_analysed(canary)
        return measured.sampler.reader if measured is not None else None

    def finding(self, canary: Canary) -> RequestFinding | None:
        """Why this revision is worse than stable. None if it is not, or if that is unknown."""
        verdict = self.verdict(canary)
        if verdict is None or verdict.state is not VerdictState.FAILING:
            return None
        return RequestFinding(verdict.evidence, verdict.is_latency, verdict.rule, false_alarm=verdict.false_alarm)

    def profile(self, canary: Canary) -> DetectionProfile:
        """Returns the detection profile of the canary. An unknown profile counts as the default."""
        return self._profiles.get(canary.profile) or self._profiles["default"]

    def acts_on(self, canary: Canary) -> bool:
        """Whether a suspicion holds the weight."""
        return self._protects(canary) and canary.overrule is None

    def _protects(self, canary: Canary) -> bool:
        profile = self.profile(canary)
        return (profile.acts or canary.detection_acts) and not (profile.is_off or canary.is_drill or self._dry_run)

    def measurements(self) -> tuple[MeasurementState, ...]:
        """The state of every canary whose versions are compared here."""
        now = asyncio.get_running_loop().time()
        states = []
        for ref, known in self._measured.items():
            if known.is_analysed and (known.has_read or known.freshness.is_behind):
                ages = [source.age(now) for source in known.list_progress(self._timing.interval) if source.decides]
                evidence = known.state.requests.evidence
                unreadable = known.sampler.unreadable_pods
                is_behind = known.decides and known.freshness.is_behind
                states.append(
                    MeasurementState(
                        canary=ref,
                        evidence=evidence,
                        age=max(ages, default=0.0),
                        unreadable_pods=unreadable,
                        is_behind=is_behind,
                    )
                )
        return tuple(states)

    def compare(self, canary: Canary, weight: float, margin: float, certainty: float) -> CheckResult:
        if self.profile(canary).is_off:
            return CheckResult(CheckState.UNDECIDED, "detection.mode is off in the profile of the canary")
        self._asked_at[canary.ref] = asyncio.get_running_loop().time()
        if (measured := self._find_analysed(canary)) is None:
            return CheckResult(CheckState.UNDECIDED, "the measurement of requests begins")
        if finding := self.finding(canary):
            return CheckResult(CheckState.FAILED, finding.text)
        if measured.state.verdict.state is VerdictState.SUSPECT or measured.freshness.is_behind:
            return CheckResult(CheckState.UNDECIDED, measured.state.verdict.evidence)
        if problem := measured.sampler.problem:
            return CheckResult(CheckState.UNDECIDED, problem)
        known = measured.find_margin(weight, margin)
        if doubt := requests_check.find_doubt(measured.state.requests, self.profile(canary).limits):
            return CheckResult(CheckState.UNDECIDED, doubt)
        return requests_check.evaluate_no_difference(known, margin, certainty)

    # -- for the protection check

    @property
    def sources(self) -> tuple[PodClient | None, PodMetrics, GatewayReader | None]:
        """What lists the pods, what reads them, and the gateways."""
        return self._pods, self._metrics, self._gateways

    @property
    def probe_sources(self) -> tuple[PodClient, PodCalls]:
        """What lists the pods for a probe, and what sends it."""
        return self._pods or self._pod_states, self._calls

    @property
    def is_busy(self) -> bool:
        """Whether reads that can wait should do so."""
        return self._scheduler.is_busy

    def find_stable(self, canary: Canary, max_age: float) -> VersionReader | None:
        """The pods of stable with their last answers. None if these are older than ``max_age`` seconds."""
        measured = self._find(canary)
        return measured.sampler.find_stable(max_age) if measured is not None else None

    def find_measured(self, canary: Canary) -> frozenset[Source]:
        """The sources that have measured the service, in any release."""
        followed = self._measured.get(canary.ref)
        return followed.state.measured if followed is not None else protection.read_measured(canary)

    async def read_in_turn[Result](self, read: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        """Runs further reads within the CPU share of the detection."""
        return await self._scheduler.run_guest(read)

    # -- measurements

    def enqueue(self, ref: CanaryRef) -> None:
        """Notes a change of a canary. Its first requests and the loss of its last ready pod do not wait for a round."""
        canary = self._store.canary(ref)
        if canary is None or (measured := self._find_analysed(canary)) is None:
            self._visits.note_change(ref)
            return
        with self._contain_errors(ref):
            weight = self._snapshots.weight(canary)
            rollback = self._snapshots.active_rollback(canary, self._states.get(ref))
            surroundings = canary, weight, rollback, self._store.workload(canary), self._store.stable_workload(canary)
            if surroundings != measured.surroundings:  # most changes are only Pullback's own writes of the record
                measured.surroundings = surroundings
                self._visits.note_change(ref)
                self._scheduler.note_change(ref)
            if measured.weight == 0 and weight:
                self._observe_traffic(canary, measured)
                self._set_pace(canary, measured)
        if self.acts_on(canary) and measured.state.memory.has_traffic and measured.state.pods.empty_since is None:
            asyncio.get_running_loop().call_soon(self._judge_if_empty, ref)

    def _judge_if_empty(self, ref: CanaryRef) -> None:
        canary = self._store.canary(ref)
        if canary is None or (measured := self._find_analysed(canary)) is None:
            return
        with self._contain_errors(ref):
            if observe_versions(self._store, canary, measured.sampler.reader).ready == 0:
                self._observe_traffic(canary, measured)
                self._judge(canary, measured)

    @contextlib.contextmanager
    def _contain_errors(self, ref: CanaryRef) -> Iterator[None]:
        """Reports an error of one canary, which must not end the measurement of others (invariant 12)."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - reported
            self._observer.reconcile_failed(ref, error)
            self._failed_at[ref] = asyncio.get_running_loop().time()

    async def run(self) -> None:
        """Measures the canaries until cancelled. An unexpected error is reported, and measurements begin again."""
        while True:
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(self._find_canaries())
                    self._scheduler.start(group)
            except* Exception as group_error:  # noqa: BLE001 - reported: the daemon must not end with the measurements
                for error in group_error.exceptions:
                    self._observer.reconcile_failed(NO_CANARY, error)
            finally:
                for ref in tuple(self._measured):
                    await self._forget(ref)
            await asyncio.sleep(_AFTER_ERROR_SECONDS)

    async def _find_canaries(self) -> None:
        while True:
            await self._burst.wait()
            now = asyncio.get_running_loop().time()
            wanted = {canary.ref: canary for canary in self._wanted()}

            self._asked_at = {ref: at for ref, at in self._asked_at.items() if now - at < _CHECK_MEMORY_SECONDS}
            self._failed_at = {ref: at for ref, at in self._failed_at.items() if now - at < _AFTER_ERROR_SECONDS}
            ended = ((ref, old) for ref, old in self._ended.items() if self._store.canary(ref) is not None)
            self._ended = {ref: old for ref, old in ended if now - old.sampled_at < _ENDED_SECONDS}
            for ref in self._measured.keys() - wanted.keys():
                await self._forget(ref)

            for ref, measured in self._measured.items():
                if measured.is_analysed and measured.freshness.is_outdated(now):
                    self._visits.note_change(ref)  # its pause can end before its turn
            async for canary in iterate_in_slices(self._visits.choose(wanted)):
                # After an error, it keeps its state and its verdict.
                with self._contain_errors(canary.ref):
                    if canary.ref not in self._failed_at and not await self._follow(canary):
                        await self._forget(canary.ref)

            self._scheduler.count_crowd()
            await asyncio.sleep(_FIND_CANARIES_SECONDS)

    async def _follow(self, canary: Canary) -> bool:
        """Begins or updates the measurement of a canary. Returns False if the canary needs none."""
        if (stage := self._find_stage(canary)) is None:
            return False
        measured = self._find(canary)
        is_leading = self._leader.is_leading
        if measured is None or self._is_outdated(canary, measured, stage, is_leading=is_leading):
            measured = await self._begin(canary, stage)
        measured.is_of_leader = is_leading
        if stage is Stage.ANALYSIS:
            self._observe_traffic(canary, measured)
            if self.acts_on(canary) or measured.state.verdict.state is VerdictState.HEALTHY:
                self._judge(canary, measured)  # the states of pods, and the age of a sample, do not wait for a read
        elif stage is not measured.state.stage or self._has_new_pods(canary, measured):
            self._judge(canary, measured, stage)
        self._set_pace(canary, measured)
        if stage is Stage.ANALYSIS:
            measured.sampler.follow_routes(canary)
        return True

    def _is_outdated(self, canary: Canary, measured: Followed, stage: Stage, *, is_leading: bool) -> bool:
        is_new_analysis = stage is Stage.ANALYSIS and not measured.is_analysed
        # What a replica has measured for a check lacks what the leader has decided meanwhile.
        has_new_role = is_leading and not measured.is_of_leader and self.acts_on(canary)
        return is_new_analysis or has_new_role

    def _has_new_pods(self, canary: Canary, measured: Followed) -> bool:
        """Whether the canary has pods that its state does not know yet. The baseline must end before the next sample,
        which can already have their harm."""
        first = measured.state.service.first_pod
        is_known = first is not None and first.template == read_template(self._store, canary)
        return not is_known and has_pods(self._store, canary, measured.sampler.reader)

    def _follows_service(self, canary: Canary) -> bool:
        """Whether this replica compares the service with its past. After an overruled analysis, the next version needs
        the past of the service again."""
        is_wanted = self.acts_on(canary) if canary.is_under_analysis else self._protects(canary)
        return self._leader.is_leading and is_wanted

    def _find_stage(self, canary: Canary) -> Stage | None:
        """Returns the stage in which the canary is measured, or None if nothing is measured."""
        # After a hold at 0%, a canary without a controller waits for its weight.
        waits = canary.phase is CanaryPhase.AT_ZERO and bool(canary.advance_request or canary.current_hold)
        is_running = canary.is_under_analysis or (waits and self._find_analysed(canary) is not None)
        if is_running and canary.revision and not self.profile(canary).is_off:
            if self._snapshots.active_rollback(canary, self._states.get(canary.ref)) is None:
                return Stage.ANALYSIS
            return Stage.IDLE if self._follows_service(canary) else None
        if not self._follows_service(canary) or canary.deleting:
            return None
        if canary.overrule is not None:
            return Stage.IDLE
        if self.bake.is_baking(canary):
            return Stage.BAKE
        is_promoted = canary.phase in PRIMARY_CHANGING or self._snapshots.is_finishing(canary)
        return Stage.PROMOTION if is_promoted else Stage.IDLE

    async def _begin(self, canary: Canary, stage: Stage) -> Followed:
        stored = read_stored(self._store, canary, stage)
        watch = rollback_watch.read_stored(self._store, canary, self._clock.now())
        earlier = self._measured.get(canary.ref)
        await self._forget(canary.ref)

        now = asyncio.get_running_loop().time()
        past = earlier.state if earlier else release.ReleaseState(measured=protection.read_measured(canary))
        state = release.resume(canary.release, stage, now=now, stored=stored, hold=canary.current_hold, earlier=past)

        reader = PodReader(self._pods, self._metrics, self._gateways, pod_states=self._pod_states)
        sampler = Sampler(self._store, reader, self._gateways)
        caller = ReadinessCaller(self._calls, *reader.versions)
        prober = Prober(self._calls, reader.versions, lambda: self._find_probe_order(canary.ref))

        measured = Followed(canary.release, sampler, state, self._leader.is_leading, caller=caller, prober=prober)
        measured.reported = None if stage is Stage.ANALYSIS else state.verdict
        # Until this replica has watched the service itself, the record knows more.
        measured.after_rollback = earlier.after_rollback if earlier and earlier.after_rollback.is_on else watch
        self._measured[canary.ref] = measured
        return measured

    def _find_probe_order(self, ref: CanaryRef) -> ProbeOrder | None:
        """Returns what to probe now, or None. The prober asks before each probe, so that none follows a rollback."""
        canary = self._store.canary(ref)
        if canary is None or not canary.probes or (measured := self._find_analysed(canary)) is None:
            return None
        # While Flagger waits to begin a release, it names the previous one.
        is_running = canary.is_under_analysis and canary.phase is not CanaryPhase.WAITING and not canary.is_given_up
        is_rolled_back = self._snapshots.active_rollback(canary, self._states.get(ref)) is not None
        if is_rolled_back or not (is_running and self._follows_service(canary)):
            return None
        return probe_order.find_order(
            self._store, canary, measured=measured, limits=self.limits(canary), at=self._clock.now()
        )

    def _set_pace(self, canary: Canary, measured: Followed) -> None:
        acts = self.acts_on(canary)
        measured.decides = measured.is_analysed and (acts or canary.is_drill or canary.ref in self._asked_at)
        needs_pods = measured.state.memory.has_traffic or canary.is_held or measured.prober.is_trying
        measured.is_watched = measured.is_analysed and acts and needs_pods
        is_needed = measured.decides or self._protects(canary)
        measured.sampler.follow(follows_service=self._follows_service(canary), is_needed=is_needed)
        self._scheduler.plan(canary.ref, measured)

    def _observe_traffic(self, canary: Canary, measured: Followed) -> None:
        now = asyncio.get_running_loop().time()
        measured.sampler.follow_weight(self._snapshots.weight(canary))
        measured.step_seconds = canary.progress.seconds_at_weight if canary.progress else math.inf
        has_traffic = measured.weight != 0 or not all(
            status.at_zero for status in self._snapshots.route_statuses(canary)
        )
        # Pods that no Service selects can still crash, or take work from a queue.
        has_traffic |= canary.has_unreached_pods and canary.is_under_analysis
        # While the stable Deployment takes over the version, it has all requests, whatever the routes say.
        is_alone = self._follows_service(canary) and has_traffic and self._snapshots.is_finishing(canary)
        weight = FULL_PERCENT if is_alone else measured.weight or 0.0
        before = measured.state.memory
        measured.state = release.follow_traffic(measured.state, weight, self._clock.now(), now, has_traffic=has_traffic)
        if release.has_switched(before, measured.state.memory):
            measured.sampler.begin_traffic()
            self._scheduler.restart(canary.ref)

    def _wanted(self) -> Iterable[Canary]:
        if self._leader.is_leading:
            return self._store.canaries()
        return [canary for ref in self._asked_at if (canary := self._store.canary(ref)) is not None]

    async def _forget(self, ref: CanaryRef) -> None:
        measured = self._measured.pop(ref, None)
        if measured is None:
            return
        self._ended[ref] = measured
        self._neighborhood.forget(ref)
        await self._scheduler.remove(ref)
        await measured.sampler.stop()
        await measured.caller.stop()
        await measured.prober.stop()

    async def _measure(self, ref: CanaryRef, measured: Followed, order: Order) -> None:
        """Takes one sample of a service, and judges it. Raises ExternalError if the pods cannot be listed."""
        if (canary := self._store.canary(ref)) is None:
            return

        if measured.is_analysed:
            measured.call_pods(canary)
            is_silence_near = measured.state.requests.silence.is_nearly_clear
            sample = await measured.sampler.compare_versions(canary, order, is_silence_near=is_silence_near)
        else:
            sample = await measured.sampler.read_service(canary, order, is_idle=measured.is_between_releases)
        measured.sampled_at = asyncio.get_running_loop().time()

        limits = self.profile(canary).limits if measured.is_analysed else self.limits(canary)
        if measured.is_between_releases:
            is_wanted = self._scheduler.has_release(ref.namespace)
            measured.state = release.watch_as_neighbor(measured.state, self._clock.now(), is_wanted=is_wanted)
        measured.state = release.add(measured.state, sample, limits, self._clock.now())
        self._neighborhood.pass_on(ref, measured, sample, self._clock.now())
        measured.count(sample)

        canary = self._store.canary(ref) or canary
        self._judge(canary, measured, measured.state.stage)
        if self._follows_service(canary):
            self._watch_after_rollback(canary, measured, sample)

    def _watch_after_rollback(self, canary: Canary, measured: Followed, sample: release.Sample) -> None:
        at = self._clock.now()
        before = measured.after_rollback
        stop = None
        if measured.state.stage is Stage.IDLE and not self._snapshots.weight(canary):
            stop = rollback_watch.read_stop(self._store, canary, self._promotion_policy(canary).bake, at)
        watch = after_rollback.add(before, sample, self.profile(canary).limits, at)
        measured.after_rollback = watch = after_rollback.judge(watch, measured.state, stop, at)
        if reports.is_watch_due(watch.memory, before.memory):
            self._observer.rollback_judged(canary.ref, watch.template, watch.memory)

    # -- the verdict

    def _judge(self, canary: Canary, measured: Followed, stage: Stage = Stage.ANALYSIS) -> None:
        if measured.release != canary.release or (stage is Stage.ANALYSIS and not canary.is_under_analysis):
            return
        before = self.verdict(canary)
        was_failing = self.finding(canary) is not None
        measured.state = release.judge(measured.state, self._describe(canary, measured, stage))
        at = self._clock.now()
        self._neighborhood.note(canary.ref, measured, at, lambda: has_open_page(self._store, canary, stage, at))
        if stage is Stage.ANALYSIS:
            now = asyncio.get_running_loop().time()
            measured.judge_freshness(self._timing.interval, now, acts=self.acts_on(canary))

        if not was_failing and (finding := self.finding(canary)):
            self._observer.canary_found_worse(canary.ref, finding)
        self._report(canary, measured)
        is_first_of_held = before is None and stage is Stage.ANALYSIS and canary.hold is not None
        has_changed = reports.find_restriction(before) != reports.find_restriction(self.verdict(canary))
        if has_changed or is_first_of_held or self.bake.finding(canary) is not None:
            self._store.notify(canary.ref)  # starts the leader tasks that hold, roll back and page

    def _describe(self, canary: Canary, measured: Followed, stage: Stage) -> Situation:
        situation = Situation(
            at=self._clock.now(),
            now=asyncio.get_running_loop().time(),
            limits=self.limits(canary),
            stage=stage,
            acts=self.acts_on(canary),
            has_pods=has_pods(self._store, canary, measured.sampler.reader),
            template=read_template(self._store, canary),
            awaits_weight=measured.weight == 0,
            bake_ends_at=self._snapshots.bake_ends_at(canary) if stage is Stage.BAKE else None,
            looks=measured.sampler.look(canary),
            silences=measured.caller.silences,
            probes=measured.prober.follow(),
        )

        if stage is Stage.ANALYSIS:
            if self._follows_service(canary):
                situation = situation._replace(others=self._neighborhood.describe(canary.ref))
            return add_analysis(
                situation, self._store, canary=canary, reader=measured.sampler.reader, state=measured.state
            )

        rollback = self._snapshots.active_rollback(canary, self._states.get(canary.ref))
        stable = self._store.stable_workload(canary)
        earlier_pods = count_earlier_pods(canary, stable)
        situation = situation._replace(is_rolled_back=rollback is not None, earlier_pods=earlier_pods)
        return add_promotion(situation, measured.sampler.reader, stable)

    def _report(self, canary: Canary, measured: Followed) -> None:
        """Has the verdict stored when that is due. ``pullback status``, notifications and the next leader read it from
        the record of the revision."""
        now = asyncio.get_running_loop().time()
        verdict = measured.state.verdict
        last = measured.reported
        is_early = measured.is_analysed and verdict.state is VerdictState.UNKNOWN and not measured.has_read
        if (is_early and not measured.freshness.is_behind) or not verdict.evidence or not self._leader.is_leading:
            return
        if last is not None:
            if not measured.is_analysed and verdict.milestones == last.milestones:
                return
            if now - measured.reported_at < reports.seconds_between_reports(verdict, last):
                return
        measured.reported_at = now
        measured.reported = verdict
        result = write_verdict(verdict, canary, holds=self.acts_on(canary) and not canary.is_hold_ended)
        self._observer.requests_compared(canary.ref, result)
