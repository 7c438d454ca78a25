"""Chooses the target of a revert for which a person has named none. Pure.

- A revert never guesses which version is the bad one (invariant 20). If the facts allow two readings, it asks.
- The target depends on how far the last release has come. In each part of this table, the first line that fits decides.

    The last release                                                  The target
    was promoted
        and is an undo or a revert                                    stable, unless it has ended a trial
        and has changed only labels or annotations                    ask
        and has taken back a part of the one before, without a page   ask
        otherwise                                                     the last good version
    was stopped
        and was the undo                                              ask
        and stable is an undo or a revert, and is deployed again      stable
        and stable fails too                                          the last good version
        otherwise                                                     ask, or join its rollback
    runs
        and is an undo, or the commit that follows a revert           its version
        and can be an undo or a fix                                   ask
        otherwise                                                     roll it back
"""

import datetime
from collections.abc import Sequence
from typing import NamedTuple

from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.revisions import compare_tracked, follows_broken_version
from daemon.revert.policy import failures
from daemon.revert.policy.entries import NO_ENTRY, Entry
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.log import Log
from daemon.revert.policy.progress import Progress, find_last_release
from daemon.revert.stable_log.policy import settings
from daemon.traffic.controllers.kinds import controller_of


class Target(NamedTuple):
    """The version that a revert restores. ``evidence`` says why it is known to be good."""

    entry: Entry
    evidence: str = "it was the stable version before"
    doubt: str = ""
    """Why only a person may restore the version. Empty if the daemon may."""


class Question(NamedTuple):
    """Why a person must name the target: the facts allow two readings."""

    doubt: str


type Choice = Target | Question | None
"""What a revert does: it restores a target, or asks. None stands for the rollback of the canary."""


def choose(facts: RevertFacts, log: Log, progress: Progress) -> Choice:
    """Returns the choice that the table of this module gives."""
    if progress is Progress.PROMOTED:
        return _choose_after_promotion(facts, log)
    if progress is Progress.STOPPED:
        return _choose_after_stop(facts, log)
    return _choose_during_release(facts, log, progress)


def _choose_after_promotion(facts: RevertFacts, log: Log) -> Choice:
    has_failed = facts.canary.promotion_failed
    if log.has_returned and not has_failed:
        if failures.follows_trial(facts, log):
            return Question(
                f"people have taken ConfigMap data back, and {log.serving.name} is new too, so it can be the cause"
            )
        return Target(log.serving)

    if _differs_only_in_metadata(facts, log):
        return Question(
            "the last release has changed only labels or annotations, or has restarted the pods; "
            "if it has brought other data in a ConfigMap or a Secret, or another build of an image, restore that"
        )

    if _is_partial_undo(facts, [log.serving, *log.earlier]):
        is_stable_failing = has_failed or failures.list_open_pages(facts, log)
        if not is_stable_failing:
            return Question("the last release has taken back a part of the one before, so it can be an undo")
    return _choose_last_good(facts, log)


def _choose_after_stop(facts: RevertFacts, log: Log) -> Choice:
    """Chooses after a release that was not promoted.

    Stable goes back only with evidence against it. Otherwise a second call would remove a healthy version.
    """
    canary = facts.canary
    if log.incoming.is_same(log.last_good):
        retry = controller_of(canary).commands(canary).retry
        doubt = f"the release of the last good version, {log.last_good.name}, was stopped too"
        return Question(f"{doubt} (to release it again: {retry})" if retry else doubt)

    is_stable_restored = log.is_undo or _find_revert_to_stable(facts, log) is not None
    if is_stable_restored and _is_stable_deployed(facts, log):
        return Target(log.serving)  # for example, a sync had brought the reverted version back until the commit

    is_stable_failing = failures.list_open_pages(facts, log) or failures.has_outage_outlasted(facts)
    if is_stable_failing and log.last_good.is_kept:
        return _choose_last_good(facts, log)

    if facts.is_rolled_back:
        return None
    return Question(f"the last release was not promoted, so {log.serving.name} still serves")


