"""Builds the snapshot of one canary from the store, the reconcile state and the clock. It changes none of them."""

import copy
import dataclasses
import datetime
import itertools
from collections.abc import Collection, Mapping, Sequence

from daemon.cluster import unread_routes
from daemon.cluster.correlation.canary_index import CorrelationResult
from daemon.cluster.correlation.versions import logged_versions, recorded_versions
from daemon.cluster.policy import rollback_bake
from daemon.cluster.policy.discovery import is_new_version
from daemon.cluster.policy.revert_targets import find_last_good
from daemon.cluster.policy.revisions import (
    can_revert,
    find_by_template,
    find_current,
    find_earlier_end,
    find_traffic_end,
    follows_broken_version,
    is_after_failure,
    is_finished,
    is_finishing,
    is_template_replaced,
    is_under_way,
    read_verdict,
)
from daemon.cluster.store import Store
from daemon.cluster.unreadable_objects import UnreadableObjects
from daemon.model.alert import Alert
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Workload
from daemon.model.decision import CanarySnapshot, Reason, RollbackLimits, RollbackRequest
from daemon.model.gate import GateProfile, PromotionPolicy
from daemon.model.limit import TrafficLimit
from daemon.model.resources import FLAGGER_CANARY
from daemon.model.revision import CanaryRevision, MissedAlert
from daemon.model.rollback import Rollback
from daemon.model.route import OriginalValue, RoutePatch, RouteStatus, is_last_writer, name_rule, percent
from daemon.model.snapshot_parts import AbsenceFacts, AlertFacts, DriftFacts, PromotionFacts, TrafficFacts
from daemon.rollback import rollback_tracking
from daemon.rollback.policy import correction_rate, messages, preconditions, rollback_records, succession
from daemon.rollback.policy.active_rollback import ActiveRollback
from daemon.rollback.reconcile_state import ReconcileState
from daemon.traffic import ownership
from daemon.traffic.controllers.controller import Promotion
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.limit import probe_wait
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit
from daemon.traffic.ownership import Grants
from daemon.traffic.routing import audience, owner_writes, routes
from daemon.traffic.routing.route_plan import BACKEND
from daemon.util import system
from daemon.util.parsing import formats

_POD_START_SECONDS = 60.0
"""How long a released rollback waits for the canary's pods. Later, a leader task restores the routes."""
_VERDICT_LIFETIME = datetime.timedelta(minutes=3)
"""How long a verdict counts. The leader renews it every minute, so an older one is left from a detection that has
stopped."""


