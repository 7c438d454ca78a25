"""The guard against a rolled-back version compares versions, not only their names (invariant 24)."""

import dataclasses
import datetime
from unittest import mock

import pytest

from daemon.cluster.policy import overrules
from daemon.model.canary import Canary
from daemon.model.configuration import NO_HISTORY, ConfigHistory, RecordedVersion
from daemon.model.rollback import RollbackPhase, Timeline, Trigger
from daemon.model.version import UNKNOWN, ConfigSources, Version
from daemon.rollback.policy import returned_revision, succession
from daemon.rollback.return_guard import ReturnGuard
from tests.support.builders import revision_samples, samples

BAD_IMAGES = ("podinfo:v2",)
WORKLOAD = samples.workload(images=BAD_IMAGES, content_hash="spec/checksum")
ROLLED_BACK = samples.record(
    RollbackPhase.COMPLETED, timeline=Timeline(started_at=samples.after(-600), zeroed_at=samples.after(-600))
)
FAILED_FIX = revision_samples.record(revision="fix", images=("podinfo:v3",), started_at=samples.after(-300))


def history(digest, read_at=0):
    version = Version(BAD_IMAGES, "spec", {"settings": digest}, secrets="")
    return ConfigHistory(candidate=RecordedVersion("rev2", "t2", "spec/checksum", version, samples.after(read_at)))


@pytest.mark.parametrize(
    ("known", "ready_pods", "has_returned"),
    [
        pytest.param(history("bad"), 0, True, id="the same content"),
        pytest.param(history("corrected"), 2, False, id="a corrected ConfigMap"),
        pytest.param(history(UNKNOWN), 0, True, id="a failed read"),
        pytest.param(history("bad", read_at=-900), 0, False, id="not read again yet"),
        pytest.param(history("bad", read_at=-900), 1, True, id="users can get it before the read"),
        pytest.param(NO_HISTORY, 0, True, id="no longer protected"),
    ],
)
@pytest.mark.parametrize("is_rollout", [False, True])
def test_the_content_decides_for_the_same_pod_template(known, ready_pods, has_returned, is_rollout):
    judged = overrules.identify(samples.canary(configuration=history("bad")), WORKLOAD)
    canary = samples.canary(configuration=known, ready_pod_count=ready_pods if is_rollout else None)
    workload = WORKLOAD if is_rollout else dataclasses.replace(WORKLOAD, ready_replicas=3 + ready_pods, earlier_pods=3)
    last = dataclasses.replace(ROLLED_BACK, judged=judged)
    assert returned_revision.has_returned(canary, workload, last, [FAILED_FIX], earlier=()) is has_returned


def roll_back(digest, **changes):
    judged = overrules.identify(samples.canary(configuration=history(digest)), WORKLOAD)
    return dataclasses.replace(ROLLED_BACK, judged=judged, **changes)


def test_other_content_does_not_skip_the_steps_in_a_rollback_window(monkeypatch):
    monkeypatch.setattr(Canary, "is_in_rollback_window", True)
    canary = samples.canary(configuration=history("another certificate"))
    assert returned_revision.has_returned(canary, WORKLOAD, roll_back("bad"), [], earlier=())


@pytest.mark.parametrize(
    ("digest", "released_by", "is_rolled_back"), [("bad", "", True), ("bad", "ann", False), ("corrected", "", False)]
)
def test_the_content_of_each_earlier_rollback_counts(digest, released_by, is_rolled_back):
    first = roll_back("bad", released_by=released_by)
    timeline = Timeline(started_at=samples.after(-400), zeroed_at=samples.after(-400))
    second = roll_back("also bad", name="second", uid="second", timeline=timeline)
    store = mock.MagicMock(
        canary=lambda _: samples.canary(configuration=history(digest)),
        workload=lambda _: WORKLOAD,
        records=lambda _: [first, second],
        revisions=lambda _: [FAILED_FIX],
    )
    observer, states, clock = mock.Mock(), mock.Mock(get=lambda _: None), mock.Mock(now=lambda: samples.after(1))
    guard = ReturnGuard(store=store, states=states, request_pass=mock.Mock(), observer=observer, clock=clock)
    guard.enqueue(samples.REF)
    assert observer.rollback_decided.called is is_rolled_back


def test_a_record_without_a_version_stands_for_its_whole_revision():
    canary = samples.canary(configuration=history("corrected"))
    assert returned_revision.has_returned(canary, WORKLOAD, ROLLED_BACK, [FAILED_FIX], earlier=())


def find_renamed(later_rollbacks=(), **changes):
    """v2 is rolled back under the name "old". Its fix fails, and v2 is the canary again."""
    judged = overrules.identify(samples.canary(), WORKLOAD)
    usual = {
        "canary": samples.canary(),
        "workload": WORKLOAD,
        "stable": samples.workload(images=("podinfo:v1",)),
        "rollback": dataclasses.replace(ROLLED_BACK, revision="old", judged=judged),
        "first": revision_samples.record(revision="old", images=BAD_IMAGES, started_at=samples.after(-900)),
        "fix": FAILED_FIX,
        "current": revision_samples.record(images=BAD_IMAGES),
    }
    changed = (dataclasses.replace(part, **changes.get(name, {})) for name, part in usual.items())
    canary, workload, stable, rollback, *revisions = changed
    return returned_revision.find_renamed(canary, workload, stable, [rollback, *later_rollbacks], revisions)


def test_a_new_name_does_not_hide_the_version():
    assert find_renamed().revision == "old"


JUDGED_AS_USUAL = {
    "another variable": {"workload": {"content_hash": "other/checksum"}},
    "another checksum of unknown content": {"workload": {"content_hash": "spec/other"}},
    "a Secret can have the fix": {"workload": {"config_sources": ConfigSources(secrets=("key",))}},
    "Flagger tracks other content": {"canary": {"config_digests": "other/"}},
    "only restarts followed": {"fix": {"images": BAD_IMAGES}},
    "the fix was promoted": {"fix": {"promoted_at": samples.after(-100)}},
    "the team went back to stable": {"canary": {"promoted_revision": "fix"}},
    "it is an undo": {"canary": {"is_way_back": True}},
    "a tag that moves": {"stable": {"images": BAD_IMAGES}},
    "a person has released it": {"rollback": {"released_by": "ann"}},
    "the controller judges it again": {"rollback": {"trigger": Trigger.CONTROLLER}},
    "a dry run": {"rollback": {"dry_run": True}},
    "a record without a version": {"rollback": {"judged": None}},
    "the controller has not noticed it": {"current": {"images": ("podinfo:v3",)}},
    "it was unnoticed at the rollback": {"first": {"images": ("podinfo:v0",)}},
    "it has its own rollback": {"later_rollbacks": [samples.record(RollbackPhase.COMPLETED)]},
}


@pytest.mark.parametrize("case", JUDGED_AS_USUAL)
def test_in_doubt_a_new_name_is_a_new_release(case):
    assert find_renamed(**JUDGED_AS_USUAL[case]) is None


@pytest.mark.parametrize(("began_after", "is_replaced"), [(-10, False), (10, True)])
def test_a_record_without_a_status_ends_with_the_next_analysis_of_its_template(began_after, is_replaced):
    """It has no checksum yet, so only the time tells a fix of a ConfigMap from the version that was rolled back."""
    record = samples.record(checksum="")
    began_at = record.started_at + datetime.timedelta(seconds=began_after)
    canary = samples.canary(analysis_started_at=began_at, config_hash="fixed")
    assert succession.is_replaced(record, canary, samples.workload(), samples.workload(), 5.0) is is_replaced
