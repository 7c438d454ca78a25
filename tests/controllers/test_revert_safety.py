"""A revert is safe for two people, keeps the capacity of stable, and says which pods it has replaced."""

import asyncio
import re

import pytest

from daemon.cli.output import terminal
from daemon.revert.clients import KubernetesRevertClient
from tests.controllers.drivers import ROLLOUT, ROUTE, STABLE, Argo, Flagger, NoController, template, virtual_service
from tests.controllers.real_release import NAME, cancel_all
from tests.support.cluster.api import ROOT
from tests.support.cluster.apiserver import INTRUDER
from tests.support.cluster.cli_runner import exit_code
from tests.support.traffic.traffic_observer import apply_event, is_ready, version_of

CONFIG_MAPS, RBAC = "/api/v1/namespaces/{}/configmaps", "rbac.authorization.k8s.io"
pytestmark = pytest.mark.timeout(500)


class Team:
    """It deploys as Helm does, without a checksum. v2 with the banner `spring` is its good version."""

    def __init__(self, release, pullback):
        self.release, self.pullback = release, pullback
        self.has_controller = bool(release.driver.program)
        self.stable = release.driver.scaled if self.has_controller else f"Deployment/{STABLE}"

    async def begin(self):
        release = self.release
        protected = {Argo: ROLLOUT, Flagger: f"Canary/{NAME}", NoController: ROUTE}[type(release.driver)]
        await release.patch(protected, metadata={"annotations": {"pullback.dev/detection": "act"}})
        await self.create(CONFIG_MAPS, {"metadata": {"name": NAME, "labels": {"app": NAME}}})
        await self.ship("v2", "spring")
        return self

    async def create(self, collection, document):
        path = collection.format(self.release.namespace)
        async with self.release.setup.http.post(path, json=document, params={"fieldManager": "helm"}) as answer:
            assert answer.status == 201, await answer.text()

    async def commit(self, workload, version, banner):
        await self.release.setup.merge(CONFIG_MAPS, NAME, {"data": {"banner": banner}}, manager="helm")
        pods = template(version, workload.split("/")[1])
        pods["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": NAME}}]
        await self.release.patch(workload, "helm", spec={"template": pods})

    async def ship(self, version, banner):
        release = self.release
        await self.commit(self.stable, version, banner)
        if self.has_controller:
            await self.wait_for_canary(version)
            await release.driver.promote(release)
        await release.until(lambda: release.driver.is_settled(release) and release.percent(version) == 100)
        await asyncio.sleep(5)  # for the leader's copy of the ConfigMap

    async def wait_for_canary(self, version):
        release = self.release
        await release.until(lambda: release.percent(version) == release.driver.weight)
        await release.until(lambda: release.driver.is_waiting(release))
        await asyncio.sleep(4)

    async def roll_back_and_scale(self, before, after, max_unavailable=0):
        """v3 is rolled back. Then the autoscaler adds stable pods, which read its ConfigMap."""
        release, limits = self.release, {"maxUnavailable": max_unavailable, "maxSurge": 1}
        await self.scale(before, strategy={"canary" if self.has_controller else "rollingUpdate": limits})
        await self.commit(release.driver.scaled, "v3", "summer")
        if not self.has_controller:
            await release.until(lambda: self.list_ready("v3"))
            await release.patch(ROUTE, spec=virtual_service(25))
        await self.wait_for_canary("v3")
        await release.command("rollback", "--reason", "errors")
        await self.scale(after)

    async def scale(self, replicas, **spec):
        await self.release.patch(self.stable, "autoscaler", spec={"replicas": replicas, **spec})
        await self.release.until(lambda: len(self.list_ready()) == replicas)
        await asyncio.sleep(5)

    def list_ready(self, version="v2"):
        return list_ready(self.release.objects, version)

    async def revert(self, *options, **flags):
        words = "revert", NAME, "-n", self.release.namespace, "--wait", "150", *options
        code, out, err = await self.pullback(*words, **flags)
        assert code == 0, out + err
        assert (await self.release.setup.get(CONFIG_MAPS, NAME))["data"] == {"banner": "spring"}, out + err
        return out


def list_ready(objects, version):
    pods = (pod for pod in objects.values() if pod["kind"] == "Pod" and version_of(pod) == version)
    return {pod["metadata"]["name"] for pod in pods if is_ready(pod) and not pod["metadata"].get("deletionTimestamp")}


@pytest.fixture
def team(start, pullback):
    async def start_team(driver):
        return await Team(await start(driver()), pullback).begin()

    return start_team


@pytest.mark.parametrize("first", ["colleague", "pipeline"])
@pytest.mark.parametrize("driver", [Flagger, Argo, NoController])
async def test_the_second_revert_keeps_the_good_setting(team, cluster, monkeypatch, driver, first):
    """The first one acts while the second person reads the confirmation."""
    team, loop = await team(driver), asyncio.get_running_loop()
    release = team.release

    def confirm(_question):
        if first == "colleague":
            words = "revert", NAME, "-n", release.namespace, "--to", "v2", "--yes", "--wait", "0"
            assert exit_code(*words, "--kubeconfig", str(cluster.kubeconfig)) == 0
        else:
            asyncio.run_coroutine_threadsafe(team.commit(team.stable, "v2", "spring"), loop).result()
        return True

    await team.ship("v3", "summer")
    monkeypatch.setattr(terminal, "can_confirm", lambda _: True)
    monkeypatch.setattr(terminal, "confirm", confirm)
    await team.revert("--to", "v2")
    await release.until(lambda: release.percent("v2") == 100)


