"""Measures the requests of canaries under analysis and of their stable versions, and finds canaries that are worse.

The leader measures all of them, another replica only those for which a check of kind ``requests`` runs there. Nothing
waits for a measurement.
"""

import asyncio
import dataclasses
import datetime
import math
from collections.abc import Callable, Iterable, Mapping

from daemon import errors, protocols
from daemon.concurrency.time_slices import iterate_in_slices
from daemon.core.cluster.burst import AlertBurst
from daemon.core.cluster.policy.revisions import find_current
from daemon.core.cluster.store import Store
from daemon.core.rollback.policy.application_alerts import is_page_after_promotion
from daemon.core.rollback.reconcile_state import ReconcileStates
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.detection.bake_monitor import BakeMonitor
from daemon.features.detection.policy import detection, probation, read_cost, requests_check
from daemon.features.detection.policy._sampling import Candidate, CpuBudget, choose_canaries
from daemon.features.detection.policy.detection import Comparison
from daemon.features.detection.policy.pods import PodHistory, PodObservation, find_crashes_since, observe_pods
from daemon.features.detection.policy.requests_check import NoDifference
from daemon.features.detection.policy.verdict import Sources
from daemon.features.detection.request_readers import GatewayReader, Measurement, PodReader
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.gate import CheckResult, CheckState
from daemon.model.limit import Cause
from daemon.model.measurements import (
    NO_COUNTERS,
    DetectionLimits,
    MeasurementState,
    PodInterval,
    RequestCounters,
    RequestFinding,
    TrafficSplit,
    add_up,
    limit_endpoints,
)
from daemon.model.verdict import CanaryVerdict, VerdictState, can_hold, write_verdict

_FIND_CANARIES_SECONDS, _FOLLOW_SECONDS = 1.0, 3.0
_MANY_CANARIES = 1_000
"""With more canaries under analysis, the loops over all of them run less often. They would need more CPU time than the
measurements."""
_LIST_SECONDS, _LISTED_CANARIES_PER_SECOND = 1.3, 3.0
"""How often the pods of protected canaries are listed without a sign of a change."""
_REPORTING_GATEWAYS_SECONDS = 2.0
"""Between two reads of the gateways, while no decision depends on them."""
_IDLE_INTERVAL_SECONDS = 5.0
"""For canaries without traffic or pods."""
_REPORT_SECONDS = 60.0
_CHANGE_REPORT_SECONDS = 5.0
"""The same if the reason why nothing can be measured has changed, for example because the first pods run now."""
_INHERITED_SECONDS, _RESET_SECONDS = 60.0, 20.0
"""How long a suspicion stays without evidence: under a new leader, and after a moment at 0%."""
_ENDED_SECONDS = 30.0
"""How long the results of a measurement are kept after its end."""
_NO_VERDICT = CanaryVerdict(VerdictState.UNKNOWN)
_CHECK_MEMORY_SECONDS = 300.0
"""How long another replica than the leader measures after a check has asked."""
_MAX_MARGINS = 20
_AFTER_ERROR_SECONDS = 5.0
_NO_CANARY = CanaryRef("", "requests")


@dataclasses.dataclass(frozen=True, slots=True)
class MonitorTiming:
    """``interval`` in seconds between two measurements of a canary. ``cpu_share`` of one core is used at most."""

    interval: float = 0.33
    cpu_share: float = 0.15


@dataclasses.dataclass(frozen=True, slots=True)
class DetectionProfile:
    """How the canaries of one profile are judged. ``acts``: also without the annotation ``pullback.dev/detection``."""

    limits: DetectionLimits
    acts: bool = False
    is_off: bool = False