def _choose_during_release(facts: RevertFacts, log: Log, progress: Progress) -> Choice:
    canary = facts.canary
    incoming = log.incoming
    if _is_undo(log):
        return _choose_during_undo(facts, log)

    follows_revert = _follows_revert(facts, log)
    if follows_revert and incoming.version.is_known:
        return Target(log.serving)
    if follows_revert or _can_be_undo(facts, log):
        return Question(f"the release of {incoming.name} can be an undo, which a rollback would stop")
    if progress is Progress.UNNOTICED:
        return Question(f"{canary.controller} has not begun to release {incoming.name} yet")

    # The end of the alarm does not clear stable here, because the requests that the fix takes can have ended it.
    has_stable_failed = failures.list_pages(facts, log, log.serving) or follows_broken_version(canary, facts.revisions)
    if has_stable_failed:
        return Question(f"{log.serving.name} failed before this release, so the canary {incoming.name} can be its fix")
    return None


def _choose_during_undo(facts: RevertFacts, log: Log) -> Choice:
    canary = facts.canary
    incoming = log.incoming
    if canary.is_held and facts.is_way_back:
        return Question("the canary is the last good version, but the detection suspects it too")

    if not canary.has_controller:
        # The commit that takes a stopped release back is an undo too, but of nothing that stable has.
        return Target(log.serving) if incoming.is_same(log.serving) else _choose_last_good(facts, log)

    if not incoming.has_template_of(log.last_good):
        return Target(incoming, doubt="no record shows this pod template as stable")
    return Target(incoming, doubt=_find_doubt(facts, log))


# -- the last good version


def _choose_last_good(facts: RevertFacts, log: Log) -> Choice:
    """Chooses the last good version, or an earlier one if that has failed too.

    For example, stable has run v1, v2 and v3. The target is v2. If v2 still failed when the release of v3 began, the
    target is v1, which only a person may restore.
    """
    last_good = log.last_good
    if not last_good.is_kept:
        return Question(f"no record shows which earlier version of {facts.state.workload.name} was good")

    doubt = _find_doubt(facts, log)
    unfailed = failures.find_unfailed(facts, log)
    if unfailed is not last_good:
        if unfailed.is_kept:
            evidence = f"it was stable before {last_good.name}, which has failed too"
            return Target(unfailed, evidence, doubt or f"{last_good.name} has failed too")
        if last_good.has_spec_of(log.serving):
            return Question("the configuration before the last release has failed too")

    evidence = f"it was the stable version before (ReplicaSet {last_good.template.replica_set})"
    if failures.list_pages(facts, log, last_good):
        evidence += ", but it has failed too"
    return Target(last_good, evidence, doubt)


def _find_doubt(facts: RevertFacts, log: Log) -> str:
    """Returns why only a person may restore the last good version. Empty if the daemon may."""
    if not (facts.canary.has_controller and log.last_good.is_trusted):
        return f"no record shows that {log.last_good.name} was stable"
    if log.renewed is not NO_ENTRY:
        return "the last release has only restarted the pods"
    return f"{log.last_good.name} has failed too" if failures.list_pages(facts, log, log.last_good) else ""


def _differs_only_in_metadata(facts: RevertFacts, log: Log) -> bool:
    """Whether the last release has only changed labels or annotations, or has only restarted the pods.

    A restart soon after a release is no difference, because it belongs to the incident of that release. For example, v2
    is released on Monday. After a restart one hour later, the revert goes to v1. After one on Thursday, it asks.
    """
    serving = log.serving
    renewed = log.renewed
    if renewed is NO_ENTRY:
        return False

    is_relabelled = not serving.has_checksums_of(renewed) or serving.template.labels != renewed.template.labels
    # A pipeline can relabel stable in any step of one release, so only the time counts there.
    if is_relabelled and facts.canary.has_controller:
        return True
    return _is_renewed_late(facts, serving)


def _is_renewed_late(facts: RevertFacts, serving: Entry) -> bool:
    """Whether the newest template of the serving version has come more than ``INCIDENT`` after the version itself."""
    templates = (template for template in facts.history if template.identity.matches(serving.version))
    creations = sorted(filter(None, (template.created_at for template in templates)))
    if not creations:
        return False
    # After a change of its ConfigMaps, the spec of the version is older than its content.
    released_at = serving.recorded.recorded_at if serving.recorded.changes else creations[0]
    return creations[-1] - released_at > bake_failures.INCIDENT


# -- whether the running release is an undo


