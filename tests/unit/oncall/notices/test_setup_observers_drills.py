"""A drill affects only its own canary, opens no incident, and a dry run never prevents a real rollback."""

import asyncio
import contextlib
import dataclasses
import datetime
from typing import Any

import pytest

from daemon.app.cluster_view import build_empty_store
from daemon.app.dependencies import SystemClock
from daemon.kubernetes.flagger.canary import DRILL, read_canary
from daemon.kubernetes.records import rollback_client
from daemon.model.alert import Alert, AlertSource, DefaultMode, LabelNames, PolicyRule
from daemon.model.canary import CanaryPhase, CanaryRef
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict
from daemon.model.notice import ChannelStyle
from daemon.model.rollback import Rollback, RollbackPhase, StatusPatch, Timeline
from daemon.model.rollback_status import DrillOutcome, DrillResult
from daemon.model.snapshot_parts import AlertEvidence
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.policy import notice_plan, rollback_summary
from daemon.oncall.notices.setup_observers import DrillObserver, last_drills
from daemon.rollback.policy import evaluation, rollback_plan
from daemon.rollback.policy.rollback_records import build_record, next_record_name
from daemon.settings.endpoints import KubernetesSettings
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.builders import samples
from tests.support.simulation.network import in_virtual_time

REAL: Any = {"alertname": "PullbackDrill", "drill": "d1"}
DRY_RUN_DRILL: Any = REAL | {"drill_mode": "dry-run"}
DRILL_CANARY = samples.canary(is_drill=True)
DRY_RUN = samples.record(RollbackPhase.DRY_RUN, dry_run=True, is_drill=True)


def evaluate(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule = samples.ROLLBACK) -> tuple[str, str]:
    decision = evaluation.evaluate_alert(snapshot, alert, rule, LabelNames(), evidence=AlertEvidence())
    return decision.verdict.value, decision.reason.value


@pytest.mark.parametrize(("snapshot", "labels", "rule", "expected"), [
    (samples.snapshot(), DRY_RUN_DRILL, samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    (samples.snapshot(canary=DRILL_CANARY), REAL, samples.PAUSE, ("IGNORE", "policy-ignores")),
    (samples.snapshot(canary=DRILL_CANARY), REAL, samples.IGNORE, ("IGNORE", "policy-ignores")),
    (samples.snapshot(canary=samples.canary(CanaryPhase.PROMOTING)), DRY_RUN_DRILL, samples.ROLLBACK,
     ("IGNORE", "promotion-in-progress")),
    (samples.snapshot(canary=samples.canary(CanaryPhase.FAILED, status_weight=100)), DRY_RUN_DRILL, samples.ROLLBACK,
     ("IGNORE", "promotion-failed")),
    (samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600)), DRY_RUN_DRILL,
     samples.ROLLBACK, ("IGNORE", "no-active-canary")),
    (samples.snapshot(request=samples.request()), DRY_RUN_DRILL, samples.ROLLBACK, ("IGNORE", "already-rolling-back")),
    (samples.snapshot(canary=DRILL_CANARY, request=samples.request(is_drill=True)), REAL, samples.ROLLBACK,
     ("ROLL_BACK", "already-rolling-back")),
    (samples.snapshot(records=(DRY_RUN,)), DRY_RUN_DRILL, samples.ROLLBACK, ("IGNORE", "already-handled")),
])  # fmt: skip
def test_a_drill_is_evaluated_like_an_alert_but_never_escalates(
    snapshot: CanarySnapshot, labels: Any, rule: PolicyRule, expected: tuple[str, str]
) -> None:
    assert evaluate(snapshot, samples.alert(**labels), rule) == expected


def test_after_a_dry_run_drill_a_real_alert_about_a_promoted_revision_still_escalates() -> None:
    promoted = samples.snapshot(
        canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600), records=(DRY_RUN,)
    )
    assert evaluate(promoted, samples.alert(fingerprint="b1")) == ("ESCALATE", "alert-after-promotion")


@pytest.mark.parametrize(("suspend", "value", "is_drill"), [
    (True, "true", True), (False, "true", False), (True, "yes", False), (True, None, False),
])  # fmt: skip
def test_only_a_suspended_canary_can_belong_to_a_drill(suspend: bool, value: str | None, is_drill: bool) -> None:
    document = builders.canary("shop", annotations={} if value is None else {DRILL: value})
    document["spec"]["suspend"] = suspend
    assert read_canary(document).is_drill is is_drill


def test_an_alert_without_a_canary_name_never_means_the_canary_of_a_drill() -> None:
    store = build_empty_store(SystemClock(), LabelNames(), DefaultMode.SINGLE_ACTIVE, KubernetesSettings())
    drill = CanaryRef("shop", "pullback-drill")
    store.put_canary(dataclasses.replace(DRILL_CANARY, ref=drill, workload="pullback-drill", service="pullback-drill"))
    assert store.correlate({"namespace": "shop"}).ref is None
    store.put_canary(samples.canary())
    assert store.correlate({"namespace": "shop"}).ref == samples.REF
    assert store.correlate({"namespace": "shop", "canary": "pullback-drill"}).ref == drill


# -- records


def test_a_dry_run_and_a_real_rollback_never_share_a_record() -> None:
    dry_run, real = samples.record(dry_run=True), samples.record()
    assert next_record_name(samples.canary(), [dry_run]) == "podinfo-rev2-2"
    assert next_record_name(samples.canary(), [dry_run], dry_run=True) == "podinfo-rev2"
    assert next_record_name(samples.canary(), [real], dry_run=True) == "podinfo-rev2-2"
    snapshot = samples.snapshot(request=samples.request(dry_run=True), record=real, records=(real,))
    assert not rollback_plan.plan_rollback(snapshot, evaluation.evaluate_active(snapshot)).steps


