"""Argo CD and Flux raise a canary that is held at zero. The daemon corrects it, reports the owner, and can suspend it.

The weight stays 0 without these follow-ups (invariant 6).
"""

import json
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.follow_ups.gitops import task
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary, gitops_setup
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.gitops_setup import APPLICATION, HELM_RELEASE, KUSTOMIZATION, OWNER, GitOpsTool

EVENTS = "/api/v1/namespaces/{}/events"
SUSPENDED_ANNOTATION = "pullback.dev/suspended"
KUSTOMIZATIONS = "kustomizations"
REQUESTS_OF_THE_TEST = 1
"""The number of requests that the test itself sends."""
all_tools = pytest.mark.parametrize("tool", [KUSTOMIZATION, HELM_RELEASE, APPLICATION], ids=lambda one: one.kind)


def suspend(setup: CanarySetup, **more: Any) -> Json:
    """Return the group ``follow_ups`` of the settings."""
    return {"gitops": {f"{setup.namespace}/{NAME}": "suspend"}, "argocd_namespace": setup.namespace, **more}


async def owner(setup: CanarySetup, tool: GitOpsTool) -> Json:
    return await setup.get(tool.collection, OWNER)


def is_suspended(tool: GitOpsTool, document: Json) -> bool:
    return not tool.may_write(document["spec"])


async def events(setup: CanarySetup, reason: str) -> list[str]:
    async with setup.http.get(EVENTS.format(setup.namespace)) as response:
        found = (await response.json())["items"]
    rollback_events = [one for one in found if one["involvedObject"]["kind"] == "Rollback"]
    return [one["message"] for one in rollback_events if one["reason"] == reason]


@all_tools
async def test_each_increase_is_corrected_and_reported_once_with_advice(
    tool: GitOpsTool, cluster: Cluster, setup: CanarySetup, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    await gitops_setup.create_release(setup, tool)
    configuration: Json = {"argocd_namespace": setup.namespace}
    async with running(cluster, tmp_path, follow_ups=configuration, log={"level": "info", "format": "json"}) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, tool) as controller:
            await controller.wait_for_writes(5)
            entry = await gitops_setup.wait_for_follow_up(setup, "ManualAction")

            async def drift_events() -> list[str]:
                return await events(setup, "GitopsDrift")

            await eventually(drift_events)
        await gitops_setup.wait_for_zero(setup)
        rollback = await history(daemon, setup)
        _, metrics = await daemon.get("/metrics")

    name = f"{setup.namespace}/{OWNER}"
    assert (entry["kind"], entry["name"]) == (tool.kind, name)
    assert f"{tool.kind} {name} ({tool.manager}) raised VirtualService {setup.namespace}/{NAME}" in entry["detail"]
    assert "route[0].weight: 100, spec.http[1].route[1].weight: 0" in entry["detail"]
    assert f"set replicas: 0 in Deployment {setup.namespace}/{NAME}-canary" in entry["detail"]
    assert "ignore" not in entry["detail"], "an ignored weight is dead in Git"
    assert [(one["kind"], one["state"]) for one in rollback["followUps"]] == [(tool.kind, "ManualAction")]
    assert len(await events(setup, "GitopsDrift")) == 1
    assert f"{tool.kind} {name}" in (await events(setup, "GitopsDrift"))[0]
    assert not is_suspended(tool, await owner(setup, tool)), "a suspension is not configured"
    assert SUSPENDED_ANNOTATION not in (await owner(setup, tool))["metadata"].get("annotations", {})

    logged = [json.loads(line) for line in capfd.readouterr().err.splitlines() if line.startswith("{")]
    lines = [one for one in logged if one["event"] == "weight.drift_corrected"]
    metric = next(line for line in metrics.splitlines() if line.startswith("pullback_drift_corrections_total"))
    assert float(metric.split()[1]) >= 5
    assert [one["times"] for one in lines] == [2**number for number in range(len(lines))]
    assert [one.get("owner") for one in lines] == [f"{tool.kind} {name}", *[None] * (len(lines) - 1)]
    assert lines[0]["advice"] in entry["detail"]
    assert len(lines) < 5, "increases are counted, and not logged individually"


