"""The daemon finds and pauses the autoscalers of a canary, and restores them exactly, also after a crash."""

import asyncio
import dataclasses
import json
import math
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock
from unittest.mock import AsyncMock

import aiohttp
import pytest

from daemon.app.cluster_view import build_cluster_view
from daemon.app.dependencies import Dependencies, SystemClock
from daemon.cluster.leader.election import Leadership
from daemon.cluster.record_updater import RecordUpdater
from daemon.cluster.store import Store
from daemon.follow_ups.cleanup.task import CleanupTask
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import read_canary
from daemon.kubernetes.records.rollback_client import KubernetesRollbackClient
from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.kubernetes.workloads.workload_client import (
    KEDA_PAUSED,
    KubernetesWorkloadClient,
)
from daemon.model import loans
from daemon.model.canary import CanaryRef, Controller, Workload
from daemon.model.rollback import RollbackPhase
from daemon.model.rollback_status import Cleanup, CleanupState, PausedAutoscaler
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.settings import Settings
from daemon.traffic.controllers.cleanup_steps import CleanupOptions
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.builders import samples
from tests.support.builders.objects import Json
from tests.support.builders.task_context import task_context
from tests.support.cluster.api import ROOT, Cluster
from tests.support.cluster.canary_setup import AUTOSCALERS, CANARIES, DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import configuration

SCALED_OBJECTS = "/apis/keda.sh/v1alpha1/namespaces/{}/scaledobjects"
KEDA_PAUSED_REPLICAS = "autoscaling.keda.sh/paused-replicas"

BEHAVIORS: dict[str, Json | None] = {
    "none": None,
    "configured": {
        "scaleUp": {"stabilizationWindowSeconds": 30, "selectPolicy": "Min",
                    "policies": [{"type": "Pods", "value": 2, "periodSeconds": 60}]},
        "scaleDown": {"stabilizationWindowSeconds": 120, "selectPolicy": "Max",
                      "policies": [{"type": "Percent", "value": 50, "periodSeconds": 30}]},
    },
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class AutoscalerSetup:
    """One workload, its autoscalers, and the workload client of the daemon."""

    setup: CanarySetup
    workloads: KubernetesWorkloadClient

    @property
    def canary(self) -> CanaryRef:
        return CanaryRef(self.setup.namespace, "podinfo")

    async def workload(self, name: str = "podinfo") -> Workload:
        return read_deployment(await self.setup.get(DEPLOYMENTS, name))

    async def add_autoscaler(self, name: str = "podinfo", *, of: str = "podinfo", **more: Any) -> Json:
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": of}
        spec = {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 5} | more
        head = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name}}
        return await self.setup.create(AUTOSCALERS, {**head, "spec": spec})

    async def add_scaled_object(
        self, name: str = "podinfo", *, of: Json | None = None, annotations: Json | None = None
    ) -> Json:
        # The default kind of KEDA is Deployment.
        triggers = [{"type": "cron", "metadata": {"timezone": "UTC", "desiredReplicas": "3"}}]
        spec = {"scaleTargetRef": of or {"name": "podinfo"}, "triggers": triggers}
        metadata = {"name": name, "annotations": {"team": "shop"} | (annotations or {})}
        head = {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": metadata}
        return await self.setup.create(SCALED_OBJECTS, {**head, "spec": spec})

    async def read_autoscaler(self, scaler: PausedAutoscaler) -> Json:
        """Return spec and annotations of an autoscaler."""
        collection = AUTOSCALERS if scaler.kind == "HorizontalPodAutoscaler" else SCALED_OBJECTS
        found = await self.setup.get(collection, scaler.name)
        return {"annotations": found["metadata"].get("annotations", {}), "spec": found["spec"]}

    async def only_autoscaler(self) -> PausedAutoscaler:
        (scaler,) = await self.workloads.list_autoscalers(await self.workload())
        return scaler


@pytest.fixture
async def autoscaler_setup(cluster: Cluster, setup: CanarySetup) -> AsyncIterator[AutoscalerSetup]:
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5) as client:
        await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "podinfo", version="v2"))
        yield AutoscalerSetup(setup, KubernetesWorkloadClient(client))


async def test_a_scale_applies_only_to_the_replicas_that_were_read(autoscaler_setup: AutoscalerSetup) -> None:
    current = await autoscaler_setup.workload()
    await autoscaler_setup.workloads.scale(autoscaler_setup.canary, current, 0)
    assert (await autoscaler_setup.workload()).replicas == 0
    assert (await autoscaler_setup.workload()).template_hash == current.template_hash
    with pytest.raises(errors.Conflict):
        await autoscaler_setup.workloads.scale(autoscaler_setup.canary, current, 3)
    assert (await autoscaler_setup.workload()).replicas == 0


