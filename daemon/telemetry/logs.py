"""An observer that writes structured log lines."""

import asyncio
import logging
import sys
from collections.abc import Sequence
from typing import Any, override

import structlog

from daemon.model.alert import Alert, AlertSource, MalformedAlert
from daemon.model.canary import CanaryRef
from daemon.model.decision import Decision, Reason, RollbackRequest, Verdict
from daemon.model.gate import FlaggerWebhook, RejectedWebhook, WebhookType
from daemon.model.gitops import WeightDrift
from daemon.model.measurements import RequestFinding
from daemon.model.notice import Button
from daemon.model.protocols import Observer
from daemon.model.rollback import Rollback
from daemon.model.route import RouteStatus
from daemon.model.steps import (
    AbortRollout,
    AddAlertPause,
    CreateRollback,
    ForgetResolvedAlerts,
    RedirectService,
    RemoveAlertPause,
    RequestWeight,
    RestoreRoute,
    ScaleCanaryToZero,
    SetRouteToZero,
    Step,
    StepResult,
    UpdateRollback,
)
from daemon.util.errors import Conflict, ExternalError

_LEVELS = {"debug": logging.DEBUG, "info": logging.INFO, "warning": logging.WARNING, "error": logging.ERROR}
_LIMIT_SECONDS = 60.0
_MAX_LIMITED_LINES = 20
"""The most lines about invalid requests in ``_LIMIT_SECONDS``."""
_DEBUG_WEBHOOKS = frozenset({WebhookType.EVENT, WebhookType.POST_ROLLOUT})
_ROUTINE_GATE_REASONS = frozenset({Reason.NO_ROLLBACK, Reason.OPEN, Reason.SOAKING})
_EXPECTED_REASONS = frozenset({
    Reason.RESOLVED_KEEPS_ROLLBACK, Reason.NOTHING_TO_RESUME, Reason.WATCHDOG, Reason.POLICY_IGNORES,
})  # fmt: skip

# Local variables can contain credentials.
_TRACEBACKS = structlog.processors.ExceptionRenderer(structlog.tracebacks.ExceptionDictTransformer(show_locals=False))


def configure(*, level: str, style: str) -> None:
    """Writes logs to standard error. ``style`` is ``json`` (one object per line) or ``console``."""
    # The default formatter prints local variables if rich is installed.
    renderer: Any = structlog.dev.ConsoleRenderer(
        colors=sys.stderr.isatty(), exception_formatter=structlog.dev.plain_traceback
    )
    if style == "json":
        renderer = structlog.processors.JSONRenderer()

    structlog.configure(
        processors=[
            structlog.contextvars.merge_contextvars,
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            _TRACEBACKS if style == "json" else structlog.processors.format_exc_info,
            renderer,
        ],
        wrapper_class=structlog.make_filtering_bound_logger(_LEVELS[level]),
        logger_factory=structlog.WriteLoggerFactory(file=sys.stderr),
        cache_logger_on_first_use=True,
    )

    # Libraries use the standard logging module. Only their warnings are logged.
    logging.basicConfig(level=logging.WARNING, stream=sys.stderr, format="%(levelname)s %(name)s: %(message)s")


class _LineLimiter:
    """Limits log lines that any client that can reach the port can cause.

    It allows one line of each kind, and ``_MAX_LIMITED_LINES`` in total, in ``_LIMIT_SECONDS``.
    """

    def __init__(self) -> None:
        self._period_end = 0.0
        self._logged_kinds: set[str] = set()
        self._suppressed = 0

    def allow(self, kind: str) -> int | None:
        """Decides on a line. Returns None to suppress it, or else how many lines were suppressed since the last one."""
        now = asyncio.get_running_loop().time()
        if now >= self._period_end:
            self._period_end = now + _LIMIT_SECONDS
            self._logged_kinds.clear()
        if kind in self._logged_kinds or len(self._logged_kinds) >= _MAX_LIMITED_LINES:
            self._suppressed += 1
            return None
        self._logged_kinds.add(kind)
        suppressed = self._suppressed
        self._suppressed = 0
        return suppressed


