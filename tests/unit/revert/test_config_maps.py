"""Which ConfigMaps a revert restores, and what it says about the others. A version is an image and a setting."""

import pytest

from daemon.model.canary import Controller
from daemon.util import errors
from tests.support.simulation.configured_history import DAY, ConfiguredHistory
from tests.support.simulation.protected_history import ProtectedHistory

GOOD, BAD_SETTING, BAD_PAIR = (1, 1), (1, 2), (2, 2)
FLAGGER, ARGO = Controller.FLAGGER, Controller.ARGO
both_controllers = pytest.mark.parametrize("controller", [FLAGGER, ARGO])


def promote(controller, *versions, style="checksum", kind=ProtectedHistory):
    history = kind(controller, GOOD, style)
    for version in versions:
        history.commit(version)
        history.settle()
    return history


def stop_setting():
    history = promote(ARGO)
    history.commit(BAD_SETTING)
    history.fail()
    return history


async def revert(history, number=None):
    await history.revert(number)
    history.settle()
    return history.served


def read_data(history):
    return history.config_maps["settings"]["data"]


OBSTACLES = {
    "changed again since the release": lambda history: history.edit("settings", "kubectl-edit", mode="7"),
    "is also used by": lambda history: history.obstacles.update(settings="it is also used by Deployment worker"),
    "copy is missing": lambda history: history.copies.clear(),
    "could not be read": lambda history: history.unreadable.add("settings"),
    "immutable": lambda history: history.config_maps["settings"].update(immutable=True),
}


@pytest.mark.parametrize("why", OBSTACLES)
async def test_with_an_obstacle_only_the_template_returns(why):
    history = promote(ARGO, BAD_PAIR)
    OBSTACLES[why](history)
    choice = (await history.plan_revert()).choice
    (left,) = choice.restoration.suspects
    assert (choice.name, choice.restoration.writes, left.name) == ("app:1", (), "ConfigMap settings")
    assert why in left.why


@pytest.mark.parametrize("why", OBSTACLES)
async def test_with_an_obstacle_a_release_of_only_a_setting_is_refused(why):
    history = promote(ARGO, BAD_SETTING)
    OBSTACLES[why](history)
    with pytest.raises(errors.PullbackError, match=f"ConfigMap settings, because .*{why}"):
        await history.plan_revert()


@pytest.mark.parametrize("release", [(2, 1), BAD_PAIR])
@pytest.mark.parametrize("is_observed", [True, False])
async def test_a_flag_from_before_the_release_stays(release, is_observed):
    history = promote(ARGO)
    history.edit("settings", "flag-service", checkout="on")
    history.wait(600 if is_observed else 0)
    history.commit(release)
    history.settle()
    assert await revert(history) == {GOOD}
    assert read_data(history) == {"mode": "1", "checkout": "on"}


async def test_a_flag_stays_also_if_the_deployment_tool_has_written_it():
    """The API server then has only one time for both keys, so the leader must have seen the flag."""
    history = promote(ARGO)
    history.edit("settings", "helm", mode="1", checkout="on")
    history.wait(600)
    history.edit("settings", "helm", mode="2", checkout="on")
    history.commit(BAD_PAIR)
    history.settle()
    await revert(history)
    assert read_data(history) == {"mode": "1", "checkout": "on"}


@pytest.mark.parametrize("seconds", [0, 600])
async def test_a_certificate_from_after_the_release_stays_and_is_named(seconds):
    history = promote(ARGO, (2, 1))
    history.edit("settings", "trust-manager", certificate="renewed")
    history.wait(seconds)
    restoration = (await history.plan_revert()).restoration
    assert restoration.describe() == ["leaves ConfigMap settings, because it has changed between releases"]
    assert not restoration.suspects


async def test_a_setting_that_people_have_mended_by_hand_does_not_return():
    history = promote(ARGO, BAD_PAIR, style="plain")
    history.edit("settings", "kubectl-edit", mode="1")
    history.wait(7 * DAY)
    history.commit((3, 1))
    history.settle()
    assert await revert(history) == {(2, 1)}


