"""To which releases an overrule of the detection applies."""

import dataclasses

import pytest

from daemon.cluster.policy import overrules
from daemon.model.canary import CanaryPhase
from daemon.model.overrule import JudgedVersion, read_judged_version
from daemon.model.revision import Milestones, RevisionPhase
from daemon.model.rollback import ConditionType, Trigger
from daemon.model.version import Version
from tests.support.builders import revision_samples, samples
from tests.support.builders.conditions import with_condition
from tests.support.messages.scene import Scene

WORKLOAD = samples.workload(content_hash="spec/annotations")
RELEASED = samples.record(
    trigger=Trigger.DETECTION,
    revision="before-restart",
    released_by="ann",
    judged=overrules.identify(samples.canary(), WORKLOAD),
)
BAKE_END = samples.after(9000)
PROMOTED = revision_samples.record(
    phase=RevisionPhase.PROMOTED, promoted_at=samples.after(5000), milestones=Milestones(bake_ends_at=BAKE_END)
)


def find(canary=None, workload=None, rollback=None, revisions=()):
    record = dataclasses.replace(RELEASED, **rollback or {})
    changed = dataclasses.replace(WORKLOAD, **workload or {})
    return overrules.mark(samples.canary(**canary or {}), changed, [record], revisions).overrule


def test_it_outlasts_a_restart_and_ends_with_the_bake():
    assert find().by == "ann"
    assert find({"phase": CanaryPhase.SUCCEEDED}, revisions=[PROMOTED]).ends_at == BAKE_END


@pytest.mark.parametrize(
    "change",
    [
        {"workload": {"images": ("podinfo:v3",)}},
        {"workload": {"content_hash": "other-variable/annotations"}},
        {"workload": {"content_hash": "spec/other-checksum"}},
        {"canary": {"config_digests": "other/"}},
        {"canary": {"revision": "after-the-promotion"}, "revisions": [PROMOTED]},
        {"rollback": {"released_by": ""}},
        {"rollback": {"trigger": Trigger.ALERT}},
        {"rollback": {"dry_run": True}},
    ],
)
def test_all_else_is_judged_as_usual(change):
    assert find(**change) is None


@pytest.mark.parametrize(("digest", "is_same"), [("d1", True), ("d2", False)])
def test_known_configuration_counts_instead_of_the_checksum_of_a_chart(digest, is_same):
    judged = JudgedVersion(Version(("app:2",), "spec", {"app": "d1"}, ""), "spec/one")
    deployed = JudgedVersion(Version(("app:2",), "spec", {"app": digest}, ""), "spec/two")
    assert read_judged_version(judged.dump()).is_same(deployed) is is_same


@pytest.mark.parametrize("stored", ["", "[]", "{", '{"version": 1}', "[" * 5000, "\ud800"], ids=range(6))
def test_an_unreadable_version_is_unknown(stored):
    assert read_judged_version(stored) is None


@pytest.mark.parametrize(("end", "is_pending"), [("FailureAccepted", True), ("Released", False)])
def test_the_retry_gets_the_opt_in_rules_that_a_late_release_has_not_restored(end, is_pending):
    record = with_condition(dataclasses.replace(RELEASED, originals=("rule",)), ConditionType.COMPLETED, 960, end)
    assert record.needs_route_restore is is_pending


def test_the_store_follows_a_late_workload_and_a_deleted_record():
    store = Scene(rollback=RELEASED).store
    assert store.canary(samples.REF).overrule is None
    store.put_workload(WORKLOAD)
    assert store.canary(samples.REF).overrule.by == "ann"
    store.drop_record(RELEASED.namespace, RELEASED.name)
    assert store.canary(samples.REF).overrule is None
