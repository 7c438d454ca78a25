"""Recognises a release that waits because Flagger does not reach the webhooks of Pullback.

Any replica can answer a webhook, so the evidence is the timeline that all of them write.
"""

import datetime
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.gate import WebhookType
from daemon.model.revision import CanaryRevision, EntryKind
from daemon.util.parsing import formats

_INTERVALS = 3
_DEFAULT_SECONDS = 60.0
"""Flagger's interval if the ``Canary`` states no readable one."""
_MIN_SECONDS = 10.0
"""Flagger's shortest interval."""
_WRITE_SECONDS = 60.0
"""A replica can wait this long before it records that a call was repeated."""


class WebhookSilence(NamedTuple):
    since: datetime.datetime
    problem: str
    remedy: str


def read_interval(canary: Canary) -> float:
    try:
        return max(_MIN_SECONDS, formats.parse_duration(canary.analysis_interval))
    except ValueError:
        return _DEFAULT_SECONDS


def needs_sign(canary: Canary, records: Sequence[CanaryRevision], now: datetime.datetime) -> bool:
    """Whether a call without news must be recorded, because no other has been for more than an interval."""
    since = _find_last_call(canary, records) or _find_start(canary, records)
    return since is not None and (now - since).total_seconds() > 1.5 * read_interval(canary)


def find_silence(
    canary: Canary, workloads: Mapping[str, Workload], records: Sequence[CanaryRevision], now: datetime.datetime
) -> WebhookSilence | None:
    """Returns the silence if Flagger should call the webhooks of Pullback, and has not for several intervals.

    ``workloads`` are those of the canary's namespace, by name. Flagger calls no webhook while pods of one version
    start.
    """
    polled = WebhookType.CONFIRM_ROLLOUT if canary.phase is CanaryPhase.WAITING else WebhookType.ROLLBACK
    if polled not in canary.webhook_types or not canary.is_under_analysis or canary.is_resting:
        return None

    known = [workloads[name] for name in (canary.workload, canary.stable_workload) if name in workloads]
    started_at = _find_start(canary, records)
    if started_at is None or any(one.pending_rollout and one.replicas for one in known):
        return None

    called_at = _find_last_call(canary, records)
    # Without the time at which the pods became ready, it is unknown since when Flagger calls.
    if not (settled := [one.settled_at for one in known if one.settled_at is not None]):
        return None
    since = max(called_at or started_at, *settled)
    if (now - since).total_seconds() <= _INTERVALS * read_interval(canary) + (_WRITE_SECONDS if called_at else 0.0):
        return None

    return WebhookSilence(
        since,
        f"Flagger has not reached the webhooks of Pullback since {since:%H:%M:%SZ}",
        "Check that Flagger runs and waits for no other webhook, and that network and mesh policies let it connect. "
        f"If the password in the webhooks is outdated, run `pullback protect {canary.ref}`. "
        f"To release without Pullback, run `pullback unprotect {canary.ref}`.",
    )


def is_called(canary: Canary, records: Sequence[CanaryRevision], now: datetime.datetime) -> bool:
    """Whether Flagger has recently reached a webhook. ``find_silence`` cannot tell, because it also reports nothing
    while Flagger has no reason to call."""
    called_at = _find_last_call(canary, records)
    return (
        called_at is not None
        and (now - called_at).total_seconds() <= _INTERVALS * read_interval(canary) + _WRITE_SECONDS
    )


def _find_start(canary: Canary, records: Sequence[CanaryRevision]) -> datetime.datetime | None:
    return max(filter(None, (canary.analysis_started_at, *(one.created_at for one in records))), default=None)


def _find_last_call(canary: Canary, records: Sequence[CanaryRevision]) -> datetime.datetime | None:
    """When Flagger last called a webhook. None if it has not called in this release."""
    current = (one for one in records if not one.is_ended)
    entries = (entry for one in current for entry in one.timeline if entry.kind in {EntryKind.HOOK, EntryKind.FLAGGER})
    last = max((one.latest_at for one in entries), default=None)
    return last and max(last, canary.analysis_started_at or last)
