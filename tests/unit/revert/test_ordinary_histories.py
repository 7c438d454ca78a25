"""`revert` after releases that the generated histories lack. It may refuse, but must not choose a wrong version."""

import pytest

from daemon.model.canary import Controller
from daemon.util import errors
from tests.support.simulation.protected_history import LoggedHistory
from tests.support.simulation.release_history import ReleaseHistory, _build_spec

DAY = 86_400
NUMBER = "deployment.kubernetes.io/revision"
pytestmark = pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO])


def commit(history, image, *, setting=0, checksum="a"):
    """As Helm charts do, the pod template has the checksum of its ConfigMap."""
    history._target.change(spec=_build_spec((image, setting)), annotations={"checksum/config": checksum})
    history._observe("commit")


def promote(history, image, **changes):
    commit(history, image, **changes)
    history.settle()


def fail(history, image, **changes):
    commit(history, image, **changes)
    history.notice()
    history.fail()


def limit_history(history, limit):
    """As `revisionHistoryLimit` does."""
    for workload in (history._target, history._stable):

        async def list_newest(*_, list_all=workload.list):
            replica_sets, _ = await list_all()
            return sorted(replica_sets, key=lambda found: int(found["metadata"]["annotations"][NUMBER]))[
                -limit - 1 :
            ], ""

        workload.list = list_newest


async def revert(history):
    """Returns the image, the setting and the checksum that serve afterwards."""
    await history.revert()
    history.settle()
    template = history._stable.template
    (container,) = template["spec"]["containers"]
    return container["image"], int(container["env"][0]["value"]), template["metadata"]["annotations"]["checksum/config"]


@pytest.fixture(params=[ReleaseHistory, LoggedHistory])
def history(controller, request):
    history = request.param(controller, (0, 0))
    promote(history, 1)
    promote(history, 2)
    return history


async def test_control_two_promotions_in_a_row(history):
    promote(history, 3)
    assert await revert(history) == ("app:2", 0, "a")


async def test_the_undo_of_a_config_map_is_not_rolled_back(history):
    """`status` prints `pullback revert` here."""
    promote(history, 2, checksum="bad")
    commit(history, 2)
    history.notice()
    assert await revert(history) == ("app:2", 0, "a")


async def test_a_new_config_map_that_has_not_begun_does_not_downgrade_stable(history):
    commit(history, 2, checksum="bad")
    assert (await revert(history))[0] == "app:2"


async def test_the_refusal_after_a_release_of_a_config_map_names_it(history):
    promote(history, 2, checksum="bad")
    with pytest.raises(errors.PullbackError, match="ConfigMap") as refusal:
        await history.plan_revert()
    assert "(app:1), which was stable before" not in str(refusal.value)


async def test_a_version_that_was_reverted_and_then_shipped_is_good(history):
    """Its ConfigMap was the cause. It then serves for a week."""
    await revert(history)
    promote(history, 2, checksum="corrected")
    history._seconds += 7 * DAY
    promote(history, 3, checksum="corrected")
    assert await revert(history) == ("app:2", 0, "corrected")


async def test_a_restart_does_not_put_the_version_of_a_month_under_suspicion(history):
    """For a new Secret, or a mutable tag."""
    history._seconds += 30 * DAY
    history.restart()
    history.settle()
    assert (await revert(history))[0] == "app:2"


async def test_a_failed_canary_never_replaces_a_version_that_the_history_has_dropped(history):
    limit_history(history, 2)
    fail(history, 2, setting=9)
    fail(history, 3, setting=9)
    promote(history, 4)
    assert (await revert(history))[1] == 0


async def test_the_choices_say_which_versions_have_failed(history):
    limit_history(history, 2)
    fail(history, 3)
    fail(history, 4)
    promote(history, 5)
    with pytest.raises(errors.PullbackError) as refusal:
        await history.plan_revert()
    assert "app:4" not in str(refusal.value) or "failed" in str(refusal.value)


async def test_control_an_undo_whose_chart_has_a_random_annotation(history):
    """This fails if annotations simply become a part of the version."""
    promote(history, 3, checksum="b")
    commit(history, 2, checksum="c")
    history.notice()
    assert (await history.plan_revert()).choice.is_deployed


async def test_an_undo_is_not_rolled_back_after_the_history_has_dropped_its_version(history):
    limit_history(history, 1)
    promote(history, 3, checksum="b")
    history.restart()
    history.settle()
    commit(history, 2, checksum="c")
    history.notice()
    assert (await revert(history))[0] == "app:2"
