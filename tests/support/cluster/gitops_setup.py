"""Simulates a GitOps controller that continuously writes the state in Git, with the field manager of the real one.

The tools differ in labels, inventory and suspension. The simulation sends merge patches. Their managedFields are the
same as after a server-side apply, because lists of a VirtualService are atomic.
"""

import asyncio
import contextlib
import datetime
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from typing import Any

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually
from tests.support.cluster.discovered_canary import NAME, weights_by_rule

INTERVAL_SECONDS = 0.3
"""The interval of the controller in seconds. Real controllers need from seconds (self-heal) to minutes."""
ZERO = {"stable": 100, "canary": 0}
OWNER = "delivery"


@dataclass(frozen=True, slots=True)
class GitOpsTool:
    """The properties of one GitOps tool."""

    kind: str
    manager: str
    collection: str
    owner: Callable[[str], Json]
    """Returns the object that configures the tool in a namespace."""
    metadata: Callable[[str], Json]
    """Returns the labels and annotations of the objects that the tool writes."""
    may_write: Callable[[Json], bool]
    """Whether the spec of the owner allows writes."""


def _kustomization(namespace: str) -> Json:
    source = {"kind": "GitRepository", "name": "shop"}
    entries = [{"id": f"{namespace}_{NAME}_networking.istio.io_VirtualService", "v": "v1"}]
    return {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"namespace": namespace, "name": OWNER},
        "spec": {"interval": "1m", "prune": True, "sourceRef": source},
        "status": {"inventory": {"entries": entries}},
    }  # fmt: skip


def _helm_release(namespace: str) -> Json:
    return {
        "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease",
        "metadata": {"namespace": namespace, "name": OWNER},
        "spec": {"interval": "1m", "suspend": False, "driftDetection": {"mode": "enabled"}},
        "status": {},
    }  # fmt: skip


def _application(namespace: str) -> Json:
    route_reference = {"group": "networking.istio.io", "kind": "VirtualService", "namespace": namespace, "name": NAME}
    return {
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
        "metadata": {"namespace": namespace, "name": OWNER},
        "spec": {
            "project": "default", "destination": {"namespace": namespace},
            "syncPolicy": {"automated": {"prune": True, "selfHeal": True}},
        },
        "status": {"resources": [{**route_reference, "status": "Synced"}]},
    }  # fmt: skip


def _flux_metadata(group: str) -> Callable[[str], Json]:
    return lambda namespace: {"labels": {f"{group}/name": OWNER, f"{group}/namespace": namespace}}


def _argo_cd_metadata(namespace: str) -> Json:
    tracking_id = f"{OWNER}:networking.istio.io/VirtualService:{namespace}/{NAME}"
    return {"annotations": {"argocd.argoproj.io/tracking-id": tracking_id}}


KUSTOMIZATION = GitOpsTool(
    "Kustomization", "kustomize-controller", "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/{}/kustomizations",
    _kustomization, _flux_metadata("kustomize.toolkit.fluxcd.io"), lambda spec: not spec.get("suspend"),
)  # fmt: skip
HELM_RELEASE = GitOpsTool(
    "HelmRelease", "helm-controller", "/apis/helm.toolkit.fluxcd.io/v2/namespaces/{}/helmreleases",
    _helm_release, _flux_metadata("helm.toolkit.fluxcd.io"), lambda spec: not spec.get("suspend"),
)  # fmt: skip
APPLICATION = GitOpsTool(
    "Application", "argocd-controller", "/apis/argoproj.io/v1alpha1/namespaces/{}/applications",
    _application, _argo_cd_metadata, lambda spec: bool(spec["syncPolicy"]["automated"].get("selfHeal")),
)  # fmt: skip


class GitOpsController:
    """Writes the state in Git at each interval if the cluster differs."""

    def __init__(self, setup: CanarySetup, tool: GitOpsTool, weight: int) -> None:
        self._setup = setup
        self._tool = tool
        self._git = {
            "metadata": tool.metadata(setup.namespace),
            "spec": discovered_canary.routes(setup.namespace, weight)["spec"],
        }
        self.writes = 0

    async def reconcile(self) -> None:
        owner = await self._setup.get(self._tool.collection, OWNER)
        if not self._tool.may_write(owner["spec"]):
            return
        if (await self._setup.get(ROUTES, NAME))["spec"] != self._git["spec"]:
            await self._setup.merge(ROUTES, NAME, self._git, manager=self._tool.manager)
            self.writes += 1

    async def run(self) -> None:
        while True:
            await self.reconcile()
            await asyncio.sleep(INTERVAL_SECONDS)

    async def wait_for_writes(self, times: int) -> None:
        """Wait until the controller has written this number of times."""

        async def has_written() -> bool:
            return self.writes >= times

        await eventually(has_written)


