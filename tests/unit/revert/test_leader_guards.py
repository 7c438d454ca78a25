"""When the leader must not begin a revert, continue one, or report one as undone."""

import contextlib
import dataclasses
from unittest import mock

import pytest

from daemon.detection.task import DetectionTask
from daemon.model.canary import CanaryPhase, Controller, Revert, SkippedAnalysis
from daemon.model.gate import OnAlert, PromotionPolicy
from daemon.model.revision import Milestones, PodTemplate, RevertState
from daemon.model.rollback import RollbackPhase
from daemon.model.steps import Wait
from daemon.revert.policy import ChosenVersion, decision
from daemon.revert.task import Reverter, RevertTask
from daemon.revert.undone import UndoneRevertTask
from daemon.traffic.controllers.revert_steps import Finished
from daemon.util import errors
from tests.support.builders import revision_samples, samples
from tests.support.builders.task_context import task_context

NOW = samples.after(5000)
CLOCK = mock.Mock(now=lambda: NOW)
REVERT = Revert("t2", "t3", "bad", "ann", samples.after(4900))
OLD_REVERT = dataclasses.replace(REVERT, at=samples.after(0))
CHOICE = ChosenVersion(
    PodTemplate("podinfo-1", 1, "t1", ("podinfo:v1",), {}),
    "it was stable",
    replaced_revision=None,
    replaced_template_hash=None,
)


def build_store(canary=None, workload=None, page=None, revision=None):
    """v2 is promoted, and has paged. The arguments change these objects."""
    return mock.Mock(
        canary=lambda _: samples.canary(**{"phase": CanaryPhase.SUCCEEDED} | (canary or {})),
        workload=lambda _: samples.workload(template_hash="t2", **workload or {}),
        records=lambda _: [samples.record(reason="alert-after-promotion", **page or {})],
        revisions=lambda _: [revision_samples.record(**{"promoted_at": samples.after(30)} | (revision or {}))],
        put_answer=mock.AsyncMock(),
    )


def build_client(state):
    client = mock.NonCallableMock(spec=[])
    client.read, client.read_history = mock.AsyncMock(return_value=state), mock.AsyncMock(return_value=((), ()))
    client.read_config_maps = client.read_copies = mock.AsyncMock(return_value={})
    client.write_template, client.skip_analysis, client.restore_stable = (mock.AsyncMock() for _ in range(3))
    return client


def build_task(on_alert=OnAlert.REVERT, bake_ends_at=NOW, client=None, *, dry_run=False, **changes):
    policy = PromotionPolicy(on_alert=on_alert)
    snapshots = mock.Mock(promotion_policy=lambda _: policy, bake_ends_at=lambda _: bake_ends_at)
    return RevertTask(
        task_context(store=build_store(**changes), snapshots=snapshots, clock=CLOCK, dry_run=dry_run),
        reverts=client,
        hold=contextlib.nullcontext,
        report=mock.AsyncMock(),
    )


NO_AUTOMATIC_REVERT = {
    "a dry run": {"dry_run": True},
    "the setting only pages": {"on_alert": OnAlert.PAGE},
    "the bake has ended": {"bake_ends_at": None},
    "the next release runs": {"canary": {"phase": CanaryPhase.PROGRESSING}},
    "the canary is being deleted": {"canary": {"deleting": True}},
    "a revert has deployed it": {"workload": {"revert": OLD_REVERT}},
    "a deployment would undo it again": {"workload": {"undone_revert": REVERT}},
    "people have gone back to it": {"revision": {"milestones": Milestones(is_undo=True)}},
    "the page is a drill": {"page": {"is_drill": True}},
    "the page is about another version": {"page": {"revision": "rev1"}},
}


@pytest.mark.parametrize("case", ["control", *NO_AUTOMATIC_REVERT])
def test_what_prevents_an_automatic_revert(case):
    assert build_task(**NO_AUTOMATIC_REVERT.get(case, {})).concerns(samples.REF) is (case == "control")


@pytest.mark.parametrize(
    ("canary", "revert", "continues"),
    [
        pytest.param({}, REVERT, True, id="control"),
        pytest.param({}, OLD_REVERT, False, id="it has expired"),
        pytest.param(
            {"phase": CanaryPhase.FAILED, "status_weight": 100}, REVERT, False, id="a failed promotion needs a person"
        ),
        pytest.param({"promoted_revision": "rev2"}, REVERT, False, id="a later release of a ConfigMap"),
    ],
)
def test_which_interrupted_revert_continues(canary, revert, continues):
    running = {"phase": CanaryPhase.PROGRESSING, "promoted_revision": "bad"} | canary
    assert build_task(canary=running, workload={"revert": revert}).concerns(samples.REF) is continues


