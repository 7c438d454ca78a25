"""Notices about gates that stay closed."""

from typing import Any

import pytest

from daemon.model.canary import Canary, CanaryPhase
from daemon.model.notice import ChannelStyle, Notice, NoticeAction, RollbackState, Severity
from daemon.model.revision import CanaryRevision, GateRecord, RevisionPhase
from daemon.oncall.notices.policy import revision_notices
from tests.support.builders import revision_samples, samples

INCREASE, PROMOTION, ROLLOUT = "confirm-traffic-increase", "confirm-promotion", "confirm-rollout"
PENDING: dict[str, Any] = {"phase": RevisionPhase.PENDING, "revision": "", "attempt": 0, "started_at": None}


def closed(hook: str, since: float | None = 100, reason: str = "paused") -> GateRecord:
    closed_since = None if since is None else samples.after(since)
    return GateRecord(hook, False, reason, "paused by ann", samples.after(90), closed_since)


def record(*gates: GateRecord, **changes: Any) -> CanaryRevision:
    return revision_samples.record(gates=gates, **changes)


CLOSED_GATES: dict[str, tuple[CanaryRevision, Canary | None, list[str]]] = {
    "an increase": (record(closed(INCREASE)), samples.canary(), [INCREASE]),
    "a soak time, or an open gate": (record(closed(INCREASE, None)), samples.canary(), []),
    "two gates, the longest time first": (record(closed(INCREASE, 200), closed(PROMOTION, 100)), samples.canary(),
        [PROMOTION, INCREASE]),
    "gates that count failures": (
        record(closed("rollout"), closed("pre-rollout")), samples.canary(), []),
    "a pending revision": (
        record(closed(ROLLOUT), **PENDING), samples.canary(CanaryPhase.WAITING), [ROLLOUT]),
    "a gate from before the analysis": (record(closed(ROLLOUT)), samples.canary(), []),
    "a promotion": (record(closed(PROMOTION)), samples.canary(CanaryPhase.WAITING_PROMOTION), [PROMOTION]),
    "phase Promoting": (record(closed(PROMOTION)), samples.canary(CanaryPhase.PROMOTING), []),
    "phase Failed": (record(closed(PROMOTION)), samples.canary(CanaryPhase.FAILED), []),
    "an ended revision": (record(closed(PROMOTION), phase=RevisionPhase.FAILED), samples.canary(), []),
    "another revision": (record(closed(INCREASE)), samples.canary(revision="rev3"), []),
    "a suspended canary": (record(closed(INCREASE)), samples.canary(suspended=True), []),
    "no canary": (record(closed(INCREASE)), None, []),
}  # fmt: skip


@pytest.mark.parametrize("case", CLOSED_GATES)
def test_closed_gates(case: str) -> None:
    revision, canary, hooks = CLOSED_GATES[case]
    assert [gate.hook for gate in revision_notices.closed_gates(revision, canary)] == hooks


def build_notice(style: ChannelStyle, gate: GateRecord, **changes: Any) -> Notice | None:
    return revision_notices.build_gate_notice(
        record(gate, **changes), samples.canary(), gate, style, Severity.P3, samples.after(100 + 5 * 3600)
    )


def test_each_gate_and_run_has_its_own_key() -> None:
    keys = {
        revision_notices.gate_notice_key(record(attempt=run), closed(hook))
        for run in (1, 2)
        for hook in (INCREASE, PROMOTION)
    }
    assert len(keys) == 4


def test_a_closed_gate_opens_no_incident() -> None:
    assert build_notice(ChannelStyle.INCIDENT, closed(PROMOTION)) is None


@pytest.mark.parametrize(
    ("style", "action"), [(ChannelStyle.CHAT, NoticeAction.POST), (ChannelStyle.EVENTS, NoticeAction.EVENT)]
)
def test_the_notice_names_gate_time_reason_and_commands(style: ChannelStyle, action: NoticeAction) -> None:
    notice = build_notice(style, closed(PROMOTION, reason="approval-missing"))
    assert notice is not None
    summary = notice.summary
    assert (notice.action, notice.key, notice.text) == (action, "gate-confirm-promotion-1", summary.title)
    assert summary.title == "shop/podinfo waits for an approval"
    assert "The promotion of the new version waits. Paused by ann." in summary.description
    assert ("Closed since", "2026-11-23 07:01:40Z") in [(fact.name, fact.value) for fact in summary.facts]
    assert summary.commands == (
        "pullback approve podinfo -n shop --reason reviewed",
        "pullback status podinfo -n shop",
        "pullback timeline podinfo -n shop",
    )
    assert (summary.state, summary.severity, summary.received_at) == (
        RollbackState.AT_ZERO,
        Severity.P3,
        samples.after(100),
    )


def test_only_a_notice_about_a_promotion_has_the_command_approve() -> None:
    notice = build_notice(ChannelStyle.CHAT, closed(INCREASE))
    assert notice is not None
    assert not [command for command in notice.summary.commands if "approve" in command]


def test_other_titles_name_the_gate_and_the_time() -> None:
    notice = build_notice(ChannelStyle.CHAT, closed(PROMOTION))
    assert notice is not None
    assert notice.summary.title == "shop/podinfo has waited at confirm-promotion for 5 h"


@pytest.mark.parametrize(
    ("gate", "buttons"),
    [
        (closed(PROMOTION, reason="approval-missing"), ["approve", "not-yet"]),
        (closed(PROMOTION, reason="approval-expired"), ["approve", "not-yet"]),
        (closed(PROMOTION), []),
        (closed(INCREASE, reason="approval-missing"), []),
    ],
)
def test_only_a_request_for_an_approval_has_buttons(gate: GateRecord, buttons: list[str]) -> None:
    notice = build_notice(ChannelStyle.CHAT, gate)
    assert notice is not None
    assert list(notice.summary.buttons) == buttons
    is_request = bool(buttons)
    time = revision_notices.gate_notice_time(gate, 60.0, requests_approvals=True, has_failed_first_check=False)
    assert time == samples.after(90 if is_request else 160)


def test_a_pending_revision_is_called_the_new_version() -> None:
    notice = build_notice(ChannelStyle.CHAT, closed(ROLLOUT), **PENDING)
    assert notice is not None
    assert "The release of the new version waits." in notice.summary.description


def test_each_revision_has_its_own_dedup_key() -> None:
    first, second = (build_notice(ChannelStyle.CHAT, closed(PROMOTION), uid=uid) for uid in ("v-1", "v-2"))
    assert first is not None
    assert second is not None
    assert first.summary.dedup_key != second.summary.dedup_key


def test_the_time_of_a_notice_follows_from_the_start() -> None:
    assert revision_notices.gate_notice_time(
        closed(PROMOTION, 100), 60.0, has_failed_first_check=False
    ) == samples.after(160)
    assert revision_notices.gate_notice_time(
        closed(PROMOTION, None), 60.0, has_failed_first_check=False
    ) == samples.after(150)