async def create_release(setup: CanarySetup, tool: GitOpsTool, *, weight: int = 25, owner: Json | None = None) -> None:
    """Create a canary whose route the GitOps tool manages."""
    await discovered_canary.create_release(setup, weight=weight)
    for name in (f"{NAME}-opt-in", NAME):
        await setup.delete(ROUTES, name)
    route = discovered_canary.routes(setup.namespace, weight)
    route["metadata"] = {**route["metadata"], **tool.metadata(setup.namespace)}
    parameters = {"fieldManager": tool.manager}
    async with setup.http.post(ROUTES.format(setup.namespace), json=route, params=parameters) as response:
        assert response.status == 201, await response.text()
    await wait_for_next_second()
    await _create_owner(setup, tool, owner or tool.owner(setup.namespace))


async def wait_for_next_second() -> None:
    """Within one second, managedFields do not show the last writer."""
    made_at = datetime.datetime.now(datetime.UTC).replace(microsecond=0)

    async def is_next_second() -> bool:
        return datetime.datetime.now(datetime.UTC) >= made_at + datetime.timedelta(seconds=1)

    await eventually(is_next_second)


async def adopt(setup: CanarySetup, collection: str, name: str) -> None:
    """Create a Kustomization that deploys an existing object."""
    await setup.merge(collection, name, {"metadata": KUSTOMIZATION.metadata(setup.namespace)})
    found = await setup.get(collection, name)
    entry = {"id": f"{setup.namespace}_{name}_{found['apiVersion'].partition('/')[0]}_{found['kind']}", "v": "v1"}
    status = {"inventory": {"entries": [entry]}}
    await _create_owner(setup, KUSTOMIZATION, KUSTOMIZATION.owner(setup.namespace) | {"status": status})


async def _create_owner(setup: CanarySetup, tool: GitOpsTool, document: Json) -> None:
    status = document.pop("status")
    created = await setup.create(tool.collection, {**document, "status": status} if tool is APPLICATION else document)
    if tool is not APPLICATION and status:
        await setup.merge(tool.collection, f"{created['metadata']['name']}/status", {"status": status})


@contextlib.asynccontextmanager
async def run_controller(setup: CanarySetup, tool: GitOpsTool, *, weight: int = 25) -> AsyncIterator[GitOpsController]:
    """Run the controller during the ``async with`` block."""
    controller = GitOpsController(setup, tool, weight)
    task = asyncio.create_task(controller.run())
    try:
        yield controller
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def roll_back(daemon: Daemon, setup: CanarySetup) -> Json:
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
    assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer
    return await setup.record("Proved")


async def wait_for_follow_up(setup: CanarySetup, state: str, text: str = "", *, within: float = 60.0) -> Json:
    """Wait until the only follow-up of the only record has this state, and a detail with this text."""

    async def found() -> Json | None:
        records = await setup.records()
        entries = records[0].get("status", {}).get("followUps", []) if records else []
        assert len(entries) <= 1, entries
        matches = entries and entries[0]["state"] == state and text in entries[0]["detail"]
        return entries[0] if matches else None

    entry: Json = await eventually(found, within=within)
    return entry


async def wait_for_zero(setup: CanarySetup) -> None:
    async def is_at_zero() -> bool:
        return bool((await weights_by_rule(setup))["ordinary"] == ZERO)

    await eventually(is_at_zero)


async def deploy_next_version(setup: CanarySetup) -> None:
    """Deploy a new revision. This ends the rollback."""
    await write_next_version(setup)
    await setup.record("Completed")


async def write_next_version(setup: CanarySetup) -> None:
    fixed: Any = discovered_canary.workload(setup.namespace, "canary", "v5")
    await setup.merge("/apis/apps/v1/namespaces/{}/deployments", f"{NAME}-canary", {"spec": fixed["spec"]})
