"""Labels of the events that the dashboard marks above its charts."""

import pytest

from daemon.model.revision import EntryKind, TimelineEntry
from daemon.release.history.policy import timeline
from daemon.release.history.policy.timeline import Lane, Tone
from tests.support.builders import revision_samples, samples


@pytest.mark.parametrize(("kind", "key", "text", "expected"), [
    (EntryKind.ALERT, "f1 True alert-fires", "CanarySlow fires: Pullback rolls the canary back (alert-fires)",
     (Lane.ALERTS, Tone.BAD, "CanarySlow")),
    (EntryKind.ALERT, "f1 True no-active-canary", "CanarySlow fires: ignored, no revision (no-active-canary)",
     (Lane.ALERTS, Tone.QUIET, "CanarySlow")),
    (EntryKind.ALERT, "f1 False alert-resolved", "CanarySlow is resolved: the weight can rise (alert-resolved)",
     (Lane.ALERTS, Tone.QUIET, "CanarySlow resolved")),
    (EntryKind.ROLLBACK, "podinfo-rev2 Zeroed", "the canary is at 0%", (Lane.ROLLBACKS, Tone.BAD, "At 0%")),
    (EntryKind.ACTION, "approval rev2 ann", "revision rev2 approved by ann", (Lane.PEOPLE, Tone.PERSON, "Approved")),
    (EntryKind.ACTION, "approval withdrawn", "withdrawn", (Lane.PEOPLE, Tone.PERSON, "Approval withdrawn")),
    (EntryKind.ACTION, "ann clicked revert: done", "ann clicked revert: done",
     (Lane.PEOPLE, Tone.PERSON, "ann clicked revert: done")),
    (EntryKind.HOOK, "confirm-traffic-increase 403 check-failed", "p95 is 2 s",
     (Lane.GATES, Tone.BAD, "No to higher weight: check failed")),
    (EntryKind.HOOK, "confirm-promotion 200 approved", "approved", (Lane.GATES, Tone.QUIET, "Yes to promotion")),
])  # fmt: skip
def test_a_marker_has_a_lane_and_a_label(
    kind: EntryKind, key: str, text: str, expected: tuple[Lane, Tone, str]
) -> None:
    revision = revision_samples.record(timeline=(TimelineEntry(samples.after(1), kind, key, text),))
    (marker,) = timeline.list_markers([revision])
    assert (marker.lane, marker.tone, marker.label, marker.text) == (*expected, text)