async def test_only_active_autoscalers_of_the_workload_are_found(autoscaler_setup: AutoscalerSetup) -> None:
    assert await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload()) == ()
    await autoscaler_setup.add_autoscaler()
    await autoscaler_setup.add_autoscaler("another", of="podinfo-primary")
    stateful = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "podinfo"}
    await autoscaler_setup.add_autoscaler("stateful", scaleTargetRef=stateful)
    await autoscaler_setup.add_autoscaler("resting", behavior={"scaleUp": {"selectPolicy": "Disabled"}})
    await autoscaler_setup.add_scaled_object()
    await autoscaler_setup.add_scaled_object("another", of={"name": "podinfo-primary"})
    await autoscaler_setup.add_scaled_object("stateful", of={"name": "podinfo", "kind": "StatefulSet"})
    await autoscaler_setup.add_scaled_object("resting", annotations={KEDA_PAUSED: "true"})
    await autoscaler_setup.add_scaled_object("parked", annotations={KEDA_PAUSED_REPLICAS: "2"})
    found = await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload())
    assert found == (
        PausedAutoscaler("HorizontalPodAutoscaler", autoscaler_setup.setup.namespace, "podinfo", "null"),
        PausedAutoscaler("ScaledObject", autoscaler_setup.setup.namespace, "podinfo", "null"),
    )
    assert await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload()) == ()


@pytest.mark.parametrize("behavior", BEHAVIORS)
async def test_an_autoscaler_is_paused_and_restored_exactly(autoscaler_setup: AutoscalerSetup, behavior: str) -> None:
    spec: Any = {"behavior": BEHAVIORS[behavior]} if BEHAVIORS[behavior] else {}
    await autoscaler_setup.add_autoscaler(**spec)
    scaler = await autoscaler_setup.only_autoscaler()
    before = await autoscaler_setup.read_autoscaler(scaler)
    for _ in range(2):  # the daemon repeats the write after a crash
        await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
        paused = await autoscaler_setup.read_autoscaler(scaler)
        assert paused["spec"]["behavior"]["scaleUp"]["selectPolicy"] == "Disabled"
        assert paused["spec"] | {"behavior": None} == before["spec"] | {"behavior": None}
        mark = json.loads(paused["annotations"][loans.SCALE_UP.annotation])
        assert mark["original"] == (BEHAVIORS[behavior] and "Min")
        assert await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload()) == ()
        assert await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload()) == (scaler,)
    for _ in range(2):
        await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, scaler)
        assert await autoscaler_setup.read_autoscaler(scaler) == before
        assert await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload()) == (scaler,)
        assert await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload()) == ()


async def test_a_scaled_object_is_paused_and_restored_exactly(autoscaler_setup: AutoscalerSetup) -> None:
    await autoscaler_setup.add_scaled_object()
    scaler = await autoscaler_setup.only_autoscaler()
    before = await autoscaler_setup.read_autoscaler(scaler)
    for _ in range(2):
        await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
        paused = await autoscaler_setup.read_autoscaler(scaler)
        assert json.loads(paused["annotations"].pop(loans.PAUSED_REPLICAS.annotation))["original"] is None
        assert paused["annotations"] == {"team": "shop", KEDA_PAUSED_REPLICAS: "0"}
        assert paused["spec"] == before["spec"]
        assert await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload()) == ()
        assert await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload()) == (scaler,)
    for _ in range(2):
        await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, scaler)
        assert await autoscaler_setup.read_autoscaler(scaler) == before


async def test_an_autoscaler_that_pullback_has_not_paused_is_not_restored(autoscaler_setup: AutoscalerSetup) -> None:
    """The daemon crashes after it has recorded the original value, and before it has paused the autoscaler."""
    await autoscaler_setup.add_autoscaler(behavior=BEHAVIORS["configured"])
    await autoscaler_setup.add_scaled_object()
    for scaler in await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload()):
        before = await autoscaler_setup.read_autoscaler(scaler)
        wrong = dataclasses.replace(scaler, original='{"scaleUp": {"selectPolicy": "Max"}}')
        await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, wrong)
        assert await autoscaler_setup.read_autoscaler(scaler) == before


async def test_the_annotation_of_the_autoscaler_is_sufficient_for_its_restoration(
    autoscaler_setup: AutoscalerSetup,
) -> None:
    await autoscaler_setup.add_autoscaler(behavior=BEHAVIORS["configured"])
    scaler = await autoscaler_setup.only_autoscaler()
    before = await autoscaler_setup.read_autoscaler(scaler)
    await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
    (found,) = await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload())
    await autoscaler_setup.workloads.restore_autoscaler(
        autoscaler_setup.canary, dataclasses.replace(found, original="null")
    )
    assert await autoscaler_setup.read_autoscaler(scaler) == before


async def test_a_second_pause_saves_the_current_value(autoscaler_setup: AutoscalerSetup) -> None:
    await autoscaler_setup.add_autoscaler()
    await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, await autoscaler_setup.only_autoscaler())
    await autoscaler_setup.setup.merge(AUTOSCALERS, "podinfo", {"spec": {"behavior": BEHAVIORS["configured"]}})
    current_autoscaler = await autoscaler_setup.only_autoscaler()
    changed_spec = (await autoscaler_setup.read_autoscaler(current_autoscaler))["spec"]
    await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, current_autoscaler)
    await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, current_autoscaler)
    assert (await autoscaler_setup.read_autoscaler(current_autoscaler))["spec"] == changed_spec


