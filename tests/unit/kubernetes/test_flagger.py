"""Parsing of Flagger ``Canary`` objects: annotations, weight steps, webhooks and checksums."""

import datetime
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.kubernetes.flagger.canary import compute_checksum, read_canary
from daemon.model.annotations import MAX_TEXT_LENGTH
from daemon.model.canary import Canary
from daemon.model.decision import Reason
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import AnnotationRecord
from daemon.release.gates.policy import approvals
from daemon.release.history.policy.annotations import record_annotations
from tests.support.builders import revision_samples, samples

UNTIL = "2026-11-23T11:00:00Z"
KEY = f"rev2 ann {UNTIL}"
STARTED_AT = "2026-11-23T07:00:00.000000Z"


def canary(analysis: dict[str, Any] | None = None, **annotations: str) -> Canary:
    """``approved_by`` is the annotation ``pullback.dev/approved-by``."""
    named = {f"pullback.dev/{name.replace('_', '-')}": value for name, value in annotations.items()}
    return read_canary(
        {
            "metadata": {"name": "podinfo", "namespace": "shop", "annotations": named},
            "spec": {"analysis": analysis or {}},
            "status": {"lastAppliedSpec": "rev2", "phase": "Progressing"},
        }
    )


# -- approvals


def test_all_fields_of_an_approval() -> None:
    result = canary(approved="rev2", approved_by="ann", approved_until=UNTIL, approved_reason=" looks\n good ").approval
    assert result is not None
    assert (result.revision, result.by, result.reason, result.key) == ("rev2", ("ann",), "looks good", KEY)
    assert result.expires_at == datetime.datetime(2026, 11, 23, 11, tzinfo=datetime.UTC)
    assert result.used_at is None


@pytest.mark.parametrize(
    ("by", "names"),
    [
        ("", ()),
        (" , ,", ()),
        ("ann", ("ann",)),
        ("ann, ben", ("ann", "ben")),
        ("ann,ann , ann", ("ann",)),
        ("system:serviceaccount:shop:bot", ("system:serviceaccount:shop:bot",)),
    ],
)
def test_each_name_counts_once(by: str, names: tuple[str, ...]) -> None:
    result = canary(approved="rev2", approved_by=by).approval
    assert result is not None
    assert result.by == names


@pytest.mark.parametrize("until", ["tomorrow", "2026-13-01", "0001-01-01T00:00:00Z", "12"])
def test_an_approval_with_an_invalid_expiry_time_has_expired(until: str) -> None:
    read = canary(approved="rev2", approved_by="ann", approved_until=until)
    decision = approvals.evaluate_approval(read, revision_samples.record(), PromotionPolicy(), samples.after(60), 5.0)
    assert decision.reason is Reason.APPROVAL_EXPIRED


def test_an_approval_needs_a_revision() -> None:
    assert canary(approved_by="ann").approval is None
    assert canary(approved="", approved_by="ann").approval is None


@pytest.mark.parametrize(
    ("used", "at"),
    [
        (f"{KEY} {STARTED_AT}", samples.ANALYSIS_START),
        (f"rev2 ben {UNTIL} {STARTED_AT}", None),
        (f"rev1 ann {UNTIL} {STARTED_AT}", None),
        (STARTED_AT, None),
        ("", None),
    ],
)
def test_a_use_applies_only_to_the_same_approval(used: str, at: datetime.datetime | None) -> None:
    result = canary(approved="rev2", approved_by="ann", approved_until=UNTIL, approved_used=used).approval
    assert result is not None
    assert result.used_at == at


@pytest.mark.parametrize("by", ["ann,ben", "ann, ben", " ben ,ann", "ben,ann,ben", "ann"])
@pytest.mark.parametrize("until", [UNTIL, "2026-11-23T11:00:00.000Z", "2026-11-23T12:00:00+01:00"])
def test_a_rewritten_approval_stays_used(by: str, until: str) -> None:
    """Otherwise a person who can patch the canary could approve all later analyses with it."""
    used = f"rev2 ann,ben {UNTIL} {STARTED_AT}"
    result = canary(approved="rev2", approved_by=by, approved_until=until, approved_used=used)
    assert result.approval is not None
    assert result.approval.used_at == samples.ANALYSIS_START
    later = revision_samples.record(started_at=samples.after(600))
    decision = approvals.evaluate_approval(result, later, PromotionPolicy(approvals=1), samples.after(700), 5.0)
    assert decision.reason is Reason.APPROVAL_USED


