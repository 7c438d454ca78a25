"""Decides when a new revision takes over from a rolled-back one (invariant 6).

- A new revision, other ConfigMaps or Secrets, or a new analysis of the same revision ends a rollback.
- Pods serve the requests, and the name of a revision changes at another time than they do.
- Without a controller, the name changes first. So the rollback lasts until the pods are replaced.
- Flagger changes the name only at its next interval. So a rollback can already have been for the next revision's pods.
- Another Secret is a fix only if the failed release had changed nothing else.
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
"""A rollback as its record, or as the request in a replica's memory."""

_SAME_DEPLOYMENT = datetime.timedelta(seconds=2)
"""A replica can observe the weight of a deployment this much earlier than its pod template."""


def is_outdated(rollback: AnyRollback, canary: Canary | None, clock_tolerance: float) -> bool:
    """Whether the canary has another revision than the rollback, or a new analysis of the same one."""
    if canary is None or not rollback.revision or not canary.revision:
        return False
    return canary.revision != rollback.revision or _has_new_analysis(rollback, canary, clock_tolerance)


def _has_new_analysis(rollback: AnyRollback, canary: Canary, clock_tolerance: float) -> bool:
    """Whether the controller has begun to analyze the rolled-back revision again.

    With a rollback at 12:00:00 and a clock tolerance of 5 seconds, an analysis since 12:00:06 is new, and one since
    12:00:05 is not.
    """
    if rollback.analysis_id and rollback.analysis_id == canary.analysis_id:
        return False  # the analysis that a rollback was decided in is never new, whatever the clocks say (invariant 23)
    if isinstance(rollback, Rollback) and rollback.is_undated:
        return False  # an object that a person has written is for the analysis in which Pullback first sees it
    if not controller_of(canary).traits.repeats_analysis:
        return False

    started_at = canary.analysis_started_at
    if not canary.is_under_analysis or started_at is None:
        return False
    received_at = rollback.started_at if isinstance(rollback, Rollback) else rollback.received_at
    return started_at - received_at > datetime.timedelta(seconds=clock_tolerance)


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
    """Whether a new revision has ended the rollback, according to the snapshot."""
    tolerance = snapshot.limits.clock_tolerance
    return is_replaced(
        rollback, snapshot.canary, workload=snapshot.workload, stable=snapshot.stable_workload, tolerance=tolerance
    )


# -- without a controller


def describe_missing_pods(
    rollback: AnyRollback, canary: Canary | None, workload: Workload | None, stable: Workload | None
) -> str:
    """Why the rollback of an earlier revision still holds the canary at 0%. Empty if it does not."""
    if canary is None or workload is None or rollback.dry_run:
        return ""
    if canary.has_controller or canary.is_by_replicas:
        return ""  # a controller waits for the new pods itself, and a canary by replicas gets none while it is at 0%

    is_for_earlier_revision = bool(canary.revision) and rollback.revision not in {"", canary.revision}
    if not is_for_earlier_revision:
        return ""
    if isinstance(rollback, Rollback) and (_is_unevaluated(rollback) or _is_switched_off(rollback, canary, workload)):
        return ""

    has_any_status = workload.has_status or (stable is not None and stable.has_status)
    if not has_any_status:
        return ""  # no Deployment of this cluster reports its pods
    if workload.earlier_pods:
        return f"{workload.name} still has pods of an earlier version"
    if not (workload.replicas and workload.ready_replicas):
        return f"{workload.name} has no ready pod"
    return ""


def _is_unevaluated(record: Rollback) -> bool:
    """Whether a person has created the record, and Pullback has not evaluated the request yet."""
    return record.trigger is Trigger.MANUAL and not record.is_accepted


def _is_switched_off(record: Rollback, canary: Canary, workload: Workload) -> bool:
    """Whether the new deployment asks for neither pods nor a weight. Nothing would ever replace the pods then."""
    if workload.replicas or workload.earlier_pods or canary.advance_request is not None:
        return False
    # Replicas that Pullback has removed return by themselves.
    is_scaled_down_by_pullback = record.cleanup is not None and record.cleanup.scaled_from > 0
    return not is_scaled_down_by_pullback


def awaits_pods(snapshot: CanarySnapshot) -> bool:
    """Whether the active rollback is that of an earlier revision, and waits for the pods of the new one."""
    request = snapshot.request
    if request is None or (snapshot.record is not None and _is_unevaluated(snapshot.record)):
        return False
    return bool(describe_missing_pods(request, snapshot.canary, snapshot.workload, snapshot.stable_workload))


