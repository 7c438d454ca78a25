"""The reason in the record of a revision that its controller has failed."""

import pytest

from daemon.kubernetes.events import read_event
from daemon.model.canary import CanaryPhase
from daemon.model.pod_start import PodStart, StartCause
from daemon.model.revision import EntryKind, Milestones, TimelineEntry
from daemon.rollback.policy import failure_reason
from daemon.util.redaction import DEFAULT_PATTERNS, Redactor, compile_patterns
from tests.support.builders import revision_samples, samples
from tests.support.builders.rollouts import read_rollout
from tests.support.cluster import argo_rollout_setup

REDACT = Redactor(compile_patterns(DEFAULT_PATTERNS)).redact
FAILED_AT = samples.after(600)
HALT = "Halt podinfo.shop advancement"
SMOKE_TEST = f"{HALT} external check smoke-test failed 404: Not Found"
NOT_READY = "canary deployment podinfo.shop not ready: waiting for rollout to finish"
ABORTED = "RolloutAborted: Rollout aborted update to revision 2"
CRASH = PodStart(StartCause.CRASH, samples.after(10), "container app crashes with exit code 3")


def explain(messages=None, canary=None, **fields):
    """``messages`` are Events by their seconds after the start of the analysis."""
    canary = canary or samples.canary(CanaryPhase.FAILED, analysis_started_at=FAILED_AT, weight_steps=(5.0,))
    events = [
        read_event({"lastTimestamp": samples.after(seconds).isoformat(), "message": message})
        for seconds, message in (messages or {}).items()
    ]
    record = revision_samples.record(**fields)
    failure = failure_reason.find_failure(canary, record, events, FAILED_AT, REDACT)
    return failure_reason.describe(failure, canary, record)


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        (SMOKE_TEST, "the check smoke-test of Flagger failed: 404: Not Found"),
        (f"(combined from similar events): {SMOKE_TEST}", "smoke-test"),
        (f"{HALT} pre-rollout check load test failed a\nb", "the check load test of Flagger failed: a b"),
        (f"{HALT} success rate 87.50% < 99%", "success rate of Flagger failed: 87.50% < 99%"),
        (f"{HALT} 404s percentage 6.20 > 5", "404s percentage of Flagger failed: 6.20 > 5"),
        ("Halt advancement no values found for custom metric: orders: no values found", "orders of Flagger could not"),
        ("Halt advancement no values found for istio metric request-duration probably", "request-duration of Flagger"),
        (
            "Metric query failed for orders: timeout",
            "timeout. Either the check is broken, or the canary has answered no request successfully",
        ),
        ("Prometheus query failed: no such host", "could not be measured: Prometheus query failed: no such host"),
    ],
)
def test_flaggers_last_failed_check_is_named(message, expected):
    gate = f"{HALT} waiting for traffic increase approval pullback-confirm-traffic-increase"
    assert expected in explain({5: NOT_READY, 60: f"{HALT} other 2.00 > 1", 540: message, 599: gate})


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("Rollback check gate passed", "the webhook gate told Flagger to roll back"),
        ("podinfo-primary.shop not ready: waiting", "the pods of podinfo-primary were not ready"),
        (NOT_READY, "progress deadline"),
    ],
)
def test_an_event_of_the_last_pass_overrules_an_earlier_check(message, expected):
    assert expected in explain({60: SMOKE_TEST, 600: message})


def test_stored_facts_replace_missing_events():
    assert CRASH.detail in explain({60: SMOKE_TEST}, pod_start=CRASH)
    assert "Which one is unknown" in explain({5: NOT_READY}, milestones=Milestones(has_failed_checks=True))
    assert "smoke-test" in explain(timeline=(TimelineEntry(samples.after(540), EntryKind.FLAGGER, "", SMOKE_TEST),))


def test_events_of_the_start_or_of_an_earlier_release_explain_nothing():
    assert explain({-60: SMOKE_TEST, 5: NOT_READY}).endswith("its reason is unknown")


def test_only_a_canary_without_any_path_never_had_users():
    at_zero = revision_samples.weights((0, 0))
    assert explain(weights=at_zero).endswith("Users never got this version")
    assert "never" not in explain(weights=revision_samples.weights((0, 0), (5, 60), (0, 600)))
    assert "never" not in explain(weights=())
    assert "never" not in explain(canary=samples.canary(CanaryPhase.FAILED, weight_steps=()), weights=at_zero)


def test_the_answer_of_a_webhook_is_redacted_and_limited():
    reason = explain({540: f"{SMOKE_TEST} POST http://ann:hunter2@tester/ " + "word " * 5000})
    assert "hunter2" not in reason
    assert len(reason) < 300


@pytest.mark.parametrize(
    ("message", "manager", "expected"),
    [
        (ABORTED, "kubectl-argo-rollouts", "was aborted by a person"),
        (ABORTED, "rollouts-controller", CRASH.detail + ". Argo Rollouts ended"),
        (f'{ABORTED}: ReplicaSet "cart-1" has timed out progressing.', "", "progress deadline"),
        (
            f'{ABORTED}: Metric "errors" assessed Failed due to failed (1) > failureLimit (0)',
            "",
            "the check errors of Argo Rollouts failed: failed (1) > failureLimit (0)",
        ),
        (
            (
                f'{ABORTED}: Step-based analysis phase error/failed: Metric "smoke-test" assessed Error due to '
                "consecutiveErrors (5) > consecutiveErrorLimit (4): "
                '"Error Message: received non 2xx response code: 404"'
            ),
            "",
            "smoke-test of Argo Rollouts could not be measured: received non 2xx response code: 404. Either the check",
        ),
        (f"{ABORTED}: Step Plugin 2 (scan) failed: no", "", "Step Plugin 2 (scan) failed: no"),
        ("", "", "its reason is unknown"),
    ],
)
def test_the_message_of_a_rollout_has_its_reason(message, manager, expected):
    rollout = argo_rollout_setup.rollout("shop", argo_rollout_setup.BY_SERVICES)
    rollout["spec"]["progressDeadlineAbort"] = True
    rollout["metadata"]["managedFields"] = [{"manager": manager, "fieldsV1": {"f:status": {"f:abort": {}}}}]
    rollout["status"] = argo_rollout_setup.status("Degraded", message=message)
    assert expected in explain(canary=read_rollout(rollout, lambda *_: None), pod_start=CRASH)


def test_what_the_status_quotes_from_a_rollout_is_redacted():
    rollout = argo_rollout_setup.rollout("shop", argo_rollout_setup.BY_SERVICES)
    run = {"name": "cart-1", "status": "Error", "message": "password=hunter2"}
    message = 'InvalidSpec: The Rollout "cart" is invalid: spec.args: password=hunter2'
    rollout["status"] = {"phase": "Degraded", "message": message, "canary": {"currentStepAnalysisRunStatus": run}}
    canary = read_rollout(rollout, lambda *_: None)
    assert canary.failure.quote.startswith("spec.args")
    assert "hunter2" not in canary.failure.quote + canary.analysis.text
