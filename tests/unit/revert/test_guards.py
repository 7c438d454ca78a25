"""The rarer cases in which a revert must hold back. Each test fails without one guard."""

import dataclasses

import pytest

from daemon.model.canary import CanaryPhase, Controller
from daemon.model.configuration import ConfigHistory, RecordedVersion
from daemon.model.hold import Hold
from daemon.model.version import Version
from daemon.revert import configuration
from daemon.revert.policy import inferred, log
from daemon.revert.policy.facts import ConfigFacts
from daemon.revert.policy.restoration import NOTHING
from daemon.revert.task import read_facts
from daemon.util import errors
from tests.support.builders import samples
from tests.support.simulation.configured_history import DAY, ConfiguredHistory
from tests.support.simulation.protected_history import LoggedHistory, ProtectedHistory
from tests.support.simulation.release_history import ReleaseHistory

V1, V2, V3, SETTING = (1, 1), (2, 1), (3, 1), (1, 2)
FLAGGER, ARGO = Controller.FLAGGER, Controller.ARGO


def promote(history, *versions):
    for version in versions:
        history.commit(version)
        history.settle()
    return history


def begin(history, version):
    history.commit(version)
    history.notice()
    return history


def change_canary(history, **fields):
    history._canary = dataclasses.replace(history._canary, **fields)


async def read_refusal(history, number=None):
    with pytest.raises(errors.PullbackError) as refusal:
        await history.plan_revert(number)
    return str(refusal.value)


# -- which version


async def test_a_version_that_flagger_has_not_noticed_is_not_rolled_back():
    history = ReleaseHistory(FLAGGER, V1)
    history.commit(V2)
    assert "has not begun to release app:2" in await read_refusal(history)


async def test_a_fix_is_not_rolled_back():
    history = promote(ReleaseHistory(ARGO, V1), V2)
    history.page()
    assert "can be its fix" in await read_refusal(begin(history, V3))


def hold(history, **fields):
    change_canary(history, hold=Hold(history._canary.release, history.now(), "it fails", **fields))
    return history


@pytest.mark.parametrize("bad", [V2, SETTING], ids=["an image", "a setting"])
@pytest.mark.parametrize(
    ("kind", "controller"), [(ReleaseHistory, ARGO), *((ProtectedHistory, controller) for controller in Controller)]
)
async def test_a_held_undo_does_not_skip_its_steps(kind, controller, bad):
    history = begin(promote(kind(controller, V1), bad), V1)
    assert "suspects it too" in await read_refusal(hold(history))
    assert (await hold(history, ended_by="ann").plan_revert()).choice.template.images == ("app:1",)


async def test_the_hold_of_a_canary_that_is_no_known_way_back_does_not_keep_stable_bad():
    history = hold(begin(promote(ReleaseHistory(Controller.NONE, V1), V2), V1))
    await history.revert()
    assert history.serves(V1)


async def test_a_number_that_the_history_lacks_is_refused():
    assert "no earlier revision 9" in await read_refusal(ReleaseHistory(ARGO, V1), 9)


async def test_a_second_call_joins_the_active_rollback():
    history = begin(ReleaseHistory(ARGO, V1), V2)
    history._pages = (samples.record(revision=history._canary.revision),)
    assert await history.plan_revert() is None


async def test_the_daemon_trusts_no_replica_set():
    assert "no record shows" in (await promote(ReleaseHistory(FLAGGER, V1), V2).plan_revert()).choice.doubt


async def test_a_failed_promotion_is_reverted():
    history = begin(promote(ReleaseHistory(FLAGGER, V1), V2), V3)
    change_canary(history, phase=CanaryPhase.FAILED, status_weight=100)
    assert (await history.plan_revert()).choice.name == "app:2"


@pytest.mark.parametrize("is_recorded", [True, False])
async def test_the_canary_of_an_undone_version_is_rolled_back(is_recorded):
    history = begin(promote(ReleaseHistory(FLAGGER, V1), V2, V1), V2)
    history._records = history._records if is_recorded else ()
    assert await history.plan_revert() is None


async def test_without_records_nothing_dates_an_undo():
    history = promote(ReleaseHistory(FLAGGER, V1), V2, V1)
    history.relabel()
    history.notice()
    history._records = ()
    assert await history.plan_revert() is None


async def test_a_version_that_was_stable_stays_a_choice_after_its_undo_has_failed():
    history = begin(promote(ReleaseHistory(ARGO, V1), V2), V1)
    history.fail()
    begin(history, V3).fail()
    assert "app:1, which was stable before" in await read_refusal(history)


