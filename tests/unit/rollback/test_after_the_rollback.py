"""What a rollback leaves for the releases after it: other ConfigMaps and Secrets, and the pause of its alert."""

import dataclasses
import itertools

import pytest

from daemon.cluster.policy import way_back
from daemon.model.alert import LabelNames
from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import (
    ANY_REVISION,
    NO_REVISION,
    AlertPause,
    CanaryPhase,
    Controller,
    ReportedTraffic,
    ResolvedAlert,
)
from daemon.model.revision import EntryKind, RevisionPhase, TimelineEntry
from daemon.model.rollback import RollbackPhase, Timeline, Trigger
from daemon.model.snapshot_parts import AlertEvidence, TrafficFacts
from daemon.model.steps import RemoveAlertPause
from daemon.release.history.policy import revision_updates
from daemon.release.history.policy.timeline import PendingEntries
from daemon.rollback.policy import (
    evaluation,
    lasting_pause,
    resolved_alerts,
    returned_revision,
    rollback_plan,
    succession,
)
from daemon.rollback.policy.rollback_progress import build_status_patch
from daemon.traffic.controllers.kinds import controller_of
from tests.support.builders import revision_samples, samples
from tests.support.cluster.observed_cluster import ObservedCluster

FINGERPRINT = samples.alert().fingerprint


def analysing(digests, **changes):
    """``digests`` are those of the ConfigMaps and of the Secrets. The stable version has m1/s1."""
    fields = {"config_hash": digests, "checksum": digests, "config_digests": digests, "stable_config_digests": "m1/s1"}
    return samples.canary(**fields | {"analysis_started_at": samples.after(900)} | changes)


def rolled_back(digests, **changes):
    fields = {"checksum": digests, "config_digests": digests, "timeline": Timeline(zeroed_at=samples.after(62))}
    return samples.record(RollbackPhase.COMPLETED, **fields | changes)


@pytest.mark.parametrize(
    ("canary", "record", "is_rolled_back"),
    [
        (analysing("m1/s2"), rolled_back("m1/s1"), True),
        (analysing("m2/s2", promoted_revision="rev2"), rolled_back("m2/s1"), True),
        (analysing("m2/s2", promoted_revision="rev2", stable_config_digests=""), rolled_back("m2/s1"), True),
        (analysing("m2/s2"), rolled_back("m1/s1"), False),
        (analysing("m1/s3", promoted_revision="rev2"), rolled_back("m1/s2"), False),
        (analysing("m1/s2"), rolled_back("m1/s1", released_by="ann"), False),
        (analysing("m1/s2"), rolled_back("m1/s1", trigger=Trigger.CONTROLLER), True),
        (analysing("m1/s2"), samples.record(RollbackPhase.COMPLETED, checksum="m1/s1"), False),
        (analysing("m1/s1", analysis_started_at=samples.after(0)), rolled_back("m1/s2"), False),
        (analysing("m1/s1", analysis_started_at=samples.after(0), status_written_at=samples.after(30)),
         rolled_back("m1/s2"), False),
        (analysing("m1/s2", analysis_started_at=samples.after(0), status_written_at=samples.after(170)),
         rolled_back("m1/s1"), True),
    ],
    ids=["bad template", "bad ConfigMap", "unknown stable version", "corrected ConfigMap", "corrected Secret",
         "released", "failed by Flagger", "record of an earlier release", "outdated cache", "outdated write",
         "clock behind"],
)  # fmt: skip
def test_another_secret_is_no_fix_unless_only_a_secret_has_failed(canary, record, is_rolled_back):
    found, reason = succession.find_inheritance(canary, samples.workload(), [record], [])
    assert (found is record, "kubectl rollout restart deployment/podinfo" in reason) == (is_rolled_back,) * 2


