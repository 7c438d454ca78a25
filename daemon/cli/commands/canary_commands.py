"""``pullback pause``, ``resume`` and ``promote``: write annotations on a canary.

The daemon reads these annotations. RBAC decides who may write them.
"""

import argparse
import asyncio
import dataclasses
from typing import Any

from daemon.app.gitops import build_owners
from daemon.cli import arguments, cluster, daemon_check, gitops, seen_version
from daemon.cli.cluster import AnnotationChange, CanaryReading
from daemon.cli.commands.full_promotion import FullPromotion
from daemon.cli.output import terminal
from daemon.cluster.policy import freezes
from daemon.follow_ups.helm import policy
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.freeze_client import KubernetesFreezeClient
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryRef, Controller
from daemon.model.field_owner import FieldOwner
from daemon.model.freeze import Passage
from daemon.model.weights import FULL_PERCENT, exceeds
from daemon.oncall.actions import user_actions
from daemon.oncall.actions.confirmations import Intent
from daemon.oncall.actions.full_promotion import Progress
from daemon.oncall.status.policy import trust
from daemon.oncall.status.policy.deployed_version import is_deployed
from daemon.oncall.status.policy.freezes import describe_passage
from daemon.oncall.status.query_service import CanaryStatus
from daemon.release.enforcement.policy import holds
from daemon.release.enforcement.policy.limit_plan import plan_limit
from daemon.release.gates.policy import stages
from daemon.rollback.policy import lasting_pause, messages
from daemon.settings import Settings
from daemon.traffic.controllers import argo_hold
from daemon.traffic.controllers.kinds import CONTROLLERS, NO_CONTROLLER
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit
from daemon.util import errors
from daemon.util.parsing import text

_PAUSE = (annotations.PAUSED, annotations.PAUSED_BY, annotations.PAUSED_REASON, annotations.PAUSED_WEIGHT)


# -- pause and resume


def run_pause(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options, checks_access=False)
    ref = arguments.read_canary_ref(options, settings)
    document, controller, owner = asyncio.run(_pause(settings, ref, options.reason, options.revision))
    rollbacks = trust.describe_rollbacks(daemon_check.read_doubt(settings))
    state = "paused" if document["changed"] else "already paused"
    is_undone = owner is not None and owner.undoes
    effect = owner.describe("the pause") if owner and owner.may_undo else CONTROLLERS[controller].texts.pause_effect
    table = (
        f"{ref} {state} {messages.describe_pause(document)}\n"
        f"  {effect}; {rollbacks}\n"
        f"  to resume: pullback resume {ref.name} -n {ref.namespace}"
    )
    terminal.print_document(document, options.output, table=table)
    return 1 if is_undone else 0


async def _pause(
    settings: Settings, ref: CanaryRef, reason: str, revision: str | None
) -> tuple[dict[str, Any], Controller, FieldOwner | None]:
    """Pauses the canary. Returns the result document, the controller, and the GitOps object that states ``spec.paused``
    of a Rollout."""
    async with cluster.connect(settings) as client:
        user = annotations.limit_text(await cluster.read_user_or_login(client))
        owner: FieldOwner | None = None

        async def plan() -> AnnotationChange:
            nonlocal owner
            canary = await cluster.read_canary(settings, client, ref)
            await seen_version.require(settings, client, canary=canary, seen=revision, intent=Intent("pause", reason))
            if not canary.hold_webhook_types:
                user_actions.require_gate_webhooks(canary)
            owner = owner or await gitops.warn_about_pause(build_owners(settings, client), canary)
            return AnnotationChange(canary, {} if canary.paused else begin_pause(user, reason))

        change, canary = await cluster.change_annotations(client, plan)
        await apply_to_rollout(client, canary)

    document = {
        "namespace": ref.namespace,
        "name": ref.name,
        "paused": canary.paused,
        "changed": bool(change.annotations),
        "by": canary.paused_by or None,
        "reason": canary.paused_reason or None,
    }
    return document, canary.controller, owner


def begin_pause(user: str, reason: str) -> dict[str, str | None]:
    begun = dict(zip(_PAUSE, ("true", user, annotations.limit_text(reason) or None, None), strict=True))
    return begun | {annotations.ACTION_BY: None}  # kubectl can end this pause, and writes no name


def end_pause(canary: Canary) -> dict[str, str | None]:
    return dict.fromkeys(_PAUSE if canary.paused else ())


