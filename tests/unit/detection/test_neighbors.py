"""A canary that answers well, and breaks another service. The daemon's own monitor runs in virtual time."""

import asyncio
import collections
import dataclasses
import json
import math
import random

import pytest

from daemon.detection.policy.whole_service import neighbors
from daemon.detection.request_monitor import MonitorTiming
from daemon.kubernetes.records import verdict_fields
from daemon.model import protocols
from daemon.model.canary import CanaryPhase, CanaryRef
from daemon.model.hold import Hold
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.model.release_memory import Outage, ReleaseMemory, Symptom
from daemon.model.revision import DETECTION_GATE, CheckRecord, Milestones, RevisionPhase
from daemon.model.rollback import RollbackPhase, Timeline
from tests.support.builders import revision_samples, samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import run_in_virtual_time

STEPS, STEP_SECONDS, PAST_SECONDS, START_SECONDS = (20, 30, 50), 30, 120, 8


class Services(protocols.Observer):
    """``fails`` gets this object, the name of a service and whether its canary serves, and returns the failed share.

    The ``released`` services get their first weight at 0 s, and obey the stored verdict. ``at`` has further events.
    """

    is_leading = True

    def __init__(self, fails, *, released=("prices",), seconds=200, at=None, front="shop/front", rate=20, **fields):
        self._fails, self._rate, self._events = fails, rate, dict(at or {})
        refs = {CanaryRef(*front.split("/")), *(CanaryRef("shop", name) for name in released)}
        idle = samples.canary(CanaryPhase.INITIALIZED, webhook_types=frozenset({"confirm-traffic-increase"}))
        self._canaries = {ref.name: dataclasses.replace(idle, ref=ref) for ref in refs}
        self._released, self._fields = released, fields
        self.weights, self._raised_at = dict.fromkeys(self._canaries, 0), dict.fromkeys(released, -math.inf)
        self.ends, self.paged, self.held_at, self._checks, self._errors = {}, {}, {}, {}, []
        self._counters, self._random = collections.defaultdict(RequestCounters), random.Random(0)
        run_in_virtual_time(self._run(seconds))

    @property
    def now(self):
        return asyncio.get_running_loop().time() - PAST_SECONDS

    def change(self, name, **fields):
        self._canaries[name] = dataclasses.replace(self._canaries[name], **fields)

    def replace_leader(self):
        self._task.cancel()
        self._start_monitor()

    # -- the cluster, as the monitor sees it

    def canaries(self):
        return list(self._canaries.values())

    def canary(self, ref):
        return self._canaries[ref.name]

    def weight(self, canary):
        return self.weights[canary.ref.name]

    def revisions(self, ref):
        checks = tuple(filter(None, [self._checks.get(ref.name)]))
        return [revision_samples.record(revision=self.canary(ref).revision, checks=checks, weights=())]

    def services(self, _):
        return {}

    def records(self, _):
        return ()

    def workload(self, *_):
        return None

    routes = own_routes = routes_to = route_statuses = records
    stable_workload = is_finishing = active_rollback = bake_ends_at = notify = workload

    async def find_pods(self, canary, workload, *, stable):
        has_pod = stable or canary.is_under_analysis
        return (MeasuredPod(f"{canary.ref.name} {'stable' if stable else 'canary'}", ()),) * has_pod

    async def read(self, pod):
        return dataclasses.replace(self._counters[pod.name], source="http_requests_total")

    def requests_compared(self, canary, result):
        stored = verdict_fields.read(json.loads(json.dumps(verdict_fields.write(result.verdict))))
        now = samples.after(self.now)
        self._checks[canary.name] = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, now, stored)
        if (neighbor := stored.memory.neighbor) is not None:
            self.held_at.setdefault(canary.name, self.now)
            if neighbor.releases:
                self.paged.setdefault(canary.name, (self.now, neighbor))

    def reconcile_failed(self, canary, error):
        self._errors.append(error)

    # -- the simulation

    def _start_monitor(self):
        self._monitor = build_monitor(self, timing=MonitorTiming(interval=2.0), now=lambda: samples.after(self.now))
        self._task = asyncio.create_task(self._monitor.run())

    async def _run(self, seconds):
        self._start_monitor()
        for second in range(-PAST_SECONDS + 1, seconds):
            await asyncio.sleep(1)
            self._events.get(second, lambda _: None)(self)
            for name in self._canaries:
                self._serve(name)
            for name in set(self._released) - self.ends.keys():
                self._control(name, second)
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)
        assert not self._errors

    def _serve(self, name):
        for _ in range(self._rate):
            is_canary = self._random.random() * 100 < self.weights[name]
            has_failed = self._random.random() < (self._fails(self, name, is_canary) or 0.003)
            pod = f"{name} {'canary' if is_canary else 'stable'}"
            self._counters[pod] = RequestCounters(
                self._counters[pod].requests + 1, self._counters[pod].failed + has_failed
            )

    def _control(self, name, second):
        verdict = self._checks[name].verdict if name in self._checks else None
        is_held = verdict is not None and verdict.state == "suspect" and not self._canaries[name].is_hold_ended
        if second == -START_SECONDS:
            self.change(name, phase=CanaryPhase.PROGRESSING, **self._fields)
        elif verdict is not None and verdict.state == "failing":
            self.end(name, "rolled back")
        elif verdict is not None and verdict.is_struck:
            self.weights[name], self._raised_at[name] = 0, -math.inf
        elif second >= 0 and not is_held and second - self._raised_at[name] >= STEP_SECONDS:
            self._raised_at[name] = second
            self.weights[name] = next((step for step in STEPS if step > self.weights[name]), 100)
            if self.weights[name] == 100:
                self.end(name, "promoted")

    def end(self, name, result):
        self.ends[name], self.weights[name] = (result, self.now), 0
        self.change(name, phase=CanaryPhase.SUCCEEDED if result == "promoted" else CanaryPhase.FAILED)


