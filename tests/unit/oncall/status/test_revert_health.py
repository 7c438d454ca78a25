"""No text advises a revert that cannot help."""

import datetime

import pytest

from daemon.model.canary import CanaryPhase, Controller
from daemon.model.revision import RevisionPhase
from daemon.model.rollback import UNDONE_REVERT, RollbackPhase, Trigger
from daemon.oncall.accounts import advice
from daemon.oncall.status.policy import revert_health
from tests.support.builders import revision_samples, samples
from tests.support.messages import configurations
from tests.support.messages.scene import Scene
from tests.support.messages.scenes import _failed


def test_a_revert_does_not_hide_the_rollback_of_the_version_that_has_returned():
    returned = samples.record(trigger=Trigger.RETURN, requested_by="pullback")
    records = [samples.record(), samples.record(trigger=Trigger.RETURN, requested_by=UNDONE_REVERT), returned]
    reverted = revision_samples.record(revision="rev2", phase=RevisionPhase.REVERTED)

    assert revert_health.find_current_rollbacks(samples.canary(), records, [reverted], stable=None) == [returned]
    assert revert_health.find_current_rollbacks(samples.canary(), records, [], stable=None) == records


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
