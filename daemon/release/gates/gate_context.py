"""Collects the facts that a gate needs: the canary, the record of its revision, its weight and its check results."""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import Any

from daemon.cluster.policy import revisions
from daemon.cluster.policy.discovery import find_own_service
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import Canary, Workload
from daemon.model.decision import CanarySnapshot, Decision, GateSnapshot
from daemon.model.gate import (
    ACCEPTANCE_GATES,
    CheckResult,
    CheckState,
    CheckStatus,
    CheckTarget,
    GateProfile,
    WebhookType,
)
from daemon.model.limit import TrafficLimit
from daemon.model.revision import CanaryRevision
from daemon.model.webhook_silence import WebhookSilence, find_silence
from daemon.release.gates.check_runner import CheckRunner
from daemon.release.gates.policy import gate_rules, stages
from daemon.rollback.policy import preconditions
from daemon.rollback.reconcile_state import ReconcileState, ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.limit.restrictions import find_unpassed
from daemon.util import system

INCREASES = frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION})

_EARLIER_GATES = {
    WebhookType.PRE_ROLLOUT: (WebhookType.CONFIRM_ROLLOUT,),
    WebhookType.CONFIRM_TRAFFIC_INCREASE: ACCEPTANCE_GATES,
    WebhookType.CONFIRM_PROMOTION: ACCEPTANCE_GATES,
    WebhookType.ROLLBACK: ACCEPTANCE_GATES,
}

_WINDOW_SECONDS = 60.0
"""Period that a rate covers when the rollout webhook asks."""


@dataclasses.dataclass(frozen=True, slots=True)
class GateLimits:
    """Settings of the gates. Times are in seconds."""

    profiles: Mapping[str, GateProfile]
    """The profiles by name. One is called ``default``."""
    response_timeout: float = 0.8
    pre_rollout_timeout: float = 5.0
    max_result_age: float = 10.0
    """A traffic increase needs a result of each success criterion that is not older than this."""
    clock_tolerance: float = 5.0
    dry_run: bool = False
    are_assumed: bool = False
    """Whether these settings are only the defaults, because a command cannot read those of the daemon."""
    propagation: float = 0.0
    """The time in which the proxies apply a route."""
    keeps_pods: bool = False
    """Whether Pullback leaves the canary its pods, even in an outage."""


@dataclasses.dataclass(frozen=True, slots=True)
class GateResults:
    """The known results of one gate's checks."""

    checks: tuple[CheckStatus, ...] = ()
    load: CheckStatus | None = None


