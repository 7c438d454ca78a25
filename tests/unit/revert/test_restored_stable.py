"""A restart that removes the content of a stopped release from the stable pods is no undo of the last promotion."""

import pytest

from daemon.model.canary import Controller
from daemon.util import errors
from tests.support.simulation.configured_history import STYLES
from tests.support.simulation.protected_history import ProtectedHistory

EARLIER, STOPPED_SETTING = (1, 1), 9
pytestmark = [pytest.mark.parametrize("style", STYLES), pytest.mark.parametrize("stable", [(2, 2), (1, 2), (2, 1)])]
each_way = pytest.mark.parametrize("steps", [["commit"], ["revert"], ["revert", "commit"]], ids="-".join)


def promote(stable, style):
    history = ProtectedHistory(Controller.ARGO, EARLIER, style)
    history.commit(stable)
    history.settle()
    return history


async def restore_after_stopped_setting(stable, style, steps, evictions=2):
    """With two evictions, most stable pods have the setting, so a revert restarts them all."""
    history = promote(stable, style)
    image, _ = stable
    history.commit((image, STOPPED_SETTING))
    history.fail()
    for _ in range(evictions):
        history.evict()
    for step in steps:
        if step == "revert":
            await history.revert()
        else:
            history.commit(stable)
        history.settle()
    return history


async def revert(history):
    await history.revert()
    history.settle()
    return history.served


@each_way
async def test_a_revert_lets_the_commit_of_the_earlier_version_ship(stable, style, steps):
    history = await restore_after_stopped_setting(stable, style, steps)
    history.commit(EARLIER)
    assert await revert(history) == {EARLIER}


@each_way
@pytest.mark.parametrize("evictions", [1, 2])
async def test_a_repeated_command_keeps_the_healthy_stable_version(stable, style, steps, evictions):
    history = await restore_after_stopped_setting(stable, style, steps, evictions)
    assert await revert(history) == {stable}


async def test_a_repeated_command_does_not_stop_the_commit_of_stable(stable, style):
    history = await restore_after_stopped_setting(stable, style, ["revert"])
    history.commit(stable)
    assert await history.plan_revert() is not None  # None stands for a rollback of the canary
    assert await revert(history) == {stable}


async def test_if_stable_fails_too_the_command_offers_the_earlier_version(stable, style):
    history = await restore_after_stopped_setting(stable, style, ["revert", "commit"])
    history.page()
    with pytest.raises(errors.PullbackError, match=r"(?s)has its configuration back, but fails too.*--to app:1"):
        await history.plan_revert()


@pytest.mark.parametrize("has_commit", [True, False])
async def test_a_restart_after_an_interrupted_revert_keeps_the_way_back(stable, style, has_commit):
    history = promote(stable, style)
    await history.revert()
    history.evict()
    history.sync()
    history.restart()
    history.settle()
    if has_commit:
        history.commit(EARLIER)
    assert await revert(history) == {EARLIER}


async def test_the_content_of_an_interrupted_revert_is_still_the_good_one(stable, style):
    history = promote(stable, style)
    await history.revert()
    history.evict()
    history.sync()
    history.commit(EARLIER)
    await history.revert()
    assert await revert(history) == {EARLIER}
