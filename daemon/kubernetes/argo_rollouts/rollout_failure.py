"""Reads from ``status.message`` of a Rollout why Argo Rollouts has stopped its release."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.util.parsing.lenient import text
from daemon.util.redaction import redact_known_secrets

_MAX_MESSAGE_LENGTH = 4096
_ABORT = re.compile(r"Rollout aborted update to revision \d+(?:: (?P<reason>.*))?", re.DOTALL)
_METRIC = re.compile(
    r'[Mm]etric "(?P<name>[^"]*)" assessed (?P<result>\w+) due to ?(?P<count>[^:]*)'
    r'(?:: "Error Message: (?P<error>.*))?',
    re.DOTALL,
)
_INVALID = "InvalidSpec: "
_TIMED_OUT = "has timed out progressing."
_CONTROLLER_MANAGER = "rollouts-controller"


def read_failure(
    spec: Mapping[str, Any], status: Mapping[str, Any], abort_owners: Collection[str]
) -> ControllerFailure | None:
    """Reads why a Rollout is ``Degraded``. ``abort_owners`` are the field managers of ``status.abort``."""
    message = text(status.get("message"))[:_MAX_MESSAGE_LENGTH]
    if message.startswith("ProgressDeadlineExceeded"):
        return ControllerFailure(FailureKind.DEADLINE)
    if message.startswith(_INVALID):
        # The status shows it without a record, so no leader redacts it.
        quote = redact_known_secrets(message.removeprefix(_INVALID).split(" is invalid: ", 1)[-1])
        return ControllerFailure(FailureKind.INVALID_SPEC, quote=quote)

    abort = _ABORT.search(message)
    if abort is None:
        return ControllerFailure(FailureKind.UNKNOWN, quote=message) if status.get("abort") else None
    if abort["reason"]:
        return _read_reason(abort["reason"])
    # The reason exists only during the pass that aborts. If a later pass writes the message, it has none.
    is_by_deadline = spec.get("progressDeadlineAbort") and _CONTROLLER_MANAGER in abort_owners
    return ControllerFailure(FailureKind.DEADLINE if is_by_deadline else FailureKind.ABORT)


def _read_reason(reason: str) -> ControllerFailure:
    if metric := _METRIC.search(reason):
        kind = FailureKind.MEASUREMENT if metric["result"] == "Error" else FailureKind.CHECK
        return ControllerFailure(kind, metric["name"], (metric["error"] or metric["count"]).removesuffix('"'))
    if reason.endswith(_TIMED_OUT):
        return ControllerFailure(FailureKind.DEADLINE)
    return ControllerFailure(FailureKind.CHECK, quote=reason)
