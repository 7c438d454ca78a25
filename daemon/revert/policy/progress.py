"""Finds how far the last release has come. Pure.

- Under a controller, its phase decides, unless it has not noticed the deployed template yet.
- A promotion that has failed counts as a promotion, because stable has got the new template.
- Without a controller, the routes and the phase of a record can lag behind a pipeline. So stable decides whether the
  release was promoted.
"""

import datetime
import enum

from daemon.model.canary import CanaryPhase, Workload, read_spec_hash
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.revert.policy.entries import NO_ENTRY
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.inferred import find_named
from daemon.revert.policy.log import Log

_ONE_DEPLOYMENT = datetime.timedelta(seconds=2)
"""The time within which a tool writes all objects of one deployment."""


class Progress(enum.Enum):
    """How far a release has come."""

    UNNOTICED = enum.auto()
    """The workload has a new template, and the controller has not begun its release."""
    RUNNING = enum.auto()
    STOPPED = enum.auto()
    """The release has failed, has a rollback, or was withdrawn. Stable has kept its version."""
    PROMOTED = enum.auto()

    @property
    def is_under_way(self) -> bool:
        return self in {Progress.UNNOTICED, Progress.RUNNING}


def find_last_release(facts: RevertFacts) -> CanaryRevision | None:
    """Returns the newest record that has had an analysis, or None if there is none."""
    return newest(record for record in facts.revisions if record.attempt)


def find_progress(facts: RevertFacts, log: Log) -> Progress:
    if facts.canary.has_controller:
        return _find_under_controller(facts, log)
    if _has_reached_stable(facts, log):
        return Progress.PROMOTED
    has_requests = facts.weight or facts.canary.is_under_analysis
    return Progress.RUNNING if has_requests and not facts.is_rolled_back else Progress.STOPPED


def is_reverting(facts: RevertFacts, log: Log, progress: Progress) -> bool:
    """Whether the last release is that of the revert in the workload's annotation.

    The annotation of a revert stays on its workload, so it can be older than the last release.
    """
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

    # A revert can begin during the promotion that it replaces, so that promotion does not count.
    promotions = (record.milestones.promoted_at for record in facts.revisions if record.revision != revert.revision)
    has_later_promotion = any(promoted_at > revert.at for promoted_at in filter(None, promotions))
    return not has_later_promotion


def _has_only_new_content(log: Log) -> bool:
    """Whether the last release has kept the pod template, and is no undo.

    Flagger releases a ConfigMap without a new template, so the annotation of an earlier revert stays valid.
    """
    replaced = log.last_good if log.deployed.is_same(log.serving) else log.serving
    return log.deployed.has_template_of(replaced) and not log.deployed.is_undo


# -- under a controller


def _find_under_controller(facts: RevertFacts, log: Log) -> Progress:
    canary = facts.canary
    if canary.promotion_failed:
        return Progress.PROMOTED
    # A new checksum can stand for another ConfigMap, so the release of stable is no longer the last one.
    if _names_other_template(facts, log) and not log.deployed.has_checksums_of(log.serving):
        return Progress.UNNOTICED
    if canary.is_under_analysis:
        return Progress.STOPPED if facts.is_rolled_back else Progress.RUNNING
    if canary.phase is CanaryPhase.FAILED:
        return Progress.STOPPED
    if not log.deployed.is_same(log.serving):
        return Progress.UNNOTICED
    # A Rollout also completes when it gets its stable template back.
    return Progress.STOPPED if _is_withdrawn(facts, log) else Progress.PROMOTED


def _names_other_template(facts: RevertFacts, log: Log) -> bool:
    """Whether the controller still names another pod template than the deployed one.

    Flagger reads the workload once in each interval.
    """
    if facts.canary.phase is CanaryPhase.WAITING:
        return False  # Flagger has noticed the template, but names the previous revision in this phase
    named = find_named(facts, facts.canary.revision, log.deployed.template)
    return named is not None and named != log.deployed.template


def _is_withdrawn(facts: RevertFacts, log: Log) -> bool:
    """Whether the last release was not promoted, and the revision that it was to replace still serves."""
    last = find_last_release(facts)
    if last is None or last.promoted_at:
        return False
    return last.stable_template == log.serving_revision and last.revision != log.serving_revision


# -- without a controller


def _has_reached_stable(facts: RevertFacts, log: Log) -> bool:
    """Whether stable has got the version of the last release."""
    released = log.incoming
    is_canary = facts.weight or facts.is_rolled_back
    is_removed = facts.canary_workload is None
    has_stable_images = released.version.has_images_of(log.serving.version)

    if is_canary and not is_removed and not released.is_same(log.serving):
        # A chart can always give the canary other settings. Then only new images show the promotion.
        has_brought_images = has_stable_images and not released.version.has_images_of(log.previous.version)
        return has_brought_images and _has_stable_changed(facts, log, margin=_ONE_DEPLOYMENT)

    if find_last_release(facts) is None and not is_canary and (is_removed or has_stable_images):
        return True  # nothing shows a later release than that of stable
    return _has_stable_changed(facts, log, margin=-_ONE_DEPLOYMENT)


def _has_stable_changed(facts: RevertFacts, log: Log, *, margin: datetime.timedelta) -> bool:
    """Whether stable has got its version after the canary. Without a record of that, it must be later by ``margin``.

    For example, one deployment writes the canary at 12:00:00 and stable at 12:00:01. With a margin of -2 seconds, that
    counts as a change of stable. With one of 2 seconds, it does not.
    """
    workload = facts.canary_workload
    last = find_last_release(facts)
    if last is not None:
        is_about_canary = workload is None or workload.template_hash == last.template_hash
        if is_about_canary and _shows_change_of_stable(last, log):
            return True

    stable_templates = [template for template in facts.served if template.identity.matches(log.serving.version)]
    if not stable_templates:
        return bool(facts.served)  # the version is so new that it has no ReplicaSet yet

    arrived_at = min(filter(None, (template.created_at for template in stable_templates)), default=None)
    began_at = _find_start_of_release(workload, last)
    has_predecessor = log.previous is not NO_ENTRY
    if not has_predecessor or began_at is None or arrived_at is None:
        return False
    return arrived_at - began_at > margin


def _shows_change_of_stable(last: CanaryRevision, log: Log) -> bool:
    """Whether the record of the ``last`` release shows that stable has changed since that release began."""
    serving = log.serving
    has_other_spec = read_spec_hash(last.stable_content) not in {"", serving.version.spec_hash}
    if has_other_spec:
        return True

    # A record before schema version 10 has only its phase. And a release of only a setting keeps the spec.
    # After a restart, only the time of the entry shows that its setting has come with this release.
    is_newer = serving.recorded.recorded_at > last.began_at
    needs_phase = not last.stable_content or serving.recorded.has_new_content or is_newer
    return needs_phase and last.phase is RevisionPhase.PROMOTED


def _find_start_of_release(workload: Workload | None, last: CanaryRevision | None) -> datetime.datetime | None:
    """Returns when the canary got its pod template, else when the ``last`` analysis began, else None."""
    if workload is not None and workload.template_changed_at is not None:
        return workload.template_changed_at
    return last.started_at if last is not None else None
