"""The health after a revert, and after a promotion that ``pullback revert`` cannot undo. Pure."""

import dataclasses
from collections.abc import Iterable

from daemon.core.cluster.policy.revisions import has_changed_only_config, is_recorded_undo
from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.status.policy.canary_health import CanaryHealth, HealthState, describe_cause
from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import UNDONE_REVERT, Rollback, Trigger


def find_current_rollbacks(
    canary: Canary, records: Iterable[Rollback], revisions: Iterable[CanaryRevision]
) -> list[Rollback]:
    """Those of the canary's revision. A revert has settled them, unless the version has returned as a canary."""
    own = [one for one in records if one.revision == canary.revision]
    if any(one.phase is RevisionPhase.REVERTED for one in revisions if one.revision == canary.revision):
        return [one for one in own if one.trigger is Trigger.RETURN and one.requested_by != UNDONE_REVERT]
    return own


def describe_undone_revert(
    canary: Canary, workload: Workload | None, records: Iterable[Rollback]
) -> CanaryHealth | None:
    """``workload`` is the one that a revert writes."""
    if workload is None or workload.undone_revert is None or canary.is_under_analysis:
        return None
    for record in records:
        is_current = record.started_at >= workload.undone_revert.at and not record.released_by
        if record.requested_by == UNDONE_REVERT and is_current:
            return CanaryHealth(
                HealthState.ACTION_REQUIRED,
                f"Users get {', '.join(workload.images)} again. {describe_cause(record)}",
                record.started_at,
                f"Commit the last good version of {workload.name} to Git or to the Helm values.",
                affects_users=True,
            )
    return None


def replace_refused_revert(health: CanaryHealth, canary: Canary, revisions: Iterable[CanaryRevision]) -> CanaryHealth:
    if health.command != pullback_command("revert", canary.ref):
        return health
    revisions = tuple(revisions)
    if has_changed_only_config(canary, revisions):
        step = f"Restore the earlier content of {' or '.join(canary.tracked_configs)}."
    elif is_recorded_undo(canary, revisions):
        step = "Find the cause, and release a fix. A revert would deploy the version that this release has undone."
    else:
        return health
    return dataclasses.replace(health, next_step=step, command="")
