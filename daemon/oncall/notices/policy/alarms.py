"""An alarm is a notice about trouble that lasts. The record stores its key, and later the key of its end. Pure."""

import dataclasses
import datetime
from collections.abc import Sequence

from daemon.model.canary import Canary, Workload
from daemon.model.notice import DeliveryState, Notice
from daemon.model.revision import CanaryRevision, RevisionPhase, TimelineEntry, newest
from daemon.model.rollback import Rollback

_ENDED = "-ended"
_MAX_TIMES = 5
"""How often one alarm about one revision can be sent.

Trouble that comes and goes must fill neither the chat nor the record.
"""
_PROMOTION_TIME = datetime.timedelta(minutes=1)
"""The time after a promotion in which a stable version without replicas is taken to have lost them by the promotion."""


def end_key(key: str) -> str:
    return key + _ENDED


def list_open(delivery: DeliveryState) -> list[str]:
    """The keys of the delivered notices that have no end."""
    finished = delivery.finished_keys
    return [key for key in delivery.delivered if not key.endswith(_ENDED) and end_key(key) not in finished]


def find_present_key(key: str, delivery: DeliveryState) -> str:
    """The key under which an alarm is sent at present. An alarm that returns after its end needs a new key."""
    keys = [key, *(f"{key}-again-{time}" for time in range(1, _MAX_TIMES))]
    return next((candidate for candidate in keys if end_key(candidate) not in delivery.finished_keys), keys[-1])


def renew(notice: Notice, delivery: DeliveryState) -> Notice:
    """Gives a notice a new key if the end of its alarm has been delivered.

    Without that, the last word about trouble that has returned would be that it is over.
    """
    if end_key(notice.key) not in delivery.delivered:
        return notice
    key = find_present_key(notice.key, delivery)
    dedup_key = notice.summary.dedup_key + key.removeprefix(notice.key)
    return dataclasses.replace(notice, key=key, summary=dataclasses.replace(notice.summary, dedup_key=dedup_key))


def is_last_time(key: str) -> bool:
    return key.endswith(f"-again-{_MAX_TIMES - 1}")


def is_switched_off(
    canary: Canary, stable: Workload | None, revisions: Sequence[CanaryRevision], now: datetime.datetime
) -> bool:
    """Whether stable has no replicas on purpose.

    Between releases, people and autoscalers scale an unused application to 0. That ends no earlier alarm.
    """
    if stable is None or stable.replicas or canary.is_releasing:
        return False
    record = newest(revisions)
    if record is None:
        return True
    has_alarm = any(key.startswith("empty-route-") for delivery in record.notices for key in list_open(delivery))
    return not has_alarm and (record.promoted_at is None or now - record.promoted_at > _PROMOTION_TIME)


def is_current(record: CanaryRevision, canary: Canary) -> bool:
    """Whether the record is that of the canary's release, and that release has not ended."""
    return record.revision == canary.revision and not record.is_ended


def is_analysed(record: CanaryRevision, canary: Canary) -> bool:
    """Whether the record is that of the canary's release, and its analysis has begun and not ended."""
    return record.revision == canary.revision and record.phase is RevisionPhase.ANALYSING


def is_rolled_back(revision: str, rollbacks: Sequence[Rollback]) -> bool:
    return any(rollback.is_active and rollback.revision == revision for rollback in rollbacks)


def read_weight(record: CanaryRevision) -> float:
    """The last recorded weight, or 0."""
    return record.weights[-1].weight if record.weights else 0.0


def read_last_time(entry: TimelineEntry) -> datetime.datetime:
    return entry.latest_at
