"""Without a controller, no status says whether a canary was promoted or withdrawn. The log tells them apart."""

import pytest

from daemon.model.canary import Controller
from tests.support.simulation.configured_history import DAY
from tests.support.simulation.protected_history import ProtectedHistory
from tests.support.simulation.setting_incidents import FIRST

RELEASES = {"image": (1, 0), "setting": (0, 2), "both": (1, 2)}


@pytest.fixture(params=["checksum", "plain"])
def history(request):
    return ProtectedHistory(Controller.NONE, FIRST, request.param, stamp="build")


@pytest.mark.parametrize("release", RELEASES)
async def test_a_restart_does_not_undo_a_promotion(history, release):
    history.ship(RELEASES[release]).restart()
    await history.revert()
    assert history.served == {FIRST}, history.log


@pytest.mark.parametrize("release", RELEASES)
async def test_a_restart_after_weeks_blames_no_version(history, release):
    history.ship(RELEASES[release]).wait(21 * DAY)
    history.restart()
    await history.revert()
    assert history.served == {RELEASES[release]}
    assert "has restarted the pods" in history.log[-1]


async def test_a_revert_replaces_the_pod_with_the_content_of_a_withdrawn_canary(history):
    history.commit(RELEASES["both"])
    history.evict()
    history.set_to_zero()
    assert history.recorded.leftover is None  # it can still be promoted

    history.edit("settings", "helm", mode="0", build="0")
    history.wait(60)
    history.evict()
    await history.revert()
    assert (history.served, history.deleted_pods) == ({FIRST}, ["pod-1"])


def test_a_commit_that_overtakes_a_canary_leaves_its_content_in_a_pod(history):
    history.commit(RELEASES["both"])
    history.evict()
    history.commit(FIRST)
    assert history.recorded.leftover.pods == ("pod-1",)


def test_a_later_stamp_withdraws_no_canary(history):
    history.commit(RELEASES["image"])
    history.evict()
    history.set_to_zero()
    history.edit("settings", "helm", build="99")
    history.wait(60)
    assert (history.recorded.leftover, history.recorded.is_stopped) == (None, False)


async def test_a_reverted_promotion_is_no_withdrawn_canary(history):
    await history.ship(RELEASES["both"]).revert()
    history.wait(60)
    assert (history.recorded.leftover, history.recorded.is_stopped) == (None, False)