async def test_a_rollout_does_not_return_to_a_pruned_config_map_without_a_copy():
    history = promote(ARGO, BAD_PAIR, style="hashed")
    history.copies.clear()
    with pytest.raises(errors.PullbackError, match=r"cannot start .* ConfigMap settings-1"):
        await history.plan_revert()


@both_controllers
@pytest.mark.parametrize("commits", [False, True])
async def test_a_person_completes_a_revert_that_had_to_leave_the_config_map(controller, commits):
    """As after `on_alert: revert`. The commit changes no pod template then."""
    history = promote(controller, BAD_PAIR)
    history.obstacles["settings"] = "only a person may"
    assert await revert(history) == {BAD_SETTING}
    assert [left.why for left in (await history.plan_revert()).restoration.suspects] == ["only a person may"]
    history.obstacles.clear()
    if commits:
        history.commit(GOOD)
    assert (await history.plan_revert()).choice.restarts
    assert await revert(history) == {GOOD}
    assert (await history.plan_revert()).choice is None
    assert history.recorded.leftover is None


async def test_stable_is_not_restarted_into_a_setting_that_must_stay():
    history = stop_setting()
    history.obstacles["settings"] = "it is shared"
    assert await revert(history) == {GOOD}


async def test_only_the_pods_from_the_time_of_the_bad_content_are_named():
    history = promote(ARGO)
    history.evict()
    history.commit(BAD_SETTING)
    history.fail()
    history.evict()
    history.commit(GOOD)
    history.evict()
    assert history.recorded.leftover.pods == ("pod-2",)
    history.unreadable.add("settings")
    history.wait(60)
    assert history.recorded.leftover.pods == ("pod-2",)


async def test_content_that_a_team_keeps_for_a_day_after_its_undo_is_wanted():
    history = promote(ARGO, BAD_PAIR, BAD_SETTING, style="plain")
    assert history.recorded.leftover is not None
    history.wait(2 * DAY)
    assert (await history.plan_revert()).is_undone


@both_controllers
@pytest.mark.parametrize("style", ["labelled", "plain", "hashed"])
@pytest.mark.parametrize("is_noticed", [True, False])
async def test_the_commit_of_the_good_setting_skips_its_steps(controller, style, is_noticed):
    history = promote(controller, BAD_SETTING, style=style)
    history.commit(GOOD)
    if is_noticed:
        history.notice()
    choice = (await history.plan_revert()).choice
    has_no_name_yet = (controller, style, is_noticed) == (FLAGGER, "plain", False)
    assert (choice.is_deployed, choice.restarts) == (not has_no_name_yet, has_no_name_yet)


@both_controllers
async def test_an_undo_over_two_settings_is_neither_stopped_nor_reverted(controller):
    history = promote(controller, BAD_SETTING, (1, 3), style="labelled")
    history.commit(GOOD)
    history.notice()
    assert await revert(history) == {GOOD}
    assert await revert(history) == {GOOD}


@both_controllers
async def test_without_copies_a_new_checksum_can_be_the_undo_of_the_last_one(controller):
    history = promote(controller, BAD_SETTING, style="labelled", kind=ConfiguredHistory)
    history.commit(GOOD)
    history.notice()
    assert await revert(history) == {GOOD}


@both_controllers
async def test_a_chosen_number_brings_its_setting(controller):
    assert await revert(promote(controller, BAD_PAIR, (3, 3)), 1) == {GOOD}


@both_controllers
@pytest.mark.parametrize(("failed", "fix"), [((2, 1), (3, 1)), (BAD_SETTING, (1, 3))])
async def test_a_version_that_still_failed_when_its_fix_began_is_passed(controller, failed, fix):
    history = promote(controller, failed, style="plain")
    history.page()
    history.commit(fix)
    history.settle()
    assert "has failed too" in (await history.plan_revert()).choice.doubt
    assert await revert(history) == {GOOD}


