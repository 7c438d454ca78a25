"""Finds the notices that end the alarms which a channel has got. Pure.

- Only an alarm that the channel has got has an end.
- Alarms about one revision that end with the same words share one message.
- A page after the promotion ends when users no longer get its version. In a chat, it also ends with a recovery.
- In a chat, the detection's page is sent again if the harm returns after such an end.
- A page gets no end after three days, and an alarm about an earlier revision none after one day.
"""

import dataclasses
import datetime
import zlib
from collections.abc import Iterable, Iterator, Sequence

from daemon.model.account import Account
from daemon.model.notice import ChannelStyle, Notice, RollbackState
from daemon.model.revision import CanaryRevision, RevisionPhase, TimelineEntry, newest
from daemon.model.rollback import Rollback, RollbackPhase, Trigger
from daemon.oncall.accounts import ends, rollbacks
from daemon.oncall.accounts.rollback_state import find_analysis, find_state
from daemon.oncall.notices.policy import alarm_ends, alarms, due, notice_plan, revision_notices
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

_MAX_PAGE_AGE = datetime.timedelta(days=3)
"""How long a page after the promotion can still get an end. A version that fails can stay over a weekend."""
_MAX_ALARM_AGE = datetime.timedelta(days=1)
"""How long an alarm about an earlier revision can still get an end. Nobody waits for the end of an older one."""


def find_ends_of_alarms(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Yields the notices that end the open alarms of the recent revisions."""
    for record in facts.recent:
        delivery = facts.delivery(record)
        is_old = delivery.delivered_at is not None and facts.now - delivery.delivered_at > _MAX_ALARM_AGE
        if is_old and record is not newest(facts.recent):
            continue

        ended = _group_by_end(facts, record, alarms.list_open(delivery))
        for (account, patience), keys in ended.items():
            yield DueNotice(record, _tell_end(facts, record, keys, account), patience)


def _group_by_end(
    facts: ReleaseFacts, record: CanaryRevision, keys: Sequence[str]
) -> dict[tuple[Account, float], list[str]]:
    """Returns the ``keys`` of the alarms that have ended, by the account and the patience of their end."""
    ended: dict[tuple[Account, float], list[str]] = {}
    for key in keys:
        end = alarm_ends.find_end(key)
        if end is None:
            continue
        if account := end.describe(_read_moment(facts, record)):
            ended.setdefault((account, end.patience), []).append(key)
    return ended


def is_open(facts: ReleaseFacts, record: CanaryRevision, note: TimelineEntry) -> bool:
    """Whether the alarm about an entry of the timeline is due. Unlike other causes, the entry outlasts its trouble."""
    if facts.now - alarms.read_last_time(note) > due.MAX_AGE:
        return False
    has_ended = alarms.end_key(f"{note.key}-{record.attempt}") in facts.delivery(record).finished_keys
    end = alarm_ends.find_end(note.key)
    return not has_ended and (end is None or end.describe(_read_moment(facts, record)) is None)


def find_ends_of_pages(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Yields the notices that end the pages after a promotion, or that repeat one whose harm has returned.

    The record of such a page never changes again, so the record of its revision keeps the delivery of these notices.
    """
    replaced_revisions = set()
    for page in sorted(facts.rollbacks, key=lambda rollback: rollback.started_at, reverse=True):
        record = find_analysis(page, facts.revisions) if _can_get_end(page, facts.now) else None
        if record is None:
            continue
        page_delivery = page.notice(facts.delivery(record).channel)
        if page_delivery is None or not page_delivery.delivered:
            continue

        key = f"page-{zlib.crc32(page.name.encode())}"
        replacement = alarm_ends.end_page_by_replacement(_read_moment(facts, record), page)
        if facts.style is ChannelStyle.INCIDENT:
            if replacement is not None:
                yield from _close_incidents(facts, record, key, notice_plan.list_incidents(page, page_delivery))
        elif page.revision not in replaced_revisions:  # one message ends all pages about a version
            yield from _follow_page(facts, record, page=page, key=key, replacement=replacement)
            if replacement is not None:
                replaced_revisions.add(page.revision)


def _can_get_end(page: Rollback, now: datetime.datetime) -> bool:
    """Whether the record is a recent page that still asks a person to act."""
    needs_action = page.phase is RollbackPhase.FAILED and find_state(page) is RollbackState.ACTION_REQUIRED
    return needs_action and now - page.started_at <= _MAX_PAGE_AGE


def _close_incidents(
    facts: ReleaseFacts, record: CanaryRevision, key: str, incidents: Iterable[str]
) -> Iterator[DueNotice]:
    """Yields a notice for each incident of a page whose version is replaced. ``incidents`` are their dedup keys."""
    for number, incident in enumerate(incidents):
        notice = due.close(facts, record, f"{key}-{number}", "users no longer get the version that has failed")
        summary = dataclasses.replace(notice.summary, dedup_key=incident)
        yield DueNotice(record, dataclasses.replace(notice, summary=summary), alarm_ends.WATCH_SECONDS)


def _follow_page(
    facts: ReleaseFacts, record: CanaryRevision, page: Rollback, key: str, replacement: Account | None
) -> Iterator[DueNotice]:
    """Yields the next message about a ``page`` in a chat: its end, or a new alarm if the harm has returned.

    The first alarm was the message of the ``page`` itself. The detection stores no second page if the harm returns, so
    the later alarms have the keys ``KEY-again-1``, ``KEY-again-2`` and so on.

    ``replacement`` is the account of the end if another version has replaced that of the page.
    """
    delivery = facts.delivery(record)
    present_key = alarms.find_present_key(key, delivery)
    is_first_alarm = present_key == key
    is_served = page.revision == facts.canary.revision and record.phase is not RevisionPhase.REVERTED

    end = replacement
    if end is None and is_served:
        end = ends.describe_recovery(page, record, facts.canary)
    if end is not None:
        if is_first_alarm or present_key in delivery.delivered:
            yield DueNotice(record, _tell_end(facts, record, [present_key], end), alarm_ends.WATCH_SECONDS)
        return

    is_watched = is_served and record.phase is RevisionPhase.PROMOTED and page.trigger is Trigger.DETECTION
    if not is_first_alarm and is_watched and not facts.canary.noted_alerts:
        account = rollbacks.describe(page, facts.canary, rollbacks.CanaryFacts(revisions=facts.revisions))
        yield DueNotice(record, due.page(facts, record, present_key, account))


def _read_moment(facts: ReleaseFacts, record: CanaryRevision) -> alarm_ends.Moment:
    return alarm_ends.Moment(
        facts.now,
        facts.canary,
        record=record,
        revisions=facts.revisions,
        rollbacks=facts.rollbacks,
        destinations=facts.destinations,
        limit=facts.limit,
    )


def _tell_end(facts: ReleaseFacts, record: CanaryRevision, keys: Sequence[str], account: Account) -> Notice | None:
    """Builds the one notice that ends the alarms with these ``keys``. Returns None for an incident service."""
    if any(map(alarms.is_last_time, keys)):
        why = f"{account.why} This alarm keeps returning, so only the status shows it until the next release."
        account = dataclasses.replace(account, why=why, is_warning=True)

    key, *others = map(alarms.end_key, keys)
    summary = dataclasses.replace(due.summarize(facts, record, key, account), state=RollbackState.COMPLETED)
    notice = revision_notices.build_warning(key, summary, facts.style, facts.now)
    return notice and dataclasses.replace(notice, included_keys=tuple(others))
