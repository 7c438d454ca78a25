"""The causes for a controller that takes no step, for another reason than Pullback or the new pods."""

from collections.abc import Iterator

from daemon.cluster.policy.standstill import Obstacle
from daemon.model.account import Advice
from daemon.oncall.accounts import standstills
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_invalid_spec(facts: StatusFacts) -> Iterator[Finding]:
    if account := standstills.describe_invalid_spec(facts.canary):
        yield Finding(HealthState.BLOCKED, account)


def find_standstill(facts: StatusFacts) -> Iterator[Finding]:
    standstill = facts.standstill
    if standstill is None or (facts.has_failed and facts.canary.is_under_analysis):
        return
    if standstill.obstacle is Obstacle.UNKNOWN and (facts.refusal is not None or facts.limit.obstacles):
        return  # the cause is known after all, although no record has the answer of the gate
    if standstill.obstacle is Obstacle.UNKNOWN and facts.is_daemon_stopped and facts.canary.own_webhooks:
        why = f"{facts.canary.controller} takes no step, because no daemon answers it."
        yield Finding(HealthState.BLOCKED, tell(why, Advice("Start the daemon.")), standstill.since)
        return
    # A manual approval is a planned part of a release, like a pause step of a Rollout.
    state = HealthState.PROGRESSING if standstill.obstacle is Obstacle.TEAM_GATE else HealthState.BLOCKED
    yield Finding(state, standstills.describe(standstill, facts.canary, facts.stable), standstill.since)
