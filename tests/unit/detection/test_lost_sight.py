"""Invariant 26: if Pullback has measured a service, and cannot read its canary now, the weight stays."""

import asyncio
import dataclasses
import math

import pytest

from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.measurements import MeasuredPod
from daemon.model.protection import Evidence, Link
from daemon.model.release_memory import Source
from daemon.model.resources import ROLLOUTS, ObjectKind
from daemon.release.enforcement.policy.holds import HoldFacts, find_next_hold
from daemon.util import errors
from tests.support.builders import samples
from tests.support.messages import sight
from tests.support.traffic.monitored_release import MonitoredRelease

ROLLOUT = ObjectKind(kind=ROLLOUTS.kind)
SOURCES = {
    "pods": {"gateway": None},
    "gateway": {"has_pod_metrics": False},
    "one counter": {"gateway": "undivided", "has_pod_metrics": False},
    "both": {},
}


class CutOff(MonitoredRelease):
    """From ``begins`` to ``ends``, the pods whose names begin with one of ``cut`` do not answer."""

    def __init__(self, begins, ends=math.inf, event=lambda *_: None, cut=("canary", "stable", "gateway"), **options):
        self.begins, self.ends, self.cut = begins, ends, cut
        super().__init__(event, **{"rate": 12, "longest": 130} | options)

    async def connect(self, pod):
        if self.begins <= self.now < self.ends and pod.name.startswith(self.cut):
            await asyncio.sleep(1)
            raise errors.Unavailable(f"pod {pod.name}: no answer")

    async def read(self, pod):
        await self.connect(pod)
        return await super().read(pod)

    async def _read_gateway(self, pod):
        await self.connect(pod)
        return await super()._read_gateway(pod)

    @property
    def sight(self):
        return self.verdict.memory.sight

    @property
    def has_risen_unseen(self):
        changes = (*(at for at, weight in self.weights if weight), self.ended_at)
        return any(self.begins < at < self.ends for at in changes)


def fail_from(begins, ends=math.inf, share=0.2):
    def answer(_, request):
        return request.pod == "canary" and begins < request.at < ends and request.chance < share and {"status": 500}

    return answer


def protection(*, has_alerts=False, measured=()):
    links = Link(False, "requests"), Link(has_alerts, "alerts"), Link(True, "write")
    return Evidence(samples.after(0), *links, measured=frozenset(measured)).dump()


@pytest.mark.parametrize("sources", SOURCES)
def test_a_healthy_release_waits_through_a_change_of_the_leader_and_then_ships(sources):
    release = CutOff(70, 380, leader_changes=[69, 200], longest=480, **SOURCES[sources])
    assert not release.has_risen_unseen
    assert release.end == "promoted"
    assert not release.sight.is_blind
    held = [verdict for verdict in release.verdicts if verdict.memory.sight.lost_since]
    assert len({verdict.memory.sight.lost_since for verdict in held}) == 1
    assert held[-1].memory.sight.is_overdue
    assert not any(verdict.is_lasting or verdict.strikes for verdict in release.verdicts)


@pytest.mark.parametrize(("begins", "can_cut"), [(5, True), (75, False)], ids=["first step", "last step"])
@pytest.mark.parametrize("sources", ["pods", "gateway", "both"])
def test_a_fault_that_began_unseen_is_rolled_back(sources, begins, can_cut):
    release = CutOff(begins, 130, fail_from(begins), can_cut=can_cut, longest=400, **SOURCES[sources])
    assert not release.has_risen_unseen
    assert release.end == "rolled back"


@pytest.mark.parametrize("can_cut", [True, False])
def test_lost_sight_does_not_turn_a_strike_into_a_rollback(can_cut):
    def burst(release, request):
        if release.verdict and release.verdict.strikes:
            release.begins = min(release.begins, release.now)
        return fail_from(10, release.begins, 1.0)(release, request)

    release = CutOff(math.inf, 260, burst, can_cut=can_cut, rate=25, longest=500)
    assert not release.has_risen_unseen
    assert (release.end, len(release.verdict.strikes)) == ("promoted", 1)


@pytest.mark.parametrize("gateway", [None, "undivided"])
def test_a_canary_that_denies_everybody_gets_no_user(gateway):
    release = CutOff(-math.inf, cut="canary", gateway=gateway, start_seconds=15, longest=330)
    assert (release.percent, release.end) == (0, "stuck")
    assert release.sight.is_overdue
    assert release.verdict.evidence == "no pod of canary can be read: pod canary: no answer"


@pytest.mark.parametrize(
    "options",
    [{"quiet_before": 120}, {"protection": protection(measured=Source)}],
    ids=["by this leader", "by an earlier one"],
)
def test_a_service_that_was_measured_before_its_release_waits(options):
    release = CutOff(-60, **options)
    assert release.percent <= 20
    assert release.sight.is_lasting


