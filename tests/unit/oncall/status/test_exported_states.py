"""The states in the metrics stay fresh in a fleet, and one canary cannot end a scrape."""

import asyncio
import types

from daemon.model.canary import CanaryRef
from daemon.oncall.status import exported_states
from daemon.oncall.status.health_cache import ChangeFeed
from daemon.oncall.status.policy.canary_health import CanaryHealth, HealthState
from tests.support.simulation.virtual_time import run_in_virtual_time

REFS = [CanaryRef("shop", f"service-{number}") for number in range(300)]
IDLE = CanaryHealth(HealthState.IDLE, "", None, "")
STUCK = CanaryHealth(HealthState.BLOCKED, "", None, "", causes=(("standstill", "no step"), ("doubt", "few requests")))


class Fleet:
    def __init__(self):
        self.healths, self.changes, self.errors = dict.fromkeys(REFS, IDLE), ChangeFeed(), {}
        self._states = exported_states.ExportedStates(self, lambda canary: self.healths[canary.ref], self.changes)

    def canary(self, ref):
        return types.SimpleNamespace(ref=ref) if ref in self.healths else None

    def canaries(self):
        return map(self.canary, self.healths)

    async def scrape(self):
        return {ref: (state, cause) for ref, state, cause in await self._states.read(self.errors.__setitem__)}


def test_a_cause_that_only_time_brings_reaches_all_canaries_within_30_seconds():
    async def scrape_twice():
        fleet = Fleet()
        assert await fleet.scrape() == dict.fromkeys(REFS, ("idle", "none"))
        fleet.healths = dict.fromkeys(REFS, STUCK)
        await asyncio.sleep(29)
        assert await fleet.scrape() == dict.fromkeys(REFS, ("blocked", "standstill"))

    run_in_virtual_time(scrape_twice())


async def test_the_next_scrape_follows_a_change_a_deletion_and_an_error():
    fleet, (changed, deleted, broken, *others) = Fleet(), REFS
    await fleet.scrape()
    fleet.healths |= {changed: STUCK, broken: None}
    del fleet.healths[deleted]
    for ref in (changed, deleted, broken):
        fleet.changes.handle_change(ref)
    assert await fleet.scrape() == {changed: ("blocked", "standstill")} | dict.fromkeys(others, ("idle", "none"))
    assert list(fleet.errors) == [broken]


async def test_a_scrape_without_time_leaves_a_change_to_the_next_one(monkeypatch):
    fleet, changed = Fleet(), REFS[0]
    before = await fleet.scrape()
    fleet.healths[changed] = STUCK
    fleet.changes.handle_change(changed)
    with monkeypatch.context() as patch:
        patch.setattr(exported_states, "_SCRAPE_SECONDS", -1)
        assert await fleet.scrape() == before
    assert (await fleet.scrape())[changed] == ("blocked", "standstill")
