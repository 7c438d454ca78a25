"""A name or a number that a person types deploys no other version than the one that they can mean."""

import re
import shlex

import pytest

from daemon.cli.commands import revert
from daemon.cli.parser import build_parser
from daemon.model.canary import Controller
from daemon.rollback.policy.messages import revert_to_command
from daemon.traffic.controllers.revert_steps import Finished
from daemon.util import errors
from tests.support.builders import samples
from tests.support.simulation.configured_history import DAY, STYLES
from tests.support.simulation.protected_history import LoggedHistory, ProtectedHistory
from tests.support.simulation.release_history import ReleaseHistory

each_controller = pytest.mark.parametrize("controller", list(Controller))
both_controllers = pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])


def read_command(command):
    """The arguments of ``plan_revert``, as a shell and the parser give them."""
    _, *words = shlex.split(command)
    options = revert._read_target(build_parser().parse_args(words))
    return {"number": options.to_revision, "target": options.to}


def typed(name):
    return read_command(f"pullback revert podinfo --to {name}")


async def ask(history, name):
    """The question, and the commands that it prints by the name of their version."""
    with pytest.raises(errors.PullbackError, match="nothing is changed") as refusal:
        await history.plan_revert(**typed(name))
    return str(refusal.value), dict(re.findall(r"(?m)requests to (.*?)(?:, which.*)?:\n  (.*)$", str(refusal.value)))


def ship_weekly(history, *versions):
    for version in versions:
        history.ship(version).wait(7 * DAY)
    return history


@each_controller
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize(
    ("later", "is_reverted"),
    [([], False), ([], True), ([(3, 2)], False)],
    ids=["the previous image", "after a colleague's revert", "an older image"],
)
async def test_an_image_that_has_served_with_a_later_setting_asks(controller, style, later, is_reverted):
    """Image 2 is released. A week later, a release moves it to a new database. Weeks after that, an image fails."""
    history = ship_weekly(ProtectedHistory(controller, (1, 1), style), (2, 1), (2, 2), *later)
    history.ship((9, 2)).page()
    if is_reverted:
        await history.revert()
        history.settle()
    question, _ = await ask(history, "app:2")
    assert "app:2 names no version of app, or several" in question


@each_controller
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("last", [5, 6], ids=["the first setting", "both settings"])
async def test_the_oldest_setting_does_not_return_when_the_log_has_dropped(controller, style, last):
    later = ((image, 2) for image in range(2, last + 1))
    history = ship_weekly(ProtectedHistory(controller, (1, 1), style), (2, 1), *later)
    await history.revert(**typed("app:2"))
    history.settle()
    assert history.served in ({(2, 2)}, {(last, 2)})


@each_controller
@pytest.mark.parametrize("style", STYLES)
async def test_the_question_has_a_command_for_each_setting(controller, style):
    served = set()
    for choice in range(2):
        history = ship_weekly(ProtectedHistory(controller, (1, 1), style), (2, 1), (2, 2), (3, 2))
        _, commands = await ask(history, "app:2")
        command = [command for name, command in commands.items() if name.startswith("app:2")][choice]
        for _ in range(2):
            await history.revert(**read_command(command))
            history.settle()
        served |= history.served
    assert served == {(2, 1), (2, 2)}


@each_controller
@pytest.mark.parametrize("stamp", ["", "build"])
@pytest.mark.parametrize("fixes", [[], [(2, 7)], [(3, 6)]], ids=["at once", "after a setting", "after an image"])
async def test_the_last_good_version_needs_no_suffix(controller, stamp, fixes):
    history = ship_weekly(ProtectedHistory(controller, (1, 1), stamp=stamp), (2, 5))
    history.ship((2, 6)).page()
    await history.ship(*fixes).revert(**typed("app:2"))
    history.settle()
    assert history.served == {(2, 5)}, history.log
    # With a stamp, the commit is one more version with that image. The command of the page still does not ask.
    again = await history.ship((2, 5)).plan_revert(**typed("app:2"))
    assert again.choice is None or (stamp and again.choice.keeps_spec)


@each_controller
async def test_an_image_whose_later_setting_was_undone_needs_no_suffix(controller):
    history = ship_weekly(ProtectedHistory(controller, (1, 1)), (2, 1), (2, 2), (2, 1), (3, 1), (4, 1))
    await history.revert(**typed("app:2"))
    history.settle()
    assert history.served == {(2, 1)}


@both_controllers
async def test_the_version_that_people_have_deployed_needs_no_suffix(controller):
    history = ship_weekly(ProtectedHistory(controller, (1, 1)), (2, 1), (2, 2), (3, 2))
    history.commit((2, 1))
    history.notice()
    assert (await history.plan_revert(**typed("app:2"))).is_deployed


