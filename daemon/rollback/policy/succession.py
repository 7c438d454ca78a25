"""Decides when a new revision takes over from a rolled-back one (invariant 6).

Pods serve the requests, and the name of a revision changes at another time than they do. Without a controller, it
changes first, so the rollback lasts until the pods are replaced. Flagger changes it only at its next interval, so a
rollback can already have been for the pods of the next revision.
"""

import datetime
from collections.abc import Iterable, Sequence

from daemon.cluster.policy.revisions import ANALYSED_PHASES, is_template_replaced
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.decision import CanarySnapshot, RollbackRequest
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, Trigger
from daemon.model.route import RouteStatus, name_rule
from daemon.model.steps import RequestWeight
from daemon.traffic.controllers.kinds import controller_of

type AnyRollback = Rollback | RollbackRequest

_SAME_DEPLOYMENT = datetime.timedelta(seconds=2)
"""A replica can observe the weight of a deployment this much earlier than its pod template."""


def is_outdated(rollback: AnyRollback, canary: Canary | None, clock_tolerance: float) -> bool:
    """Whether the canary has another revision than the rollback, or a new analysis of the same one.

    The analysis that a rollback was decided in is never new, whatever the clocks say (invariant 23). An object that a
    person has written is for the analysis in which Pullback first sees it.
    """
    if canary is None or not rollback.revision or not canary.revision:
        return False
    if canary.revision != rollback.revision:
        return True
    is_own_analysis = bool(rollback.analysis_id) and rollback.analysis_id == canary.analysis_id
    is_new_request = isinstance(rollback, Rollback) and rollback.is_undated
    if is_own_analysis or is_new_request or not controller_of(canary).traits.repeats_analysis:
        return False
    received_at = rollback.started_at if isinstance(rollback, Rollback) else rollback.received_at
    started_at = canary.analysis_started_at
    tolerance = datetime.timedelta(seconds=clock_tolerance)
    return canary.is_under_analysis and started_at is not None and started_at - received_at > tolerance


def has_other_configs(rollback: AnyRollback, canary: Canary | None) -> bool:
    """Whether the controller analyses other ConfigMaps or Secrets than those that were rolled back."""
    if canary is None or not (canary.is_under_analysis and canary.config_hash):
        return False
    return rollback.checksum not in {"", canary.checksum}


def is_for_other_release(rollback: AnyRollback, canary: Canary) -> bool:
    """Whether the canary has another revision, or other ConfigMaps or Secrets, than the rollback."""
    return rollback.revision != canary.revision or has_other_configs(rollback, canary)


def is_replaced(
    rollback: AnyRollback, canary: Canary | None, workload: Workload | None, stable: Workload | None, tolerance: float
) -> bool:
    """Whether a new revision has ended the rollback."""
    is_new = is_outdated(rollback, canary, tolerance) or has_other_configs(rollback, canary)
    return is_new and not describe_missing_pods(rollback, canary, workload, stable)


def is_replaced_in(snapshot: CanarySnapshot, rollback: AnyRollback) -> bool:
    tolerance = snapshot.limits.clock_tolerance
    return is_replaced(
        rollback, snapshot.canary, workload=snapshot.workload, stable=snapshot.stable_workload, tolerance=tolerance
    )


# -- without a controller


def describe_missing_pods(
    rollback: AnyRollback, canary: Canary | None, workload: Workload | None, stable: Workload | None
) -> str:
    """Why the rollback of an earlier revision still holds the canary at 0%. Empty if it does not.

    A controller waits for the new pods itself. A canary by replicas gets none while it is at 0%.
    """
    if canary is None or workload is None or canary.has_controller or canary.is_by_replicas or rollback.dry_run:
        return ""
    if rollback.revision in {"", canary.revision} or not canary.revision:
        return ""
    if isinstance(rollback, Rollback) and (_is_unevaluated(rollback) or _is_switched_off(rollback, canary, workload)):
        return ""
    if not workload.has_status and not (stable is not None and stable.has_status):
        return ""  # no Deployment of this cluster reports its pods
    if workload.earlier_pods:
        return f"{workload.name} still has pods of an earlier version"
    return "" if workload.replicas and workload.ready_replicas else f"{workload.name} has no ready pod"


def _is_unevaluated(record: Rollback) -> bool:
    return record.trigger is Trigger.MANUAL and not record.is_accepted


def _is_switched_off(record: Rollback, canary: Canary, workload: Workload) -> bool:
    """The deployment asks for neither pods nor a weight. Replicas that Pullback has removed return by themselves."""
    is_expected = canary.advance_request is not None or (record.cleanup is not None and record.cleanup.scaled_from > 0)
    return not (workload.replicas or workload.earlier_pods or is_expected)


def awaits_pods(snapshot: CanarySnapshot) -> bool:
    """Whether the active rollback is that of an earlier revision."""
    request = snapshot.request
    if request is None or (snapshot.record is not None and _is_unevaluated(snapshot.record)):
        return False
    return bool(describe_missing_pods(request, snapshot.canary, snapshot.workload, snapshot.stable_workload))


def has_held_fix(snapshot: CanarySnapshot) -> bool:
    """Whether any rollback keeps a new revision at 0%. A person can roll that revision back too."""
    workloads = snapshot.workload, snapshot.stable_workload
    return any(one.is_active and describe_missing_pods(one, snapshot.canary, *workloads) for one in snapshot.records)


