"""A rollback of a pipeline's canary stays active, although records or watches fail (invariants 6 and 28)."""

import asyncio

import pytest

from tests.support.cluster import route_shapes, team_pipeline
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.route_shapes import REST, STABLE, TESTERS, Shape

BARE = Shape("HTTPRoute", is_annotated=False)
ROUTE_WRITE = {"verb": "patch", "resource": "ingresses", "user_agent": "pullback"}


def refuse_status(team, resource):
    return team.incident.api.faults.fail(503, resource=resource, subresource="status", times=None)


async def assert_active(team):
    """The pipeline takes its next step, as one that does not ask the gates."""
    await team.apply(50)
    (rollback,) = team.incident.rollbacks
    assert not any(team.shares.values())
    assert rollback["status"]["phase"] in {"Zeroed", "Proved"}


@pytest.mark.parametrize("kind", ["VirtualService", "HTTPRoute", "HTTPProxy"])
def test_a_route_that_has_never_named_stable_is_rolled_back_to_the_service_of_stable(tmp_path, kind):
    async def scenario(team):
        await team.apply(100)
        await team.roll_back()
        await assert_active(team)

    team_pipeline.run(scenario, tmp_path, Shape(kind, is_annotated=False), has_route=False)


@pytest.mark.parametrize("selected", ["cart-canary", "nothing"])
def test_the_name_alone_makes_no_service_the_stable_one(tmp_path, selected):
    async def scenario(team):
        team.incident.api.patch("services", STABLE, NAMESPACE, {"spec": {"selector": {"app": selected}}})
        await team.apply(100)
        assert (await team.incident.daemon.get(f"/api/v1/canaries/{NAMESPACE}/cart"))[0] == 404

    team_pipeline.run(scenario, tmp_path, BARE, has_route=False)


def test_the_canary_outlasts_a_rollback_that_removes_it_from_its_route_before_any_record_has_a_status(tmp_path):
    async def scenario(team):
        refuse_status(team, "canaryrevisions")
        await team.apply(100, api=0)
        refusal = refuse_status(team, "rollbacks")
        await team.roll_back(wait=3)
        team.incident.api.faults.remove(refusal)
        await asyncio.sleep(10)
        await assert_active(team)

    team_pipeline.run(scenario, tmp_path, BARE, has_route=False)


def test_a_rollback_waits_for_no_watch_of_a_new_route(tmp_path):
    async def scenario(team):
        team.incident.api.faults.freeze_watches("httproutes")
        await team.apply(25, wait=1)
        await team.roll_back(wait=2)
        team.incident.api.faults.thaw_watches()
        await assert_active(team)

    team_pipeline.run(scenario, tmp_path, Shape("HTTPRoute"), has_route=False)


@pytest.mark.parametrize("shape", [Shape("IngressRoute", omits_zero=False), Shape("GRPCRoute", tool="helm")], ids=str)
def test_the_next_process_continues_a_rollback_of_which_only_the_route_tells(tmp_path, shape):
    async def scenario(team):
        refusals = [refuse_status(team, resource) for resource in ("canaryrevisions", "rollbacks")]
        await team.apply(100)
        await team.roll_back(wait=3)
        async with team.incident.replace_daemon():
            for refusal in refusals:
                team.incident.api.faults.remove(refusal)
            await asyncio.sleep(30)
            await assert_active(team)

    team_pipeline.run(scenario, tmp_path, shape, has_route=False)


def test_the_next_process_continues_a_rollback_of_a_version_without_a_record(tmp_path):
    async def scenario(team):
        faults = team.incident.api.faults
        faults.fail(503, resource="canaryrevisions", verb="create", times=None)
        await team.apply(10)
        refuse_status(team, "rollbacks")
        faults.fail(503, resource="httpproxies", verb="patch", after=1, times=None)  # Pullback keeps the fields
        await team.roll_back(wait=0.5)
        async with team.incident.replace_daemon():
            faults.clear()
            await asyncio.sleep(30)
            await assert_active(team)

    team_pipeline.run(scenario, tmp_path, Shape("HTTPProxy", tool="helm"), has_route=False)


@pytest.mark.parametrize("kind", ["VirtualService", "Ingress"])
def test_a_late_request_does_not_stop_a_fix_that_waits_for_its_first_step(tmp_path, kind):
    async def scenario(team):
        await team.roll_back()
        team.deploy("v3")
        await asyncio.sleep(30)
        await team.apply(0, testers=0)
        await team.roll_back(name="late")
        late = team.incident.api.read("rollbacks.pullback.dev", "late", NAMESPACE)
        assert late["status"]["message"] == "no-active-canary: phase AtZero"
        await team.apply(10)
        assert team.shares[REST] == 10

    team_pipeline.run(scenario, tmp_path, Shape(kind))


def test_a_rollback_of_the_stable_version_does_not_hold_it(tmp_path):
    async def scenario(team):
        team.deploy("v1", route_shapes.CANARY)
        await team.apply(0, testers=0)
        await team.roll_back()
        (rollback,) = team.incident.rollbacks
        assert rollback["status"]["message"] == "no-active-canary: phase AtZero"

    team_pipeline.run(scenario, tmp_path, Shape("VirtualService"), has_route=False)


def test_the_next_process_gives_the_fields_of_the_route_back(tmp_path):
    """The first one has replaced the canary in all rules, and has stopped before it could say so."""

    async def scenario(team):
        await team.apply(100)
        refusal = refuse_status(team, "rollbacks")
        await team.roll_back(wait=0.5)
        async with team.incident.replace_daemon():
            team.incident.api.faults.remove(refusal)
            await asyncio.sleep(90)
            await team.apply(0, testers=0)  # it fails for a conflict

    team_pipeline.run(scenario, tmp_path, Shape("HTTPRoute", tool="helm"))


def test_the_fields_of_a_route_return_although_its_canary_has_ended_with_the_rollback(tmp_path):
    async def scenario(team):
        unrecorded = refuse_status(team, "canaryrevisions")  # a status would keep the canary
        await team.apply(100, api=0)
        refusal = team.incident.api.faults.fail(503, **ROUTE_WRITE | {"resource": "httpproxies"}, after=1, times=None)
        await team.roll_back(wait=5)
        await team.apply(0, testers=0)
        team.deploy("v3")
        team.incident.api.faults.remove(unrecorded)
        await asyncio.sleep(60)
        team.incident.api.faults.remove(refusal)
        await asyncio.sleep(70)
        await team.apply(10)  # it fails for a conflict
        assert team.shares[REST] == 10

    team_pipeline.run(scenario, tmp_path, Shape("HTTPProxy", tool="helm", is_annotated=False), has_route=False)


@pytest.mark.parametrize(
    "disturb",
    [
        pytest.param(lambda _: None, id="no fault"),
        pytest.param(lambda faults: faults.lose_response(**ROUTE_WRITE), id="the answer to the restore is lost"),
        pytest.param(lambda faults: faults.reset(**ROUTE_WRITE, after=1, times=3), id="the second write fails"),
    ],
)
def test_a_tool_can_remove_a_restored_rule_while_no_replica_leads(tmp_path, disturb):
    async def scenario(team):
        await team.roll_back()
        team.incident.api.faults.fail(503, resource="leases", times=None)
        await asyncio.sleep(70)
        disturb(team.incident.api.faults)
        await team.release()
        assert team.shares[TESTERS] == 100
        await team.apply(0, testers=0)
        assert team.shares[TESTERS] == 0

    team_pipeline.run(scenario, tmp_path, Shape("Ingress", tool="helm"), cleanup={"policy": "keep"})
