"""Seeded incidents for a ``ConfiguredHistory``. Each returns the pair of an image and a setting that must serve."""

import functools
import inspect
import itertools

from tests.support.simulation.configured_history import DAY

FIRST = (0, 0)


async def _run_in_any_order(actions, chance):
    chance.shuffle(actions)
    for action in actions:
        if inspect.isawaitable(result := action()):
            await result


async def _live_through_past(history, chance):
    """Returns the good version that serves after it, and a new one."""
    numbers, good = itertools.count(1), FIRST

    def invent():
        image, setting = good
        return chance.choice([(next(numbers), setting), (image, next(numbers)), (next(numbers), next(numbers))])

    for end in chance.choices(["promoted", "restarted", "failed", "undone", "reverted"], k=chance.randrange(4)):
        version = invent()
        history.commit(version)
        history.notice()
        if end == "failed":
            history.fail()
        history.settle()
        if end in {"promoted", "restarted"}:
            good = version
        if end == "restarted":
            history.wait(chance.choice([60, 30 * DAY]))
            history.restart()
        if end == "reverted":
            await history.revert()
            history.settle()
        history.commit(good)
        history.settle()
        history.wait(chance.choice([600, 21 * DAY]))
    return good, invent()


async def promote_fault(history, chance):
    good, bad = await _live_through_past(history, chance)
    history.commit(bad)
    history.settle()
    if chance.random() < 0.3:
        history.restart()
        history.settle()
    actions = [history.revert, *chance.choices([history.revert, history.tick, history.evict], k=3)]
    if chance.random() < 0.6:
        # A sync undoes a revert, so only a commit ends such an incident for good.
        actions += [history.sync, lambda: history.commit(good), *chance.choices([history.restart, history.tick], k=2)]
    await _run_in_any_order(actions, chance)
    return good


async def fail_canary(history, chance):
    good, bad = await _live_through_past(history, chance)
    history.commit(bad)
    history.notice()
    others = [history.revert, history.fail, history.evict, lambda: history.commit(good)]
    await _run_in_any_order([history.revert, *chance.choices(others, k=4)], chance)
    await history.revert()  # as the page of the rollback advises
    return good


async def restart_healthy(history, chance):
    """A person pastes the command of an old page."""
    _, new = await _live_through_past(history, chance)
    history.commit(new)
    history.settle()
    history.wait(21 * DAY)
    for _ in range(chance.randint(1, 3)):
        history.restart()
        history.settle()
    await history.revert()
    return new


async def paste_page(history, chance):
    """People paste the command of the page before and after their commit, and after a fix that did not help."""
    good, bad = await _live_through_past(history, chance)
    history.ship(bad).page()
    target = history.read_printed_target()
    paste = functools.partial(history.revert, target=target)
    (_, good_setting), (image, bad_setting) = good, bad
    if chance.random() < 0.3 and bad_setting != good_setting and target:
        history.ship((image, 99))
    others = [paste, history.tick, history.evict, lambda: history.commit(good)]
    await _run_in_any_order([paste, *chance.choices(others, k=4)], chance)
    return good


async def switch_flag_back(history, chance):
    """People take a setting back by hand. The next release has only a new image, and fails."""
    (_, setting), _ = await _live_through_past(history, chance)
    history.ship((97, 97))
    if history.style == "hashed":
        history.commit((97, setting))  # nobody edits a generated ConfigMap
    else:
        history.edit("settings", "kubectl-edit", mode=str(setting))
    history.settle()
    history.wait(chance.choice([10, 7 * DAY]))
    history.ship((98, setting))
    await history.revert()
    return (97, setting)


async def switch_in_one_pass(history, chance):
    """The daemon sees no analysis of the last two versions."""
    _, good = await _live_through_past(history, chance)
    for version in (good, (98, 98)):
        with history.unobserved():
            history.ship(version)
        history.wait(0)
        history.wait(600)
    await history.revert()
    return good


async def change_flag_alone(history, chance):
    """A flag service writes its own key before or after a bad image. No revert takes the flag back."""
    good, _ = await _live_through_past(history, chance)
    if history.style == "hashed":
        return good  # nobody edits a generated ConfigMap
    _, setting = good

    def switch_flag():
        history.edit("settings", "flag-service", checkout="on")
        history.settle()
        history.wait(chance.choice([600, 7 * DAY]))

    await _run_in_any_order([switch_flag, lambda: history.ship((98, setting)).wait(600)], chance)
    await history.revert(target=f"app:{good[0]}{_find_suffix(history, good)}")
    history.settle()
    assert history.config_maps["settings"]["data"]["checkout"] == "on", history.log
    return good


def _find_suffix(history, version):
    image, _ = version
    suffix = next(entry.suffix for entry in history.recorded.stable if entry.version.images == (f"app:{image}",))
    return f"+{suffix}" if suffix else ""


async def share_config_map(history, chance):
    """A worker outside the release reads the ConfigMap too, so only the team's commit restores it."""
    good, bad = await _live_through_past(history, chance)
    history.obstacles["settings"] = "it is also used by Deployment worker"
    history.commit(bad)
    history.notice()
    is_promoted = chance.random() < 0.5
    history.settle() if is_promoted else history.fail()
    await history.revert()
    history.settle()
    assert is_promoted or history.served == {good}, history.log
    history.commit(good)
    await _run_in_any_order([history.revert, history.tick, history.evict], chance)
    history.settle()
    await history.revert()
    return good


INCIDENTS = (
    promote_fault,
    fail_canary,
    restart_healthy,
    paste_page,
    switch_flag_back,
    switch_in_one_pass,
    change_flag_alone,
    share_config_map,
)
