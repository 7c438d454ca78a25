"""Chooses the target of a revert for which a person has named none. Pure.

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

A revert never guesses which version is the bad one (invariant 20).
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
    entry: Entry
    evidence: str = "it was the stable version before"
    doubt: str = ""
    """Why only a person may restore it."""


class Question(NamedTuple):
    """The facts allow two readings."""

    doubt: str


type Choice = Target | Question | None
"""None stands for the rollback of the canary."""


def choose(facts: RevertFacts, log: Log, progress: Progress) -> Choice:
    if progress is Progress.PROMOTED:
        return _choose_after_promotion(facts, log)
    if progress is Progress.STOPPED:
        return _choose_after_stop(facts, log)
    return _choose_during_release(facts, log, progress)


def _choose_after_promotion(facts: RevertFacts, log: Log) -> Choice:
    has_failed = facts.canary.promotion_failed
    if log.has_returned and not has_failed:
        doubt = f"people have taken ConfigMap data back, and {log.serving.name} is new too, so it can be the cause"
        return Question(doubt) if failures.follows_trial(facts, log) else Target(log.serving)
    if _differs_only_in_metadata(facts, log):
        return Question(
            "the last release has changed only labels or annotations, or has restarted the pods; "
            "if it has brought other data in a ConfigMap or a Secret, or another build of an image, restore that"
        )
    if _is_partial_undo(facts, [log.serving, *log.earlier]) and not (
        has_failed or failures.list_open_pages(facts, log)
    ):
        return Question("the last release has taken back a part of the one before, so it can be an undo")
    return _choose_last_good(facts, log)


def _choose_after_stop(facts: RevertFacts, log: Log) -> Choice:
    """Stable goes back only with evidence against it. Otherwise a second call would remove a healthy version."""
    canary = facts.canary
    if log.incoming.is_same(log.last_good):
        retry = controller_of(canary).commands(canary).retry
        doubt = f"the release of the last good version, {log.last_good.name}, was stopped too"
        return Question(f"{doubt} (to release it again: {retry})" if retry else doubt)
    if (log.is_undo or _was_kept(facts, log)) and _is_stable_deployed(facts, log):
        return Target(log.serving)  # for example, a sync had brought the reverted version back until the commit
    is_stable_failing = failures.list_open_pages(facts, log) or failures.has_outage_outlasted(facts)
    if is_stable_failing and log.last_good.is_kept:
        return _choose_last_good(facts, log)
    doubt = f"the last release was not promoted, so {log.serving.name} still serves"
    return None if facts.is_rolled_back else Question(doubt)


def _choose_during_release(facts: RevertFacts, log: Log, progress: Progress) -> Choice:
    canary = facts.canary
    incoming = log.incoming
    if _is_undo(log):
        if canary.is_held and facts.is_way_back:
            return Question("the canary is the last good version, but the detection suspects it too")
        if not canary.has_controller:
            # The commit that takes a stopped release back is an undo too, but of nothing that stable has.
            return Target(log.serving) if incoming.is_same(log.serving) else _choose_last_good(facts, log)
        is_stable_template = incoming.has_template_of(log.last_good)
        doubt = _find_doubt(facts, log) if is_stable_template else "no record shows this pod template as stable"
        return Target(incoming, doubt=doubt)
    follows_revert = _follows_revert(facts, log)
    if follows_revert and incoming.version.is_known:
        return Target(log.serving)
    if follows_revert or _can_be_undo(facts, log):
        return Question(f"the release of {incoming.name} can be an undo, which a rollback would stop")
    if progress is Progress.UNNOTICED:
        return Question(f"{canary.controller} has not begun to release {incoming.name} yet")
    # The end of the alarm does not clear stable here, because the requests that the fix takes can have ended it.
    if failures.list_pages(facts, log, log.serving) or follows_broken_version(canary, facts.revisions):
        return Question(f"{log.serving.name} failed before this release, so the canary {incoming.name} can be its fix")
    return None


# -- the last good version


def _choose_last_good(facts: RevertFacts, log: Log) -> Choice:
    last_good = log.last_good
    unfailed = failures.find_unfailed(facts, log)
    doubt = _find_doubt(facts, log)
    if not last_good.is_kept:
        return Question(f"no record shows which earlier version of {facts.state.workload.name} was good")
    if unfailed is not last_good and unfailed.is_kept:
        evidence = f"it was stable before {last_good.name}, which has failed too"
        return Target(unfailed, evidence, doubt or f"{last_good.name} has failed too")
    if unfailed is not last_good and last_good.has_spec_of(log.serving):
        return Question("the configuration before the last release has failed too")
    evidence = f"it was the stable version before (ReplicaSet {last_good.template.replica_set})"
    has_failed = failures.list_pages(facts, log, last_good)
    return Target(last_good, f"{evidence}, but it has failed too" if has_failed else evidence, doubt)


def _find_doubt(facts: RevertFacts, log: Log) -> str:
    if not (facts.canary.has_controller and log.last_good.is_trusted):
        return f"no record shows that {log.last_good.name} was stable"
    if log.renewed is not NO_ENTRY:
        return "the last release has only restarted the pods"
    return f"{log.last_good.name} has failed too" if failures.list_pages(facts, log, log.last_good) else ""


def _differs_only_in_metadata(facts: RevertFacts, log: Log) -> bool:
    """A restart soon after a release is no difference, because it belongs to the incident of that release."""
    serving = log.serving
    renewed = log.renewed
    if renewed is NO_ENTRY:
        return False
    is_relabelled = not serving.has_checksums_of(renewed) or serving.template.labels != renewed.template.labels
    # A pipeline can relabel stable in any step of one release, so only the time counts there.
    if is_relabelled and facts.canary.has_controller:
        return True
    same = (template for template in facts.history if template.identity.matches(serving.version))
    times = sorted(filter(None, (template.created_at for template in same)))
    if serving.recorded.changes:
        times = [serving.recorded.recorded_at, *times[-1:]]  # its spec is older than its content
    return bool(times) and times[-1] - times[0] > bake_failures.INCIDENT


# -- whether the running release is an undo


def _is_undo(log: Log) -> bool:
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
    known = facts.configuration
    # Two releases in a row can have changed unknown content. Its checksum need not return, as it often covers labels.
    checksums = (serving.has_checksums_of(other) for other in (log.renewed, incoming))
    can_have_earlier_content = incoming.has_spec_of(log.renewed) and not any(checksums)
    if incoming.is_same(serving):
        return can_have_earlier_content
    if incoming.is_same(log.undone):
        return False
    if facts.is_way_back or _is_partial_undo(facts, [incoming, serving, *log.earlier]):
        return True
    if not incoming.version.has_images_of(serving.version):
        return any(incoming.version.has_images_of(entry.version) for entry in log.earlier)
    if not incoming.has_spec_of(serving):
        return any(map(incoming.is_same, log.earlier))
    # The commit that takes a stopped release back differs from stable in its stamp.
    restores = known.history.leftover is not None and settings.are_equal(
        incoming.version, serving.version, known.copies
    )
    # People can also take back only the setting, and keep the image that came with it.
    has_earlier_content = any(incoming.version.has_content_of(entry.version) for entry in log.earlier)
    return restores or has_earlier_content or (can_have_earlier_content and not serving.recorded.is_repeated)


def _is_partial_undo(facts: RevertFacts, entries: Sequence[Entry]) -> bool:
    """Whether the first of these entries takes back some of the second one. To take an undo back is a second try."""
    match entries:
        case [new, replaced, earlier, *_] if not (replaced.is_undo or _is_partial_undo(facts, entries[1:])):
            return settings.goes_back(new.version, replaced.version, earlier.version, facts.configuration.copies)
    return False


def _follows_revert(facts: RevertFacts, log: Log) -> bool:
    """The commit that follows a revert has the same version. With a new label or checksum, it is one more release."""
    kept_at = _was_kept(facts, log)
    if not ((log.has_returned or kept_at) and _is_stable_deployed(facts, log)):
        return False
    last = find_last_release(facts)
    undone_at = max(filter(None, (kept_at, *(record.promoted_at for record in facts.revisions))), default=None)
    if last is None or last.started_at is None or undone_at is None:
        return False
    has_new_secret = compare_tracked(facts.canary, facts.revisions).secrets
    return last.started_at - undone_at < bake_failures.INCIDENT and not has_new_secret


def _is_stable_deployed(facts: RevertFacts, log: Log) -> bool:
    return facts.canary.has_controller and log.deployed.is_same(log.serving)


def _was_kept(facts: RevertFacts, log: Log) -> datetime.datetime | None:
    """When a revert has written the stable template. If it has spared all pods, no release shows that."""
    revert = facts.state.workload.last_revert
    serving = log.serving
    if revert is None or revert.template_hash != serving.template.template_hash:
        return None
    return revert.at if serving.version.config_maps else None
