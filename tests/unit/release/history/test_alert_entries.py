"""The timeline entry of an alert has the facts that its marker needs."""

from unittest import mock

import pytest

from daemon.model.alert import AlertSource
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.revision import EntryKind, TimelineEntry
from daemon.release.history.policy import timeline
from daemon.release.history.policy.timeline import Tone
from daemon.release.history.revision_recorder import TimelineObserver
from tests.support.builders import revision_samples, samples


@pytest.mark.parametrize(("verdict", "tone"), [(Verdict.PAUSE, Tone.BAD), (Verdict.IGNORE, Tone.QUIET)])
def test_a_marker_does_not_depend_on_the_words_of_its_entry(verdict, tone):
    recorder = mock.Mock()
    clock = mock.Mock(now=lambda: samples.after(1))
    observer = TimelineObserver(store=mock.Mock(), clock=clock, revision_recorder=recorder)
    alert = mock.Mock(fingerprint="f1", firing=True)
    alert.name = "Disk fires: ignored, twice"
    observer.alert_evaluated(AlertSource.ALERTMANAGER, Decision(verdict, Reason.ALERT_FIRES), samples.REF, alert)

    (entry,) = recorder.add_entries.call_args.args[2].entries
    (marker,) = timeline.list_markers([timeline.add_entry(revision_samples.record(), entry)])
    assert (marker.label, marker.tone) == (alert.name, tone)


def test_a_repeated_hold_has_its_last_evidence():
    record = revision_samples.record()
    for second, evidence in enumerate(("it is slower", "it fails")):
        entry = TimelineEntry(samples.after(second), EntryKind.CHECK, "hold", "a hold begins", subject=evidence)
        record = timeline.add_entry(record, entry)
    assert [(one.at, one.subject, one.count) for one in record.timeline] == [(samples.after(0), "it fails", 2)]
