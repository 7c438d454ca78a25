"""Which records are deleted, and which ones a filter selects."""

import dataclasses
import datetime
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.cluster.leader.policy import Retention, find_expired_revisions, find_expired_rollbacks
from daemon.model.canary import CanaryRef
from daemon.model.notice import DeliveryState
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import Rollback, RollbackFilter, RollbackPhase, Timeline, Trigger
from daemon.model.rollback_status import Cleanup, CleanupState, DeadlineOverride, FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import OriginalValue
from tests.support.builders import revision_samples, samples

DAY = 86400.0
RETENTION = Retention(datetime.timedelta(days=30), max_records=3)


def ended(name: str, at: float, phase: RollbackPhase = RollbackPhase.COMPLETED, **changes: object) -> Rollback:
    timeline = Timeline(started_at=samples.after(at - 10), completed_at=samples.after(at))
    plain = samples.record(phase, name=name, created_at=samples.after(at - 10), timeline=timeline)
    return dataclasses.replace(plain, **changes)  # type: ignore[arg-type]


def names(records: tuple[Rollback, ...] | list[Rollback]) -> list[str]:
    return [record.name for record in records]


def test_old_records_are_deleted_except_the_newest() -> None:
    records = [ended("a", 0), ended("b", DAY), ended("c", 2 * DAY)]
    assert names(find_expired_rollbacks(records, RETENTION, samples.after(100 * DAY))) == ["a", "b"]


def test_records_above_the_limit_are_deleted() -> None:
    records = [ended(name, index * 60) for index, name in enumerate("abcde")]
    assert names(find_expired_rollbacks(records, RETENTION, samples.after(600))) == ["a", "b"]


def test_the_limit_is_per_canary() -> None:
    other = CanaryRef("shop", "other")
    records = [ended(name, index * 60) for index, name in enumerate("abc")]
    records += [ended(name, index * 60, canary=other) for index, name in enumerate("xyz")]
    assert find_expired_rollbacks(records, RETENTION, samples.after(600)) == ()


@pytest.mark.parametrize(
    "changes",
    [
        {"phase": RollbackPhase.ESCALATED},
        {"phase": RollbackPhase.PENDING},
        {"notices": (DeliveryState("team", "k", pending=("decided",)),)},
        {"originals": (OriginalValue(samples.ROUTE, "http", 0, "", "backend", 0, {}, {}),)},
        {"follow_ups": (FollowUp(FollowUpKind.KUSTOMIZATION, "flux-system/apps", FollowUpState.SUSPENDED, "",
            samples.after(0),
                                 {"spec.suspend": "false"}),)},
        {"cleanup": Cleanup(CleanupState.DEADLINE_SHORTENED, "", samples.after(0),
            deadline_override=DeadlineOverride(600, samples.after(0)))},
    ],
)  # fmt: skip
def test_records_with_work_left_are_kept(changes: dict[str, object]) -> None:
    records = [ended("a", 0, **changes), ended("b", DAY)]  # type: ignore[arg-type]
    assert find_expired_rollbacks(records, RETENTION, samples.after(1000 * DAY)) == ()


def test_rejected_notices_keep_no_record() -> None:
    refused = DeliveryState("team", "k", rejected=("decided",), rejected_at=samples.after(1))
    records = [ended("a", 0, notices=(refused,)), ended("b", DAY)]
    assert names(find_expired_rollbacks(records, RETENTION, samples.after(1000 * DAY))) == ["a"]


@given(st.lists(st.tuples(st.integers(0, 200), st.sampled_from(RollbackPhase)), max_size=20), st.integers(1, 5))
def test_unfinished_and_newest_records_are_always_kept(
    records_data: list[tuple[int, RollbackPhase]], index: int
) -> None:
    records = [ended(f"r{place}", day * DAY, phase) for place, (day, phase) in enumerate(records_data)]
    expired = find_expired_rollbacks(records, Retention(datetime.timedelta(days=7), index), samples.after(300 * DAY))
    assert all(record.is_finished for record in expired)
    if records:
        newest = max(records, key=lambda one: (one.created_at, one.name))
        assert newest.name not in names(expired)


