"""Answers read-only queries of the HTTP API, the dashboard and the commands with plain JSON values."""

import dataclasses
import datetime
from collections.abc import AsyncIterator, Callable, Sequence
from typing import Any

from daemon.cluster.policy import empty_routes
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.cluster.policy.revert_targets import find_last_good, find_restored
from daemon.cluster.policy.revisions import can_revert, is_template_replaced, read_verdict
from daemon.cluster.store import Store
from daemon.model import protection
from daemon.model.canary import PRIMARY_CHANGING, UNDER_ANALYSIS, Canary, CanaryPhase, CanaryRef
from daemon.model.configuration import add_suffix
from daemon.model.gate import GateProfile, WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.notice import DeliveryState
from daemon.model.revision import AFTER_ROLLBACK_GATE, CanaryRevision, list_recent
from daemon.model.rollback import Rollback, RollbackFilter
from daemon.model.route import describe_shared_paths
from daemon.model.stable_update import is_ahead_of_controller
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.oncall.accounts.rollback_state import find_analysis
from daemon.oncall.notices.policy import alarms, notice_plan, revision_notices
from daemon.oncall.status.policy import canary_health, deployed_version, story, trust
from daemon.oncall.status.policy.deployed_version import DeployedVersion
from daemon.release.gates.gate_service import GateService
from daemon.rollback.policy import messages
from daemon.rollback.reconcile_state import ReconcileStates, WebhookRecord
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import system
from daemon.util.concurrency.time_slices import iterate_in_slices

_GATES = (
    WebhookType.CONFIRM_ROLLOUT,
    WebhookType.PRE_ROLLOUT,
    WebhookType.ROLLOUT,
    WebhookType.CONFIRM_TRAFFIC_INCREASE,
    WebhookType.CONFIRM_PROMOTION,
    WebhookType.ROLLBACK,
)
_SETTLED_PHASES = frozenset({CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED})
"""The phases in which the stable version has the revision of the canary."""
IN_PROGRESS_PHASES = UNDER_ANALYSIS | PRIMARY_CHANGING

type ReadDoubt = Callable[[], trust.Doubt | None]


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryStatus:
    """The facts that decide whether a person may change a canary, for example approve its promotion."""

    canary: Canary
    profile: GateProfile | None
    """The canary's gate profile. None if the canary names an unknown one."""
    record: CanaryRevision | None
    weight: float | None
    """The canary's weight. None if it is unknown."""
    rollback: str | None
    """The name of the record of the active rollback."""
    succeeded: bool
    """Whether the workload has a newer pod template than this revision."""
    version_name: str = ""
    deployed: DeployedVersion = dataclasses.field(default_factory=DeployedVersion)
    revisions: Sequence[CanaryRevision] = ()

    @property
    def deployed_release(self) -> str:
        """The value of ``--revision`` that means the deployed version."""
        return deployed_version.name_release(self.canary, self.deployed, self.record)

    @property
    def last_good(self) -> str:
        """The target of a revert of the canary's revision. Empty if the log of versions does not show it."""
        return messages.name_target(self.canary, find_last_good(self.canary, self.revisions))


