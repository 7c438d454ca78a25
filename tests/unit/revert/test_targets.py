"""`revert --to VERSION`, and the target of a printed command."""

import dataclasses

import pytest

from daemon.cluster.policy.revert_targets import choose_name
from daemon.model.canary import Controller
from daemon.model.configuration import ConfigHistory, RecordedVersion
from daemon.model.version import Version
from daemon.util import errors
from tests.support.builders import samples
from tests.support.simulation.protected_history import LoggedHistory, ProtectedHistory
from tests.support.simulation.release_history import ReleaseHistory

each_controller = pytest.mark.parametrize("controller", list(Controller))
both_controllers = pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])


@each_controller
@pytest.mark.parametrize("kind", [ReleaseHistory, LoggedHistory])
async def test_a_named_version_serves_and_a_second_call_changes_nothing(kind, controller):
    history = kind(controller, (0, 0)).ship((1, 0), (2, 0), (3, 0))
    await history.revert(target="app:1")
    history.settle()
    assert history.serves((1, 0))
    assert (await history.plan_revert(target="app:1")).choice is None


@each_controller
async def test_a_page_names_a_version_that_has_the_images_of_others(controller):
    history = LoggedHistory(controller, (0, 0)).ship((1, 0), (1, 1), (1, 2))
    target = history.read_printed_target()
    await history.ship((2, 2)).revert(target=target)
    history.settle()
    assert history.serves((1, 1))


@each_controller
async def test_naming_stable_stops_a_canary(controller):
    history = LoggedHistory(controller, (0, 0)).ship((1, 0))
    history.commit((2, 0))
    history.notice()
    assert await history.plan_revert(target="app:1") is None


@both_controllers
async def test_a_target_whose_release_was_stopped_is_released_again(controller):
    history = ProtectedHistory(controller, (1, 1)).ship((2, 2))
    history.commit((1, 1))
    history.notice()
    history.fail()
    await history.revert(target="app:1")
    history.settle()
    assert history.served == {(1, 1)}


@pytest.mark.parametrize("name", ["app:7", "app:1"], ids=["unknown", "ambiguous"])
async def test_an_unclear_name_gets_the_choices(name):
    history = ReleaseHistory(Controller.ARGO, (0, 0)).ship((1, 0), (1, 1), (2, 1))
    with pytest.raises(errors.PullbackError, match=r"(?s)names no version .* pullback revert podinfo -n shop --to"):
        await history.plan_revert(target=name)


@pytest.mark.parametrize(
    ("good", "bad", "name"),
    [("proxy:v9 app:v1", "proxy:v9 app:v2", "v1"), ("app:1", "app:2", "app:1"), ("a:v1@x", "a:v1@y", "a:v1@x")],
)
def test_a_printed_name_tells_the_versions_apart(good, bad, name):
    versions = (Version(tuple(images.split()), "") for images in (bad, good))
    log = ConfigHistory(tuple(RecordedVersion("", "", "", version, samples.after(0)) for version in versions))
    assert choose_name(log.previous, log) == name


@both_controllers
@pytest.mark.parametrize("has_page", [True, False])
@pytest.mark.parametrize("kind", [LoggedHistory, ProtectedHistory])
async def test_a_setting_that_did_not_help_hides_no_bad_image(controller, kind, has_page):
    history = kind(controller, (1, 5)).ship((1, 5), (2, 5))
    if has_page:
        history.page()
    history.ship((2, 50), (2, 5))
    with pytest.raises(errors.PullbackError, match=r"pullback revert podinfo -n shop --to app:1"):
        await history.plan_revert()


@both_controllers
async def test_the_undo_of_a_setting_that_has_paged_is_the_end(controller):
    history = ProtectedHistory(controller, (1, 5)).ship((2, 5), (2, 50))
    history.page()
    assert (await history.ship((2, 5)).plan_revert()).is_undone


@each_controller
async def test_a_version_that_pages_after_its_return_is_no_success(controller):
    history = LoggedHistory(controller, (1, 1)).ship((2, 1), (1, 1))
    history.page()
    with pytest.raises(errors.PullbackError, match="has paged too"):
        await history.plan_revert(target="app:1")


@both_controllers
def test_no_page_names_a_version_that_has_failed_or_that_people_have_undone(controller):
    failed = LoggedHistory(controller, (0, 0)).ship((1, 0))
    failed.page()
    undone = LoggedHistory(controller, (0, 0)).ship(*((image, 0) for image in (1, 2, 3, 4, 5, 1)))
    assert (failed.ship((2, 0)).read_printed_target(), undone.read_printed_target()) == ("", "")


async def test_the_record_of_an_undo_does_not_stand_for_the_next_setting_of_stable():
    history = LoggedHistory(Controller.NONE, (0, 0)).ship((0, 0), (0, 1), (0, 0))
    with history.unobserved():
        history.ship((0, 3))
    await history.revert()
    assert history.serves((0, 0))


def test_no_page_names_the_images_that_people_have_left_for_earlier_ones():
    history = ProtectedHistory(Controller.ARGO, (0, 0), "labelled").ship((0, 1), (2, 1), (3, 1), (0, 0))
    assert history.read_printed_target() == ""


@both_controllers
def test_the_message_about_a_promotion_names_the_target_before_the_log_has_followed(controller):
    history = LoggedHistory(controller, (0, 0)).ship((0, 0), (1, 0))
    history.commit((2, 0))
    history.notice()
    outdated = history.recorded
    history.settle()
    history._canary = dataclasses.replace(history._canary, configuration=outdated)
    assert history.read_printed_target() == "app:1"
