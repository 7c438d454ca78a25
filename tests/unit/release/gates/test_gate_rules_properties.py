"""Properties of all gates, for random snapshots."""

import dataclasses
from collections.abc import Callable
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.model.canary import AlertPause
from daemon.model.decision import GateAnswer, GateSnapshot, Reason
from daemon.model.gate import CheckResult, CheckState, CheckStatus, GateProfile, PromotionPolicy, Stage, WebhookType
from daemon.release.gates.policy import gate_rules, stages
from daemon.release.gates.policy.approvals import evaluate_approval
from tests.support.builders import revision_samples, samples

Gate = Callable[[GateSnapshot], GateAnswer]
INCREASE_GATES: tuple[Gate, ...] = (
    gate_rules.confirm_rollout,
    gate_rules.pre_rollout,
    gate_rules.traffic_increase,
    gate_rules.promotion,
)
STAGE_GATES: tuple[Gate, ...] = (gate_rules.traffic_increase, gate_rules.promotion)
ALL_GATES: tuple[Gate, ...] = (*INCREASE_GATES, gate_rules.rollout)

NAMES = ("rev2", "rev2", "rev2", "rev1", "")
APPROVED_RECORD = revision_samples.record(annotations=revision_samples.approved_at(10))

times = st.integers(-100, 20_000).map(samples.after)
approvals = st.none() | st.builds(
    revision_samples.approval,
    revision=st.sampled_from(NAMES),
    by=st.sampled_from([("ann",), ("ann", "ben"), ()]),
    expires_at=st.none() | times,
    used_at=st.sampled_from([None, samples.ANALYSIS_START, samples.after(-3600)]),
)
advances = st.none() | st.builds(
    revision_samples.advance,
    weight=st.sampled_from([0, 5, 24, 25, 50, 100]),
    revision=st.sampled_from(NAMES),
    by=st.sampled_from(["ann", "ann", ""]),
)
texts = st.text(max_size=200) | st.text(st.sampled_from("a \n\r\x85\u2028\tü\U0001f600"), min_size=900, max_size=3000)
findings = st.builds(CheckResult, st.sampled_from(CheckState), st.just("seen"))
states = findings | st.none()
records = st.builds(
    revision_samples.record,
    started_at=st.sampled_from([samples.ANALYSIS_START, None]),
    weights=st.lists(st.tuples(st.sampled_from([0, 5, 10, 25, 50]), st.integers(0, 9_000)), max_size=4).map(
        lambda snapshot: revision_samples.weights(*sorted(snapshot, key=lambda one: one[1]))
    ),
    annotations=st.sampled_from(
        [revision_samples.approved_at(10), revision_samples.approved_at(-20_000), revision_samples.record().annotations]
    ),
)
profiles = st.builds(
    GateProfile,
    stages=st.sampled_from([(), revision_samples.STAGES, (Stage(5, 0),), (Stage(25, 600),)]),
    promotion=st.builds(PromotionPolicy, approvals=st.integers(0, 2)),
)


CANARY: dict[str, st.SearchStrategy[Any]] = {
    "revision": st.sampled_from(["", "rev3"]),
    "paused": st.just(True),
    "alert_pauses": st.sampled_from([(samples.pause(),), (samples.pause(revision="rev1"),)]),
    "weight_steps": st.sampled_from([(), (5.0, 25.0, 50.0)]),
    "webhook_types": st.sampled_from([frozenset(), frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE.value})]),
    "approval": approvals,
    "advance_request": advances,
}
SNAPSHOT: dict[str, st.SearchStrategy[Any]] = {
    "now": times,
    "profile": profiles | st.none(),
    "record": records | st.none(),
    "weight": st.sampled_from([0.0, 5.0, 10.0, 25.0, None]),
    "rollback": st.sampled_from([None, "podinfo-rev2"]),
    "fresh": st.booleans(),
    "ours": st.booleans(),
    "results": st.lists(states, max_size=3).map(
        lambda found: tuple(
            CheckStatus(f"check-{index}", finding, samples.after(0) if finding else None)
            for index, finding in enumerate(found)
        )
    ),
    "load": st.builds(revision_samples.result, st.sampled_from([*CheckState, None])),
}


@st.composite
def snapshots(draw: st.DrawFn) -> GateSnapshot:
    """A snapshot in which up to four values are random, so that the gates are open often enough."""
    random_fields = draw(st.sets(st.sampled_from([*CANARY, *SNAPSHOT]), max_size=4))
    canary = {"approval": revision_samples.approval()} | {
        name: draw(CANARY[name]) for name in CANARY if name in random_fields
    }
    store = {name: draw(SNAPSHOT[name]) for name in SNAPSHOT if name in random_fields}
    return revision_samples.gate_snapshot(canary=canary, **({"record": APPROVED_RECORD} | store))


def all_passed(results: tuple[CheckStatus, ...]) -> bool:
    return all(one.result is not None and one.result.state is CheckState.PASSED for one in results)


@settings(max_examples=300)
@given(snapshots())
def test_increase_gates_need_a_fresh_state_and_passed_checks(
    snapshot: GateSnapshot,
) -> None:
    for gate in INCREASE_GATES:
        if gate(snapshot).opened:
            assert snapshot.rollback is None, gate.__name__
            assert snapshot.fresh, gate.__name__
            assert snapshot.profile is not None, gate.__name__
            assert all_passed(snapshot.results), gate.__name__
            assert snapshot.ours or gate is gate_rules.confirm_rollout, gate.__name__