def test_a_rollback_without_effect_or_before_a_promotion_of_its_revision_does_not_outlast_a_secret():
    canary, promotion = analysing("m1/s2"), TimelineEntry(samples.after(500), EntryKind.PHASE, "Promoted", "")
    promoted = revision_samples.record(timeline=(promotion,))
    assert succession.find_inheritance(canary, None, [rolled_back("m1/s1")], [promoted]) == (None, "")
    assert succession.find_inheritance(canary, None, [rolled_back("m1/s1", timeline=Timeline())], []) == (None, "")


def test_a_record_keeps_its_checksum_when_flagger_already_names_the_next_config_map():
    canary, record = analysing("m3/s1", phase=CanaryPhase.FAILED), samples.record(RollbackPhase.ZEROED, checksum="m2")
    request = samples.request(checksum="m2")
    snapshot = samples.snapshot(canary=canary, checksum=canary.checksum, request=request, record=record)
    patch = build_status_patch(snapshot, request, record, evaluation.evaluate_active(snapshot))
    assert patch.checksum is None


def config_release(phase, digests, stable, *keys):
    """``keys`` are those of its timeline, with one list for each analysis."""
    entries = (TimelineEntry(samples.after(at), EntryKind.PHASE, key, "") for at, run in enumerate(keys) for key in run)
    fields = {"config_digests": digests, "stable_config_digests": stable, "stable_template": "rev2"}
    return revision_samples.record(phase=phase, attempt=len(keys), timeline=tuple(entries), **fields)


PROMOTED, ANALYSING, WAY_BACK = RevisionPhase.PROMOTED, RevisionPhase.ANALYSING, way_back.TIMELINE_KEY


@pytest.mark.parametrize(
    ("record", "expected"),
    [
        (config_release(PROMOTED, "m2/s1", "m1/s1", ["run 1"]), True),
        (config_release(ANALYSING, "m1/s1", "m2/s1", ["run 1"], [WAY_BACK, "run 2"]), True),
        (config_release(PROMOTED, "m2/s1", "m1/s1", [WAY_BACK, "run 1"], ["run 2"]), True),
        (config_release(PROMOTED, "m2/s1", "m0/s1", ["run 1"]), False),
        (config_release(PROMOTED, "m2/s1", "m1/s1", ["run 1"], [WAY_BACK, "run 2"]), False),
        (config_release(ANALYSING, "m1/s1", "m2/s1", [WAY_BACK, "run 1"], ["run 2"]), False),
        (config_release(ANALYSING, "m2/s1", "m1/s1", ["run 1"]), True),
        (config_release(ANALYSING, "m2/s1", "m0/s1", ["run 1"]), False),
        (config_release(ANALYSING, "m2/s1", "", ["run 1"]), False),
    ],
    ids=[
        "undo", "recorded undo", "after an earlier undo", "fix", "what an undo has replaced", "recorded fix",
        "undo before the record of the promotion", "fix before it", "fix of an unknown configuration before it",
    ],
)  # fmt: skip
def test_the_config_map_that_a_promotion_has_replaced_is_the_way_back(record, expected):
    canary, paged = analysing("m1/s1", promoted_revision="rev2"), rolled_back("m2/s1")
    assert way_back.mark(canary, [record], [paged]).is_way_back is expected


@pytest.mark.parametrize(("phase", "expected"), [(PROMOTED, "m2/s1"), (RevisionPhase.FAILED, "m1/s1")])
def test_a_new_replica_reads_the_stable_configuration_from_the_records(phase, expected):
    canary, record = analysing("m3/s1", stable_config_digests=""), config_release(phase, "m2/s1", "m1/s1", ["run 1"])
    assert way_back.mark(canary, [record], []).stable_config_digests == expected


@pytest.mark.parametrize("has_paged", [True, False])
def test_after_an_alert_any_release_can_be_the_undo_if_the_earlier_configuration_is_unknown(has_paged):
    canary, record = analysing("m1/s1", promoted_revision="rev2"), config_release(PROMOTED, "m2/s1", "", ["run 1"])
    assert way_back.mark(canary, [record], [rolled_back("m2/s1")] * has_paged).is_way_back is has_paged


def test_the_way_back_does_not_wait_for_the_record_of_the_promotion():
    bad = revision_samples.record(revision="rev1", stable_template="rev2")
    assert way_back.mark(samples.canary(), [bad], []).is_way_back


