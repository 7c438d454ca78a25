"""The chart renders its build number into the ConfigMap, so no commit brings earlier content back exactly."""

import pytest

from daemon.model.canary import Controller
from daemon.model.version import Version
from daemon.revert.stable_log.policy import settings
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.util import errors
from tests.support.simulation.protected_history import ProtectedHistory

GOOD = (1, 1)
both_controllers = pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])
each_fault = pytest.mark.parametrize("bad", [(1, 2), (2, 1), (2, 2)])


@both_controllers
@each_fault
@pytest.mark.parametrize("style", ["checksum", "hashed"])
@pytest.mark.parametrize("stamp", ["commit", "an-unusual-name"])
async def test_a_revert_neither_stops_nor_takes_back_the_good_commit(controller, bad, style, stamp):
    history = ProtectedHistory(controller, GOOD, style, stamp=stamp).ship(bad)
    history.commit(GOOD)
    history.notice()
    for _ in range(2):
        await history.revert()
        history.settle()
        assert history.served == {GOOD}


@pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO, Controller.NONE])
@each_fault
@pytest.mark.parametrize("is_stepwise", [False, True])
async def test_a_commit_that_takes_a_release_and_its_failed_fix_back_stays(controller, bad, is_stepwise):
    fix = (3, 3)
    history = ProtectedHistory(controller, GOOD, stamp="commit").ship(bad, fix)
    if is_stepwise:
        history.ship(bad)
    await history.ship(GOOD).revert()
    history.settle()
    assert history.served == {GOOD}

    await history.ship(fix).revert()  # a second try is no undo
    history.settle()
    assert history.served == {GOOD}


@both_controllers
@each_fault
async def test_the_good_commit_skips_its_steps(controller, bad):
    history = ProtectedHistory(controller, GOOD, stamp="BUILD_NUMBER").ship(bad)
    history.commit(GOOD)
    history.notice()
    assert (await history.plan_revert()).choice.is_deployed


@both_controllers
async def test_the_earlier_image_with_a_new_setting_skips_no_step(controller):
    history = ProtectedHistory(controller, GOOD, stamp="commit").ship((2, 2))
    history.commit((1, 3))
    history.notice()
    with pytest.raises(errors.PullbackError, match="can be an undo"):
        await history.plan_revert()


@both_controllers
async def test_a_possible_undo_is_reverted_if_it_pages(controller):
    history = ProtectedHistory(controller, GOOD, stamp="pool").ship((1, 2), (1, 1))
    history.page()
    assert (await history.plan_revert()).restoration.writes


@pytest.mark.parametrize(
    ("key", "value", "is_stamp"),
    [
        ("GIT_SHA", "{}", True),
        ("deployedAt", "10:0{}", True),
        ("app.yaml", "pool: 5\nbuild: {}\n", True),
        ("app.yaml", "database:\n  version: {}\n", False),
        ("API_VERSION", "{}", False),
        ("BUILD_TIMEOUT", "{}", False),
    ],
)
def test_what_counts_as_a_stamp(key, value, is_stamp):
    config_maps = [ConfigMap({"data": {key: value.format(number)}}) for number in (1, 2)]
    contents = {config_map.digest: config_map for config_map in config_maps}
    first, second = (Version(("app:1",), "spec", {"settings": digest}) for digest in contents)
    assert settings.are_equal(first, second, contents) is is_stamp


@pytest.mark.parametrize("stamp", ["commit", "an-unusual-name"])
async def test_a_pod_with_the_content_of_an_overtaken_release_is_replaced(stamp):
    history = ProtectedHistory(Controller.ARGO, GOOD, "labelled", stamp=stamp)
    history.commit((2, 2))
    history.evict()
    history.commit(GOOD)
    history.fail()
    await history.revert()
    history.settle()
    assert history.served == {GOOD}
