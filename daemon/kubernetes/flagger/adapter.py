"""Reads and writes the objects of Flagger."""

import datetime
import shlex
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.adapter import CanaryReader, History, Json, ObjectReader, SubsetLookup, release_own_fields
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import (
    ANALYSIS_SKIPPED,
    SKIP_ANALYSIS_FIELDS,
    read_canary,
    read_suspension,
    write_skipped_analysis,
)
from daemon.kubernetes.flagger.writer import plan_suspension
from daemon.kubernetes.workloads import deployments
from daemon.kubernetes.workloads.deployments import read_max_unavailable
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model.canary import Canary, SkippedAnalysis
from daemon.model.resources import CANARIES, DEPLOYMENT, DEPLOYMENTS, Resource
from daemon.model.revision import RevertState
from daemon.model.rollout_steps import Enforcement
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping

_SKIPPING = {"skipAnalysis": True, "suspend": False}
"""The interval stays. After a change of it, Flagger can run two passes at once. If both promote, the second copies the
0 replicas of the canary to the primary."""


class FlaggerAdapter:
    """Implements ``ControllerAdapter``."""

    def __init__(self, client: KubernetesClient, actor: Actor) -> None:
        self._client = client
        self._actor = actor

    @staticmethod
    def create_reader(_find_subsets: SubsetLookup) -> CanaryReader:
        return ObjectReader(CANARIES, read_canary)

    def find_resource(self, _canary: Canary) -> Resource:
        return CANARIES

    def read_response(self, document: Json, _current: Canary | None) -> Canary:
        return read_canary(document)

    async def annotate(self, canary: Canary, metadata: Json) -> Json:
        ref = canary.ref
        return await self._client.merge(self._actor, CANARIES, ref.namespace, ref.name, {"metadata": metadata})

    async def restrain(self, canary: Canary, _enforcement: Enforcement) -> Json:
        raise errors.Rejected(f"Canary {canary.ref} has no pause: Flagger asks the gates")

    async def abort(self, canary: Canary) -> Json:
        raise errors.Rejected(f"Canary {canary.ref} has no abort: Flagger asks its rollback webhook")

    async def read_workload(self, canary: Canary) -> tuple[Resource, Json]:
        if canary.workload_kind != DEPLOYMENT:
            name, namespace = shlex.quote(canary.ref.name), shlex.quote(canary.ref.namespace)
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
            current,
            target,
            target.pending_rollout,
            stable,
            stable.pending_rollout,
            skips_analysis,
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
        document = await self._client.get(CANARIES, canary.ref.namespace, canary.ref.name)
        if read_suspension(document) is not None:
            # Otherwise the revert would take it for the team's, and bring it back at its end.
            ref, lifted = canary.ref, plan_suspension(document, None).as_json(document)
            document = await self._client.merge(self._actor, CANARIES, ref.namespace, ref.name, lifted)
        previous = read_canary(document).analysis_skipped
        current = _read_analysis_fields(document)
        changes = {name: value for name, value in _SKIPPING.items() if bool(current.get(name)) != value}
        originals = {name: current.get(name) for name in changes} | dict(previous.originals if previous else ())
        skipped = SkippedAnalysis(template_hash, now, tuple(sorted(originals.items())))
        return await self._write_analysis_fields(canary, document, changes, write_skipped_analysis(skipped))

    async def restore_analysis(self, canary: Canary) -> Canary:
        document = await self._client.get(CANARIES, canary.ref.namespace, canary.ref.name)
        skipped = read_canary(document).analysis_skipped
        if skipped is None:
            return read_canary(document)
        current = _read_analysis_fields(document)
        changes = {
            name: value for name, value in skipped.originals
            if current.get(name) == SKIP_ANALYSIS_FIELDS[name]
        }  # fmt: skip
        restored = await self._write_analysis_fields(canary, document, changes, None)
        await release_own_fields(self._client, self._actor, CANARIES, canary.ref)
        return restored

    async def _write_analysis_fields(
        self, canary: Canary, document: Mapping[str, Any], fields: Mapping[str, Any], annotation: str | None
    ) -> Canary:
        spec = {name: value for name, value in fields.items() if name != "interval"}
        if "interval" in fields:
            spec["analysis"] = {"interval": fields["interval"]}
        metadata = {
            "resourceVersion": document["metadata"].get("resourceVersion"),
            "annotations": {ANALYSIS_SKIPPED: annotation},
        }
        body, ref = {"metadata": metadata, "spec": spec}, canary.ref
        updated = await self._client.merge(self._actor, CANARIES, ref.namespace, ref.name, body)
        return read_canary(updated)


def _read_analysis_fields(document: Mapping[str, Any]) -> dict[str, Any]:
    """The fields that ``restore_analysis`` can change, with the names of ``flagger.SKIP_ANALYSIS_FIELDS``."""
    spec = mapping(document.get("spec"))
    return {**spec, "interval": at(spec, "analysis", "interval")}