@dataclasses.dataclass(slots=True)
class _Measured:
    """What is known of one revision."""

    release: str
    reader: PodReader
    comparison: Comparison = dataclasses.field(default_factory=Comparison)
    verdict: CanaryVerdict | None = None
    margins: dict[tuple[float, float], NoDifference] = dataclasses.field(default_factory=dict)
    """Evidence of no difference, by weight and margin."""
    weight: float | None = None
    has_traffic: bool = False
    """Some route sends requests to the canary. Otherwise, its requests are not those of users."""
    pods: PodHistory = dataclasses.field(default_factory=PodHistory)
    inherited: tuple[str, float] = ("", 0.0)
    """The evidence of a hold from before this measurement, and until when it counts."""
    recalled: CanaryVerdict = _NO_VERDICT
    """The strikes and holds from before this measurement."""
    judged_at: float = math.inf
    is_fix: bool = False
    totals: tuple[RequestCounters, RequestCounters] = (NO_COUNTERS, NO_COUNTERS)
    measured_at: float = float("-inf")
    has_read: bool = False
    has_signs: bool = False
    """Evidence has risen in the last interval."""
    decides: bool = False
    """The detection acts on the canary, or a check waits for its measurement."""
    is_watched: bool = False
    """The detection acts on the canary, and it has traffic or is held. The states of its pods must be fresh."""
    reported_at: float = float("-inf")
    reported: CanaryVerdict | None = None
    task: asyncio.Task[None] | None = None
    idle_until: float = float("-inf")
    """Before this time, it is certain that no measurement is due."""
    observed_at: float = float("-inf")
    """When ``weight`` was computed."""
    raised_at: float = float("-inf")
    """When the weight rose from 0. Pods that were unknown before are ready now."""

    @property
    def is_urgent(self) -> bool:
        """One read of the gateways shows the first failures of all canaries, however long each waits for its turn."""
        gateways = self.reader.gateways
        return self.has_signs or self.reader.has_late_answers or (gateways is not None and gateways.has_new_failures)


