"""The answer of each gate, as a table of cases. ``test_gate_rules_properties`` tests random snapshots."""

import dataclasses
import inspect
import re
from collections.abc import Callable
from typing import Any

import pytest

from daemon.model.canary import Controller
from daemon.model.decision import GateAnswer, GateSnapshot, Reason, closed_as_unknown
from daemon.model.gate import CheckState, GateProfile, PromotionPolicy, Stage, WebhookType
from daemon.model.revision import GateRecord
from daemon.release.gates.policy import approvals, gate_rules
from daemon.release.gates.policy.gate_rules import confirm_rollout, pre_rollout, promotion, rollout
from daemon.release.gates.policy.gate_rules import traffic_increase as increase
from daemon.util.parsing import formats
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import PROFILE, SOAK_END, gate_snapshot, result

Gate = Callable[[GateSnapshot], GateAnswer]
FAILED, UNDECIDED = result(CheckState.FAILED, "5% <= 1%"), result(CheckState.UNDECIDED, "no result: no answer")
RUNNING = result(None)
ALL_WEBHOOKS: dict[str, Any] = {"webhook_types": frozenset({"confirm-traffic-increase", "confirm-promotion"})}
ONLY_ROLLOUT_WEBHOOK: dict[str, Any] = {"webhook_types": frozenset({"rollout"})}
APPROVED: dict[str, Any] = {"canary": {"approval": revision_samples.approval()}}
EARLY = samples.after(1500)
"""10 minutes after the start of the soak time of 30 minutes at 5%."""


def soaking(**changes: Any) -> GateSnapshot:
    return gate_snapshot(now=EARLY, **changes)


