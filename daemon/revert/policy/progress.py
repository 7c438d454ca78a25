"""Finds how far the last release has come. Pure."""

import datetime
import enum

from daemon.model.canary import CanaryPhase, read_spec_hash
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.revert.policy.entries import NO_ENTRY
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.inferred import find_named
from daemon.revert.policy.log import Log

_ONE_DEPLOYMENT = datetime.timedelta(seconds=2)
"""A tool writes the objects of one deployment within this time."""


class Progress(enum.Enum):
    UNNOTICED = enum.auto()
    """The workload has a new template, and the controller has not begun its release."""
    RUNNING = enum.auto()
    STOPPED = enum.auto()
    """It has failed, has a rollback, or was withdrawn. Stable has kept its version."""
    PROMOTED = enum.auto()

    @property
    def is_under_way(self) -> bool:
        return self in {Progress.UNNOTICED, Progress.RUNNING}


def find_last_release(facts: RevertFacts) -> CanaryRevision | None:
    return newest(record for record in facts.revisions if record.attempt)


def find_progress(facts: RevertFacts, log: Log) -> Progress:
    if facts.canary.has_controller:
        return _find_under_controller(facts, log)
    if _has_reached_stable(facts, log):
        return Progress.PROMOTED
    has_requests = facts.weight or facts.canary.is_under_analysis
    return Progress.RUNNING if has_requests and not facts.is_rolled_back else Progress.STOPPED


def is_reverting(facts: RevertFacts, log: Log, progress: Progress) -> bool:
    """The annotation of a revert stays on its workload, so it can be older than the last release."""
    canary = facts.canary
    revert = facts.state.workload.revert
    if revert is None or _has_only_new_content(log):
        return False
    if progress is Progress.PROMOTED or canary.analysis_skipped is not None:
        return True
    if not canary.has_controller:
        return canary.revision == revert.revision
    if log.deployed.is_same(log.serving):
        return False  # a later release of ConfigMaps or Secrets, or one that was withdrawn
    # A revert can begin during the promotion that it replaces.
    promotions = (record.milestones.promoted_at for record in facts.revisions if record.revision != revert.revision)
    return not any(promoted_at > revert.at for promoted_at in filter(None, promotions))


def _has_only_new_content(log: Log) -> bool:
    """Flagger releases a ConfigMap without a new template, so the annotation of an earlier revert stays valid."""
    replaced = log.last_good if log.deployed.is_same(log.serving) else log.serving
    return log.deployed.has_template_of(replaced) and not log.deployed.is_undo


def _find_under_controller(facts: RevertFacts, log: Log) -> Progress:
    canary = facts.canary
    deployed = log.deployed
    serving = log.serving
    if canary.promotion_failed:
        return Progress.PROMOTED
    observed = find_named(facts, canary.revision, deployed.template)
    # Flagger reads the workload once in each interval. In the phase Waiting, it still names the previous revision.
    is_replaced = observed not in (None, deployed.template) and canary.phase is not CanaryPhase.WAITING
    # A new checksum can stand for another ConfigMap, so the release of stable is no longer the last one.
    if is_replaced and not deployed.has_checksums_of(serving):
        return Progress.UNNOTICED
    if canary.is_under_analysis:
        return Progress.STOPPED if facts.is_rolled_back else Progress.RUNNING
    if canary.phase is CanaryPhase.FAILED:
        return Progress.STOPPED
    if not deployed.is_same(serving):
        return Progress.UNNOTICED
    # A Rollout also completes when it gets its stable template back.
    last = find_last_release(facts)
    is_withdrawn = (
        last is not None and not last.promoted_at and last.stable_template == log.serving_revision != last.revision
    )
    return Progress.STOPPED if is_withdrawn else Progress.PROMOTED


def _has_reached_stable(facts: RevertFacts, log: Log) -> bool:
    """Without a controller, the routes and the phase of a record can lag behind a pipeline. So stable decides."""
    released = log.incoming
    is_canary = facts.weight or facts.is_rolled_back
    is_removed = facts.canary_workload is None
    has_images = released.version.has_images_of(log.serving.version)
    if is_canary and not (is_removed or released.is_same(log.serving)):
        # A chart can always give the canary other settings. Then only new images show the promotion.
        has_new_images = has_images and not released.version.has_images_of(log.previous.version)
        return has_new_images and _has_stable_changed(facts, log, margin=_ONE_DEPLOYMENT)
    if find_last_release(facts) is None and not is_canary and (is_removed or has_images):
        return True  # nothing shows a later release than that of stable
    return _has_stable_changed(facts, log, margin=-_ONE_DEPLOYMENT)


def _has_stable_changed(facts: RevertFacts, log: Log, *, margin: datetime.timedelta) -> bool:
    """Whether stable has got its version after the canary. Without a record of that, it must be later by ``margin``."""
    workload = facts.canary_workload
    last = find_last_release(facts)
    if last is not None and (workload is None or workload.template_hash == last.template_hash):
        has_other_spec = read_spec_hash(last.stable_content) not in {"", log.serving.version.spec_hash}
        # A record before schema version 10 has only its phase. And a release of only a setting keeps the spec.
        # After a restart, only the time of the entry shows that its setting has come with this release.
        is_newer = log.serving.recorded.recorded_at > last.began_at
        needs_phase = not last.stable_content or log.serving.recorded.has_new_content or is_newer
        if has_other_spec or (needs_phase and last.phase is RevisionPhase.PROMOTED):
            return True
    began_at = workload.template_changed_at if workload is not None else None
    began_at = began_at or (last.started_at if last is not None else None)
    same = [template for template in facts.served if template.identity.matches(log.serving.version)]
    if not same:
        return bool(facts.served)  # it is so new that it has no ReplicaSet yet
    arrived_at = min(filter(None, (template.created_at for template in same)), default=None)
    has_predecessor = log.previous is not NO_ENTRY
    return has_predecessor and began_at is not None and arrived_at is not None and arrived_at - began_at > margin
