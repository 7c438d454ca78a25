"""The steps that several accounts advise, each with the command for the canary's controller."""

import shlex
from collections.abc import Sequence

from daemon.cluster.policy.revert_targets import find_last_good
from daemon.cluster.policy.revisions import has_changed_only_config, is_recorded_undo
from daemon.model.account import Advice
from daemon.model.canary import Canary, CanaryRef
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.oncall.accounts import config_maps
from daemon.rollback.policy.messages import pullback_command, revert_command
from daemon.traffic.controllers.kinds import controller_of

DEPLOY_FIX = Advice("Deploy a corrected version. The canary stays at 0% until then.")
CHECK_DEPENDENCIES = Advice("Check the dependencies of the service.")
IF_HARMFUL = "If the canary harms users, roll it back."


def roll_back(ref: CanaryRef, text: str = IF_HARMFUL, reason: str = "harms-users") -> Advice:
    return Advice(text, pullback_command("rollback", ref, f"--reason {reason}"))


def revert(canary: Canary, revisions: Sequence[CanaryRevision], condition: str = "") -> Advice:
    """Advises a revert, or the step that must take its place.

    The advice has no command where ``pullback revert`` would refuse. ``condition`` begins with "If".
    """
    command = ""
    log = canary.configuration
    if commit := config_maps.describe_commit(canary, log.list_needed_changes()):
        step = commit
    elif log.leftover is not None:
        step = "restore the earlier configuration too."
        command = revert_command(canary, find_last_good(canary, revisions))
    elif has_changed_only_config(canary, revisions):
        step = f"restore the earlier data of {' or '.join(canary.tracked_configs)}."
    elif is_recorded_undo(canary, revisions):
        step = "find the cause, and release a fix. A revert would deploy the version that this release has undone."
    else:
        target = find_last_good(canary, revisions)
        # A record only gives the target of the log its name. Stable can have run a version without one.
        named = [record for record in revisions if target is None or record.identity.has_images_of(target.version)]
        step = f"bring {_find_last_good(canary, revisions, named) or 'the last good version'} back."
        command = revert_command(canary, target)
    return Advice(f"{condition}, {step}" if condition else step[0].upper() + step[1:], command)


def _find_last_good(canary: Canary, revisions: Sequence[CanaryRevision], named: Sequence[CanaryRevision]) -> str:
    """Names the version that ``pullback revert`` restores. Returns "" if none of the ``named`` records shows it."""
    history = canary.configuration
    if history.serving and history.previous and history.serving.version.has_images_of(history.previous.version):
        return ""  # one record can stand for both
    passed = {canary.revision, *canary.failed_revisions}
    promoted = [
        (record.promoted_at, record.add_suffix(record.version))
        for record in named
        if record.promoted_at and record.phase is RevisionPhase.PROMOTED and record.revision not in passed
    ]
    _, version = max(promoted, default=(None, ""))
    # After a restart or a release of settings, this name would not tell the two apart.
    is_same = any(record.add_suffix(record.version) == version for record in revisions if record.revision in passed)
    return "" if is_same else version


def end_rollback(canary: Canary, condition: str) -> Advice:
    client = "the stage driver" if canary.stage_driven else "a person or a pipeline"
    client = "its controller" if canary.has_controller else client
    text = f"{condition}, end the rollback. The weight stays 0% until {client} raises it."
    return Advice(text, pullback_command("release", canary.ref))


def retry(canary: Canary, condition: str, *, is_rollback_active: bool) -> Advice:
    """Advises how to release a version again that was rolled back."""
    if not canary.has_controller:
        return end_rollback(canary, condition)  # only a person or a new version ends its rollback
    # An active rollback stops the same revision again.
    when = " once the rollback has completed" if is_rollback_active else ""
    return Advice(f"{condition}, deploy it again{when}.", controller_of(canary).commands(canary).retry)


def overrule(canary: Canary) -> Advice:
    text = "The detection has rolled this version back before. If it is wrong, overrule it for this version."
    return Advice(text, pullback_command("release", canary.ref, "--reason false-alarm"))


def finish(canary: Canary, text: str) -> tuple[Advice, ...]:
    """Advises how to give all requests to the new version, without the remaining steps of its release."""
    if canary.is_by_replicas:
        return (Advice(text),)
    if controller_of(canary).traits.copies_to_stable:
        text = f"{text.removesuffix('.')} (Flagger first sends all requests to stable, and then replaces its pods)."
    # With the revision, a late paste cannot promote the next version.
    revision = f" --revision {shlex.quote(canary.revision)}" if canary.revision else ""
    return (Advice(text, pullback_command("promote", canary.ref, f"--full{revision}")),)