class SnapshotBuilder:
    """Builds ``CanarySnapshot`` and answers questions that need the same facts."""

    def __init__(
        self,
        *,
        store: Store,
        clock: system.Clock,
        limits: RollbackLimits,
        dry_run: bool,
        profiles: Mapping[str, GateProfile],
        unreadable: UnreadableObjects,
    ) -> None:
        self._store = store
        self._clock = clock
        self._limits = limits
        self._dry_run = dry_run
        self._profiles = profiles
        self._unreadable = unreadable
        self._latest_key: tuple[Canary, Grants, int] | None = None
        self._latest_statuses: tuple[RouteStatus, ...] = ()

    def build(self, ref: CanaryRef, state: ReconcileState) -> CanarySnapshot:
        """The snapshot that the next pass would have. ``state`` does not change."""
        observed = self.observe(ref)
        tracked = copy.copy(state)
        rollback_tracking.track_rollback(tracked, observed)
        return self.add_state(observed, tracked)

    def observe(self, ref: CanaryRef) -> CanarySnapshot:
        """The part of the snapshot that comes from the cluster."""
        now = self._clock.now()
        canary = self._store.canary(ref)
        records = self._store.records(ref)
        if canary is None:
            return CanarySnapshot(
                now, None, None, (), routes_known=False, records=records, dry_run=self._dry_run, limits=self._limits
            )

        unread = self._store.unread_paths(canary)
        promotion = self._find_promotion(canary)
        revisions = self._store.revisions(ref)
        workload = self._store.workload(canary)
        current = find_current(revisions, canary)
        stable = self._store.reachable_stable(canary)
        routes = self.route_statuses(canary)
        is_revertible = can_revert(canary, workload if canary.has_controller else stable, revisions)
        return CanarySnapshot(
            now=now,
            canary=canary,
            workload=workload,
            stable_workload=stable,
            routes=routes,
            routes_known=not unread,
            traffic=TrafficFacts(
                unread_paths=unread,
                controller_reports_zero=controller_of(canary).reports_zero(canary),
                ended_at=find_traffic_end(revisions, canary, now),
                started_at=_find_traffic_start(current),
                unnoticed_template=succession.find_unnoticed_template(canary, workload, revisions),
                replaced_version=succession.name_replaced(canary, workload, current),
                has_had_weight=current is not None and any(one.weight for one in current.weights),
                first_request_at=_find_first_request(current),
                was_held_as_different=_was_found_different(current),
                burst_at=read_verdict(current).last_burst_at,
                is_unrecorded=_is_unrecorded(canary, workload, revisions, routes),
                is_after_failure=is_after_failure(canary, revisions),
                earlier_ended_at=find_earlier_end(canary, revisions),
            ),
            records=records,
            version=self._store.version(canary),
            earlier_versions=recorded_versions((*revisions, *records)) | logged_versions(canary.configuration),
            dry_run=self._dry_run,
            promotion=PromotionFacts(
                at=promotion.at if promotion else None,
                bake_started_at=promotion.alerts_since if promotion else None,
                bake_ends_at=self.bake_ends_at(canary) if promotion else None,
                released_at=current.started_at if current else None,
                is_finishing=self.is_finishing(canary),
                has_earlier_incident=rollback_bake.has_lasting_harm(revisions, canary.revision, now),
                has_helped=follows_broken_version(canary, revisions) and not read_verdict(current).memory.trouble,
                revert_command=messages.revert_command(canary, find_last_good(canary, revisions))
                if is_revertible
                else "",
            ),
            opt_in_rules={one.revision: one.opt_in_rules for one in revisions if one.opt_in_rules},
            limits=self._limits,
        )

    def add_state(self, observed: CanarySnapshot, state: ReconcileState) -> CanarySnapshot:
        """Adds what this replica remembers. ``track_rollback`` has updated ``state`` with the observation."""
        rollback = state.rollback
        record = rollback_tracking.find_record(state, observed)
        alerts = AlertFacts(frozenset(state.resolved), tuple(state.pending_alert_pauses.values()))
        checksum = _checksum(state.request, observed.canary)
        read_error = self._find_read_problem(state.ref, record) if observed.canary is None else ""
        if rollback is None:
            return dataclasses.replace(
                observed, alerts=alerts, checksum=checksum, absence=AbsenceFacts(None, read_error)
            )

        corrections = rollback.corrections
        return dataclasses.replace(
            observed,
            alerts=alerts,
            request=rollback.request,
            record=record,
            checksum=checksum,
            zero=rollback.zero,
            writes=rollback.writes,
            abort=rollback.abort,
            drift=DriftFacts(
                corrections.uncounted + (record.drift_corrections if record is not None else 0),
                corrections.last_at,
                correction_rate.find_delay(corrections.full_at, observed.now),
                corrections.undone,
            ),
            absence=AbsenceFacts(rollback.canary_missing_since, read_error),
            restore_patches=self._plan_release(observed, rollback) if record is not None and record.released_by else (),
        )

    def _find_read_problem(self, ref: CanaryRef, record: Rollback | None) -> str:
        kind = (record.canary_kind if record is not None else FLAGGER_CANARY).kind
        return self._unreadable.problem(kind, ref.namespace, ref.name)

    def route_statuses(self, canary: Canary | None) -> tuple[RouteStatus, ...]:
        """All route objects by which requests can reach the canary. The latest result is cached for repeated calls."""
        if canary is None:
            return ()
        key = canary, self._store.grants, self._store.route_changes
        if key != self._latest_key:
            found = self._store.statuses(canary.backends)
            controller = controller_of(canary)
            if controller.traits.revision_label and controller.reports_no_pods(canary):
                # The controller has pointed the canary's Service at the stable pods, so such a route can stay.
                found = (one for one in found if one.zero is not None or one.at_zero)
            self._latest_statuses = tuple(one for one in found if one.paths or one.zero is not None or one.shared_paths)
            self._latest_statuses = self._mark_full_weights(canary, self._latest_statuses)
            self._latest_key = key
        return self._latest_statuses

    def _mark_full_weights(self, canary: Canary, statuses: tuple[RouteStatus, ...]) -> tuple[RouteStatus, ...]:
        """Marks the rules that are a weight of 100%. If no rule divides the requests, a rule for all users that names
        only the canary is its weight."""
        if any(path.weighted for status in statuses for path in status.paths):
            return statuses
        names = self.find_rules_for_all(canary)
        return tuple(audience.mark_weights(status, names) for status in statuses)

    def find_rules_for_all(self, canary: Canary) -> frozenset[str]:
        """The rules in which the canary's backend alone is a weight of 100%.

        A controller has its weights in its own rules. The team's other rules are previews, which nobody writes again.
        """
        if canary.has_controller:
            return frozenset()
        return audience.find_rules_for_all(self._store.routes_to(canary.backends.of_both_versions), canary.backends)

    def _plan_release(self, observed: CanarySnapshot, rollback: ActiveRollback) -> tuple[RoutePatch, ...] | None:
        """Returns the patches that restore the routes of a released rollback. ``None`` if it is too early for them.

        Pods that Pullback has removed need time to start again. Those that a controller has removed return only with
        the next analysis.
        """
        canary = observed.canary
        if canary is None or rollback.released_since is None:
            return ()
        elapsed = (observed.now - rollback.released_since).total_seconds()
        patches = self.plan_restorations(canary, rollback.request.originals)
        expects_pods = not canary.has_controller and elapsed < _POD_START_SECONDS
        return None if patches and expects_pods and not preconditions.can_restore_routes(observed) else patches

    def plan_restorations(
        self, canary: Canary, originals: Sequence[OriginalValue], owed: Collection[str] = ()
    ) -> tuple[RoutePatch, ...]:
        """Returns the patches that restore what a rollback or the traffic limit has replaced.

        A weight of 100% returns only in the ``owed`` rules, in which the owner has given it to this very version.
        Nothing returns that the owner has withdrawn since. Mirrors return only to route objects that have consent,
        because a mirror adds requests to the canary.
        """
        backends = canary.backends
        ended = self.find_rules_for_all(canary).difference(owed)
        found = []
        for route in self._store.replaced_routes(originals):
            if route.services.isdisjoint(backends.of_both_versions.services):
                continue  # another service or canary has an object of this name now
            consents = ownership.has_consent(route, backends, self._store.grants)
            own = [value for value in originals if value.route == route.ref and (consents or value.field == BACKEND)]
            lost = [*audience.find_weights(route, own, ended), *owner_writes.find_withdrawn(route, own)]
            found.append(routes.plan_restore(route, backends, [value for value in own if value not in lost]))
        return tuple(patch for patch in found if patch is not None)

    def active_rollback(self, canary: Canary, state: ReconcileState | None) -> str | None:
        """Returns the name of the record of the active rollback."""
        if canary.has_begun_promotion or _is_promoted(canary):
            return None
        request = state.request if state else None
        if request is not None and not request.dry_run and self._holds(request, canary):
            return request.record_name
        # After a restart, a record can exist before the first pass.
        records = (one for one in self._store.records(canary.ref) if one.is_active and self._holds(one, canary))
        return next((one.name for one in records), None)

    def _holds(self, rollback: Rollback | RollbackRequest, canary: Canary) -> bool:
        is_current = rollback.revision == canary.revision and not self.is_superseded(rollback, canary)
        return is_current or bool(self._describe_missing_pods(rollback, canary))

    def _describe_missing_pods(self, rollback: Rollback | RollbackRequest, canary: Canary) -> str:
        workloads = self._store.workload(canary), self._store.stable_workload(canary)
        return succession.describe_missing_pods(rollback, canary, *workloads)

    def weight(self, canary: Canary) -> float | None:
        """Returns the canary's weight in percent. ``None`` if it is unknown.

        For paths that Pullback cannot read, the controller's weight counts.
        """
        if canary.is_removed:
            return 0.0
        own = self._store.own_routes(canary)
        # A controller reads and raises only the weight in the object that it has created.
        refs = {route.ref for route in own if route.controller_owner} or {route.ref for route in own}
        statuses = [status for status in self.route_statuses(canary) if status.ref in refs]
        if self._store.routes_known(canary):
            return percent(statuses)
        reported = controller_of(canary).reported_weight(canary)
        read = percent(status for status in statuses if any(path.weighted for path in status.paths))
        return (read or None) if reported is None else max(read, reported)

    def limit(self, canary: Canary, state: ReconcileState | None = None) -> TrafficLimit:
        """How much traffic the canary may have now (invariant 18). ``state`` knows a rollback before its record."""
        workload = self._store.workload(canary)
        stable = self._store.reachable_stable(canary)
        differs = workload is not None and (stable is None or is_new_version(workload, stable))
        current = find_current(self._store.revisions(canary.ref), canary)
        lacks_pods = canary.phase is CanaryPhase.SUCCEEDED or (workload is not None and not workload.can_serve)
        facts = LimitFacts(
            canary=canary,
            weight=self.weight(canary),
            rollback=self.active_rollback(canary, state),
            profile=self._profiles.get(canary.profile_name),
            record=self.template_record(canary),
            stable=stable,
            workload=workload,
            is_template_replaced=is_template_replaced(current, workload),
            is_new_version=canary.is_under_analysis if canary.has_controller else differs,
            is_finishing=self.is_finishing(canary),
            dry_run=self._dry_run,
            is_finished=is_finished(canary, current),
            is_reached=lacks_pods and not all(status.at_zero for status in self.route_statuses(canary)),
            rules=self.read_rules(canary) if canary.is_frozen else {},
            suspicion=self._find_suspicion(canary, current),
            probe_wait=self._find_probe_wait(canary, current),
        )
        return find_limit(facts)

    def read_rules(self, canary: Canary) -> dict[str, float]:
        """By ``name_rule``, the percentage of each rule that sends requests to the canary."""
        paths = (
            (status.ref, path) for status in self.route_statuses(canary) if not status.at_zero for path in status.paths
        )
        return {name_rule(ref, path.path): round(100 * path.fraction, 4) for ref, path in paths if path.fraction}

    def _find_probe_wait(self, canary: Canary, record: CanaryRevision | None) -> str:
        wait = probe_wait.describe_wait(canary, record, self._clock.now())
        return wait if wait and not (self.weight(canary) or self.is_overruled(canary)) else ""

    def _find_suspicion(self, canary: Canary, record: CanaryRevision | None) -> str:
        result = record.detection if record is not None and canary.is_under_analysis else None
        if result is None or not result.holds_weight or self._clock.now() - result.at > _VERDICT_LIFETIME:
            return ""
        stable = self._store.reachable_stable(canary)
        is_only_copy = stable is not None and not stable.can_serve
        is_exempt = is_only_copy or self.is_overruled(canary) or self.is_finishing(canary)
        return "" if is_exempt else result.verdict.evidence

    def is_overruled(self, canary: Canary) -> bool:
        """Whether a person has ended a rollback of the detection, or has reverted to this revision."""
        return canary.overrule is not None or is_under_way(canary, self._store.workload(canary))

    def template_record(self, canary: Canary) -> CanaryRevision | None:
        """The record of the workload's pod template. A controller can still name the previous revision."""
        workload = self._store.workload(canary)
        return find_by_template(self._store.revisions(canary.ref), workload.template_hash if workload else "")

    def weight_steps(self, canary: Canary) -> tuple[float, ...]:
        """The weights that the controller or the stage driver sets."""
        profile = self._profiles.get(canary.profile_name)
        return tuple(one.weight for one in profile.stages) if canary.stage_driven and profile else canary.weight_steps

    def is_finishing(self, canary: Canary) -> bool:
        """Whether the stable Deployment takes over the version of a canary without a controller."""
        if canary.has_controller:
            return False
        record = find_current(self._store.revisions(canary.ref), canary)
        return is_finishing(canary, self._store.workload(canary), self._store.stable_workload(canary), record)

    def promotion_policy(self, canary: Canary) -> PromotionPolicy:
        """The policy of the canary's profile. An unknown profile counts as the default."""
        return self._profiles.get(canary.profile_name, self._profiles["default"]).promotion

    def bake_ends_at(self, canary: Canary) -> datetime.datetime | None:
        """Until when an alert counts as an alert about the promoted revision. ``None`` if this time is over."""
        promotion = self._find_promotion(canary)
        if promotion is None:
            return None
        until = formats.add_seconds(promotion.at, self.promotion_policy(canary).bake)
        return until if until > self._clock.now() else None

    def _find_promotion(self, canary: Canary) -> Promotion | None:
        return controller_of(canary).find_promotion(canary, self._store.revisions(canary.ref))

    def has_updates(self, namespace: str) -> bool:
        """Whether the store can still find further canaries of this namespace in the objects that it has."""
        return self._store.has_updates(namespace)

    def correlate(self, labels: Mapping[str, str]) -> CorrelationResult:
        """Finds the canary of an alert. Labels of the stable version mean a revision that was just promoted."""
        return self._refine(self._store.correlate(labels), labels)

    def correlate_alert(self, alert: Alert) -> CorrelationResult:
        """Finds the canary of an alert like ``correlate``, but also by the expression of the alert and by its earlier
        effects."""
        match = self._store.alerts.correlate_alert(alert)
        doubt = unread_routes.find_doubt(self._store, self._unreadable, match) if alert.firing else None
        # After a promotion, the alert pages by the record of its canary.
        is_baking = doubt and match.ref and (canary := self._store.canary(match.ref)) and self.bake_ends_at(canary)
        return doubt if doubt and not is_baking else self._refine(match, alert.labels)

    def find_canary(self, ref: CanaryRef) -> Canary | None:
        return self._store.canary(ref)

    def find_candidates(self, match: CorrelationResult) -> tuple[CanaryRef, ...]:
        return self._store.alerts.find_candidates(match)

    def list_unresolved(self, alert: Alert) -> list[MissedAlert]:
        return self._store.alerts.list_unresolved(alert)

    def _refine(self, match: CorrelationResult, labels: Mapping[str, str]) -> CorrelationResult:
        if match.reason is Reason.UNMATCHED:
            refusal = self._store.refusal(labels)
            return CorrelationResult(None, Reason.NOT_PERMITTED, refusal) if refusal else match
        canary = self._store.canary(match.stable_of) if match.stable_of is not None else None
        if canary is None or self.bake_ends_at(canary) is None:
            return match
        return CorrelationResult(canary.ref, None, f"{match.detail}, which was just promoted")

    def is_superseded(self, request: RollbackRequest | Rollback, canary: Canary | None) -> bool:
        """Whether a new revision, or another analysis of the same one, has ended the rollback."""
        if canary is None:
            return False
        workload = self._store.workload(canary)
        stable = self._store.stable_workload(canary)
        return succession.is_replaced(
            rollback=request, canary=canary, workload=workload, stable=stable, tolerance=self._limits.clock_tolerance
        )

    def next_record_name(self, canary: Canary, *, dry_run: bool) -> str:
        return rollback_records.next_record_name(canary, self._store.records(canary.ref), dry_run=dry_run)


