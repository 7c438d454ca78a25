"""Records that have a fact only in a sentence get it when they are read. A stored fact counts before the sentence."""

import dataclasses

import pytest

from daemon.kubernetes.records import revision_client, rollback_client
from daemon.model.revision import EntryKind, TimelineEntry
from daemon.model.rollback import StatusPatch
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