@pytest.mark.parametrize(("last_recorded", "expected"), [("rev2", True), ("rev0", False)])
def test_after_a_release_without_a_record_the_last_recorded_promotion_is_the_way_back(last_recorded, expected):
    promotion = TimelineEntry(samples.after(0), EntryKind.PHASE, PROMOTED, "")
    record = revision_samples.record(revision=last_recorded, phase=PROMOTED, timeline=(promotion,))
    paged = rolled_back("", revision="rev1", timeline=Timeline())
    assert way_back.mark(samples.canary(), [record], [paged]).is_way_back is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"revision": "rev0"}, False),
        ({"dry_run": True}, False),
        ({"timeline": Timeline(zeroed_at=samples.after(1))}, False),
        ({"trigger": Trigger.MANUAL, "alert": None}, False),
    ],
    ids=["alert after the promotion", "another revision", "dry run", "rollback before the promotion", "by a person"],
)
def test_after_an_alert_any_release_can_be_the_undo_if_no_promotion_is_recorded(changes, expected):
    paged = rolled_back("", **{"revision": "rev1", "timeline": Timeline()} | changes)
    assert way_back.mark(samples.canary(), [without_status(-3600)], [paged]).is_way_back is expected
    assert not way_back.mark(samples.canary(), [without_status(-3600)], []).is_way_back


@pytest.mark.parametrize(
    ("changes", "fires", "expected"),
    [
        ({}, True, "alert-older-than-revision"),
        ({}, False, "alert-fires"),
        ({"dry_run": True}, True, "alert-fires"),
        ({"reason": "alert-fires: Errors fires"}, True, "alert-fires"),
    ],
    ids=["stable fails", "its alert has ended", "dry run", "an earlier canary has failed"],
)
def test_while_stable_fails_an_undo_needs_no_record_of_the_promotion(changes, fires, expected):
    fields = {"revision": "rev1", "timeline": Timeline(), "reason": "alert-after-promotion: Errors fires"}
    paged = rolled_back("", **fields | changes)
    note = AlertPause(paged.alert.fingerprint, paged.alert.starts_at, NO_REVISION, "Errors")
    snapshot = samples.snapshot(canary=samples.canary(alert_pauses=(note,) * fires), records=(paged,))
    later, evidence = (
        dataclasses.replace(samples.alert(at=50), fingerprint="later"),
        AlertEvidence(is_about_application=True),
    )
    assert (
        evaluation.evaluate_alert(snapshot, later, samples.ROLLBACK, LabelNames(), evidence=evidence).reason == expected
    )


@pytest.mark.parametrize(("weight", "is_noted"), [(20, False), (0, True)], ids=["the stage driver", "a hold"])
def test_another_write_of_pullback_is_no_lost_rollback_of_a_hotfix(weight, is_noted):
    alert = samples.alert(at=10)
    notes = (AlertPause(alert.fingerprint, alert.starts_at, NO_REVISION, alert.name),) * is_noted
    snapshot = samples.snapshot(
        canary=dataclasses.replace(samples.discovered(CanaryPhase.PROGRESSING), alert_pauses=notes),
        routes=(dataclasses.replace(samples.route(weight), writers=("pullback",)),),
        traffic=TrafficFacts(has_had_weight=True, first_request_at=samples.after(40)),
    )
    evidence = AlertEvidence(is_about_application=True)
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence)
    assert decision.reason == "alert-older-than-revision"


def without_status(created_at):
    return revision_samples.record(revision="", started_at=None, attempt=0, created_at=samples.after(created_at))


@pytest.mark.parametrize("revisions", [[], [without_status(3600)]], ids=["no record", "its own record"])
def test_the_first_release_after_an_installation_is_no_undo(revisions):
    paged = rolled_back("", revision="rev1", timeline=Timeline())
    assert not way_back.mark(samples.canary(), revisions, [paged]).is_way_back