class GateContext:
    """Collects the facts about a canary that the gates need. It reads only memory."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        check_runner: CheckRunner | None,
        clock: system.Clock,
        cache: protocols.CacheStatus | None,
        limits: GateLimits,
    ) -> None:
        """``cache`` is None for commands, which treat the objects that they have read as up to date."""
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._check_runner = check_runner
        self._clock = clock
        self._cache = cache
        self._limits = limits

    def build_snapshot(
        self, webhook_type: WebhookType, canary: Canary, results: GateResults, *, ours: bool
    ) -> GateSnapshot:
        """Collects what the rules of a gate decide from. ``ours`` says whether the webhook is about the revision that
        the store has."""
        return GateSnapshot(
            now=self._clock.now(),
            canary=canary,
            profile=self.profile(canary),
            record=self.record(canary, webhook_type),
            weight=self._snapshots.weight(canary),
            rollback=self.active_rollback(canary),
            fresh=self.is_current(canary),
            ours=ours,
            unreached=self._is_unreached(canary),
            results=results.checks,
            load=results.load,
            clock_tolerance=self._limits.clock_tolerance,
            is_revert=self._is_revert(canary),
            skips_other_version=revisions.skips_other_version(canary, self._store.workload(canary)),
            limit=self.limit(canary),
        )

    def find_owed_gates(self, webhook_type: WebhookType, canary: Canary) -> list[WebhookType]:
        """The gates before the first request that must open before this one, in their order.

        Flagger skips ``confirm-rollout`` for a commit that arrives during a release, and ``pre-rollout`` is optional.
        """
        unpassed = self._find_unpassed(canary)
        profile = self.profile(canary)
        earlier = _EARLIER_GATES.get(webhook_type, ())
        owed = {gate for gate in earlier if unpassed.intersection(check_names(gate, profile))}
        if webhook_type is WebhookType.CONFIRM_TRAFFIC_INCREASE and not self.weight(canary):
            owed.add(WebhookType.PRE_ROLLOUT)  # a check that repeats must still pass at the first weight
        return sorted(owed, key=ACCEPTANCE_GATES.index)

    def _find_unpassed(self, canary: Canary) -> set[str]:
        """The first checks that the revision has not passed. Empty for a template that Flagger has not noticed, because
        the traffic limit stops that one."""
        profile = self.profile(canary)
        record = self.record(canary)
        is_replaced = revisions.is_template_replaced(record, self._store.workload(canary))
        if profile is None or is_replaced:
            return set()
        return set(find_unpassed(canary, profile, record))

    def limit(self, canary: Canary) -> TrafficLimit:
        return self._snapshots.limit(canary, self._states.get(canary.ref))

    def is_current(self, canary: Canary) -> bool:
        """Whether the cached objects of the canary are up to date."""
        return self._cache is None or self._cache.are_all_kinds_current(canary.ref.namespace, canary.workload_namespace)

    def snapshot_of_rollback(self, state: ReconcileState) -> CanarySnapshot:
        """A snapshot of the canary with its present routes. ``state`` lacks them while a pass waits for a slow
        record."""
        return self._snapshots.build(state.ref, state)

    def _is_unreached(self, canary: Canary) -> bool:
        statuses = self._snapshots.route_statuses(canary)
        return self._store.routes_known(canary) and all(status.at_zero for status in statuses)

    def _is_revert(self, canary: Canary) -> bool:
        workload = self._store.workload(canary)
        if workload is None or workload.revert is None:
            return False
        return revisions.is_known_good(workload, self._store.revisions(canary.ref))

    def record(self, canary: Canary, webhook_type: WebhookType | None = None) -> CanaryRevision | None:
        """Returns the record of the revision that this webhook is about."""
        records = self._store.revisions(canary.ref)
        # Without a controller, both first gates come before the analysis.
        gates_before = (WebhookType.CONFIRM_ROLLOUT,) if canary.has_controller else ACCEPTANCE_GATES
        if webhook_type in gates_before:
            workload = self._store.workload(canary)
            return revisions.find_by_template(records, workload.template_hash if workload is not None else "")
        return revisions.find_current(records, canary)

    def profile(self, canary: Canary) -> GateProfile | None:
        """The gate profile of the canary. ``None`` if the canary names an unknown one.

        A pipeline and a Rollout have their own pauses, so the default soak times and approval do not apply to them.
        """
        profile = self._limits.profiles.get(canary.profile or "default")
        has_own_pauses = canary.is_by_pipeline or not canary.has_gates
        return (profile.chosen or profile) if profile is not None and has_own_pauses else profile

    def weight(self, canary: Canary) -> float | None:
        """The weight of the canary in percent. ``None`` if it is unknown."""
        return self._snapshots.weight(canary)

    def is_asked(self, canary: Canary, gate: WebhookType) -> bool:
        """Whether the release asks this gate. If it does not, the gate's soak time or approval does not delay the
        release, so no text may announce it."""
        traits = controller_of(canary).traits
        if not traits.polls_gates or gate in canary.webhook_types | canary.hold_webhook_types:
            return traits.uses_gates
        # A webhook can reach Pullback by an address that it does not recognise.
        record = self.record(canary)
        return record is not None and record.gate(gate) is not None

    def stage(self, canary: Canary) -> dict[str, Any] | None:
        """Returns the stage and its soak time for the API. ``None`` if the revision is in no stage."""
        profile = self.profile(canary)
        record = self.record(canary)
        weight = self._snapshots.weight(canary)
        is_asked = self.is_asked(canary, WebhookType.CONFIRM_TRAFFIC_INCREASE)
        uses_gates = is_asked and not (canary.skips_gates or self._limits.are_assumed)
        if not uses_gates or profile is None or record is None or weight is None or record.is_ended:
            return None
        soak = stages.find_served_soak(canary, profile, record=record, weight=weight, now=self._clock.now())
        if soak is None:
            return None
        return {
            "weight": soak.stage.weight,
            "soak": soak.stage.soak,
            "since": soak.since.isoformat(),
            "left": round(soak.left, 1),
        }

    def check_target(
        self, webhook_type: WebhookType, canary: Canary, profile: GateProfile | None
    ) -> CheckTarget | None:
        """Returns what the checks examine. ``None`` if the pod template of the revision is unknown."""
        record = self.record(canary, webhook_type)
        workload = self._store.workload(canary)
        template, images = _revision_template(record, workload)
        if not template:
            return None

        weight = self._snapshots.weight(canary) or 0.0
        window = _WINDOW_SECONDS
        if webhook_type in INCREASES and profile is not None:
            window = gate_rules.criteria_window(profile, record, weight, self._clock.now())

        if webhook_type is WebhookType.CONFIRM_ROLLOUT:
            # Flagger's status still has the previous revision.
            canary = dataclasses.replace(canary, revision=record.revision if record is not None else "")
        # Attempt 0 is the time before the first analysis. Its results are valid for the first attempt, too.
        run = max(1, record.attempt) if record is not None else 1
        is_replaced = workload is None or workload.template_hash != template
        version = record.version if record is not None and is_replaced else self._store.version_label(workload)
        return CheckTarget(
            canary,
            template_hash=template,
            images=images,
            weight=weight,
            attempt=run,
            window=window,
            version=version,
            own_service=self._find_own_service(canary),
        )

    def now(self) -> datetime.datetime:
        return self._clock.now()

    def find_silence(self, canary: Canary) -> WebhookSilence | None:
        """The evidence that Flagger does not reach the gates. ``None`` while it does."""
        workloads = self._store.workloads(canary.workload_namespace)
        return find_silence(canary, workloads, self._store.revisions(canary.ref), self._clock.now())

    def _find_own_service(self, canary: Canary) -> str:
        if canary.canary_service or canary.has_controller:
            return ""
        workloads = self._store.workloads(canary.workload_namespace)
        services = self._store.services(canary.workload_namespace)
        return find_own_service(self._store.workload(canary), workloads.values(), services.values())

    def known_results(
        self, webhook_type: WebhookType, names: tuple[str, ...], target: CheckTarget
    ) -> tuple[CheckStatus, ...]:
        """Returns the latest results, of this replica or from the record of the revision. Runs no check."""
        if not names:
            return ()
        latest = self._check_runner.known_results(webhook_type, names, target) if self._check_runner else ()
        by_name = {one.name: one for one in latest}

        record = self.record(target.canary, webhook_type)
        # Nobody calls the gates of an increase for a pipeline. The leader runs its success criteria at intervals.
        gate = WebhookType.ROLLOUT if webhook_type in INCREASES and target.canary.is_by_pipeline else webhook_type
        recorded = {one.name: one for one in (record.checks if record is not None else ()) if one.gate == gate}

        found = []
        for name in names:
            status = by_name.get(name)
            entry = recorded.get(name)
            if (status is None or status.result is None) and entry is not None:
                status = CheckStatus(name, CheckResult(entry.state, entry.detail), entry.at)
            found.append(status or CheckStatus(name, None, None))
        return tuple(found)

    def active_rollback(self, canary: Canary) -> str | None:
        """Returns the name of the record of the active rollback."""
        return self._snapshots.active_rollback(canary, self._states.get(canary.ref))

    def check_stable_ready(self, canary: Canary) -> Decision | None:
        """Returns why the canary's traffic must not move to the stable version now."""
        return preconditions.check_stable_ready(self._snapshots.observe(canary.ref))


def check_names(webhook_type: WebhookType, profile: GateProfile | None) -> tuple[str, ...]:
    """Returns the checks that the profile requires at this gate."""
    if profile is None:
        return ()
    match webhook_type:
        case WebhookType.CONFIRM_ROLLOUT:
            return profile.confirm_rollout
        case WebhookType.PRE_ROLLOUT:
            return profile.pre_rollout
        case _:
            return profile.rollout


def _revision_template(record: CanaryRevision | None, workload: Workload | None) -> tuple[str, tuple[str, ...]]:
    """Returns the pod template of the revision, and its images."""
    if record is not None:
        return record.template_hash, record.images
    return (workload.template_hash, workload.all_images) if workload is not None else ("", ())


def passed_checks(record: CanaryRevision | None) -> dict[str, CheckResult]:
    """Returns the checks that have passed for this revision on any replica."""
    checks = record.checks if record is not None else ()
    return {one.name: CheckResult(one.state, one.detail) for one in checks if one.state is CheckState.PASSED}
