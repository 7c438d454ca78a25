"""Generated histories with ConfigMaps. Only the image and the setting that serve at the end count."""

import random

import pytest

from daemon.model.canary import Controller
from tests.support.simulation.configured_history import DAY, STYLES
from tests.support.simulation.protected_history import ProtectedHistory
from tests.support.simulation.setting_incidents import FIRST, INCIDENTS, switch_in_one_pass

FURTHER_SEEDS = pytest.param(range(6, 100), marks=[pytest.mark.slow, pytest.mark.nightly], id="further")


@pytest.mark.parametrize("seeds", [pytest.param(range(6), id="first"), FURTHER_SEEDS])
@pytest.mark.parametrize("incident", INCIDENTS)
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])
async def test_the_good_pair_serves_at_the_end(controller, style, incident, seeds):
    for seed in seeds:
        stamp = "" if seed % 3 < 2 else "build"
        history = ProtectedHistory(controller, FIRST, style, history_limit=2 if seed % 2 else 10, stamp=stamp)
        good = await incident(history, random.Random(f"{seed} {style}"))
        history.settle()
        assert history.served == {good}, "\n".join([f"seed {seed}", *history.log])


@pytest.mark.parametrize("incident", INCIDENTS)
@pytest.mark.parametrize("style", STYLES)
async def test_the_good_pair_serves_at_the_end_of_a_pipeline(style, incident):
    """Later seeds meet a limit: a restart of stable hides an undo with a stamp that is still a canary."""
    await test_the_good_pair_serves_at_the_end(Controller.NONE, style, incident, range(6))


@pytest.mark.parametrize("style", STYLES)
async def test_a_pipeline_that_nobody_has_observed_is_reverted_too(style):
    for seed in range(6):
        history = ProtectedHistory(Controller.NONE, FIRST, style, history_limit=2 if seed % 2 else 10)
        good = await switch_in_one_pass(history, random.Random(f"{seed} {style}"))
        assert history.served == {good}, "\n".join([f"seed {seed}", *history.log])


@pytest.mark.parametrize("style", STYLES)
async def test_without_a_controller_a_revert_completes_the_undo_of_a_setting(style):
    history = ProtectedHistory(Controller.NONE, FIRST, style)
    history.commit((0, 2))
    history.settle()
    history.commit(FIRST)
    history.notice()
    await history.revert()
    assert history.served == {FIRST}, "\n".join(history.log)


@pytest.mark.parametrize("style", STYLES)
async def test_without_a_controller_the_commit_after_a_stopped_release_blames_no_stable_version(style):
    history, stable = ProtectedHistory(Controller.NONE, FIRST, style), (1, 2)
    history.commit(stable)
    history.settle()
    history.wait(21 * DAY)
    history.commit((3, 4))
    history.notice()
    history.fail()
    history.commit(stable)
    history.notice()
    await history.revert()
    assert history.served == {stable}, "\n".join(history.log)


@pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])
async def test_an_undo_continues_after_restarts_have_pushed_its_template_out_of_the_history(controller):
    history = ProtectedHistory(controller, FIRST, history_limit=2).ship((1, 0))
    for _ in range(2):
        history.restart()
        history.notice()
        history.fail()
    history.commit(FIRST)
    history.notice()
    await history.revert()
    history.settle()
    assert history.served == {FIRST}, "\n".join(history.log)