def renamed_field(services, name, _):
    """Each answer of the canary of `prices` makes one request of `front` fail."""
    return name == "front" and services.weights["prices"] / 100


def between(start, end, *names):
    return lambda services, name, _: name in names and start <= services.now < end and 0.3


@pytest.mark.parametrize("at", [{}, {25: Services.replace_leader, 70: Services.replace_leader}], ids=["one", "three"])
@pytest.mark.parametrize("rate", [10, 40])
def test_a_canary_that_breaks_its_caller_keeps_its_first_weight_and_pages_under_any_leader(at, rate):
    services = Services(renamed_field, at=at, rate=rate)
    assert (services.weights["prices"], services.ends) == (20, {})
    paged_at, neighbor = services.paged["prices"]
    assert 85 < paged_at < 115
    assert (neighbor.name, neighbor.releases) == ("front", ("prices",))
    assert "requests failed" in neighbor.outage.evidence


def test_the_hold_ends_when_the_other_service_is_well():
    services = Services(between(3, 100, "front"), seconds=240)
    result, ended_at = services.ends["prices"]
    assert result == "promoted"
    assert 100 + 2 * STEP_SECONDS < ended_at < 130 + 2 * STEP_SECONDS


def test_resume_ends_the_hold():
    hold = Hold(samples.canary().release, samples.after(20), "", ended_by="ada")
    services = Services(renamed_field, at={80: lambda services: services.change("prices", hold=hold)})
    assert services.ends["prices"][0] == "promoted"
    assert services._checks["prices"].verdict.memory.neighbor.is_over


@pytest.mark.slow
def test_after_a_page_the_hold_outlasts_a_step_of_half_an_hour():
    services = Services(renamed_field, seconds=2000, rate=10)
    assert (services.weights["prices"], services.ends) == (20, {})
    assert not services._checks["prices"].verdict.memory.neighbor.is_over


def test_one_page_names_all_releases_that_fit():
    services = Services(renamed_field, released=("prices", "search"), seconds=120)
    assert {neighbor.releases for _, neighbor in services.paged.values()} == {("prices", "search")}


