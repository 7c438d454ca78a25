"""The steps of the stage driver for a canary without a controller."""

import dataclasses
from typing import Any

import pytest

from daemon.model.canary import ANY_REVISION, AlertPause, Controller
from daemon.model.gate import ACCEPTANCE_GATES, CheckResult, CheckState, CheckStatus, Stage, WebhookType
from daemon.model.revision import AnnotationRecord, WeightRecord
from daemon.model.steps import Wait
from daemon.release.stage_driver import policy
from daemon.release.stage_driver.policy import (
    AskGates,
    CheckFailures,
    CheckHealth,
    NextStep,
    RemoveAdvance,
    RestartStages,
    StageInput,
    StartRollback,
)
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import PROFILE, result

ROLLOUT, INCREASE, PROMOTION = WebhookType.ROLLOUT, WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION
ACCEPTANCE = ACCEPTANCE_GATES
ALL = frozenset({*ACCEPTANCE, ROLLOUT})
ALERT = AlertPause("a790", samples.after(60), "rev2", "HighErrors")


def state(weight: float | None = 5, **changes: Any) -> StageInput:
    """Return an input with changed fields. Other names are fields of the canary."""
    input_fields = {field.name for field in dataclasses.fields(StageInput)}
    canary: dict[str, Any] = {"controller": Controller.NONE}
    canary |= {key: value for key, value in changes.items() if key not in input_fields}
    defaults: dict[str, Any] = {
        "canary": samples.canary(**canary), "weight": weight, "profile": PROFILE, "record": revision_samples.record(),
        "rollback": None, "workload": samples.workload(has_status=True), "fresh": True, "checked": ALL,
    }  # fmt: skip
    return StageInput(**defaults | {key: value for key, value in changes.items() if key in input_fields})


ADVANCE: dict[str, Any] = {"advance_request": revision_samples.advance(25)}

STEPS: dict[str, tuple[StageInput, type[NextStep] | NextStep]] = {
    "stages: at 0%": (
        state(0, stage_driven=True), AskGates((), (*ACCEPTANCE, INCREASE), 5)),
    "stages: with traffic before the acceptance": (
        state(5, stage_driven=True), AskGates((*ACCEPTANCE, ROLLOUT), (INCREASE,), 25)),
    "stages: after the acceptance": (
        state(5, stage_driven=True, accepted=frozenset(ACCEPTANCE)), AskGates((ROLLOUT,), (INCREASE,), 25)),
    "stages: at the last stage": (
        state(50, stage_driven=True, accepted=frozenset(ACCEPTANCE)), AskGates((ROLLOUT,), (PROMOTION,), 100)),
    "stages: a new revision with the weight of the previous one": (
        state(25, stage_driven=True, restarts=True, paused=True), RestartStages),
    "stages: the stable Deployment takes over the revision": (state(0, stage_driven=True, finishing=True), Wait),
    "checks: a new revision with the weight of the previous one": (
        state(25, restarts=True, accepted=frozenset(ACCEPTANCE)), CheckHealth((ROLLOUT,))),
    "stages: at 100%": (state(100, stage_driven=True, checked=frozenset()), CheckHealth((ROLLOUT,))),
    "checks: at 0%": (state(0), CheckHealth(ACCEPTANCE)),
    "checks: with traffic": (state(5, accepted=frozenset(ACCEPTANCE)), CheckHealth((ROLLOUT,))),
    "checks: none in the profile": (state(5, checked=frozenset()), Wait),
    "checks: none left at 0%": (state(0, accepted=frozenset(ACCEPTANCE)), Wait),
    "checks: repeated failures": (state(5, failed="errors failed"), StartRollback("errors failed")),
    "checks: repeated failures at 0%": (state(0, failed="errors failed"), CheckHealth),
    "no ready pod": (state(5, workload=samples.workload(has_status=True, ready_replicas=0)), Wait),
    "at 0%, with pods of the previous revision": (
        state(0, stage_driven=True, workload=samples.workload(has_status=True, pending_rollout="0 of 2 pods")), Wait),
    "with traffic, while pods start": (
        state(5, failed="errors failed", workload=samples.workload(has_status=True, pending_rollout="1 of 2 pods")),
        StartRollback("errors failed")),
    "an active rollback": (state(5, rollback="podinfo-rev2", failed="errors failed"), Wait),
    "an unknown weight": (state(None), Wait),
    "a canary of Flagger": (state(5, controller=Controller.FLAGGER, failed="errors failed"), Wait),
    "advance: waits for checks": (state(5, **ADVANCE), AskGates((*ACCEPTANCE, ROLLOUT), (INCREASE,), 25)),
    "advance: from 0%": (state(0, **ADVANCE), AskGates((), (*ACCEPTANCE, INCREASE), 25)),
    "advance: reached": (state(25, **ADVANCE), RemoveAdvance()),
    "advance: during a rollback": (state(0, rollback="podinfo-rev2", **ADVANCE), RemoveAdvance()),
    "advance: for another revision": (state(5, advance_request=revision_samples.advance(revision="rev1")), CheckHealth),
    "advance: without a person": (state(5, advance_request=revision_samples.advance(by="")), CheckHealth),
    "advance: from before this revision": (
        state(5, record=revision_samples.record(annotations=AnnotationRecord(stale_advance="25")), **ADVANCE),
        CheckHealth),
    "advance: while an alert fires": (state(5, alert_pauses=(ALERT,), **ADVANCE), CheckHealth),
    "advance: while an earlier alert fires": (
        state(5, alert_pauses=(dataclasses.replace(ALERT, revision=ANY_REVISION),), **ADVANCE), CheckHealth),
    "pause: lowered by another client": (state(1, paused=True, paused_weight=5.0), CheckHealth),
    "pause: raised during a rollback": (state(25, paused=True, paused_weight=5.0, rollback="podinfo-rev2"), Wait),
    "pause: with advance": (state(5, paused=True, paused_weight=5.0, **ADVANCE), CheckHealth),
}  # fmt: skip


