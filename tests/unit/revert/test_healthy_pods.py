"""A canary with a bad setting was rolled back. A revert takes its content away, and spares the healthy pods."""

import contextlib
import dataclasses
import re
from unittest import mock

import pytest
from msgspec.structs import replace

from daemon.cli.commands import revert
from daemon.kubernetes.workloads.deployments import read_max_unavailable
from daemon.model.canary import Controller
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.gitops import GitOpsOwner
from daemon.model.rollback_status import FollowUpKind
from daemon.oncall.actions.owners import find_revert_commits
from daemon.revert.task import Reverter
from daemon.traffic.controllers.revert_steps import Finished
from daemon.util import errors
from tests.support.builders import samples
from tests.support.simulation.protected_history import ProtectedHistory

GOOD = (1, 1)


@pytest.fixture(params=[(1, 2), (2, 2)], ids=["a setting", "an image and a setting"])
def history(request):
    history = ProtectedHistory(Controller.ARGO, GOOD)
    history.commit(request.param)
    history.fail()
    return history


async def test_stable_is_not_restarted_into_content_that_its_owner_writes_back(history):
    async def heal(_seconds):
        history.edit("settings", "operator", mode="2")

    history.evict()
    with mock.patch("asyncio.sleep", heal), pytest.raises(errors.Rejected, match="commit the earlier data"):
        await history.revert()
    history.settle()
    assert GOOD in history.served


async def test_pods_that_are_older_than_the_bad_content_stay(history):
    assert not (await history.plan_revert()).choice.restarts
    await history.revert()
    history.evict()
    assert history.served == {GOOD}
    assert (await history.plan_revert()).is_undone


async def test_pods_that_can_have_read_the_bad_content_again_are_restarted(history):
    history.page()
    assert (await history.plan_revert()).choice.restarts


@pytest.mark.parametrize("event", ["sync", "page", "commit"])
async def test_only_the_pod_that_has_started_with_the_bad_content_is_replaced(history, event):
    history.evict()
    {"sync": history.sync, "page": history.page, "commit": lambda: history.commit(GOOD)}[event]()
    stable_template = history._stable.template
    assert (
        "deletes pod pod-1, which has started with other data" in (await history.plan_revert()).restoration.describe()
    )
    for _ in range(2):
        await history.revert()
        history.settle()
        assert (history.served, history.deleted_pods, history._stable.template) == ({GOOD}, ["pod-1"], stable_template)


async def test_more_than_half_of_the_pods_do_not_stop_at_once(history):
    history.evict()
    history.evict()
    await history.revert()
    history.settle()
    assert (history.served, history.deleted_pods) == ({GOOD}, [])


@pytest.mark.parametrize(
    ("stale", "ready", "max_unavailable", "harm", "is_evicted"),
    [
        (1, 8, 0, "", True),
        (2, 8, 0, "", False),
        (4, 8, 0, "", False),
        (2, 8, 2, "", True),
        (3, 8, 2, "", False),
        (1, 7, 0, "", False),
        (2, 7, 2, "", False),
        (2, 9, 1, "", False),
        (4, 8, 8, "", True),
        (5, 8, 8, "", False),
        (4, 8, 0, "50% fail", True),
        (5, 8, 0, "50% fail", False),
    ],
)
async def test_how_many_of_eight_pods_stop_at_once(history, stale, ready, max_unavailable, harm, is_evicted):
    async def read(canary, read=history.read):
        state = await read(canary)
        stable = dataclasses.replace(state.canary.own_stable_workload, replicas=8, ready_replicas=ready)
        canary = dataclasses.replace(state.canary, own_stable_workload=stable)
        return dataclasses.replace(state, canary=canary, max_unavailable=max_unavailable)

    for _ in range(stale):
        history.evict()
    log = replace(history.recorded, leftover=replace(history.recorded.leftover, harm=harm))
    history._canary, history.read = dataclasses.replace(history._canary, configuration=log), read
    await history.revert()
    history.settle()
    assert (history.served, len(history.deleted_pods)) == ({GOOD}, stale * is_evicted)


@pytest.mark.parametrize(
    ("strategy", "pods"),
    [
        (None, 2),
        ({"type": "Recreate"}, 10),
        ({"rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}, 0),
        ({"rollingUpdate": {"maxUnavailable": "39%"}}, 3),
        ({"canary": {"maxUnavailable": 4}}, 4),
        ({"canary": {"steps": []}}, 2),
        ({"blueGreen": {"maxUnavailable": "0%"}}, 0),
        ({"canary": {"maxUnavailable": "many"}}, 0),
    ],
)
def test_how_many_of_ten_pods_a_strategy_lets_stop(strategy, pods):
    assert read_max_unavailable({"spec": {"replicas": 10, "strategy": strategy}}) == pods


async def test_the_only_ready_pod_is_not_deleted(history):
    history.evict()
    history.unready_pods = 1
    await history.revert()
    history.settle()
    assert (history.served, history.deleted_pods) == ({GOOD}, [])


@pytest.mark.parametrize("refusal", [errors.Rejected("forbidden"), errors.Unavailable("two budgets"), TimeoutError()])
async def test_a_revert_restarts_the_pods_if_it_may_not_evict_one(history, refusal):
    history.evict()
    history.delete_pod = mock.AsyncMock(side_effect=refusal)
    await history.revert()
    history.settle()
    assert history.served == {GOOD}


@pytest.mark.parametrize(
    ("refusal", "cause"), [(errors.Rejected("forbidden"), "forbidden"), (TimeoutError(), "PodDisruptionBudget")]
)
@pytest.mark.parametrize("evicted", [0, 1])
async def test_the_output_names_only_the_evicted_pods_and_the_restart(history, refusal, cause, evicted):
    history.evict()
    plan = await history.plan_revert()
    planned = dataclasses.replace(plan.restoration, stale_pods=("a", "b", "c"))
    history.delete_pod = mock.AsyncMock(side_effect=[*[None] * evicted, refusal])
    choice = dataclasses.replace(plan.choice, restoration=planned)
    begun = await Reverter(history, history, owner_seconds=0, hold=contextlib.nullcontext).begin(
        plan.canary, plan.state, choice, "ann"
    )
    done = dataclasses.replace(plan, restoration=begun.restoration)
    output = revert._format_result(revert._result_document(done, plan.state, Finished(), 1, has_waited=True))
    assert re.findall(r"replaced pod (\w)", output) == ["a"] * evicted
    assert re.search(f"restarted all stable pods, because pod {'ab'[evicted]} could not be evicted: .*{cause}", output)


async def test_a_second_call_does_not_stop_the_commit_of_the_good_setting(history):
    await history.revert()
    history.relabel()
    assert await history.plan_revert() is not None  # None stands for a rollback of the canary


@pytest.mark.parametrize("target", ["", "app:1"])
async def test_a_second_call_is_no_success_if_the_spared_pods_page(history, target):
    await history.revert()
    history.page()
    with pytest.raises(errors.PullbackError, match="has paged too"):
        await history.plan_revert(target=target)


async def test_under_self_heal_only_a_suspension_lets_the_revert_begin(history):
    application = GitOpsOwner(FollowUpKind.APPLICATION, "argocd", "shop")
    owner = FieldOwner(application, samples.ROUTE, "/spec/template", Undo.BY_ITSELF)
    owners, plan = mock.Mock(of_template=mock.AsyncMock(return_value=owner)), await history.plan_revert()
    assert await find_revert_commits(owners, plan, suspends=True)
    with pytest.raises(errors.PullbackError, match=r"nothing is changed.*the earlier ConfigMap settings"):
        await find_revert_commits(owners, plan, suspends=False)
