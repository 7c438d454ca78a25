"""An observer that counts events as Prometheus metrics.

Label values come from enums, the configuration and the cluster, never from requests. A caller cannot create series.
"""

from collections.abc import Sequence

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, disable_created_metrics, generate_latest

from daemon import protocols
from daemon.model.alert import Alert, AlertSource, MalformedAlert
from daemon.model.canary import CanaryRef
from daemon.model.decision import Decision, Reason, RollbackRequest, Verdict
from daemon.model.errors import ExternalError, Rejected
from daemon.model.gate import FlaggerWebhook, RejectedWebhook
from daemon.model.gitops import WeightDrift
from daemon.model.measurements import RequestFinding
from daemon.model.rollback import Rollback, RollbackPhase, Timeline, Trigger
from daemon.model.route import RouteStatus
from daemon.model.steps import StepResult
from daemon.protocols import Observer
from daemon.telemetry import gauges

_ROLLBACK_BUCKETS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 30, 60, 90, 120)
"""Seconds, from the duration of one API write to the default deadline."""
_HTTP_METHODS = frozenset({"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"})


class Metrics(Observer):
    """Counts the events of ``protocols.Observer``."""

    def __init__(self, *, clock: protocols.Clock, version: str) -> None:
        # The client would export a second series for each counter.
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self._clock = clock
        self._source: gauges.MetricsSource | None = None
        self.registry = CollectorRegistry()
        registry = self.registry
        self._decisions = Counter(
            "pullback_decisions",
            "Decisions about alerts and requests.",
            ["source", "verdict", "reason"],
            registry=registry,
        )
        self._rollbacks = Counter(
            "pullback_rollbacks", "Rollbacks that ended or were escalated.", ["trigger", "outcome"], registry=registry
        )
        self._seconds = Histogram(
            "pullback_rollback_seconds",
            "Seconds from the alert until the rollback was zeroed, proved and completed.",
            ["until"],
            buckets=_ROLLBACK_BUCKETS,
            registry=registry,
        )
        self._alert_age = Histogram(
            "pullback_alert_age_seconds",
            "Seconds from an alert's startsAt until Pullback received it.",
            buckets=(0.1, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300, 900, 3600),
            registry=registry,
        )
        self._drift_corrections = Counter(
            "pullback_drift_corrections", "Times a raised canary was set to 0 again.", registry=registry
        )
        self._gates = Counter(
            "pullback_gate_answers", "Answers to Flagger's webhooks.", ["hook", "answer"], registry=registry
        )
        self._rejected_webhooks = Counter(
            "pullback_webhooks_rejected", "Flagger webhooks with wrong credentials.", ["status"], registry=registry
        )
        self._exceeded_deadlines = Counter(
            "pullback_deadline_exceeded", "Rollbacks not proved at 0% within the deadline.", registry=registry
        )
        self._escalations = Counter("pullback_escalations", "Escalations to a person.", ["reason"], registry=registry)
        self._steps = Counter("pullback_steps", "Steps of rollbacks.", ["step", "outcome"], registry=registry)
        self._truncated_alerts = Counter(
            "pullback_truncated_alerts", "Alerts that Alertmanager left out of a webhook.", registry=registry
        )
        self._reconcile_errors = Counter(
            "pullback_reconcile_errors", "Unexpected errors while processing a canary.", registry=registry
        )
        self._requests = Histogram(
            "pullback_http_request_seconds",
            "Seconds until an HTTP request was answered.",
            ["route", "method", "status"],
            buckets=(0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10),
            registry=registry,
        )
        Gauge("pullback_build_info", "The version as a label.", ["version"], registry=registry).labels(version).set(1)
        self._register_leader_metrics()
        self._create_rollback_series()

    def _create_rollback_series(self) -> None:
        """Creates the series with the value 0, so that ``increase()`` includes the first rollback."""
        for until in ("zeroed", "proved", "completed"):
            self._seconds.labels(until)
        for trigger in Trigger:
            for outcome in (RollbackPhase.COMPLETED, RollbackPhase.FAILED, RollbackPhase.ESCALATED):
                self._rollbacks.labels(trigger.value, outcome.value)

    def _register_leader_metrics(self) -> None:
        registry = self.registry
        self._notices = Counter(
            "pullback_notices", "Messages to notification channels.", ["channel", "outcome"], registry=registry
        )
        self._task_failures = Counter(
            "pullback_task_failures", "Failed attempts of tasks after a rollback.", ["task"],
            registry=registry,
        )  # fmt: skip
        self._findings = Counter(
            "pullback_detection_findings", "Canaries found to be worse than stable by their requests.", ["what"],
            registry=registry,
        )  # fmt: skip
        for what in ("failures", "latency"):
            self._findings.labels(what)
        self._deleted_records = Counter("pullback_records_deleted", "Old records that were deleted.", registry=registry)
        self._alert_polls = Counter(
            "pullback_alert_polls", "Requests to Alertmanager for firing alerts.", ["outcome"], registry=registry
        )
        self._leader = Gauge("pullback_leader", "1 if this replica is the leader.", registry=registry)

    def set_source(self, source: gauges.MetricsSource) -> None:
        """Sets the source of the gauges. Without it only counters are rendered."""
        self._source = source

    async def render(self) -> bytes:
        """All metrics in the Prometheus text format 0.0.4."""
        counters = generate_latest(self.registry)
        return counters if self._source is None else counters + await gauges.render(self._source)

    def observe_request(self, route: str, method: str, status: int, seconds: float) -> None:
        method_label = method if method in _HTTP_METHODS else "other"
        self._requests.labels(route, method_label, str(status)).observe(seconds)

    # Events

    def alert_evaluated(self, source: AlertSource, decision: Decision, canary: CanaryRef | None, alert: Alert) -> None:
        self._count_decision(source, decision.verdict, decision.reason)
        if decision.reason is Reason.ALERT_FIRES:
            self._alert_age.observe(max(0.0, (self._clock.now() - alert.starts_at).total_seconds()))

    def alert_malformed(self, alert: MalformedAlert) -> None:
        self._count_decision(AlertSource.ALERTMANAGER, Verdict.IGNORE, Reason.MALFORMED)

    def alert_failed(self, fingerprint: str, error: BaseException) -> None:
        self._reconcile_errors.inc()

    def group_truncated(self, count: int, group_key: str) -> None:
        self._truncated_alerts.inc(count)
        self._count_decision(AlertSource.ALERTMANAGER, Verdict.IGNORE, Reason.TRUNCATED)

    def alerts_polled(self, count: int, error: ExternalError | None) -> None:
        self._alert_polls.labels("answered" if error is None else "failed").inc()

    def webhook_rejected(self, webhook: RejectedWebhook) -> None:
        self._rejected_webhooks.labels(str(webhook.status)).inc()

    def gate_answered(self, webhook: FlaggerWebhook, decision: Decision, *, opened: bool) -> None:
        self._gates.labels(webhook.type.value, "200" if opened else "403").inc()

    def rollback_decided(self, canary: CanaryRef, request: RollbackRequest, decision: Decision) -> None:
        # `alert_evaluated` has counted the decisions about alerts.
        if request.trigger is not Trigger.ALERT:
            self._count_decision(AlertSource.REQUEST, decision.verdict, decision.reason)

    def step_done(self, canary: CanaryRef, result: StepResult) -> None:
        outcome = "done" if result.error is None else type(result.error).__name__
        self._steps.labels(type(result.step).__name__, outcome).inc()

    def phase_changed(self, before: Rollback | None, after: Rollback) -> None:
        if after.is_drill:
            return  # drills have their own gauge
        previous, current = before.timeline if before else Timeline(), after.timeline
        completed_at = current.completed_at if after.phase is RollbackPhase.COMPLETED else None
        for until, previous_time, time in (
            ("zeroed", previous.zeroed_at, current.zeroed_at),
            ("proved", previous.proved_at, current.proved_at),
            ("completed", previous.completed_at, completed_at),
        ):
            if time is not None and previous_time is None:
                self._seconds.labels(until).observe(max(0.0, (time - after.started_at).total_seconds()))
        if after.is_finished or after.phase is RollbackPhase.ESCALATED:
            self._rollbacks.labels(after.trigger.value, after.phase.value).inc()

    def drift_corrected(
        self, canary: CanaryRef, route: RouteStatus, by: WeightDrift | None = None, times: int = 1
    ) -> None:
        self._drift_corrections.inc()

    def escalated(self, canary: CanaryRef, reason: Reason, detail: str, manual_commands: Sequence[str]) -> None:
        self._escalations.labels(reason.value).inc()
        if reason is Reason.DEADLINE_EXCEEDED:
            self._exceeded_deadlines.inc()

    def notice_sent(self, canary: CanaryRef, channel: str, key: str, error: ExternalError | None) -> None:
        outcome = "delivered"
        if error is not None:
            outcome = "rejected" if isinstance(error, Rejected) else "failed"
        self._notices.labels(channel, outcome).inc()

    def task_failed(self, canary: CanaryRef, leader_task: str, error: ExternalError) -> None:
        self._task_failures.labels(leader_task.partition(" ")[0]).inc()

    def canary_found_worse(self, canary: CanaryRef, finding: RequestFinding) -> None:
        self._findings.labels("latency" if finding.is_latency else "failures").inc()

    def record_deleted(self, canary: CanaryRef, name: str) -> None:
        self._deleted_records.inc()

    def leadership_changed(self, event: str, detail: str, *, leading: bool) -> None:
        self._leader.set(leading)

    def reconcile_failed(self, canary: CanaryRef, error: BaseException) -> None:
        self._reconcile_errors.inc()

    def _count_decision(self, source: AlertSource, verdict: Verdict, reason: Reason) -> None:
        self._decisions.labels(source.value, verdict.value, reason.value).inc()
