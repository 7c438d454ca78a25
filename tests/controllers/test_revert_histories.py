"""Ordinary histories under real controllers."""

import asyncio
import datetime
import json

import pytest

from tests.controllers.drivers import ROLLOUT, Argo, Flagger, template, workload
from tests.controllers.real_release import NAME, cancel_all, now

CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
pytestmark = pytest.mark.timeout(400)


class Team:
    """It deploys as Helm 3 does: one patch for the ConfigMap, and one for the workload."""

    def __init__(self, release, pullback, *, checksum):
        self.release, self.pullback, self.checksum, self.data = release, pullback, checksum, {}

    async def protect(self):
        canary = ROLLOUT if isinstance(self.release.driver, Argo) else f"Canary/{NAME}"
        await self.release.patch(canary, metadata={"annotations": {"pullback.dev/detection": "act"}})
        # The API server records no writes of an object that began without any field.
        path, document = (
            CONFIG_MAPS.format(self.release.namespace),
            {"metadata": {"name": NAME, "labels": {"app": NAME}}},
        )
        async with self.release.setup.http.post(path, json=document, params={"fieldManager": "helm"}):
            return self

    async def write(self, manager, **data):
        await self.release.setup.merge(CONFIG_MAPS, NAME, {"data": data}, manager=manager)

    async def commit(self, version, **data):
        await self.write("helm", **dict.fromkeys(self.data) | data)
        self.data, pods = data, template(version)
        pods["metadata"]["annotations"] = {"checksum/config": json.dumps(data)} if self.checksum else {}
        pods["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": NAME}}]
        await self.release.patch(self.release.driver.scaled, "helm", spec={"template": pods})
        await self.release.until(lambda: self.release.driver.is_waiting(self.release))
        await asyncio.sleep(4)

    async def ship(self, version, **data):
        await self.commit(version, **data)
        await self.release.driver.promote(self.release)
        await self.release.until(lambda: self.release.driver.is_settled(self.release))
        await asyncio.sleep(4)

    async def roll_back(self):
        await self.run("rollback", "--reason", "errors")
        await self.release.until(lambda: "'Completed'" in str(self.release.of_kind("Rollback")))
        await asyncio.sleep(2)

    async def run(self, command, *options):
        code, out, err = await self.pullback(command, NAME, "-n", self.release.namespace, *options)
        self.said = f"$ pullback {command} -> {code}\n{out}{err}"
        return code, out

    async def revert(self):
        return await self.run("revert", "--yes", "--wait", "60")

    async def health(self):
        _, out = await self.run("status", "-o", "json")
        return json.loads(out)["canaries"][0]["health"]

    async def read(self):
        return (await self.release.setup.get(CONFIG_MAPS, NAME))["data"]


@pytest.fixture
def team(start, pullback):
    async def start_team(driver, *, checksum=True):
        return await Team(await start(driver), pullback, checksum=checksum).protect()

    return start_team


async def test_a_setting_that_people_have_taken_back_does_not_return(team):
    """The pods read the mounted file again, or `kubectl argo rollouts restart` replaces them. The template stays."""
    team = await team(Argo())
    await team.ship("v2", cache="off", pool="5")
    await team.ship("v3", cache="off", pool="10")
    await team.ship("v4", cache="broken", pool="10")
    await team.write("kubectl-edit", cache="off")
    await asyncio.sleep(10)
    await team.commit("v5", cache="off", pool="10")  # only the image is new
    await team.roll_back()
    health = await team.health()
    await team.revert()
    assert (await team.read())["cache"] == "off", f"{health['why']} {health['command']}\n{team.said}"


async def test_a_removed_key_returns_with_the_image_that_needs_it(team):
    """A patch that only removes a key leaves the time of its manager as it was."""
    team = await team(Argo())
    await team.ship("v2", url="db", legacy_url="old-db")
    entries = (await team.release.setup.get(CONFIG_MAPS, NAME))["metadata"]["managedFields"]
    last_week = [entry | {"time": f"{now() - datetime.timedelta(days=7):%Y-%m-%dT%H:%M:%SZ}"} for entry in entries]
    await team.release.setup.merge(
        CONFIG_MAPS, NAME, {"metadata": {"managedFields": last_week, "labels": {"aged": "yes"}}}
    )
    await team.ship("v3", url="db")
    await team.revert()
    assert "legacy_url" in await team.read(), team.said


async def test_a_rollback_beside_a_worker_needs_no_person(team):
    """The chart renders its version into a ConfigMap that a worker reads too. Then the autoscaler adds a pod."""
    team = await team(Argo())
    worker = workload("worker", replicas=1)
    worker["template"]["spec"]["containers"][0] |= {"image": "worker:w1", "envFrom": [{"configMapRef": {"name": NAME}}]}
    await team.ship("v2", app_version="v2")
    await team.release.create("Deployment", "worker", worker)
    await team.commit("v3", app_version="v3")
    await team.roll_back()
    await team.release.patch(ROLLOUT, "autoscaler", spec={"replicas": 5})
    await asyncio.sleep(10)
    health = await team.health()
    _, metrics = await team.release.daemon.get("/metrics")
    exported = [line for line in metrics.splitlines() if line.startswith("pullback_canary_status")]
    is_advised = "pullback revert" in (health["command"] or "")
    code, _ = await team.revert() if is_advised else (0, "")
    assert (health["state"], code) == ("rolled-back", 0), f"{exported}\n{health['why']}\n{team.said}"