def test_a_filter_combines_its_conditions() -> None:
    first = ended("a", 100)
    second = ended("b", 200, phase=RollbackPhase.FAILED, trigger=Trigger.MANUAL)
    other = ended("c", 300, namespace="pay", canary=CanaryRef("pay", "till"))
    records = [first, second, other]
    assert names(RollbackFilter().select(records, lambda ref: ref)) == ["c", "b", "a"]
    assert names(RollbackFilter(limit=2).select(records, lambda ref: ref)) == ["c", "b"]
    assert names(RollbackFilter(namespace="shop").select(records, lambda ref: ref)) == ["b", "a"]
    assert names(RollbackFilter(canary="till").select(records, lambda ref: ref)) == ["c"]
    assert names(RollbackFilter(phase=RollbackPhase.FAILED).select(records, lambda ref: ref)) == ["b"]
    assert names(RollbackFilter(trigger=Trigger.MANUAL, namespace="pay").select(records, lambda ref: ref)) == []
    assert names(RollbackFilter(since=samples.after(190)).select(records, lambda ref: ref)) == ["c", "b"]


# -- records of revisions


def revision(name: str, at: float, phase: RevisionPhase = RevisionPhase.FAILED, **changes: Any) -> CanaryRevision:
    plain: dict[str, Any] = {
        "name": name,
        "created_at": samples.after(at - 60),
        "started_at": samples.after(at),
        "phase": phase,
    }
    return revision_samples.record(**(plain | changes))


def expired(records: list[CanaryRevision], now: float, retention: Retention = RETENTION) -> list[str]:
    return [one.name for one in find_expired_revisions(records, retention, samples.after(now))]


def test_old_revisions_are_deleted_except_the_newest() -> None:
    assert expired([revision("c", 2 * DAY), revision("a", 0), revision("b", DAY)], 100 * DAY) == ["a", "b"]


def test_revisions_above_the_limit_are_deleted() -> None:
    assert expired([revision(name, place * 60) for place, name in enumerate("abcde")], 600) == ["a", "b"]


def test_the_last_two_promoted_revisions_are_kept() -> None:
    records_data = [revision(name, place * DAY, RevisionPhase.PROMOTED) for place, name in enumerate("abc")]
    records_data += [revision(name, (3 + place) * DAY) for place, name in enumerate("xyz")]
    assert expired(records_data, 1000 * DAY) == ["a", "x", "y"]


@pytest.mark.parametrize("phase", [RevisionPhase.PENDING, RevisionPhase.ANALYSING])
def test_revisions_that_have_not_ended_are_kept(phase: RevisionPhase) -> None:
    assert expired([revision("a", 0, phase), revision("b", DAY)], 1000 * DAY) == []


def test_the_age_of_a_revision_is_that_of_its_last_run() -> None:
    repeated = revision("a", 95 * DAY, created_at=samples.after(0))
    assert expired([repeated, revision("b", 96 * DAY)], 100 * DAY) == []


def test_without_an_analysis_the_age_is_that_of_the_record() -> None:
    not_started = revision("a", 0, RevisionPhase.SUPERSEDED, started_at=None)
    assert expired([not_started, revision("b", DAY)], 100 * DAY) == ["a"]


def test_the_limit_of_revisions_is_per_canary() -> None:
    records_data = [revision(name, place * 60) for place, name in enumerate("abc")]
    records_data += [revision(name, place * 60, canary=CanaryRef("shop", "other")) for place, name in enumerate("xyz")]
    assert expired(records_data, 600) == []


@given(st.lists(st.tuples(st.integers(0, 200), st.sampled_from(RevisionPhase)), max_size=20), st.integers(1, 5))
def test_needed_revisions_are_always_kept(records_data: list[tuple[int, RevisionPhase]], index: int) -> None:
    records = [revision(f"r{place:02}", day * DAY, phase) for place, (day, phase) in enumerate(records_data)]
    deleted = set(expired(records, 300 * DAY, Retention(datetime.timedelta(days=7), index)))
    newest_first = sorted(records, key=lambda one: (one.started_at or one.created_at, one.name), reverse=True)
    promoted = [one for one in newest_first if one.phase is RevisionPhase.PROMOTED]
    needed = {one.name for one in (*newest_first[:1], *promoted[:2])}
    assert not deleted & (needed | {one.name for one in records if not one.is_ended})
    assert deleted >= {one.name for one in newest_first[index:] if one.is_ended} - needed


def test_a_revision_stays_until_its_closed_rules_are_restored():
    assert expired([revision("a", 0, closed_rules=("a rule",)), revision("b", DAY)], 100 * DAY) == []
