"""Alerts that would roll a canary back, but match none or several. The record of each candidate keeps them."""

import dataclasses
import datetime
import hashlib
from collections.abc import Iterable

from daemon.model.alert import Alert
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.revision import CanaryRevision, MissedAlert
from daemon.parsing.text import truncate_line

REASONS = frozenset({Reason.UNMATCHED, Reason.AMBIGUOUS})
MAX_CANDIDATES = 20
"""Each candidate needs a write."""
MAX_ALERTS = 10
"""In one record."""


def build(
    alert: Alert, reason: str, detail: str, candidates: tuple[CanaryRef, ...], now: datetime.datetime
) -> MissedAlert:
    name = truncate_line(alert.name or alert.fingerprint, 100)
    detail, is_urgent = truncate_line(detail, 400), reason in REASONS and not alert.suppression
    return MissedAlert(*alert.key, name, reason, detail, candidates, now, not alert.firing, is_urgent)


def merge(known: Iterable[MissedAlert], reported: Iterable[MissedAlert]) -> tuple[MissedAlert, ...]:
    """A repetition changes nothing, so it needs no write.

    Ambiguous alerts have priority, because their entry prevents a later match with the last remaining candidate.
    """
    found = {one.fingerprint: one for one in known}
    for one in reported:
        earlier = found.get(one.fingerprint)
        if earlier is None or earlier.starts_at < one.starts_at:
            found[one.fingerprint] = one
        elif earlier.key == one.key and one.is_resolved:
            found[one.fingerprint] = dataclasses.replace(earlier, is_resolved=True)
    ordered = sorted(found.values(), key=lambda one: (one.is_resolved, one.reason != Reason.AMBIGUOUS, one.at))
    return tuple(ordered[:MAX_ALERTS])


def find_open(record: CanaryRevision, canary: Canary) -> tuple[MissedAlert, ...]:
    """The alerts of the current analysis that are not resolved."""
    if not canary.is_under_analysis or record.revision != canary.revision or record.is_ended:
        return ()
    return tuple(one for one in record.missed_alerts if not one.is_resolved and one.at >= (record.started_at or one.at))


def notice_key(record: CanaryRevision, missed: MissedAlert) -> str:
    """All alerts of one rule share a notice."""
    return f"missed-alert-{record.attempt}-{hashlib.sha256(missed.alertname.encode()).hexdigest()[:6]}"
