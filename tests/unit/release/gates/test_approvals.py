"""Which approvals are valid for a promotion."""

import datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.canary import Approval
from daemon.model.decision import Reason
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import CanaryRevision
from daemon.release.gates.policy import approvals
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import approval, approved_at, record

NOW = samples.after(3000)
ONE, TWO = PromotionPolicy(approvals=1), PromotionPolicy(approvals=2)
COMMAND = ": pullback approve podinfo -n shop --reason ..."

CASES: dict[str, tuple[Approval | None, CanaryRevision | None, PromotionPolicy, Reason, str]] = {
    "no approval": (
        None, record(), ONE, Reason.APPROVAL_MISSING, f"revision rev2 is not approved{COMMAND}"),
    "without a person": (
        approval(by=()), record(), ONE, Reason.APPROVAL_MISSING,
        f"the approval names no person (pullback.dev/approved-by){COMMAND}"),
    "valid": (
        approval(), record(), ONE, Reason.APPROVED, "revision rev2 approved by ann"),
    "for another revision": (
        approval(revision="rev1"), record(), ONE, Reason.APPROVAL_OF_ANOTHER_REVISION,
        f"the approval is for revision rev1, not for rev2{COMMAND}"),
    "for another revision, and not enough people": (
        approval(revision="rev1"), record(), TWO, Reason.APPROVAL_OF_ANOTHER_REVISION,
        f"the approval is for revision rev1, not for rev2{COMMAND}"),
    "expires now": (
        approval(expires_at=NOW), record(), ONE, Reason.APPROVAL_EXPIRED,
        f"the approval expired at 2026-11-23 07:50:00Z{COMMAND}"),
    "expires immediately after now": (
        approval(expires_at=NOW + datetime.timedelta(microseconds=1)), record(), ONE, Reason.APPROVED,
        "revision rev2 approved by ann"),
    "without an expiry, not recorded yet": (
        approval(expires_at=None), record(), ONE, Reason.STATE_UNKNOWN, "the expiry of the approval is not known yet"),
    "without an expiry, another approval is recorded": (
        approval(expires_at=None, key="rev2 ben"), record(annotations=approved_at(2000)), ONE, Reason.STATE_UNKNOWN,
        "the expiry of the approval is not known yet"),
    "without an expiry, recorded recently": (
        approval(expires_at=None), record(annotations=approved_at(2990)), ONE, Reason.APPROVED,
        "revision rev2 approved by ann"),
    "without an expiry, recorded four hours ago": (
        approval(expires_at=None), record(annotations=approved_at(3000 - 4 * 3600)), ONE, Reason.APPROVAL_EXPIRED,
        f"the approval expired at 2026-11-23 07:50:00Z{COMMAND}"),
    "expires in a year, recorded four hours ago": (
        approval(expires_at=samples.after(365 * 86400)), record(annotations=approved_at(3000 - 4 * 3600)), ONE,
        Reason.APPROVAL_EXPIRED, f"the approval expired at 2026-11-23 07:50:00Z{COMMAND}"),
    "one of two": (
        approval(), record(), TWO, Reason.APPROVAL_MISSING, f"1 of 2 people have approved (ann){COMMAND}"),
    "two of two": (
        approval(by=("ann", "ben")), record(), TWO, Reason.APPROVED, "revision rev2 approved by ann, ben"),
    "used by this promotion, whose answer was lost": (
        approval(used_at=samples.after(0.4)), record(), ONE, Reason.APPROVED, "revision rev2 approved by ann"),
    "used by an earlier analysis": (
        approval(used_at=samples.after(-600)), record(), ONE, Reason.APPROVAL_USED,
        f"the approval was used for an earlier promotion{COMMAND}"),
    "used by an unknown analysis": (
        approval(used_at=samples.ANALYSIS_START), None, ONE, Reason.APPROVAL_USED,
        f"the approval was used for an earlier promotion{COMMAND}"),
    "no record to store its use": (
        approval(), None, ONE, Reason.STATE_UNKNOWN,
        "this revision has no record yet, so the use of the approval cannot be stored"),
    "the start of the analysis is unknown": (
        approval(), record(started_at=None), ONE, Reason.STATE_UNKNOWN,
        "this revision has no record yet, so the use of the approval cannot be stored"),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_an_approval_is_valid_or_the_answer_names_the_problem(case: str) -> None:
    said, revision_record, policy, reason, detail = CASES[case]
    decision = approvals.evaluate_approval(revision_samples.staged(approval=said), revision_record, policy, NOW, 5.0)
    assert (decision.reason, decision.detail) == (reason, detail)


def test_a_revision_without_a_name_cannot_be_approved() -> None:
    canary = revision_samples.staged(revision="", approval=approval(revision=""))
    decision = approvals.evaluate_approval(canary, record(), ONE, NOW, 5.0)
    assert decision.reason is Reason.APPROVAL_OF_ANOTHER_REVISION
    assert decision.detail == f"the approval is for revision (none), not for (unknown){COMMAND}"


times = st.integers(-50_000, 50_000).map(samples.after)


@given(
    said=st.builds(
        approval,
        revision=st.sampled_from(["rev2", "rev1", ""]),
        by=st.lists(st.sampled_from(["ann", "ben", "cyd"]), unique=True).map(tuple),
        expires_at=st.none() | times,
        used_at=st.none() | times | st.just(samples.ANALYSIS_START),
    ),
    revision_record=st.none() | st.builds(record, started_at=st.none() | st.just(samples.ANALYSIS_START),
    annotations=times.map(
        lambda at: approved_at((at - samples.ANALYSIS_START).total_seconds()))),
    people=st.integers(1, 3),
    now=times,
    revision=st.sampled_from(["rev2", ""]),
)  # fmt: skip
def test_a_valid_approval_meets_all_conditions(
    said: Approval, revision_record: CanaryRevision | None, people: int, now: datetime.datetime, revision: str
) -> None:
    policy = PromotionPolicy(approvals=people)
    decision = approvals.evaluate_approval(
        revision_samples.staged(revision=revision, approval=said), revision_record, policy, now, 5.0
    )
    if decision.reason is not Reason.APPROVED:
        return
    assert said.revision == revision == "rev2"
    assert len(set(said.by)) >= people
    assert revision_record is not None
    assert revision_record.started_at is not None
    assert said.used_at is None or abs(said.used_at - revision_record.started_at) <= datetime.timedelta(seconds=5)
    assert said.expires_at is None or now < said.expires_at
    assert revision_record.annotations.approval_at is not None
    assert now - revision_record.annotations.approval_at < datetime.timedelta(seconds=policy.expires)


@pytest.mark.parametrize(
    ("until", "seen_at", "counts_until"),
    [(None, 100, 160), (130, 100, 130), (900, 100, 160), (900, None, 900), (None, None, None)],
)
def test_the_expiry_is_the_earlier_of_both_limits(
    until: float | None, seen_at: float | None, counts_until: float | None
) -> None:
    said = approval(expires_at=None if until is None else samples.after(until))
    revision_record = None if seen_at is None else record(annotations=approved_at(seen_at))
    assert approvals.approval_expiry(said, revision_record, 60.0) == (
        None if counts_until is None else samples.after(counts_until)
    )
