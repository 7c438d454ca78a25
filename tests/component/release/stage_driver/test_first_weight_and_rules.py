"""When the stage driver sets its first weight, and which rules get a weight from it or from a request."""

import asyncio

import pytest

from daemon.model import annotations
from tests.support.cluster.discovered_canary import NAME, to
from tests.support.simulation.simulated_release import NAMESPACE, run_staged

ROUTES = "virtualservices.networking.istio.io"
STAGE_DRIVER = "pullback.dev/stage-driver"


def set_rules(release, checkout, others):
    first = {
        "match": [{"uri": {"prefix": "/checkout"}}],
        "route": [to("stable", 100 - checkout), to("canary", checkout)],
    }
    rules = [first, {"route": [to("stable", 100 - others), to("canary", others)]}]
    release.api.patch(ROUTES, NAME, NAMESPACE, {"spec": {"http": rules}}, manager="helm")


def read_rules(release):
    return [rule["route"][1]["weight"] for rule in release.api.read(ROUTES, NAME, NAMESPACE)["spec"]["http"]]


def annotate(release, values):
    release.api.patch(ROUTES, NAME, NAMESPACE, {"metadata": {"annotations": values}})


def request_weight(release, weight, others=()):
    (record,) = release.api.list("canaryrevisions.pullback.dev", NAMESPACE)
    request = {annotations.ADVANCE_TO: str(weight), annotations.ADVANCE_REVISION: record["status"]["revision"]}
    annotate(release, {**request, annotations.ADVANCE_BY: "alice", **dict(others)})


@pytest.mark.parametrize("is_staged", [True, False])
def test_proxies_get_time_to_find_the_pods_before_the_first_weight(tmp_path, is_staged):
    async def scenario(release):
        def is_ready():
            return release.api.read("deployments.apps", release.deployment, NAMESPACE)["status"].get("readyReplicas")

        annotate(release, {STAGE_DRIVER: "true" if is_staged else None, annotations.PAUSED: "true"})
        weight = 0 if is_staged else 5  # without a weight, a release has no record
        set_rules(release, weight, weight)
        async with release.daemon():
            await asyncio.sleep(10)
            set_rules(release, 0, 0)
            await release.kubelet.break_pods(NAMESPACE, release.deployment)
            await asyncio.sleep(10)
            annotate(release, {annotations.PAUSED: None})
            if not is_staged:
                request_weight(release, 5)
            release.kubelet.heal_pods(NAMESPACE, release.deployment)
            await release.wait_for(is_ready, within=10)
            ready_at = release.loop.time()
            await release.wait_for(lambda: release.weight == 5, within=6)
            assert release.loop.time() - ready_at > 3

    run_staged(scenario, tmp_path, seed=0)


def test_a_rule_that_its_owner_has_set_back_skips_the_stages(tmp_path):
    async def scenario(release):
        set_rules(release, 0, 0)
        async with release.daemon():
            await release.wait_for(lambda: read_rules(release) == [5, 5], within=30)
            set_rules(release, 0, 5)
            for expected in ([0, 25], [0, 50], [100, 100]):
                await release.wait_for(lambda weight=expected[1]: read_rules(release)[1] == weight, within=90, every=1)
                assert read_rules(release) == expected

    run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("stable", "canary"), [(100, 5), (100, 10)])
def test_the_stages_continue_from_weights_that_are_no_percentages(tmp_path, stable, canary):
    """No whole weights with the sum 105 or 110 give the canary 25%."""

    async def scenario(release):
        rules = [{"route": [to("stable", stable), to("canary", canary)]}]
        release.api.patch(ROUTES, NAME, NAMESPACE, {"spec": {"http": rules}}, manager="helm")
        async with release.daemon():
            await release.wait_for(lambda: release.weight > 10, within=150, every=1)
            assert release.api.read(ROUTES, NAME, NAMESPACE)["spec"]["http"] == [
                {"route": [to("stable", 75), to("canary", 25)]}
            ]

    run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("checkout", "expected"), [(0, 0), (5, 5), (20, 50)])
def test_a_request_raises_no_rule_that_its_owner_keeps_below_the_others(tmp_path, checkout, expected):
    async def scenario(release):
        annotate(release, {STAGE_DRIVER: None})
        set_rules(release, checkout, 20)
        async with release.daemon():
            await asyncio.sleep(15)
            request_weight(release, 50)
            await release.wait_for(lambda: read_rules(release)[1] == 50, within=5)
            assert read_rules(release)[0] == expected

    run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("changed", "expected"), [(30, [10, 30]), (5, [5, 5]), (50, [10, 50])])
def test_a_person_can_change_the_weight_that_waits_for_the_pods_of_a_fix(tmp_path, changed, expected):
    async def scenario(release):
        annotate(release, {STAGE_DRIVER: None})
        set_rules(release, 5, 5)
        async with release.daemon():
            await asyncio.sleep(15)
            set_rules(release, 0, 0)
            route = f"VirtualService {NAMESPACE}/{NAME}"
            deployed = annotations.write_advance_rules("alice", [(f"{route} http[0]", 10), (f"{route} http[1]", 30)])
            request_weight(release, changed, {annotations.ADVANCE_RULES: deployed})
            await release.wait_for(lambda: any(read_rules(release)), within=5)
            assert read_rules(release) == expected

    run_staged(scenario, tmp_path, seed=0)