CASES: dict[str, tuple[Gate, GateSnapshot, bool, Reason, str]] = {
    # -- confirm-rollout
    "confirm-rollout without checks": (
        confirm_rollout, gate_snapshot(results=()), True, Reason.OPEN, "no rollback is active"),
    "confirm-rollout of a new version during a revert": (
        confirm_rollout, gate_snapshot(skips_other_version=True), False, Reason.REVERT_IN_PROGRESS,
        "a revert has not ended, and Flagger would promote this version without an analysis"),
    "confirm-rollout with a passed check": (
        confirm_rollout, gate_snapshot(), True, Reason.OPEN, "passed: errors"),
    "confirm-rollout with a running check": (
        confirm_rollout, gate_snapshot(results=(dataclasses.replace(RUNNING, started_at=samples.after(2670)),)), False,
        Reason.CHECK_RUNNING, "errors: running for 30 s"),
    "confirm-rollout with a check that has not started": (
        confirm_rollout, gate_snapshot(results=(RUNNING,)), False, Reason.CHECK_RUNNING, "errors: no result yet"),
    "confirm-rollout with a failed check": (
        confirm_rollout, gate_snapshot(results=(FAILED,)), False, Reason.CHECK_FAILED, "errors: 5% <= 1%"),
    "confirm-rollout with an undecided check": (
        confirm_rollout, gate_snapshot(results=(UNDECIDED,)), False, Reason.CHECK_UNDECIDED,
        "errors: no result: no answer"),
    "a failed check comes first": (
        confirm_rollout, gate_snapshot(results=(UNDECIDED, RUNNING, FAILED)), False, Reason.CHECK_FAILED,
        "errors: 5% <= 1%"),
    "a running check comes before an undecided one": (
        confirm_rollout, gate_snapshot(results=(UNDECIDED, RUNNING)), False, Reason.CHECK_RUNNING,
        "errors: no result yet"),
    "confirm-rollout during a rollback": (
        confirm_rollout, gate_snapshot(rollback="podinfo-rev2"), False, Reason.ROLLBACK_ACTIVE,
        "Rollback podinfo-rev2 of revision rev2 is active; to end it: pullback release podinfo -n shop"),
    "confirm-rollout with an outdated cache": (
        confirm_rollout, gate_snapshot(fresh=False), False, Reason.STATE_UNKNOWN,
        "the known state of the canary is outdated or incomplete"),
    "confirm-rollout with an unknown profile": (
        confirm_rollout, gate_snapshot(profile=None, canary={"profile": "paymnts"}), False, Reason.UNKNOWN_PROFILE,
        "annotation pullback.dev/profile names 'paymnts', which is not in gates.profiles"),
    "confirm-rollout of a paused canary": (
        confirm_rollout, gate_snapshot(canary={"paused": True}), True, Reason.OPEN, "passed: errors"),
    # -- pre-rollout
    "pre-rollout with a passed check": (pre_rollout, gate_snapshot(), True, Reason.OPEN, "passed: errors"),
    "pre-rollout with a failed check": (pre_rollout, gate_snapshot(results=(FAILED,)), False, Reason.CHECK_FAILED,
        "errors: 5% <= 1%"),
    "pre-rollout with an unknown checksum": (
        pre_rollout, gate_snapshot(ours=False), False, Reason.STATE_UNKNOWN,
        "the checksum of the webhook is not known to belong to revision rev2"),
    "pre-rollout during a rollback": (
        pre_rollout, gate_snapshot(rollback="podinfo-rev2"), False, Reason.ROLLBACK_ACTIVE,
        "Rollback podinfo-rev2 of revision rev2 is active; to end it: pullback release podinfo -n shop"),
    # -- rollout
    "rollout with a passed check": (rollout, gate_snapshot(), True, Reason.OPEN, "passed: errors"),
    "rollout without checks": (rollout, gate_snapshot(results=()), True, Reason.OPEN, "no checks are configured"),
    "rollout with a failed check": (rollout, gate_snapshot(results=(FAILED,)), False, Reason.CHECK_FAILED,
        "errors: 5% <= 1%"),
    "rollout with an undecided check, and a later gate": (
        rollout, gate_snapshot(results=(UNDECIDED,)), True, Reason.CHECK_UNDECIDED, "errors: no result: no answer"),
    "rollout with an unknown profile, and a later gate": (
        rollout, gate_snapshot(profile=None, canary={"profile": "x"}), True, Reason.UNKNOWN_PROFILE,
        "annotation pullback.dev/profile names 'x', which is not in gates.profiles"),
    "rollout with an undecided check, without a later gate": (
        rollout, gate_snapshot(results=(UNDECIDED,), canary=ONLY_ROLLOUT_WEBHOOK), False, Reason.CHECK_UNDECIDED,
        "errors: no result: no answer"),
    "rollout with a running load test": (
        rollout, gate_snapshot(load=result(None, name="hey", started_at=samples.after(2640))), True, Reason.OPEN,
        "passed: errors; load hey: running for 60 s"),
    "rollout with a failed load test": (
        rollout, gate_snapshot(load=dataclasses.replace(FAILED, name="hey")), False, Reason.CHECK_FAILED,
        "hey: 5% <= 1%"),
    # -- confirm-traffic-increase
    "increase after the soak time": (increase, gate_snapshot(), True, Reason.OPEN, "passed: errors"),
    "increase without checks": (increase, gate_snapshot(results=()), True, Reason.OPEN, "all conditions are met"),
    "increase during the soak time": (
        increase, soaking(), False, Reason.SOAKING, "5% for 10 min of 30 min, 20 min left"),
    "increase 3 seconds before the end of the soak time": (
        increase, gate_snapshot(now=samples.after(2697)), False, Reason.SOAKING, "5% for 30 min of 30 min, 3.0 s left"),
    "increase one second before the end of the soak time, because Flagger asks at a fixed interval": (
        increase, gate_snapshot(now=samples.after(2699)), True, Reason.OPEN, "passed: errors"),
    "increase one second before the end of the soak time without Flagger": (
        increase, gate_snapshot(now=samples.after(2699), canary={"controller": Controller.NONE}), False, Reason.SOAKING,
        "5% for 30 min of 30 min, 1.0 s left"),
    "increase from a weight that is no step": (
        increase, gate_snapshot(canary={"weight_steps": (10.0, 25.0, 50.0), "uses_step_weights": True}), False,
        Reason.WEIGHT_IS_NO_STEP,
        ("5% is not in stepWeights (10, 25, 50), and Flagger would continue with 100%; set the weight to 0 to continue "
         "with the first step")),
    "last increase without a webhook for the approval": (
        increase, gate_snapshot(canary={"weight_steps": (5.0,)}), False, Reason.APPROVAL_MISSING,
        "an approval is required, but the Canary has no confirm-promotion webhook to Pullback"),
    "advance to 25%": (
        increase, soaking(canary={"advance_request": revision_samples.advance(25)}), True, Reason.OPEN,
        "passed: errors"),
    "advance to 20%, below the next step": (
        increase, soaking(canary={"advance_request": revision_samples.advance(20)}), False, Reason.SOAKING,
        "5% for 10 min of 30 min, 20 min left"),
    "advance without a person": (
        increase, soaking(canary={"advance_request": revision_samples.advance(by="")}), False, Reason.SOAKING,
        "5% for 10 min of 30 min, 20 min left; advance-to is ignored without pullback.dev/advance-by"),
    "advance for another revision": (
        increase, soaking(canary={"advance_request": revision_samples.advance(revision="rev1")}), False, Reason.SOAKING,
        "5% for 10 min of 30 min, 20 min left; advance-to is for revision rev1"),
    "advance without a revision": (
        increase, soaking(canary={"advance_request": revision_samples.advance(revision="")}), False, Reason.SOAKING,
        "5% for 10 min of 30 min, 20 min left"),
    "advance with a failed check": (
        increase, soaking(canary={"advance_request": revision_samples.advance()}, results=(FAILED,)), False,
        Reason.CHECK_FAILED,
        "errors: 5% <= 1%"),
    "the weight is not recorded yet": (
        increase, gate_snapshot(record=revision_samples.record(weights=revision_samples.weights((0, 0)))), False,
        Reason.STATE_UNKNOWN,
        "the weight 5% is not recorded yet"),
    "without a record": (
        increase, gate_snapshot(record=None), False, Reason.STATE_UNKNOWN,
        "revision rev2 has no record yet, so the soak time is unknown"),
    "without a record, for a DaemonSet": (
        increase, gate_snapshot(record=None, canary={"workload_kind": "DaemonSet"}), False, Reason.STATE_UNKNOWN,
        "Pullback records revisions of Deployments only, not of a DaemonSet, so the soak time is unknown"),
    "unknown weight": (
        increase, gate_snapshot(weight=None), False, Reason.STATE_UNKNOWN,
        "the weight on the routes is unknown, so this increase can be one that needs an approval"),
    "unknown weight, with a webhook for the approval": (
        increase, gate_snapshot(weight=None, canary=ALL_WEBHOOKS), False, Reason.STATE_UNKNOWN,
        "the weight on the routes is unknown, so the soak time is unknown"),
    "unknown weight without a soak time": (
        increase, gate_snapshot(weight=None, canary=ALL_WEBHOOKS, profile=GateProfile(stages=(Stage(5, 0),))), True,
        Reason.OPEN, "passed: errors"),
    "paused without a name": (
        increase, gate_snapshot(canary={"paused": True}), False, Reason.PAUSED,
        "paused by a person (annotation pullback.dev/paused)"),
    "paused with a name and a reason": (
        increase, gate_snapshot(canary={"paused": True, "paused_by": "ann", "paused_reason": "lunch"}), False,
        Reason.PAUSED, "paused by ann: lunch"),
    "paused by an alert": (
        increase, gate_snapshot(canary={"alert_pauses": (samples.pause(),)}), False, Reason.ALERT_PAUSES,
        "waiting for alerts to end: HighLatency since 07:01:00Z"),
    "paused by an alert for an earlier revision": (
        increase, gate_snapshot(canary={"alert_pauses": (samples.pause(revision="rev1"),)}), True, Reason.OPEN,
        "passed: errors"),
    "increase with a failed check": (
        increase, gate_snapshot(results=(FAILED,)), False, Reason.CHECK_FAILED, "errors: 5% <= 1%"),
    "increase with an old failure": (
        increase, gate_snapshot(results=(dataclasses.replace(FAILED, finished_at=samples.after(2580)),)), False,
        Reason.CHECK_FAILED,
        "errors: 5% <= 1% (2 min ago)"),
    # -- confirm-promotion
    "promotion without an approval": (
        promotion, gate_snapshot(), False, Reason.APPROVAL_MISSING,
        "revision rev2 is not approved: pullback approve podinfo -n shop --reason ..."),
    "approved promotion": (promotion, gate_snapshot(**APPROVED), True, Reason.APPROVED,
        "revision rev2 approved by ann"),
    "promotion that needs no approval": (
        promotion, gate_snapshot(profile=revision_samples.with_promotion(PromotionPolicy(approvals=0))), True,
        Reason.OPEN,
        "passed: errors"),
    "promotion with an approval of another revision": (
        promotion, gate_snapshot(canary={"approval": revision_samples.approval(revision="rev1")}), False,
        Reason.APPROVAL_OF_ANOTHER_REVISION,
        "the approval is for revision rev1, not for rev2: pullback approve podinfo -n shop --reason ..."),
    "promotion with an expired approval": (
        promotion, gate_snapshot(canary={"approval": revision_samples.approval(expires_at=SOAK_END)}), False,
        Reason.APPROVAL_EXPIRED,
        "the approval expired at 2026-11-23 07:45:00Z: pullback approve podinfo -n shop --reason ..."),
    "promotion with a used approval": (
        promotion, gate_snapshot(canary={"approval": revision_samples.approval(used_at=samples.after(-3600))}), False,
        Reason.APPROVAL_USED,
        "the approval was used for an earlier promotion: pullback approve podinfo -n shop --reason ..."),
    "approved promotion during the soak time": (
        promotion, soaking(**APPROVED), False, Reason.SOAKING, "5% for 10 min of 30 min, 20 min left"),
    "approved promotion with a failed check": (
        promotion, gate_snapshot(**APPROVED, results=(FAILED,)), False, Reason.CHECK_FAILED, "errors: 5% <= 1%"),
    "approved promotion during a rollback": (
        promotion, gate_snapshot(**APPROVED, rollback="podinfo-rev2"), False, Reason.ROLLBACK_ACTIVE,
        "Rollback podinfo-rev2 of revision rev2 is active; to end it: pullback release podinfo -n shop"),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_answers(case: str) -> None:
    gate, snapshot, opened, reason, detail = CASES[case]
    answer = gate(snapshot)
    assert (answer.opened, answer.decision.reason, answer.decision.detail) == (opened, reason, detail)


def test_the_table_contains_every_reason() -> None:
    source = "".join(inspect.getsource(code) for code in (gate_rules, closed_as_unknown, approvals))
    assert {Reason[name] for name in re.findall(r"\bReason\.([A-Z_]+)", source)} == {case[3] for case in CASES.values()}


def test_every_failed_check_is_named() -> None:
    results = tuple(result(CheckState.FAILED, f"{'long ' * 500}", name=f"check-{number}") for number in range(20))
    detail = increase(gate_snapshot(results=results)).decision.detail
    assert [name for name in (one.name for one in results) if f"{name}: long" not in detail] == []


@pytest.mark.parametrize("pending", ["x", "ü", "漢", "🔥"])
@pytest.mark.parametrize("count", [2, 3, 20])
def test_failed_checks_are_named_in_any_script(pending: str, count: int) -> None:
    results = tuple(result(CheckState.FAILED, pending * 300, name=f"check-{number}") for number in range(count))
    decision = increase(gate_snapshot(results=results)).decision
    answer = f"{decision.reason}: {decision.detail}".encode()[:1023].decode()
    assert [f"{one.name}: {pending}" in answer for one in results] == [True] * count


def test_of_many_failed_checks_the_first_are_named() -> None:
    results = tuple(result(CheckState.FAILED, "no", name=f"{number:02}-{'n' * 37}") for number in range(32))
    answer = increase(gate_snapshot(results=results)).decision.detail
    assert [one.name in answer for one in results] == [True] * 20 + [False] * 12
    assert answer.endswith(" and 12 more")


@pytest.mark.parametrize("gate", [pre_rollout, rollout, increase])
def test_old_results_are_shown_with_their_age(gate: Gate) -> None:
    results = result(finished_at=samples.after(2700 - 61)), result(name="latency", finished_at=samples.after(2700 - 59))
    assert gate(gate_snapshot(results=results)).decision.detail == "passed: errors (61 s ago), latency"


def test_a_long_detail_is_shown_with_its_age() -> None:
    old = result(CheckState.FAILED, "long " * 500, finished_at=samples.after(2400))
    assert increase(gate_snapshot(results=(old,))).decision.detail.endswith("(5 min ago)")


@pytest.mark.parametrize(
    ("changes", "seconds"),
    [
        ({}, 1800.0),
        ({"now": samples.after(910)}, 60.0),
        ({"now": samples.after(1500)}, 600.0),
        ({"now": samples.after(9000)}, 1800.0),
        ({"record": None}, 60.0),
        ({"weight": None}, 60.0),
        ({"weight": 25.0}, 60.0),
        ({"profile": GateProfile()}, 60.0),
    ],
    ids=str,
)
def test_the_window_of_the_success_criteria(changes: dict[str, Any], seconds: float) -> None:
    snapshot = gate_snapshot(**changes)
    assert (
        gate_rules.criteria_window(snapshot.profile or PROFILE, snapshot.record, snapshot.weight, snapshot.now)
        == seconds
    )


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(0, "0.0 s"), (9.94, "9.9 s"), (10, "10 s"), (119, "119 s"), (120, "2 min"), (1790, "30 min"),
     (7140, "119 min"), (7200, "2 h"), (7500, "2 h 5 min"), (90000, "25 h")],
)  # fmt: skip
def test_duration_texts(seconds: float, text: str) -> None:
    assert formats.describe_duration(seconds) == text


