"""A person's Rollback without a revision is for an earlier version only if everything shows that."""

import pytest

from daemon.cluster.policy.requested_revisions import add_by_creation
from daemon.model.revision import CanaryRevision, Milestones
from daemon.model.rollback import Timeline
from tests.support.builders import samples


@pytest.mark.parametrize(
    ("deployed", "started", "bake_end", "revision"),
    [
        (110, 120, None, "rev1"),
        (110, 120, 200, "rev1"),
        (110, 120, 90, ""),
        (100, 120, None, ""),
        (110, 90, None, ""),
    ],
    ids=["fix", "fix in the bake", "wrong clock", "late watch", "scaled since"],
)
def test_the_revision_of_a_record_from_second_100(deployed, started, bake_end, revision):
    record = samples.record(revision="", created_at=samples.after(100), timeline=Timeline())
    milestones = Milestones(bake_ends_at=bake_end and samples.after(bake_end))
    identity = "shop", "of-rev1", "uid", "1", samples.after(0), record.canary, "template"
    earlier = CanaryRevision(*identity, revision="rev1", attempt=1, milestones=milestones)
    canary = samples.canary(analysis_started_at=samples.after(started))
    workload = samples.workload(template_changed_at=samples.after(deployed))

    assert add_by_creation(record, canary, workload, [earlier]).revision == revision
