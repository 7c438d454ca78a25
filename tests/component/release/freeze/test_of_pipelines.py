"""No version of a pipeline gets more users than it had when the freeze began, or people are paged. In virtual time."""

import asyncio

import pytest

from daemon.cli.commands import freeze
from daemon.cli.commands.canary_commands import _resume
from daemon.model.canary import CanaryRef
from tests.support.cluster import team_pipeline
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.passing_objects import DEPLOYMENTS, SERVICES, PassingObjects
from tests.support.cluster.route_shapes import CANARY, KINDS, STABLE, Shape

SHAPE = Shape("VirtualService", omits_zero=False)
LEASE = {"duration": 15, "renew_deadline": 10, "retry_period": 2}


async def begin(team):
    result = await freeze._freeze(team.incident.settings, NAMESPACE, "incident")
    assert result.failed == []


async def end(team):
    await freeze._thaw(team.incident.settings, NAMESPACE, "")
    await asyncio.sleep(30)


async def resume(team):
    ref = CanaryRef(NAMESPACE, team.shape.name)
    await _resume(team.incident.settings, ref, end_alert_pauses=False, reason="", revision=None)
    await asyncio.sleep(30)


@pytest.mark.parametrize("layout", ["ingress", "route"])
@pytest.mark.parametrize("is_first", [False, True])
def test_a_route_that_is_created_in_the_freeze_gets_no_weight(tmp_path, layout, is_first):
    async def scenario(team):
        for resource in (DEPLOYMENTS, SERVICES):
            team.incident.api.delete(resource, CANARY, NAMESPACE)
        objects = PassingObjects(team.incident.api, NAMESPACE, layout)
        objects.install()
        objects.protect()
        if not is_first:
            for manifest in objects.list_objects("v2"):
                objects.create(manifest)
            await asyncio.sleep(20)
            team.deploy("v2", STABLE)
            await asyncio.sleep(15)
            for manifest in reversed(objects.list_objects("v2")):
                objects.delete(manifest)
        await asyncio.sleep(5)
        await begin(team)

        for manifest in objects.list_objects("v3"):
            objects.create(manifest)
        await asyncio.sleep(120)
        frozen = objects.read_share(objects.build_route("v3"))
        await end(team)
        return frozen, objects.read_share(objects.build_route("v3"))

    assert team_pipeline.run(scenario, tmp_path, Shape("VirtualService"), has_route=False) == (0, 20)


@pytest.mark.parametrize("weight", [25, 100])
def test_a_new_image_loses_the_standing_weight_until_it_is_let_through(tmp_path, weight):
    async def scenario(team):
        await team.apply(weight)
        owned = team.shares
        await begin(team)
        await asyncio.sleep(30)
        assert team.shares == owned

        team.deploy("v3")
        await asyncio.sleep(2)
        assert not any(team.shares.values()), "before its pods are ready"
        await asyncio.sleep(60)
        assert not any(team.shares.values())
        await resume(team)
        assert team.shares == owned

        team.deploy("v4")
        await asyncio.sleep(2)
        assert (any(team.shares.values()), team.incident.pages) == (False, [])

    team_pipeline.run(scenario, tmp_path, SHAPE)


@pytest.mark.parametrize("kind", KINDS)
def test_each_rule_keeps_its_own_weight(tmp_path, kind):
    async def scenario(team):
        await team.apply(25, api=5)
        owned = team.shares
        await begin(team)
        await asyncio.sleep(30)
        assert team.shares == owned

        await team.apply(40, api=25)
        assert (team.shares, team.incident.pages) == (owned, [])

    team_pipeline.run(scenario, tmp_path, Shape(kind, omits_zero=False))


def test_a_new_leader_knows_the_weight_although_the_route_is_replaced(tmp_path):
    async def scenario(team):
        owned = team.shares
        await begin(team)
        team.incident.daemon.lifecycle.stop()
        await asyncio.sleep(5)
        team.incident.api.delete(SHAPE.resource, SHAPE.name, NAMESPACE)
        await team.apply(60)
        async with team.incident.replace_daemon():
            await asyncio.sleep(30)
            assert team.shares == owned

    team_pipeline.run(scenario, tmp_path, SHAPE, lease=LEASE)


@pytest.mark.parametrize("change", ["weight", "version"])
def test_a_freeze_that_begins_without_a_daemon_counts_from_its_start(tmp_path, change):
    async def scenario(team):
        owned = team.shares
        team.incident.daemon.lifecycle.stop()
        await asyncio.sleep(60)
        await begin(team)
        await asyncio.sleep(10)
        await team.apply(60) if change == "weight" else team.deploy("v3")
        async with team.incident.replace_daemon():
            await asyncio.sleep(30)
            assert team.shares == (owned if change == "weight" else dict.fromkeys(owned, 0))

    team_pipeline.run(scenario, tmp_path, SHAPE, lease=LEASE)


def test_a_late_leader_gives_no_rule_more_than_it_had(tmp_path):
    async def scenario(team):
        await team.apply(25, api=5)
        owned = team.shares
        team.incident.daemon.lifecycle.stop()
        await asyncio.sleep(60)
        metadata = {"namespace": NAMESPACE, "name": "releases"}
        team.incident.api.create({"apiVersion": "pullback.dev/v1alpha1", "kind": "Freeze", "metadata": metadata})
        await asyncio.sleep(10)
        await team.apply(60, api=12)
        deployed = team.shares
        async with team.incident.replace_daemon():
            await asyncio.sleep(30)
            assert team.shares == {name: 0 if share == 5 else share for name, share in owned.items()} != owned
            await end(team)
            assert team.shares == deployed

    team_pipeline.run(scenario, tmp_path, SHAPE, lease=LEASE)


@pytest.mark.parametrize("breach", ["stable", "refused write"])
def test_people_are_paged_if_the_rule_breaks_and_no_text_says_paused(tmp_path, breach):
    async def scenario(team):
        incident = team.incident
        await begin(team)
        if breach == "stable":
            team.deploy("v9", STABLE)
        else:
            incident.api.faults.fail(403, verb="patch", resource="virtualservices", user_agent="pullback", times=None)
            await team.apply(60)
        await asyncio.sleep(40)

        canary = await incident.read(f"canaries/{NAMESPACE}/{SHAPE.name}")
        assert ["broken-freeze" in page for page in incident.pages] == [True]
        assert (canary["paused"], (await incident.read_metric())[0]) == (False, "action-required")
        assert any("freeze of" in message for message in incident.chat)

        await (resume if breach == "stable" else end)(team)
        await asyncio.sleep(60)
        assert incident.servers.pager.events[-1]["event_action"] == "resolve"

    team_pipeline.run(scenario, tmp_path, SHAPE)
