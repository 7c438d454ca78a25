"""When no text may advise a revert."""

from daemon.cluster.policy.revisions import can_revert
from daemon.model.canary import CanaryPhase, Revert
from daemon.model.revision import Milestones
from tests.support.builders import revision_samples, samples

PROMOTED = samples.canary(CanaryPhase.FAILED, status_weight=100, tracked_configs=("configmap/podinfo",))


def test_not_after_a_deployment_has_undone_the_revert():
    undone = samples.workload(undone_revert=Revert("t1", "t2", "rev2", "ann", samples.after(0)))
    assert [can_revert(PROMOTED, workload, ()) for workload in (undone, samples.workload())] == [False, True]


def test_not_for_a_release_of_only_a_config_map_that_has_no_copy():
    records = (revision_samples.record(stable_template=stable) for stable in ("rev2", "rev1"))
    assert [can_revert(PROMOTED, None, [record]) for record in records] == [False, True]


def test_not_after_an_undo():
    records = (revision_samples.record(milestones=Milestones(is_undo=is_undo)) for is_undo in (True, False))
    assert [can_revert(PROMOTED, None, [record]) for record in records] == [False, True]