async def test_an_autoscaler_with_an_invalid_annotation_is_resumed(autoscaler_setup: AutoscalerSetup) -> None:
    await autoscaler_setup.add_autoscaler()
    scaler = await autoscaler_setup.only_autoscaler()
    before = await autoscaler_setup.read_autoscaler(scaler)
    await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
    await autoscaler_setup.setup.merge(
        AUTOSCALERS, "podinfo", {"metadata": {"annotations": {loans.SCALE_UP.annotation: "{no json"}}}
    )
    await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, scaler)
    assert await autoscaler_setup.read_autoscaler(scaler) == before


@pytest.mark.parametrize("kind", ["HorizontalPodAutoscaler", "ScaledObject"])
async def test_a_deleted_autoscaler_is_no_error(autoscaler_setup: AutoscalerSetup, kind: str) -> None:
    deleted = PausedAutoscaler(kind, autoscaler_setup.setup.namespace, "gone", "null")
    await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, deleted)
    await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, deleted)


async def test_autoscalers_are_found_without_keda(tmp_path: Path) -> None:
    async with (
        KubernetesApi([ROOT / "helm/pullback/crds"], ["shop"]) as api,
        aiohttp.ClientSession(api.url) as http,
        await KubernetesClient.connect(kubeconfig=api.kubeconfig(tmp_path / "k"), context=None, timeout=5) as client,
    ):
        autoscaler_setup = AutoscalerSetup(CanarySetup(http, "shop"), KubernetesWorkloadClient(client))
        await autoscaler_setup.setup.create(DEPLOYMENTS, builders.deployment("shop", "podinfo", version="v2"))
        await autoscaler_setup.add_autoscaler()
        scaler = await autoscaler_setup.only_autoscaler()
        assert scaler.kind == "HorizontalPodAutoscaler"
        await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
        assert await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload()) == (scaler,)
        absent = PausedAutoscaler("ScaledObject", "shop", "podinfo", "null")
        await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, absent)
        await autoscaler_setup.workloads.restore_autoscaler(autoscaler_setup.canary, absent)
        calls = api.requests.matching(path=SCALED_OBJECTS.format("shop"))
        assert calls
        assert {call.status for call in calls} == {404}


async def test_autoscalers_are_restored_after_the_deletion_of_the_record(
    autoscaler_setup: AutoscalerSetup, cluster: Cluster, tmp_path: Path
) -> None:
    """The daemon keeps no state in memory, so it also restores them after a restart."""
    await autoscaler_setup.setup.create(CANARIES, builders.canary(autoscaler_setup.setup.namespace))
    await autoscaler_setup.add_autoscaler(behavior=BEHAVIORS["configured"])
    await autoscaler_setup.add_scaled_object()
    scalers = await autoscaler_setup.workloads.list_autoscalers(await autoscaler_setup.workload())
    before = [await autoscaler_setup.read_autoscaler(scaler) for scaler in scalers]
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5) as client:
        leader_task, store = await build_cleanup_task(
            autoscaler_setup, client, configuration(cluster.kubeconfig, tmp_path)
        )
        ref = CanaryRef(autoscaler_setup.setup.namespace, "podinfo")
        leadership = Leadership(asyncio.get_running_loop().time, math.inf)
        for restarted in (True, False):
            for scaler in scalers:
                await autoscaler_setup.workloads.pause_autoscaler(autoscaler_setup.canary, scaler)
            record = samples.record(
                RollbackPhase.COMPLETED, namespace=ref.namespace, canary=ref,
                cleanup=Cleanup(CleanupState.DONE, "", samples.after(70), autoscalers=scalers),
            )  # fmt: skip
            if not restarted:
                store.put_record(record)
                await leader_task.work(ref, leadership)
                assert (
                    await autoscaler_setup.workloads.list_paused_autoscalers(await autoscaler_setup.workload())
                    == scalers
                ), "the record contains the autoscalers"
                store.drop_record(ref.namespace, record.name)
            assert leader_task.concerns(ref)
            await leader_task.work(ref, leadership)
            assert [await autoscaler_setup.read_autoscaler(scaler) for scaler in scalers] == before
            assert not leader_task.concerns(ref)


async def build_cleanup_task(
    autoscaler_setup: AutoscalerSetup, client: KubernetesClient, settings: Settings
) -> tuple[CleanupTask, Store]:
    context = build_cluster_view(settings, client, Dependencies())
    store = context.store
    store.put_workload(await autoscaler_setup.workload())
    canary = read_canary(await autoscaler_setup.setup.get(CANARIES, "podinfo"))
    store.put_canary(dataclasses.replace(canary, controller=Controller.NONE, revision="rev2"))
    leader_task = CleanupTask(
        task_context(
            store=store,
            snapshots=context.snapshots,
            live=AsyncMock(),
            rollback_updater=RecordUpdater(store=store, rollback_client=KubernetesRollbackClient(client)),
            canaries=KubernetesCanaryClient(client, lambda _: canary),
            workloads=autoscaler_setup.workloads,
            clock=SystemClock(),
        ),
        options=CleanupOptions(),
        find_owners=mock.AsyncMock(return_value=()),
    )
    return leader_task, store