def test_a_name_that_is_added_to_a_used_approval_counts_alone() -> None:
    """The profile requires two approvals. The one for the previous analysis does not count."""
    used = f"rev2 ann {UNTIL} {STARTED_AT}"
    result = canary(approved="rev2", approved_by="ann,ben", approved_until=UNTIL, approved_used=used)
    later = revision_samples.record(started_at=samples.after(600))
    one, two = (
        approvals.evaluate_approval(result, later, PromotionPolicy(approvals=people), samples.after(700), 5.0)
        for people in (1, 2)
    )  # fmt: skip
    assert (one.reason, one.detail) == (Reason.APPROVED, "revision rev2 approved by ben")
    assert two.reason is Reason.APPROVAL_MISSING
    assert two.detail.startswith("1 of 2 people have approved (ben)")


@pytest.mark.parametrize("by", ["ann,ben", "ben, ann", "ann"])
def test_an_approval_from_before_the_analysis_does_not_count(by: str) -> None:
    result = canary(approved="rev2", approved_by=by, approved_until=UNTIL)
    seen = AnnotationRecord(
        approval=f"rev2 ann,ben {UNTIL}", approval_at=samples.ANALYSIS_START, stale_approval=f"rev2 ann,ben {UNTIL}"
    )
    record = record_annotations(revision_samples.record(annotations=seen), result, samples.after(60))
    assert record.annotations.approval_at == samples.ANALYSIS_START  # nor does it count for longer
    assert (
        approvals.evaluate_approval(result, record, PromotionPolicy(approvals=1), samples.after(60), 5.0).reason
        is Reason.APPROVAL_USED
    )


# -- advances


@pytest.mark.parametrize("to", ["25", "25%"])
def test_all_fields_of_an_advance_request(to: str) -> None:
    result = canary(advance_to=to, advance_by="ann", advance_revision="rev2").advance_request
    assert result is not None
    assert (result.weight, result.by, result.revision, result.raw) == (25, "ann", "rev2", to)


@pytest.mark.parametrize("to", ["", "all", "nan", "inf", "-1", "100.5", "1e9", "%", "101%"])
def test_an_advance_request_needs_a_valid_percentage(to: str) -> None:
    assert canary(advance_to=to, advance_by="ann").advance_request is None
    assert canary(advance_by="ann").advance_request is None


@pytest.mark.parametrize("by", ["", " ", "\n"])
def test_white_space_is_not_a_name(by: str) -> None:
    result = canary(advance_to="25", advance_by=by).advance_request
    assert result is not None
    assert result.by == ""


# -- pauses, profiles


@pytest.mark.parametrize(
    ("value", "paused"),
    [("true", True), ("True", True), ("false", False), (" False ", False), ("", False)],
)
def test_values_that_pause_a_canary(value: str, paused: bool) -> None:
    read = canary(paused=value, paused_by="ann", paused_reason="lunch\nand  sleep")
    expected = ("ann", "lunch and sleep") if paused else ("", "")
    assert (read.paused, read.paused_by, read.paused_reason) == (paused, *expected)


def test_texts_of_people_are_truncated() -> None:
    read = canary(paused="true", paused_by="a" * 5000, paused_reason="b" * 5000)
    assert len(read.paused_by) == len(read.paused_reason) == MAX_TEXT_LENGTH


def test_the_profile() -> None:
    assert canary(profile="payments").profile == "payments"
    assert canary().profile == ""


