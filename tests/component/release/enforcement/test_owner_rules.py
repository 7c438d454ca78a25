"""Each rule of a route gets the lower of its owner's weight and the limit (invariant 20)."""

import asyncio
import json

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import NAME, to, weights_by_rule
from tests.support.cluster.limit_setup import protect, set_ready, verdicts
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT
from tests.support.cluster.staged_release_setup import REVISIONS

__all__ = ["verdicts"]

CHECKOUT = [{"uri": {"prefix": "/checkout"}}]


def two_rules(checkout, others):
    """The team keeps `/checkout` on stable until the rest has proved itself."""
    rules = [{"match": CHECKOUT, "route": [to("stable", 100 - checkout), to("canary", checkout)]}]
    return {"spec": {"http": [*rules, {"route": [to("stable", 100 - others), to("canary", others)]}]}}


async def canary_weights(setup):
    rules = (await setup.get(ROUTES, NAME))["spec"]["http"]
    return [
        sum(one.get("weight", 100) for one in rule["route"] if one["destination"]["subset"] == "canary")
        for rule in rules
    ]


async def wait_for_others(setup, weight):
    async def has_weight():
        return (await canary_weights(setup))[-1] == weight

    await eventually(has_weight, within=15)


async def create_release(setup, checkout, others):
    await discovered_canary.create_release(setup)
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    await setup.merge(ROUTES, NAME, two_rules(checkout, others))
    for track in ("stable", "canary"):
        await set_ready(setup, f"{NAME}-{track}", 2)


async def annotation(setup, name):
    return (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {}).get(f"pullback.dev/{name}")


async def wait_for_weights(setup, expected):
    async def has_weights():
        return await canary_weights(setup) == expected

    await eventually(has_weights)


async def read_copies(setup):
    records = (await setup.get(REVISIONS, ""))["items"]
    return [copy for record in records for copy in record.get("status", {}).get("closedRules") or ()]


async def wait_for_record(setup):
    async def has_weight():
        return any(record.get("status", {}).get("weights") for record in (await setup.get(REVISIONS, ""))["items"])

    await eventually(has_weight)


@pytest.mark.parametrize(("checkout", "raised"), [(20, 50), (0, 50), (5, 100)])
async def test_a_warning_raises_no_rule_and_its_end_gives_back_what_it_took(cluster, setup, tmp_path, checkout, raised):
    await create_release(setup, checkout, 20)
    warning = builders.alert(setup.namespace, NAME, severity="warning")
    async with running(cluster, tmp_path) as daemon:
        await wait_for_record(setup)
        assert await daemon.deliver(warning) == "PAUSE alert-pauses"
        await eventually(lambda: annotation(setup, "paused-weight"))
        await setup.merge(ROUTES, NAME, two_rules(checkout, raised))
        await wait_for_others(setup, 20)
        assert await canary_weights(setup) == [checkout, 20]
        await daemon.deliver(warning | {"status": "resolved"})
        await wait_for_weights(setup, [checkout, raised])


@pytest.mark.parametrize(("changed", "expected"), [(None, [0, 20]), ((10, 5), [10, 5])])
async def test_a_new_leader_gives_each_rule_its_own_weight_after_a_strike(
    cluster, setup, tmp_path, verdicts, changed, expected
):
    async def has_no_copy():
        return not await read_copies(setup)

    await create_release(setup, 0, 20)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_others(setup, 0)
        if changed:
            await setup.merge(ROUTES, NAME, two_rules(*changed))
            await wait_for_weights(setup, [0, 0])
    verdicts.set(setup.namespace, HEALTHY)
    async with running(cluster, tmp_path):
        await wait_for_others(setup, expected[-1])
        assert await canary_weights(setup) == expected
        await eventually(has_no_copy)


