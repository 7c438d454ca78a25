"""Which time belongs to the release that a rollback has stopped. Pure.

Prometheus has one series for all versions of a canary, and a retry has the revision of the attempt before it. So only
the time tells which requests and which advice belong to a rollback.
"""

import datetime
from collections.abc import Iterable

from daemon.cluster.policy.revisions import MIN_RUN_INTERVAL
from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.oncall.accounts.rollback_state import find_analysis


def is_of_present_release(record: Rollback, canary: Canary | None, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether the rollback is about the canary's present release.

    It is not once another revision has begun, or another attempt of this one.
    """
    if canary is None or canary.revision != record.revision:
        # A request that names no revision gets the present one when a daemon accepts it.
        return canary is not None and not record.revision and not record.is_finished
    analysis = find_analysis(record, revisions)
    ended_at = record.timeline.completed_at
    is_retried = (
        ended_at is not None and analysis is not None and analysis.began_at > record.started_at + MIN_RUN_INTERVAL
    )
    return not is_retried


def find_start(
    record: Rollback, revisions: Iterable[CanaryRevision], rollbacks: Iterable[Rollback]
) -> datetime.datetime | None:
    """When the requests of the rolled-back release can have begun.

    That is the start of its analysis, or the last requests of the release before it. None if neither is known.
    """
    analysis = find_analysis(record, revisions)
    ends = (other.timeline.proved_at or other.timeline.zeroed_at for other in rollbacks if other.name != record.name)
    times = filter(None, (analysis.started_at if analysis is not None else None, *ends))
    return max((time for time in times if time < record.started_at), default=None)