@given(st.dictionaries(
    st.sampled_from(["approved", "approved_by", "approved_until", "approved_used", "advance_to", "advance_by",
                     "advance_revision", "paused", "paused_by", "paused_reason", "profile", "saved_progress_deadline"]),
    st.text(max_size=30) | st.sampled_from(["rev2", "ann", UNTIL, "25", "true"]),
))  # fmt: skip
def test_no_annotation_raises_an_error(annotations: dict[str, str]) -> None:
    read = canary(None, **annotations)
    assert read.approval is None or all(name == name.strip() != "" for name in read.approval.by)
    assert read.advance_request is None or 0 <= read.advance_request.weight <= 100


# -- weight steps, webhooks and checksums

STEPS: dict[str, tuple[dict[str, Any], tuple[float, ...]]] = {
    "listed": ({"stepWeights": [5, 25, 50]}, (5, 25, 50)),
    "listed, with a maximum that Flagger ignores then": ({"stepWeights": [5, 25], "maxWeight": 10}, (5, 25)),
    "by a step up to a maximum": ({"stepWeight": 10, "maxWeight": 30}, (10, 20, 30)),
    "past a maximum between two steps": ({"stepWeight": 30, "maxWeight": 50}, (30, 60)),
    "by a step up to 100": ({"stepWeight": 40}, (40, 80, 100)),
    "a step and a list": ({"stepWeight": 50, "stepWeights": [5, 25]}, (50, 100)),
    "a step of 0 and a list": ({"stepWeight": 0, "stepWeights": [5, 25]}, (5, 25)),
    "a negative step": ({"stepWeight": -5}, ()),
    "no weights (blue/green, A/B)": ({"iterations": 10}, ()),
    "invalid values": ({"stepWeights": [5, "x", None], "stepWeight": "5"}, (5,)),
    "invalid types": ({"stepWeights": "5", "maxWeight": "50"}, ()),
}  # fmt: skip


@pytest.mark.parametrize("case", STEPS)
def test_weight_steps(case: str) -> None:
    analysis, steps = STEPS[case]
    assert canary(analysis).weight_steps == steps


@given(st.integers(1, 100), st.integers(1, 100))
def test_weight_steps_follow_the_rule_of_flagger(step: int, maximum: int) -> None:
    """Flagger adds the step while the weight is below the maximum, and never exceeds 100."""
    weight, expected = 0, []
    while weight < maximum:
        weight = min(weight + step, 100)
        expected.append(float(weight))
    assert canary({"stepWeight": step, "maxWeight": maximum}).weight_steps == tuple(expected)


def test_only_webhooks_of_pullback_count_and_the_default_type_is_rollout() -> None:
    ours, theirs = "http://pullback:x@pullback.pullback/webhooks/flagger", "http://flagger-loadtester.test/gate"
    webhooks = [
        {"name": "a", "url": f"{ours}/rollout"}, {"type": "confirm-promotion", "url": f"{ours}/confirm-promotion"},
        {"type": "confirm-traffic-increase", "url": f"{theirs}/check"}, {"type": "pre-rollout"},
        {"type": "confirm-rollout", "url": f"{ours}/pre-rollout"}, {"type": "event", "url": "http://[::1/"}, "d", None,
    ]  # fmt: skip
    assert canary({"webhooks": webhooks}).webhook_types == {"rollout", "confirm-promotion"}
    assert canary().webhook_types == frozenset()


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        # Recorded with Flagger 1.44: the status of two Canaries, and the checksum in their webhooks.
        ({"lastAppliedSpec": "694ccd665d", "trackedConfigs": {}}, "58d5f6cb46"),
        ({"lastAppliedSpec": "7955b6cc8f", "trackedConfigs": {}}, "85445c997d"),
        ({"trackedConfigs": {}}, ""),
        ({}, ""),
    ],
)
def test_the_checksum_is_computed_from_the_status(status: dict[str, Any], expected: str) -> None:
    assert compute_checksum(status) == expected


def test_the_checksum_depends_on_the_configs_but_not_on_their_order() -> None:
    configs = {"configmap/b": "1", "configmap/a": "2"}
    found = [
        compute_checksum({"lastAppliedSpec": "694ccd665d", "trackedConfigs": one})
        for one in (configs, dict(reversed(configs.items())), {**configs, "configmap/b": "3"}, {}, None)
    ]
    assert found[0] == found[1]
    assert len(set(found)) == 4
