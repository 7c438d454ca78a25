"""Says whether a rollback has ended an outage, in the same words for the chat and for ``pullback status``. Pure."""

from typing import NamedTuple

from daemon.core.rollback.policy.messages import pullback_command
from daemon.model.canary import Canary
from daemon.model.release_memory import Outage, OutagePhase
from daemon.rollouts.controllers import controller_of

_STILL_FAILS = "still fails after its rollback"


class OutageReport(NamedTuple):
    """``title`` follows the name of the canary."""

    title: str
    cause: str
    advice: str = ""
    commands: tuple[str, ...] = ()


def describe(outage: Outage, canary: Canary) -> OutageReport | None:
    """None while it is unknown."""
    if outage.phase is OutagePhase.RECOVERED:
        return OutageReport("has recovered after its rollback", "The service is as well as before the release.")
    if outage.phase is not OutagePhase.UNRECOVERED:
        return None
    if outage.has_pods:
        advice = "Remove these pods, and check the dependencies of the service."
        return OutageReport(_STILL_FAILS, "The canary's pods still ran, and can be the cause.", advice)
    return OutageReport(
        _STILL_FAILS,
        "The canary's pods are gone, so the cause may be a dependency, or something that the release has left behind.",
        "Check both. If the release was not the cause, retry it when the service is well.",
        _list_retry(canary),
    )


def _list_retry(canary: Canary) -> tuple[str, ...]:
    if canary.has_controller:
        return tuple(filter(None, (controller_of(canary).commands(canary).retry,)))
    # The stage driver then starts again by itself. A pipeline must run again.
    return (pullback_command("release", canary.ref),)