async def history(daemon: Daemon, setup: CanarySetup) -> Json:
    async with daemon.http.get("/api/v1/rollbacks") as response:
        found: list[Json] = (await response.json())["rollbacks"]
    (one,) = [each for each in found if each["namespace"] == setup.namespace]
    return one


@all_tools
async def test_if_configured_the_gitops_owner_is_suspended_until_the_rollback_ends(
    tool: GitOpsTool, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await gitops_setup.create_release(setup, tool)
    before = await owner(setup, tool)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        record = await gitops_setup.roll_back(daemon, setup)
        assert "followUps" not in record["status"], "there is no follow-up before the first increase"
        assert await owner(setup, tool) == before
        async with gitops_setup.run_controller(setup, tool) as controller:
            entry = await gitops_setup.wait_for_follow_up(setup, "Suspended")
            during = await owner(setup, tool)
            writes = controller.writes
            await controller.reconcile()
            await controller.reconcile()

            assert controller.writes <= writes + 1, "one write can have started before the suspension"
            assert is_suspended(tool, during)
            assert json.loads(during["metadata"]["annotations"][SUSPENDED_ANNOTATION])["holders"] == [
                f"{setup.namespace}/{NAME}/{record['metadata']['name']}"
            ]
            assert "until this rollback ends" in entry["detail"]
            assert entry["savedValues"]
            await gitops_setup.wait_for_zero(setup)

            await gitops_setup.deploy_next_version(setup)
            done = await gitops_setup.wait_for_follow_up(setup, "Done", "is resumed")
            assert "savedValues" not in done
            await controller.wait_for_writes(writes + 1)
    after = await owner(setup, tool)
    assert after["spec"] == before["spec"]
    assert SUSPENDED_ANNOTATION not in after["metadata"].get("annotations", {})


async def test_after_a_crash_the_next_daemon_resumes_the_owner(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await gitops_setup.create_release(setup, KUSTOMIZATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, KUSTOMIZATION):
            await gitops_setup.wait_for_follow_up(setup, "Suspended")
    assert (await owner(setup, KUSTOMIZATION))["spec"]["suspend"] is True
    # The daemon restores the saved values, also if the configuration has changed.
    async with running(cluster, tmp_path, follow_ups={"gitops": "off"}):
        await gitops_setup.wait_for_follow_up(setup, "Done", "is resumed")
    found = await owner(setup, KUSTOMIZATION)
    assert "suspend" not in found["spec"]
    assert SUSPENDED_ANNOTATION not in found["metadata"].get("annotations", {})


async def test_after_a_crash_between_annotation_and_record_the_owner_is_not_changed_again(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await gitops_setup.create_release(setup, KUSTOMIZATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, KUSTOMIZATION):
            suspended = await gitops_setup.wait_for_follow_up(setup, "Suspended")
    record = (await setup.records())[0]
    pending = {**suspended, "state": "Pending"}
    await setup.merge(ROLLBACKS, f"{record['metadata']['name']}/status", {"status": {"followUps": [pending]}})
    before = await owner(setup, KUSTOMIZATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)):
        await gitops_setup.wait_for_follow_up(setup, "Suspended")
        assert await owner(setup, KUSTOMIZATION) == before
        await gitops_setup.deploy_next_version(setup)
        await gitops_setup.wait_for_follow_up(setup, "Done")
    assert "suspend" not in (await owner(setup, KUSTOMIZATION))["spec"]


@pytest.mark.parametrize("while_stopped", [False, True], ids=["while the daemon runs", "while the daemon is stopped"])
async def test_deletion_of_the_record_resumes_the_owner(
    while_stopped: bool, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await gitops_setup.create_release(setup, APPLICATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        record = await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, APPLICATION):
            await gitops_setup.wait_for_follow_up(setup, "Suspended")
        if not while_stopped:
            await setup.delete(ROLLBACKS, record["metadata"]["name"])
            await wait_for_resumption(setup, APPLICATION)
    if while_stopped:
        await setup.delete(ROLLBACKS, record["metadata"]["name"])
        async with running(cluster, tmp_path, follow_ups=suspend(setup)):
            await wait_for_resumption(setup, APPLICATION)


async def wait_for_resumption(setup: CanarySetup, tool: GitOpsTool) -> None:
    async def is_resumed() -> bool:
        found = await owner(setup, tool)
        return not is_suspended(tool, found) and SUSPENDED_ANNOTATION not in found["metadata"].get("annotations", {})

    await eventually(is_resumed)


async def test_an_application_of_an_application_set_is_not_suspended(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    application = APPLICATION.owner(setup.namespace)
    application["metadata"]["ownerReferences"] = [{
        "apiVersion": "argoproj.io/v1alpha1", "kind": "ApplicationSet", "name": "all", "uid": "1-2", "controller": True,
    }]  # fmt: skip
    await gitops_setup.create_release(setup, APPLICATION, owner=application)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, APPLICATION) as controller:
            entry = await gitops_setup.wait_for_follow_up(setup, "Failed", "is managed by ApplicationSet all")
            await controller.wait_for_writes(controller.writes + 1)
        await gitops_setup.wait_for_zero(setup)
    assert "commit to VirtualService" in entry["detail"]
    assert not is_suspended(APPLICATION, await owner(setup, APPLICATION))


async def test_an_owner_that_does_not_list_the_route_is_not_suspended(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Permission to label a route must not be sufficient to suspend the delivery of others."""
    other = KUSTOMIZATION.owner(setup.namespace)
    other["status"]["inventory"]["entries"] = [{"id": "else_web_networking.istio.io_VirtualService", "v": "v1"}]
    await gitops_setup.create_release(setup, KUSTOMIZATION, owner=other)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, KUSTOMIZATION):
            await gitops_setup.wait_for_follow_up(setup, "Failed", "does not list that route")
        await gitops_setup.wait_for_zero(setup)
    assert "suspend" not in (await owner(setup, KUSTOMIZATION))["spec"]


async def test_an_owner_that_a_user_resumes_is_not_suspended_again(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(task, "_CHECK_SECONDS", 0.2)
    await gitops_setup.create_release(setup, KUSTOMIZATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, KUSTOMIZATION) as controller:
            await gitops_setup.wait_for_follow_up(setup, "Suspended")
            await setup.merge(KUSTOMIZATION.collection, OWNER, {"spec": {"suspend": False}}, manager="flux")
            await gitops_setup.wait_for_follow_up(setup, "Failed", "was resumed by flux")
            await controller.wait_for_writes(controller.writes + 2)
            await gitops_setup.wait_for_zero(setup)
            assert (await owner(setup, KUSTOMIZATION))["spec"]["suspend"] is False
            await gitops_setup.deploy_next_version(setup)
            await wait_for_resumption(setup, KUSTOMIZATION)
    assert (await owner(setup, KUSTOMIZATION))["spec"]["suspend"] is False


async def test_an_increase_by_a_user_suspends_no_owner(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await gitops_setup.create_release(setup, KUSTOMIZATION)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        git = discovered_canary.routes(setup.namespace, 25)["spec"]
        await setup.merge(ROUTES, NAME, {"spec": git}, manager="kubectl-edit")
        await gitops_setup.wait_for_zero(setup)
        await gitops_setup.deploy_next_version(setup)
    record = await setup.record("Completed")
    assert "followUps" not in record["status"]
    assert "suspend" not in (await owner(setup, KUSTOMIZATION))["spec"]


# -- errors


@dataclass(frozen=True, slots=True)
class FaultSetup:
    cluster: Cluster
    setup: CanarySetup
    api: KubernetesApi
    folder: Path

    def daemon(self, **changes: Any) -> AbstractAsyncContextManager[Daemon]:
        return running(self.cluster, self.folder, follow_ups=suspend(self.setup, **changes))

    def calls(self, verb: str) -> int:
        found = [one for one in self.api.requests if (one.resource, one.verb) == (KUSTOMIZATIONS, verb)]
        return len(found) - REQUESTS_OF_THE_TEST


@pytest.fixture
async def fault_setup(tmp_path: Path) -> AsyncIterator[FaultSetup]:
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        setup = CanarySetup(http, "shop")
        await gitops_setup.create_release(setup, KUSTOMIZATION)
        yield FaultSetup(Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), setup, api, tmp_path)


async def test_a_missing_permission_is_reported_and_the_follow_up_fails_after_its_timeout(
    fault_setup: FaultSetup,
) -> None:
    fault_setup.api.faults.fail(403, "forbidden", resource=KUSTOMIZATIONS, user_agent="pullback", times=None)
    # The first attempt can wait for a backoff of one second. The entry must stay pending for longer.
    async with fault_setup.daemon(give_up_after=5) as daemon:
        await gitops_setup.roll_back(daemon, fault_setup.setup)
        async with gitops_setup.run_controller(fault_setup.setup, KUSTOMIZATION) as controller:
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Pending", "if gitops.namespaces contains shop")
            entry = await gitops_setup.wait_for_follow_up(
                fault_setup.setup, "Failed", "given up: no permission to get and patch"
            )
            await controller.wait_for_writes(controller.writes + 1)
        await gitops_setup.wait_for_zero(fault_setup.setup)
    assert "to prevent this, commit to" in entry["detail"]
    assert "savedValues" not in entry


async def test_a_suspension_with_a_lost_response_is_found_and_resumed(fault_setup: FaultSetup) -> None:
    """The Kustomization is suspended, although the daemon has received an error."""
    fault_setup.api.faults.lose_response(resource=KUSTOMIZATIONS, verb="patch", user_agent="pullback", times=1)
    async with fault_setup.daemon() as daemon:
        await gitops_setup.roll_back(daemon, fault_setup.setup)
        async with gitops_setup.run_controller(fault_setup.setup, KUSTOMIZATION):
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Suspended")
            assert fault_setup.calls("patch") == 1
            await gitops_setup.deploy_next_version(fault_setup.setup)
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Done")
    assert "suspend" not in (await owner(fault_setup.setup, KUSTOMIZATION))["spec"]


async def test_a_failed_resumption_is_retried_without_a_time_limit(fault_setup: FaultSetup) -> None:
    async with fault_setup.daemon(give_up_after=0.1) as daemon:
        await gitops_setup.roll_back(daemon, fault_setup.setup)
        async with gitops_setup.run_controller(fault_setup.setup, KUSTOMIZATION):
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Suspended")
        fault_setup.api.faults.fail(503, verb="patch", resource=KUSTOMIZATIONS, user_agent="pullback", times=None)
        await gitops_setup.deploy_next_version(fault_setup.setup)
        await gitops_setup.wait_for_follow_up(fault_setup.setup, "Suspended", "not resumed yet")
        fault_setup.api.faults.clear()
        await gitops_setup.wait_for_follow_up(fault_setup.setup, "Done", "is resumed")
    assert "suspend" not in (await owner(fault_setup.setup, KUSTOMIZATION))["spec"]


async def test_a_deleted_owner_needs_no_resumption(fault_setup: FaultSetup) -> None:
    async with fault_setup.daemon() as daemon:
        await gitops_setup.roll_back(daemon, fault_setup.setup)
        async with gitops_setup.run_controller(fault_setup.setup, KUSTOMIZATION):
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Suspended")
        await fault_setup.setup.delete(KUSTOMIZATION.collection, OWNER)
        await gitops_setup.deploy_next_version(fault_setup.setup)
        await gitops_setup.wait_for_follow_up(fault_setup.setup, "NotNeeded", "has no suspension of this rollback")


@all_tools
async def test_without_a_daemon_unprotect_resumes_the_owner_when_the_rollback_has_ended(
    tool, cluster, setup, tmp_path, pullback
):
    await gitops_setup.create_release(setup, tool)
    before = await owner(setup, tool)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        async with gitops_setup.run_controller(setup, tool):
            await gitops_setup.wait_for_follow_up(setup, "Suspended")
    unprotect = "unprotect", "--all", "--yes", "-n", setup.namespace

    code, out, _ = await pullback(*unprotect)
    assert (code, "stays suspended" in out, is_suspended(tool, await owner(setup, tool))) == (1, True, True)

    await gitops_setup.write_next_version(setup)
    code, out, _ = await pullback(*unprotect)
    after = await owner(setup, tool)
    assert (code, after["spec"]) == (0, before["spec"]), out
    assert "pullback.dev" not in str(after["metadata"].get("annotations"))


async def test_two_replicas_suspend_the_owner_once(fault_setup: FaultSetup) -> None:
    async with fault_setup.daemon() as first, fault_setup.daemon():
        await gitops_setup.roll_back(first, fault_setup.setup)
        async with gitops_setup.run_controller(fault_setup.setup, KUSTOMIZATION) as controller:
            await controller.wait_for_writes(1)
            await gitops_setup.wait_for_follow_up(fault_setup.setup, "Suspended")
        assert fault_setup.calls("patch") == 2, "the suspension, and the hand-over of its field"
        await gitops_setup.deploy_next_version(fault_setup.setup)
        await gitops_setup.wait_for_follow_up(fault_setup.setup, "Done")


async def test_a_helm_release_without_drift_detection_is_not_suspended(cluster, setup, tmp_path):
    release = HELM_RELEASE.owner(setup.namespace)
    del release["spec"]["driftDetection"]
    await gitops_setup.create_release(setup, HELM_RELEASE, owner=release)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        await gitops_setup.GitOpsController(setup, HELM_RELEASE, 25).reconcile()
        entry = await gitops_setup.wait_for_follow_up(setup, "NotNeeded", "has no drift detection")
        await gitops_setup.wait_for_zero(setup)
    assert "ignore" not in entry["detail"]
    assert not is_suspended(HELM_RELEASE, await owner(setup, HELM_RELEASE))


async def test_the_parent_that_resumes_an_application_is_named_with_its_ignore_rule(
    cluster, setup, tmp_path, monkeypatch
):
    monkeypatch.setattr(task, "_CHECK_SECONDS", 0.1)
    child = APPLICATION.owner(setup.namespace)
    tracking_id = f"root:argoproj.io/Application:{setup.namespace}/{OWNER}"
    child["metadata"]["annotations"] = {"argocd.argoproj.io/tracking-id": tracking_id}
    await gitops_setup.create_release(setup, APPLICATION, owner=child)
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        await gitops_setup.GitOpsController(setup, APPLICATION, 25).reconcile()
        await gitops_setup.wait_for_follow_up(setup, "Suspended")
        await setup.merge(APPLICATION.collection, OWNER, {"spec": child["spec"]}, manager=APPLICATION.manager)
        entry = await gitops_setup.wait_for_follow_up(setup, "Failed", "Application root deploys it")
    assert f"name: {OWNER}, jsonPointers: [/spec/syncPolicy/automated/selfHeal]" in entry["detail"]
    assert "RespectIgnoreDifferences=true" in entry["detail"]


async def test_the_pods_stay_for_as_long_as_git_can_bring_the_weight_back(cluster, setup, tmp_path, pullback):
    async def wait_for_cleanup(state):
        async def has_state():
            return (await setup.record("Proved"))["status"].get("cleanup", {}).get("state") == state

        await eventually(has_state, within=20)
        return (await setup.get(DEPLOYMENTS, f"{NAME}-canary"))["spec"]["replicas"]

    await gitops_setup.create_release(setup, KUSTOMIZATION)
    assert "will undo a rollback" in (await pullback("doctor", "-o", "json"))[1]
    async with running(cluster, tmp_path, follow_ups=suspend(setup)) as daemon:
        await gitops_setup.roll_back(daemon, setup)
        assert await wait_for_cleanup("Kept") == 2
        async with gitops_setup.run_controller(setup, KUSTOMIZATION):
            assert await wait_for_cleanup("Done") == 0
