"""Builds the snapshot of one canary from the store, the reconcile state and the clock. It does no I/O."""

import dataclasses
import datetime
from collections.abc import Mapping, Sequence

from daemon import ownership, protocols
from daemon.controller.reconcile_state import ReconcileState
from daemon.controller.store import Store
from daemon.controller.unreadable_objects import UnreadableObjects
from daemon.model import formats
from daemon.model.alert import Alert
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, CanaryRef, Controller
from daemon.model.decision import CanarySnapshot, Reason, RollbackLimits, RollbackRequest, has_no_pods
from daemon.model.gate import GateProfile, PromotionPolicy, WebhookType
from daemon.model.resources import FLAGGER_CANARY
from daemon.model.revision import RevisionPhase
from daemon.model.rollback import Rollback, Trigger
from daemon.model.route import OriginalValue, RoutePatch, RouteStatus, percent
from daemon.ownership import Grants
from daemon.policy import messages, preconditions, revision_updates, rollback_plan, stage_plan
from daemon.policy.correlation import CorrelationResult
from daemon.routing import routes
from daemon.routing.route_plan import BACKEND

RELEASE_PROPAGATION_SECONDS = 1.0
"""Within this time, every replica has observed that a rollback was released."""
_POD_START_SECONDS = 60.0
"""A released canary whose pods were removed gets requests when it has pods again, or after this time."""


