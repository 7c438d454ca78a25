"""What `pullback revert` must leave alone before and after its write."""

import argparse
import asyncio
import contextlib
from unittest import mock

import pytest

from daemon.cli import cluster
from daemon.cli.commands import revert, rollback_commands
from daemon.model.canary import Controller
from daemon.model.revision import PodTemplate
from daemon.model.steps import Wait
from daemon.revert.policy import ChosenVersion
from daemon.revert.policy.restoration import NOTHING
from daemon.util import errors
from tests.support.builders import samples
from tests.support.messages.scene import Scene


@pytest.fixture
def show(monkeypatch):
    def show_cluster(scene):
        monkeypatch.setattr(cluster, "connect", lambda _: contextlib.nullcontext())
        monkeypatch.setattr(cluster, "read_cluster", mock.AsyncMock(return_value=scene._view))

    return show_cluster


async def test_without_the_canary_it_names_the_other_ways_back(show):
    scene = Scene()
    scene.store.drop_canary(samples.REF)
    show(scene)
    with pytest.raises(errors.PullbackError, match="helm rollback"):
        await revert.build_plan(None, samples.REF, None)


@pytest.mark.parametrize(
    ("image", "weight", "rollbacks"),
    [("podinfo:v2", 10, 1), ("podinfo:v2", 0, 0), ("podinfo:v1", 10, 0)],
    ids=["the bad version has requests", "it has none", "the canary is the undo"],
)
async def test_which_canary_is_rolled_back_afterwards(show, monkeypatch, image, weight, rollbacks):
    show(Scene(weight=weight, workload={"images": (image,)}))
    monkeypatch.setattr(rollback_commands, "start_rollback", start := mock.AsyncMock())
    await revert._roll_back_canary(None, samples.REF)
    assert start.await_count == rollbacks


@pytest.mark.parametrize("controller", Controller)
async def test_a_route_without_pods_spoils_the_result_only_without_a_controller(monkeypatch, controller):
    monkeypatch.setattr(revert, "find_route_problems", mock.AsyncMock(return_value="a rule leads to no pod"))
    canary, options = samples.canary(controller=controller), argparse.Namespace(to_revision=None, wait=0)
    changes = await revert._verify(None, canary, ["podinfo:v1"], options)
    assert changes.get("state") == (None if canary.has_controller else "waiting")


@pytest.mark.parametrize(("is_deployed", "subset_checks"), [(False, 1), (True, 0)])
async def test_the_confirmed_plan_stays_unless_a_subset_has_changed(monkeypatch, is_deployed, subset_checks):
    plan = mock.Mock(canary=samples.canary(), is_deployed=is_deployed)
    monkeypatch.setattr(revert, "prepare_subsets", check := mock.AsyncMock(return_value=plan.canary))
    monkeypatch.setattr(revert, "plan_revert", mock.AsyncMock())
    assert await revert._prepare(None, None, plan) is plan
    assert check.await_count == subset_checks


async def test_a_primary_that_is_not_ready_in_time_gets_no_requests(monkeypatch):
    client = mock.AsyncMock()
    client.read.return_value = mock.Mock(pending_stable_rollout="an old pod runs")
    monkeypatch.setattr(revert, "_build_client", lambda _: client)
    async with asyncio.timeout(10):
        step = await revert._return_to_primary(None, None, samples.canary(), wait=0)
    assert step == Wait("podinfo-primary: an old pod runs")


@pytest.mark.parametrize("is_deployed", [False, True])
def test_the_question_about_a_committed_undo_announces_no_new_template(is_deployed):
    plan = mock.Mock(canary=samples.canary(), state=mock.Mock(workload=samples.workload()), restoration=NOTHING)
    choice = ChosenVersion(
        PodTemplate("podinfo-1", 1, "t1", ("podinfo:v1",), {}),
        "stable",
        is_deployed=is_deployed,
        replaced_revision=None,
        replaced_template_hash=None,
    )
    assert ("writes the pod template" in revert._format_question(plan, choice)) is not is_deployed