class QueryService:
    """Answers queries from the store and the gates. Long lists do not block the event loop."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        gates: GateService,
        clock: system.Clock,
        read_doubt: ReadDoubt,
    ) -> None:
        self.read_doubt = read_doubt
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._context = gates.context
        self._gates = gates
        self._clock = clock

    async def canaries(self, is_selected: Callable[[Canary], bool]) -> AsyncIterator[dict[str, Any]]:
        """Yields the documents of the selected canaries, ordered by namespace and name."""
        found = sorted(filter(is_selected, self._store.canaries()), key=lambda canary: canary.ref)
        async for canary in iterate_in_slices(found):
            yield self.canary(canary)

    async def weights(self) -> AsyncIterator[tuple[Canary, float]]:
        """Every canary with its weight in percent."""
        async for canary in iterate_in_slices(self._store.canaries()):
            yield canary, self.weight(canary)

    def canary(self, canary: Canary) -> dict[str, Any]:
        """Returns one canary. Its gates have the answers that they would give now."""
        statuses = self._snapshots.route_statuses(canary)
        state = self._states.get(canary.ref)
        record = self._context.record(canary)
        rollbacks = self._store.revision_rollbacks(canary)
        weight = self.weight(canary)
        uses_gates = controller_of(canary).traits.uses_gates
        weight_reason = canary_health.describe_weight(canary, weight, rollbacks[-1] if rollbacks else None, record)
        if record is not None and record.closed_rules and (shared := describe_shared_paths(statuses)):
            weight_reason += f"; its pods still get requests by {shared}, whose Service selects both versions"
        weight_reason += self._describe_weight_source(canary)
        return {
            "namespace": canary.ref.namespace,
            "name": canary.ref.name,
            "kind": canary.object_kind.kind,
            "controller": name_controller(canary),
            "phase": canary.phase.value,
            "revision": canary.revision,
            **self._describe_release(canary, record),
            "version": self.version(canary) or None,
            **self._describe_configuration(canary),
            "weight": weight,
            "isWeightKnown": self._snapshots.weight(canary) is not None,
            "weightReason": weight_reason,
            "isZeroUnproved": self.is_zero_unproved(canary),
            "routes": [
                {"route": str(status.ref), "paths": [dataclasses.asdict(path) for path in status.paths]}
                for status in statuses
            ],
            "protection": self.read_protection(canary).as_json(),
            "emptyRoutes": self.empty_routes(canary),
            "rollback": state.request.record_name if state and state.request else None,
            "profile": canary.profile or "default",
            "stage": self._context.stage(canary),
            "gates": {one.value: self._gate(one, canary) for one in _GATES} if uses_gates else {},
            **_pause_document(canary, self._context.limit(canary)),
            "alerts": [
                {"alertname": pause.alertname, "since": timestamp(pause.starts_at)}
                for pause in canary.active_alert_pauses
            ],
            "otherAlerts": [
                {"alertname": one.alertname, "since": timestamp(one.starts_at)} for one in canary.noted_alerts
            ],
            "pausedBy": [pause.alertname for pause in canary.active_alert_pauses],
            "approval": approval_document(canary),
            "advance": None
            if canary.advance_request is None
            else {
                "to": canary.advance_request.weight,
                "by": canary.advance_request.by,
                "revision": canary.advance_request.revision,
            },
            "record": record.name if record is not None else None,
            **_verdict_document(canary, record, weight=weight, rollbacks=rollbacks, doubt=self.read_doubt()),
            "analysis": canary.analysis.text if canary.analysis is not None and canary.is_under_analysis else None,
            "limit": _limit_document(self._context.limit(canary)),
            "next": self._next_command(canary),
            "hooks": [_webhook_document(webhook) for webhook in state.hooks] if state else [],
        }

    def _describe_release(self, canary: Canary, record: CanaryRevision | None) -> dict[str, Any]:
        """The fields ``release`` and ``pending`` of a canary's document.

        ``release`` confirms the version that the document shows. ``pending`` is the one that has replaced it.
        """
        deployed = self._find_deployed(canary)
        release = deployed_version.name_release(canary, deployed, record)
        if not deployed_version.is_pending(canary, deployed):
            return {"release": release, "pending": None}
        return {"release": canary.release, "pending": {"versionName": deployed.name or None, "release": release}}

    def _find_deployed(self, canary: Canary) -> DeployedVersion:
        store = self._store
        deployed = deployed_version.find_deployed(
            canary=canary,
            workload=store.workload(canary),
            stable=store.stable_workload(canary),
            revisions=store.revisions(canary.ref),
            name=store.version(canary),
        )
        if deployed.is_unnamed:
            return deployed
        return dataclasses.replace(deployed, name=self.name_versions(canary)["versionName"] or "")

    def read_protection(self, canary: Canary) -> protection.ProtectionState:
        return trust.evaluate_protection(canary, self._clock.now(), self.read_doubt())

    def is_zero_unproved(self, canary: Canary) -> bool:
        newest = next(reversed(self._store.revision_rollbacks(canary)), None)
        return canary_health.is_zero_unproved(canary, newest, self._store.workload(canary))

    def _describe_weight_source(self, canary: Canary) -> str:
        """Says where the weight comes from, as the end of its reason. Empty if the weight is that of the routes."""
        if canary.is_between_routes:
            return "; no route names a canary"
        if canary.is_by_replicas:
            return f"; its share of the ready pods of Service {canary.service}"
        if not canary.has_router:
            return f"; from the status of {canary.controller}, as the release has no router"
        unread = self._store.unread_paths(canary)
        return unread and f"; from the status of {canary.controller}, as Pullback cannot read the routes of {unread}"

    def _describe_configuration(self, canary: Canary) -> dict[str, Any]:
        recorded = canary.configuration.find(canary.release)
        changes = recorded.changes if recorded is not None and recorded.has_new_content else ()
        return {**self.name_versions(canary), "configChanges": list(map(str, changes))}

    def name_versions(self, canary: Canary) -> dict[str, str | None]:
        """The names of canary and stable, as all texts have them."""
        log = canary.configuration
        store = self._store
        is_ahead = is_ahead_of_controller(canary, store.workload(canary), store.stable_workload(canary))
        serving = log.candidate if is_ahead and log.candidate is not None else log.serving
        return {
            "versionName": add_suffix(self.version(canary), log.find(canary.release)) or None,
            "stableName": add_suffix(store.stable_version(canary), serving) or None,
        }

    def empty_routes(self, canary: Canary) -> list[str]:
        """Describes the routes that lead to no ready pod. A service that is scaled to 0 on purpose has none."""
        stable = self._store.stable_workload(canary)
        revisions = self._store.revisions(canary.ref)
        if alarms.is_switched_off(canary, stable, revisions, self._clock.now()):
            return []
        return empty_routes.find_empty(self._store.destinations(canary))

    def _next_command(self, canary: Canary) -> str | None:
        """Returns the command that finishes the release or an undo, or that reverts a promotion."""
        workload = self._store.reverted_workload(canary)
        is_reverted = workload is not None and workload.revert is not None
        is_offered = not is_reverted and can_revert(canary, workload, self._store.revisions(canary.ref))
        if self._snapshots.bake_ends_at(canary) is not None and is_offered:
            return messages.revert_command(canary, find_last_good(canary, self._store.revisions(canary.ref)))
        if not canary.has_controller and is_same_weight(self.weight(canary), FULL_PERCENT):
            return messages.pullback_command("finish", canary.ref)
        has_steps_to_skip = canary.is_way_back and canary.analysis_skipped is None
        return messages.revert_command(canary, find_restored(canary)) if has_steps_to_skip else None

    def canary_status(self, ref: CanaryRef) -> CanaryStatus | None:
        """The facts that decide whether a person may change the canary. None if the canary does not exist."""
        canary = self._store.canary(ref)
        if canary is None:
            return None
        record = self._context.record(canary)
        workload = self._store.workload(canary)
        template_hash = workload.template_hash if workload is not None else ""
        return CanaryStatus(
            canary=canary,
            profile=self._context.profile(canary),
            record=record,
            weight=self._snapshots.weight(canary),
            rollback=self._find_own_rollback(canary),
            succeeded=bool(template_hash) and record is not None and template_hash != record.template_hash,
            version_name=self.name_versions(canary)["versionName"] or "",
            deployed=self._find_deployed(canary),
            revisions=self._store.revisions(canary.ref),
        )

    def _find_own_rollback(self, canary: Canary) -> str | None:
        """The name of the active rollback of the canary's revision, or None.

        A rollback that only waits for the pods of this revision does not prevent a request for its weight.
        """
        name = self._context.active_rollback(canary)
        record = self._store.record(canary.ref, name) if name is not None else None
        return name if record is None or record.revision in {"", canary.revision} else None

    def _gate(self, webhook_type: WebhookType, canary: Canary) -> dict[str, Any]:
        """Returns the answer that the gate would give now, and the last answer of any replica."""
        answer = self._gates.preview(webhook_type, canary)
        record = self._context.record(canary, webhook_type)
        last = record.gate(webhook_type.value) if record is not None else None
        return {
            "open": answer.opened,
            "reason": answer.decision.reason.value,
            "detail": answer.decision.detail,
            "answered": None
            if last is None
            else {
                "open": last.opened,
                "reason": last.reason,
                "detail": last.detail,
                "at": timestamp(last.at),
            },
        }

    def version(self, canary: Canary) -> str:
        """Returns the version of the revision. The workload can already have the next one."""
        is_replaced = is_template_replaced(self._context.record(canary), self._store.workload(canary))
        # In this phase, the controller asks about the next revision, and still names the previous one.
        if canary.phase is CanaryPhase.WAITING or not (is_replaced or canary.phase in _SETTLED_PHASES):
            return self._store.version(canary)
        stable = self._store.stable_version(canary) if canary.phase in _SETTLED_PHASES else ""
        return self._store.recorded_version(canary) or stable or self._store.version(canary)

    def weight(self, canary: Canary) -> float:
        """Returns the weight in percent. It comes from the controller's status only if the routes are unknown."""
        return self._snapshots.weight(canary) or 0.0

    async def rollbacks(self, selection: RollbackFilter) -> AsyncIterator[dict[str, Any]]:
        """Yields the documents of the selected rollbacks, the newest first."""
        async for record in iterate_in_slices(selection.select(self._store.all_records(), self._store.find_ref)):
            yield self.rollback(record)

    def rollback(self, record: Rollback) -> dict[str, Any]:
        """The document of a rollback, with the name that all texts give its version."""
        canary = self._store.canary(record.canary)
        recorded = canary.configuration.find_at(record.revision, record.started_at) if canary is not None else None
        return rollback_document(record) | {"versionName": add_suffix(self.find_version(record), recorded) or None}

    def find_version(self, record: Rollback) -> str:
        """The version of a rollback. The record has it only when a daemon has accepted the request."""
        if record.version or record.is_accepted:
            return record.version
        canary = self._store.canary(record.canary)
        if canary is not None and record.revision in {"", canary.revision}:
            return self.version(canary)
        analysis = find_analysis(record, self._store.revisions(record.canary))
        return analysis.version if analysis is not None else ""

    async def undelivered(self, channels: Sequence[str]) -> dict[str, int]:
        """Counts the rollbacks with undelivered notices for each of these channels. Rejected ones count for a day."""
        now = self._clock.now()
        counts = dict.fromkeys(channels, 0)
        async for record in iterate_in_slices(self._store.all_records()):
            for notice in notice_plan.undelivered_states(record, now):
                if notice.channel in counts:  # a record can name a channel that was removed from the settings
                    counts[notice.channel] += 1
        return counts

    def read_release(self, canary: Canary) -> tuple[CanaryVerdict, TrafficLimit]:
        """The verdict on the canary, and its traffic limit. The verdict is the recorded one, so that all replicas
        agree."""
        verdict = read_verdict(self._context.record(canary))
        return verdict, self._snapshots.limit(canary, self._states.get(canary.ref))

    async def list_protection(self) -> list[tuple[CanaryRef, str, str]]:
        """Returns canary, state and signals for each canary that is or should be protected."""
        now = self._clock.now()
        states = [
            (canary.ref, protection.evaluate(canary, now))
            async for canary in iterate_in_slices(filter(protection.is_expected, self._store.canaries()))
        ]
        return [(ref, one.state.value, ",".join(one.signals)) for ref, one in states]

    async def closed_gates(self) -> list[tuple[CanaryRef, str, float]]:
        """Returns canary, webhook type and seconds for each gate that is closed for another reason than a soak time."""
        now = self._clock.now()
        found = []
        async for record in iterate_in_slices(list_recent(self._store.all_revisions())):
            for gate in revision_notices.closed_gates(record, self._store.canary(record.canary)):
                since = revision_notices.read_closing_time(gate)
                found.append((record.canary, gate.hook, max(0.0, (now - since).total_seconds())))
        return found


