"""One deployment writes the next revision and its weight. A limit must not lose that weight."""

import asyncio

import pytest

from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.limit_setup import verdicts
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK
from tests.support.simulation.simulated_release import NAMESPACE, run_staged

__all__ = ["verdicts"]


def annotate(release, **values):
    annotations = {f"pullback.dev/{name.replace('_', '-')}": value for name, value in values.items()}
    release.api.patch(
        "virtualservices.networking.istio.io", NAME, NAMESPACE, {"metadata": {"annotations": annotations}}
    )


def start_by_pipeline(release, weight):
    annotate(release, stage_driver=None)
    release.set_weight(weight)


def finish(release):
    """What `pullback finish` writes."""
    (record,) = release.api.list("canaryrevisions.pullback.dev", NAMESPACE)
    annotate(release, finish=record["status"]["revision"])
    pod = release.api.read("deployments.apps", release.deployment, NAMESPACE)["spec"]["template"]["spec"]
    release.api.patch("deployments.apps", f"{NAME}-stable", NAMESPACE, {"spec": {"template": {"spec": pod}}})


@pytest.mark.parametrize("cause", ["strike", "finish"])
def test_the_limit_of_a_revision_does_not_take_the_weight_of_the_next_one(tmp_path, verdicts, cause):
    """The watch of the routes is ahead of the watch of the Deployments."""

    async def scenario(release):
        start_by_pipeline(release, 100)
        async with release.daemon():
            await asyncio.sleep(10)
            if cause == "strike":
                verdicts.set(NAMESPACE, STRUCK)
            else:
                finish(release)
            await release.wait_for(lambda: release.weight == 0, within=30)
            await asyncio.sleep(15)

            verdicts.set(NAMESPACE, None)  # the next revision has no verdict yet
            release.api.faults.freeze_watches("deployments")
            release.deploy("v5")
            release.set_weight(30)
            await asyncio.sleep(1)
            release.api.faults.thaw_watches()
            verdicts.set(NAMESPACE, HEALTHY)
            await asyncio.sleep(15)
            assert release.weight == 30

    run_staged(scenario, tmp_path, seed=0)


def test_a_strike_lowers_a_raised_weight_although_reads_hang(tmp_path, verdicts):
    async def scenario(release):
        start_by_pipeline(release, 20)
        async with release.daemon():
            await asyncio.sleep(10)
            verdicts.set(NAMESPACE, STRUCK)
            await asyncio.sleep(10)

            release.api.faults.hang(verb="get", resource="deployments", times=None)
            release.set_weight(30)
            await release.wait_for(lambda: release.weight == 0, within=1.5)
            release.api.faults.clear()

    run_staged(scenario, tmp_path, seed=0)


def test_a_weight_that_is_lowered_before_its_revision_has_a_record_returns(tmp_path):
    async def scenario(release):
        start_by_pipeline(release, 20)
        async with release.daemon():
            annotate(release, paused="true")
            await asyncio.sleep(10)

            release.deploy("v5")
            release.set_weight(50)
            await release.wait_for(lambda: release.weight == 20, within=2)
            await asyncio.sleep(10)
            annotate(release, paused=None)
            await release.wait_for(lambda: release.weight == 50, within=10)

    run_staged(scenario, tmp_path, seed=0)