def test_a_pause_from_before_the_way_back_was_known_does_not_hold_it():
    earlier, own = samples.pause("earlier", at=-60), samples.pause("own", at=60)
    assert samples.canary(alert_pauses=(earlier, own), is_way_back=True).active_alert_pauses == (own,)


def test_a_new_replica_reads_it_from_a_canary_whose_first_release_waits():
    canary = analysing("m1/s1", phase=CanaryPhase.WAITING, promoted_revision="rev2", stable_config_digests="")
    assert way_back.mark(canary, [], []).stable_config_digests == "m1/s1"


def observe(objects):
    """The canary of a new replica whose watches report the objects in this order."""
    store = ObservedCluster().view.store
    for one in objects:
        {"Canary": store.put_canary, "Rollback": store.put_record}.get(type(one).__name__, store.put_revision)(one)
    return store.canary(samples.canary().ref)


def flagger(phase, digests, version):
    return analysing(digests, phase=phase, promoted_revision="rev2", stable_config_digests="", resource_version=version)


EARLIER = dataclasses.replace(
    config_release(PROMOTED, "m0/s1", "", ["run 1"]), name="earlier", revision="rev0", started_at=samples.after(-900)
)


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ([], "m2/s2"),
        ([rolled_back("", timeline=Timeline())], "m2/s2"),
        ([rolled_back("m2/s1"), config_release(RevisionPhase.FAILED, "m2/s1", "m1/s1", ["run 1"])], "m1/s1"),
        ([config_release(RevisionPhase.FAILED, "m2/s1", "", ["run 1"])], ""),
        ([rolled_back("m2/s1")], ""),
        ([EARLIER, config_release(PROMOTED, "m1/s1", "m0/s1", ["run 1"])], "m1/s1"),
    ],
    ids=["first release", "after a page", "after a failure", "not in its record", "only its Rollback", "promotions"],
)
def test_the_stable_configuration_does_not_depend_on_the_order_of_the_watches(records, expected):
    waiting, started = flagger(CanaryPhase.WAITING, "m2/s2", "5"), flagger(CanaryPhase.PROGRESSING, "m3/s2", "6")
    orders = itertools.permutations([waiting, *records])
    assert {observe([*order, started]).stable_config_digests for order in orders} == {expected}


def test_a_late_record_does_not_replace_the_stable_configuration_that_a_replica_has_observed():
    promoted, started = flagger(CanaryPhase.FINALISING, "m2/s1", "5"), flagger(CanaryPhase.PROGRESSING, "m3/s1", "6")
    late = config_release(ANALYSING, "m2/s1", "m1/s1", ["run 1"])
    assert observe([late, promoted, started, EARLIER]).stable_config_digests == "m2/s1"


def test_a_rolled_back_version_is_no_way_back_in_any_order_of_the_watches():
    objects = [samples.canary(), revision_samples.record(revision="rev1", stable_template="rev2")]
    assert observe(objects).is_way_back
    assert not any(observe(order).is_way_back for order in itertools.permutations([*objects, rolled_back("")]))


@pytest.mark.parametrize(
    ("weight", "promoted_at", "is_stable"), [(25, None, True), (100, None, False), (25, samples.after(300), False)]
)
def test_a_version_that_a_later_release_has_replaced_is_not_the_promoted_one(weight, promoted_at, is_stable):
    canary, weights = samples.discovered(CanaryPhase.AT_ZERO), revision_samples.weights((weight, 200))
    promoted = revision_samples.record(phase=PROMOTED, promoted_at=samples.after(100))
    later = revision_samples.record(
        revision="rev3", started_at=samples.after(200), weights=weights, promoted_at=promoted_at
    )
    assert (controller_of(canary).find_promotion(canary, [promoted, later]) is not None) is is_stable


def pause(revision):
    return samples.pause(FINGERPRINT, revision=revision)


@pytest.mark.parametrize("revision", ["rev3", "rev4"])
def test_the_alert_of_a_rollback_pauses_each_fix_of_a_rollout(revision):
    canary = samples.canary(controller=Controller.ARGO, revision=revision, alert_pauses=(pause(ANY_REVISION),))
    assert rollback_plan.plan_alert_pauses(samples.snapshot(canary=canary, records=(rolled_back(""),))) == ()
    assert canary.active_alert_pauses == (pause(ANY_REVISION),)