def name_controller(canary: Canary) -> str:
    return "stage driver" if canary.stage_driven else canary.controller.value


def _pause_document(canary: Canary, limit: TrafficLimit) -> dict[str, Any]:
    """The fields about the pause and the freeze of a canary. ``pause`` names the single pause, or else the freeze."""
    freeze = canary.freeze
    by, reason = (
        (freeze.by, freeze.reason) if freeze and not canary.paused else (canary.paused_by, canary.paused_reason)
    )
    is_paused = canary.is_paused and not limit.freeze_breach
    state = {"holds": canary.is_frozen and not limit.freeze_breach, "broken": limit.freeze_breach or None}
    return {
        "paused": is_paused,
        "pause": {"by": by or None, "reason": reason or None} if is_paused else None,
        "freeze": freeze and {"by": freeze.by, "reason": freeze.reason, **state},
    }


def _verdict_document(
    canary: Canary,
    record: CanaryRevision | None,
    weight: float,
    rollbacks: Sequence[Rollback],
    doubt: trust.Doubt | None,
) -> dict[str, Any]:
    document: dict[str, Any] = dict.fromkeys(("requests", "verdict", "hold"))
    if record is not None and (check := record.detection) is not None:
        verdict = {"state": check.verdict.state.value, "evidence": check.verdict.evidence, "at": timestamp(check.at)}
        is_rolled_back = any(one.is_active for one in rollbacks)
        is_current = story.is_verdict_current(check, canary, weight, is_rolled_back=is_rolled_back)
        is_current &= doubt is None or check.verdict.state is not VerdictState.HEALTHY
        document |= {
            "requests": check.detail,
            "verdict": verdict | {"isCurrent": is_current, "rule": check.verdict.rule or None},
        }

    if (hold := canary.current_hold) is not None and hold.is_active:
        document["hold"] = {
            "since": timestamp(hold.since),
            "evidence": hold.evidence,
            "noReadyPod": hold.has_no_ready_pod,
        }
    return document