async def apply_route(setup, weight, *, is_server_side):
    """As `kubectl apply` does."""
    route = discovered_canary.routes(setup.namespace, weight)
    route["spec"] |= two_rules(weight, weight)["spec"]
    if is_server_side:
        path, options = f"{ROUTES.format(setup.namespace)}/{NAME}", {"fieldManager": "kubectl", "force": "true"}
        headers = {"Content-Type": "application/apply-patch+yaml"}
        async with setup.http.patch(path, data=json.dumps(route), params=options, headers=headers) as response:
            assert response.status == 200, await response.text()
    else:
        route["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(route)}
        await setup.merge(ROUTES, NAME, route, manager="kubectl-client-side-apply")


async def wait_for_end_of_strike(setup):
    async def has_ended():
        return "strike" not in (await annotation(setup, "hold") or "")

    await eventually(has_ended)


@pytest.mark.parametrize("is_server_side", [False, True], ids=["client-side", "server-side"])
@pytest.mark.parametrize(("applied", "expected"), [(None, 20), (0, 0)])
async def test_a_person_can_take_a_canary_out_during_its_strike(
    cluster, setup, tmp_path, verdicts, *, is_server_side, applied, expected
):
    async def has_no_copy():
        return not await read_copies(setup)

    await create_release(setup, 20, 20)
    await apply_route(setup, 20, is_server_side=is_server_side)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_others(setup, 0)
        if applied is not None:
            await apply_route(setup, applied, is_server_side=is_server_side)
        verdicts.set(setup.namespace, HEALTHY)
        await wait_for_end_of_strike(setup)
        await eventually(has_no_copy)
        assert await canary_weights(setup) == [expected, expected]


@pytest.mark.parametrize("restriction", ["pause", "hold"])
async def test_no_weight_returns_during_a_pause_or_a_hold(cluster, setup, tmp_path, verdicts, restriction):
    """Under Flagger, no weight limits a route of the team. Only the closed gate keeps it at 0% after the strike."""

    async def has_weight():
        return await setup.weights("partners") == [90, 10]

    async def set_pause(value):
        await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/paused": value}}})

    await protect(setup)
    await setup.create(
        ROUTES, builders.virtual_service(setup.namespace, canary_weight=10) | {"metadata": {"name": "partners"}}
    )
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await setup.wait_for_zero("partners")
        await set_pause("true" if restriction == "pause" else None)
        verdicts.set(setup.namespace, SUSPECT if restriction == "hold" else HEALTHY)
        await stays_false(has_weight, within=2)
        await set_pause(None)
        verdicts.set(setup.namespace, HEALTHY)
        await eventually(has_weight)


async def test_no_rule_returns_without_a_live_read(cluster, setup, tmp_path, verdicts):
    """The rules wait for a ready pod, so they are due only after the read that ends the strike."""
    if cluster.emulator is None:
        pytest.skip("needs the faults of the embedded API")

    async def has_traffic():
        return any(await canary_weights(setup))

    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_weights(setup, [0, 0])
        await set_ready(setup, f"{NAME}-canary", 0)
        verdicts.set(setup.namespace, HEALTHY)
        await wait_for_end_of_strike(setup)
        where = {"verb": "get", "resource": "deployments", "namespace": setup.namespace}
        failure = cluster.emulator.faults.fail(503, times=None, **where)
        await stays_false(has_traffic, within=1)  # a read that began before the fault still succeeds
        await set_ready(setup, f"{NAME}-canary", 2)
        await stays_false(has_traffic, within=1.5)
        cluster.emulator.faults.remove(failure)
        await wait_for_weights(setup, [100, 5])


async def test_each_promotion_closes_a_preview_route_once_and_then_leaves_it_to_git(cluster, setup, tmp_path):
    async def is_closed():
        return (await setup.get(ROUTES, "preview"))["spec"] != spec

    async def has_no_copy():
        return not await read_copies(setup)

    spec = {"hosts": ["preview.example"], "http": [{"route": [{"destination": {"host": "podinfo-canary"}}]}]}
    await protect(setup)
    await setup.set_weight(0)
    await setup.create(
        ROUTES, builders.virtual_service(setup.namespace) | {"metadata": {"name": "preview"}, "spec": spec}
    )
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        await setup.set_status(phase="Succeeded", promoted="7b8cb8dc5d", weight=0)
        await eventually(is_closed)
        await setup.merge(ROUTES, "preview", {"spec": spec}, manager="argocd-controller")
        await stays_false(is_closed, within=1.5)
        await setup.set_status(weight=0)
        await eventually(has_no_copy)
        await setup.set_status(phase="Finalising", weight=0)
        await eventually(is_closed)


@pytest.mark.parametrize("phase", ["Succeeded", "Failed", "Waiting", "Progressing"])
async def test_an_upgrade_leaves_no_opt_in_rule_open_before_its_pods_are_ready(cluster, setup, tmp_path, phase):
    async def is_open():
        return (await setup.get(ROUTES, "preview"))["spec"] == spec

    async def is_closed():
        return not await is_open()

    spec = {"hosts": ["preview.example"], "http": [{"route": [{"destination": {"host": "podinfo-canary"}}]}]}
    await protect(setup)
    await setup.set_weight(0)
    await setup.create(
        ROUTES, builders.virtual_service(setup.namespace) | {"metadata": {"name": "preview"}, "spec": spec}
    )
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        await setup.set_status(phase="Succeeded", promoted="7b8cb8dc5d", weight=0)
        await eventually(is_closed)
        await set_ready(setup, "podinfo", 0)
        template = builders.deployment(setup.namespace, "podinfo", version="9.0")["spec"]["template"]
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}}, manager="helm")
        await setup.set_status(phase=phase, promoted="7b8cb8dc5d", weight=0)

        await setup.merge(ROUTES, "preview", {"spec": spec}, manager="helm")

        await eventually(is_closed, within=20)
        await setup.set_status(revision="5c5c5c5c5c", promoted="7b8cb8dc5d", weight=0)
        await set_ready(setup, "podinfo", 2)
        await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"observedGeneration": 2}})
        await eventually(is_open, within=20)