@pytest.mark.parametrize(
    ("seconds", "changes", "is_recovered"),
    [(200, {}, True), (400, {}, False), (200, {"released_by": "ann"}, False), (200, {"is_drill": True}, False)],
)
def test_another_replica_writes_the_pause_while_it_would_know_of_the_end_of_the_alert(seconds, changes, is_recovered):
    found = lasting_pause.recover(samples.canary(), rolled_back("", **changes), samples.after(seconds))
    expected = dataclasses.replace(pause(ANY_REVISION), alertname="HighErrorRate")
    assert found == (expected if is_recovered else None)


def test_the_end_of_an_alert_is_stored_although_the_record_of_its_rollback_has_not_arrived():
    snapshot, alert = samples.snapshot(canary=samples.canary(CanaryPhase.FAILED)), samples.alert(firing=False)
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence())
    step = resolved_alerts.plan_resolution(snapshot, alert, samples.ROLLBACK, decision)
    assert step == RemoveAlertPause(samples.REF, (), ResolvedAlert(FINGERPRINT, alert.starts_at, snapshot.now))


@pytest.mark.parametrize(
    ("failed_at", "alert", "is_held"),
    [(30, {}, True), (-400, {}, False), (None, {}, False), (30, {"labels": {"version": "v2"}}, False)],
)
def test_an_alert_about_a_release_that_has_failed_already_holds_the_fix(failed_at, alert, is_held):
    traffic = TrafficFacts(ended_at=None if failed_at is None else samples.after(failed_at))
    snapshot = samples.snapshot(canary=samples.canary(CanaryPhase.FAILED), traffic=traffic)
    found = lasting_pause.find_after_failure(snapshot, dataclasses.replace(samples.alert(), **alert))
    assert (found is not None and found.revision == ANY_REVISION) is is_held


def test_a_canary_without_room_for_another_pause_is_not_said_to_hold_the_fix():
    pauses = tuple(samples.pause(str(number)) for number in range(MAX_ALERT_PAUSES))
    canary = samples.canary(CanaryPhase.FAILED, alert_pauses=pauses)
    snapshot = samples.snapshot(canary=canary, traffic=TrafficFacts(ended_at=samples.after(30)))
    assert lasting_pause.find_after_failure(snapshot, samples.alert()) is None


@pytest.mark.parametrize(("started_at", "is_way_back"), [(800, True), (950, False)])
def test_an_earlier_record_without_a_checksum_does_not_block_the_undo_of_a_config_map(started_at, is_way_back):
    canary, promoted = (
        analysing("m1/s1", promoted_revision="rev2"),
        config_release(PROMOTED, "m2/s1", "m1/s1", ["run 1"]),
    )
    paged = rolled_back("", timeline=Timeline(started_at=samples.after(started_at)))
    assert way_back.mark(canary, [promoted], [paged]).is_way_back is is_way_back


@pytest.mark.parametrize(
    ("is_in_window", "released_by", "has_returned"), [(True, "", True), (True, "ann", False), (False, "", False)]
)
def test_a_restored_rollback_window_is_no_retry(is_in_window, released_by, has_returned):
    canary = samples.canary(controller=Controller.ARGO, traffic=ReportedTraffic(0, is_in_rollback_window=is_in_window))
    last = rolled_back("", released_by=released_by)
    assert returned_revision.has_returned(canary, samples.snapshot().workload, last, [], earlier=()) is has_returned


