"""The functions that composed notices and the status before both used accounts."""

import dataclasses
import datetime
from collections.abc import Iterable
from typing import NamedTuple

from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.notices.policy.accounts import advice, outages
from daemon.features.notices.policy.revision_notices import summarize
from daemon.features.notices.policy.rollback_state import is_after_promotion  # noqa: F401 - was in rollback_summary
from daemon.features.status.policy.canary_health import CanaryHealth
from daemon.model.account import Account
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import Button, Fact, NoticeSummary, RollbackState, Severity
from daemon.model.release_memory import NeighborOutage
from daemon.model.revision import CanaryRevision


class NeighborPage(NamedTuple):
    title: str
    facts: str
    advice: str
    commands: tuple[str, ...]


def describe(neighbor: NeighborOutage, release: CanaryRef) -> NeighborPage:
    account = outages.describe_neighbor(neighbor, release)
    rollbacks, resumes = account.commands[::2], account.commands[1::2]
    steps = " ".join(step.text for step in account.advice)
    return NeighborPage(account.title, account.story, steps, (*rollbacks, *resumes))


def build_summary(
    record: CanaryRevision,
    canary: Canary,
    key: str,
    severity: Severity,
    *,
    state: RollbackState,
    title: str,
    summary: str,
    facts: tuple[Fact, ...],
    commands: tuple[str, ...],
    received_at: datetime.datetime,
    buttons: tuple[Button, ...] = (),
) -> NoticeSummary:
    account = Account(title, "", summary)
    built = summarize(record, canary, key, severity, account, received_at, state=state, facts=facts, buttons=buttons)
    return dataclasses.replace(built, commands=commands, account=None)


def replace_refused_revert(health: CanaryHealth, canary: Canary, revisions: Iterable[CanaryRevision]) -> CanaryHealth:
    step = advice.revert(canary, tuple(revisions))
    if step.command or health.command != pullback_command("revert", canary.ref):
        return health
    return dataclasses.replace(health, next_step=step.text, command="")