async def test_a_failed_canary_is_no_choice():
    history = begin(promote(ReleaseHistory(ARGO, V1), V2), V3)
    history.fail()
    history.commit(V2)
    assert "app:3" not in await read_refusal(history)


async def test_without_a_controller_a_canary_that_has_no_deployment_is_only_rolled_back():
    history = begin(ReleaseHistory(Controller.NONE, V1), V2)
    history._target.read = lambda: None
    assert await history.plan_revert() is None


async def test_without_a_controller_a_second_call_continues_the_revert():
    history = begin(promote(ReleaseHistory(Controller.NONE, V1), V2, V3), (4, 1))
    await history.revert(1)
    history._records = ()
    assert (await history.plan_revert()).choice is None


async def test_without_a_controller_a_canary_with_its_own_setting_is_promoted_only_by_its_image():
    history = begin(ReleaseHistory(Controller.NONE, V1), (2, 9))
    history.commit(SETTING, to_stable=True)
    assert await history.plan_revert() is None
    history.commit(V2, to_stable=True)
    assert (await history.plan_revert()).choice.name == "app:1"


@pytest.mark.parametrize("record", ["none", "current", "before schema 10"])
async def test_without_a_controller_a_promotion_counts_also_if_the_canary_was_written_later(record):
    history = promote(ReleaseHistory(Controller.NONE, V1), V2)
    later = dataclasses.replace(history._target.read(), template_changed_at=history.now())
    history._target.read = lambda: later
    older = tuple(dataclasses.replace(stored, stable_content="") for stored in history._records)
    history._records = {"none": (), "current": history._records, "before schema 10": older}[record]
    assert (await history.plan_revert()).choice.name == "app:1"


async def test_without_a_controller_a_promotion_counts_before_it_has_a_replica_set():
    history = begin(ReleaseHistory(Controller.NONE, V1), V2)
    history._stable.template, history._records = history._target.template, ()
    assert (await history.plan_revert()).choice.name == "app:1"


async def test_a_setting_that_flagger_has_not_noticed_does_not_put_stable_under_suspicion():
    history = promote(ProtectedHistory(FLAGGER, V1, "plain"), V2)
    history.commit((2, 2))
    assert "has not begun" in await read_refusal(history)


# -- without copies


async def test_a_setting_without_a_copy_is_named_and_its_undo_is_left_alone():
    history = promote(ConfiguredHistory(FLAGGER, V1, "plain"), V2, (2, 2))
    assert "restore the earlier data of configmap/settings" in await read_refusal(history)
    assert (await promote(history, V2).plan_revert()).is_undone


@pytest.mark.parametrize(("controller", "style"), [(FLAGGER, "plain"), (ARGO, "checksum")])
@pytest.mark.parametrize(("release", "is_partial"), [(V2, False), ((2, 2), True)])
async def test_a_digest_or_a_checksum_shows_whether_the_revert_is_whole(controller, style, release, is_partial):
    plan = await promote(ConfiguredHistory(controller, V1, style), release).plan_revert()
    assert [left.is_suspect for left in plan.restoration.left] == [is_partial]


async def test_the_annotation_of_an_earlier_revert_does_not_promote_the_next_setting():
    history = promote(ConfiguredHistory(FLAGGER, V1, "plain"), V2)
    await history.revert()
    history.settle()
    history._records = ()
    assert await begin(history, SETTING).plan_revert() is None


# -- with copies


async def test_a_leftover_does_not_make_the_command_overwrite_the_next_release():
    history = begin(ProtectedHistory(ARGO, V1), SETTING)
    history.fail()
    assert await begin(history, (2, 2)).plan_revert() is None


async def test_a_second_call_does_not_restart_stable_again():
    history = promote(ProtectedHistory(FLAGGER, V1), (2, 2))
    history.obstacles["settings"] = "only a person may"
    await history.revert()
    history.notice()
    history.commit(V1)
    assert (await history.plan_revert()).choice is None


async def test_a_restart_in_the_incident_does_not_hide_a_setting_of_an_old_image():
    history = ProtectedHistory(ARGO, V1)
    history.wait(30 * DAY)
    promote(history, SETTING).restart()
    history.settle()
    assert (await history.plan_revert()).restoration.writes


async def test_the_guard_knows_the_bad_template_but_not_a_restarted_good_one():
    history = begin(ProtectedHistory(ARGO, V1), SETTING)
    history.fail()
    history.evict()
    history.evict()  # most pods, so that stable needs a restart
    assert (await history.plan_revert()).choice.replaced_content
    history.commit(V1)
    choice = (await history.plan_revert()).choice
    assert (choice.replaced_content, choice.replaced_template_hash) == ("", "")


