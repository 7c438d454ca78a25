"""``pullback rollback`` and ``release``: create a ``Rollback`` object, or end one.

The daemon does the work. RBAC on ``Rollback`` objects decides who may request it.
"""

import argparse
import asyncio
import contextlib
import dataclasses
import datetime
from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.app.dependencies import Dependencies
from daemon.app.gitops import build_owners
from daemon.cli import arguments, cluster, gitops, seen_version
from daemon.cli.output import terminal
from daemon.cli.output.terminal import ProgressLine
from daemon.cluster.policy import overrules
from daemon.cluster.policy.bake_failures import has_reason
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import rollback_client
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.decision import Reason
from daemon.model.overrule import JudgedVersion
from daemon.model.rollback import NewRollback, Rollback, RollbackPhase, Trigger
from daemon.oncall.actions import clients, confirmations, user_actions
from daemon.oncall.actions.confirmations import OTHER_ACTION, Intent
from daemon.oncall.status import query_service
from daemon.rollback.policy import preconditions
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.settings import Settings
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors
from daemon.util.parsing import text

_POLL_SECONDS = 0.2
_AT_ZERO = frozenset({RollbackPhase.ZEROED, RollbackPhase.PROVED, RollbackPhase.COMPLETED, RollbackPhase.DRY_RUN})
_UNSUCCESSFUL = frozenset({RollbackPhase.FAILED, RollbackPhase.ESCALATED})


# -- rollback


def run_rollback(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options, checks_access=False)
    ref = arguments.read_canary_ref(options, settings)
    return request_rollback(
        settings,
        ref,
        reason=options.reason,
        dry_run=options.dry_run,
        wait=options.wait,
        output=options.output,
        revision=options.revision,
    )


def request_rollback(
    settings: Settings, ref: CanaryRef, *, reason: str, dry_run: bool, wait: float, output: str, revision: str | None
) -> int:
    """Requests a rollback, and prints the result.

    Returns the exit code: 0 if the canary is at 0% (with ``wait`` 0: if the rollback is requested), else 1.
    """
    clock = Dependencies().clock
    rollback, is_new = asyncio.run(
        start_rollback(settings, ref, reason=reason, dry_run=dry_run, wait=wait, revision=revision)
    )
    table = _format_rollback(rollback, is_new=is_new, wait=wait, now=clock.now)
    if rollback.phase is RollbackPhase.FAILED and has_reason(rollback, Reason.NO_ACTIVE_CANARY):
        table += asyncio.run(_advise_revert(settings, ref, reason))
    terminal.print_document(query_service.rollback_document(rollback), output, table=table)
    return 0 if wait == 0 or rollback.phase in _AT_ZERO else 1


async def _advise_revert(settings: Settings, ref: CanaryRef, reason: str) -> str:
    """A further line for a rollback that has come after the promotion. Empty for any other."""
    with contextlib.suppress(errors.PullbackError):  # the result of the rollback matters more
        async with cluster.connect(settings) as client:
            status = await seen_version.read_status(settings, client, await cluster.read_canary(settings, client, ref))
        if status.canary.phase is CanaryPhase.SUCCEEDED:
            return f"\n  {confirmations.refuse_rollback_of_stable(status, reason)}"
    return ""


