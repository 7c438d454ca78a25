"""Where a revert changes nothing, and what the person can then choose."""

import pytest

from daemon.model.canary import Controller
from daemon.util import errors
from tests.support.simulation.release_history import ReleaseHistory, read_choices

V1, V2, V3 = (1, 0), (2, 0), (3, 0)
pytestmark = pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])


def promote(controller, *versions):
    history = ReleaseHistory(controller, V1)
    for version in versions:
        history.commit(version)
        history.settle()
    return history


@pytest.mark.parametrize("undo", [V1, (2, 7)], ids=["two releases back", "only the image"])
async def test_a_canary_that_resembles_an_earlier_version_waits_for_a_choice(controller, undo):
    history = promote(controller, V2, V3)
    history.commit(undo)
    history.notice()

    with pytest.raises(errors.PullbackError, match=r"(?s)can be an undo.*pullback rollback") as refusal:
        await history.plan_revert()

    assert (await history.plan_revert(**read_choices(refusal.value)["which is on its way"])).choice.is_deployed


async def test_after_a_release_of_a_label_the_person_chooses(controller):
    history = promote(controller, V2)
    history.relabel()
    history.settle()
    with pytest.raises(errors.PullbackError, match=r"(?s)only labels.*--to app:1\n.*--to-revision 2"):
        await history.plan_revert()


async def test_after_a_restart_only_a_person_reverts(controller):
    history = promote(controller, V2, V3)
    assert not (await history.plan_revert()).choice.doubt
    history.restart()
    history.settle()
    choice = (await history.plan_revert()).choice
    assert (choice.template.images, "restarted" in choice.doubt) == (("app:2",), True)


async def test_an_undo_that_has_failed_is_not_forced(controller):
    history = promote(controller, V2)
    history.commit(V1)
    history.notice()
    history.fail()
    with pytest.raises(errors.PullbackError, match=r"was stopped too .to release it again: kubectl"):
        await history.plan_revert()


async def test_a_chosen_number_can_be_pasted_again(controller):
    history = promote(controller, V2, V3)
    await history.revert(1)
    history.settle()
    assert (await history.plan_revert(1)).choice is None
    assert history.serves(V1)


async def test_a_revert_has_nothing_to_do_after_a_sync_and_the_commit(controller):
    history = promote(controller, V2)
    await history.revert()
    history.settle()
    history.sync()
    history.notice()
    history.fail()
    history.commit(V1)
    history.settle()
    assert (await history.plan_revert()).is_undone
