"""``pullback finish``: copies the canary's pod template to the stable Deployment, with the permissions of the user.

Only for canaries without a controller.
"""

import argparse
import asyncio
import contextlib
import dataclasses
from typing import Any

from daemon.app.gitops import build_owners
from daemon.app.task_context import build_task_context
from daemon.cli import arguments, cluster, gitops, helm_owners, seen_version
from daemon.cli.output import terminal
from daemon.cli.output.terminal import ProgressLine
from daemon.cli.route_check import find_route_problems, prepare_subsets
from daemon.cluster.policy import revisions
from daemon.kubernetes import access_review
from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations, steps
from daemon.model.canary import Canary, CanaryRef
from daemon.oncall.actions import confirmations, user_actions
from daemon.release.stage_driver import policy
from daemon.release.stage_driver.release_end import ReleaseEndTask
from daemon.revert.clients import KubernetesRevertClient
from daemon.settings import Settings
from daemon.traffic.ownership import USER
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing import text

_POLL_SECONDS = 1.0


@dataclasses.dataclass(frozen=True, slots=True)
class FinishProgress:
    """The canary, and the next step to finish its release."""

    canary: Canary
    scene: policy.FinishInput
    step: policy.FinishStep

    @property
    def has_begun(self) -> bool:
        return self.scene.record is not None and self.scene.record.finish is not None

    @property
    def is_finished(self) -> bool:
        workload = self.scene.workload
        is_scaled = workload is None or not workload.replicas or bool(self.scene.needed_pods)
        return self.has_begun and self.scene.at_zero and is_scaled

    @property
    def waits_for(self) -> str:
        if isinstance(self.step, steps.Wait):
            return self.step.detail
        return "the leader of the daemon: is `pullback serve` running?"


def run_finish(options: argparse.Namespace) -> int:
    """Runs ``pullback finish``.

    Exits with 0 if the release is finished (with ``--wait 0``: if it is requested), with 1 if it takes too long or is
    not confirmed, and with 2 if it cannot ask for confirmation.
    """
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    progress = asyncio.run(_check(settings, ref))
    if not progress.is_finished:
        asyncio.run(_check_owners(settings, progress))

    if not progress.is_finished and not _runs_same_version(progress) and not options.yes:
        if not terminal.can_confirm("finish"):
            return 2
        if not terminal.confirm(_format_question(progress)):
            terminal.print_error("nothing is changed")
            return 1

    progress = asyncio.run(_execute(settings, progress, options.wait))
    document = _result_document(progress)
    if progress.is_finished and (
        problems := asyncio.run(find_route_problems(settings, ref, document["images"], options.wait))
    ):
        document |= {"finished": False, "waitsFor": problems}
    terminal.print_document(document, options.output, table=_format_result(document, _describe_pods(progress)))
    return 0 if document["finished"] or options.wait == 0 else 1


async def _check(settings: Settings, ref: CanaryRef) -> FinishProgress:
    """Reads how far the release is. Raises ``PullbackError`` if it cannot be finished."""
    async with cluster.connect(settings) as client:
        progress = await _read_progress(settings, client, ref)
    canary = progress.canary
    scene = progress.scene

    if canary.has_controller:
        raise errors.PullbackError(f"{ref}: {canary.controller} controls this canary and finishes its releases")
    if canary.is_by_replicas:
        raise errors.PullbackError(f"{ref} has no weight: deploy its version to {canary.stable_workload} yourself")
    if scene.workload is None or scene.stable is None:
        raise errors.PullbackError(
            f"{ref}: its Deployments are unknown: name them on the route with the annotations pullback.dev/workload "
            "and pullback.dev/stable-workload"
        )
    if scene.rollback is not None:
        raise errors.PullbackError(f"{ref}: Rollback {scene.rollback} is active")
    if canary.is_frozen and not (progress.has_begun or _runs_same_version(progress)):
        raise user_actions.refuse_in_freeze(canary)

    has_had_all = scene.record is not None and revisions.has_reached_full(scene.record)
    has_passed_stages = canary.reached_stage >= 100
    if canary.stage_driven and not has_passed_stages and not _runs_same_version(progress):
        has_had_all = False  # another client has set that weight, and the stages continue
    if not progress.has_begun and (scene.weight or 0) < 100 and not has_had_all:
        raise errors.PullbackError(
            f"{ref}: the canary is {_describe_weight(progress)}, and finish needs 100%: "
            f"pullback promote {ref.name} -n {ref.namespace} --weight 100"
        )
    return progress


async def _check_owners(settings: Settings, progress: FinishProgress) -> None:
    """Raises ``PullbackError`` if a GitOps controller would undo the end of the release. Warns of what Helm can take
    away from stable."""
    async with cluster.connect(settings) as client:
        view = await cluster.read_cluster(settings, client, about=progress.canary.ref, warn=lambda _: None)
        owners = build_owners(settings, client)
        await gitops.check_finish(owners, view, progress.canary, copies_template=not _runs_same_version(progress))
        if not _runs_same_version(progress) and (loan := await helm_owners.describe_borrowed(client, progress.canary)):
            terminal.print_warning(loan)