async def start_rollback(
    settings: Settings, ref: CanaryRef, *, reason: str, dry_run: bool, wait: float, revision: str | None
) -> tuple[Rollback, bool]:
    """Creates a Rollback object, and waits for 0%. Returns the rollback, and whether it is new.

    An active rollback of the same revision is used again.
    """
    async with cluster.connect(settings) as client:
        canary, rollbacks = await cluster.read_for_rollback(settings, client, ref)
        # A rehearsal must not be offered a real rollback.
        intent = OTHER_ACTION if dry_run else Intent("rollback", reason)
        await seen_version.require(settings, client, canary=canary, seen=revision, intent=intent)

        rollback = next(
            (
                one
                for one in rollbacks
                if not one.is_finished and one.revision == canary.revision and (dry_run or not one.dry_run)
            ),
            None,
        )
        if rollback is None and not dry_run:
            rollback = await _find_completed(settings, client, canary, rollbacks)

        is_new = rollback is None
        if rollback is None:
            now = client.clock.now()
            request = NewRollback(
                namespace=ref.namespace,
                name=next_record_name(canary, rollbacks, dry_run=dry_run),
                canary=canary.ref,
                revision=canary.revision,
                trigger=Trigger.MANUAL,
                reason=reason,
                requested_by=await cluster.read_user_or_login(client),
                alert=None,
                dry_run=dry_run,
                started_at=now,
                decided_at=now,
                analysis_id=canary.analysis_id,
                canary_kind=canary.object_kind,
            )
            rollback = await rollback_client.KubernetesRollbackClient(client).create(request)

        if wait > 0:
            rollback = await _wait_until(client, rollback, wait, lambda one: one.phase in _AT_ZERO | _UNSUCCESSFUL)
    return rollback, is_new


async def _find_completed(
    settings: Settings, client: KubernetesClient, canary: Canary, rollbacks: Sequence[Rollback]
) -> Rollback | None:
    """The rollback that has already ended this release, for example while ``revert`` made its plan.

    The daemon would refuse a second one. The canary is read again, because it can be older than the records.
    """
    own = (one for one in rollbacks if one.revision == canary.revision and not one.dry_run)
    last = max(own, key=lambda one: one.started_at, default=None)
    if last is None or last.phase is not RollbackPhase.COMPLETED or last.released_by or not last.timeline.zeroed_at:
        return None
    view = await cluster.read_cluster(
        await cluster.limit_to_permitted(settings, client, canary.ref.namespace), client, about=canary.ref
    )
    latest = view.store.canary(canary.ref)
    has_failed = latest is not None and latest.is_given_up and latest.release == canary.release
    return (
        last if has_failed and all(route.at_zero for route in view.snapshots.route_statuses(latest or canary)) else None
    )


