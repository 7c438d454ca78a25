"""The result of a rollback for an outage, in the form of earlier releases."""

from typing import NamedTuple

from daemon.legacy import after_rollback
from daemon.model.canary import Canary
from daemon.model.release_memory import Outage


class OutageReport(NamedTuple):
    """``title`` follows the name of the canary."""

    title: str
    cause: str
    advice: str = ""
    commands: tuple[str, ...] = ()


def describe(outage: Outage, canary: Canary) -> OutageReport | None:
    """None while it is unknown."""
    account = after_rollback.describe_result(outage, canary)
    if account is None:
        return None
    title = account.title.removeprefix(f"{canary.ref} ")
    if not account.affects_users:
        return OutageReport(title, account.story)
    retry = () if outage.has_pods else account.commands[:1]
    return OutageReport(title, account.why, " ".join(advice.text for advice in account.advice[:2]), retry)
