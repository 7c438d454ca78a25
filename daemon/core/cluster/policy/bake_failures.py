"""Finds out whether a page after a promotion still speaks against its version."""

import datetime
from collections.abc import Iterable, Sequence

from daemon.model.decision import Reason
from daemon.model.revision import CanaryRevision, EntryKind
from daemon.model.rollback import Rollback

INCIDENT = datetime.timedelta(days=1)
"""A release that begins later than this after a page is no answer to it. The team has lived with that version."""


def find_end(page: Rollback, records: Iterable[CanaryRevision]) -> datetime.datetime | None:
    """When the alert or the finding of ``page`` has ended, if one of the ``records`` shows that."""
    times: list[datetime.datetime | None]
    if page.alert is not None:
        resolved = f"{page.alert.fingerprint} False "
        entries = (entry for record in records for entry in record.timeline if entry.kind is EntryKind.ALERT)
        times = [entry.last_at or entry.at for entry in entries if entry.key.startswith(resolved)]
    else:
        checks = (record.detection for record in records if record.revision == page.revision)
        times = [check.verdict.memory.recovered_at for check in checks if check is not None]
    return max((time for time in times if time is not None and time >= page.started_at), default=None)


def list_answered(rollbacks: Iterable[Rollback], records: Sequence[CanaryRevision]) -> list[Rollback]:
    """The recent pages whose cause lasted until the next release began. Their versions are no way back."""
    answered = []
    for page in rollbacks:
        is_real = not (page.dry_run or page.is_drill or page.released_by)
        if not is_real or not page.reason.startswith(Reason.ALERT_AFTER_PROMOTION):
            continue
        later = [record.started_at for record in records if record.started_at and record.started_at > page.started_at]
        if later and max(later) - page.started_at < INCIDENT:
            ended_at = find_end(page, records)
            if ended_at is None or ended_at > min(later):
                answered.append(page)
    return answered
