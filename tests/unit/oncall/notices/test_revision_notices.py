"""The last update of a message that requests an approval."""

import pytest

from daemon.model.notice import DeliveryState, RollbackState, Severity
from daemon.model.revision import CanaryRevision, GateRecord, RevisionPhase
from daemon.oncall.notices.policy import revision_notices
from tests.support.builders import revision_samples, samples

KEY = "gate-confirm-promotion-1"
WAITING = GateRecord("confirm-promotion", False, "approval-missing", "none", samples.after(90), samples.after(0))
APPROVED = GateRecord("confirm-promotion", True, "approved", "revision rev2 approved by ada", samples.after(90))


def delivered(*keys: str, rejected: tuple[str, ...] = ()) -> DeliveryState:
    return DeliveryState("team", "pullback/x", delivered=keys, rejected=rejected)


def record(gate: GateRecord, phase: RevisionPhase = RevisionPhase.ANALYSING) -> CanaryRevision:
    return revision_samples.record(gates=(gate,), phase=phase)


@pytest.mark.parametrize(
    ("revision", "state", "days", "expected"),
    [
        (record(APPROVED), delivered(KEY), 0, True),
        (record(WAITING, RevisionPhase.FAILED), delivered(KEY), 0, True),
        (record(WAITING), delivered(KEY), 0, False),
        (record(APPROVED), delivered(), 0, False),
        (record(APPROVED), delivered(KEY, f"{KEY}-ended"), 0, False),
        (record(APPROVED), delivered(KEY, rejected=(f"{KEY}-ended",)), 0, False),
        (record(APPROVED), delivered(KEY, "promoted-1"), 0, False),
        (record(APPROVED), delivered(KEY), 2, False),
        (revision_samples.record(gates=()), delivered(KEY), 0, False),
    ],
)
def test_a_request_ends_with_an_open_gate_or_its_revision(
    revision: CanaryRevision, state: DeliveryState, days: int, expected: bool
) -> None:
    found = revision_notices.find_ended_request(revision, state, samples.after(100 + days * 86400))
    assert (found is not None) is expected


@pytest.mark.parametrize(
    ("revision", "gate", "title", "result"),
    [
        (record(APPROVED), APPROVED, "shop/podinfo was approved", "Revision rev2 approved by ada"),
        (record(WAITING, RevisionPhase.FAILED), WAITING, "shop/podinfo needs no approval any more", "ended without"),
    ],
)
def test_the_update_has_the_result_and_no_buttons(
    revision: CanaryRevision, gate: GateRecord, title: str, result: str
) -> None:
    notice = revision_notices.build_end_notice(revision, samples.canary(), gate, Severity.P3, samples.after(100))
    assert notice is not None
    assert (notice.summary.title, notice.summary.buttons, notice.summary.state) == (title, (), RollbackState.COMPLETED)
    assert result in notice.summary.description
    assert notice.summary.dedup_key.endswith(f"/{KEY}")
