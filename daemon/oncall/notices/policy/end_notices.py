"""Finds the notices that end the alarms which a channel has got. Pure."""

import dataclasses
import datetime
import zlib
from collections.abc import Iterator, Sequence

from daemon.model.account import Account
from daemon.model.notice import ChannelStyle, Notice, RollbackState
from daemon.model.revision import CanaryRevision, RevisionPhase, TimelineEntry, newest
from daemon.model.rollback import Rollback, RollbackPhase, Trigger
from daemon.oncall.accounts import ends, rollbacks
from daemon.oncall.accounts.rollback_state import find_analysis, find_state
from daemon.oncall.notices.policy import alarm_ends, alarms, due, notice_plan, revision_notices
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

_MAX_PAGE_AGE = datetime.timedelta(days=3)
"""A version that fails can stay over a weekend."""
_MAX_ALARM_AGE = datetime.timedelta(days=1)
"""Nobody waits for the end of an older alarm about an earlier revision."""


def find_ends_of_alarms(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Alarms that end with the same words share one message."""
    for record in facts.recent:
        delivery = facts.delivery(record)
        is_old = delivery.delivered_at is not None and facts.now - delivery.delivered_at > _MAX_ALARM_AGE
        if is_old and record is not newest(facts.recent):
            continue
        ended: dict[tuple[Account, float], list[str]] = {}
        for key in alarms.list_open(delivery):
            if (end := alarm_ends.find_end(key)) and (account := end.describe(_read_moment(facts, record))):
                ended.setdefault((account, end.patience), []).append(key)
        for (account, patience), keys in ended.items():
            yield DueNotice(record, _tell_end(facts, record, keys, account), patience)


def is_open(facts: ReleaseFacts, record: CanaryRevision, note: TimelineEntry) -> bool:
    """Whether the alarm about an entry of the timeline is due. Unlike other causes, the entry outlasts its trouble."""
    if facts.now - alarms.read_last_time(note) > due.MAX_AGE:
        return False
    has_ended = alarms.end_key(f"{note.key}-{record.attempt}") in facts.delivery(record).finished_keys
    end = alarm_ends.find_end(note.key)
    return not has_ended and (end is None or end.describe(_read_moment(facts, record)) is None)


def find_ends_of_pages(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """The record of a page after the promotion never changes again, so its revision keeps the delivery of its end."""
    replaced_revisions = set()
    for page in sorted(facts.rollbacks, key=lambda rollback: rollback.started_at, reverse=True):
        is_open = page.phase is RollbackPhase.FAILED and find_state(page) is RollbackState.ACTION_REQUIRED
        if not is_open or facts.now - page.started_at > _MAX_PAGE_AGE:
            continue
        record = find_analysis(page, facts.revisions)
        if record is None or not (told := page.notice(facts.delivery(record).channel)) or not told.delivered:
            continue
        key = f"page-{zlib.crc32(page.name.encode())}"
        replacement = alarm_ends.end_page_by_replacement(_read_moment(facts, record), page)
        if facts.style is not ChannelStyle.INCIDENT:
            if page.revision not in replaced_revisions:  # one message ends all pages about a version
                yield from _follow_page(facts, record, page=page, key=key, replacement=replacement)
            if replacement is not None:
                replaced_revisions.add(page.revision)
        elif replacement is not None:
            for number, incident in enumerate(notice_plan.list_incidents(page, told)):
                notice = due.close(facts, record, f"{key}-{number}", "users no longer get the version that has failed")
                summary = dataclasses.replace(notice.summary, dedup_key=incident)
                yield DueNotice(record, dataclasses.replace(notice, summary=summary), alarm_ends.WATCH_SECONDS)


def _follow_page(
    facts: ReleaseFacts, record: CanaryRevision, page: Rollback, key: str, replacement: Account | None
) -> Iterator[DueNotice]:
    """Its first alarm was the message of the ``page``. The detection stores no second page if the harm returns."""
    delivery = facts.delivery(record)
    is_served = page.revision == facts.canary.revision and record.phase is not RevisionPhase.REVERTED
    present = alarms.find_present_key(key, delivery)
    end = replacement or (ends.describe_recovery(page, record, facts.canary) if is_served else None)
    is_watched = is_served and record.phase is RevisionPhase.PROMOTED and page.trigger is Trigger.DETECTION
    if end is not None and (present == key or present in delivery.delivered):
        yield DueNotice(record, _tell_end(facts, record, [present], end), alarm_ends.WATCH_SECONDS)
    elif end is None and present != key and is_watched and not facts.canary.noted_alerts:
        account = rollbacks.describe(page, facts.canary, rollbacks.CanaryFacts(revisions=facts.revisions))
        yield DueNotice(record, due.page(facts, record, present, account))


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
    if any(map(alarms.is_last_time, keys)):
        why = f"{account.why} This alarm keeps returning, so only the status shows it until the next release."
        account = dataclasses.replace(account, why=why, is_warning=True)
    key, *others = map(alarms.end_key, keys)
    summary = dataclasses.replace(due.summarize(facts, record, key, account), state=RollbackState.COMPLETED)
    notice = revision_notices.build_warning(key, summary, facts.style, facts.now)
    return notice and dataclasses.replace(notice, included_keys=tuple(others))
