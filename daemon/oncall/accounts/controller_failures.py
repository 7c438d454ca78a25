"""The parts of a rollback's account that depend on why the controller has ended the release."""

from collections.abc import Sequence

from daemon.model.account import Account, Advice
from daemon.model.canary import Canary
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.oncall.accounts import advice, pod_starts, words
from daemon.oncall.accounts.rollback_state import find_analysis

_OUTCOMES = {
    FailureKind.DEADLINE: "missed its progress deadline",
    FailureKind.CHECK: "failed a check",
    FailureKind.MEASUREMENT: "could not be checked",
    FailureKind.ABORT: "was aborted",
}
_REMEDIES = {
    FailureKind.CHECK: "Deploy a corrected version.",
    FailureKind.MEASUREMENT: "Repair the check, unless the requests of the canary have failed.",
    FailureKind.STABLE_NOT_READY: "Repair the stable pods.",
}


def name_outcome(failure: ControllerFailure, analysis: CanaryRevision | None) -> str:
    """Says how the release has ended, in words that follow the version in a title."""
    if failure.kind is FailureKind.DEADLINE and analysis is not None and analysis.pod_start is not None:
        return "did not start"
    return _OUTCOMES.get(failure.kind, "was rolled back")


def advise(failure: ControllerFailure, analysis: CanaryRevision | None, canary: Canary) -> Advice:
    if failure.kind in {FailureKind.ABORT, FailureKind.WEBHOOK}:
        return advice.DEPLOY_FIX
    if failure.kind is FailureKind.DEADLINE and analysis is not None and analysis.pod_start is not None:
        return pod_starts.advise_after_failure(analysis, analysis.pod_start)
    is_named = failure.kind is not FailureKind.CHECK or failure.check
    remedy = (is_named and _REMEDIES.get(failure.kind)) or f"Find the cause in the log of {canary.controller}."
    command = pod_starts.describe_object(canary)
    return Advice(f"{remedy} This command shows what {canary.controller} has reported.", command)


def describe_failed_promotion(record: Rollback, canary: Canary, revisions: Sequence[CanaryRevision]) -> Account:
    """The account of a promotion in which the canary's pods work, and stable's do not start with the same template."""
    version = words.name_version(record)
    analysis = find_analysis(record, revisions)
    repair = Advice("Repair the stable pods. This command shows more.", pod_starts.describe_object(canary))
    if analysis is not None and analysis.pod_start is not None:
        repair = pod_starts.advise_after_failure(analysis, analysis.pod_start)
    return Account(
        f"{record.canary}: the promotion of {version} has failed",
        f"Users can be affected: {canary.controller} leaves the requests with the canary, so do not remove its pods.",
        words.sentence(record.reason),
        (repair, advice.revert(canary, revisions, "If you cannot repair it")),
        affects_users=True,
    )
