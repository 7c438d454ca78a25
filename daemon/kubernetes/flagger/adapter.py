"""Reads and writes the objects of Flagger."""

import datetime
import shlex

from daemon.kubernetes.adapter import CanaryReader, History, ObjectReader, SubsetLookup
from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import (
    ANALYSIS_SKIPPED,
    read_canary,
    write_skipped_analysis,
)
from daemon.kubernetes.flagger.writer import FlaggerWriter, plan_suspension
from daemon.kubernetes.workloads import deployments
from daemon.kubernetes.workloads.deployments import read_max_unavailable
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model import loans
from daemon.model.canary import Canary, SkippedAnalysis
from daemon.model.resources import CANARIES, DEPLOYMENT, DEPLOYMENTS, Resource
from daemon.model.revision import RevertState
from daemon.model.rollout_steps import Enforcement
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at


class FlaggerAdapter:
    """Implements ``ControllerAdapter``."""

    def __init__(self, client: KubernetesClient, actor: Actor) -> None:
        self._client = client
        self._actor = actor
        self._writer = FlaggerWriter(client, lambda _: actor)

    @staticmethod
    def create_reader(_find_subsets: SubsetLookup) -> CanaryReader:
        return ObjectReader(CANARIES, read_canary)

    def find_resource(self, _canary: Canary) -> Resource:
        return CANARIES

    def read_response(self, document: Json, _current: Canary | None) -> Canary:
        return read_canary(document)

    async def annotate(self, canary: Canary, metadata: Json) -> Json:
        ref = canary.ref
        return await self._client.merge(
            self._actor, resource=CANARIES, namespace=ref.namespace, name=ref.name, body={"metadata": metadata}
        )

    async def restrain(self, canary: Canary, _enforcement: Enforcement) -> Json:
        raise errors.Rejected(f"Canary {canary.ref} has no pause: Flagger asks the gates")

    async def abort(self, canary: Canary) -> Json:
        raise errors.Rejected(f"Canary {canary.ref} has no abort: Flagger asks its rollback webhook")

    async def read_workload(self, canary: Canary) -> tuple[Resource, Json]:
        if canary.workload_kind != DEPLOYMENT:
            name = shlex.quote(canary.ref.name)
            namespace = shlex.quote(canary.ref.namespace)
            raise errors.Rejected(
                f"{canary.ref} runs a {canary.workload_kind}, and Pullback can only revert Deployments. To promote the "
                "previous version without an analysis, run this command and deploy that version again: kubectl patch "
                f'canaries.flagger.app {name} -n {namespace} --type=merge -p \'{{"spec":{{"skipAnalysis":true}}}}\''
            )
        return DEPLOYMENTS, await self._client.get(DEPLOYMENTS, canary.workload_namespace, canary.workload)

    async def read_revert_state(self, canary: Canary) -> RevertState:
        document = await self._client.get(CANARIES, canary.ref.namespace, canary.ref.name)
        current = read_canary(document)
        target_document, stable_document = await self._read_deployments(current)
        target, stable = map(deployments.read_deployment, (target_document, stable_document))
        skips_analysis = bool(document["spec"].get("skipAnalysis"))
        return RevertState(
            canary=current,
            workload=target,
            pending_rollout=target.pending_rollout,
            stable=stable,
            pending_stable_rollout=stable.pending_rollout,
            skips_analysis=skips_analysis,
            max_unavailable=read_max_unavailable(stable_document),
        )

    async def read_history(self, canary: Canary) -> History:
        target, stable = [
            await list_templates(self._client, canary.workload_namespace, one["metadata"]["uid"])
            for one in await self._read_deployments(canary)
        ]
        return target, stable

    async def _read_deployments(self, canary: Canary) -> tuple[Json, Json]:
        _, target = await self.read_workload(canary)
        return target, await self._client.get(DEPLOYMENTS, canary.workload_namespace, canary.stable_workload)

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime) -> Canary:
        """Lets Flagger promote this pod template without an analysis, and ends any suspension.

        The interval stays as it is. After a change of it, Flagger can run two passes at once. If both promote, the
        second copies the 0 replicas of the canary to the primary.
        """

        def plan(edit: Edit) -> None:
            plan_suspension(edit, None)
            if at(edit.document, *loans.RESUME.path):
                edit.borrow(loans.RESUME)
            plan_skip(edit, SkippedAnalysis(template_hash, now))

        return await self._writer.change(canary.ref, plan)

    async def restore_analysis(self, canary: Canary) -> Canary:
        def plan(edit: Edit) -> None:
            if read_canary(edit.stored).analysis_skipped is not None:
                # A stored revert of 0.11.0 has also shortened the interval.
                edit.give_back(loans.SKIP_ANALYSIS, loans.RESUME, loans.INTERVAL)
                edit.annotate({ANALYSIS_SKIPPED: None})

        return await self._writer.change(canary.ref, plan)


def plan_skip(edit: Edit, skipped: SkippedAnalysis) -> None:
    """Lets Flagger promote one pod template without an analysis."""
    edit.keep(loans.RESUME, loans.INTERVAL)
    edit.borrow(loans.SKIP_ANALYSIS)
    edit.annotate({ANALYSIS_SKIPPED: write_skipped_analysis(skipped)})
