"""Accepts alert groups and answers when the decision about each alert is stored in the cluster (invariant 3)."""

import asyncio
import dataclasses
import datetime
import functools
from collections.abc import Callable

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.correlation.alert_labels import LabelReader
from daemon.cluster.correlation.canary_index import CorrelationResult
from daemon.model import protocols
from daemon.model.alert import (
    Alert,
    AlertAction,
    AlertGroup,
    AlertSource,
    LabelNames,
    MalformedAlert,
    PolicyRule,
    find_rule,
)
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import AlertAnswer, Decision, GroupAnswer, Reason, Verdict
from daemon.model.resources import CANARIES
from daemon.model.snapshot_parts import AlertEvidence
from daemon.monitoring.alertmanager import alert_delivery
from daemon.rollback.alerts import other_clusters
from daemon.rollback.alerts.alert_starts import AlertStarts
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.pending_alerts import PendingAlert
from daemon.rollback.policy import evaluation, own_pods
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.rollback.workqueue import WorkQueues
from daemon.util import errors
from daemon.util.concurrency.time_slices import iterate_in_slices

# -- the Watchdog alert, which always fires: if it does not arrive, real alerts do not arrive either


class WatchdogMonitor:
    """Remembers when the Watchdog alert last arrived at this replica. Before the first one, the start counts."""

    def __init__(self, *, alertname: str, timeout: float) -> None:
        """``alertname`` is empty if no Watchdog alert is configured. ``timeout`` is the seconds until a warning."""
        self._alertname = alertname
        self._timeout = timeout
        self._received_at = asyncio.get_running_loop().time()
        self._has_received = False
        self._webhook_at: float | None = None
        self._exists: bool | None = None
        """Whether Alertmanager has ever had the alert. Only a poll can show that it has not."""

    def is_watchdog(self, alert: Alert) -> bool:
        return bool(self._alertname) and alert.name == self._alertname

    def record(self) -> None:
        """Notes that a webhook with the firing Watchdog alert has arrived."""
        self._received_at = asyncio.get_running_loop().time()
        self._has_received = True
        self._webhook_at = self._received_at
        self._exists = True

    def record_poll(self, *, is_firing: bool, is_routed: bool) -> None:
        """Notes whether a poll has found the Watchdog alert.

        ``is_routed`` says that Alertmanager should send the alert as a webhook. A poll must not hide that this fails.
        """
        self._exists = self._exists or is_firing
        if is_firing and not is_routed:
            self._received_at = asyncio.get_running_loop().time()
            self._has_received = True

    def age(self) -> float | None:
        """Seconds since the last Watchdog alert. ``None`` if none is configured, or if polls have never found one."""
        if not self._alertname or self._exists is False:
            return None
        return asyncio.get_running_loop().time() - self._received_at

    def is_arriving(self) -> bool:
        """Whether the Watchdog alert arrives as a webhook. Each webhook reaches only one replica, so this allows for
        several timeouts."""
        now = asyncio.get_running_loop().time()
        return self._webhook_at is not None and now - self._webhook_at <= 3 * self._timeout

    def warning(self) -> str:
        """The warning that the Watchdog alert is overdue. Empty if there is no problem."""
        age = self.age()
        if age is None or age <= self._timeout:
            return ""
        # The Service sends each webhook to one of the replicas, so another replica can have received the latest one.
        if self._has_received:
            text = f"this replica received the last Watchdog alert {age:.0f} s ago"
        else:
            text = f"this replica has received no Watchdog alert since its start {age:.0f} s ago"
        return f"{text}: if the other replicas receive none either, alerts do not arrive"


# -- alert groups


_MAX_SENDERS = 100
_NEEDS_CURRENT_CANARIES = frozenset(
    {Reason.UNMATCHED, Reason.NO_ACTIVE_CANARY, Reason.NAMES_ANOTHER_VERSION, Reason.ROUTE_UNREADABLE}
)
"""Reasons to ignore an alert that are only valid while the cached canaries are up to date (invariant 8)."""


