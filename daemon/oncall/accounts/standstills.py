"""Accounts of a controller that takes no step, for another reason than the new pods."""

import shlex

from daemon.cluster.policy.standstill import Obstacle, Standstill
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.controller_failure import FailureKind
from daemon.oncall.accounts import advice, canary_pods, words
from daemon.oncall.accounts.pod_starts import describe_object
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.text import quote_line

_MAX_QUOTE_LENGTH = 400


def describe(standstill: Standstill, canary: Canary, stable: Workload | None) -> Account:
    controller = canary.controller
    since = f"{standstill.since:%H:%M:%SZ}"
    if canary.is_releasing:
        news = "the release stands still"
        state = f"{controller} has taken no step since {since}."
    else:
        news = "the release does not begin"
        state = f"{controller} has not begun to release the deployment of {since}."
    detail = quote_line(standstill.detail, _MAX_QUOTE_LENGTH)

    match standstill.obstacle:
        case Obstacle.STABLE_NOT_READY:
            why = f"It waits until the stable Deployment {canary.stable_workload} is ready: {detail}."
            steps = _advise_on_stable(canary, stable)
        case Obstacle.TEAM_GATE:
            why = f"It needs the approval of the webhook {detail}, which is not Pullback's."
            steps = [Advice("Open that gate. If it is open, this command shows more.", describe_object(canary))]
        case Obstacle.INCONCLUSIVE:
            result = canary.analysis.text if canary.analysis is not None else "an experiment is inconclusive"
            why = words.sentence(f"it waits for a person, because {quote_line(result, _MAX_QUOTE_LENGTH)}")
            promote = controller_of(canary).commands(canary).promote
            steps = [Advice("If the version is good, let it continue.", promote), advice.roll_back(canary.ref)]
        case _:
            why = "The cause is unknown."
            step = f"Check that {controller} runs. This command shows what it has reported."
            steps = [Advice(step, describe_object(canary))]

    if canary.phase is CanaryPhase.FAILED:
        why += f" After a failed release, {controller} tries each deployment only once."
        steps.append(advice.retry(canary, "When the cause is gone", is_rollback_active=False))
    return Account(f"{canary.ref}: {news}", "", f"{state} {why}", tuple(steps))


def describe_invalid_spec(canary: Canary) -> Account | None:
    """The account of an invalid Rollout. None if the controller accepts its object."""
    if canary.failure is None or canary.failure.kind is not FailureKind.INVALID_SPEC:
        return None
    why = f"The Rollout is invalid: {quote_line(canary.failure.quote, _MAX_QUOTE_LENGTH)}"
    command = shlex.join(["kubectl", "describe", "rollout", canary.ref.name, "-n", canary.ref.namespace])
    step = Advice("Correct the Rollout, or create what it refers to. This command shows more.", command)
    return Account(f"{canary.ref}: {canary.controller} releases nothing", "", words.sentence(why), (step,))


def _advise_on_stable(canary: Canary, stable: Workload | None) -> list[Advice]:
    """The steps for stable pods that are not ready. Flagger releases even the fix for them only without an analysis."""
    selector = canary_pods.select(stable)
    command = shlex.join(["kubectl", "describe", "replicasets,pods", "-l", selector, "-n", canary.workload_namespace])
    if canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION}:
        finish = advice.finish(canary, "If the new version is their fix, finish the release.")
        return [Advice("Repair the stable pods. This command shows them.", command), *finish]
    as_fix = "If the new version is their fix, set spec.skipAnalysis in the Canary until it is promoted."
    return [Advice(f"Repair the stable pods. {as_fix} This command shows the pods.", command)]
