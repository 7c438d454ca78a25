"""What a hold keeps, sets back and gives back, and what ``status`` says about it."""

import dataclasses

import pytest

from daemon.kubernetes.records import verdict_fields
from daemon.migrations.verdicts import complete_check
from daemon.model.canary import Controller
from daemon.model.hold import Hold
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.verdict import CanaryVerdict, VerdictState, write_verdict
from tests.support.builders import samples
from tests.support.messages.health import read_health

NOW = samples.after(0)
MANUAL = samples.canary(controller=Controller.NONE)
HELD = Hold(MANUAL.release, NOW, "slow", limit=20)
HEALTHY, SUSPECT = CanaryVerdict(VerdictState.HEALTHY), CanaryVerdict(VerdictState.SUSPECT, "slow")
EMPTY = CanaryVerdict(VerdictState.SUSPECT, "no pod is ready", has_no_ready_pod=True)


@pytest.mark.parametrize(
    ("fields", "verdict", "state", "words"),
    [
        ({"hold": HELD, "hold_webhook_types": frozenset({"confirm-traffic-increase"})}, SUSPECT, "blocked", "is held"),
        ({"hold": HELD, "webhook_types": frozenset({"rollback"})}, SUSPECT, "action-required", "Nothing holds"),
        ({"hold": HELD, "controller": Controller.ARGO}, SUSPECT, "action-required", "Nothing holds"),
        ({"hold": dataclasses.replace(HELD, has_no_ready_pod=True)}, EMPTY, "action-required", "Users are affected"),
        ({}, SUSPECT, "progressing", "slow (as of "),
        ({}, CanaryVerdict(VerdictState.FAILING, "crashes"), "action-required", "The canary fails"),
    ],
)
def test_the_status_follows_the_verdict(fields, verdict, state, words):
    canary = samples.canary(**fields)
    result = write_verdict(verdict, canary, holds=canary.is_held)
    check = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, NOW, result.verdict)
    health = read_health(canary, weight=20, detection=check)
    assert health.state == state
    assert words in health.why
    assert health.command


@pytest.mark.parametrize("holds", [True, False])
def test_a_stored_fact_closes_the_gates_and_only_an_old_record_needs_its_sentence(holds):
    result = write_verdict(SUSPECT, samples.canary(), holds=holds)
    stored = verdict_fields.read(verdict_fields.write(result.verdict))
    for detail, verdict in (("other words", stored), (result.detail, SUSPECT), (result.detail, None)):
        check = CheckRecord(DETECTION_GATE, "requests", result.state, detail, NOW, verdict)
        assert complete_check(check).holds_weight is holds
