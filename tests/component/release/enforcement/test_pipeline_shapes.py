"""A weight belongs to one version, however a pipeline writes it (invariant 28)."""

import asyncio

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import route_shapes, team_pipeline
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.limit_setup import verdicts
from tests.support.cluster.route_shapes import API, CANARY, KINDS, REST, STABLE, TESTERS, Shape
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK

__all__ = ["verdicts"]
TOOLS = ("kubectl", "helm")
EACH_KIND = [Shape(kind, tool=TOOLS[number % 2]) for number, kind in enumerate(KINDS)]
EACH_TOOL = [Shape(kind, tool=tool) for kind in ("ALB", "VirtualService", "Ingress") for tool in TOOLS]


def only_testers(shape):
    return {rule: 100 * (rule == TESTERS) for rule in shape.rules}


async def deploy_fix(team):
    team.deploy("v3")
    await asyncio.sleep(30)


async def release(team):
    await team.release()


@pytest.mark.parametrize("end", [deploy_fix, release])
@pytest.mark.parametrize("shape", [*EACH_KIND, Shape("HTTPRoute", is_annotated=False)], ids=str)
def test_only_the_rule_of_the_testers_returns_after_a_rollback_from_the_last_step(tmp_path, shape, end):
    async def scenario(team):
        await team.apply(100)
        await team.roll_back()
        await end(team)
        assert team.shares == only_testers(shape)
        await team.apply(10)
        assert team.shares[REST] == 10

    team_pipeline.run(scenario, tmp_path, shape)


def test_no_rollback_leads_to_a_stable_version_that_the_team_has_deleted(tmp_path):
    async def scenario(team):
        await team.apply(100)
        assert (await team.incident.daemon.get(f"/api/v1/canaries/{NAMESPACE}/cart"))[0] == 200
        team.incident.api.delete("deployments.apps", STABLE, NAMESPACE)
        await asyncio.sleep(5)
        await team.incident.daemon.deliver(builders.alert(NAMESPACE, "cart"))
        await asyncio.sleep(5)
        assert team.shares[REST] == 100

    team_pipeline.run(scenario, tmp_path, Shape("VirtualService", is_annotated=False))


@pytest.mark.parametrize("rest", [0, 30])
def test_one_path_that_names_only_the_canary_is_a_weight(tmp_path, rest):
    async def scenario(team):
        await team.apply(rest, api=100)
        await team.roll_back()
        await deploy_fix(team)
        assert team.shares == {TESTERS: 100, API: 0, REST: 0}

    team_pipeline.run(scenario, tmp_path, Shape("HTTPRoute"))


@pytest.mark.parametrize(("host", "service"), [("canary.example.com", CANARY), ("eu.example.com", "cart-stable")])
def test_only_a_preview_host_returns(tmp_path, host, service):
    async def scenario(team):
        api = team.incident.api
        manifest = route_shapes.ingress("other-host", CANARY, host=host)
        api.create(manifest | {"metadata": {"name": "other-host", "namespace": NAMESPACE}})
        await team.roll_back()
        await deploy_fix(team)
        (rule,) = api.read("ingresses", "other-host", NAMESPACE)["spec"]["rules"]
        assert rule["http"]["paths"][0]["backend"]["service"]["name"] == service

    team_pipeline.run(scenario, tmp_path, Shape("VirtualService"))


@pytest.mark.parametrize("shape", [*EACH_TOOL[:-1], Shape("HTTPRoute"), Shape("GRPCRoute", tool="helm")], ids=str)
def test_nothing_returns_over_a_route_that_its_owner_has_applied_since(tmp_path, shape):
    async def scenario(team):
        await team.apply(100)
        await team.roll_back()
        await team.apply(0, testers=0)
        await deploy_fix(team)
        assert not any(team.shares.values())

    team_pipeline.run(scenario, tmp_path, shape)


