"""Records that have a fact only in a sentence get it when they are read. A stored fact counts before the sentence."""

import dataclasses

import pytest

from daemon.kubernetes.records import revision_client, rollback_client
from daemon.model.revision import EntryKind, GateRecord, TimelineEntry
from daemon.model.rollback import OLDER_TROUBLE, Grounds, NewRollback, StatusPatch, Trigger
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from tests.support.builders import samples

AT = "2026-01-01T00:00:00Z"
METADATA = {"namespace": "shop", "name": "podinfo-rev2", "creationTimestamp": AT}


def read_revision(**status):
    return revision_client.read_revision({"metadata": METADATA, "spec": {}, "status": status})


def read_rollback(spec=None, **status):
    return rollback_client.read_rollback({"metadata": METADATA, "spec": spec or {}, "status": status})


@pytest.mark.parametrize(
    ("kind", "key", "text", "facts"),
    [
        ("check", "hold", "a hold begins: it is slower: 2 s", ("it is slower: 2 s", False, False)),
        ("alert", "f1 True alert-fires", "Slow fires: a person must act (alert-fires)", ("Slow", True, False)),
        ("alert", "f1 True unmatched", "Slow fires: ignored, no revision (unmatched)", ("Slow", True, True)),
        ("alert", "f1 False alert-resolved", "Slow is resolved: the weight can rise again", ("Slow", False, False)),
        ("action", "paused", "paused by ann: Slow fires: ignored, for now", ("", False, False)),
    ],
)
def test_an_entry_gets_the_facts_of_its_text(kind, key, text, facts):
    (entry,) = read_revision(timeline=[{"at": AT, "kind": kind, "key": key, "text": text}]).timeline
    assert (entry.subject, entry.is_firing, entry.is_ignored, entry.text) == (*facts, text)


def test_the_facts_of_an_entry_are_stored():
    entry = TimelineEntry(samples.after(1), EntryKind.ALERT, "f1", "new words", subject="Slow", is_firing=True)
    timeline = (entry, dataclasses.replace(entry, is_ignored=True))
    assert read_revision(**revision_client.as_status({"timeline": timeline})).timeline == timeline


def test_a_follow_up_gets_the_drift_of_its_detail():
    drift = (
        "Kustomization flux/apps (kustomize-controller) raised HTTPRoute shop/web; to prevent this, commit to "
        "HTTPRoute shop/web: weight: 0; also commit to the Helm values of Ingress shop/api: weight: 0"
    )
    detail = f"Kustomization flux/apps is suspended until this rollback ends (pullback release ends it); {drift}"
    stored = {"kind": "Kustomization", "name": "flux/apps", "state": "Suspended", "detail": detail, "at": AT}
    (read,) = read_rollback(followUps=[stored]).follow_ups
    assert (read.detail, read.drift, read.routes) == (detail, drift, ("HTTPRoute shop/web", "Ingress shop/api"))


def test_the_drift_of_a_follow_up_is_stored():
    follow_up = FollowUp(
        kind=FollowUpKind.APPLICATION,
        name="argocd/shop",
        state=FollowUpState.PENDING,
        detail="new words",
        at=samples.after(1),
        drift="it has raised the route",
        routes=("HTTPRoute shop/web",),
    )
    assert read_rollback(**rollback_client.as_status(StatusPatch(follow_ups=(follow_up,)))).follow_ups == (follow_up,)


PROBABILITY = "; if requests fail independently, a false alarm this strong happens once in 1,000 revisions at most"


def test_the_probability_leaves_the_evidence_and_stays_in_the_detail_of_the_check():
    text = f"9 of 49 failed{PROBABILITY}"
    verdict = {"state": "failing", "evidence": text, "strikes": [{"at": AT, "evidence": text}]}
    record = read_revision(
        checks=[{"gate": "detection", "state": "failed", "detail": text, "at": AT, "verdict": verdict}],
        gates=[{"hook": "confirm-promotion", "reason": "check-undecided", "detail": text, "at": AT}],
        timeline=[
            {"at": AT, "kind": "check", "key": "strike", "text": f"a strike begins: {text}"},
            {"at": AT, "kind": "action", "key": "paused", "text": text},
        ],
    )
    read = record.detection.verdict
    strike, pause = record.timeline
    assert {read.evidence, read.strikes[0].evidence, record.gates[0].detail, strike.subject} == {"9 of 49 failed"}
    assert (record.detection.detail, pause.text) == (text, text)


