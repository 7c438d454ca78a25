"""The daemon behind an AWS load balancer, under a Rollout and in a pipeline."""

import asyncio

import pytest

from tests.support.builders import alb_ingresses as alb
from tests.support.builders import objects as builders
from tests.support.cluster import team_pipeline
from tests.support.cluster.argo_rollout_setup import NAME, ROLLOUTS, create_release
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.route_shapes import CANARY, REST, STABLE, Shape
from tests.support.traffic import alb_evaluator

SHAPE = Shape("ALB", omits_zero=False)


async def add_ingress(setup, name):
    action = alb.action("root", alb.group(f"{NAME}-canary", 5), alb.group(f"{NAME}-stable", 95))
    await setup.create(SHAPE.collection, alb.ingress(name, action, alb.path("root"), namespace=setup.namespace))


async def read_escalation(setup):
    record = await setup.record("Escalated")
    return next(one["message"] for one in record["status"]["conditions"] if one["type"] == "Escalated")


async def test_each_ingress_of_a_rollout_goes_to_zero(cluster, setup, tmp_path):
    names = ["public", "internal"]
    for name in names:
        await add_ingress(setup, name)
    await create_release(setup, {"alb": {"ingresses": names, "rootService": "root", "servicePort": 80}})

    async with running(cluster, tmp_path) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        await setup.record("Proved")

    for name in names:
        assert alb_evaluator.answer(await setup.get(SHAPE.collection, name), alb.HOST, "/") == {f"{NAME}-stable": 1}


async def test_an_ingress_of_the_rollout_that_is_not_found_is_an_unread_path(cluster, setup, tmp_path):
    await add_ingress(setup, "public")
    await create_release(setup, {"alb": {"ingresses": ["public", "internal"], "rootService": "root"}})

    async with running(cluster, tmp_path, rollback={"deadline": 1}) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        assert f"cannot write routes of Ingress {setup.namespace}/internal" in await read_escalation(setup)


async def test_the_proof_waits_while_argo_rollouts_finds_another_weight_at_the_load_balancer(cluster, setup, tmp_path):
    async def verify(is_verified):
        await setup.merge(ROLLOUTS, f"{NAME}/status", {"status": {"canary": {"weights": {"verified": is_verified}}}})

    async def is_waiting():
        return "the load balancer has another weight" in str(await setup.records())

    await add_ingress(setup, "public")
    await create_release(setup, {"alb": {"ingress": "public", "rootService": "root"}})
    await verify(False)

    async with running(cluster, tmp_path, rollback={"deadline": 3}) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        await eventually(is_waiting)
        await verify(True)
        await setup.record("Proved")


@pytest.mark.parametrize(
    ("weight", "options", "expected"),
    [("5", {}, "No command takes the users away"), (0, alb.STICKY, "actions.root keeps sessions with the canary")],
)
async def test_plan_says_what_no_command_can_close(setup, pullback, weight, options, expected):
    action = alb.action("root", alb.group(CANARY, weight), alb.group(STABLE, 100), **options)
    await setup.create(SHAPE.collection, alb.ingress("cart", action, alb.path("root"), namespace=setup.namespace))

    code, out, err = await pullback("plan", "cart", "-n", setup.namespace)

    assert code == 0, err
    assert expected in out


async def fire(team):
    alert = builders.alert(NAMESPACE, "cart", starts_at=team.incident.loop.now().isoformat())
    return await team.incident.daemon.deliver(alert)


def read_rollback(team):
    return team.incident.api.read("rollbacks.pullback.dev", "by-hand", NAMESPACE)["status"]


