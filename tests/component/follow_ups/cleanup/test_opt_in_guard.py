"""Opt-in rules do not reach a revision that has failed a check before its first weight."""

import asyncio

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary, documented_release
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.finish_setup import CANARY, STABLE, kubelet
from tests.support.cluster.stage_driver_setup import configured, wait_for_weight
from tests.support.cluster.staged_release_setup import REVISIONS, check_servers

HTTP_ROUTES = documented_release.COLLECTIONS["HTTPRoute"]


@pytest.mark.parametrize("is_staged", [False, True], ids=["pipeline", "stage driver"])
@pytest.mark.parametrize("is_fixed", [False, True], ids=["same revision", "next revision"])
async def test_the_rules_are_closed_until_the_check_passes(cluster, setup, tmp_path, is_staged, is_fixed):
    await discovered_canary.create_release(setup, weight=0, **({"stage_driver": "true"} if is_staged else {}))
    staff = documented_release.rendered()[-1]
    await setup.create(HTTP_ROUTES, staff)

    def rules_lead_to(subset, service):
        async def check():
            route = await setup.get(HTTP_ROUTES, staff["metadata"]["name"])
            found = (await weights_by_rule(setup))["x-canary"], route["spec"]["rules"][0]["backendRefs"][0]["name"]
            return found == ({subset: 100}, service)

        return check

    async with check_servers(smoke_status=500) as stub, kubelet(cluster, setup):
        async with running(cluster, tmp_path, **configured(stub)):
            await eventually(rules_lead_to("stable", NAME), within=20)
        async with running(cluster, tmp_path, **configured(stub)):
            if is_fixed:
                template = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]["template"]
                await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": template}})
            stub.smoke_status = 200
            await eventually(rules_lead_to("canary", CANARY), within=20)
            if is_staged:
                await wait_for_weight(setup, 50, within=20)

    async with setup.http.get(ROLLBACKS.format(setup.namespace)) as response:
        assert (await response.json())["items"] == []


async def wait_for_staff(setup, service):
    async def leads_there():
        route = await setup.get(HTTP_ROUTES, "summit-internal-canary")
        return route["spec"]["rules"][0]["backendRefs"][0]["name"] == service

    await eventually(leads_there, within=20)


@pytest.mark.parametrize(("selector", "expected"), [({"track": "stable"}, STABLE), ({"app": NAME}, NAME)])
async def test_a_closed_rule_uses_a_service_of_only_the_stable_pods(cluster, setup, tmp_path, selector, expected):
    await discovered_canary.create_release(setup, weight=0, stage_driver="true")
    await setup.create(HTTP_ROUTES, documented_release.rendered()[-1])
    service = {"metadata": {"name": STABLE}, "spec": {"selector": selector, "ports": [{"port": 80}]}}
    await setup.create(documented_release.COLLECTIONS["Service"], {"apiVersion": "v1", "kind": "Service", **service})
    async with (
        check_servers(smoke_status=500) as stub,
        kubelet(cluster, setup),
        running(cluster, tmp_path, **configured(stub)),
    ):
        await wait_for_staff(setup, expected)
        stub.smoke_status = 200
        await wait_for_staff(setup, CANARY)


@pytest.mark.parametrize("is_staged", [False, True], ids=["pipeline", "stage driver"])
async def test_the_rules_close_before_the_first_pod_is_ready(cluster, setup, tmp_path, is_staged):
    await discovered_canary.create_release(setup, weight=0, stage_driver=str(is_staged))
    await setup.create(HTTP_ROUTES, documented_release.rendered()[-1])
    await setup.merge(DEPLOYMENTS, f"{CANARY}/status", {"status": {"observedGeneration": 1, "replicas": 2}})
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)):
        await wait_for_staff(setup, NAME)
        async with kubelet(cluster, setup):
            await wait_for_staff(setup, CANARY)
            await wait_for_weight(setup, 50 if is_staged else 0, within=20)


@pytest.mark.parametrize("dry_run", [True, False], ids=["dry run", "stable without pods"])
async def test_a_failed_check_leaves_the_rules(cluster, setup, tmp_path, dry_run):
    await discovered_canary.create_release(setup, weight=0, stage_driver="true")
    await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"replicas": 2 if dry_run else 0}})

    async def has_failed():
        records = (await setup.get(REVISIONS, ""))["items"]
        return any(one.get("status", {}).get("checks") for one in records)

    async with (
        check_servers(smoke_status=500) as stub,
        kubelet(cluster, setup),
        running(cluster, tmp_path, rollback={"dry_run": dry_run}, **configured(stub)),
    ):
        await eventually(has_failed, within=20)
        await asyncio.sleep(0.5)
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}


@pytest.mark.parametrize("is_staged", [False, True], ids=["pipeline", "stage driver"])
async def test_the_end_of_a_rollback_opens_no_rule_to_an_unchecked_fix(cluster, setup, tmp_path, is_staged):
    await discovered_canary.create_release(setup, stage_driver=str(is_staged))
    await setup.create(HTTP_ROUTES, documented_release.rendered()[-1])

    async def read_generation():
        return (await setup.get(HTTP_ROUTES, "summit-internal-canary"))["metadata"]["generation"]

    async def has_failed():
        return "smoke failed" in str(await setup.get(REVISIONS, ""))

    async with (
        check_servers() as stub,
        kubelet(cluster, setup),
        running(cluster, tmp_path, **configured(stub)) as daemon,
    ):
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        await setup.record("Proved")
        closed, stub.smoke_status = await read_generation(), 500
        spec = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": spec})
        await eventually(has_failed, within=20)
        assert await read_generation() == closed
        stub.smoke_status = 200
        await wait_for_staff(setup, CANARY)
