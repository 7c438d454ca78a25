"""The summary of a rollback in notices."""

import dataclasses
import datetime
from typing import Any

import pytest

from daemon.model.notice import Fact, NoticeSummary, RollbackState, Severity
from daemon.model.rollback import AlertRecord, ConditionType, Rollback, RollbackPhase, Timeline
from daemon.model.rollback_status import EvidenceRecord
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.policy import rollback_summary
from tests.support.builders import samples
from tests.support.builders.conditions import with_condition


def summarize(record: Rollback, *commands: str) -> NoticeSummary:
    options = rollback_summary.SummaryOptions(dashboard="https://g/d/$namespace/$canary")
    return rollback_summary.build_summary(
        record, samples.canary(), commands, "pullback revert podinfo -n shop", options, CanaryFacts()
    )


@pytest.mark.parametrize(("reason", "offers_revert"), [("PromotionFailed", True), ("StableNotReady", False)])
def test_no_revert_is_offered_while_stable_has_no_pods(reason: str, offers_revert: bool) -> None:
    summary = summarize(with_condition(samples.record(), ConditionType.ESCALATED, 62, reason))
    assert ("pullback revert podinfo -n shop" in summary.commands) is offers_revert
    assert ("revert" in summary.buttons) is offers_revert


@pytest.mark.parametrize("skips", [False, True])
def test_the_notice_warns_that_skip_analysis_promotes_the_revision(skips: bool) -> None:
    canary, options = samples.canary(skips_analysis=skips), rollback_summary.SummaryOptions()
    summary = rollback_summary.build_summary(
        samples.record(RollbackPhase.PROVED), canary, (), "", options, CanaryFacts()
    )
    assert ("skipAnalysis" in summary.description) is skips


@pytest.mark.parametrize(
    ("conditions", "state", "title"),
    [
        ([], RollbackState.IN_PROGRESS, "is being rolled back"),
        ([ConditionType.ZEROED], RollbackState.AT_ZERO, "is rolled back to 0%"),
        (
            [ConditionType.ZEROED, ConditionType.PROVED],
            RollbackState.AT_ZERO,
            "is rolled back to 0%, and users get stable",
        ),
        ([ConditionType.ESCALATED], RollbackState.ACTION_REQUIRED, "may still get requests after its rollback"),
        ([ConditionType.ZEROED, ConditionType.COMPLETED], RollbackState.COMPLETED, "was rolled back"),
    ],
)
def test_state_and_title(conditions: list[ConditionType], state: RollbackState, title: str) -> None:
    record = samples.record()
    for number, condition in enumerate(conditions):
        record = with_condition(record, condition, 62 + number)
    assert (summarize(record).state, summarize(record).title) == (state, f"shop/podinfo: the new version {title}")


def test_buttons_follow_the_state() -> None:
    active = with_condition(samples.record(), ConditionType.ZEROED, 61)
    stored = dataclasses.replace(active, evidence=EvidenceRecord("podinfo-evidence", samples.after(62), 2, ()))
    assert [summarize(one).buttons for one in (active, stored)] == [("release",), ("release", "show-evidence")]
    for changes in ({"released_by": "ada"}, {"dry_run": True}, {"phase": RollbackPhase.COMPLETED}):
        assert summarize(dataclasses.replace(stored, **changes)).buttons == ("show-evidence",)


def test_a_summary_has_facts_and_links() -> None:
    alert = AlertRecord(
        "a790beef2dcf050a", samples.after(60), {"alertname": "HighErrorRate"},
        {"summary": "5xx above 5%", "value": "0.21", "threshold": "0.05", "runbook_url": "https://r/1",
         "dashboard": "javascript:alert(1)"},
        generator_url="https://prometheus/graph",
        external_url="not a url",
    )  # fmt: skip
    record = with_condition(
        with_condition(samples.record(alert=alert), ConditionType.ZEROED, 61.006), ConditionType.PROVED, 66
    )
    record = dataclasses.replace(record, proof=("routes read back at 0 for 5.0 s",), severity=Severity.P2)
    summary = summarize(record)
    shown = {fact.name: fact.value for fact in summary.facts}
    assert shown["Value"] == "0.21"
    assert shown["Threshold"] == "0.05"
    assert shown["Received → 0%"] == "0.006 s"
    assert shown["Received → proved"] == "5.000 s"
    assert shown["Proof"] == "routes read back at 0 for 5.0 s"
    assert "5xx above 5%." in summary.description
    assert summary.severity is Severity.P2
    assert {link.name: link.url for link in summary.links} == {
        "Runbook": "https://r/1",
        "Alert": "https://prometheus/graph",
    }


def test_the_configured_dashboard_is_the_default() -> None:
    assert {link.name: link.url for link in summarize(samples.record()).links} == {
        "Dashboard": "https://g/d/shop/podinfo"
    }


