"""Notices about promotions."""

import dataclasses
import datetime
from typing import Any

import pytest

from daemon.model.notice import ChannelStyle, Notice, NoticeAction, Severity
from daemon.model.revision import CanaryRevision, EntryKind, RevisionPhase, TimelineEntry
from daemon.oncall.notices.policy import revision_notices
from tests.support.builders import revision_samples, samples


def check(at: float, text: str, state: str = "passed") -> TimelineEntry:
    return TimelineEntry(samples.after(at), EntryKind.CHECK, f"rollout errors {state}", f"errors {state}: {text}")


def promoted(**changes: Any) -> CanaryRevision:
    defaults: dict[str, Any] = {
        "phase": RevisionPhase.PROMOTED,
        "promoted_at": samples.after(3900),
        "weights": revision_samples.weights((0, 0), (5, 900), (50, 2700), (0, 3800)),
        "timeline": (check(1000, "0.3%", "failed"), check(1100, "0.1%"), check(2800, "0.2%")),
    }
    return revision_samples.record(**(defaults | changes))


PREVIOUS = promoted(name="podinfo-t1", revision="rev1", images=("podinfo:v1",), promoted_at=samples.after(-9000))


def build_notice(
    record: CanaryRevision, *others: CanaryRevision, style: ChannelStyle = ChannelStyle.CHAT
) -> Notice | None:
    return revision_notices.build_promotion_notice(
        record, (record, *others), samples.canary(), style, Severity.P3, rollbacks=()
    )


def test_the_notice_names_versions_duration_and_stages() -> None:
    notice = build_notice(promoted(), PREVIOUS)
    assert notice is not None
    assert (notice.action, notice.key) == (NoticeAction.POST, "promoted-1")
    assert notice.summary.title == "shop/podinfo was promoted to v2"
    assert {fact.name: fact.value for fact in notice.summary.facts} == {
        "Version": "v1 → v2",
        "Revision": "rev2",
        "Duration": "65 min",
        "At 0%": "15 min: no check",
        "At 5%": "30 min: errors passed: 0.1%",
        "At 50%": "18 min: errors passed: 0.2%",
    }
    assert notice.summary.commands[0] == "pullback revert podinfo -n shop"


@pytest.mark.parametrize(("suffix", "name"), [("", "spring"), ("3fa1c2", "spring+3fa1c2")])
def test_the_chat_names_versions_as_a_page_does(suffix, name):
    named = {"version": "spring", "version_suffix": suffix}
    promotion = build_notice(promoted(**named), dataclasses.replace(PREVIOUS, version="winter")).summary
    assert promotion.title == f"shop/podinfo was promoted to {name}"
    assert "It replaces winter." in promotion.description

    record, canary = dataclasses.replace(AT_100, **named), samples.discovered(stage_driven=True)
    finish = revision_notices.build_finish_notice(record, canary, ChannelStyle.CHAT, Severity.P3, samples.after(1900))
    assert finish.summary.description.startswith(f"{name} gets all requests")


def test_the_notice_lists_no_action_of_pullback_as_that_of_people():
    timeline = (
        TimelineEntry(samples.after(1), EntryKind.ACTION, "paused", "paused by ann"),
        TimelineEntry(samples.after(2), EntryKind.ACTION, "set back to 0", "20% was set back to 0%: a strike"),
    )
    facts = build_notice(promoted(timeline=timeline)).summary.facts
    assert [fact.value for fact in facts if fact.name == "By people"] == ["paused by ann"]


def test_the_notice_after_a_revert() -> None:
    reverted = promoted(
        name="podinfo-t3", images=("podinfo:v3",), phase=RevisionPhase.REVERTED, promoted_at=samples.after(3000)
    )
    notice = build_notice(promoted(), PREVIOUS, reverted)
    assert notice is not None
    assert notice.summary.title == "shop/podinfo was reverted to v2"
    assert "It replaces v3" in notice.summary.description
    assert notice.summary.commands == ("pullback timeline podinfo -n shop",)


@pytest.mark.parametrize("canary", [samples.canary(), samples.discovered()], ids=["Flagger", "no controller"])
def test_the_first_promotion_after_a_revert_is_no_revert(canary) -> None:
    reverted = promoted(name="podinfo-t3", revision="rev3", phase=RevisionPhase.REVERTED, promoted_at=samples.after(9))
    record = promoted(stable_template="rev1")
    notice = revision_notices.build_promotion_notice(
        record, (record, reverted), canary, ChannelStyle.CHAT, Severity.P3, rollbacks=()
    )
    assert notice.summary.title == "shop/podinfo was promoted to v2"
    assert "replaces" not in notice.summary.description


def test_a_promotion_opens_no_incident() -> None:
    assert build_notice(promoted(), style=ChannelStyle.INCIDENT) is None


@pytest.mark.parametrize(
    ("record", "after", "expected"),
    [
        (promoted(), 60, True),
        (promoted(), 2 * 3600, False),
        (revision_samples.record(), 60, False),
        (promoted(phase=RevisionPhase.REVERTED), 60, False),
    ],
    ids=["promoted", "promoted long ago", "under analysis", "reverted"],
)
def test_only_recent_promotions_have_a_notice(record: CanaryRevision, after: float, expected: bool) -> None:
    now = samples.after(3900) + datetime.timedelta(seconds=after)
    assert revision_notices.is_recently_promoted(record, now) is expected


AT_100 = revision_samples.record(weights=revision_samples.weights((0, 0), (50, 900), (100, 1800)))


@pytest.mark.parametrize(
    ("record", "stage_driven", "expected"),
    [
        (AT_100, True, True),
        (AT_100, False, False),
        (revision_samples.record(), True, False),
        (promoted(weights=AT_100.weights), True, False),
        (dataclasses.replace(AT_100, revision="rev1"), True, False),
    ],
    ids=["100%", "raised by a person", "5%", "finished", "another revision"],
)
def test_a_person_must_finish_a_release_at_100_percent(
    record: CanaryRevision, stage_driven: bool, expected: bool
) -> None:
    canary = samples.discovered(stage_driven=stage_driven)
    assert revision_notices.must_be_finished(record, canary) is expected


def test_the_notice_at_100_percent_has_the_command_that_finishes_the_release() -> None:
    canary = samples.discovered(stage_driven=True)
    notice = revision_notices.build_finish_notice(AT_100, canary, ChannelStyle.CHAT, Severity.P3, samples.after(1900))
    assert notice is not None
    assert notice.summary.commands[0] == "pullback finish podinfo -n shop"
    assert notice.summary.description.startswith("v2 gets all requests since 07:30:00Z.")