@pytest.mark.parametrize(("stage_input", "step"), STEPS.values(), ids=STEPS)
def test_steps(stage_input: StageInput, step: type[NextStep] | NextStep) -> None:
    planned = policy.plan_step(stage_input)
    assert type(planned) is step if isinstance(step, type) else planned == step


def test_relevant_canaries() -> None:
    canary = samples.canary(controller=Controller.NONE)
    assert not policy.has_steps(canary, frozenset())
    assert policy.has_steps(canary, frozenset({ROLLOUT}))
    assert not policy.has_steps(samples.canary(controller=Controller.FLAGGER), ALL)


FAILED = result(CheckState.FAILED, "5% <= 1%", finished_at=samples.after(1000))


def test_each_measurement_counts_once() -> None:
    failures = CheckFailures("rev2", 5)
    for _ in range(10):
        failures = failures.add([FAILED])
    assert failures.describe(2) == ""
    again = failures.add([dataclasses.replace(FAILED, finished_at=samples.after(1005))])
    assert again.describe(2) == "errors failed 2 times in a row at 5%: 5% <= 1%"
    assert again.describe(3) == ""


def test_failures_are_counted_per_check() -> None:
    assert CheckFailures("rev2", 5).add([FAILED, dataclasses.replace(FAILED, name="latency")]).describe(2) == ""


@pytest.mark.parametrize(("state", "count"), [(CheckState.PASSED, 1), (CheckState.UNDECIDED, 2), (None, 2)])
def test_only_a_passed_check_resets_the_count(state: CheckState | None, count: int) -> None:
    between = result(state, finished_at=samples.after(1005))
    failures = (
        CheckFailures("rev2", 5)
        .add([FAILED])
        .add([between])
        .add([dataclasses.replace(FAILED, finished_at=samples.after(1010))])
    )
    assert (failures.describe(count) != "", failures.describe(count + 1)) == (True, "")


def test_another_weight_or_revision_resets_the_count() -> None:
    failures = CheckFailures("rev2", 5).add([FAILED])
    assert failures.at("rev2", 5).describe(1)
    assert not failures.at("rev2", 25).describe(1)
    assert not failures.at("rev3", 5).describe(1)


def _failures(*, is_definite: bool) -> CheckFailures:
    failed = CheckResult(CheckState.FAILED, "not signed", is_definite=is_definite)
    return CheckFailures("rev2", 5).add([CheckStatus("signature", failed, samples.after(1))])


def test_only_a_definite_failure_needs_no_repetition() -> None:
    assert _failures(is_definite=True).describe(3) == "signature failed at 5%: not signed"
    assert _failures(is_definite=False).describe(3) == ""


@pytest.mark.parametrize(("seconds", "pause"), [(5, 10), (27, 3), (30, 10), (90, 10)])
def test_the_next_pass_is_no_later_than_the_end_of_the_soak(seconds, pause):
    profile = dataclasses.replace(PROFILE, stages=(Stage(5, 30),))
    record = dataclasses.replace(revision_samples.record(), weights=(WeightRecord(5, samples.after(0)),))
    soaking = state(5, stage_driven=True, profile=profile, record=record)
    assert policy.find_pause(soaking, 10, samples.after(seconds)) == pause