async def _wait_until(
    client: KubernetesClient, rollback: Rollback, seconds: float, condition: Callable[[Rollback], bool]
) -> Rollback:
    """Returns the rollback as soon as it meets the condition, or after ``seconds``."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + seconds
    rollbacks = rollback_client.KubernetesRollbackClient(client)
    with ProgressLine(_describe_progress(rollback)) as progress:
        while not condition(rollback) and loop.time() < deadline:
            await asyncio.sleep(_POLL_SECONDS)
            try:
                rollback = await rollbacks.read(rollback.namespace, rollback.name) or rollback
            except errors.Unavailable as error:
                progress.update(str(error))
                continue
            progress.update(_describe_progress(rollback))
    return rollback


def _describe_progress(rollback: Rollback) -> str:
    message = f", {rollback.message}" if rollback.message else ""
    return f"Rollback {rollback.namespace}/{rollback.name}: {rollback.phase}{message}"


def _format_rollback(rollback: Rollback, *, is_new: bool, wait: float, now: Callable[[], datetime.datetime]) -> str:
    state = "created" if is_new else "has already ended" if rollback.is_finished else "already active"
    lines = [f"Rollback {rollback.namespace}/{rollback.name} {state}: {rollback.phase}"]
    if rollback.message:
        lines.append(f"  {text.to_single_line(rollback.message)}")
    if rollback.timeline.zeroed_at is not None:
        seconds = (rollback.timeline.zeroed_at - rollback.started_at).total_seconds()
        lines.append(f"  at 0% after {seconds:.3f} s")
    elif rollback.is_accepted and rollback.phase is RollbackPhase.PENDING:
        lines.append(f"  not at 0% yet; to follow: pullback status {rollback.canary.name} -n {rollback.namespace}")
    elif wait > 0 and rollback.phase is RollbackPhase.PENDING:
        seconds = (now() - rollback.started_at).total_seconds()
        lines.append(
            f"  not processed after {seconds:.0f} s: is `pullback serve` running? To set the canary to 0% without it: "
            f"pullback plan {rollback.canary.name} -n {rollback.namespace}"
        )
    return "\n".join(lines)


# -- release


def run_release(options: argparse.Namespace) -> int:
    """Runs ``pullback release``. Exits with 0 if the rollback has ended (with ``--wait 0``: if the release is
    requested), else with 1."""
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    rollback, document = asyncio.run(
        _release(settings, ref, reason=options.reason, wait=options.wait, revision=options.revision)
    )
    table = _format_release(rollback, document, has_waited=options.wait > 0)
    terminal.print_document(document, options.output, table=table)
    return 0 if rollback.is_finished or options.wait == 0 else 1


async def _release(
    settings: Settings, ref: CanaryRef, reason: str, wait: float, revision: str | None
) -> tuple[Rollback, dict[str, Any]]:
    """Ends the rollback. Returns it, with a document that describes the cluster as it is after the release."""
    async with cluster.connect(settings) as client:
        user = await cluster.read_user(client)
        rollback, before, owner = await _request_release(
            settings, client, named=ref, user=user, reason=reason, revision=revision
        )
        if wait > 0:
            rollback = await _wait_until(client, rollback, wait, lambda one: one.is_finished)
        after = await cluster.read_cluster(settings, client, about=ref) if wait > 0 else before

    snapshot = after.snapshots.observe(after.store.find_ref(ref))
    left = _list_replaced(after, rollback)
    canary = snapshot.canary
    return rollback, {
        "namespace": rollback.namespace,
        "name": rollback.canary.name,
        "record": rollback.name,
        "revision": rollback.revision,
        "releasedBy": rollback.released_by,
        "reason": rollback.released_reason or None,
        "phase": rollback.phase.value,
        "restored": [one for one in _list_replaced(before, rollback) if one not in left] if canary else [],
        "notRestored": left,
        "waitsForPods": bool(left) and not preconditions.can_restore_routes(snapshot),
        "hasController": canary is not None and not canary.is_by_pipeline,
        "weight": after.snapshots.weight(canary) if canary else None,
        "gitopsOwner": owner or None,
        "retry": _retry_command(canary) or None,
        "overruled": canary is not None and canary.overrule is not None,
    }


def _list_replaced(view: ClusterView, rollback: Rollback) -> list[str]:
    """The fields of routes that still have the values of the rollback."""
    canary = view.store.canary(view.store.find_ref(rollback.canary))
    by_field = defaultdict(list)
    for one in rollback.originals:
        by_field[f"{one.route} {one.section}[{one.rule}] {one.field}"].append(one)
    return [name for name, values in by_field.items() if canary and view.snapshots.plan_restorations(canary, values)]


async def _request_release(
    settings: Settings, client: KubernetesClient, named: CanaryRef, user: str, reason: str, revision: str | None
) -> tuple[Rollback, ClusterView, str]:
    """Annotates the active rollback, or else those of the detection.

    Also returns the cluster before the daemon has acted, and the GitOps owner of the weight.
    """

    async def attempt() -> tuple[Rollback, ClusterView, str]:
        view = await cluster.read_cluster(settings, client, about=named)
        ref = view.store.find_ref(named)
        canary = view.store.canary(ref)
        active = [one for one in view.store.records(ref) if not one.is_finished]
        if canary is None and not active:
            raise cluster.no_canary(ref)
        if canary is not None:
            await seen_version.require(settings, client, canary, revision)

        findings = _list_findings(view, canary)
        if not (active or findings):
            raise errors.PullbackError(f"{ref}: no rollback is active{_retry_advice(_retry_command(canary))}")
        rollback = min(active, key=lambda one: one.dry_run) if active else findings[-1]

        owner = await gitops.warn_about_release(build_owners(settings, client), view, canary)
        # An earlier rollback of this version would still stop its own revision, and count against it in a revert.
        for record in findings if rollback in findings else [rollback]:
            view.store.put_record(await _mark_released(client, known=record, view=view, user=user, reason=reason))
        return view.store.record(ref, rollback.name) or rollback, view, owner

    return await user_actions.retry_conflicts(attempt, "Rollback")


def _list_findings(view: ClusterView, canary: Canary | None) -> list[Rollback]:
    """Lists the rollbacks by the detection that a person can overrule. Empty after the promotion, when nothing is left
    to ship."""
    if canary is None or canary.phase is CanaryPhase.SUCCEEDED:
        return []
    store = view.store
    return overrules.list_findings(
        canary, store.workload(canary), store.records(canary.ref), store.revisions(canary.ref)
    )


async def _mark_released(
    client: KubernetesClient, known: Rollback, view: ClusterView, user: str, reason: str
) -> Rollback:
    # The daemon writes a new record so often that it can change during each of the earlier reads.
    latest = await rollback_client.KubernetesRollbackClient(client).read(known.namespace, known.name)
    if latest is None or latest.is_finished != known.is_finished:
        raise errors.Conflict("the rollback has ended")
    if latest.released_by:
        return latest
    if latest.trigger is Trigger.DETECTION and latest.judged is None:
        latest = dataclasses.replace(latest, judged=_identify(view, latest))
    return await clients.request_release(client, latest, user, reason)


def _identify(view: ClusterView, rollback: Rollback) -> JudgedVersion | None:
    """Identifies the judged version of a rollback that an earlier release of Pullback has recorded without it.

    Returns None if the workload has another pod template by now.
    """
    canary = view.store.canary(view.store.find_ref(rollback.canary))
    if canary is None:
        return None
    record = view.snapshots.template_record(canary)
    if record is None or record.revision != rollback.revision:
        return None
    return overrules.identify(canary, view.store.workload(canary))


def _retry_command(canary: Canary | None) -> str:
    """The command that starts another analysis of a revision that its controller has given up. Empty for all other
    canaries."""
    if canary is None or not canary.is_given_up:
        return ""
    return controller_of(canary).commands(canary).retry


def _retry_advice(command: str) -> str:
    return f"; to start another analysis of the same version: {command}" if command else ""


def _format_release(rollback: Rollback, document: dict[str, Any], *, has_waited: bool) -> str:
    is_described = bool(rollback.message) and has_reason(rollback, Reason.RELEASED)
    lines = [
        f"Rollback {rollback.namespace}/{rollback.name}: {rollback.phase}",
        f"  {rollback.plain_message if is_described else f'released by {rollback.released_by}'}",
    ]

    if document["overruled"]:
        version = text.to_single_line(rollback.version or rollback.revision)
        lines += [
            f"  the detection is overruled for {version}: until its bake ends, it does not hold, roll back or page",
            "  alerts, approvals and checks still act, and the next version is judged as usual",
        ]
        if rollback.judged is None:
            lines.append("  Pullback does not know the pod template of this version, so a restart ends the overrule")

    lines += [f"  restored: {one}" for one in document["restored"]]
    lines += [f"  not restored: {one}" for one in document["notRestored"]]
    if document["waitsForPods"]:
        lines.append("  the canary has no ready pods; Pullback restores these routes when it has pods again")
    elif has_waited and not rollback.is_finished:
        lines.append("  not processed yet: is `pullback serve` running?")

    if document["weight"]:
        lines.append(f"  the canary is at {document['weight']:g}%")
    elif document["weight"] is None:
        lines.append(f"  the weight of the canary is unknown{_retry_advice(document['retry'] or '')}")
    elif document["gitopsOwner"]:
        lines.append(f"  the canary is at 0% until {document['gitopsOwner']} applies the weight in Git")
    elif document["retry"]:
        lines.append(f"  the canary stays at 0%, because the revision has failed{_retry_advice(document['retry'])}")
    elif document["hasController"]:
        lines.append("  the canary is at 0%; its controller can raise the weight again")
    else:
        lines.append(
            "  the canary stays at 0% until a user raises the weight: "
            f"pullback promote {rollback.canary.name} -n {rollback.namespace} --weight …"
        )
    return "\n".join(lines)