class AlertIntake:
    """Finds the canary of each alert and puts the alert into the work queue of this canary."""

    def __init__(
        self,
        *,
        snapshots: SnapshotBuilder,
        queues: WorkQueues,
        observer: protocols.Observer,
        rules: tuple[PolicyRule, ...],
        watchdog: WatchdogMonitor,
        cache: protocols.CacheStatus,
        labels: LabelNames,
        response_timeout: float,
        live: LiveReader,
        is_given: Callable[[Canary], bool],
        alert_starts: AlertStarts,
    ) -> None:
        """``response_timeout`` is the seconds until every webhook is answered. Alertmanager has no timeout of its own,
        and sends nothing else of the group in the meantime. ``is_given`` tells whether a team has given a canary to
        Pullback."""
        self._snapshots = snapshots
        self._queues = queues
        self._observer = observer
        self._rules = rules
        self.watchdog = watchdog
        self._cache = cache
        self._labels = labels
        self._response_timeout = response_timeout
        self._live = live
        self._is_given = is_given
        self.alert_starts = alert_starts
        self.alerts_missing = asyncio.Event()
        """Set when Alertmanager has truncated a webhook. The next poll clears it."""
        self.senders: set[str] = set()
        """The receivers of Alertmanager from which this replica has had a webhook."""

    async def receive(
        self, group: AlertGroup, received_at: datetime.datetime, source: AlertSource = AlertSource.ALERTMANAGER
    ) -> GroupAnswer:
        """Evaluates the alerts of a group, and returns the answer to each. Each counts separately, because a firing
        group can contain resolved alerts."""
        if group.receiver and len(self.senders) < _MAX_SENDERS:
            self.senders.add(group.receiver[:1024].replace("\\", ""))  # Alertmanager escapes it as a regular expression
        if group.truncated:
            self._observer.group_truncated(group.truncated, group.group_key)
            self.alerts_missing.set()

        accepted = [
            (alert, self._accept(alert, received_at, source)) async for alert in iterate_in_slices(group.alerts)
        ]
        waiting = {pending.answer for _, pending in accepted if isinstance(pending, PendingAlert)}
        if waiting:
            await asyncio.wait(waiting, timeout=self._response_timeout)

        answers = [
            self._require_current_canaries(alert, one if isinstance(one, AlertAnswer) else _collect_answer(one))
            for alert, one in accepted
        ]
        if source is AlertSource.ALERTMANAGER:  # the next poll repeats its alerts in any case
            answers = await self._confirm_inactive_canaries(answers)
        return GroupAnswer(tuple(answers), group.truncated)

    async def _confirm_inactive_canaries(self, answers: list[AlertAnswer]) -> list[AlertAnswer]:
        """Confirms with a live read that the canaries which seemed inactive have no release. The alerts of the others
        must be sent again.

        Alertmanager repeats an acknowledged alert only after hours, so a late watch must not hide its release.
        """
        inactive = {
            one.canary: None for one in answers if one.canary and one.decision.reason is Reason.NO_ACTIVE_CANARY
        }
        if not inactive:
            return answers
        outdated = await self._live.find_outdated(inactive)
        return [
            _as_outdated(one) if one.canary in outdated and one.decision.reason is Reason.NO_ACTIVE_CANARY else one
            for one in answers
        ]

    @functools.cached_property
    def _reader(self) -> LabelReader:
        return LabelReader(self._labels)

    def _require_current_canaries(self, alert: Alert | MalformedAlert, answer: AlertAnswer) -> AlertAnswer:
        if isinstance(alert, MalformedAlert) or answer.decision.reason not in _NEEDS_CURRENT_CANARIES:
            return answer
        if self._cache.is_kind_current(CANARIES.kind, self._reader.read(alert.labels).namespace):
            return answer
        return _as_outdated(answer)

    def _accept(
        self, alert: Alert | MalformedAlert, received_at: datetime.datetime, source: AlertSource
    ) -> AlertAnswer | PendingAlert:
        """Returns the answer, or the alert in the work queue of its canary."""
        try:
            if isinstance(alert, MalformedAlert):
                self._observer.alert_malformed(alert)
                return AlertAnswer(alert.fingerprint, Decision(Verdict.IGNORE, Reason.MALFORMED, alert.problem))
            return self._enqueue(alert, received_at, source)
        except Exception as error:  # noqa: BLE001 - reported and answered 503; the other alerts are still evaluated
            self._observer.alert_failed(alert.fingerprint, error)
            return _retry(alert, f"the alert could not be evaluated: {type(error).__name__}")

    def _enqueue(self, alert: Alert, received_at: datetime.datetime, source: AlertSource) -> AlertAnswer | PendingAlert:
        if self.watchdog.is_watchdog(alert):
            # Only a webhook shows that Alertmanager reaches Pullback. A resolved alert shows that Prometheus does not
            # reach Alertmanager.
            if source is AlertSource.ALERTMANAGER and alert.firing:
                self.watchdog.record()
            detail = (
                "the Watchdog alert fires" if alert.firing else "Alertmanager no longer receives the Watchdog alert"
            )
            return self._ignore(alert, source, Reason.WATCHDOG, detail)

        rule = find_rule(self._rules, alert.labels)
        if rule is None:
            return self._ignore(alert, source, Reason.NO_RULE_MATCHES, "no rule of policy.rules matches")
        if not self._cache.has_synced:
            return _retry(alert, f"starting: {self._cache.describe_problem()}")

        alert = self.alert_starts.correct(alert, received_at, is_listed=source is AlertSource.POLL)
        match = self._snapshots.correlate_alert(alert)
        if not alert.firing:
            self._report_end(alert)
        if match.ref is None:
            namespace = match.namespace or self._labels.find_namespace(alert.labels)
            if self._snapshots.has_updates(namespace):
                return _retry(alert, f"the known canaries are not up to date: {match.detail}")
            # Beside an unreadable route, the alert can still be about an active canary whose name it lacks.
            missed = dataclasses.replace(match, reason=Reason.UNMATCHED) if match.unread_route else match
            if rule.action is AlertAction.ROLLBACK and missed.reason in missed_alerts.REASONS and not alert.is_drill:
                self._report_missed(alert, missed, received_at)
            decision = evaluation.evaluate_without_canary(alert, rule, match.reason or Reason.UNMATCHED, match.detail)
            return self._answer(alert, source, decision)

        if refusal := self._check_given(alert, match.ref):
            return self._ignore(alert, source, Reason.POLICY_IGNORES, refusal)
        answer = asyncio.get_running_loop().create_future()
        evidence = match.as_evidence(is_current=source is AlertSource.POLL)
        return self._submit(
            PendingAlert(
                alert,
                rule,
                canary=match.ref,
                received_at=received_at,
                answer=answer,
                source=source,
                matched_by=match.detail,
                evidence=evidence,
            )
        )

    def _submit(self, pending: PendingAlert) -> AlertAnswer | PendingAlert:
        alert = pending.alert
        ref = pending.canary
        if pending.rule.external_label:
            self._report_other_cluster(alert, ref, pending.received_at)
        if pending.evidence.is_in_doubt and pending.rule.action is AlertAction.ROLLBACK:
            self._report_hold(alert, ref, pending.evidence, pending.received_at)
        try:
            self._queues.enqueue_alert(ref, pending)
        except errors.NotPersisted as error:
            return _retry(alert, str(error), ref)
        return pending

    def _check_given(self, alert: Alert, ref: CanaryRef) -> str:
        """Why the alert must leave the canary alone. Empty if it may act. A drill has a canary of its own."""
        canary = self._snapshots.find_canary(ref) if alert.is_unrouted and not alert.is_drill else None
        return "" if canary is None or self._is_given(canary) else alert_delivery.describe_not_given(canary)

    def report_left_out(self, alert: Alert, remedy: str, now: datetime.datetime) -> None:
        """Tells people of an alert that would stop a release if it reached Pullback. It has no other effect."""
        rule = find_rule(self._rules, alert.labels)
        if rule is None or rule.action is not AlertAction.ROLLBACK or alert.suppression:
            return
        anywhere = CorrelationResult(None, Reason.UNMATCHED, "", namespace=self._labels.find_namespace(alert.labels))
        if not self._snapshots.find_candidates(anywhere):
            return  # Alertmanager can have thousands of alerts, and most namespaces have no release
        match = self._snapshots.correlate_alert(alert)
        if match.ref is None:
            return
        snapshot = self._snapshots.observe(match.ref)
        decision = evaluation.evaluate_alert(
            snapshot, alert, rule=rule, labels=self._labels, evidence=match.as_evidence(is_current=True)
        )
        if decision.verdict is not Verdict.IGNORE:
            left_out = CorrelationResult(None, Reason.NAME_NOT_POLLED, remedy, candidates=(match.ref,))
            unrouted = dataclasses.replace(alert, is_unrouted=True)
            self._report_missed(unrouted, dataclasses.replace(left_out, namespace=match.ref.namespace), now)

    def _report_missed(self, alert: Alert, match: CorrelationResult, now: datetime.datetime) -> None:
        if alert.suppression and match.reason is Reason.UNMATCHED:
            return  # people silence an alert that concerns no canary, to hear no more of it
        candidates = self._snapshots.find_candidates(match)
        is_wanted = not all(self._check_given(alert, ref) for ref in candidates)
        if is_wanted and self._cache.is_kind_current(CANARIES.kind, match.namespace):
            self._observer.alert_missed(
                missed_alerts.build(
                    alert, reason=str(match.reason), detail=match.detail, candidates=candidates, now=now
                )
            )

    def _report_end(self, alert: Alert) -> None:
        """Reports the end of an alert that caused no rollback. That also reaches a canary that is not active anymore,
        whose incident lasts until the alert ends."""
        for missed in self._snapshots.list_unresolved(alert):
            self._observer.alert_missed(dataclasses.replace(missed, is_resolved=True))

    def _report_hold(self, alert: Alert, ref: CanaryRef, evidence: AlertEvidence, now: datetime.datetime) -> None:
        """Pages for an alert that only holds the canary. A late alert cannot be about one without requests."""
        snapshot = self._snapshots.observe(ref)
        doubt = own_pods.check_doubt(snapshot, alert, evidence)
        if doubt is not None and (evidence.other_owner or not snapshot.receives_no_traffic):
            held = CorrelationResult(None, doubt.reason, doubt.detail, candidates=(ref,), namespace=ref.namespace)
            self._report_missed(alert, held, now)

    def _report_other_cluster(self, alert: Alert, ref: CanaryRef, now: datetime.datetime) -> None:
        workload = self._snapshots.observe(ref).workload
        detail = other_clusters.describe_doubt(self._rules, alert, workload.labels if workload else {})
        doubt = CorrelationResult(None, Reason.POLICY_IGNORES, detail, candidates=(ref,), namespace=ref.namespace)
        if detail:
            self._report_missed(alert, doubt, now)

    def _ignore(self, alert: Alert, source: AlertSource, reason: Reason, detail: str) -> AlertAnswer:
        return self._answer(alert, source, Decision(Verdict.IGNORE, reason, detail))

    def _answer(self, alert: Alert, source: AlertSource, decision: Decision) -> AlertAnswer:
        self._observer.alert_evaluated(source, decision, None, alert)
        return AlertAnswer(alert.fingerprint, decision)


def _as_outdated(answer: AlertAnswer) -> AlertAnswer:
    detail = f"the known canaries are not up to date: {answer.decision.detail}"
    return dataclasses.replace(answer, decision=Decision(Verdict.IGNORE, Reason.STATE_UNKNOWN, detail), retry=True)


def _collect_answer(pending: PendingAlert) -> AlertAnswer:
    if not pending.answer.done():
        pending.answer.cancel()
        return _retry(pending.alert, "the decision was not stored in time", pending.canary)
    problem = pending.answer.exception()
    if problem is not None:
        return _retry(pending.alert, str(problem), pending.canary)
    return AlertAnswer(pending.alert.fingerprint, pending.answer.result(), pending.canary)


def _retry(alert: Alert | MalformedAlert, problem: str, ref: CanaryRef | None = None) -> AlertAnswer:
    decision = Decision(Verdict.IGNORE, Reason.STATE_UNKNOWN, problem)
    return AlertAnswer(alert.fingerprint, decision, ref, retry=True)