@pytest.mark.parametrize("weight", [0, 10, 100])
@pytest.mark.parametrize("shape", EACH_TOOL, ids=str)
def test_a_fix_gets_what_its_own_deployment_gives_it(tmp_path, shape, weight):
    async def scenario(team):
        await team.apply(100)
        await team.roll_back()
        team.deploy("v3")
        await team.apply(weight, wait=3)
        assert not any(team.shares.values())
        await asyncio.sleep(40)
        assert (team.shares[TESTERS], team.shares[REST]) == (100, weight)

    team_pipeline.run(scenario, tmp_path, shape)


@pytest.mark.parametrize("weight", [25, 100])
@pytest.mark.parametrize("shape", EACH_TOOL, ids=str)
def test_the_tool_removes_what_a_strike_has_given_back(tmp_path, verdicts, shape, weight):
    async def scenario(team):
        await team.apply(weight)
        verdicts.set(NAMESPACE, STRUCK)
        await asyncio.sleep(10)
        assert not any(team.shares.values())
        verdicts.set(NAMESPACE, HEALTHY)
        await asyncio.sleep(80)
        assert (team.shares[TESTERS], team.shares[REST]) == (100, weight)
        await team.apply(0, testers=0)
        assert not any(team.shares.values())

    team_pipeline.run(scenario, tmp_path, shape)


@pytest.mark.parametrize("shape", [*EACH_TOOL, Shape("Ingress", omits_zero=False, tool="helm")], ids=str)
def test_a_strike_gives_no_weight_back_that_the_owner_has_removed(tmp_path, verdicts, shape):
    async def scenario(team):
        await team.apply(100)
        verdicts.set(NAMESPACE, STRUCK)
        await asyncio.sleep(10)
        await team.apply(0)
        verdicts.set(NAMESPACE, HEALTHY)
        await asyncio.sleep(80)
        assert team.shares == only_testers(shape)

    team_pipeline.run(scenario, tmp_path, shape)


@pytest.mark.parametrize("end", [deploy_fix, release])
def test_the_weight_from_before_a_strike_ends_with_the_rollback(tmp_path, verdicts, end):
    async def scenario(team):
        await team.apply(100)
        verdicts.set(NAMESPACE, STRUCK)
        await asyncio.sleep(10)
        await team.roll_back()
        verdicts.set(NAMESPACE, HEALTHY)
        await end(team)
        assert team.shares == only_testers(team.shape)

    team_pipeline.run(scenario, tmp_path, Shape("VirtualService"))


def test_a_step_that_names_only_the_canary_does_not_pass_a_pause(tmp_path):
    async def scenario(team):
        team.annotate(paused="true")
        await asyncio.sleep(5)
        await team.apply(100, wait=2)
        for _ in range(30):
            assert team.shares[REST] <= 25
            await asyncio.sleep(1)
        team.annotate(paused="false")
        await asyncio.sleep(15)
        assert team.shares == {TESTERS: 100, API: 100, REST: 100}

    team_pipeline.run(scenario, tmp_path, Shape("VirtualService"))


@pytest.mark.parametrize("kind", ["VirtualService", "HTTPRoute", "IngressRoute"])
def test_a_path_that_was_kept_on_stable_stays_there_after_a_released_rollback(tmp_path, kind):
    async def scenario(team):
        await team.apply(25, api=0)
        await team.roll_back()
        await team.release()
        team.annotate(advance_to="5", advance_by="ann")
        await asyncio.sleep(15)
        assert (team.shares[API], team.shares[REST]) == (0, 5)

    team_pipeline.run(scenario, tmp_path, Shape(kind, omits_zero=False))


def test_the_stage_driver_leaves_such_a_path_on_stable_after_a_strike(tmp_path, verdicts):
    async def scenario(team):
        await team.apply(0, testers=0)
        team.annotate(stage_driver="true")
        await team.incident.wait_for(lambda: team.shares[REST])
        await team.apply(5, api=0)
        verdicts.set(NAMESPACE, STRUCK)
        await asyncio.sleep(15)
        assert not team.shares[REST]
        verdicts.set(NAMESPACE, HEALTHY)
        await team.incident.wait_for(lambda: team.shares[REST])
        assert team.shares[API] == 0

    policy = {"stages": [{"weight": 5, "soak": "1h"}]}
    team_pipeline.run(scenario, tmp_path, Shape("VirtualService", omits_zero=False), has_route=False, policy=policy)
