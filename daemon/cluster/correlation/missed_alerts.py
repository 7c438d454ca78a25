"""Alerts that would roll a canary back, but match none, several, or are not polled. Each candidate records them."""

import dataclasses
import datetime
import hashlib
from collections.abc import Iterable

from daemon.model.alert import CANARY_ALERT_PREFIX, Alert
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, CanaryRef
from daemon.model.decision import Reason
from daemon.model.revision import CanaryRevision, MissedAlert, RevisionPhase
from daemon.util.parsing.text import truncate_line

REASONS = frozenset({Reason.UNMATCHED, Reason.AMBIGUOUS})
MAX_CANDIDATES = 20
"""The most canaries that record one missed alert. Each candidate needs a write."""
MAX_ALERTS = 10
"""The most missed alerts in one record."""


def build(
    alert: Alert, reason: str, detail: str, candidates: tuple[CanaryRef, ...], now: datetime.datetime
) -> MissedAlert:
    return MissedAlert(
        fingerprint=alert.fingerprint,
        starts_at=alert.starts_at,
        alertname=truncate_line(alert.name or alert.fingerprint, 100),
        reason=reason,
        detail=truncate_line(detail, 400),
        candidates=candidates,
        at=now,
        is_resolved=not alert.firing,
        is_urgent=reason in REASONS and not alert.suppression,
        is_suppressed=bool(alert.suppression),
    )


def merge(known: Iterable[MissedAlert], reported: Iterable[MissedAlert]) -> tuple[MissedAlert, ...]:
    """Adds the ``reported`` alerts to the ``known`` ones. A repetition changes nothing, so it needs no write.

    Ambiguous alerts have priority, because their entry prevents a later match with the last remaining candidate.
    """
    found = {one.fingerprint: one for one in known}
    for one in reported:
        earlier = found.get(one.fingerprint)
        if earlier is None or earlier.starts_at < one.starts_at:
            found[one.fingerprint] = one
        elif earlier.key == one.key and one.is_resolved:
            found[one.fingerprint] = dataclasses.replace(earlier, is_resolved=True)
        elif earlier.key == one.key and not one.is_suppressed:
            found[one.fingerprint] = dataclasses.replace(earlier, is_suppressed=False)
    return tuple(sorted(found.values(), key=_rank)[:MAX_ALERTS])


def _rank(missed: MissedAlert) -> tuple[bool, bool, bool, datetime.datetime]:
    return missed.is_resolved, missed.reason != Reason.AMBIGUOUS, missed.reason not in REASONS, missed.at


def needs_page(missed: MissedAlert) -> bool:
    """Whether the alert says that a canary fails. Another unmatched alert can be about any workload beside it."""
    is_named = missed.reason == Reason.UNMATCHED and missed.alertname.startswith(CANARY_ALERT_PREFIX)
    return (missed.reason == Reason.AMBIGUOUS or is_named) and not missed.is_suppressed


def find_open(record: CanaryRevision, canary: Canary) -> tuple[MissedAlert, ...]:
    """The alerts of the current analysis that are not resolved."""
    if not canary.is_under_analysis or record.revision != canary.revision or record.is_ended:
        return ()
    return _list_unresolved(record)


def find_lasting(record: CanaryRevision, canary: Canary) -> tuple[MissedAlert, ...]:
    """The alerts that need a page, and that can outlast this analysis until the next one begins.

    A promotion gives the revision all users. Its rollback says nothing about the other candidates.
    """
    if record.revision != canary.revision:
        return ()
    is_ending = record.phase is RevisionPhase.ANALYSING and canary.phase is CanaryPhase.SUCCEEDED
    is_promoted = is_ending or record.phase is RevisionPhase.PROMOTED or canary.phase in PRIMARY_CHANGING
    pages = filter(needs_page, _list_unresolved(record))
    return tuple(one for one in pages if is_promoted or len(one.candidates) > 1)


def _list_unresolved(record: CanaryRevision) -> tuple[MissedAlert, ...]:
    return tuple(one for one in record.missed_alerts if not one.is_resolved and one.at >= (record.started_at or one.at))


def notice_key(record: CanaryRevision, missed: MissedAlert) -> str:
    """The key of the notice about a missed alert. All alerts of one rule share a notice."""
    kind = "missed-alert-suppressed" if missed.is_suppressed else "missed-alert"  # the end of a silence can need a page
    return f"{kind}-{record.attempt}-{hashlib.sha256(missed.alertname.encode()).hexdigest()[:6]}"