def has_held_fix(snapshot: CanarySnapshot) -> bool:
    """Whether any rollback keeps a new revision at 0%. A person can roll that revision back too."""
    return any(
        record.is_active and describe_missing_pods(record, snapshot.canary, snapshot.workload, snapshot.stable_workload)
        for record in snapshot.records
    )


def plan_weight_request(snapshot: CanarySnapshot) -> tuple[RequestWeight, ...]:
    """Keeps the weight that was deployed with the new revision, so that it applies when the pods are replaced.

    Example: a fix is deployed with the weight 10% while the rolled-back pods still run. The rollback sets the route
    back to 0%, and this step stores a request for 10%.
    """
    canary = snapshot.canary
    if canary is None or canary.stage_driven:
        return ()  # the stage driver has its own weights
    if not awaits_pods(snapshot):
        return ()
    raised = _find_raised(canary, snapshot.routes) or _find_raised(canary, _find_undone(snapshot))
    if not (raised and snapshot.has_recorded_zero):
        return ()

    # A deployment writes its route objects one after the other, so the rules of the earlier ones are known already.
    request = canary.advance_request
    known = dict(request.rules) if request is not None and request.revision == canary.revision else {}
    rules = known | _read_rule_weights(raised)
    if rules == known:
        return ()

    writer = next(iter(raised[0].writers), "a deployment")
    step = RequestWeight(
        canary=canary.ref, revision=canary.revision, weight=max(rules.values()), by=writer, rules=tuple(rules.items())
    )
    return (step,)


def _read_rule_weights(routes: Iterable[RouteStatus]) -> dict[str, float]:
    """The canary's percentage in each weighted rule of the routes, by the name of the rule."""
    return {
        name_rule(route.ref, path.path): round(100 * path.fraction, 4)
        for route in routes
        for path in route.paths
        if path.weighted
    }


def _find_undone(snapshot: CanarySnapshot) -> tuple[RouteStatus, ...]:
    """The routes before the last correction, if that correction has undone the weight of the new revision.

    That is so if the pod template was written by then, and the correction is newer than ``_SAME_DEPLOYMENT``. An
    earlier weight was for the revision that is rolled back.

    With a template from 12:00:00, a correction at 12:00:01 counts before 12:00:03. One at 11:59:59 never counts.
    """
    undone_at = snapshot.drift.last_at
    changed_at = snapshot.workload.template_changed_at if snapshot.workload is not None else None
    if undone_at is None or changed_at is None:
        return ()
    is_same_deployment = changed_at <= undone_at and snapshot.now - undone_at < _SAME_DEPLOYMENT
    return snapshot.drift.undone if is_same_deployment else ()


def _find_raised(canary: Canary, routes: Iterable[RouteStatus]) -> list[RouteStatus]:
    """The routes in the canary's own namespace that give it a weight."""
    return [route for route in routes if route.ref.namespace == canary.ref.namespace and route.has_weight]


# -- with Flagger


def find_unnoticed_template(canary: Canary, workload: Workload | None, revisions: Iterable[CanaryRevision]) -> str:
    """The hash of a pod template that has ready pods, although Flagger's status still names the one before it.

    The result is empty if there is no such template. With 3 ready pods, of which 2 can run an earlier template, at
    least one runs the new one.
    """
    if workload is None or not controller_of(canary).traits.polls_gates or not canary.is_under_analysis:
        return ""

    named_templates = {record.template_hash for record in revisions if record.revision == canary.revision}
    is_new = bool(named_templates) and workload.template_hash not in named_templates
    has_ready_pods = workload.ready_replicas > workload.earlier_pods
    return workload.template_hash if is_new and has_ready_pods else ""


def name_replaced(canary: Canary, workload: Workload | None, record: CanaryRevision | None) -> str:
    """The version of the canary's revision, if the workload has the next one. ``record`` is that of the revision."""
    has_next = canary.phase in ANALYSED_PHASES and is_template_replaced(record, workload)
    return record.version if record is not None and has_next else ""