@each_controller
@pytest.mark.parametrize("kind", [ReleaseHistory, LoggedHistory])
@pytest.mark.parametrize(("number", "revision"), [(3, (2, 1)), (4, (3, 1))])
async def test_a_number_that_is_a_revision_and_another_build_asks(controller, kind, number, revision):
    """One release has changed only a setting, so the revisions are ahead of the builds. Many builds follow."""
    for choice, version in enumerate([(number, 1), revision]):
        history = kind(controller, (1, 0)).ship((2, 0), *((build, 1) for build in range(2, 12)))
        question, commands = await ask(history, number)
        assert f"its revision {number} is app:{revision[0]}" in question
        await history.revert(**read_command(list(commands.values())[choice]))
        history.settle()
        assert history.serves(version)


@each_controller
@pytest.mark.parametrize("builds", [(1, 2, 3, 4), (101, 102, 103, 104)], ids=["its own build", "no build"])
async def test_any_other_number_is_a_revision(controller, builds):
    first, *later = ((build, 0) for build in builds)
    history = LoggedHistory(controller, first).ship(*later)
    await history.revert(**typed(2))
    history.settle()
    assert history.serves((builds[1], 0))
    assert (await history.plan_revert(**typed(2))).choice is None


@each_controller
async def test_a_number_whose_build_has_had_a_later_setting_asks_unless_it_is_the_last_good_version(controller):
    history = LoggedHistory(controller, (1, 0)).ship((2, 0), (2, 1))
    assert (await history.plan_revert(**typed(2))).choice.template.number == 2
    await ask(history.ship((3, 1)), 2)


async def test_a_number_asks_if_all_versions_have_that_build():
    await ask(LoggedHistory(Controller.ARGO, (1, 0)).ship((1, 1), (1, 2)), 1)


async def test_the_flag_for_a_revision_does_not_ask():
    history = LoggedHistory(Controller.ARGO, (2, 0)).ship((3, 0), (4, 0), (5, 0))
    await history.revert(**read_command("pullback revert podinfo --to-revision 3"))
    history.settle()
    assert history.serves((4, 0))


def deploy_pods(history, *images, **labels):
    containers = [{"name": f"container-{index}", "image": image} for index, image in enumerate(images)]
    history._target.change(spec={"containers": containers}, labels=labels)
    history.settle()


async def test_the_tag_of_a_sidecar_is_no_build():
    history = LoggedHistory(Controller.ARGO, (0, 0))
    del history._target._writes[0]
    for tag in ("a", "b", "c"):
        deploy_pods(history, f"app:{tag}", "redis:2")
    assert (await history.plan_revert(**typed(2))).choice.template.images == ("app:b", "redis:2")


async def test_a_number_in_a_version_label_is_a_build():
    history = LoggedHistory(Controller.ARGO, (0, 0))
    for build in (1, 2, 3):
        deploy_pods(history, f"app@sha256:{build}f", version=str(build))
    question, _ = await ask(history, 2)
    assert "its revision 2 is app@sha256:1f" in question


async def test_a_build_that_is_no_revision_is_the_first_choice():
    history = LoggedHistory(Controller.ARGO, (700, 0)).ship(*((build, 0) for build in range(701, 709)))
    _, commands = await ask(history, 701)
    assert next(iter(commands.values())) == "pullback revert podinfo -n shop --to app:701"


@pytest.mark.parametrize("digits", [20, 4300, 5000])
async def test_a_very_long_number_gets_a_short_answer(digits):
    question, commands = await ask(LoggedHistory(Controller.ARGO, (1, 0)).ship((2, 0)), "7" * digits)
    assert "names no version" in question
    assert (len(question) < 500, list(commands)) == (True, ["app:1"])


@pytest.mark.parametrize("name", ["v1; reboot", "$(id) v1", "it's"])
async def test_each_printed_command_quotes_its_target(name):
    """The API server accepts any text as an image."""
    history = LoggedHistory(Controller.ARGO, (0, 0))
    for tag in (name, "v2"):
        deploy_pods(history, f"app:{tag}")
    _, commands = await ask(history, "v7")
    plan = await history.plan_revert(target=name)
    document = revert._result_document(plan, plan.state, Finished(), 1, has_waited=False) | {"state": "written"}
    (to_finish,) = re.findall(r"to finish: (.*)", revert._format_result(document, name))
    for command in (commands[f"app:{name}"], to_finish, revert_to_command(samples.REF, name)):
        assert read_command(command)["target"] == name