def _runs_same_version(progress: FinishProgress) -> bool:
    scene = progress.scene
    if scene.workload is None or scene.stable is None:
        return False
    return revisions.has_taken_over(progress.canary, scene.workload, scene.stable, scene.record)


async def _execute(settings: Settings, progress: FinishProgress, wait: float) -> FinishProgress:
    canary = progress.canary
    stable = progress.scene.stable
    seen = progress.scene.workload
    async with cluster.connect(settings) as client:
        if stable is not None and seen is not None and not _runs_same_version(progress):
            route = ROUTE_KINDS[canary.object_kind.kind].resources[0]
            await access_review.require(
                client, verb="patch", resource=route, namespace=canary.ref.namespace, name=canary.object_ref.name
            )
            canary = await prepare_subsets(settings, client, canary)
            reverts = KubernetesRevertClient(client, lambda _: USER)
            added = await reverts.promote_to_stable(canary, stable.template_hash, seen.template_hash)
            if added:
                terminal.print_warning(
                    f"{stable.name} now has these fields of the canary, which Helm and kubectl apply do not remove: "
                    f"{text.to_single_line(', '.join(added))}; add them to its manifest, or remove them"
                )

        if not progress.is_finished and canary.finish_revision != canary.revision:
            await _request_finish(settings, client, canary)

        if wait and not progress.is_finished:
            with ProgressLine(progress.waits_for) as line, contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait):
                    while not progress.is_finished:
                        await asyncio.sleep(_POLL_SECONDS)
                        progress = await _read_progress(settings, client, canary.ref)
                        line.update(progress.waits_for)
        return progress


async def _request_finish(settings: Settings, client: KubernetesClient, canary: Canary) -> None:
    """Asks the leader to send the requests to the stable Deployment."""

    async def plan() -> cluster.AnnotationChange:
        current = await cluster.read_canary(settings, client, canary.ref)
        if current.revision != canary.revision:
            status = await seen_version.read_status(settings, client, current)
            raise confirmations.refuse(status, "another revision was deployed meanwhile, so nothing is finished")
        return cluster.AnnotationChange(current, {annotations.FINISH: canary.revision})

    await cluster.change_annotations(client, plan)


async def _read_progress(settings: Settings, client: KubernetesClient, ref: CanaryRef) -> FinishProgress:
    view = await cluster.read_cluster(settings, client, about=ref)
    canary = cluster.require_canary(view, ref)
    gate_service = cluster.build_gate_service(view, settings)
    task = ReleaseEndTask(build_task_context(settings, view, client), gate_context=gate_service.context)
    scene = task.build_input(canary)
    return FinishProgress(canary, scene, policy.plan_finish(scene))


def _describe_weight(progress: FinishProgress) -> str:
    return "at an unknown weight" if progress.scene.weight is None else f"at {progress.scene.weight:g}%"


def _describe_pods(progress: FinishProgress) -> str:
    return f"keeps its pods: {progress.scene.needed_pods}" if progress.scene.needed_pods else "is scaled to 0"


def _format_question(progress: FinishProgress) -> str:
    workload = progress.scene.workload
    stable = progress.scene.stable
    assert workload is not None  # noqa: S101 - ``_check`` requires both
    assert stable is not None  # noqa: S101
    return (
        f"{progress.canary.ref}: the canary {workload.name} is {_describe_weight(progress)}\n"
        f"  {stable.name}: {text.to_single_line(', '.join(stable.all_images))} is replaced by "
        f"{text.to_single_line(', '.join(workload.all_images))}\n"
        f"  when its pods are ready, it gets all traffic, and {workload.name} {_describe_pods(progress)}\n"
        "finish?"
    )


def _result_document(progress: FinishProgress) -> dict[str, Any]:
    stable = progress.scene.stable
    workload = progress.scene.workload
    return {
        "namespace": progress.canary.ref.namespace,
        "name": progress.canary.ref.name,
        "revision": progress.canary.revision,
        "finished": progress.is_finished,
        "waitsFor": None if progress.is_finished else progress.waits_for,
        "stable": stable.name if stable else None,
        "images": list(stable.all_images) if stable else [],
        "canary": workload.name if workload else None,
    }


def _format_result(document: dict[str, Any], pods: str) -> str:
    name = f"{document['namespace']}/{document['name']}"
    if not document["finished"]:
        return (
            f"{name} not finished yet: {text.to_single_line(document['waitsFor'])}\n"
            f"  to continue: pullback finish {document['name']} -n {document['namespace']}"
        )
    return (
        f"{name} finished: {document['stable']} serves {text.to_single_line(', '.join(document['images']))}, "
        f"and {document['canary']} {pods}\n"
        "  write the new version to Git or the Helm values too, else the next deployment restores the old one"
    )