class SnapshotBuilder:
    """Builds ``CanarySnapshot`` and answers questions that need the same facts."""

    def __init__(
        self,
        *,
        store: Store,
        clock: protocols.Clock,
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
        """Also updates the state: which rollback is active, and since when the routes are at zero."""
        now = self._clock.now()
        canary = self._with_recorded_start(self._store.canary(ref))
        statuses = self.route_statuses(canary)
        known = canary is not None and self._store.routes_known(canary)
        workload = self._store.workload(canary) if canary else None
        at_zero = all(status.at_zero for status in statuses) if known else canary is not None and has_no_pods(workload)
        records = self._store.records(ref)
        record = self._find_record(state, canary, records)
        self._update_zero(state, now, at_zero=at_zero)
        state.canary_missing_since = (
            None if canary is not None or state.request is None else state.canary_missing_since or now
        )
        restore_patches = self._plan_release(state, canary, record) if canary else ()
        return CanarySnapshot(
            now=now,
            canary=canary,
            workload=workload,
            stable_workload=self._store.stable_workload(canary) if canary else None,
            routes=statuses,
            routes_known=known,
            records=records,
            request=state.request,
            record=record,
            zero_since=state.zero_since,
            proof=state.proof,
            proof_blocked_by=state.proof_blocked_by,
            drift_corrections=state.uncounted_corrections + (record.drift_corrections if record is not None else 0),
            last_drift_at=state.last_drift_at,
            checksum=_checksum(state.request, canary),
            version=self._store.version(canary) if canary else "",
            resolved_alerts=frozenset(state.resolved),
            pending_alert_pauses=tuple(state.pending_alert_pauses.values()),
            write_refused=state.write_refused,
            redirect_refused=state.redirect_refused,
            applied_fallback=state.fallback,
            dry_run=self._dry_run,
            bake_ends_at=self.bake_ends_at(canary) if canary else None,
            promoted_at=self._promoted_at(canary) if canary else None,
            bake_started_at=self._promotion_opened_at(canary) if canary else None,
            is_finishing=self.is_finishing(canary) if canary else False,
            canary_missing_since=state.canary_missing_since,
            read_error=self._find_read_problem(ref, record) if canary is None else "",
            restore_patches=restore_patches,
            revert_command=messages.pullback_command("revert", canary.ref) if canary else "",
            limits=self._limits,
        )

    def _find_read_problem(self, ref: CanaryRef, record: Rollback | None) -> str:
        kind = (record.canary_kind if record is not None else FLAGGER_CANARY).kind
        return self._unreadable.problem(kind, ref.namespace, ref.name)

    def _with_recorded_start(self, canary: Canary | None) -> Canary | None:
        """Corrects the start of the analysis of a canary without a controller.

        Its Deployment shows only the last write, which can be later than the start of the revision. The
        ``CanaryRevision`` contains when Pullback first observed the revision.
        """
        if canary is None or canary.controller is not Controller.NONE or canary.analysis_started_at is None:
            return canary
        records = self._store.revisions(canary.ref)
        starts = [one.started_at for one in records if one.started_at is not None and one.revision == canary.revision]
        return dataclasses.replace(canary, analysis_started_at=min([canary.analysis_started_at, *starts]))

    def route_statuses(self, canary: Canary | None) -> tuple[RouteStatus, ...]:
        """All route objects by which requests can reach the canary. The latest result is cached for repeated calls."""
        if canary is None:
            return ()
        key = canary, self._store.grants, self._store.route_changes
        if key != self._latest_key:
            found = self._store.statuses(canary.backends)
            self._latest_statuses = tuple(one for one in found if one.paths or one.zero is not None or one.shared_paths)
            self._latest_key = key
        return self._latest_statuses

    def _plan_release(
        self, state: ReconcileState, canary: Canary, record: Rollback | None
    ) -> tuple[RoutePatch, ...] | None:
        """Returns the patches that restore the routes of a released rollback. ``None`` if it is too early for them.

        A replica that has not observed the release yet would treat the restored route as drift. Removed pods need time
        to start again.
        """
        if state.request is None or record is None or not record.released_by:
            return ()
        if state.released_since is None:
            state.released_since = self._clock.now()
            state.write_refused = ""  # a refused write to zero does not mean that the restoration is refused
        elapsed = (self._clock.now() - state.released_since).total_seconds()
        workload = self._store.workload(canary)
        has_no_ready_pods = workload is not None and workload.has_status and not workload.ready_replicas
        if elapsed < RELEASE_PROPAGATION_SECONDS or (has_no_ready_pods and elapsed < _POD_START_SECONDS):
            return None
        return self.plan_restorations(canary, state.request.originals)

    def plan_restorations(self, canary: Canary, originals: Sequence[OriginalValue]) -> tuple[RoutePatch, ...]:
        """Returns the patches that restore what a rollback has replaced.

        Mirrors return only to route objects that have consent, because a mirror adds requests to the canary.
        """
        backends = canary.backends
        without_mirrors = [one for one in originals if one.field == BACKEND]
        found = []
        for route in self._store.replaced_routes(originals):
            consents = ownership.has_consent(route, backends, self._store.grants)
            found.append(routes.plan_restore(route, backends, originals if consents else without_mirrors))
        return tuple(patch for patch in found if patch is not None)

    def active_rollback(self, canary: Canary, state: ReconcileState | None) -> str | None:
        """Returns the name of the record of the active rollback."""
        if canary.phase in PRIMARY_CHANGING or canary.promotion_failed or _is_promoted(canary):
            return None
        request = state.request if state else None
        if request is not None and not request.dry_run and request.revision == canary.revision:
            return request.record_name
        # After a restart, a record can exist before the first pass.
        return next((
            record.name
            for record in self._store.records(canary.ref)
            if not (record.is_finished or record.dry_run)
            and record.revision == canary.revision
            and not preconditions.is_superseded(
                record.revision, record.started_at, canary, self._limits.clock_tolerance
            )
        ), None)  # fmt: skip

    def weight(self, canary: Canary) -> float | None:
        """Returns the canary's weight in percent. ``None`` if it is unknown.

        If Pullback cannot read the routes, the weight in Flagger's status counts. It is correct during an analysis.
        """
        if self._store.routes_known(canary):
            own = self._store.own_routes(canary)
            # Flagger reads and raises only the weight in the object that it has created.
            own = [route for route in own if route.controller_owner] or own
            refs = {route.ref for route in own}
            return percent(status for status in self.route_statuses(canary) if status.ref in refs)
        return float(canary.status_weight) if canary.phase is CanaryPhase.PROGRESSING else None

    def is_finishing(self, canary: Canary) -> bool:
        """Whether the stable Deployment takes over the version of a canary without a controller."""
        if canary.controller is not Controller.NONE:
            return False
        record = revision_updates.find_current(self._store.revisions(canary.ref), canary)
        return stage_plan.is_finishing(
            canary, self._store.workload(canary), self._store.stable_workload(canary), record
        )

    def promotion_policy(self, canary: Canary) -> PromotionPolicy:
        """The policy of the canary's profile. An unknown profile counts as the default."""
        return self._profiles.get(canary.profile or "default", self._profiles["default"]).promotion

    def bake_ends_at(self, canary: Canary) -> datetime.datetime | None:
        """Until when an alert counts as an alert about the promoted revision. ``None`` if this time is over."""
        promoted_at = self._promoted_at(canary)
        if promoted_at is None:
            return None
        until = formats.add_seconds(promoted_at, self.promotion_policy(canary).bake)
        return until if until > self._clock.now() else None

    def _promoted_at(self, canary: Canary) -> datetime.datetime | None:
        if canary.controller is Controller.NONE:
            # Only the revision record shows that the stable Deployment has taken over the canary's version.
            promoted = (canary.revision, RevisionPhase.PROMOTED)
            records = self._store.revisions(canary.ref) if canary.phase is CanaryPhase.AT_ZERO else ()
            return next((one.promoted_at for one in records if (one.revision, one.phase) == promoted), None)
        # In phase Succeeded, Flagger's last transition is the promotion.
        return canary.analysis_started_at if canary.phase is CanaryPhase.SUCCEEDED else None

    def _promotion_opened_at(self, canary: Canary) -> datetime.datetime | None:
        """When the promotion gate opened for the current revision."""
        records = self._store.revisions(canary.ref)
        current = [one for one in records if canary.revision and one.revision == canary.revision]
        gates = [one.gate(WebhookType.CONFIRM_PROMOTION) for one in current]
        return max((gate.at for gate in gates if gate is not None and gate.opened), default=None)

    def has_updates(self, namespace: str) -> bool:
        """Whether the store can still find further canaries of this namespace in the objects that it has."""
        return self._store.has_updates(namespace)

    def correlate(self, labels: Mapping[str, str]) -> CorrelationResult:
        """Finds the canary of an alert. Labels of the stable version mean a revision that was just promoted."""
        return self._refine(self._store.correlate(labels), labels)

    def correlate_alert(self, alert: Alert) -> CorrelationResult:
        """Like ``correlate``, also by the expression of the alert and by its earlier effects."""
        return self._refine(self._store.alerts.correlate_alert(alert), alert.labels)

    def find_candidates(self, match: CorrelationResult) -> tuple[CanaryRef, ...]:
        return self._store.alerts.find_candidates(match)

    def _refine(self, match: CorrelationResult, labels: Mapping[str, str]) -> CorrelationResult:
        if match.reason is Reason.UNMATCHED:
            refusal = self._store.refusal(labels)
            return CorrelationResult(None, Reason.NOT_PERMITTED, refusal) if refusal else match
        canary = self._store.canary(match.stable_of) if match.stable_of is not None else None
        if canary is None or self.bake_ends_at(canary) is None:
            return match
        return CorrelationResult(canary.ref, None, f"{match.detail}, which was just promoted")

    def _find_record(
        self, state: ReconcileState, canary: Canary | None, records: tuple[Rollback, ...]
    ) -> Rollback | None:
        """Returns the record of the active rollback.

        Also starts rollbacks whose record a person, another replica or an earlier process has created.
        """
        open_records = [one for one in records if not one.is_finished and not self._is_over(one, canary)]
        if state.request is not None and state.request.dry_run and not all(one.dry_run for one in open_records):
            state.end_rollback()  # a dry run does not prevent a real rollback
        if state.request is None:
            # A real rollback comes before a dry run, even if its record is newer.
            record = min(open_records, key=lambda one: one.dry_run, default=None)
            if record is None:
                return None
            # Alerts and failures were evaluated before their record was written. The record of a person was not.
            evaluated = record.trigger in {Trigger.ALERT, Trigger.CONTROLLER}
            accepted = evaluated or record.timeline.started_at is not None
            state.begin_rollback(self._request_of(record, canary), durable=True, accepted=accepted)
            state.was_zero = record.timeline.zeroed_at is not None
            state.escalated = record.timeline.escalated_at is not None
            return record
        return next((record for record in records if record.name == state.request.record_name), None)

    def is_superseded(self, request: RollbackRequest, canary: Canary | None) -> bool:
        """Whether the canary has another revision, or another analysis of the same one."""
        return preconditions.is_superseded(request.revision, request.received_at, canary, self._limits.clock_tolerance)

    def _is_over(self, record: Rollback, canary: Canary | None) -> bool:
        return preconditions.is_superseded(record.revision, record.started_at, canary, self._limits.clock_tolerance)

    @staticmethod
    def _request_of(record: Rollback, canary: Canary | None) -> RollbackRequest:
        revision = record.revision or (canary.revision if canary else "")
        return RollbackRequest(
            canary=record.canary,
            revision=revision,
            trigger=record.trigger,
            reason=record.reason,
            requested_by=record.requested_by,
            alert=record.alert,
            dry_run=record.dry_run,
            received_at=record.started_at,
            decided_at=record.timeline.decided_at or record.started_at,
            record_name=record.name,
            checksum=record.checksum,
            weights=record.weights,
            originals=record.originals,
            severity=record.severity,
            is_drill=record.is_drill,
        )

    @staticmethod
    def _update_zero(state: ReconcileState, now: datetime.datetime, *, at_zero: bool) -> None:
        if state.request is None:
            return
        if not at_zero:
            state.zero_since = None
            return
        if state.zero_since is None:
            state.zero_since = now
        state.was_zero = True

    def next_record_name(self, canary: Canary, *, dry_run: bool) -> str:
        return rollback_plan.next_record_name(canary, self._store.records(canary.ref), dry_run=dry_run)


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