def _limit_document(limit: TrafficLimit) -> dict[str, Any]:
    restrictions = [
        {"cause": one.cause.value, "detail": one.detail, "continues": one.ends} for one in limit.restrictions
    ]
    return {"weight": limit.weight, "closesOptIn": limit.closes_opt_in, "restrictions": restrictions}


def _webhook_document(webhook: WebhookRecord) -> dict[str, Any]:
    return {
        "at": timestamp(webhook.at),
        "type": webhook.hook.type.value,
        "phase": webhook.hook.phase,
        "checksum": webhook.hook.checksum,
        "answer": 200 if webhook.opened else 403,
        "reason": webhook.decision.reason.value,
    }


def rollback_document(record: Rollback) -> dict[str, Any]:
    """Returns a ``Rollback`` as JSON values."""
    timeline = record.timeline
    onset = record.alert.starts_at if record.alert else None
    return {
        "namespace": record.namespace,
        "name": record.name,
        "canary": record.canary.name,
        "revision": record.revision,
        "version": record.version or None,
        "phase": record.phase.value,
        "trigger": record.trigger.value,
        "reason": record.reason,
        "plainReason": record.plain_reason,
        "requestedBy": record.requested_by,
        "dryRun": record.dry_run,
        "isPage": is_page_after_promotion(record) and timeline.zeroed_at is None,
        "onset": timestamp(onset),
        "received": timestamp(record.started_at),
        "decided": timestamp(timeline.decided_at),
        "zeroed": timestamp(timeline.zeroed_at),
        "proved": timestamp(timeline.proved_at),
        "escalated": timestamp(timeline.escalated_at),
        "completed": timestamp(timeline.completed_at),
        "secondsToZero": _seconds(record.started_at, timeline.zeroed_at),
        "secondsToProof": _seconds(record.started_at, timeline.proved_at),
        "driftCorrections": record.drift_corrections,
        "weights": [
            {"route": str(one.route), "path": one.path, "before": one.before, "after": one.after}
            for one in record.weights
        ],
        "proof": list(record.proof),
        "severity": record.severity.value if record.severity else None,
        "evidence": _evidence_document(record),
        "cleanup": None
        if record.cleanup is None
        else {
            "state": record.cleanup.state.value,
            "detail": record.cleanup.detail,
            "at": timestamp(record.cleanup.at),
        },
        "followUps": [
            {
                "kind": one.kind.value,
                "name": one.name,
                "state": one.state.value,
                "detail": one.detail,
                "at": timestamp(one.at),
            }
            for one in record.follow_ups
        ],
        "notices": [_notice_document(notice) for notice in record.notices],
        "message": record.message,
        "plainMessage": record.plain_message,
    }