@pytest.mark.parametrize(("first", "started_at"), [("m2/s1", 1000), ("m3/s1", 900), ("", 900)])
def test_a_config_map_that_has_changed_before_the_first_status_starts_its_analysis_later(first, started_at):
    fields = {"phase": RevisionPhase.PENDING, "revision": "", "attempt": 0, "started_at": None}
    record = revision_samples.record(created_at=samples.after(901), first_config_hash=first, **fields)
    workload = dataclasses.replace(samples.snapshot().workload, template_hash=record.template_hash)
    observed = revision_updates.RevisionObservation(samples.after(1000), analysing("m3/s1"), workload, 0)
    updated = revision_updates.update_record(record, [record], observed, PendingEntries())
    assert updated.started_at == samples.after(started_at)


@pytest.mark.parametrize(
    ("started", "ended", "expected"),
    [(None, None, "no-active-canary"), (None, 62, "no-active-canary"), (None, 20, "no-active-canary"),
     (None, 50, "alert-fires"), (40, 62, "alert-fires")],
    ids=["only the writer", "end not recorded", "ended under the hold", "ended after it", "a recorded weight"],
)  # fmt: skip
def test_the_zero_that_an_earlier_rollback_has_written_is_no_lost_rollback_of_the_fix(started, ended, expected):
    timeline = Timeline(zeroed_at=samples.after(-60), completed_at=samples.after(30))
    snapshot = samples.snapshot(
        canary=samples.discovered(CanaryPhase.AT_ZERO),
        records=(samples.record(RollbackPhase.COMPLETED, revision="rev1", alert=None, timeline=timeline),),
        routes=(dataclasses.replace(samples.route(0), writers=("pullback",)),),
        traffic=TrafficFacts(ended_at=ended and samples.after(ended), started_at=started and samples.after(started)),
    )
    decision = evaluation.evaluate_alert(
        snapshot, samples.alert(at=10), samples.ROLLBACK, LabelNames(), evidence=AlertEvidence()
    )
    assert decision.reason == expected


@pytest.mark.parametrize(
    ("created", "stable", "rolled_back", "expected"),
    [(-90, "app:bad", ["bad"], True), (90, "app:bad", ["bad"], False), (-90, "app:other", ["bad"], False),
     (-90, "app:bad", [], False), (-90, "app:bad", ["bad", "rev2"], False)],
    ids=["an earlier version", "a fix", "stable is good", "no alert", "rolled back itself"],
)  # fmt: skip
def test_the_undo_of_a_promotion_that_no_record_has_is_the_way_back(created, stable, rolled_back, expected):
    revisions = [
        revision_samples.record(template_hash="rev2", images=("app:good",), created_at=samples.after(created)),
        revision_samples.record(template_hash="bad", revision="", images=("app:bad",), phase=RevisionPhase.PENDING),
    ]
    rollbacks = [samples.record(RollbackPhase.COMPLETED, revision=one) for one in rolled_back]
    assert way_back.mark(samples.discovered(), revisions, rollbacks, (stable,)).is_way_back is expected


@pytest.mark.parametrize(
    ("has_pause", "ended", "is_stored"), [(True, None, True), (False, 50, True), (False, -900, False)]
)
def test_a_replica_that_lacks_the_rollback_stores_the_end_of_its_alert(has_pause, ended, is_stored):
    """Otherwise it would write the pause again when the record arrives."""
    pauses = (samples.pause(FINGERPRINT, revision=ANY_REVISION),) * has_pause
    snapshot = samples.snapshot(
        canary=samples.discovered(CanaryPhase.AT_ZERO, alert_pauses=pauses),
        routes=(samples.route(0),),
        traffic=TrafficFacts(ended_at=ended and samples.after(ended)),
    )
    alert = samples.alert(firing=False)
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence())
    step = resolved_alerts.plan_resolution(snapshot, alert, samples.ROLLBACK, decision)
    assert (step is not None and step.resolved is not None) is is_stored


@pytest.mark.parametrize("earlier_pods", [0, 1])
def test_a_ready_fix_ends_the_rollback_only_without_bad_pods_beside_it(earlier_pods: int) -> None:
    fix = samples.workload(has_status=True, ready_replicas=2, earlier_pods=earlier_pods)
    canary = samples.discovered(revision="rev3")
    assert succession.is_replaced(samples.record(), canary, fix, None, 0.0) is (earlier_pods == 0)