async def test_a_pause_keeps_its_weight_while_stable_restarts(cluster, setup, tmp_path, pullback):
    """One `helm upgrade` restarts stable and sets 80%. The weight returns to 20% when stable is ready again."""

    async def has_moved():
        return await canary_weights(setup) != [80, 80]

    await create_release(setup, 20, 20)
    async with running(cluster, tmp_path):
        assert (await pullback("pause", NAME, "-n", setup.namespace))[0] == 0
        await eventually(lambda: annotation(setup, "paused-weight"))
        await set_ready(setup, f"{NAME}-stable", 0)
        await asyncio.sleep(1.5)  # the leader must know of stable before it sees the weight
        await setup.merge(ROUTES, NAME, two_rules(80, 80))
        await stays_false(has_moved, within=1)
        await set_ready(setup, f"{NAME}-stable", 2)
        await wait_for_weights(setup, [20, 20])
        assert await annotation(setup, "paused-weight") == "20"


async def test_the_end_of_a_rollback_gives_back_no_weight_of_an_earlier_strike(
    cluster, setup, tmp_path, verdicts, pullback
):
    async def has_traffic():
        return any(await canary_weights(setup))

    await create_release(setup, 0, 20)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_others(setup, 0)
        assert (await pullback("rollback", NAME, "-n", setup.namespace, "--reason", "errors"))[0] == 0
        verdicts.set(setup.namespace, HEALTHY)
        assert (await pullback("release", NAME, "-n", setup.namespace))[0] == 0
        await stays_false(has_traffic, within=1.5)
        assert await read_copies(setup) == []