def revision_document(record: CanaryRevision) -> dict[str, Any]:
    """Returns a ``CanaryRevision`` as JSON values."""
    return {
        "namespace": record.namespace,
        "name": record.name,
        "canary": record.canary.name,
        "revision": record.revision or None,
        "version": record.version or None,
        "versionName": record.add_suffix(record.version) or None,
        "phase": record.phase.value,
        "isSummary": record.is_summary,
        "attempt": record.attempt,
        "started": timestamp(record.started_at),
        "promoted": timestamp(record.promoted_at),
        "images": [
            {"image": image, "digest": next((one.digest for one in record.digests if one.image == image), None)}
            for image in record.images
        ],
        "weights": [{"weight": one.weight, "since": timestamp(one.since)} for one in record.weights],
        "checks": [
            {
                "gate": one.gate,
                "name": one.name,
                "state": one.state.value,
                "detail": one.detail,
                "at": timestamp(one.at),
            }
            for one in record.checks
            if one.gate != AFTER_ROLLBACK_GATE  # it passes or fails nothing, and the status tells its result
        ],
        "answered": {
            one.hook: {
                "open": one.opened,
                "reason": one.reason,
                "detail": one.detail,
                "at": timestamp(one.at),
                "closedSince": timestamp(one.closed_since),
            }
            for one in record.gates
        },
        "timeline": [
            {
                "at": timestamp(one.at),
                "kind": one.kind.value,
                "text": one.text,
                "isByPerson": one.is_by_person,
                "count": one.count,
                "last": timestamp(one.last_at),
            }
            for one in record.timeline
        ],
        **interruptions_document(record),
        "droppedEntries": record.dropped_entries,
    }


