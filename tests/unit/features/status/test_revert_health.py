"""No text advises a revert that cannot help."""

from daemon.core.cluster.policy.revisions import can_revert
from daemon.features.status.policy import canary_health, revert_health
from daemon.model.canary import CanaryPhase, Revert
from daemon.model.revision import Milestones, RevisionPhase
from daemon.model.rollback import UNDONE_REVERT, Trigger
from tests.support.builders import revision_samples, samples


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

    assert (replaced.next_step, replaced.command) == ("Restore the earlier content of configmap/podinfo.", "")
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