async def test_stable_is_not_restarted_into_content_that_its_owner_writes_back(team):
    """The ConfigMap has its own Argo CD application with self-heal, or belongs to an operator."""

    async def heal():
        while True:
            if (await team.read())["mode"] != "broken":
                await team.write("config-operator", mode="broken")
            await asyncio.sleep(0.2)

    team = await team(Argo())
    await team.ship("v2", mode="good")
    await team.commit("v3", mode="broken")
    await team.roll_back()
    healthy = {pod["metadata"]["name"] for pod in team.release.pods("v2")}
    owner = asyncio.create_task(heal())
    await team.revert()
    await asyncio.sleep(35)
    await cancel_all([owner])
    left = healthy & {pod["metadata"]["name"] for pod in team.release.pods("v2")}
    assert left == healthy, f"the ConfigMap has {await team.read()}\n{team.said}"


async def test_the_advice_of_a_rollback_does_no_harm_under_self_heal(team):
    """One application has the ConfigMap and the Rollout. Self-heal answers in 3 s, and pods start in 10 s."""
    team = await team(Argo())
    await team.ship("v2", mode="good")
    await team.commit("v2", mode="broken")
    in_git, release = team.release.objects[ROLLOUT]["spec"]["template"], team.release
    await team.roll_back()
    stable = release.status(ROLLOUT)["stableRS"]
    release.starts_pods = False
    await team.run("revert", "--yes", "--wait", "0")
    await asyncio.sleep(3)
    await team.write("helm", mode="broken")
    await release.patch(ROLLOUT, "helm", spec={"template": in_git})
    await asyncio.sleep(7)
    release.starts_pods = True
    await asyncio.sleep(15)
    rollbacks = [(record["spec"]["trigger"], record["status"]["phase"]) for record in release.of_kind("Rollback")]
    assert release.status(ROLLOUT)["stableRS"] == stable, f"{rollbacks} {release.status(ROLLOUT)['phase']}"


@pytest.mark.parametrize("driver", [Argo, Flagger])
async def test_a_revert_after_the_commit_keeps_the_good_setting(team, driver):
    """The chart renders the commit into the ConfigMap. The manual allows the commit and the command in either order."""
    team = await team(driver())
    await team.ship("v2", mode="good", commit="a1")
    await team.ship("v2", mode="broken", commit="b2")
    await team.ship("v2", mode="good", commit="c3")
    await team.revert()
    assert (await team.read())["mode"] == "good", team.said


async def test_a_setting_that_did_not_help_hides_no_bad_image(team):
    """In the incident, people try a setting and take it back. Then they revert."""
    team = await team(Argo())
    await team.ship("v2", pool="5")
    await team.ship("v3", pool="5")
    await team.ship("v3", pool="50")
    await team.ship("v3", pool="5")
    code, _ = await team.revert()
    assert code == 1 or team.release.percent("v2") == 100, team.said


async def test_one_chart_has_a_service_and_its_worker(team):
    team = await team(Argo())
    worker = workload("worker", replicas=1)
    worker["template"]["spec"]["containers"][0] |= {"image": "worker:w1", "envFrom": [{"configMapRef": {"name": NAME}}]}
    await team.ship("v2", mode="good")
    await team.release.create("Deployment", "worker", worker)
    await team.release.patch("Deployment/worker", spec={"template": {"metadata": {"annotations": {"checksum": "bad"}}}})
    await team.ship("v3", mode="bad")
    code, _ = await team.revert()
    assert (code, await team.read()) == (0, {"mode": "good"}), team.said


@pytest.mark.parametrize("driver", [Argo, Flagger])
async def test_the_printed_command_can_be_repeated(team, driver):
    team = await team(driver())
    await team.ship("v2", mode="good")
    await team.ship("v2", mode="broken")
    await team.release.alert()
    await team.release.until(lambda: "'Failed'" in str(team.release.of_kind("Rollback")))
    assert (await team.health())["command"].endswith("--to v2")
    for _ in range(2):
        code, _ = await team.run("revert", "--to", "v2", "--yes", "--wait", "90")
        assert (code, await team.read()) == (0, {"mode": "good"}), team.said


async def test_the_advice_of_a_rollback_keeps_the_healthy_pods(team):
    team = await team(Argo())
    await team.ship("v2", mode="good")
    await team.commit("v3", mode="broken")
    await team.roll_back()
    stable = team.release.status(ROLLOUT)["stableRS"]
    for options in (["--to", "v2"], ["--to", "v2"], []):
        code, _ = await team.run("revert", *options, "--yes", "--wait", "60")
        assert (code, await team.read()) == (0, {"mode": "good"}), team.said
    assert team.release.status(ROLLOUT)["stableRS"] == stable