@pytest.mark.parametrize(
    "url",
    ["", "ftp://x/y", "javascript:alert(1)", "http://", "https://x/ y", "https://x/|y", "https://x/>", "http://[::1",
     "https://" + "x" * 2000],
)  # fmt: skip
def test_invalid_urls_are_not_linked(url: str) -> None:
    assert not rollback_summary.is_link(url)


def test_the_location_of_the_evidence_is_known_from_the_start() -> None:
    """An incident opens at the decision, and gets no update."""
    summary = summarize(samples.record())
    assert Fact("Evidence", "will be stored in ConfigMap podinfo-rev2-evidence") in summary.facts
    command = "kubectl get configmap podinfo-rev2-evidence -n shop -o jsonpath='{.data.summary\\.txt}'"
    assert summary.commands[-1] == command
    stored = summarize(
        samples.record(evidence=EvidenceRecord("podinfo-rev2-evidence", samples.after(65), 2, ("its events",)))
    )
    assert Fact("Evidence", "ConfigMap podinfo-rev2-evidence, 2 pods (missing: its events)") in stored.facts
    assert stored.commands[-1] == command


@pytest.mark.parametrize(
    "changes",
    [
        {"evidence": EvidenceRecord("", samples.after(65), 0, ("could not be stored",))},
        {"phase": RollbackPhase.COMPLETED},
        {"phase": RollbackPhase.FAILED},
        {"phase": RollbackPhase.DRY_RUN, "dry_run": True},
        {"dry_run": True},
    ],
)
def test_missing_evidence_is_not_announced(changes: dict[str, Any]) -> None:
    summary = summarize(dataclasses.replace(samples.record(), **changes))
    assert not any("configmap" in command for command in summary.commands)
    assert not any("ConfigMap" in fact.value for fact in summary.facts)


def test_an_escalation_lists_manual_commands() -> None:
    escalated = with_condition(samples.record(), ConditionType.ESCALATED, 181, reason="DeadlineExceeded")
    assert summarize(escalated, "kubectl patch it").commands[0] == "kubectl patch it"


@pytest.mark.parametrize("reason", ["PromotionInProgress", "PromotionFailed"])
def test_after_a_promotion_the_first_command_is_revert(reason: str) -> None:
    escalated = with_condition(samples.record(), ConditionType.ESCALATED, 181, reason=reason)
    assert summarize(escalated, "kubectl patch it").commands[0] == "pullback revert podinfo -n shop"


@pytest.mark.parametrize("reason", ["PromotionInProgress", "PromotionFailed", "StableNotReady", "AlertAfterPromotion"])
def test_no_command_moves_traffic_if_the_decision_forbids_it(reason: str) -> None:
    escalated = with_condition(samples.record(), ConditionType.ESCALATED, 181, reason=reason)
    summary = rollback_summary.build_summary(
        escalated, samples.canary(), ("kubectl patch it",), "", rollback_summary.SummaryOptions(), CanaryFacts()
    )
    assert summary.commands[0] == "kubectl describe rollback podinfo-rev2 -n shop"
    assert not any("patch" in command or "pullback plan" in command for command in summary.commands)


def test_without_stable_pods_no_command_replaces_the_canary() -> None:
    escalated = with_condition(samples.record(), ConditionType.ESCALATED, 181, reason="StableNotReady")
    assert not any("undo" in command for command in summarize(escalated).commands)


def test_long_patches_are_available_with_pullback_plan() -> None:
    escalated = with_condition(samples.record(), ConditionType.ESCALATED, 181, reason="DeadlineExceeded")
    assert summarize(escalated, "kubectl patch it").commands[:2] == (
        "kubectl patch it",
        "pullback plan podinfo -n shop",
    )
    assert not any("pullback plan" in command for command in summarize(escalated).commands)


def test_a_promoted_revision_needs_a_person() -> None:
    failed = dataclasses.replace(with_condition(samples.record(), ConditionType.COMPLETED, 90, "RevisionPromoted"),
                                 phase=RollbackPhase.FAILED)  # fmt: skip
    assert summarize(failed).state is RollbackState.ACTION_REQUIRED
    other = dataclasses.replace(with_condition(samples.record(), ConditionType.COMPLETED, 90, "NewRevisionBegan"),
                                phase=RollbackPhase.FAILED)  # fmt: skip
    assert summarize(other).state is RollbackState.COMPLETED


def test_a_record_without_a_severity_gets_the_configured_one() -> None:
    record = samples.record(alert=None, timeline=Timeline())
    summary = rollback_summary.build_summary(
        record, None, (), "", rollback_summary.SummaryOptions(severity=Severity.P3), CanaryFacts()
    )
    assert summary.severity is Severity.P3
    assert summary.canary_uid == ""
    assert summary.received_at == record.created_at
    assert summary.received_at.tzinfo is datetime.UTC