@pytest.mark.parametrize(
    ("trigger", "reason", "grounds"),
    [
        ("Detection", f"canary-is-worse: 9 failed{PROBABILITY}", Grounds("canary-is-worse", "9 failed")),
        ("Detection", f"alert-after-promotion: {OLDER_TROUBLE}", Grounds("alert-after-promotion", OLDER_TROUBLE, True)),
        ("Alert", "alert-after-promotion", Grounds("alert-after-promotion")),
        ("Return", "Flux has undone the revert by ann; revert it", Grounds(undo="Flux has undone the revert by ann")),
        ("Controller", "podinfo-primary: not ready", Grounds()),
        ("Manual", f"released: too early{PROBABILITY}", Grounds("released")),
    ],
)
def test_a_rollback_gets_the_grounds_of_its_reason(trigger, reason, grounds):
    record = read_rollback({"trigger": trigger, "reason": reason})
    assert (record.reason, record.grounds, record.plain_reason) == (reason, grounds, grounds.text or reason)


def test_the_grounds_of_a_rollback_are_stored():
    request = NewRollback(
        namespace="shop",
        name="podinfo-rev2",
        canary=samples.REF,
        revision="rev2",
        trigger=Trigger.DETECTION,
        reason="new words",
        requested_by="pullback detection",
        alert=None,
        dry_run=False,
        started_at=samples.after(1),
        decided_at=samples.after(1),
        grounds=Grounds("alert-after-promotion", "9 failed", True, "Flux has undone it"),
    )
    assert read_rollback(rollback_client.as_document(request)["spec"]).grounds == request.grounds


@pytest.mark.parametrize("stored", [{}, {"ending": "an earlier end", "statement": "an earlier escalation"}])
@pytest.mark.parametrize(
    ("message", "plain", "statement"),
    [
        (
            "revision-promoted: it is stable; revert the workload: pullback revert web",
            "it is stable; revert the workload: pullback revert web",
            "it is stable",
        ),
        ("no pod is ready; to repair it: kubectl get", "no pod is ready; to repair it: kubectl get", "no pod is ready"),
        ("routes at 0: HTTPRoute shop/web", "routes at 0: HTTPRoute shop/web", ""),
    ],
)
def test_a_message_of_an_earlier_replica_gets_its_parts(stored, message, plain, statement):
    record = read_rollback(message=message, **stored)
    assert (record.message, record.plain_message, record.statement) == (message, plain, statement)


def test_the_parts_of_a_message_are_stored():
    patch = StatusPatch(
        message="[over] it is stable, so run this", ending="it is stable, so run this", statement="it is"
    )
    record = read_rollback(**rollback_client.as_status(patch))
    assert (record.plain_message, record.statement) == (patch.ending, patch.statement)


@pytest.mark.parametrize(("reason", "plain"), [("approval-missing", "wait"), ("paused", "wait: pullback is slow")])
def test_the_answer_of_a_gate_loses_a_command_but_no_words_of_a_person(reason, plain):
    stored = {"hook": "confirm-promotion", "reason": reason, "detail": "wait: pullback is slow", "at": AT}
    (gate,) = read_revision(gates=[stored]).gates
    assert (gate.detail, gate.plain_detail) == (stored["detail"], plain)


def test_the_statement_of_a_gate_is_stored():
    gate = GateRecord(hook="rollout", opened=False, reason="", detail="no, run it", at=samples.after(1), statement="no")
    assert read_revision(**revision_client.as_status({"gates": (gate,)})).gates == (gate,)