def _is_unrecorded(
    canary: Canary, workload: Workload | None, revisions: Sequence[CanaryRevision], routes: Sequence[RouteStatus]
) -> bool:
    """Whether the version of a canary without a controller still lacks its record. A version gets its record with its
    first requests, or with the first question to a gate."""
    if canary.has_controller or workload is None:
        return False
    record = next((record for record in revisions if record.template_hash == workload.template_hash), None)
    # Even the creation can have failed. Pullback owns the fields of a route only for a moment after its write.
    return is_last_writer(routes) if record is None else not (record.attempt or record.gates)


def _find_traffic_start(record: CanaryRevision | None) -> datetime.datetime | None:
    weights = reversed(record.weights if record is not None else ())
    return min((one.since for one in itertools.takewhile(lambda one: one.weight, weights)), default=None)


def _find_first_request(record: CanaryRevision | None) -> datetime.datetime | None:
    if record is None or record.opt_in_rules or not record.weights or record.weights[0].weight:
        return None
    return next((one.since for one in record.weights if one.weight), None)


def _was_found_different(record: CanaryRevision | None) -> bool:
    verdict = read_verdict(record)
    return verdict.is_latency or verdict.different_seconds > 0


def _checksum(request: RollbackRequest | None, canary: Canary | None) -> str:
    """Returns the checksum of the revision that is rolled back. Empty if the canary has another revision."""
    if canary is None or (request is not None and request.revision not in {"", canary.revision}):
        return ""
    return canary.checksum


def _is_promoted(canary: Canary) -> bool:
    """Whether the revision in the status is the stable version. A rollback of it would change no traffic."""
    settled = canary.phase in {CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED}
    waiting = canary.phase is CanaryPhase.WAITING and canary.revision == canary.promoted_revision
    return settled or waiting
