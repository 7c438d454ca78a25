"""No text advises a revert that cannot help."""

import datetime

import pytest

from daemon.core.cluster.policy.revisions import can_revert
from daemon.features.notices.policy.accounts import advice
from daemon.features.status.policy import canary_health, revert_health
from daemon.model.canary import CanaryPhase, Controller, Revert
from daemon.model.revision import Milestones, RevisionPhase
from daemon.model.rollback import UNDONE_REVERT, RollbackPhase, Trigger
from tests.support.builders import revision_samples, samples
from tests.support.messages import configurations
from tests.support.messages.scene import Scene
from tests.support.messages.scenes import _failed


def test_after_an_undone_revert_the_next_step_is_the_commit():
    canary, record = samples.canary(CanaryPhase.SUCCEEDED), samples.record(requested_by=UNDONE_REVERT)
    workload = samples.workload(undone_revert=Revert("t1", "t2", "rev2", "ann", samples.after(0)))

    health = revert_health.describe_undone_revert(canary, workload, [record])

    assert (health.affects_users, health.next_step.split()[0], health.command) == (True, "Commit", "")
    assert not can_revert(canary, workload, ())
    assert revert_health.describe_undone_revert(canary, samples.workload(), [record]) is None


def test_a_release_of_only_a_config_map_is_undone_in_the_config_map():
    canary = samples.canary(CanaryPhase.FAILED, status_weight=100, tracked_configs=("configmap/podinfo",))
    health = canary_health.evaluate(canary, None, 100, None)
    same, other = ([revision_samples.record(revision="rev2", stable_template=one)] for one in ("rev2", "rev1"))

    replaced = revert_health.replace_refused_revert(health, canary, same)

    assert (replaced.next_step, replaced.command) == ("Restore the earlier data of configmap/podinfo.", "")
    assert revert_health.replace_refused_revert(health, canary, other) == health
    assert (can_revert(canary, None, same), can_revert(canary, None, other)) == (False, True)


def test_after_an_undo_no_text_advises_to_bring_the_undone_version_back():
    canary = samples.canary(CanaryPhase.FAILED, status_weight=100)
    health = canary_health.evaluate(canary, None, 100, None)
    undo, release = (
        [revision_samples.record(revision="rev2", milestones=Milestones(is_undo=is_undo))] for is_undo in (True, False)
    )

    replaced = revert_health.replace_refused_revert(health, canary, undo)

    assert (replaced.command, "release a fix" in replaced.next_step) == ("", True)
    assert revert_health.replace_refused_revert(health, canary, release).command.startswith("pullback revert")
    assert (can_revert(canary, None, undo), can_revert(canary, None, release)) == (False, True)


def test_a_revert_does_not_hide_the_rollback_of_the_version_that_has_returned():
    returned = samples.record(trigger=Trigger.RETURN, requested_by="pullback")
    records = [samples.record(), samples.record(trigger=Trigger.RETURN, requested_by=UNDONE_REVERT), returned]
    reverted = revision_samples.record(revision="rev2", phase=RevisionPhase.REVERTED)

    assert revert_health.find_current_rollbacks(samples.canary(), records, [reverted]) == [returned]
    assert revert_health.find_current_rollbacks(samples.canary(), records, []) == records


def test_the_page_about_a_fix_names_the_last_version_that_has_not_failed():
    page = samples.record(RollbackPhase.FAILED, revision="rev1", reason="alert-after-promotion")
    earlier = [revision_samples.promoted(number, at=number - 900) for number in range(2)]
    fix = {"started_at": page.started_at + datetime.timedelta(minutes=5)}
    store = Scene("", CanaryPhase.SUCCEEDED, rollback=page, record=fix, other_records=earlier).store

    assert advice.revert(store.canary(samples.REF), store.revisions(samples.REF)).text == "Bring v0 back."


@pytest.mark.parametrize(
    ("phase", "pods", "command"),
    [
        (CanaryPhase.FAILED, ("a",), "kubectl delete pod a -n shop"),
        (CanaryPhase.FAILED, ("a", "b"), "kubectl patch rollouts.argoproj.io podinfo"),
        (CanaryPhase.PROGRESSING, ("a",), "none"),
    ],
    ids=["half of the pods", "all pods", "during another release"],
)
def test_the_restart_of_pods_with_a_bad_setting_never_stops_most_of_stable(phase, pods, command):
    records = configurations.left(pods=pods, replaced_at=samples.after(990))
    health = Scene("", phase, other_records=records, controller=Controller.ARGO).read_status()["canaries"][0]["health"]
    assert "These stable pods have started with that data: a" in health["why"]
    assert (health["command"] or "none").startswith(command)


@pytest.mark.parametrize(
    ("pods", "harm", "command"),
    [("a", "", "kubectl delete"), ("ab", "", "kubectl patch"), ("abcd", "50% fail", "kubectl delete")],
)
def test_the_printed_restart_stops_several_of_eight_pods_only_if_requests_fail(pods, harm, command):
    records = configurations.left(pods=tuple(pods), replaced_at=samples.after(990), harm=harm)
    scene = Scene("", CanaryPhase.FAILED, other_records=records, controller=Controller.ARGO, stable_pods=8)
    assert scene.read_status()["canaries"][0]["health"]["command"].startswith(command)


PAGE = _failed(samples.record(reason="alert-after-promotion"))


@pytest.mark.parametrize(("page", "state"), [(None, "idle"), (PAGE, "action-required")], ids=["calm", "paged"])
def test_a_pod_with_left_content_needs_a_person_only_if_requests_fail(page, state):
    records = configurations.left(pods=("a",), replaced_at=samples.after(990))
    scene = Scene("", CanaryPhase.SUCCEEDED, rollback=page, other_records=records, controller=Controller.ARGO)
    health = scene.read_status()["canaries"][0]["health"]
    assert (health["state"], health["causes"][0]["name"]) == (state, "left-configuration")
    assert health["command"].startswith("kubectl delete pod a")