async def test_an_undo_skips_its_steps_also_while_its_config_map_is_missing():
    history = begin(promote(ProtectedHistory(ARGO, V1), V2), V1)
    history.config_maps.clear()
    history.copies.clear()
    assert (await history.plan_revert()).choice.is_deployed


async def test_a_config_map_that_the_release_has_created_is_not_deleted():
    history = ProtectedHistory(ARGO, V1)
    history.recorded.serving.version.config_maps["settings"] = "absent"
    (left,) = (await promote(history, (2, 2)).plan_revert()).restoration.suspects
    assert "deletes nothing" in left.why


async def test_an_earlier_release_of_the_config_map_does_not_make_a_flag_suspect():
    history = promote(ProtectedHistory(ARGO, V1), SETTING, (2, 2))
    history.edit("settings", "flag-service", checkout="on")
    assert not (await history.plan_revert()).restoration.suspects


async def test_the_good_setting_stays_the_way_back_after_a_sync_has_undone_its_revert():
    history = promote(ProtectedHistory(FLAGGER, V1), V2, (2, 2))
    await history.revert()
    history.sync()
    await history.revert()
    history.settle()
    assert history.served == {V2}


# -- templates that look alike


async def read_plain_facts(history):
    return await read_facts(history, history._canary, (), ())


async def test_an_unknown_revision_names_no_template():
    """The ReplicaSets of a Deployment have no name of a controller either."""
    facts = await read_plain_facts(promote(ReleaseHistory(FLAGGER, V1), V2))
    assert inferred.find_named(facts, "", facts.history[-1]) is None


async def test_a_canary_without_a_primary_has_no_serving_version():
    facts = await read_plain_facts(promote(ReleaseHistory(FLAGGER, V1), V2))
    facts = dataclasses.replace(facts, state=dataclasses.replace(facts.state, stable=None))
    assert not log.read(facts).serving.is_kept


async def test_outdated_records_give_no_configuration_to_the_version_that_serves():
    facts = await read_plain_facts(promote(ReleaseHistory(FLAGGER, V1), V2))
    recorded = RecordedVersion("old", "old", "old", Version(("app:0",), "old"), samples.after(0))
    facts = dataclasses.replace(facts, configuration=ConfigFacts(ConfigHistory((recorded, recorded))))
    assert log.read(facts).last_good.version.images == ("app:1",)


async def test_a_client_of_an_earlier_release_has_no_config_maps_to_verify():
    assert await configuration.verify(ReleaseHistory(ARGO, V1), samples.canary(), NOTHING) == NOTHING


async def test_an_earlier_undo_does_not_hide_a_later_setting_without_a_copy():
    history = promote(ConfiguredHistory(FLAGGER, V1, "plain"), V2, V1, SETTING)
    assert "restore the earlier data of configmap/settings" in await read_refusal(history)


async def test_the_log_takes_no_commit_for_stable_that_flagger_has_not_noticed():
    """The first read of the leader has come between the commit and Flagger's next pass."""
    history = LoggedHistory(FLAGGER, V1)
    history._seconds += DAY
    begin(history, SETTING)
    assert history.recorded.stable == ()
    assert await history.plan_revert(target="app:1") is None


@pytest.mark.parametrize("phase", [CanaryPhase.PROMOTING, CanaryPhase.FINALISING])
@pytest.mark.parametrize("kind", [ReleaseHistory, LoggedHistory])
async def test_a_promotion_that_still_runs_is_reverted(kind, phase):
    history = begin(promote(kind(FLAGGER, V1), V2), V3)
    change_canary(history, phase=phase)
    assert (await history.plan_revert()).choice.name == "app:2"


async def test_without_a_controller_an_undo_counts_also_if_the_history_had_dropped_its_version():
    history = promote(ConfiguredHistory(Controller.NONE, V1, "plain", history_limit=1), V2)
    history.restart()
    history.commit(V1, to_stable=True)
    list_all = history._stable.list

    async def list_renumbered(*_):
        replica_sets, _ = await list_all()
        for replica_set in replica_sets:
            replica_set["metadata"]["annotations"].pop("deployment.kubernetes.io/revision-history")
        return replica_sets, ""

    history._stable.list = list_renumbered
    assert (await history.plan_revert()).is_undone


async def test_a_template_from_before_the_records_is_no_way_past_a_failed_version():
    history = ReleaseHistory(ARGO, V1)
    with history.unobserved():
        begin(history, V3).fail()
        promote(history, V1).restart()
        history.settle()
        promote(history, V2).restart()
        history.settle()
    history.page()
    assert (await promote(history, (4, 1)).plan_revert()).choice.name == "app:2"