def name_version(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """The version that a rollback stops. It leaves a newer one alone, unless the pods of that one have served."""
    if find_served_template(snapshot, request):
        return snapshot.version
    return snapshot.traffic.replaced_version or snapshot.version


def find_served_template(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """The template that Flagger has not noticed yet, if it was deployed before the problem began. Otherwise empty.

    With an alert since 12:00, a template from 11:59 is rolled back too. One from 12:01 is not: it can be the fix.
    """
    changed_at = snapshot.workload.template_changed_at if snapshot.workload is not None else None
    if changed_at is None:
        return ""
    problem_began_at = min(request.alert.starts_at, request.received_at) if request.alert else request.received_at
    return snapshot.traffic.unnoticed_template if changed_at <= problem_began_at else ""


def find_inheritance(
    canary: Canary, workload: Workload | None, records: Sequence[Rollback], revisions: Iterable[CanaryRevision]
) -> tuple[Rollback | None, str]:
    """The earlier rollback that also applies to the present analysis, and why. ``(None, "")`` if there is none."""
    if inherited := find_inherited(canary, workload, records):
        return inherited, f"the pods of this revision had the requests at the time of Rollback {inherited.name}"

    unchanged = _find_unchanged(canary, records)
    if unchanged is None or _was_promoted_since(unchanged, revisions):
        return None, ""
    retry = controller_of(canary).commands(canary).retry
    advice = f"; if it is the fix: {retry}" if retry else ""
    return unchanged, f"only a Secret has changed since Rollback {unchanged.name}{advice}"


def find_inherited(canary: Canary, workload: Workload | None, records: Iterable[Rollback]) -> Rollback | None:
    """The latest rollback, if it was for the pods of this revision before Flagger had a name for them."""
    real = (record for record in records if not record.is_rehearsal)
    last = max(real, key=lambda record: record.started_at, default=None)
    if last is None or workload is None or last.released_by or last.trigger is Trigger.CONTROLLER:
        return None

    was_for_these_pods = bool(last.next_template) and last.next_template == workload.template_hash
    if not was_for_these_pods or canary.phase is not CanaryPhase.PROGRESSING:
        return None
    has_new_name = canary.revision not in {last.revision, canary.promoted_revision}
    return last if has_new_name else None


def _find_unchanged(canary: Canary, records: Iterable[Rollback]) -> Rollback | None:
    """The latest rollback of this revision, if Flagger analyses the same fault again because a Secret has changed."""
    real = (record for record in records if record.revision == canary.revision and not record.is_rehearsal)
    last = max(real, key=lambda record: record.started_at, default=None)
    if last is None or last.released_by or not last.config_digests:
        return None
    if last.is_finished and last.timeline.zeroed_at is None:
        return None  # it has only told people of an alert

    # An outdated cache can have an earlier analysis. If Flagger's clock is behind, only its write dates a later one.
    times = filter(None, (canary.analysis_started_at, canary.status_written_at))
    if canary.phase is not CanaryPhase.PROGRESSING or all(time < last.started_at for time in times):
        return None
    return last if _has_same_fault(canary, last) else None


def _has_same_fault(canary: Canary, rollback: Rollback) -> bool:
    """Whether only a Secret has changed since the rollback of this revision, and that change is no fix.

    Machines rotate Secrets. So another Secret is a fix only if the failed release had changed nothing else.

    Example: stable has the digests ``c1/s1`` (ConfigMaps/Secrets), and the same pod template as the canary. After the
    rollback of ``c2/s1``, ``c2/s2`` has the same fault. After the rollback of ``c1/s2``, ``c1/s3`` can be the fix.
    """
    failed_config_maps = _read_config_maps_digest(rollback.config_digests)
    has_same_config_maps = _read_config_maps_digest(canary.config_digests) == failed_config_maps
    if not (has_same_config_maps and has_other_configs(rollback, canary)):
        return False

    had_new_template = canary.revision != canary.promoted_revision
    had_new_config_maps = _read_config_maps_digest(canary.stable_config_digests) != failed_config_maps
    return had_new_template or had_new_config_maps


def _read_config_maps_digest(config_digests: str) -> str | None:
    """The part of ``Canary.config_digests`` that covers the ConfigMaps. None if there are no digests."""
    return config_digests.partition("/")[0] if config_digests else None


def _was_promoted_since(rollback: Rollback, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether the revision of the rollback was promoted after the rollback began."""
    promotions = (record.milestones.promoted_at for record in revisions if record.revision == rollback.revision)
    return any(promoted_at is not None and promoted_at > rollback.started_at for promoted_at in promotions)
