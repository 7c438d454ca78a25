"""Finds out whether a page after a promotion still speaks against its version."""

import datetime
from collections.abc import Iterable, Sequence

from daemon.model.decision import Reason
from daemon.model.revision import CanaryRevision, EntryKind, RevisionPhase
from daemon.model.rollback import ConditionType, Rollback, RollbackPhase

INCIDENT = datetime.timedelta(days=1)
"""A release that begins later than this after a page is no answer to it. The team has lived with that version."""
_UNSUCCESSFUL = frozenset({RollbackPhase.ESCALATED, RollbackPhase.FAILED})


def has_reason(record: Rollback, *reasons: Reason) -> bool:
    """Whether the rollback has ended or escalated for one of these reasons. Conditions have reasons in CamelCase."""
    found = {
        condition.reason.replace("-", "").lower()
        for condition in record.conditions
        if condition.type in {ConditionType.COMPLETED, ConditionType.ESCALATED}
    }
    return any(reason.replace("-", "") in found for reason in reasons)


def is_page_after_promotion(record: Rollback) -> bool:
    """Whether the record is a page about a promoted version. A rollback that has met the promotion pages with the same
    words, so it is the one page about its version."""
    has_met_promotion = record.phase in _UNSUCCESSFUL and has_reason(record, Reason.PROMOTION_IN_PROGRESS)
    return (has_met_promotion or record.grounds.code == Reason.ALERT_AFTER_PROMOTION) and not record.dry_run


def find_end(page: Rollback, records: Iterable[CanaryRevision]) -> datetime.datetime | None:
    """When the alert or the finding of ``page`` has ended, if one of the ``records`` shows that."""
    times: list[datetime.datetime | None]
    if page.alert is not None:
        resolved = f"{page.alert.fingerprint} False "
        entries = (entry for record in records for entry in record.timeline if entry.kind is EntryKind.ALERT)
        times = [entry.latest_at for entry in entries if entry.key.startswith(resolved)]
    else:
        checks = (record.detection for record in records if record.revision == page.revision)
        times = [check.verdict.memory.recovered_at for check in checks if check is not None]
    return max((time for time in times if time is not None and time >= page.started_at), default=None)


def find_open(
    rollbacks: Iterable[Rollback], records: Sequence[CanaryRevision], now: datetime.datetime, replacing: str = ""
) -> Rollback | None:
    """The last page, until its cause has passed, or a revert or a later release has replaced its version.

    ``replacing`` names a revision that can count as promoted while the pods before it still fail.
    """
    page = max(filter(_counts, rollbacks), key=lambda record: record.started_at, default=None)
    if page is None or now - page.started_at > INCIDENT or find_end(page, records):
        return None
    successors = {record.revision for record in records if _has_followed(record, page)}
    is_reverted = any(record.phase is RevisionPhase.REVERTED for record in records if record.revision == page.revision)
    return None if successors - {replacing} or (is_reverted and not replacing) else page


def _has_followed(record: CanaryRevision, page: Rollback) -> bool:
    """Whether the record was promoted after the page, and is another release.

    The promotion that the page is about can end after it. A new setting can have the same revision.
    """
    promoted_at = record.last_promoted_at
    times = (promoted_at, record.started_at) if record.revision == page.revision else (promoted_at,)
    return all(time is not None and time > page.started_at for time in times)


def list_answered(rollbacks: Iterable[Rollback], records: Sequence[CanaryRevision]) -> list[Rollback]:
    """The recent pages whose cause lasted until the next release began. Their versions are no way back."""
    answered = []
    for page in filter(_counts, rollbacks):
        later = [record.started_at for record in records if record.started_at and record.started_at > page.started_at]
        if later and max(later) - page.started_at < INCIDENT:
            ended_at = find_end(page, records)
            if ended_at is None or ended_at > min(later):
                answered.append(page)
    return answered


def _counts(record: Rollback) -> bool:
    return is_page_after_promotion(record) and not (record.is_drill or record.released_by)