@settings(max_examples=300)
@given(snapshots())
def test_increases_wait_for_pauses_and_soak_times(
    snapshot: GateSnapshot,
) -> None:
    canary, profile = snapshot.canary, snapshot.profile
    for gate in STAGE_GATES:
        if not gate(snapshot).opened:
            continue
        assert profile is not None
        assert not canary.paused
        assert not [pause for pause in canary.alert_pauses if pause.revision == canary.revision]
        if not any(stage.soak for stage in profile.stages):
            continue
        assert snapshot.weight is not None
        if stages.find_stage(profile.stages, snapshot.weight) is None:
            continue  # below the first stage there is no soak time
        assert snapshot.record is not None
        soak = stages.find_soak(profile.stages, snapshot.record.weights, snapshot.weight, snapshot.now)
        assert soak is not None
        if soak.left > 2:
            advance = canary.advance_request
            assert advance is not None
            assert advance.by
            assert advance.revision == canary.revision != ""
            assert advance.weight > snapshot.weight


@settings(max_examples=300)
@given(snapshots())
def test_a_promotion_needs_the_conditions_of_an_increase_and_an_approval(snapshot: GateSnapshot) -> None:
    answer = gate_rules.promotion(snapshot)
    if not answer.opened:
        return
    assert gate_rules.traffic_increase(snapshot).opened
    profile, canary = snapshot.profile, snapshot.canary
    assert profile is not None
    if profile.promotion.approvals == 0:
        return
    decision = evaluate_approval(canary, snapshot.record, profile.promotion, snapshot.now, snapshot.clock_tolerance)
    assert decision.reason is answer.decision.reason is Reason.APPROVED
    assert canary.approval is not None
    assert canary.approval.revision == canary.revision != ""
    assert len(canary.approval.by) >= profile.promotion.approvals


@given(snapshots())
def test_undecided_checks_are_no_failure_if_a_later_gate_waits_for_them(snapshot: GateSnapshot) -> None:
    answer = gate_rules.rollout(snapshot)
    results = (
        *snapshot.results,
        *([snapshot.load] if snapshot.load is not None and snapshot.load.result is not None else []),
    )
    failed = [one for one in results if one.result is not None and one.result.state is CheckState.FAILED]
    if failed:
        assert (answer.opened, answer.decision.reason) == (False, Reason.CHECK_FAILED)
    elif WebhookType.CONFIRM_TRAFFIC_INCREASE in snapshot.canary.webhook_types:
        assert answer.opened
    else:
        assert answer.opened == (all_passed(results) and snapshot.profile is not None)


UNKNOWN_STATES: dict[str, Callable[[GateSnapshot], GateSnapshot]] = {
    "outdated cache": lambda snapshot: dataclasses.replace(snapshot, fresh=False),
    "unknown checksum": lambda snapshot: dataclasses.replace(snapshot, ours=False),
    "unknown weight": lambda snapshot: dataclasses.replace(snapshot, weight=None),
    "no record": lambda snapshot: dataclasses.replace(snapshot, record=None),
    "unknown profile": lambda snapshot: dataclasses.replace(snapshot, profile=None),
    "unfinished checks": lambda snapshot: dataclasses.replace(
        snapshot, results=tuple(dataclasses.replace(one, result=None, finished_at=None) for one in snapshot.results)
    ),
}


@given(snapshots())
def test_missing_knowledge_opens_no_gate(snapshot: GateSnapshot) -> None:
    for gate in INCREASE_GATES:
        if not gate(snapshot).opened:
            opened = [lost for lost, forget in UNKNOWN_STATES.items() if gate(forget(snapshot)).opened]
            assert opened == [], gate.__name__


@settings(max_examples=300)
@given(snapshots())
def test_checks_are_skipped_only_if_no_result_could_open_the_gate(snapshot: GateSnapshot) -> None:
    without = dataclasses.replace(snapshot, results=())
    if gate_rules.find_blocker(without) is not None:
        assert not gate_rules.traffic_increase(snapshot).opened
        assert not gate_rules.promotion(snapshot).opened
        assert not gate_rules.traffic_increase(without).opened


@given(snapshots(), texts, st.lists(texts, max_size=30), st.integers(0, 40))
def test_an_answer_is_one_line_of_at_most_a_kibibyte(
    snapshot: GateSnapshot, text: str, details: list[str], checks: int
) -> None:
    pauses = tuple(AlertPause(f"f{index}", samples.after(60), "rev2", text) for index in range(len(details)))
    check_states = list(CheckState)
    canary = dataclasses.replace(
        snapshot.canary,
        paused_by=text,
        paused_reason=text,
        profile=text,
        alert_pauses=pauses if snapshot.canary.alert_pauses else (),
        approval=revision_samples.approval(revision=text or "rev2", by=(text or "ann",)) if text[:1] > "m" else None,
        advance_request=revision_samples.advance(revision=text, weight=5),
    )
    results = tuple(
        CheckStatus(f"{index}-{'n' * 36}"[:40], CheckResult(check_states[index % 3], detail), samples.after(0))
        for index, detail in enumerate(details)
    ) or tuple(
        CheckStatus(f"{index}-{'n' * 36}", CheckResult(CheckState.PASSED, text), None) for index in range(checks)
    )
    store = dataclasses.replace(snapshot, canary=canary, results=results, rollback=text if snapshot.rollback else None)
    for gate in ALL_GATES:
        decision = gate(store).decision
        assert len(decision.detail.splitlines()) == 1, gate.__name__
        assert len(f"{decision.reason}: {decision.detail}\n".encode(errors="replace")) <= 1024, gate.__name__
