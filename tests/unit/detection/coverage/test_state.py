"""The protection state, and what the status says about it."""

import pytest

from daemon.model import protection
from daemon.model.protection import Evidence, Link
from tests.support.builders.samples import after, canary
from tests.support.messages.health import read_health

YES, NO, UNKNOWN = Link(True, "seen"), Link(False, "missing", "add it"), Link(None, "no answer")


def checked(requests=YES, alerts=YES, write=YES, **changes):
    evidence = Evidence(after(0), requests, alerts, write, was_protected=True)
    return canary(**{"protection": evidence.dump(), "webhook_types": frozenset({"rollback"})} | changes)


@pytest.mark.parametrize(
    ("subject", "expected"),
    [
        (checked(), "protected by requests and alerts"),
        (checked(requests=NO), "protected by alerts"),
        (checked(alerts=UNKNOWN), "protected by requests"),
        (checked(NO, NO), "not protected"),
        (checked(NO, UNKNOWN), "unknown"),
        (checked(write=NO), "not protected"),
        (checked(write=UNKNOWN), "unknown"),
        (checked(skips_analysis=True), "not protected"),
        (checked(webhook_types=frozenset()), "not protected"),
        *((checked(protection=one), "unknown") for one in ("", "requested", "[]", '{"at": 1}', "[" * 5000)),
    ],
)
def test_each_link_needs_evidence(subject, expected):
    assert protection.evaluate(subject, after(60)).headline == expected


def test_the_signal_that_works_is_named_first():
    assert str(protection.evaluate(checked(requests=NO), after(60))) == "protected by alerts: seen; missing"


def test_evidence_does_not_outlive_the_daemon():
    assert protection.evaluate(checked(), after(1000)).headline == "unknown"
    assert protection.evaluate(checked(), after(60), is_running=False).headline == "not protected"


@pytest.mark.parametrize(
    ("subject", "state", "why"),
    [
        (checked(), "progressing", "No problem is known. Protected by requests and alerts."),
        (checked(NO, NO), "action-required", "Not protected: missing; missing."),
        (canary(skips_analysis=True), "progressing", "Not protected: skipAnalysis is true"),
    ],
)
def test_a_release_without_protection_is_a_known_problem(subject, state, why):
    health = read_health(subject, weight=10, protection=protection.evaluate(subject, after(60)))
    assert (health.state, health.why[: len(why)]) == (state, why)