async def test_no_rule_closes_without_a_stored_copy_but_the_weight_falls(cluster, setup, tmp_path, verdicts):
    if cluster.emulator is None:
        pytest.skip("needs the faults of the embedded API")

    async def has_rules(expected):
        return await weights_by_rule(setup) == expected

    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        where = {"verb": "patch", "resource": "canaryrevisions", "namespace": setup.namespace}
        refusal = cluster.emulator.faults.fail(403, times=None, **where)
        verdicts.set(setup.namespace, STRUCK)
        await eventually(lambda: has_rules({"x-canary": {"canary": 100}, "ordinary": {"stable": 100, "canary": 0}}))
        await stays_false(lambda: read_copies(setup), within=0.5)
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}
        cluster.emulator.faults.remove(refusal)
        await eventually(lambda: has_rules({"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}))


async def test_opt_in_rules_stay_closed_while_pods_of_the_struck_version_run(cluster, setup, tmp_path, verdicts):
    async def is_open():
        return (await weights_by_rule(setup))["x-canary"] == {"canary": 100}

    async def is_closed():
        return not await is_open()

    async def report_pods(earlier):
        counts = {"replicas": 2, "readyReplicas": 2, "availableReplicas": 2, "updatedReplicas": 2 - earlier}
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary/status", {"status": {"observedGeneration": 2, **counts}})

    await discovered_canary.create_release(setup)
    for track in ("stable", "canary"):
        await set_ready(setup, f"{NAME}-{track}", 2)
    async with running(cluster, tmp_path):
        await wait_for_record(setup)
        verdicts.set(setup.namespace, STRUCK)
        await eventually(is_closed)
        fix = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]["template"]
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": {"template": fix}})
        await report_pods(earlier=1)
        verdicts.set(setup.namespace, HEALTHY)
        await stays_false(is_open, within=1.5)
        await report_pods(earlier=0)
        await eventually(is_open)


async def test_a_fix_gets_the_weights_that_its_deployment_gave_each_rule(cluster, setup, tmp_path):
    """The rollback undoes these weights, because the pods of the failed version still run."""
    await create_release(setup, 0, 20)
    async with running(cluster, tmp_path, gates={"stage_driver_interval": 0.2}, cleanup={"policy": "keep"}) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, NAME))
        await setup.record("Proved")
        await daemon.deliver(builders.alert(setup.namespace, NAME, status="resolved"))
        fix = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]["template"]
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": {"template": fix}})
        await setup.merge(ROUTES, NAME, two_rules(0, 30), manager="helm")
        await eventually(lambda: annotation(setup, "advance-to"))
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary/status", {"status": {"observedGeneration": 2}})
        await wait_for_others(setup, 30)
        assert await canary_weights(setup) == [0, 30]


@pytest.mark.parametrize("kind", ["weight", "header", "mirror"])
async def test_a_strike_takes_every_path_of_flagger(cluster, setup, tmp_path, verdicts, kind):
    """Flagger's own VirtualService, with weights, in an A/B test, or with `mirror: true`."""

    def split(weight):
        return builders.virtual_service(setup.namespace, canary_weight=weight)["spec"]["http"][0]

    async def is_closed():
        rule = (await setup.get(ROUTES, "podinfo"))["spec"]["http"][0]
        return not rule["route"][1].get("weight") and "mirror" not in rule

    rules = {
        "weight": [split(10)],
        "header": [split(100) | {"match": [{"headers": {"x-canary": {"exact": "insider"}}}]}, split(0)],
        "mirror": [split(0) | {"mirror": {"host": "podinfo-canary"}}],
    }
    await protect(setup)
    await setup.merge(ROUTES, "podinfo", {"spec": {"http": rules[kind]}}, manager="flagger")
    verdicts.set(setup.namespace, STRUCK)
    async with running(cluster, tmp_path):
        await eventually(is_closed)


async def test_the_header_rule_of_a_rollout_returns_after_a_strike(cluster, setup, tmp_path, verdicts):
    async def leads_to(track):
        (entry,) = (await setup.get(ROUTES, NAME))["spec"]["http"][0]["route"]
        return entry["destination"]["host"] == f"{NAME}-{track}"

    match = [{"headers": {"staff": {"exact": "yes"}}}]
    staff = {"name": "staff", "match": match, "route": [{"destination": {"host": f"{NAME}-canary"}, "weight": 100}]}
    await argo.create_release(setup, argo.BY_SERVICES, weight=0, steps=argo.TIMED_STEPS)
    ordinary = argo.virtual_service(setup.namespace, 0)["spec"]["http"]
    await setup.merge(ROUTES, NAME, {"spec": {"http": [staff, *ordinary]}})
    verdicts.set(setup.namespace, STRUCK)
    async with running(cluster, tmp_path):
        await eventually(lambda: leads_to("stable"))
        verdicts.set(setup.namespace, HEALTHY)
        await eventually(lambda: leads_to("canary"))