async def test_a_rollout_keeps_the_undo_that_arrives_between_the_writes_of_a_revert(team, monkeypatch):
    """The pipeline writes the template without the defaults that the ReplicaSet of that version has."""
    team, loop = await team(Argo), asyncio.get_running_loop()
    write_template = KubernetesRevertClient.write_template

    async def write_second(*arguments):
        monkeypatch.setattr(KubernetesRevertClient, "write_template", write_template)
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(team.commit(ROLLOUT, "v2", "spring"), loop))
        await write_template(*arguments)

    await team.ship("v3", "summer")
    monkeypatch.setattr(KubernetesRevertClient, "write_template", write_second)
    await team.revert("--yes")
    await team.release.until(lambda: team.release.percent("v2") == 100)


@pytest.mark.parametrize(("stale", "max_unavailable", "fewest"), [(4, 0, 8), (3, "25%", 6), (2, "25%", 6)])
@pytest.mark.parametrize("driver", [Argo, NoController])
async def test_the_revert_keeps_the_capacity_that_the_strategy_demands(team, driver, stale, max_unavailable, fewest):
    """No budget protects the eight pods, and a new one needs two seconds."""

    async def start_pods_slowly():
        while True:
            release.starts_pods = False
            await asyncio.sleep(2)
            release.starts_pods = True
            await asyncio.sleep(0.3)

    team = await team(driver)
    release = team.release
    await team.roll_back_and_scale(8 - stale, 8, max_unavailable)
    objects, seen, before = dict(release.objects), len(release.events), team.list_ready()
    kubelet = asyncio.create_task(start_pods_slowly())
    output = await team.revert("--yes")
    await release.until(lambda: len(team.list_ready() - before) >= stale)
    await cancel_all([kubelet])
    counts = []
    for _, change, document in release.events[seen:]:
        apply_event(objects, change, document)
        counts.append(len(list_ready(objects, "v2")))
    assert min(counts) >= fewest, output
    assert output.count("replaced pod") == (stale if stale <= 8 - fewest else 0), output


async def grant_role_of_manual(team):
    """The role may do everything, except for pods. There, it has what the manual lists."""
    manual = (ROOT / "docs/reference/revert.md").read_text()
    (sentence,) = re.findall(r"To replace single pods, [^.]*", manual)
    listed = re.findall(r"`(\w+)` on `?([\w/]+)", sentence)
    rules = [{"apiGroups": [""], "resources": [resource], "verbs": [verb]} for verb, resource in listed]
    rules.append({"apiGroups": [""], "resources": ["configmaps", "services", "namespaces", "events"], "verbs": ["*"]})
    async with team.release.setup.http.get("/apis") as answer:
        groups = [group["name"] for group in (await answer.json())["groups"] if group["name"] != RBAC]
    rules.append({"apiGroups": groups, "resources": ["*"], "verbs": ["*"]})
    metadata = {"name": team.release.namespace}
    role = {"apiGroup": RBAC, "kind": "ClusterRole", **metadata}
    await team.create(f"/apis/{RBAC}/v1/clusterroles", {"metadata": metadata, "rules": rules})
    binding = {"metadata": metadata, "roleRef": role, "subjects": [{"kind": "User", "name": INTRUDER}]}
    await team.create(f"/apis/{RBAC}/v1/clusterrolebindings", binding)


async def test_the_role_of_the_manual_replaces_one_pod(team, control_plane, tmp_path):
    team = await team(NoController)
    await grant_role_of_manual(team)
    kubeconfig = control_plane.write_kubeconfig(tmp_path / "on-call", control_plane.limited[INTRUDER])
    await team.roll_back_and_scale(4, 5)
    before = team.list_ready()
    output = await team.revert("--yes", "--kubeconfig", str(kubeconfig), with_kubeconfig=False)
    await team.release.until(lambda: len(team.list_ready() - before) >= 1)
    assert re.findall(r"replaced pod (\S+),", output) == list(before - team.list_ready()), output


@pytest.mark.parametrize("driver", [Argo, NoController])
async def test_a_restart_in_place_of_an_eviction_is_reported(team, driver):
    team = await team(driver)
    await team.roll_back_and_scale(4, 5)
    selector = {"matchLabels": {"app": team.stable.split("/")[1]}}
    # A Rollout keeps the pods of v1 and v3 for a while, and the budget counts them too.
    all_pods = len(team.release.of_kind("Pod"))
    budget = {"metadata": {"name": NAME}, "spec": {"minAvailable": all_pods, "selector": selector}}
    await team.create("/apis/policy/v1/namespaces/{}/poddisruptionbudgets", budget)
    await asyncio.sleep(3)
    before = team.list_ready()
    output = await team.revert("--yes")
    assert ("restarted all stable pods" in output, "replaced pod" in output) == (True, False), output
    await team.release.until(lambda: before.isdisjoint(team.list_ready()))
