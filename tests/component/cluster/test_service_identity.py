"""The name, the records and the bake of a service outlast the objects of its releases (invariant 28)."""

import asyncio
import contextlib
import datetime

import pytest

from daemon.cli import pipeline_gate
from daemon.cli.commands import freeze, wait
from daemon.cli.commands.canary_commands import _resume
from daemon.model.canary import CanaryRef
from tests.support.cluster import team_pipeline
from tests.support.cluster.incident_setup import NAMESPACE, CountingPod
from tests.support.cluster.passing_objects import DEPLOYMENTS, LAYOUTS, SERVICES, PassingObjects
from tests.support.cluster.route_shapes import CANARY, STABLE, Shape
from tests.support.servers.request_pods import PODS, add_pod, served

REVISIONS, ROLLBACKS = "canaryrevisions.pullback.dev", "rollbacks.pullback.dev"


def run(scenario, folder, layout, **groups):
    """Only stable runs at the start."""

    async def main(team):
        api = team.incident.api
        for resource in (DEPLOYMENTS, SERVICES):
            api.delete(resource, CANARY, NAMESPACE)
        objects = PassingObjects(api, NAMESPACE, layout)
        objects.install()
        return await scenario(team, objects)

    return team_pipeline.run(main, folder, Shape("VirtualService"), has_route=False, **groups)


@contextlib.asynccontextmanager
async def release(objects, version):
    manifests = objects.list_objects(version)
    for manifest in manifests:
        objects.create(manifest)
    await asyncio.sleep(20)
    yield manifests
    for manifest in reversed(manifests):
        objects.delete(manifest)
    await asyncio.sleep(5)


async def list_names(team):
    return [canary["name"] for canary in (await team.incident.read("canaries"))["canaries"]]


