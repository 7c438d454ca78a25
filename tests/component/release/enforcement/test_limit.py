"""The limit task with an API server: strikes, pauses, a change of the leader, and the stable Service."""

import pytest

from daemon.model.resources import FIELD_MANAGER
from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary, documented_release
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.limit_setup import protect, verdicts
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT
from tests.support.servers.notice_setup import notice_servers

__all__ = ["verdicts"]

SERVICES, HTTP_ROUTES = (documented_release.COLLECTIONS[kind] for kind in ("Service", "HTTPRoute"))
READY = dict.fromkeys(("replicas", "updatedReplicas", "readyReplicas", "availableReplicas"), 2)


def answers(daemon, setup, status):
    async def check():
        gates = ("confirm-traffic-increase", "confirm-promotion")
        return {(await daemon.hook(gate, builders.hook(setup.namespace)))[0] for gate in gates} == {status}

    return check


async def test_a_pause_and_a_warning_close_the_webhooks_of_plain_protect(cluster, setup, tmp_path, pullback):
    await protect(setup)
    async with running(cluster, tmp_path) as daemon:
        for command, status in (("pause", 403), ("resume", 200)):
            assert (await pullback(command, "podinfo", "-n", setup.namespace))[0] == 0
            await eventually(answers(daemon, setup, status))
        await daemon.deliver(builders.alert(setup.namespace, severity="warning"))
        assert await answers(daemon, setup, 403)()


async def test_a_strike_takes_the_traffic_and_a_new_leader_keeps_it(cluster, setup, tmp_path, verdicts, pullback):
    await protect(setup)
    verdicts.set(setup.namespace, STRUCK)
    async with running(cluster, tmp_path) as daemon:
        await setup.wait_for_zero()
        await eventually(answers(daemon, setup, 403))
    assert "The canary has a strike" in (await pullback("status", "podinfo", "-n", setup.namespace))[1]
    verdicts.set(setup.namespace, None)
    await setup.set_weight(10)
    async with running(cluster, tmp_path) as daemon:
        await setup.wait_for_zero()
        assert await answers(daemon, setup, 403)()
        verdicts.set(setup.namespace, HEALTHY)
        await eventually(answers(daemon, setup, 200))
    assert await setup.records() == []


async def test_a_dry_run_holds_no_rollout(cluster, setup, tmp_path, verdicts):
    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
    verdicts.set(setup.namespace, STRUCK)
    async with running(cluster, tmp_path, rollback={"dry_run": True}):
        await stays_false(lambda: argo.is_held(setup), within=1)


async def test_the_spec_pause_of_an_earlier_version_becomes_a_pause_step(cluster, setup, tmp_path, verdicts):
    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
    await setup.merge(argo.ROLLOUTS, NAME, {"spec": {"paused": True}}, manager=FIELD_MANAGER)
    verdicts.set(setup.namespace, SUSPECT)

    async def can_scale():
        return not (await setup.get(argo.ROLLOUTS, NAME))["spec"].get("paused")

    async with running(cluster, tmp_path):
        await eventually(can_scale)
        assert await argo.is_held(setup)


async def test_a_person_pauses_and_resumes_a_rollout_without_the_daemon(setup, pullback):
    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
    for command in ("pause", "resume"):
        assert (await pullback(command, NAME, "-n", setup.namespace))[0] == 0
        assert await argo.is_held(setup) is (command == "pause")


async def add_service(setup, name, selector, port=80):
    await setup.create(
        SERVICES, {"metadata": {"name": name}, "spec": {"selector": selector, "ports": [{"port": port}]}}
    )


@pytest.mark.parametrize(
    ("selector", "port"), [({"version": "v2"}, 80), ({"role": "live"}, 80), ({"version": "v3"}, 8080)], ids=str
)
async def test_a_rollback_waits_until_the_stable_service_leads_to_pods(cluster, setup, tmp_path, selector, port):
    route = discovered_canary.routes(setup.namespace, 50)
    hosts = ({"host": f"{NAME}-{track}", "port": {"number": 80}} for track in ("stable", "canary"))
    route["spec"]["http"] = [{"route": [{"destination": one, "weight": 50} for one in hosts]}]
    for track, version in (("stable", "v3"), ("canary", "v4")):
        await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, track, version))
        await setup.merge(DEPLOYMENTS, f"{NAME}-{track}/status", {"status": {"observedGeneration": 1, **READY}})
    await add_service(setup, f"{NAME}-stable", {"app": NAME, **selector}, port)
    await setup.create(ROUTES, route)

    async def is_at_zero():
        return await argo.weights(setup) == [100, 0]

    async with running(cluster, tmp_path) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        assert "correct its selector or its port" in str((await setup.record("Escalated"))["status"])
        assert await argo.weights(setup) == [50, 50]
        repaired = {"selector": {"role": None, "version": "v3"}, "ports": [{"port": 80}]}
        await setup.merge(SERVICES, f"{NAME}-stable", {"spec": repaired})
        await eventually(is_at_zero)


async def test_a_rollback_sends_employees_to_the_service_of_only_stable(cluster, setup, tmp_path):
    await discovered_canary.create_release(setup)
    staff = documented_release.rendered()[-1]
    await setup.create(HTTP_ROUTES, staff)
    await add_service(setup, f"{NAME}-stable", {"track": "stable"})
    async with running(cluster, tmp_path) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        await setup.record("Proved")
    (rule,) = (await setup.get(HTTP_ROUTES, staff["metadata"]["name"]))["spec"]["rules"]
    assert rule["backendRefs"][0]["name"] == f"{NAME}-stable"
    assert (await weights_by_rule(setup))["x-canary"] == {"stable": 100}


@pytest.mark.parametrize("is_overruled", [False, True])
async def test_the_promotion_of_a_held_release_pages_a_person(cluster, setup, tmp_path, verdicts, is_overruled):
    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
    verdicts.set(setup.namespace, SUSPECT)

    async def is_free():
        metadata = (await setup.get(argo.ROLLOUTS, NAME))["metadata"]
        return "pullback.dev/held-at" not in metadata.get("annotations", {})

    async def is_paged():
        return "promoted although it was held" in str(servers.pager.events)

    async with notice_servers(tmp_path) as servers, running(cluster, tmp_path, notices=servers.notices):
        await eventually(lambda: argo.is_held(setup))
        if is_overruled:
            await setup.merge(argo.ROLLOUTS, f"{NAME}/status", {"status": {"promoteFull": True}})
            await eventually(is_free)
        await setup.merge(argo.ROLLOUTS, f"{NAME}/status", {"status": {"stableRS": argo.NEW, "promoteFull": None}})
        await (stays_false(is_paged, within=0.5) if is_overruled else eventually(is_paged))
