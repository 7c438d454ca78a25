"""Decides whether people can trust what both dashboards and ``pullback status`` show (invariants 13 and 14). Pure.

They can if the data is current, and a daemon guards the releases. Otherwise the ``Doubt`` is the headline, and nothing
is called protected or healthy. Old data comes first, because it can also be the reason why no daemon is seen.
"""

import dataclasses
import datetime
import enum
from typing import Any, override

from daemon.model import protection
from daemon.model.account import Advice
from daemon.model.canary import Canary
from daemon.model.data_gap import DataGap
from daemon.oncall.accounts.rollbacks import set_to_zero
from daemon.oncall.status.policy.canary_health import NEEDS_ATTENTION, NO_PROBLEM, CanaryHealth, HealthState
from daemon.util.parsing.formats import describe_duration


class DoubtKind(enum.StrEnum):
    LOADING = "loading"
    OUTDATED = "outdated"
    NO_DAEMON = "no-daemon"
    NO_LEADER = "no-leader"
    """No replica is the leader. Only a replica can tell this from ``NO_DAEMON``."""
    DAEMON_UNKNOWN = "daemon-unknown"


_HEADLINES = {
    DoubtKind.LOADING: "Pullback has not read the cluster yet",
    DoubtKind.OUTDATED: "The data is not up to date",
    DoubtKind.NO_DAEMON: "No daemon runs",
    DoubtKind.NO_LEADER: "No replica of Pullback is the leader",
    DoubtKind.DAEMON_UNKNOWN: "It is unknown whether a daemon runs",
}


@dataclasses.dataclass(frozen=True, slots=True)
class Doubt:
    """A reason not to trust what the status shows.

    ``detail`` has the cause, and what to do. ``since`` is None if it is unknown.
    """

    kind: DoubtKind
    detail: str
    since: datetime.datetime | None = None
    command: str = ""
    """The command that shows the pods of a daemon that does not run."""

    @property
    def headline(self) -> str:
        return _HEADLINES[self.kind]

    @override
    def __str__(self) -> str:
        return f"{self.headline}: {self.detail}"

    def as_json(self) -> dict[str, Any]:
        since = self.since.isoformat() if self.since is not None else None
        return {"kind": self.kind.value, "headline": self.headline, "detail": self.detail, "since": since}


NO_LEADER = Doubt(
    DoubtKind.NO_LEADER, "alerts still cause rollbacks, but the detection and the notifications do not run"
)


def find_doubt(gap: DataGap | None, about_daemon: Doubt | None, now: datetime.datetime) -> Doubt | None:
    if gap is None:
        return about_daemon
    if gap.age is None:
        return Doubt(DoubtKind.OUTDATED if gap.has_failed else DoubtKind.LOADING, gap.problem)
    return Doubt(DoubtKind.OUTDATED, gap.problem, now - datetime.timedelta(seconds=gap.age))


def describe_stopped(namespace: str, since: datetime.datetime, now: datetime.datetime) -> Doubt:
    age = describe_duration((now - since).total_seconds())
    detail = f"no replica of Pullback has been active for {age}, so nothing is rolled back"
    command = f"kubectl -n {namespace} get pods"
    return Doubt(DoubtKind.NO_DAEMON, f"{detail}; see `{command}`", since, command)


def is_stopped(doubt: Doubt | None) -> bool:
    """Whether it is known that no daemon runs."""
    return doubt is not None and doubt.kind is DoubtKind.NO_DAEMON


def describe_rollbacks(doubt: Doubt | None) -> str:
    """Says whether alerts still cause rollbacks, for the result of a pause."""
    if is_stopped(doubt):
        return "no daemon runs, so nothing rolls the canary back; start the daemon"
    is_known = doubt is None or doubt.kind is DoubtKind.NO_LEADER
    return f"alerts still roll the canary back{'' if is_known else ' if a daemon runs'}"


def evaluate_protection(canary: Canary, now: datetime.datetime, doubt: Doubt | None) -> protection.ProtectionState:
    """Evaluates the protection of a canary. In a doubt, "protected" becomes "unknown", and what is missing stays
    missing."""
    found = protection.evaluate(canary, now, is_running=not is_stopped(doubt))
    if doubt is None or found.state is not protection.State.PROTECTED:
        return found
    return protection.ProtectionState(protection.State.UNKNOWN, doubt.headline[0].lower() + doubt.headline[1:])


def withhold_assurance(canary: Canary, health: CanaryHealth, doubt: Doubt | None) -> CanaryHealth:
    """Removes the assurances from a health while there is a doubt.

    Trouble is told as always. But nobody can promise that there is none, or that a release goes on by itself.
    """
    if doubt is None:
        return health
    unknown = "Problems can go unnoticed."
    why = health.why.removesuffix(health.course) + health.course.replace(NO_PROBLEM, unknown)
    health = dataclasses.replace(health, why=why, course=health.course.replace(NO_PROBLEM, unknown))
    if is_stopped(doubt):
        return _advise_start(canary, health, doubt)
    if health.state in NEEDS_ATTENTION or health.command or health.causes:
        return health
    return dataclasses.replace(health, next_step=f"{doubt.headline}. Correct that first.")


def _advise_start(canary: Canary, health: CanaryHealth, doubt: Doubt) -> CanaryHealth:
    """Replaces the next steps of a health with the advice to start the daemon.

    The usual steps wait for the daemon, or promise what it does. Only one that ends harm without it comes first.
    """
    start = Advice("Start the daemon. This command shows its pods.", doubt.command)
    plan = set_to_zero(canary).command
    is_abandoned = health.state is HealthState.ROLLING_BACK and "rollback" in dict(health.causes)
    if health.affects_users and health.command.startswith("pullback revert "):
        steps = [Advice(health.next_step, health.command), start]
    elif is_abandoned or (health.affects_users and canary.is_under_analysis):
        steps = [Advice("Start the daemon, or set the canary to 0% with the commands that this one prints.", plan)]
    elif canary.is_under_analysis and health.state is not HealthState.ROLLED_BACK:
        steps = [start, Advice("If the canary harms users, set it to 0% with the commands that this one prints.", plan)]
    else:
        steps = [start]
    step, *others = steps
    alternative = next(((other.lead_in, other.command) for other in others), None)
    return dataclasses.replace(
        health, next_step=step.text, command=step.command, alternative=alternative, further_steps=()
    )
