"""Generated histories of releases, undos, restarts and syncs. Only the version that serves at the end counts."""

import inspect
import itertools
import random

import pytest

from daemon.model.canary import Controller
from tests.support.simulation.protected_history import LoggedHistory
from tests.support.simulation.release_history import ReleaseHistory

SEEDS = range(40)
pytestmark = pytest.mark.parametrize("controller", list(Controller))


async def run(action):
    if inspect.isawaitable(result := action()):
        await result


async def live_through_past(kind, controller, chance):
    """Returns the history, the good version that serves after it, and a new version or one that returns."""
    numbers, good = itertools.count(1), (0, 0)

    def invent():
        image, setting = good
        return chance.choice([(next(numbers), setting), (image, next(numbers))])

    history, withdrawn = kind(controller, good), []
    for end in chance.choices(["promoted", "restarted", "failed", "undone", "reverted"], k=chance.randrange(5)):
        version = invent()
        history.commit(version)
        history.notice()
        if end == "failed":
            history.fail()
        history.settle()
        if end in {"promoted", "restarted"}:
            good, withdrawn = version, []
        elif controller is not Controller.NONE:  # there, the canary Deployment keeps that version
            withdrawn = [version]
        if end == "restarted":
            history.restart()
        if end == "reverted":
            await history.revert()
            history.settle()
        history.commit(good, to_stable=True)
        history.settle()
    return history, good, chance.choice([invent(), *withdrawn])


async def play_promoted_fault(kind, controller, chance):
    history, good, bad = await live_through_past(kind, controller, chance)
    history.commit(bad)
    history.settle()
    assert history.serves(bad)
    if chance.random() < 0.3:
        history.restart()
        history.settle()
    actions = [history.revert, *chance.choices([history.revert, history.tick, history.relabel_stable], k=3)]
    if chance.random() < 0.7:
        # A sync undoes a revert, so only a commit ends such an incident for good.
        actions += [history.sync, lambda: history.commit(good, to_stable=chance.random() < 0.5)]
        actions += chance.choices([history.restart, history.tick], k=2)
    chance.shuffle(actions)
    for action in actions:
        await run(action)
    return history, good


async def play_failing_canary(kind, controller, chance):
    history, good, bad = await live_through_past(kind, controller, chance)
    history.commit(bad)
    history.notice()
    # Under a controller, a restart would release the failing version anew.
    further = history.restart if controller is Controller.NONE else history.sync
    others = [history.revert, history.fail, history.relabel_stable, further, lambda: history.commit(good)]
    actions = [history.revert, *chance.choices(others, k=4)]
    chance.shuffle(actions)
    for action in actions:
        await run(action)
    return history, good


@pytest.mark.parametrize("play", [play_promoted_fault, play_failing_canary])
@pytest.mark.parametrize("kind", [ReleaseHistory, LoggedHistory])
async def test_the_last_good_version_serves_at_the_end(kind, controller, play):
    for seed in SEEDS:
        history, good = await play(kind, controller, random.Random(seed))
        history.settle()
        assert history.serves(good), "\n".join([f"seed {seed}, good version {good}", *history.log])


@pytest.mark.parametrize("missed", [(2, 0), (0, 0)], ids=["a release", "an undo"])
async def test_a_revert_does_not_pass_over_a_version_that_the_log_has_missed(controller, missed):
    history = LoggedHistory(controller, (0, 0))
    history.commit((1, 0))
    history.settle()
    with history.unobserved():
        history.commit(missed)
        history.settle()
        history.commit((3, 0))
        history.notice()
    history.sync()
    history.settle()
    await history.revert()
    history.settle()
    assert history.serves(missed), history.log