@pytest.mark.parametrize(("promoted_at", "skips"), [(samples.after(30), 1), (None, 0)])
async def test_an_annotation_skips_the_steps_only_of_a_version_that_was_stable(promoted_at, skips):
    rollout = {"phase": CanaryPhase.PROGRESSING, "promoted_revision": "bad", "controller": Controller.ARGO}
    client = build_client(RevertState(samples.canary(**rollout), samples.workload(revert=REVERT), "", None))
    task = build_task(client=client, canary=rollout, workload={"revert": REVERT}, revision={"promoted_at": promoted_at})
    await task.work(samples.REF, mock.Mock())
    assert client.skip_analysis.await_count == skips


def live_state(revision="rev2"):
    canary = samples.canary(CanaryPhase.SUCCEEDED, revision=revision)
    return RevertState(canary, samples.workload(), pending_rollout="", stable=samples.workload())


@pytest.mark.parametrize(("live_revision", "writes"), [("rev2", 1), ("the fix", 0)])
async def test_an_outdated_cache_does_not_revert_the_next_version(monkeypatch, live_revision, writes):
    monkeypatch.setattr(decision, "decide", lambda _: CHOICE)
    client = build_client(live_state(live_revision))
    await build_task(client=client).work(samples.REF, mock.Mock())
    assert client.write_template.await_count == writes


async def test_a_dry_run_begins_no_revert():
    client = build_client(live_state())
    assert await build_task(client=client, dry_run=True).work(samples.REF, mock.Mock()) is None
    client.read.assert_not_awaited()


@pytest.mark.parametrize("choice", [decision.Refusal("its cause"), dataclasses.replace(CHOICE, doubt="its cause")])
async def test_a_refusal_or_a_doubt_leaves_the_revert_to_a_person(monkeypatch, choice):
    monkeypatch.setattr(decision, "decide", lambda _: choice)
    with pytest.raises(errors.Rejected, match="its cause"):
        await build_task(client=build_client(live_state())).work(samples.REF, mock.Mock())


@pytest.mark.parametrize(
    ("images", "pending", "expected"),
    [(("podinfo:v3",), "", Wait), (("podinfo:v2",), "an old pod runs", Wait), (("podinfo:v2",), "", Finished)],
)
async def test_the_direct_write_is_finished_only_when_the_primary_serves_the_version(images, pending, expected):
    skipped = SkippedAnalysis(template_hash="t2", since=REVERT.at)
    canary = samples.canary(CanaryPhase.SUCCEEDED, revision="bad", promoted_revision="bad", analysis_skipped=skipped)
    target = samples.workload(template_hash="t2", images=("podinfo:v2",), revert=REVERT)
    stable = samples.workload(images=images)
    client = build_client(RevertState(canary, target, "", stable, skips_analysis=True, pending_stable_rollout=pending))
    assert isinstance(
        await Reverter(client, CLOCK, replaces_flagger=True, hold=contextlib.nullcontext).advance(canary), expected
    )
    client.restore_stable.assert_awaited_once()


@pytest.mark.parametrize(
    ("canary", "revert", "pages"),
    [
        pytest.param({}, REVERT, 1, id="control"),
        pytest.param({}, OLD_REVERT, 0, id="it returned long ago"),
        pytest.param({"deleting": True}, REVERT, 0, id="the canary is being deleted"),
        pytest.param({"controller": Controller.ARGO, "revision": "good"}, REVERT, 0, id="the controller is behind"),
    ],
)
async def test_which_undone_revert_pages(canary, revert, pages):
    store = build_store({"revision": "bad", "promoted_revision": "bad"} | canary, {"undone_revert": revert})
    rollbacks, find_owner = mock.Mock(), mock.AsyncMock(return_value=None)
    task = UndoneRevertTask(
        task_context(store=store, rollback_client=rollbacks, clock=CLOCK, dry_run=False), find_owner=find_owner
    )
    await task.work(samples.REF, mock.Mock())
    assert rollbacks.create.call_count == pages


@pytest.mark.parametrize(("revision", "pages"), [("rev2", False), ("an earlier one", True)])
def test_the_bake_does_not_page_again_for_a_version_that_people_are_reverting(revision, pages):
    store = build_store(workload={"revert": dataclasses.replace(REVERT, revision=revision)})
    store.records = lambda _: [samples.record(RollbackPhase.FAILED, reason="canary-is-worse")]
    task = DetectionTask(task_context(store=store, clock=CLOCK), monitor=mock.Mock())
    assert task.concerns(samples.REF) is pages