def interruptions_document(record: CanaryRevision | None) -> dict[str, Any]:
    """Returns the strikes and holds of a revision as JSON values."""
    return {
        name: [{"at": timestamp(at), "evidence": evidence, "times": times} for at, evidence, times in interruptions]
        for name, interruptions in (("strikes", story.list_strikes(record)), ("holds", story.list_holds(record)))
    }


def approval_document(canary: Canary) -> dict[str, Any] | None:
    approval = canary.approval
    if approval is None:
        return None
    return {
        "revision": approval.revision,
        "by": list(approval.by),
        "until": timestamp(approval.expires_at),
        "used": timestamp(approval.used_at),
        "reason": approval.reason or None,
    }


def _evidence_document(record: Rollback) -> dict[str, Any] | None:
    evidence = record.evidence
    if evidence is None:
        return None
    return {
        "configMap": evidence.config_map or None,
        "at": timestamp(evidence.at),
        "pods": evidence.pods,
        "missing": list(evidence.missing),
    }


def _notice_document(notice: DeliveryState) -> dict[str, Any]:
    return {
        "channel": notice.channel,
        "pending": list(notice.pending),
        "delivered": list(notice.delivered),
        "rejected": list(notice.rejected),
        "attempts": notice.attempts,
        "deliveredAt": timestamp(notice.delivered_at),
        "rejectedAt": timestamp(notice.rejected_at),
        "error": notice.error or None,
    }


def timestamp(time: datetime.datetime | None) -> str | None:
    """Formats a time as RFC 3339."""
    return None if time is None else time.isoformat()


def _seconds(since: datetime.datetime, until: datetime.datetime | None) -> float | None:
    return None if until is None else round((until - since).total_seconds(), 4)
