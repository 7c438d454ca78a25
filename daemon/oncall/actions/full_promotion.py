"""Decides whether a person can promote a version now, without the remaining steps of its release. Pure.

- Only the newest revision, or a restart of it, is promoted.
- The promotion waits until the controller has started the release, and until a rollback has completed.
- Under Flagger, it also waits for a ready pod of the canary (invariant 9).
- A revision that has failed is refused. The exception is an aborted Rollout that was rolled back in an outage, or
  whose retry came too early.
"""

import datetime
import enum
from collections.abc import Sequence

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import CanaryRevision, PodTemplate
from daemon.model.rollback import Rollback
from daemon.model.weights import FULL_PERCENT
from daemon.oncall.actions import confirmations
from daemon.oncall.status.policy import deployed_version
from daemon.oncall.status.query_service import CanaryStatus
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors

_EARLY_RETRY_LIFETIME = datetime.timedelta(minutes=2)
"""How long after the end of a rollback an aborted retry counts as one that came too early. Later, a person or an
analysis can have aborted the retry for a reason of its own."""


class Progress(enum.Enum):
    """How far a full promotion has come. The values are texts for the person who waits."""

    ROLLING_BACK = "its rollback has not completed"
    STARTING = "the controller has not started the release"
    NO_PODS = "the canary has no ready pod"
    READY = "the controller has not promoted the version"
    PROMOTED = "the version is promoted"


def find_progress(
    status: CanaryStatus,
    workload: Workload | None,
    revision: str,
    *,
    is_restarted: bool,
    rollbacks: Sequence[Rollback],
    now: datetime.datetime,
) -> Progress:
    """Returns how far the full promotion of ``revision`` has come.

    Raises PullbackError if ``revision`` has failed, or another version has replaced it.
    """
    canary = status.canary
    if not (is_newest(status, revision) or is_restarted):
        raise confirmations.refuse(status, f"revision {revision} is not the newest one, so nothing is promoted")

    if not canary.has_controller:
        is_promoted = canary.phase is CanaryPhase.SUCCEEDED or (status.weight or 0) >= FULL_PERCENT
        return Progress.PROMOTED if is_promoted else Progress.READY

    has_newer_template = status.succeeded
    if has_newer_template or canary.phase is CanaryPhase.WAITING:
        return Progress.STARTING
    if canary.phase in {*PRIMARY_CHANGING, CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED}:
        return Progress.PROMOTED
    if status.rollback is not None:
        return Progress.ROLLING_BACK
    if canary.is_under_analysis and not canary.abort_requested:
        return Progress.NO_PODS if _would_empty_stable(canary, workload) else Progress.READY
    return _find_after_failure(status, rollbacks, now)


def _would_empty_stable(canary: Canary, workload: Workload | None) -> bool:
    """Whether a promotion now can leave stable without a ready pod.

    Flagger copies the replicas of its target to stable, even if there are none (invariant 9).
    """
    is_empty = workload is not None and not (workload.replicas and workload.ready_replicas)
    return is_empty and controller_of(canary).traits.copies_to_stable


def _find_after_failure(status: CanaryStatus, rollbacks: Sequence[Rollback], now: datetime.datetime) -> Progress:
    """Returns the progress while the controller shows a failure or an abort. Raises PullbackError if that is final."""
    canary = status.canary
    record = status.record
    controller = controller_of(canary)
    has_ended = record is not None and record.is_ended
    if controller.traits.polls_gates and not has_ended:
        return Progress.STARTING  # after a failure, Flagger first writes the name of the new revision

    may_retry = _was_rolled_back_in_outage(record) or _was_retried_early(record, rollbacks, now)
    if canary.abort_requested and may_retry:
        return Progress.READY  # the rollback undoes a retry that comes too early, and a full promotion is one too

    retry = controller.commands(canary).retry
    remedy = f"; to deploy it again: {retry}" if retry else ""
    raise errors.PullbackError(f"{canary.ref}: revision {canary.revision} has failed, so nothing is promoted{remedy}")


def is_newest(status: CanaryStatus, revision: str) -> bool:
    return deployed_version.is_deployed(revision, status.canary, status.deployed)


def is_restart(named: CanaryRevision, workload: Workload, history: Sequence[PodTemplate]) -> bool:
    """Whether the workload has the version of the ``named`` record, apart from a restart.

    Flagger analyses a failed version again only after a restart, which gives it another revision.
    """
    contents = {template.template_hash: template.content_hash for template in history}
    if named.template_hash in contents and workload.template_hash in contents:
        return contents[named.template_hash] == contents[workload.template_hash]
    return named.images in {workload.images, workload.all_images}  # a DaemonSet has no ReplicaSets


def _was_rolled_back_in_outage(record: CanaryRevision | None) -> bool:
    outage = read_verdict(record).memory.outage
    return outage is not None and outage.phase in {OutagePhase.ROLLED_BACK, OutagePhase.UNRECOVERED}


def _was_retried_early(record: CanaryRevision | None, rollbacks: Sequence[Rollback], now: datetime.datetime) -> bool:
    """Whether only the rollback of the previous attempt has ended this one. A new attempt forgets the outage.

    For example, a rollback lasts from 12:00:00 to 12:00:30, and a retry begins at 12:00:10. That retry counts as early
    until 12:02:30.
    """
    if record is None or record.started_at is None or record.attempt <= 1:
        return False

    own = (rollback for rollback in rollbacks if rollback.revision == record.revision)
    last = max(own, key=lambda rollback: rollback.created_at, default=None)
    if last is None or last.timeline.completed_at is None:
        return False

    is_recent = now - last.timeline.completed_at <= _EARLY_RETRY_LIFETIME
    began_during_rollback = last.created_at < record.started_at <= last.timeline.completed_at
    return is_recent and began_during_rollback