def plan_weight_request(snapshot: CanarySnapshot) -> tuple[RequestWeight, ...]:
    """Keeps the weight that was deployed with the new revision, so that it applies when the pods are replaced.

    The stage driver has its own weights.
    """
    canary = snapshot.canary
    if canary is None or canary.stage_driven or not awaits_pods(snapshot):
        return ()
    raised = _find_raised(canary, snapshot.routes) or _find_raised(canary, _find_undone(snapshot))
    if not (raised and snapshot.has_recorded_zero):
        return ()
    # A deployment writes its route objects one after the other, so the rules of the earlier ones are known already.
    request = canary.advance_request
    known = dict(request.rules) if request is not None and request.revision == canary.revision else {}
    rules = known | {
        name_rule(route.ref, path.path): round(100 * path.fraction, 4)
        for route in raised
        for path in route.paths
        if path.weighted
    }
    if rules == known:
        return ()
    by = next(iter(raised[0].writers), "a deployment")
    return (
        RequestWeight(
            canary=canary.ref, revision=canary.revision, weight=max(rules.values()), by=by, rules=tuple(rules.items())
        ),
    )


def _find_undone(snapshot: CanarySnapshot) -> tuple[RouteStatus, ...]:
    """The routes before the last correction, if the pod template was written by then. An earlier weight was for the
    revision that is rolled back."""
    undone_at = snapshot.drift.last_at
    changed_at = snapshot.workload and snapshot.workload.template_changed_at
    is_same = undone_at and changed_at and changed_at <= undone_at and snapshot.now - undone_at < _SAME_DEPLOYMENT
    return snapshot.drift.undone if is_same else ()


def _find_raised(canary: Canary, routes: Iterable[RouteStatus]) -> list[RouteStatus]:
    own = (one for one in routes if one.ref.namespace == canary.ref.namespace)
    return [one for one in own if one.has_weight]


# -- with Flagger


def find_unnoticed_template(canary: Canary, workload: Workload | None, revisions: Iterable[CanaryRevision]) -> str:
    """The pod template that has ready pods, although Flagger's status still names the one before it."""
    if workload is None or not controller_of(canary).traits.polls_gates or not canary.is_under_analysis:
        return ""
    named = {one.template_hash for one in revisions if one.revision == canary.revision}
    is_new = bool(named) and workload.template_hash not in named
    return workload.template_hash if is_new and workload.ready_replicas > workload.earlier_pods else ""


def name_replaced(canary: Canary, workload: Workload | None, record: CanaryRevision | None) -> str:
    """The version of the canary's revision, if the workload has the next one. ``record`` is that of the revision."""
    has_next = canary.phase in ANALYSED_PHASES and is_template_replaced(record, workload)
    return record.version if record is not None and has_next else ""


def name_version(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """The version that a rollback stops. It leaves a newer one alone, unless the pods of that one have served."""
    replaced = "" if find_served_template(snapshot, request) else snapshot.traffic.replaced_version
    return replaced or snapshot.version


def find_served_template(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """The unnoticed template, unless it was deployed after the problem began. It can then be the fix."""
    changed_at = snapshot.workload.template_changed_at if snapshot.workload is not None else None
    began_at = min(request.alert.starts_at, request.received_at) if request.alert else request.received_at
    return snapshot.traffic.unnoticed_template if changed_at is not None and changed_at <= began_at else ""


def find_inheritance(
    canary: Canary, workload: Workload | None, records: Sequence[Rollback], revisions: Iterable[CanaryRevision]
) -> tuple[Rollback | None, str]:
    """The earlier rollback that also applies to the present analysis, and why."""
    if last := find_inherited(canary, workload, records):
        return last, f"the pods of this revision had the requests at the time of Rollback {last.name}"
    if (last := _find_unchanged(canary, records)) and not _was_promoted_since(last, revisions):
        retry = controller_of(canary).commands(canary).retry
        return last, f"only a Secret has changed since Rollback {last.name}" + (
            retry and f"; if it is the fix: {retry}"
        )
    return None, ""


def find_inherited(canary: Canary, workload: Workload | None, records: Iterable[Rollback]) -> Rollback | None:
    """The latest rollback, if it was for the pods of this revision before Flagger had a name for them."""
    real = (one for one in records if not one.is_rehearsal)
    last = max(real, key=lambda one: one.started_at, default=None)
    if last is None or workload is None or last.released_by or last.next_template != workload.template_hash:
        return None
    is_next = canary.phase is CanaryPhase.PROGRESSING and canary.revision not in {
        last.revision,
        canary.promoted_revision,
    }
    return last if is_next and last.next_template and last.trigger is not Trigger.CONTROLLER else None


def _find_unchanged(canary: Canary, records: Iterable[Rollback]) -> Rollback | None:
    """The latest rollback of this revision, if Flagger analyses the same fault again because a Secret has changed.

    Machines rotate Secrets. So another Secret is a fix only if the failed release had changed nothing else.
    """
    real = (one for one in records if one.revision == canary.revision and not one.is_rehearsal)
    last = max(real, key=lambda one: one.started_at, default=None)
    started_at = canary.analysis_started_at
    if last is None or last.released_by or not last.config_digests:
        return None
    if last.is_finished and last.timeline.zeroed_at is None:
        return None  # it has only told people of an alert
    if canary.phase is not CanaryPhase.PROGRESSING or started_at is None or started_at < last.started_at:
        return None
    current, failed, stable = (
        one.partition("/")[0] if one else None
        for one in (canary.config_digests, last.config_digests, canary.stable_config_digests)
    )
    has_fault = canary.revision != canary.promoted_revision or stable != failed
    return last if has_fault and current == failed and has_other_configs(last, canary) else None


def _was_promoted_since(record: Rollback, revisions: Iterable[CanaryRevision]) -> bool:
    promotions = (one.milestones.promoted_at for one in revisions if one.revision == record.revision)
    return any(at is not None and at > record.started_at for at in promotions)