class RequestMonitor:
    """Implements ``protocols.RequestComparison``."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        leader: protocols.LeaderStatus,
        pods: protocols.PodClient | None,
        metrics: protocols.PodMetrics,
        observer: protocols.Observer,
        cpu_time: Callable[[], float],
        limits: DetectionLimits,
        timing: MonitorTiming,
        gateways: GatewayReader | None = None,
        holds_weight: bool = False,
        burst: AlertBurst | None = None,
        dry_run: bool = False,
        pod_states: protocols.PodClient | None = None,
        profiles: Mapping[str, DetectionProfile] | None = None,
        clock: protocols.Clock | None = None,
    ) -> None:
        """``pods`` is None if only gateways are read. ``cpu_time`` returns the CPU seconds that the event loop's thread
        has used. With ``holds_weight``, a suspicion closes the gates of every canary. Otherwise, it closes those
        of canaries with the annotation ``pullback.dev/detection``, except in a ``dry_run``. Without ``pods``,
        ``pod_states`` lists the pods for their readiness and crashes. ``profiles`` replace ``limits`` and
        ``holds_weight``. Strikes are stored with their time, so they and the bake need a ``clock``."""
        self._clock = clock
        self._ended: dict[CanaryRef, _Measured] = {}
        self._pod_states = pod_states
        self._dry_run = dry_run
        self._profiles = profiles or {"default": DetectionProfile(limits, holds_weight)}
        self._burst = burst or AlertBurst()
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._leader = leader
        self._pods = pods
        self._metrics = metrics
        self._observer = observer
        self._cpu_time = cpu_time
        self._timing = timing
        self._gateways = gateways
        self._budget = CpuBudget(timing.cpu_share)
        self._measured: dict[CanaryRef, _Measured] = {}
        self._asked_at: dict[CanaryRef, float] = {}
        self._reads = 0
        self.bake = BakeMonitor(
            store=store,
            snapshots=snapshots,
            pods=pods,
            metrics=metrics,
            gateways=gateways,
            observer=observer,
            limits=self.limits,
        )

    # -- what is known

    def verdict(self, canary: Canary) -> CanaryVerdict | None:
        """None if this replica has not judged the revision."""
        measured = self._measured.get(canary.ref)
        return measured.verdict if measured is not None and measured.release == canary.release else None

    def totals(self, canary: Canary) -> tuple[RequestCounters, RequestCounters] | None:
        """All requests of canary and stable that this replica has compared, until shortly after the release."""
        measured = self._measured.get(canary.ref) or self._ended.get(canary.ref)
        return measured.totals if measured is not None and measured.release == canary.release else None

    def limits(self, canary: Canary) -> DetectionLimits:
        """An undo takes back whatever the stable version has changed."""
        limits, intended = self.profile(canary).limits, ("*",) if self._is_undo(canary) else canary.intended_changes
        return dataclasses.replace(limits, intended_changes=intended) if intended else limits

    def _is_undo(self, canary: Canary) -> bool:
        """``is_way_back`` ends with the analysis, and the record lasts through the bake."""
        if canary.is_under_analysis:
            return canary.is_way_back
        record = find_current(self._store.revisions(canary.ref), canary)
        return record is not None and record.milestones.is_undo

    def reader(self, canary: Canary) -> PodReader | None:
        """None if this replica does not measure the revision."""
        measured = self._measured.get(canary.ref)
        return measured.reader if measured is not None and measured.release == canary.release else None

    def finding(self, canary: Canary) -> RequestFinding | None:
        """Why this revision is worse than stable. None if it is not, or if that is unknown."""
        verdict = self.verdict(canary)
        if verdict is None or verdict.state is not VerdictState.FAILING:
            return None
        return RequestFinding(verdict.evidence, verdict.is_latency)

    def profile(self, canary: Canary) -> DetectionProfile:
        """An unknown profile counts as the default."""
        return self._profiles.get(canary.profile) or self._profiles["default"]

    def acts_on(self, canary: Canary) -> bool:
        """Whether a suspicion holds the weight."""
        profile = self.profile(canary)
        return (profile.acts or canary.detection_acts) and not (profile.is_off or canary.is_drill or self._dry_run)

    def measurements(self) -> tuple[MeasurementState, ...]:
        """The state of every canary that is measured here."""
        now = asyncio.get_running_loop().time()
        return tuple(
            MeasurementState(ref, one.comparison.evidence, now - one.measured_at, len(one.reader.unreadable))
            for ref, one in self._measured.items() if one.measured_at > 0
        )  # fmt: skip

    def compare(self, canary: Canary, weight: float, margin: float, certainty: float) -> CheckResult:
        if self.profile(canary).is_off:
            return CheckResult(CheckState.UNDECIDED, "detection.mode is off in the profile of the canary")
        self._asked_at[canary.ref] = asyncio.get_running_loop().time()
        measured = self._measured.get(canary.ref)
        if measured is None or measured.release != canary.release:
            return CheckResult(CheckState.UNDECIDED, "the measurement of requests begins")
        if finding := self.finding(canary):
            return CheckResult(CheckState.FAILED, finding.text)
        if measured.verdict is not None and measured.verdict.state is VerdictState.SUSPECT:
            return CheckResult(CheckState.UNDECIDED, measured.verdict.evidence)
        if problem := measured.reader.problem() or measured.reader.canary_problem():
            return CheckResult(CheckState.UNDECIDED, problem)
        known = measured.margins.get((weight, margin))
        if known is None:
            if len(measured.margins) >= _MAX_MARGINS:
                del measured.margins[next(iter(measured.margins))]
            known = measured.margins[weight, margin] = NoDifference()
        if doubt := requests_check.find_doubt(measured.comparison, self.profile(canary).limits):
            return CheckResult(CheckState.UNDECIDED, doubt)
        return requests_check.evaluate_no_difference(known, margin, certainty)

    # -- measurements

    def enqueue(self, ref: CanaryRef) -> None:
        """Called for each change of a canary. Its first requests and its last ready pod do not wait for a round."""
        canary, measured = self._store.canary(ref), self._measured.get(ref)
        if canary is None or measured is None or measured.release != canary.release:
            return
        if measured.weight == 0 and self._snapshots.weight(canary):
            measured.raised_at, measured.observed_at = asyncio.get_running_loop().time(), float("-inf")
            self._observe_traffic(canary, measured)
        if self.acts_on(canary) and measured.has_traffic and measured.pods.empty_since is None:
            asyncio.get_running_loop().call_soon(self._judge_if_empty, ref)

    def _judge_if_empty(self, ref: CanaryRef) -> None:
        canary, measured = self._store.canary(ref), self._measured.get(ref)
        if canary is not None and measured is not None and self._observe_pods(canary, measured).ready == 0:
            self._observe_traffic(canary, measured)
            self._judge(canary, measured)

    async def run(self) -> None:
        """Until cancelled. An unexpected error is reported, and measurements begin again."""
        while True:
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(self._find_canaries())
                    group.create_task(self._measure_all())
                    if self._clock is not None:
                        group.create_task(self._follow_promotions())
                        group.create_task(self.bake.run())
                    if self._gateways is not None:
                        group.create_task(self._find_gateways(self._gateways))
                        group.create_task(self._read_gateways(self._gateways))
            except* Exception as group_error:  # noqa: BLE001 - reported: the daemon must not end with the measurements
                for error in group_error.exceptions:
                    self._observer.reconcile_failed(_NO_CANARY, error)
            finally:
                for ref in tuple(self._measured):
                    await self._forget(ref)
            await asyncio.sleep(_AFTER_ERROR_SECONDS)

    async def _measure_all(self) -> None:
        loop = asyncio.get_running_loop()
        before, cpu_before = loop.time(), self._cpu_time()
        while True:
            await asyncio.sleep(self._timing.interval / 4 * self._slowdown)
            now, cpu = loop.time(), self._cpu_time()
            reads, self._reads = self._reads, 0
            self._budget = self._budget.after(now - before, cpu - cpu_before, reads)
            before, cpu_before = now, cpu
            self._start_measurements(now)

    async def _follow_promotions(self) -> None:
        while True:
            await self._burst.wait()
            async for canary in iterate_in_slices(self._store.canaries() if self._leader.is_leading else ()):
                if not self.acts_on(canary):
                    continue
                if (measured := self._measured.get(canary.ref)) is not None and measured.release == canary.release:
                    pods = measured.reader.versions[1].history
                    self.bake.follow(canary, measured.totals[1], is_fix=measured.is_fix, stable_pods=pods)
                else:
                    self.bake.follow(canary)
            await asyncio.sleep(_FOLLOW_SECONDS * self._slowdown)

    async def _find_gateways(self, gateways: GatewayReader) -> None:
        while True:
            pause = _FIND_CANARIES_SECONDS
            if (self._measured or not self.bake.is_idle) and gateways.is_list_due:
                try:
                    await gateways.find()
                except errors.ExternalError as error:
                    self._observer.task_failed(_NO_CANARY, "gateways", error)
                    pause = _AFTER_ERROR_SECONDS
            await asyncio.sleep(pause)

    async def _read_gateways(self, gateways: GatewayReader) -> None:
        cost = read_cost.ReadCost()
        while True:
            cpu = self._cpu_time()
            if self._measured or not self.bake.is_idle:
                await gateways.read()
                cost = cost.add(self._cpu_time() - cpu)
            else:
                gateways.forget()
            only_reports = (self._measured or not self.bake.is_idle) and not any(
                one.decides for one in self._measured.values()
            )
            least = _REPORTING_GATEWAYS_SECONDS if only_reports else 0.0
            # At most half of the CPU share. The cheapest read includes the least work of other tasks.
            await asyncio.sleep(max(least, self._timing.interval, 2 * cost.seconds / self._timing.cpu_share))

    async def _find_canaries(self) -> None:
        while True:
            await self._burst.wait()
            found: set[CanaryRef] = set()
            now = asyncio.get_running_loop().time()
            self._asked_at = {ref: at for ref, at in self._asked_at.items() if now - at < _CHECK_MEMORY_SECONDS}
            self._ended = {ref: one for ref, one in self._ended.items() if now - one.measured_at < _ENDED_SECONDS}
            watched = sum(one.is_watched for one in self._measured.values())
            async for canary in iterate_in_slices(self._wanted()):
                # After a hold at 0%, a canary without a controller waits for its weight.
                waits = canary.advance_request or canary.current_hold
                continues = canary.ref in self._measured and canary.phase is CanaryPhase.AT_ZERO and waits
                if not ((canary.is_under_analysis or continues) and canary.revision) or self.profile(canary).is_off:
                    continue
                if self._snapshots.active_rollback(canary, self._states.get(canary.ref)) is not None:
                    continue
                found.add(canary.ref)
                measured = self._measured.get(canary.ref)
                if measured is None or measured.release != canary.release:
                    await self._forget(canary.ref)
                    measured = self._measured[canary.ref] = self._begin(canary, now)
                self._observe_traffic(canary, measured)
                if self.acts_on(canary):
                    self._judge(canary, measured)  # the states of pods do not wait for a read of counters
                self._set_pace(canary, measured, watched)
                measured.reader.follow_routes(self._store, canary)
            for ref in set(self._measured) - found:
                await self._forget(ref)
            await asyncio.sleep(_FIND_CANARIES_SECONDS * self._slowdown)

    def _begin(self, canary: Canary, now: float) -> _Measured:
        reader = PodReader(self._pods, self._metrics, self._gateways, pod_states=self._pod_states)
        measured = _Measured(canary.release, reader)
        hold = canary.current_hold
        if self._clock is not None:
            measured.recalled = probation.recall(find_current(self._store.revisions(canary.ref), canary), hold)
            pages = filter(is_page_after_promotion, self._store.records(canary.ref))
            measured.is_fix = any(one.revision == canary.promoted_revision for one in pages)
        if hold is not None and hold.cause is Cause.SUSPICION and hold.is_active and not hold.has_no_ready_pod:
            measured.inherited = hold.evidence, now + _INHERITED_SECONDS
        return measured

    def _set_pace(self, canary: Canary, measured: _Measured, watched: int) -> None:
        """``watched``: how many canaries share the lists of pods."""
        acts, reader = self.acts_on(canary), measured.reader
        measured.decides = acts or canary.is_drill or canary.ref in self._asked_at
        measured.is_watched = acts and (measured.has_traffic or canary.is_held)
        reader.share = read_cost.ACTING_SHARE if measured.decides else read_cost.REPORTING_SHARE
        fresh = max(_LIST_SECONDS, watched / _LISTED_CANARIES_PER_SECOND)
        reader.list_seconds = fresh if measured.is_watched else math.inf

    def _observe_traffic(self, canary: Canary, measured: _Measured) -> None:
        now, has_source = asyncio.get_running_loop().time(), self._gateways is not None or measured.reader.knows_pods
        if not (has_source or self.acts_on(canary)) and now - measured.observed_at < _IDLE_INTERVAL_SECONDS:
            return
        measured.observed_at, measured.idle_until = now, float("-inf")
        had_traffic, had_weight = measured.has_traffic, measured.weight != 0
        measured.weight = self._snapshots.weight(canary)
        measured.has_traffic = measured.weight != 0 or not all(
            status.at_zero for status in self._snapshots.route_statuses(canary)
        )
        if measured.has_traffic != had_traffic or (measured.weight != 0) != had_weight:
            verdict = measured.verdict or _NO_VERDICT
            if (
                had_weight
                and verdict.state is VerdictState.SUSPECT
                and not (verdict.is_struck or verdict.has_no_ready_pod)
            ):
                measured.inherited = verdict.evidence, now + _RESET_SECONDS
            measured.comparison = measured.comparison.restart(is_after_strike=bool(verdict.strikes))
            measured.reader.begin_traffic()

    def _interval(self, measured: _Measured) -> float:
        is_new = measured.measured_at < measured.raised_at + _IDLE_INTERVAL_SECONDS
        has_source = self._gateways is not None or measured.reader.knows_pods or is_new
        if measured.weight != 0 and has_source:
            return self._timing.interval
        return max(self._timing.interval, _LIST_SECONDS / 2) if measured.is_watched else _IDLE_INTERVAL_SECONDS

    @property
    def _slowdown(self) -> float:
        return max(1.0, len(self._measured) / _MANY_CANARIES)

    def _wanted(self) -> Iterable[Canary]:
        if self._leader.is_leading:
            return self._store.canaries()
        return [canary for ref in self._asked_at if (canary := self._store.canary(ref)) is not None]

    async def _forget(self, ref: CanaryRef) -> None:
        measured = self._measured.pop(ref, None)
        if measured is None:
            return
        self._ended[ref] = measured
        if measured.task is not None:
            measured.task.cancel()
            await asyncio.gather(measured.task, return_exceptions=True)
        await measured.reader.stop()

    def _start_measurements(self, now: float) -> None:
        if self._budget.reads <= 0 or self._burst.is_active:
            return
        max_pods = self._budget.max_pods(len(self._measured))
        candidates = (
            Candidate(ref, waited, max(1, one.reader.count(max_pods)), one.is_urgent)
            for ref, one in self._measured.items()
            if now >= one.idle_until and one.task is None
            and (waited := (now - one.measured_at) / self._interval(one)) >= 1
        )  # fmt: skip
        chosen, self._budget = choose_canaries(candidates, self._budget)
        for ref in chosen:
            measured = self._measured[ref]
            measured.measured_at = now
            measured.task = asyncio.create_task(self._measure(ref, measured, max_pods), name=f"requests of {ref}")

    async def _measure(self, ref: CanaryRef, measured: _Measured, max_pods: int) -> None:
        try:
            canary = self._store.canary(ref)
            if canary is None:
                return
            workloads = self._store.workload(canary), self._store.stable_workload(canary)
            reads = measured.reader.count(max_pods)
            measurement = await measured.reader.measure(canary, workloads, max_pods)
            self._reads += max(1, reads)  # a list of pods takes CPU time, too
            measured.has_read = True
            if measurement is not None:
                self._add(measured, measurement, self.profile(canary).limits)
            self._judge(self._store.canary(ref) or canary, measured)
        except errors.ExternalError as error:
            self._observer.task_failed(ref, "requests", error)
            if not measured.reader.knows_pods:
                measured.measured_at += _IDLE_INTERVAL_SECONDS
        except Exception as error:  # noqa: BLE001 - reported: one canary must not end the measurement of others
            self._observer.reconcile_failed(ref, error)
            measured.measured_at += _IDLE_INTERVAL_SECONDS
        finally:
            measured.task = None
            measured.idle_until = measured.measured_at + min(self._interval(measured), _FIND_CANARIES_SECONDS)

    def _add(self, measured: _Measured, found: Measurement, limits: DetectionLimits) -> None:
        ready = [sum(pod.is_ready for pod in pods) for pods in measured.reader.pods]
        is_known = all(ready) or found.gateway is not None
        split = None
        if measured.weight is not None and is_known:
            split = TrafficSplit(measured.weight, ready[0], ready[1], measured.reader.is_weight_binding)
        measured.comparison = detection.add_interval(
            measured.comparison,
            found.canary,
            found.stable,
            found.seconds,
            limits,
            found.gateway,
            split=split,
            pod_seconds=found.pod_seconds,
        )
        measured.has_signs = measured.comparison.is_suspicious
        gateway = found.gateway if measured.comparison.is_by_gateway else None
        if measured.has_traffic:
            measured.totals = (
                _add_to_total(measured.totals[0], found.canary, gateway.canary if gateway else None),
                _add_to_total(measured.totals[1], found.stable, gateway.stable if gateway else None),
            )
        for key, known in measured.margins.items():
            measured.margins[key] = requests_check.add_to_no_difference(
                known, found.canary, found.stable, found.seconds, key[1], gateway
            )

    # -- the verdict

    def _observe_pods(self, canary: Canary, measured: _Measured) -> PodObservation:
        workloads = self._store.workload(canary), self._store.stable_workload(canary)
        seen = observe_pods(canary, workloads, measured.reader.pods)
        if any(pod.last_exit_at or pod.has_lapsed for pod in (*seen.canary, *seen.stable)):
            record = find_current(self._store.revisions(canary.ref), canary)
            seen = seen._replace(crashes_since=find_crashes_since(record))
        # The time in which the pods cannot be listed is no evidence (invariant 8).
        return seen._replace(is_stable_well=False) if measured.reader.are_pods_outdated else seen

    def _can_cut(self, canary: Canary) -> bool:
        stable = self._store.stable_workload(canary)
        can_return = canary.has_gates and can_hold(canary) and not canary.is_by_replicas
        return can_return and (stable is None or stable.can_serve)

    def _judge(self, canary: Canary, measured: _Measured) -> None:
        if measured.release != canary.release or not canary.is_under_analysis:
            return
        now, reader, before = asyncio.get_running_loop().time(), measured.reader, measured.verdict
        seen = self._observe_pods(canary, measured)
        # Argo Rollouts itself takes the weight of a canary without ready pods, also while no leader runs.
        has_lost_traffic = canary.is_held or (seen.ready == 0 and seen.crashes_since is not None)
        is_in_use = measured.has_traffic or (has_lost_traffic and seen.wanted > 0)
        measured.pods = measured.pods.add(seen, now, has_traffic=is_in_use)
        rises_by_gates = not canary.has_controller or (canary.has_gates and bool(canary.weight_steps))
        measured.is_fix |= canary.is_way_back or bool(canary.noted_alerts)
        new, old = reader.versions
        sources = Sources(
            pods=measured.pods,
            requests=measured.comparison,
            has_traffic=measured.has_traffic,
            awaits_weight=measured.weight == 0 and rises_by_gates,
            problem=reader.problem(),
            is_silent=reader.has_lost_canary or bool(new.unreadable and old.counters and not new.counters),
            is_fix=measured.is_fix,
            other_signs=tuple(self.bake.signs(canary)),
            inherited=measured.inherited[0] if now < measured.inherited[1] else "",
        )
        moment = probation.Moment(
            at=self._clock.now() if self._clock else datetime.datetime.fromtimestamp(now, datetime.UTC),
            now=now,
            seconds=max(0.0, now - measured.judged_at),
            weight=measured.weight or 0.0,
            acts=self.acts_on(canary) and self._clock is not None,
            can_cut=self._can_cut(canary),
        )
        verdict = probation.decide(before or measured.recalled, sources, self.limits(canary), moment)
        verdict = verdict if self.acts_on(canary) else dataclasses.replace(verdict, is_lasting=False)
        measured.judged_at = now
        was_failing, measured.verdict = self.finding(canary) is not None, verdict
        if not was_failing and (finding := self.finding(canary)):
            self._observer.canary_found_worse(canary.ref, finding)
        if _effect(before) != _effect(verdict):
            measured.reported = None  # a new leader reads the record, so this report does not wait
        self._report(canary, measured, verdict)
        if _effect(before) != _effect(verdict) or (before is None and canary.hold is not None):
            self._store.notify(canary.ref)  # starts the leader tasks that hold and roll back

    def _report(self, canary: Canary, measured: _Measured, verdict: CanaryVerdict) -> None:
        """For ``pullback status``, notices and the next leader, which read the record of the revision."""
        now, last = asyncio.get_running_loop().time(), measured.reported
        result = write_verdict(verdict, canary, holds=self.acts_on(canary) and not canary.is_hold_ended)
        is_early = verdict.state is VerdictState.UNKNOWN and not measured.has_read
        if is_early or not verdict.evidence or not self._leader.is_leading:
            return
        if last is not None:
            is_new = last.effect != verdict.effect
            if verdict.state is VerdictState.UNKNOWN and not (verdict.is_lasting or verdict.awaits_evidence or is_new):
                interval = math.inf if verdict.evidence == last.evidence else _CHANGE_REPORT_SECONDS
            elif verdict.state in {VerdictState.HEALTHY, VerdictState.UNKNOWN}:
                interval = _CHANGE_REPORT_SECONDS if is_new else _REPORT_SECONDS
            else:
                interval = 0.0 if is_new else _REPORT_SECONDS
            if now - measured.reported_at < interval:
                return
        measured.reported_at, measured.reported = now, verdict
        self._observer.requests_compared(canary.ref, result)


def _add_to_total(total: RequestCounters, pods: Iterable[PodInterval], sent: RequestCounters | None) -> RequestCounters:
    """``sent`` replaces the counters of the pods, except for the endpoints."""
    served = add_up(pod.counters for pod in pods)
    total = add_up((total, served if sent is None else dataclasses.replace(sent, endpoints=served.endpoints)))
    return dataclasses.replace(total, endpoints=limit_endpoints(total.endpoints))


def _effect(verdict: CanaryVerdict | None) -> tuple[object, ...] | None:
    """What leader tasks act on."""
    if verdict is None or not (
        verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING} or verdict.awaits_evidence
    ):
        return None
    return verdict.effect
