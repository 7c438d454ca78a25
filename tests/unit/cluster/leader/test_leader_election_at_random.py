"""With random network faults, suspended processes and wrong clocks, never two replicas lead, and afterwards one does.

The same simulation finds a second leader if the elector violates a rule. This shows that the check can fail.
"""

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from daemon.cluster.leader import election
from daemon.cluster.leader.election import Leadership, LeaseClaim
from daemon.model.resources import LeaderElectionConfig, LeaderElectionRecord
from tests.support.simulation.election_simulation import ElectionSimulation, Replica, RequestPlan

RUNS = 200
FAULT_SECONDS = 120.0
FAULTS = ("refused", "throttled", "unreachable", "hang", "lost", "unanswered")


class TwoLeadersError(AssertionError):
    """Two replicas lead at the same time."""


@dataclass
class Faults:
    """The faults of one replica. For some seconds each, they are of one kind, or mixed."""

    simulation: ElectionSimulation
    source: random.Random
    end: float
    request_timeout: float
    kind: str = ""

    def change_kind(self) -> None:
        self.kind = self.source.choice(["", "", "", "mixed", "slow", "fading", "fading", *FAULTS])
        time = self.simulation.time
        time.at(time.now + self.source.choice([5, 40]) * self.source.random(), self.change_kind)

    def plan(self, _verb: str) -> RequestPlan:
        left = self.end - self.simulation.now
        if left <= 0:
            return RequestPlan(delay=0.02, response_delay=0.02)
        delay, response_delay = self.source.uniform(0, 0.05), self.source.uniform(0, 0.05)
        kind = self.kind
        if kind == "mixed":
            kind = self.source.choice(["", "slow", *FAULTS])
        if kind == "fading":  # one response that is almost too late, then none
            self.kind, kind = "hang", ""
            delay, response_delay = 0.0, self.request_timeout * 0.95
        if kind == "slow":  # a write can take effect long after its timeout
            delay, response_delay = self.source.choice([(0.0, 8.0), (8.0, 0.0), (30.0, 0.0), (4.0, 4.0)])
            delay, response_delay = self.source.uniform(0, delay), self.source.uniform(0, response_delay)
        return RequestPlan(kind if kind in FAULTS else "", min(delay, left), response_delay)


def plan_suspensions(simulation: ElectionSimulation, replica: Replica, source: random.Random, end: float) -> None:
    """Suspends the process from time to time, and lets its wall clock jump."""
    time = simulation.time
    start = time.now + source.expovariate(1 / 30)
    while start < end:
        until = min(start + source.choice([0.3, 3.0, 12.0, 40.0]) * source.random(), end)
        time.at(start, replica.loop.stop)
        time.at(until, replica.loop.resume)
        start = until + source.expovariate(1 / 30)

    def jump() -> None:
        replica.clock.offset = source.uniform(-1e5, 1e5)
        time.at(time.now + source.uniform(5, 40), jump)

    time.at(time.now + source.uniform(5, 40), jump)


def random_config(source: random.Random) -> LeaderElectionConfig:
    duration = float(source.randint(4, 15))
    deadline = duration - source.uniform(0.2, source.choice([0.6, duration / 2]))
    return LeaderElectionConfig(duration, deadline, source.uniform(0.3, deadline / 4))


def simulate(seed: int) -> ElectionSimulation:
    """Raises TwoLeadersError."""
    source = random.Random(seed)
    config = random_config(source)
    with ElectionSimulation(seed, config) as simulation:

        def check_leaders() -> None:
            leaders = [replica.name for replica in simulation.replicas if replica.holds()]
            if len(leaders) > 1:
                raise TwoLeadersError(f"{leaders} at {simulation.now}")

        end = simulation.now + FAULT_SECONDS
        for name in "abc"[: source.choice([2, 3])]:
            replica = simulation.add(name)
            faults = Faults(simulation, source, end, config.renew_deadline / 2)
            replica.client.plan = faults.plan
            faults.change_kind()
            plan_suspensions(simulation, replica, source, end)
        simulation.time.after_each_step = check_leaders
        simulation.run(FAULT_SECONDS)
        # Time for the timeout of the last request, the duration of the last lease, and some retries.
        simulation.run(config.renew_deadline / 2 + config.lease_duration_seconds + 4 * config.retry + 1)
        assert len(simulation.leaders) == 1, f"seed {seed}: no replica leads"
    return simulation


def has_two_leaders(seed: int) -> bool:
    try:
        simulate(seed)
    except TwoLeadersError:
        return True
    return False


def test_never_do_two_replicas_lead_and_after_the_faults_one_leads() -> None:
    transitions = acquisitions = losses = 0
    for seed in range(RUNS):
        simulation = simulate(seed)
        acquisitions += sum(len(replica.began) for replica in simulation.replicas)
        transitions += max(lease.transitions for _, lease in simulation.server.writes)
        losses += sum(len(replica.details_of("lost")) for replica in simulation.replicas)

    # The faults have caused many changes of the leader.
    assert acquisitions > 3 * RUNS
    assert losses > 2 * RUNS
    assert transitions > RUNS


class CountsFromResponse(LeaseClaim):
    """Violation: the leadership counts from the response and not from the request."""

    async def acquire_or_renew(self, until: float = float("inf")) -> float | None:
        sent_at = await super().acquire_or_renew(until)
        return None if sent_at is None else election._now()


class IgnoresDuration(LeaseClaim):
    """Violation: a candidate waits only for the retry period."""

    def _is_available(self) -> bool:
        return self._held_for == 0 or election._now() - self._observed_at >= self._config.retry


class ComparesWallClocks(LeaseClaim):
    """Violation: the age of a lease is the difference between the clocks of two replicas."""

    def _is_available(self) -> bool:
        if self._lease is None or self._held_for == 0 or self._lease.renewed_at is None:
            return super()._is_available()
        return (self._clock.now() - self._lease.renewed_at).total_seconds() >= self._held_for


class IgnoresConflicts(LeaseClaim):
    """Violation: replaces any version of the lease."""

    async def _write(self, lease: LeaderElectionRecord | None, until: float) -> float:
        if lease is not None:
            current = self._client.server.lease  # type: ignore[attr-defined]
            lease = LeaderElectionRecord(lease.holder, 1, 1, None, None, current.resource_version)
        return await super()._write(lease, until)


class UsesTimer(Leadership):
    """Violation: the leadership ends when a timer runs, which a suspended process delays."""

    def __init__(self, time: Callable[[], float], until: float) -> None:
        super().__init__(time, until)
        self._timer: asyncio.TimerHandle | None = None
        self.extend(until)

    def is_valid(self) -> bool:
        return self._flag

    def extend(self, until: float) -> None:
        super().extend(until)
        self._flag = True
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_at(until, self._clear_flag)

    def end(self) -> None:
        super().end()
        self._clear_flag()

    def _clear_flag(self) -> None:
        self._flag = False


@pytest.mark.parametrize(
    "violation", [CountsFromResponse, IgnoresDuration, ComparesWallClocks, IgnoresConflicts, UsesTimer]
)
def test_the_simulation_finds_a_second_leader_if_the_elector_violates_a_rule(
    monkeypatch: pytest.MonkeyPatch, violation: type[LeaseClaim] | type[Leadership]
) -> None:
    replaced = "LeaseClaim" if issubclass(violation, LeaseClaim) else "Leadership"
    monkeypatch.setattr(election, replaced, violation)

    assert any(has_two_leaders(seed) for seed in range(RUNS))