def run_resume(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    document = asyncio.run(
        _resume(settings, ref, end_alert_pauses=options.alerts, reason=options.reason, revision=options.revision)
    )
    lines = [f"{ref} {'resumed' if document['changed'] else 'was not paused'}"]
    if document.get("freeze"):
        lines.append(f"  {document['freeze']}")
    if document.get("held"):
        lines.append("  still held, because no pod of the canary is ready")
    if document["alerts"]:
        lines.append(f"  still paused by alerts: {text.to_single_line(messages.describe_alerts(document['alerts']))}")
        lines.append(f"  to ignore them until they start anew: pullback resume {ref.name} -n {ref.namespace} --alerts")
    terminal.print_document(document, options.output, table=daemon_check.add_absence("\n".join(lines), settings))
    return 0


async def _resume(
    settings: Settings, ref: CanaryRef, *, end_alert_pauses: bool, reason: str, revision: str | None
) -> dict[str, Any]:
    async with cluster.connect(settings) as client:
        user = await cluster.read_user_or_login(client)

        async def plan() -> AnnotationChange:
            canary = await cluster.read_canary(settings, client, ref)
            await seen_version.require(settings, client, canary=canary, seen=revision, intent=Intent("resume", reason))
            changes = end_pause(canary)
            if canary.is_held:
                changes |= holds.end_by_hand(canary, user)
            if end_alert_pauses:
                changes |= lasting_pause.end_by_hand(canary, client.clock.now())
            return AnnotationChange(canary, _with_reason(changes, user, reason))

        async def let_through() -> tuple[Canary, bool]:
            return await _let_through(settings, client, canary=canary, person=Passage(user, reason), revision=revision)

        change, canary = await cluster.change_annotations(client, plan)
        canary, has_passed = await user_actions.retry_conflicts(let_through, "Freeze")
        await apply_to_rollout(client, canary)

    passage = f"{describe_passage(canary)}; later ones are {canary.freeze}"
    return {
        "namespace": ref.namespace,
        "name": ref.name,
        "paused": canary.paused,
        "changed": bool(change.annotations) or has_passed,
        **({"held": True} if canary.is_held else {}),
        **({"freeze": passage} if canary.freeze else {}),
        "alerts": [
            {"alertname": one.alertname, "since": one.starts_at.isoformat()} for one in canary.active_alert_pauses
        ],
    }


async def _let_through(
    settings: Settings, client: KubernetesClient, canary: Canary, person: Passage, revision: str | None
) -> tuple[Canary, bool]:
    """Gives the canary a passage through the freeze of its namespace, if it needs one. The freeze itself stays.

    Returns the canary with its freeze, and whether it has got a passage.
    """
    writer = KubernetesFreezeClient(client)
    try:
        await writer.read(canary.ref.namespace)
    except errors.NotFound:
        return canary, False
    except errors.Rejected as error:
        terminal.print_warning(f"a freeze would still hold {canary.ref}, because you may not read it: {error}")
        return canary, False

    # Only the workload shows a version that the controller has not noticed.
    scope = await cluster.limit_to_permitted(settings, client, canary.ref.namespace)
    reading = await cluster.read_canary_status(scope, client, canary.ref)
    await seen_version.require_in(reading.status, client, revision, Intent("resume", person.reason))
    store = reading.view.store
    canary = reading.status.canary
    freeze = store.freeze(canary.ref.namespace)
    state = canary.freeze
    if freeze is None or state is None or not (state.holds or state.is_stable_replaced):
        return canary, False

    by = annotations.limit_text(person.by)
    reason = annotations.limit_text(person.reason)
    await store.put_answer(writer.add_passage(freeze, canary.ref.name, freezes.let_through(canary, state, by, reason)))
    return store.canary(canary.ref) or canary, True


async def apply_to_rollout(client: KubernetesClient, canary: Canary) -> None:
    """Writes the beginning or end of a pause to a Rollout. A Rollout asks no gate, so its pause must begin and end
    without the daemon too."""
    canaries = KubernetesCanaryClient(client, {canary.ref: canary}.get)

    async def attempt() -> None:
        latest = await canaries.read(canary.ref)
        plan = plan_limit(
            canary=latest, hold=holds.NextHold(latest.hold), limit=find_limit(LimitFacts(latest)), weight=None, now=now
        )
        if plan.annotations:
            latest = await canaries.annotate(latest, plan.annotations)
        enforcement = plan.enforcement
        if latest.is_paused and argo_hold.needs_daemon(latest) and not enforcement.ready_delay:
            enforcement = dataclasses.replace(enforcement, is_paused=True)  # a daemon that runs lets the checks go on
        if enforcement.changes_controller:
            await canaries.restrain(latest, enforcement)

    now = client.clock.now()
    try:
        if canary.progress is not None:
            await user_actions.retry_conflicts(attempt, "Rollout")
    except errors.PullbackError as error:
        terminal.print_warning(f"only the daemon can apply this to the Rollout {canary.ref}: {error}")


def _with_reason(changes: dict[str, str | None], user: str, reason: str) -> dict[str, str | None]:
    """Adds the reason to the changes, and the user if they end a pause.

    A hold and a request for a weight have the name of their person. The end of a pause leaves none.
    """
    name = {annotations.ACTION_BY: annotations.limit_text(user)} if annotations.PAUSED in changes else {}
    return changes and changes | name | {annotations.ACTION_REASON: annotations.limit_text(reason) or None}


# -- promote


def run_promote(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    if options.full:
        result = asyncio.run(_promote_fully(settings, ref, options.revision, options.reason or "full promotion"))
        summary = {"namespace": ref.namespace, "name": ref.name, "result": result}
        terminal.print_document(summary, options.output, table=f"{ref}: {result}")
        return 0
    document = asyncio.run(
        _promote(settings, ref, weight=options.weight, revision=options.revision, reason=options.reason)
    )
    is_manual = document["controller"] == NO_CONTROLLER.traits.name
    table = _format_weight_request(document) if is_manual else _format_advance(document)
    terminal.print_document(document, options.output, table=daemon_check.add_absence(table, settings))
    return 0


async def _promote_fully(settings: Settings, ref: CanaryRef, revision: str | None, reason: str) -> str:
    """Promotes the version without its remaining steps, and returns the result as a line for the person."""
    follow = f"to follow: {messages.pullback_command('status', ref)}"
    async with cluster.connect(settings) as client:
        await _wake_frozen_controller(settings, client, ref=ref, revision=revision, reason=reason)
        promotion = FullPromotion(settings, client, ref=ref, revision=revision, reason=reason)
        reading, progress = await promotion.wait()
        canary = reading.status.canary
        if progress is Progress.PROMOTED:
            return f"revision {canary.revision} is already promoted"

        if canary.has_controller:
            await promotion.instruct_controller()
            return f"{canary.controller} promotes revision {canary.revision} without its remaining steps; {follow}"

        if canary.is_frozen:
            await _resume(settings, ref, end_alert_pauses=False, reason=reason, revision=canary.release)
        try:
            await _promote(settings, ref, weight=FULL_PERCENT, revision=canary.revision, reason=reason)
        except errors.PullbackError:
            # An earlier paste of this command can have taken effect since the first read.
            _, progress = await promotion.wait()
            if progress is not Progress.PROMOTED:
                raise
            return f"revision {canary.revision} is already promoted"
        if canary.stage_driven and (missing := await promotion.approve()):
            return f"100% is requested, but {missing} more must approve it, for example with the same command"
        return f"Pullback sets revision {canary.revision} to 100% when its checks pass and no alert holds it; {follow}"


async def _wake_frozen_controller(
    settings: Settings, client: KubernetesClient, ref: CanaryRef, revision: str | None, reason: str
) -> None:
    """Lets the deployed version through a freeze that keeps Flagger from noticing it.

    A full promotion waits until Flagger has noticed the version, and a freeze suspends Flagger.
    """
    status = (await cluster.read_canary_status(settings, client, ref)).status
    canary = status.canary
    freeze = status.canary.freeze
    if freeze and freeze.waits and canary.is_resting and is_deployed(revision, canary, status.deployed):
        await _let_through(
            settings, client, canary=canary, person=Passage(await cluster.read_user(client), reason), revision=revision
        )


async def _promote(
    settings: Settings, ref: CanaryRef, weight: float, revision: str | None, reason: str
) -> dict[str, Any]:
    async with cluster.connect(settings) as client:
        user = await cluster.read_user(client)

        async def plan() -> AnnotationChange:
            nonlocal revision
            reading = await cluster.read_canary_status(settings, client, ref)
            user_actions.require_gates(reading.status.canary, allow_manual=True)
            await seen_version.require_in(reading.status, client, revision)
            analysed = user_actions.require_analysis(reading.status, revision)
            canary = reading.status.canary
            changes = plan_advance(reading.status, weight, analysed, user)
            # After a conflict, the request is still for the version of the first attempt.
            revision = reading.status.deployed_release
            if not canary.has_controller:
                await gitops.check_weight(build_owners(settings, client), reading.view, canary, weight)
            return AnnotationChange(canary, _with_reason(changes, user, reason), reading)

        change, canary = await cluster.change_annotations(client, plan)
        assert change.reading is not None  # noqa: S101 - ``plan`` sets it
        if warning := policy.describe_client_side_apply(change.reading.view.store.own_routes(canary)):
            terminal.print_warning(warning)
        return _describe_promotion(change.reading, change.reading.describe(canary)) | {
            "changed": bool(change.annotations),
            "resumed": annotations.PAUSED in change.annotations,
        }


def plan_advance(status: CanaryStatus, weight: float, revision: str, user: str) -> dict[str, str | None]:
    """Returns the annotations that request a higher weight. Raises ``PullbackError`` if the weight would not rise."""
    canary = status.canary
    current = status.weight
    next_weight = _next_weight(status)
    if current is None:
        raise errors.PullbackError(f"{canary.ref}: the weight on its routes is unknown")
    if not exceeds(weight, current):
        raise errors.PullbackError(
            f"{canary.ref} is at {current:g}%, and promote only raises the weight; to set it to 0%: "
            f"pullback rollback {canary.ref.name} -n {canary.ref.namespace} --reason …"
        )
    if next_weight is not None and exceeds(next_weight, weight):
        raise errors.PullbackError(
            f"{canary.ref} is at {current:g}%, and its next weight is {next_weight:g}%: expected --weight "
            f"{next_weight:g} or more, got {weight:g}"
        )
    if canary.is_frozen and not canary.has_controller:
        raise user_actions.refuse_in_freeze(canary)  # the step of a pipeline must not end a freeze, as it ends a pause

    advance = canary.advance_request
    is_requested = advance is not None and (advance.weight, advance.by, advance.revision) == (weight, user, revision)
    ends_pause = not canary.has_controller and canary.paused
    if is_requested and not ends_pause:
        return {}
    # Without a controller, a pause would undo the requested weight.
    ended = _PAUSE if ends_pause else ()
    return {
        annotations.ADVANCE_TO: f"{weight:g}",
        annotations.ADVANCE_BY: user,
        annotations.ADVANCE_REVISION: revision,
        **dict.fromkeys(ended),
        **holds.end_by_hand(canary, user),
    }


def _next_weight(status: CanaryStatus) -> float | None:
    canary = status.canary
    if not canary.weight_steps or status.weight is None:
        return None
    return stages.next_step_weight(canary.weight_steps, status.weight)


def _describe_promotion(reading: CanaryReading, canary: dict[str, Any]) -> dict[str, Any]:
    profile = reading.status.profile
    return {
        "namespace": canary["namespace"],
        "name": canary["name"],
        "revision": canary["revision"],
        "weight": canary["weight"],
        "advance": canary["advance"],
        "next": _next_weight(reading.status),
        "criteria": list(profile.rollout) if profile is not None else [],
        "approvals": cluster.count_required_approvals(reading.status),
        "gate": canary["gates"]["confirm-traffic-increase"],
        "controller": canary["controller"],
    }


def _format_advance(document: dict[str, Any]) -> str:
    advance = document["advance"]
    next_weight = document["next"]
    unchanged = "" if document["changed"] else " (unchanged)"
    following = "" if next_weight is None else f", next weight {next_weight:g}%"
    criteria = ", ".join(document["criteria"]) or "none"
    lines = [
        f"{document['namespace']}/{document['name']}: {messages.describe_advance(advance)}{unchanged}",
        f"  now at {document['weight']:g}%{following}; checks that must still pass: {criteria}",
        f"  confirm-traffic-increase: {text.to_single_line(messages.describe_answer(document['gate']))}",
    ]
    if advance["to"] >= FULL_PERCENT and document["approvals"]:
        lines.append("  the promotion still needs an approval")
    return "\n".join(lines)


def _format_weight_request(document: dict[str, Any]) -> str:
    """Formats the result of ``promote`` for a canary without a controller, whose requested weight Pullback sets
    itself."""
    advance = document["advance"]
    unchanged = "" if document["changed"] else " (unchanged)"
    resumed = "; the pause ends" if document["resumed"] else ""
    return (
        f"{document['namespace']}/{document['name']}: {advance['by']} requested {advance['to']:g}% for revision "
        f"{advance['revision']}, now at {document['weight']:g}%{unchanged}{resumed}\n"
        "  Pullback sets the weight when the checks pass and no alert or rollback prevents it; to follow: "
        f"pullback status {document['name']} -n {document['namespace']}"
    )
