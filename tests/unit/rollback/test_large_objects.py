"""Decisions need linear CPU time if an editor of a namespace makes two related lists long at the same time.

The tests in ``tests/fuzz/test_time.py`` do not find this: they run only parsers, and enlarge one value at a time.
"""

from collections.abc import Callable
from typing import Any, cast

import pytest

from daemon.follow_ups.gitops import policy
from daemon.model import annotations as model_annotations
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension
from daemon.model.notice import DeliveryState, Notice, NoticeAction
from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry, WeightRecord
from daemon.model.rollback_status import FollowUpKind
from daemon.oncall.notices.policy import notice_plan, revision_notices
from daemon.rollback.policy import evaluation, rollback_plan
from tests.support.builders import samples
from tests.support.builders.objects import pullback_annotations
from tests.support.builders.samples import after
from tests.support.messages.health import read_health
from tests.support.simulation import cpu_time


def names(size: int, prefix: str = "a") -> tuple[str, ...]:
    return tuple(f"{prefix}{number:06}" for number in range(size))


def revision(**status: Any) -> CanaryRevision:
    return CanaryRevision("shop", "podinfo-rev2", "u-1", "7", after(0), samples.REF, "abc", revision="rev2", **status)


def used_approval(size: int) -> None:
    people = ",".join(names(size))
    used = f"rev2 other,{people}  2026-01-01T00:00:00Z"
    fields = model_annotations.read(pullback_annotations(approved="rev2", approved_by=people, approved_used=used))
    assert fields["approval"] is not None
    assert len(fields["approval"].used_by) == size


def active_pauses(size: int) -> None:
    canary = samples.canary(alert_pauses=tuple(map(samples.pause, names(size))))
    assert not rollback_plan.plan_alert_pauses(samples.snapshot(canary=canary))


def resolved_pauses(size: int) -> None:
    canary = samples.canary(alert_pauses=tuple(map(samples.pause, names(size))))
    resolved = frozenset((name, after(60)) for name in names(size))
    assert len(evaluation.find_resolved_pauses(samples.snapshot(canary=canary, resolved_alerts=resolved))) == size


def pauses_and_timeline(size: int) -> None:
    canary = samples.canary(alert_pauses=tuple(map(samples.pause, names(size))))
    entries = (TimelineEntry(after(5), EntryKind.ALERT, f"{name} True PAUSE", "") for name in names(size))
    assert read_health(canary, None, 5, None, [revision(timeline=tuple(entries))]).since == after(5)


def weights_and_timeline(size: int) -> None:
    """The times of the weights alternate, so that every second stage spans the whole timeline."""
    weights = tuple(WeightRecord(5, after(number % 2 * 60)) for number in range(size))
    entries = tuple(TimelineEntry(after(5), EntryKind.CHECK, f"{name} Passed", name) for name in names(size))
    assert len(revision_notices.summarize_stages(revision(weights=weights, timeline=entries))) == size


def rejected_notices(size: int) -> None:
    state = DeliveryState("chat", "a", delivered=names(size), rejected=names(size, "b"))
    notice = Notice("began", NoticeAction.POST, cast("Any", None), after(0))
    assert len(notice_plan.mark_rejected(state, notice, "HTTP 400", after(0)).rejected) == size + 1


def ended_holders(size: int) -> None:
    owner = GitOpsOwner(FollowUpKind.KUSTOMIZATION, "shop", "podinfo")
    state = GitOpsState(owner, "7", False, "", "spec.suspend", "", True, Suspension("null", names(size)))
    assert policy.plan_resumption(state, names(size)) == policy.Resume("null")


SIZES: dict[Callable[[int], None], int] = {
    used_approval: 2000, active_pauses: 300, resolved_pauses: 1000, pauses_and_timeline: 3000,
    weights_and_timeline: 300, rejected_notices: 1000, ended_holders: 2000,
}  # fmt: skip


@pytest.mark.parametrize("decide", SIZES)
def test_cpu_time_grows_linearly(decide: Callable[[int], None]) -> None:
    assert cpu_time.is_linear(decide, SIZES[decide])