@pytest.mark.parametrize(
    ("begins", "options"),
    [
        (-math.inf, {}),
        (10, {"is_way_back": True}),
        (10, {"protection": protection(has_alerts=True), "can_cut": False, "object_kind": ROLLOUT}),
    ],
    ids=["never measured", "undo", "alerts"],
)
def test_a_spared_release_ships_without_a_verdict(begins, options):
    release = CutOff(begins, **options)
    assert release.end == "promoted"
    assert release.verdict.is_unjudged


def test_a_fix_is_spared():
    def break_stable(_, request):
        return request.pod != "canary" and request.at > -60 and request.chance < 0.5 and {"status": 500}

    assert CutOff(10, event=break_stable, quiet_before=150).end == "promoted"


@pytest.mark.parametrize(("cut", "problem"), [("gateway", "the gateway cannot"), ("canary", "no pod of canary can")])
def test_a_weaker_source_holds_nothing_and_is_reported(cut, problem):
    release = CutOff(10, cut=cut, leader_changes=[40])
    assert release.end == "promoted"
    assert not any(verdict.memory.sight.lost_since for verdict in release.verdicts)
    assert release.sight.problem.startswith(problem)


@pytest.mark.parametrize(("at_first", "end"), [("stable", "promoted"), (("canary", "stable"), "stuck")])
def test_an_unreadable_stable_begins_no_hold_and_ends_none(at_first, end):
    def repair_canary(release, request):
        release.cut = "stable" if request.at > 40 else at_first

    assert CutOff(10, event=repair_canary, gateway=None, longest=220).end == end


def test_one_failed_read_delays_nothing_and_tells_nobody():
    release = CutOff(2, 3.5, gateway=None)
    assert release.ended_at == pytest.approx(90, abs=2)
    assert not any(verdict.memory.sight.is_lasting for verdict in release.verdicts)


class WithoutCounters(CutOff):
    """The new version answers, but has no counter of requests."""

    async def connect(self, pod):
        if pod.name == "canary" or self.end == "promoted":
            raise errors.Rejected("no metrics of requests")


@pytest.mark.parametrize(("rate", "end"), [(0.2, "promoted"), (4, "stuck")])
def test_missing_counters_hold_only_a_canary_that_must_have_had_requests(rate, end):
    assert WithoutCounters(0, gateway=None, rate=rate, rate_before=5).end == end


def test_after_a_resume_the_service_counts_as_never_measured():
    measured = {}

    def resume(release, request):
        canary = release.canary(None)
        if request.at > 100:
            hold = Hold(canary.release, samples.after(10), "", ended_by="ada", cause=Cause.LOST_SIGHT)
            release._canary = dataclasses.replace(canary, hold=hold if release.end == "stuck" else None)
        measured[int(request.at)] = release._monitor.find_measured(canary)

    release = WithoutCounters(0, event=resume, gateway=None, after=90, longest=300)
    assert (release.end, measured[99], measured[max(measured)]) == ("promoted", {Source.PODS}, set())
    assert release.verdict.is_unjudged


@pytest.mark.parametrize(("ended", "is_held"), [(Cause.SUSPICION, True), (Cause.LOST_SIGHT, False)])
def test_a_person_who_has_accepted_a_difference_has_not_accepted_lost_sight(ended, is_held):
    canary = samples.canary(hold=Hold("rev2", samples.after(0), "", ended_by="ada", cause=ended))
    hold = find_next_hold(HoldFacts(samples.after(1000), canary, sight.lost()["verdict"], 10, None, workload=None)).hold
    assert (hold.cause, hold.is_active) == (Cause.LOST_SIGHT, is_held)


def test_a_renamed_counter_is_a_removed_one():
    """As with the stable HTTP conventions of OpenTelemetry."""

    class Renamed(CutOff):
        async def read(self, pod):
            return dataclasses.replace(await super().read(pod), source="new" if pod.name == "canary" else "old")

    release = Renamed(math.inf, gateway=None, longest=50)
    assert (release.percent, release.verdict.evidence) == (20, "different metrics: new on canary, old on stable")


def test_workers_with_their_own_counters_have_never_measured_the_service():
    """As with gunicorn, unless prometheus_client runs in its mode for several processes."""

    class Workers(CutOff):
        async def read(self, pod):
            counters = await super().read(pod)
            requests = counters.requests // self._source.randint(2, 5)
            return dataclasses.replace(counters, requests=requests, failed=0, is_from_application=True)

    release = Workers(math.inf, gateway=None)
    assert release.end == "promoted"
    assert not any(verdict.memory.sight.is_lasting for verdict in release.verdicts)


@pytest.mark.parametrize(("successors", "end"), [(("successor",), "promoted"), ((), "stuck")])
def test_a_gateway_that_goes_away_holds_the_release_unless_it_has_a_successor(successors, end):
    class Upgraded(CutOff):
        async def _find_gateways(self):
            return tuple(MeasuredPod(name, ()) for name in (successors if self.now > 10 else ("gateway",)))

    release = Upgraded(10, cut="gateway", has_pod_metrics=False)
    assert release.end == end
    assert any(verdict.memory.sight.is_lasting for verdict in release.verdicts) == (not successors)