def _is_undo(log: Log) -> bool:
    """Whether the canary returns to the last good version, or at least to the spec of its pods."""
    incoming = log.incoming
    if incoming.has_spec_of(log.serving):
        return incoming.is_undo
    # People can take the image back, and keep the setting that came with it.
    keeps_content = incoming.is_undo or not incoming.recorded.changes
    return incoming.is_same(log.last_good) or (keeps_content and incoming.has_spec_of(log.last_good))


def _can_be_undo(facts: RevertFacts, log: Log) -> bool:
    """Whether the canary resembles an earlier version, other than the one that people have just undone."""
    incoming = log.incoming
    serving = log.serving
    if incoming.is_same(serving):
        return _can_restore_unknown_content(log)
    if incoming.is_same(log.undone):
        return False
    if facts.is_way_back or _is_partial_undo(facts, [incoming, serving, *log.earlier]):
        return True

    # What the release changes is compared with the earlier versions: the images, else the spec, else the content.
    if not incoming.version.has_images_of(serving.version):
        return any(incoming.version.has_images_of(entry.version) for entry in log.earlier)
    if not incoming.has_spec_of(serving):
        return any(map(incoming.is_same, log.earlier))
    return _can_restore_content(facts, log)


def _can_restore_content(facts: RevertFacts, log: Log) -> bool:
    """Whether a release that keeps the spec of stable can bring earlier ConfigMap data back."""
    incoming = log.incoming
    serving = log.serving
    # The commit that takes a stopped release back differs from stable in its stamp.
    has_leftover = facts.configuration.history.leftover is not None
    if has_leftover and settings.are_equal(incoming.version, serving.version, facts.configuration.copies):
        return True
    # People can also take back only the setting, and keep the image that came with it.
    if any(incoming.version.has_content_of(entry.version) for entry in log.earlier):
        return True
    return _can_restore_unknown_content(log) and not serving.recorded.is_repeated


def _can_restore_unknown_content(log: Log) -> bool:
    """Whether both the last release and this one have changed a checksum, and have kept the spec.

    Two releases in a row can have changed unknown content, and the second can undo the first. The earlier checksum need
    not return then, as it often covers labels.
    """
    if not log.incoming.has_spec_of(log.renewed):
        return False
    return not log.serving.has_checksums_of(log.renewed) and not log.serving.has_checksums_of(log.incoming)


def _is_partial_undo(facts: RevertFacts, entries: Sequence[Entry]) -> bool:
    """Whether the first of these entries takes back some of the second one. The newest entry comes first.

    For example, one release changes the settings ``timeout`` and ``retries``, and the next one restores ``timeout``.
    """
    if len(entries) < 3:
        return False
    new, replaced, earlier = entries[:3]
    if replaced.is_undo or _is_partial_undo(facts, entries[1:]):
        return False  # to take an undo back is a second try
    return settings.goes_back(new.version, replaced.version, earlier.version, facts.configuration.copies)


def _follows_revert(facts: RevertFacts, log: Log) -> bool:
    """Whether the release is the commit that follows a revert or an undo.

    That commit has the same version as stable. With a new label or checksum, it is one more release. It counts only if
    it begins within ``INCIDENT``, and changes no Secret.
    """
    reverted_at = _find_revert_to_stable(facts, log)
    is_stable_restored = log.has_returned or reverted_at is not None
    if not is_stable_restored or not _is_stable_deployed(facts, log):
        return False

    last = find_last_release(facts)
    promotions = (record.promoted_at for record in facts.revisions)
    undone_at = max(filter(None, (reverted_at, *promotions)), default=None)
    if last is None or last.started_at is None or undone_at is None:
        return False

    has_new_secret = compare_tracked(facts.canary, facts.revisions).secrets
    return last.started_at - undone_at < bake_failures.INCIDENT and not has_new_secret


def _is_stable_deployed(facts: RevertFacts, log: Log) -> bool:
    """Whether the workload of a controller has the version that serves."""
    return facts.canary.has_controller and log.deployed.is_same(log.serving)


def _find_revert_to_stable(facts: RevertFacts, log: Log) -> datetime.datetime | None:
    """Returns when the last revert has written the stable template of a version with ConfigMaps, and otherwise None.

    If that revert has spared all pods, no release shows it.
    """
    revert = facts.state.workload.last_revert
    serving = log.serving
    if revert is None or revert.template_hash != serving.template.template_hash:
        return None
    return revert.at if serving.version.config_maps else None