def test_the_record_of_a_drill_contains_its_result() -> None:
    result = DrillResult(DrillOutcome.FAILED, samples.after(90), "no webhook came")
    new = build_record(samples.snapshot(canary=DRILL_CANARY), samples.request(is_drill=True))
    document = rollback_client.as_document(new)
    assert document["spec"]["drill"] is True
    document["metadata"] |= {"creationTimestamp": "2026-11-23T07:01:01Z"}
    document["status"] = rollback_client.as_status(StatusPatch(drill_result=result))
    read = rollback_client.read_rollback(document)
    assert (read.is_drill, read.drill_result) == (True, result)
    ordinary = build_record(samples.snapshot(), samples.request())
    assert "drill" not in rollback_client.as_document(ordinary)["spec"]


# -- notices


def plan_texts(record: Rollback, style: ChannelStyle, *, drills: bool = False) -> list[str]:
    def summarize() -> Any:
        return rollback_summary.build_summary(
            record, DRILL_CANARY, (), "", rollback_summary.SummaryOptions(), CanaryFacts()
        )

    channel = notice_plan.Channel(
        "c", style, closes_incidents=True, drills=drills, is_selected=True, manual_incidents=True
    )
    notices = notice_plan.plan_notices(record, channel, summarize, samples.after(62))
    return [one.text for one in notices] + [one.summary.title for one in notices]


@pytest.mark.parametrize("phase", [RollbackPhase.PENDING, RollbackPhase.ESCALATED, RollbackPhase.FAILED])
def test_a_drill_opens_no_incident_and_its_notices_begin_with_drill(phase: RollbackPhase) -> None:
    record = samples.record(phase, is_drill=True)
    assert plan_texts(record, ChannelStyle.INCIDENT, drills=True) == []
    assert plan_texts(record, ChannelStyle.CHAT) == []
    for texts in (plan_texts(record, ChannelStyle.EVENTS), plan_texts(record, ChannelStyle.CHAT, drills=True)):
        assert texts
        assert all(text.startswith("DRILL: ") for text in texts)
    assert all("DRILL" not in text for text in plan_texts(samples.record(phase), ChannelStyle.EVENTS))


def test_the_title_of_a_dry_run_drill_begins_with_dry_run() -> None:
    summary = rollback_summary.build_summary(DRY_RUN, None, (), "", rollback_summary.SummaryOptions(), CanaryFacts())
    assert summary.title == "DRY RUN: DRILL: shop/podinfo: the new version would be rolled back"


def drill_record(phase: RollbackPhase, outcome: DrillOutcome | None, at: float) -> Rollback:
    result = None if outcome is None else DrillResult(outcome, samples.after(at))
    timeline = Timeline(started_at=samples.after(61), completed_at=samples.after(at))
    return samples.record(phase, is_drill=True, drill_result=result, timeline=timeline)


def test_the_last_drills_come_from_the_records() -> None:
    records = [
        samples.record(RollbackPhase.FAILED),  # not a drill
        drill_record(RollbackPhase.COMPLETED, DrillOutcome.PASSED, 100),
        drill_record(RollbackPhase.COMPLETED, DrillOutcome.PASSED, 300),
        drill_record(RollbackPhase.PENDING, DrillOutcome.FAILED, 200),
        drill_record(RollbackPhase.COMPLETED, None, 900),  # interrupted, so its result is unknown
    ]
    assert last_drills(records) == {"passed": samples.after(300).timestamp(), "failed": samples.after(200).timestamp()}
    failed = drill_record(RollbackPhase.ESCALATED, None, 400)
    assert last_drills([failed]) == {"failed": samples.after(400).timestamp()}
    assert last_drills([]) == {}


# -- ignored alerts


class Reporter:
    """Fails for the first ``failures`` reports."""

    def __init__(self, failures: int) -> None:
        self.reported: list[str] = []
        self._failures = failures

    async def report_ignored(self, alert: Alert, decision: Decision, at: datetime.datetime) -> None:
        if self._failures:
            self._failures -= 1
            raise errors.Rejected("403")
        self.reported.append(f"{alert.labels['drill']} {decision.reason}")


class Clock:
    def now(self) -> datetime.datetime:
        return samples.after(1)


@in_virtual_time
async def test_only_firing_drill_alerts_without_effect_are_reported() -> None:
    reporter = Reporter(failures=1)
    observer = DrillObserver(reporter, Clock())
    unmatched, roll_back = Decision(Verdict.IGNORE, Reason.UNMATCHED), Decision(Verdict.ROLL_BACK, Reason.ALERT_FIRES)
    task = asyncio.create_task(observer.run())
    for alert, decision in (
        (samples.alert(**REAL), unmatched),  # this report fails
        (samples.alert(), unmatched),
        (samples.alert(**REAL, firing=False), unmatched),
        (samples.alert(**REAL), roll_back),
        (samples.alert(**REAL), Decision(Verdict.IGNORE, Reason.ALREADY_HANDLED)),
        (samples.alert(**REAL), unmatched),
    ):
        observer.alert_evaluated(AlertSource.ALERTMANAGER, decision, None, alert)
    for _ in range(200):  # more than the queue holds
        observer.alert_evaluated(AlertSource.ALERTMANAGER, unmatched, None, samples.alert(**(REAL | {"drill": "d2"})))
    await asyncio.sleep(0.01)
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await task
    assert reporter.reported[0] == "d1 unmatched"
    assert 0 < len(reporter.reported[1:]) < 32
    assert set(reporter.reported[1:]) == {"d2 unmatched"}
