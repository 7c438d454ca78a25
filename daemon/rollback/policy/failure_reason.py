"""Says why a controller has failed a revision."""

import datetime
from collections.abc import Callable, Iterable

from daemon.model.canary import Canary
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.event import Event
from daemon.model.revision import CanaryRevision
from daemon.rollback.policy import flagger_events
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.text import quote_line

_MAX_NAME_LENGTH = 63
_MAX_QUOTE_LENGTH = 240


def needs_events(canary: Canary) -> bool:
    return controller_of(canary).traits.explains_in_events and not canary.promotion_failed


def find_failure(
    canary: Canary,
    record: CanaryRevision,
    events: Iterable[Event],
    now: datetime.datetime,
    redact: Callable[[str], str],
) -> ControllerFailure:
    """Finds out why the controller has failed the revision. The texts of the result are redacted and shortened, so they
    are ready to be stored."""
    if canary.promotion_failed:
        return ControllerFailure(FailureKind.STABLE_NOT_READY)
    if needs_events(canary):
        # In the phase Failed, this time is that of the failure, by the same clock as the Events.
        failure = flagger_events.find_failure(record, events, canary.analysis_started_at or now)
    else:
        failure = canary.failure or ControllerFailure(FailureKind.UNKNOWN)
    return failure._replace(
        check=quote_line(redact(failure.check), _MAX_NAME_LENGTH),
        quote=quote_line(redact(failure.quote), _MAX_QUOTE_LENGTH),
    )


def had_no_users(canary: Canary, record: CanaryRevision) -> bool:
    """Whether no user has reached the revision. False if that is unknown: an A/B test, a mirror and an opt-in rule send
    requests without a weight."""
    has_only_weights = bool(canary.weight_steps or canary.is_promoted_without_users) and not record.opt_in_rules
    stayed_at_zero = bool(record.weights) and not any(step.weight for step in record.weights)
    return has_only_weights and stayed_at_zero and not canary.promotion_failed


def describe(failure: ControllerFailure, canary: Canary, record: CanaryRevision) -> str:
    sentences = _describe_cause(failure, canary, record)
    if had_no_users(canary, record):
        sentences.append(f"Users never got this version{' in this attempt' if record.attempt > 1 else ''}")
    return ". ".join(sentences)


def _describe_cause(failure: ControllerFailure, canary: Canary, record: CanaryRevision) -> list[str]:
    controller = canary.controller
    start = record.pod_start
    check = f"the check {failure.check} of {controller}" if failure.check else f"a check of {controller}"
    quote = f": {failure.quote}" if failure.quote else ""
    gave_up = f"{controller} ended the release at its progress deadline"
    match failure.kind:
        case FailureKind.DEADLINE if start is not None:
            return [f"the new pods did not start: {start.detail}", gave_up]
        case FailureKind.DEADLINE:
            return [f"{gave_up}{quote}", "What has delayed it is unknown"]
        case FailureKind.STABLE_NOT_READY:
            cause = f": {start.detail}" if start is not None and start.is_promotion else quote
            return [f"the pods of {canary.stable_workload} were not ready{cause}", gave_up]
        case FailureKind.CHECK if failure.check or failure.quote:
            return [f"{check} failed{quote}"]
        case FailureKind.CHECK:
            return [f"{check} failed too often", "Which one is unknown, because Pullback has found no Event about it"]
        case FailureKind.MEASUREMENT:
            return [
                f"{check} could not be measured{quote}",
                "Either the check is broken, or the canary has answered no request successfully",
            ]
        case FailureKind.WEBHOOK:
            return [f"the webhook {failure.check} told {controller} to roll back"]
        case FailureKind.ABORT:
            before = [f"Its pods did not start: {start.detail}"] if start is not None and start.is_fault else []
            return ["the Rollout was aborted by a person or a script, without a reason", *before]
        case FailureKind.UNKNOWN | FailureKind.INVALID_SPEC:
            return [f"{controller} has failed the revision{quote or ', and its reason is unknown'}"]