def test_a_short_outage_wakes_nobody():
    services = Services(between(3, 63, "front"))
    assert (services.ends["prices"][0], services.paged) == ("promoted", {})


@pytest.mark.parametrize(
    ("fails", "options"),
    [
        pytest.param(between(-40, math.inf, "front"), {}, id="it began before the release"),
        pytest.param(renamed_field, {"is_way_back": True}, id="the release is a fix"),
        pytest.param(renamed_field, {"front": "other/front"}, id="another namespace"),
        pytest.param(
            lambda _, name, is_canary: name == "front" and is_canary and 0.5,
            {"released": ("front", "prices")},
            id="its own canary fails",
        ),
    ],
)
def test_no_release_is_held_for(fails, options):
    services = Services(fails, **options)
    assert (services.ends["prices"][0], services.held_at) == ("promoted", {})


class PagedFront(Services):
    """`front` has paged for rev1 before the release of `prices`. ``record`` is a further revision of `front`."""

    def __init__(self, *arguments, record=None, page=None, **options):
        timeline = Timeline(started_at=samples.after(-100))
        fields = {"revision": "rev1", "reason": "alert-after-promotion", "alert": None, "timeline": timeline}
        self._page = samples.record(**{"phase": RollbackPhase.FAILED} | fields | (page or {}))
        self._records = [revision_samples.record(**record)] if record else []
        super().__init__(*arguments, **options)

    def records(self, ref):
        return [self._page] * (ref.name == "front")

    def revisions(self, ref):
        return [*super().revisions(ref), *self._records * (ref.name == "front")]

    def bake_ends_at(self, canary):
        return samples.after(600) if canary.ref.name == "front" and "front" in self.ends else None


_RESTORED = {"started_at": samples.after(-70), "milestones": Milestones(promoted_at=samples.after(-60))}
_IN_BAKE = {"released": ("front", "prices"), "at": {2: lambda services: services.end("front", "promoted")}}
_REVERTED = {"revision": "rev1", "phase": RevisionPhase.REVERTED}


@pytest.mark.parametrize(
    ("facts", "is_blamed"),
    [
        pytest.param({}, False, id="the version serves"),
        pytest.param({"record": _RESTORED, **_IN_BAKE}, False, id="its revert is ending"),
        pytest.param({"record": _RESTORED}, True, id="another version has replaced it"),
        pytest.param({"record": _REVERTED}, True, id="it is reverted"),
        pytest.param({"page": {"released_by": "ann"}}, True, id="a person has ended the page"),
    ],
)
def test_a_service_with_an_open_page_blames_no_neighbor(facts, is_blamed):
    services = PagedFront(between(63, math.inf, "front"), seconds=180, **facts)
    expected = ["prices"] * is_blamed
    assert (list(services.held_at), list(services.paged)) == (expected, expected)


def test_an_outage_that_both_services_share_is_no_page():
    services = Services(between(3, 50, "front", "prices"), seconds=300)
    assert (services.ends["prices"][0], services.paged) == ("promoted", {})


def test_the_release_of_the_caller_ships_once_the_bad_backend_is_rolled_back():
    roll_back = {60: lambda services: services.end("prices", "rolled back")}
    services = Services(renamed_field, released=("front", "prices"), at=roll_back, seconds=300)
    assert list(services.held_at) == ["prices"]
    assert services.ends["front"][0] == "promoted"


def test_the_bad_backend_pages_also_if_its_caller_is_released_too():
    services = Services(renamed_field, released=("front", "prices"), seconds=150)
    assert (list(services.paged), services.weights["prices"]) == (["prices"], 20)


@pytest.mark.parametrize(("seconds", "is_own"), [(20, True), (50, False)])
def test_one_counter_shows_the_hung_requests_of_a_canary_also_after_its_strike(seconds, is_own):
    symptom = Symptom(usual_share=0.005, harmed_share=0.1, is_undivided=True)
    outage = Outage(symptom=symptom, since=samples.after(0), harmed_at=samples.after(seconds))
    assert neighbors.report_analysed(ReleaseMemory(weight=0, outage=outage)).is_own is is_own