class Logs(Observer):
    """Writes log lines for the events of ``protocols.Observer``, and for other events of the daemon."""

    def __init__(self) -> None:
        self.log: Any = structlog.get_logger("pullback")
        self._invalid_requests = _LineLimiter()
        self._drifts: dict[CanaryRef, dict[str, int]] = {}
        """The number of drift corrections of each canary's rollback, by canary and then by writer."""

    @override
    def alert_evaluated(self, source: AlertSource, decision: Decision, canary: CanaryRef | None, alert: Alert) -> None:
        # A firing alert is polled again and again, always with the same decision.
        is_repeated = source is AlertSource.POLL and (
            decision.verdict is Verdict.IGNORE
            or decision.reason in {Reason.ALREADY_ROLLING_BACK, Reason.ROUTE_UNREADABLE}
        )
        is_expected = decision.verdict is Verdict.IGNORE and decision.reason in _EXPECTED_REASONS
        log = self.log.debug if is_repeated or is_expected else self.log.info
        log(
            "alert.evaluated",
            source=source.value,
            verdict=decision.verdict.value,
            reason=decision.reason.value,
            detail=decision.detail,
            canary=None if canary is None else str(canary),
            alertname=alert.name,
            fingerprint=alert.fingerprint,
            starts_at=alert.starts_at.isoformat(),
            firing=alert.firing,
        )

    @override
    def alert_malformed(self, alert: MalformedAlert) -> None:
        self.log.warning("alert.malformed", problem=alert.problem, fingerprint=alert.fingerprint)

    @override
    def alert_failed(self, fingerprint: str, error: BaseException) -> None:
        self.log.error("alert.failed", fingerprint=fingerprint, exc_info=error)

    @override
    def group_truncated(self, count: int, group_key: str) -> None:
        self.log.warning(
            "alerts.truncated",
            count=count,
            group_key=group_key,
            hint="set max_alerts: 0 for the receiver; Pullback does not know the alerts that were left out",
        )

    @override
    def alerts_polled(self, count: int, error: ExternalError | None) -> None:
        if error is None:
            self.log.debug("alerts.polled", count=count)
        else:
            self.log.warning("alerts.not_polled", error=type(error).__name__, problem=str(error))

    @override
    def button_clicked(self, canary: CanaryRef, revision: str, button: Button, person: str, result: str) -> None:
        self.log.info(
            "button.clicked", canary=str(canary), revision=revision, button=button.value, person=person, result=result
        )

    @override
    def webhook_rejected(self, webhook: RejectedWebhook) -> None:
        canary = "unknown" if webhook.canary is None else str(webhook.canary)
        suppressed = self._invalid_requests.allow(f"{canary} {webhook.status}")
        if suppressed is not None:
            self.log.warning(
                "webhook.rejected",
                hook=webhook.type.value,
                claimed_canary=canary,
                address=webhook.address,
                status=webhook.status,
                suppressed=suppressed,
            )

    @override
    def gate_answered(self, webhook: FlaggerWebhook, decision: Decision, *, opened: bool) -> None:
        is_routine = webhook.type in _DEBUG_WEBHOOKS or decision.reason in _ROUTINE_GATE_REASONS
        log = self.log.debug if is_routine else self.log.info
        log(
            "gate.answered",
            hook=webhook.type.value,
            canary=str(webhook.canary),
            answer=200 if opened else 403,
            reason=decision.reason.value,
            detail=decision.detail,
        )

    @override
    def rollback_decided(self, canary: CanaryRef, request: RollbackRequest, decision: Decision) -> None:
        self._drifts.pop(canary, None)
        self.log.warning(
            "rollback.decided",
            canary=str(canary),
            revision=request.revision,
            verdict=decision.verdict.value,
            reason=decision.reason.value,
            trigger=request.trigger.value,
            requested_by=request.requested_by,
            detail=decision.detail,
            record=request.record_name,
            dry_run=request.dry_run,
        )

    @override
    def step_done(self, canary: CanaryRef, result: StepResult) -> None:
        name, target = _describe_step(result.step)
        if result.error is None:
            # `drift_corrected` reports these steps.
            is_drift_correction = isinstance(result.step, SetRouteToZero) and canary in self._drifts
            log = self.log.debug if is_drift_correction else self.log.info
            log("step.done", canary=str(canary), step=name, target=target)
        else:
            # All replicas write the same objects, so one of them usually loses, and plans again.
            (self.log.debug if isinstance(result.error, Conflict) else self.log.warning)(
                "step.failed",
                canary=str(canary),
                step=name,
                target=target,
                error=type(result.error).__name__,
                problem=str(result.error),
            )

    @override
    def phase_changed(self, before: Rollback | None, after: Rollback) -> None:
        timeline = after.timeline
        started_at = after.started_at
        times = (("zeroed", timeline.zeroed_at), ("proved", timeline.proved_at), ("completed", timeline.completed_at))
        durations = {
            f"seconds_to_{phase}": round((time - started_at).total_seconds(), 4)
            for phase, time in times
            if time is not None
        }
        self.log.warning(
            "rollback.phase_changed",
            canary=str(after.canary),
            revision=after.revision,
            record=after.name,
            phase=after.phase.value,
            message=after.message,
            drift_corrections=after.drift_corrections,
            **durations,
        )
        if after.is_finished:
            self._drifts.pop(after.canary, None)

    @override
    def drift_corrected(
        self, canary: CanaryRef, route: RouteStatus, by: WeightDrift | None = None, times: int = 1
    ) -> None:
        """Logs the first correction for each writer, then every time their number has doubled."""
        writer = route.writers[0] if route.writers else "unknown"
        counts = self._drifts.setdefault(canary, {})
        if times == 1:
            counts.clear()  # another replica has ended the earlier rollback
        count = counts[writer] = counts.get(writer, 0) + 1
        if count & (count - 1):
            return
        owner = {} if by is None or count > 1 else {"owner": str(by.owner), "advice": by.advice}
        self.log.warning(
            "weight.drift_corrected",
            canary=str(canary),
            route=str(route.ref),
            weight=route.weight,
            raised_by=writer,
            times=count,
            **owner,
        )

    @override
    def escalated(self, canary: CanaryRef, reason: Reason, detail: str, manual_commands: Sequence[str]) -> None:
        self.log.error(
            "rollback.escalated",
            canary=str(canary),
            reason=reason.value,
            detail=detail,
            manual_commands=list(manual_commands),
        )

    @override
    def notice_sent(self, canary: CanaryRef, channel: str, key: str, error: ExternalError | None) -> None:
        if error is None:
            self.log.info("notice.sent", canary=str(canary), channel=channel, key=key)
        else:
            self.log.warning(
                "notice.failed",
                canary=str(canary),
                channel=channel,
                key=key,
                error=type(error).__name__,
                problem=str(error),
            )

    @override
    def task_failed(self, canary: CanaryRef, leader_task: str, error: ExternalError) -> None:
        self.log.warning(
            "task.failed", canary=str(canary), task=leader_task, error=type(error).__name__, problem=str(error)
        )

    @override
    def canary_found_worse(self, canary: CanaryRef, finding: RequestFinding) -> None:
        self.log.warning("canary.found_worse", canary=str(canary), finding=finding.text, rule=finding.rule)

    @override
    def hold_changed(self, canary: CanaryRef, detail: str) -> None:
        self.log.info("hold.changed", canary=str(canary), detail=detail)

    @override
    def webhooks_restored(self, canary: CanaryRef) -> None:
        self.log.info("webhooks.restored", canary=str(canary))

    @override
    def record_deleted(self, canary: CanaryRef, name: str) -> None:
        self.log.info("record.deleted", canary=str(canary), record=name)

    @override
    def leadership_changed(self, event: str, detail: str, *, leading: bool) -> None:
        log = self.log.info if event in {"acquired", "released", "takeover"} else self.log.warning
        log("lease." + event, detail=detail, leading=leading)

    @override
    def reconcile_failed(self, canary: CanaryRef, error: BaseException) -> None:
        self.log.error("reconcile.failed", canary=str(canary), exc_info=error)

    # Events of the daemon that are not about a canary

    def watch_changed(self, kind: str, namespace: str | None, state: str) -> None:
        """Logs the new state of a watch.

        No cluster has every kind of route and controller, so only a missing kind of Pullback is a warning.
        """
        is_unused = state.startswith("absent") and ".pullback.dev/" not in kind
        log = self.log.info if state == "synced" or is_unused else self.log.warning
        log("watch.changed", kind=kind, namespace=namespace or "(all)", state=state)

    def object_unreadable(
        self, kind: str, namespace: str, name: str, version: str, problem: str, versions: int
    ) -> None:
        self.log.warning(
            "object.unreadable",
            kind=kind,
            namespace=namespace,
            name=name,
            version=version,
            problem=problem,
            versions=versions,
        )

    def slack_connection_changed(self, channels: str, problem: str) -> None:
        """Logs the state of the connection for Slack's buttons. ``problem`` is empty if it is established."""
        if problem:
            self.log.warning("slack.failed", channels=channels, problem=problem)
        else:
            self.log.info("slack.connected", channels=channels)

    def metrics_checked(self, result: str) -> None:
        self.log.warning("metrics.checked", result=result)

    @override
    def request_refused(self, route: str, reason: str) -> None:
        suppressed = self._invalid_requests.allow(f"{route} {reason}")
        if suppressed is not None:
            self.log.warning("request.rejected", route=route, reason=reason, suppressed=suppressed)


def _describe_step(step: Step) -> tuple[str, str]:
    """The name of a step, and the object that it changes."""
    match step:
        case SetRouteToZero(patch):
            return "set-route-to-zero", str(patch.route)
        case RestoreRoute(patch):
            return "restore-route", str(patch.route)
        case AbortRollout(canary):
            return "abort-rollout", str(canary)
        case RedirectService(_, namespace, service):
            return "redirect-service", f"{namespace}/{service}"
        case ScaleCanaryToZero(_, workload):
            return "scale-canary-to-zero", f"{workload.namespace}/{workload.name}"
        case CreateRollback(record):
            return "create-record", f"{record.namespace}/{record.name}"
        case UpdateRollback(record, patch):
            phase = patch.phase.value if patch.phase else ""
            return "update-record", f"{record.namespace}/{record.name} {phase}".strip()
        case AddAlertPause(canary):
            return "add-alert-pause", str(canary)
        case RemoveAlertPause(canary):
            return "remove-alert-pause", str(canary)
        case RequestWeight(canary):
            return "request-weight", str(canary)
        case ForgetResolvedAlerts(canary):
            return "forget-resolved-alerts", str(canary)