def test_a_restored_version_is_not_checked_again() -> None:
    snapshot = revision_samples.gate_snapshot(results=(revision_samples.result(CheckState.FAILED),))
    assert not gate_rules.confirm_rollout(snapshot).opened
    assert gate_rules.confirm_rollout(dataclasses.replace(snapshot, is_revert=True)).opened


def test_a_reader_without_the_settings_of_the_daemon_gets_its_recorded_answer() -> None:
    gate = WebhookType.CONFIRM_TRAFFIC_INCREASE
    recorded = GateRecord(gate, False, Reason.SOAKING, "5% for 9 s of 10 s, 1 s left", samples.after(909))
    snapshot = gate_snapshot(record=revision_samples.record(gates=(recorded,)))
    answer = gate_rules.repeat_recorded(snapshot, gate)
    assert (answer.opened, answer.decision.reason) == (False, Reason.SOAKING)
    assert answer.decision.detail == "as the daemon recorded it at 07:15:09Z: 5% for 9 s of 10 s, 1 s left"
    assert gate_rules.repeat_recorded(snapshot, WebhookType.CONFIRM_PROMOTION).decision.reason is Reason.STATE_UNKNOWN


def test_a_recorded_answer_from_before_the_approval_is_not_repeated() -> None:
    gate = WebhookType.CONFIRM_PROMOTION
    recorded = GateRecord(gate, False, Reason.APPROVAL_MISSING, "revision rev2 is not approved", samples.after(909))
    record = revision_samples.record(gates=(recorded,))
    for approval, reason in ((None, Reason.APPROVAL_MISSING), (revision_samples.approval(), Reason.STATE_UNKNOWN)):
        snapshot = gate_snapshot(record=record, canary={"approval": approval})
        assert gate_rules.repeat_recorded(snapshot, gate).decision.reason is reason