def test_a_sticky_canary_keeps_its_pods_and_is_not_proved_until_it_has_left_the_action(tmp_path):
    async def scenario(team):
        def write(*groups):
            metadata = {"annotations": alb.action("rest", *groups, **alb.STICKY)}
            team.incident.api.patch(SHAPE.resource, SHAPE.name, NAMESPACE, {"metadata": metadata})

        write(alb.group(STABLE, 75), alb.group(CANARY, 25))
        await team.roll_back(wait=150)
        status = read_rollback(team)
        assert "provedAt" not in status
        assert "actions.rest keeps sessions with the canary at weight 0, until you remove it" in status["message"]
        assert team.incident.api.read("deployments.apps", CANARY, NAMESPACE)["spec"]["replicas"] == 2

        write(alb.group(STABLE))
        await asyncio.sleep(60)
        assert "provedAt" in read_rollback(team)

    team_pipeline.run(scenario, tmp_path, SHAPE)


def test_a_pipeline_with_two_ingresses_has_one_canary(tmp_path):
    async def scenario(team):
        api = team.incident.api
        action = alb.action("all", alb.group(STABLE, 50), alb.group(CANARY, 50))
        api.create(alb.ingress("internal", action, alb.path("all"), namespace=NAMESPACE))
        await asyncio.sleep(5)

        assert await fire(team) == "ROLL_BACK alert-fires"
        await asyncio.sleep(30)

        assert team.shares[REST] == 0
        assert alb_evaluator.answer(api.read(SHAPE.resource, "internal", NAMESPACE), alb.HOST, "/") == {STABLE: 1}

    team_pipeline.run(scenario, tmp_path, Shape("ALB", is_annotated=False))


def test_a_path_to_the_canary_with_a_condition_returns_for_the_fix_and_no_longer_hides_its_weight(tmp_path):
    async def scenario(team):
        api = team.incident.api

        def ask(headers):
            return alb_evaluator.answer(api.read(SHAPE.resource, "cart", NAMESPACE), alb.HOST, "/", headers)

        annotations = alb.action("all", alb.group(STABLE, 75), alb.group(CANARY, 25)) | alb.by_header(CANARY)
        api.create(alb.ingress("cart", annotations, alb.path(CANARY, port=80), alb.path("all"), namespace=NAMESPACE))
        await asyncio.sleep(15)
        assert await fire(team) == "ROLL_BACK alert-fires"
        await asyncio.sleep(30)
        assert ask({}) == ask({"x-canary": "1"}) == {STABLE: 1}

        team.deploy("v3")
        await asyncio.sleep(60)
        assert (ask({}), ask({"x-canary": "1"})) == ({STABLE: 1}, {CANARY: 1})

    team_pipeline.run(scenario, tmp_path, SHAPE, has_route=False)


def test_an_ingress_that_has_an_action_only_during_a_release(tmp_path):
    async def scenario(team):
        api = team.incident.api

        def write(annotations, path):
            patch = {"metadata": {"annotations": annotations}, "spec": alb.spec(path)}
            api.patch(SHAPE.resource, "cart", NAMESPACE, patch)

        protected = builders.pullback_annotations(detection="act")
        api.create(alb.ingress("cart", protected, alb.path(STABLE, port=80), namespace=NAMESPACE))
        split = alb.action("all", alb.group(STABLE, 50), alb.group(CANARY, 50))
        for version in ("v3", "v4"):
            team.deploy(version)
            api.patch("deployments.apps", CANARY, NAMESPACE, {"spec": {"replicas": 2}})
            await asyncio.sleep(30)
            write(split, alb.path("all"))
            await asyncio.sleep(15)
            assert alb_evaluator.answer(api.read(SHAPE.resource, "cart", NAMESPACE), alb.HOST, "/")[CANARY] == 0.5
            assert await fire(team) == "ROLL_BACK alert-fires"
            await asyncio.sleep(30)
            assert alb_evaluator.answer(api.read(SHAPE.resource, "cart", NAMESPACE), alb.HOST, "/") == {STABLE: 1}
            write(dict.fromkeys(split), alb.path(STABLE, port=80))
            await asyncio.sleep(30)

    team_pipeline.run(scenario, tmp_path, SHAPE, has_route=False)
