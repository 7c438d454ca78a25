"""Finds the notices about a canary that Pullback cannot read (invariant 26). Pure.

The chat hears of each release once. The page follows after five minutes. One cause, such as a network policy, often
holds many releases. So the release that has waited longest pages for all that have lost sight in its five minutes, and
its incident stays open until the last of these holds ends.
"""

import math
from collections.abc import Iterator, Sequence

from daemon.cluster.policy.revisions import find_current
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import NoticeAction, RollbackState
from daemon.model.release_memory import LOST_SIGHT_PAGE_TIME
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict
from daemon.oncall.accounts import sight
from daemon.oncall.notices.policy import due as _due
from daemon.oncall.notices.policy import incidents
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

_PAGE = "unread-"
"""The start of the key of a page. The second in which its release has lost sight follows."""
_REPLACEMENT_SECONDS = 20.0
"""How long a weaker source must be in use before the chat hears of it: longer than the pause after one timed-out
read."""
_RETURN_SECONDS = 90.0
"""How long a weaker source must be in use before the chat hears of it, if sight was lost before.

The gateway returns first, because a pod that keeps timing out is asked only once a minute.
"""


def find_messages(facts: ReleaseFacts) -> Iterator[DueNotice]:
    for record, verdict in _find_running(facts.canary, facts.revisions):
        if facts.canary.is_held_for_sight and verdict.memory.sight.is_lasting:
            account = sight.describe_loss(verdict, facts.canary)
            yield DueNotice(record, _due.warn(facts, record, "lost-sight", account, state=RollbackState.IN_PROGRESS))
        elif weaker := sight.describe_replacement(verdict.memory.sight, facts.canary.ref):
            notice = _due.warn(facts, record, "weaker-source", weaker, state=RollbackState.IN_PROGRESS)
            was_lost = f"lost-sight-{record.attempt}" in facts.delivery(record).delivered
            yield DueNotice(record, notice, _RETURN_SECONDS if was_lost else _REPLACEMENT_SECONDS)


def find_pages(facts: ReleaseFacts) -> Iterator[DueNotice]:
    for due in _open_and_close(facts):
        notice = due.notice
        is_needed = (
            notice is not None
            and notice.action is NoticeAction.CLOSE
            and any(_covers(notice.key, second) for second in _list_held(facts).values())
        )
        yield due._replace(patience=math.inf) if is_needed else due


def _find_new_page(facts: ReleaseFacts) -> Iterator[DueNotice]:
    canary = facts.canary
    if not canary.is_held_for_sight:
        return
    for record, verdict in _find_running(canary, facts.revisions):
        if verdict.memory.sight.is_overdue and (untold := _list_untold(facts)):
            (second, first), *others = untold
            if first == canary.ref:
                account = sight.describe_loss(verdict, canary, [ref for _, ref in others])
                yield DueNotice(record, _due.page(facts, record, f"{_PAGE}{second}", account))


_open_and_close = incidents.manage(_PAGE, _find_new_page, "no release waits for Pullback to read it any more")


def _find_running(canary: Canary, records: Sequence[CanaryRevision]) -> Iterator[tuple[CanaryRevision, CanaryVerdict]]:
    """Yields the record and the verdict of the release under analysis. There is at most one."""
    record = find_current(records, canary) if canary.is_under_analysis else None
    if record is not None and record.detection is not None and not record.is_ended:
        yield record, record.detection.verdict


def _list_held(facts: ReleaseFacts) -> dict[CanaryRef, int]:
    """The second in which each held release of this channel has lost sight."""
    return {
        canary.ref: int(since.timestamp())
        for canary in (facts.canary, *facts.canaries())
        if canary.is_held_for_sight
        for _, verdict in _find_running(canary, facts.revisions_of(canary.ref))
        if (since := verdict.memory.sight.lost_since)
    }


def _list_untold(facts: ReleaseFacts) -> list[tuple[int, CanaryRef]]:
    """The held releases that no page covers, the oldest first."""
    records = (*facts.revisions_of(canary.ref) for canary in facts.canaries())
    pages = [key for record in records for key in facts.delivery(record).delivered if key.startswith(_PAGE)]
    held = _list_held(facts).items()
    return sorted((second, ref) for ref, second in held if not any(_covers(page, second) for page in pages))


def _covers(key: str, second: int) -> bool:
    began, _, _ = key.removeprefix(_PAGE).partition("-")
    return 0 <= second - int(began) < LOST_SIGHT_PAGE_TIME.total_seconds()