def roll_back(team, name):
    spec = {"canaryRef": {"name": name}, "reason": "errors"}
    metadata = {"namespace": NAMESPACE, "name": "by-hand"}
    team.incident.api.create(
        {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
    )


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_version_that_fails_in_its_bake_pages(tmp_path, layout):
    async def scenario(team, objects):
        async def serve():
            for _ in range(2000):
                await asyncio.sleep(0.5)
                canary.serve(20 * share, 0)
                stable.serve(20 * (1 - share), errors)

        canary, stable, share, errors = CountingPod(0), CountingPod(0), 0, 0
        objects.protect()
        async with served(canary, stable):
            await add_pod(team.setup, STABLE, {"app": STABLE}, stable)
            users = asyncio.create_task(serve())
            await asyncio.sleep(180)
            async with release(objects, "v2") as (workload, *_):
                await add_pod(team.setup, CANARY, workload["spec"]["selector"]["matchLabels"], canary)
                share = 0.2
                await asyncio.sleep(90)
                team.deploy("v2", STABLE)
                await asyncio.sleep(15)
                await team.setup.delete(PODS, CANARY)
                share = 0
            await asyncio.sleep(60)
            assert (team.incident.pages, await list_names(team)) == ([], ["cart"])
            errors = 0.4
            await asyncio.sleep(180)
            users.cancel()
        return team.incident.pages, team.incident.chat

    pages, chat = run(scenario, tmp_path, layout, detection={"mode": "report"})

    assert len(pages) == 1, chat
    assert "pullback revert cart" in chat[-1]
    assert not any("without a verdict" in text for text in chat), chat


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize("restarts", [True, False], ids=["at an upgrade", "in a running daemon"])
def test_a_rollback_under_another_name_neither_ends_nor_repeats(tmp_path, layout, restarts):
    """Up to 0.11.0, the records had the name of the canary's object."""

    async def scenario(team, objects):
        api, incident = team.incident.api, team.incident
        earlier_name = objects.list_objects("v2")[-1]["metadata"]["name"]
        objects.protect(earlier_name)
        async with release(objects, "v2") as manifests, contextlib.AsyncExitStack() as stack:
            roll_back(team, earlier_name)
            await asyncio.sleep(60)
            before = incident.rollbacks, list(incident.pages), list(incident.chat), api.list(REVISIONS, NAMESPACE)

            if restarts:
                incident.daemon.lifecycle.stop()
                await asyncio.sleep(10)
            objects.protect("cart")
            if restarts:
                await stack.enter_async_context(incident.replace_daemon())
            await asyncio.sleep(90)

            assert (incident.rollbacks, incident.pages, incident.chat, api.list(REVISIONS, NAMESPACE)) == before
            assert await list_names(team) == ["cart"]
            assert (await incident.read(f"canaries/{NAMESPACE}/{earlier_name}"))["name"] == "cart"
            assert len((await incident.read("rollbacks?canary=cart"))["rollbacks"]) == 1
            if layout == "replicas":
                api.patch(DEPLOYMENTS, earlier_name, NAMESPACE, {"spec": {"replicas": 2}})
            else:
                objects.delete(manifests[-1])
                objects.create(manifests[-1])
            await asyncio.sleep(10)
            assert objects.read_share(manifests[-1]) == 0
            assert len(incident.rollbacks) == 1

    run(scenario, tmp_path, layout)


def test_a_record_loses_the_route_object_as_its_owner(tmp_path):
    async def scenario(team, objects):
        api = team.incident.api
        async with release(objects, "v2") as (*_, route):
            (record,) = api.list(REVISIONS, NAMESPACE)
            uid = api.read(Shape("Ingress").resource, route["metadata"]["name"], NAMESPACE)["metadata"]["uid"]
            owner = {
                "apiVersion": route["apiVersion"],
                "kind": "Ingress",
                "name": route["metadata"]["name"],
                "uid": uid,
            }
            api.patch(REVISIONS, record["metadata"]["name"], NAMESPACE, {"metadata": {"ownerReferences": [owner]}})
            await asyncio.sleep(20)
        return len(api.list(REVISIONS, NAMESPACE))

    assert run(scenario, tmp_path, "ingress", retention={"interval": 10}) == 1


def test_the_records_of_a_deleted_service_expire(tmp_path):
    async def scenario(team, objects):
        api, counts = team.incident.api, []
        objects.protect()
        async with release(objects, "v2"):
            team.deploy("v2", STABLE)
        for is_deleted in (False, True):
            if is_deleted:
                api.delete(DEPLOYMENTS, STABLE, NAMESPACE)
            await asyncio.sleep(datetime.timedelta(minutes=40 if is_deleted else 70).total_seconds())
            counts.append(len(api.list(REVISIONS, NAMESPACE)))
        return counts

    # One of the release, and one with the log of stable versions.
    assert run(scenario, tmp_path, "route", retention={"max_age": 3600, "interval": 600}) == [2, 0]


def test_of_two_canaries_of_one_service_the_older_has_its_name(tmp_path):
    async def scenario(team, objects):
        objects.protect()
        async with release(objects, "v2") as older, release(objects, "v3") as newer:
            assert await list_names(team) == ["cart", "cart-v3-canary"]
            roll_back(team, "cart-v3-canary")
            await asyncio.sleep(5)
            assert (objects.read_share(older[-1]), objects.read_share(newer[-1])) == (20, 0)

    run(scenario, tmp_path, "ingress")


def test_a_chart_that_resets_its_idle_canary_keeps_the_bake(tmp_path):
    """Without `--reuse-values`, the upgrade that ends a release gives the canary the default image and no replicas."""

    async def scenario(team):
        team.deploy("v2", STABLE)
        await asyncio.sleep(15)
        team.deploy("latest")
        team.incident.api.patch(DEPLOYMENTS, CANARY, NAMESPACE, {"spec": {"replicas": 0}})
        await team.apply(0, testers=0)
        return await team.incident.read(f"canaries/{NAMESPACE}/cart")

    canary = team_pipeline.run(scenario, tmp_path, Shape("VirtualService", omits_zero=False))

    assert canary["version"] == "v2"
    assert "pullback revert cart" in canary["next"]


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_freeze_outlasts_the_objects_of_a_release(tmp_path, layout):
    async def scenario(team, objects):
        settings, ref = team.incident.settings, CanaryRef(NAMESPACE, "cart")

        async def is_held():
            await asyncio.sleep(5)
            _, detail, _ = await wait._wait(settings, ref, 20, pipeline_gate.GATES["next-step"])
            return "rozen by" in detail

        objects.protect()
        async with release(objects, "v2"):
            team.deploy("v2", STABLE)
            await asyncio.sleep(15)
        result = await freeze._freeze(settings, NAMESPACE, "incident")
        assert (result.done, result.failed) == ([ref], [])
        async with release(objects, "v3"):
            assert await is_held()
            await _resume(settings, ref, end_alert_pauses=False, reason="", revision=None)
            assert not await is_held()
            team.deploy("v3", STABLE)
            await asyncio.sleep(15)
        async with release(objects, "v4"):
            assert await is_held()
            assert not (await freeze._thaw(settings, None, "")).failed
            assert not await is_held()

    run(scenario, tmp_path, layout, lease={"duration": 15, "renew_deadline": 10, "retry_period": 2})