@both_controllers
@pytest.mark.parametrize(("undone", "kind"), [((2, 1), ConfiguredHistory), (BAD_SETTING, ProtectedHistory)])
async def test_a_version_that_people_have_undone_is_no_way_past_a_failed_one(controller, undone, kind):
    history = promote(controller, undone, GOOD, kind=kind)
    history.page()
    history.commit((3, 1))
    history.settle()
    assert await revert(history) == {GOOD}


@both_controllers
async def test_a_failed_setting_does_not_return_if_no_earlier_one_is_known(controller):
    history = promote(controller)
    history.page()
    history.commit((1, 3))
    history.settle()
    assert await revert(history) == {(1, 3)}


async def test_flagger_releases_a_bad_setting_after_an_earlier_revert():
    history = promote(FLAGGER, BAD_SETTING, style="plain")
    await revert(history)
    history.commit((1, 3))
    history.settle()
    assert await revert(history) == {GOOD}


def test_the_history_keeps_few_versions_and_names_those_with_one_image_apart():
    history = promote(ARGO, *((1, setting) for setting in range(2, 12)))
    assert (len(history.copies), len({recorded.suffix for recorded in history.recorded.stable})) == (4, 4)
    assert str(*history.recorded.serving.changes) == "ConfigMap settings (key mode)"


@both_controllers
@pytest.mark.parametrize(("days", "is_rolled_back"), [(0, False), (7, True)])
async def test_a_late_paste_does_not_stop_the_commit_that_follows_a_revert(controller, days, is_rolled_back):
    history = promote(controller, BAD_SETTING, style="labelled")
    await revert(history)
    history.wait(days * DAY)
    history.commit(GOOD)
    history.notice()
    assert (await history.plan_revert() is None) is is_rolled_back


@pytest.mark.parametrize("is_promoted", [False, True], ids=["during the analysis", "as a release of its own"])
async def test_a_certificate_that_flagger_has_released_stays_with_the_earlier_image(is_promoted):
    history = promote(FLAGGER)
    history.commit((2, 1))
    history.notice()
    if is_promoted:
        history.settle()
        history.page()
    history.edit("settings", "trust-manager", certificate="renewed")
    history.settle()
    assert await revert(history) == {GOOD}
    assert read_data(history)["certificate"] == "renewed"


async def test_stable_gets_the_config_map_back_that_a_stopped_release_has_pruned():
    history = promote(ARGO, style="hashed")
    history.commit(BAD_PAIR)
    history.fail()
    assert str(*history.recorded.left_changes) == "ConfigMap settings-1 (deleted)"
    assert await revert(history) == {GOOD}
    assert (history.config_maps["settings-1"]["data"], history.recorded.leftover) == ({"mode": "1"}, None)


@pytest.mark.parametrize("seconds", [10, 7 * DAY])
@pytest.mark.parametrize("is_promoted", [False, True])
async def test_a_setting_that_people_have_switched_back_stays_after_the_next_image(seconds, is_promoted):
    history = promote(ARGO, (2, 2), (3, 3))
    history.edit("settings", "kubectl-edit", mode="2")
    history.wait(seconds)
    history.commit((4, 2))
    if not is_promoted:
        history.fail()
    history.settle()
    await revert(history)
    assert (read_data(history), history.recorded.leftover) == ({"mode": "2"}, None)


async def test_a_removed_key_returns_with_the_image_that_needs_it():
    """A patch that only removes a key leaves the time of its manager as it was."""
    history = promote(ARGO)
    history.edit("settings", "helm", url="db")
    history.wait(7 * DAY)
    history.config_maps["settings"] = history.config_maps["settings"] | {"data": {"mode": "1"}}
    history.commit((2, 1))
    history.settle()
    await revert(history)
    assert read_data(history) == {"mode": "1", "url": "db"}
