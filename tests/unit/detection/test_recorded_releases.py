"""Replays the pods and counters of releases on a real cluster through the monitor, in virtual time."""

import asyncio
import datetime
import gzip
import json
from pathlib import Path

import pytest

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.model import protocols
from daemon.model.canary import CanaryRef, Workload
from daemon.model.measurements import MeasuredPod
from daemon.model.revision import WeightRecord
from daemon.model.route import Backend, CanaryBackends
from daemon.util import errors
from tests.support.builders import revision_samples, samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import run_in_virtual_time
from tests.support.traffic.gateway_pages import read_services

RECORDINGS = Path(__file__).parents[2] / "data/cluster"


def is_stable(pod):
    return pod["metadata"]["labels"]["version"] == "v1"


def is_promoted(frame):
    new = (pod["metadata"]["name"] for pod in frame["pods"] if not is_stable(pod))
    return frame["weight"] == 100 or any("-primary-" in name for name in new)


class Replay(protocols.Observer):
    """Everything around a monitor. ``verdicts`` has each frame up to the promotion, with the verdict after it."""

    is_leading = True

    def __init__(self, behavior, *, leads_after=None):
        """``leads_after``: the monitor starts so many seconds after the first failure, as that of a new leader."""
        (path,) = (one for one in RECORDINGS.glob("*.gz") if one.name.rsplit("-", 2)[0] == behavior)
        self.frames = [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]
        began = datetime.datetime.fromtimestamp(next(one["time"] for one in self.frames if one["weight"]), datetime.UTC)
        self.revisions = lambda _: [revision_samples.record(weights=(WeightRecord(20, began),))]
        self.failed_at = next((one["time"] for one in self.frames if one["failed"]), None)
        self.frames = [one for one in self.frames if leads_after is None or self.delay(one) >= leads_after]
        self.frame, self.verdicts, self.errors = self.frames[0], [], []
        metadata = self.frame["pods"][0]["metadata"]
        namespace, name = metadata["namespace"], metadata["labels"]["test-release"]
        sides = ("canary", "primary" if "flagger" in path.name else "stable")
        new, old = (frozenset({Backend(namespace, f"{name}-{side}")}) for side in sides)
        canary = samples.canary(ref=CanaryRef(namespace, name), explicit_backends=CanaryBackends(namespace, new, old))
        self.canaries, self.canary, self.weight = lambda: [canary], lambda _: canary, lambda _: self.frame["weight"]
        self.stable_workload = self.active_rollback = self.notify = self.is_finishing = self.bake_ends_at = lambda *_: (
            None
        )
        self.route_statuses = self.routes = self.own_routes = self.routes_to = self.records = lambda _: ()
        self.services = lambda _: {}
        run_in_virtual_time(self.play(canary))
        assert self.errors == []

    async def play(self, canary):
        monitor = build_monitor(self, gateways=GatewayReader(self.find_proxy, self.read_proxy), now=self.now)
        task = asyncio.create_task(monitor.run())
        for frame, following in zip(self.frames, self.frames[1:], strict=False):
            if is_promoted(frame):
                break
            self.frame = frame
            await asyncio.sleep(following["time"] - frame["time"])
            self.verdicts.append((frame, monitor.verdict(canary)))
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)

    def now(self):
        seconds = self.frames[0]["time"] + asyncio.get_running_loop().time()
        return datetime.datetime.fromtimestamp(seconds, datetime.UTC)

    def workload(self, _):
        pods = [
            read_pod(pod, port=0, path="/metrics", scraped=None) for pod in self.frame["pods"] if not is_stable(pod)
        ]
        ready = sum(pod is not None and pod.is_ready for pod in pods)
        return Workload("", "", {}, (), len(pods), ready, resource_version=str(ready), has_status=True)

    def reconcile_failed(self, canary, error):
        self.errors.append(error)

    async def find_pods(self, canary, workload, *, stable):
        return tuple(
            filter(
                None,
                (
                    read_pod(pod, port=0, path="/metrics", scraped=None)
                    for pod in self.frame["pods"]
                    if is_stable(pod) is stable
                ),
            )
        )

    async def read(self, pod):
        return read_counters(self.answer(self.frame["application"].get(pod.name)), pod.probe_paths)

    async def find_proxy(self):
        return (MeasuredPod("traefik", ()),)

    async def read_proxy(self, _):
        return read_services(self.answer(self.frame["proxy"]))

    @staticmethod
    def answer(text):
        if text is None:
            raise errors.Unavailable("no answer")
        return text

    def first(self, *states):
        return next((frame, verdict) for frame, verdict in self.verdicts if verdict.state in states)

    def delay(self, frame):
        return frame["time"] - self.failed_at


@pytest.mark.parametrize(
    ("behavior", "seconds"), [("crash", 30), ("oom", 30), ("reset", 30), ("hang", 30), ("slow", 60)]
)
def test_a_fault_is_held_and_then_fails(behavior, seconds):
    replay = Replay(behavior)
    assert replay.delay(replay.first("suspect", "failing")[0]) <= 15
    assert replay.delay(replay.first("failing")[0]) <= seconds


@pytest.mark.parametrize(("behavior", "seconds"), [("unready", 3), ("deadlock", 10)])
def test_a_pod_that_stops_answering_gets_no_traffic_until_it_fails(behavior, seconds):
    replay = Replay(behavior)
    failed_at = replay.delay(replay.first("failing")[0])
    assert failed_at <= 40
    assert all(one.has_no_ready_pod for frame, one in replay.verdicts if seconds <= replay.delay(frame) < failed_at)


@pytest.mark.parametrize(("behavior", "seconds", "words"), [("oom", 20, "2 in 1 of 1"), ("unready", 45, "unready for")])
def test_a_new_leader_reads_from_the_pods_what_it_has_missed(behavior, seconds, words):
    replay = Replay(behavior, leads_after=8)
    assert replay.delay(replay.first("suspect")[0]) <= 11
    frame, verdict = replay.first("failing")
    assert replay.delay(frame) <= seconds
    assert words in verdict.evidence


def test_a_new_leader_judges_a_crash_loop_whose_weight_the_controller_has_taken():
    replay = Replay("oom", leads_after=18)
    assert not any(frame["weight"] for frame in replay.frames)
    assert "2 in 1 of 1" in replay.first("failing")[1].evidence


def test_errors_are_held():
    """This recording ends with the rollback by a daemon that has read three times per second."""
    replay = Replay("errors")
    assert replay.delay(replay.first("suspect", "failing")[0]) <= 10


def test_an_evicted_only_pod_takes_the_traffic_with_it():
    assert Replay("eviction").first("suspect")[1].has_no_ready_pod


def test_a_rare_endpoint_is_named_and_held_by_its_fourth_failure():
    replay = Replay("checkout")
    frame, verdict = replay.first("suspect")
    assert frame["failed"] <= 4
    assert "/checkout" in verdict.evidence
    assert replay.verdicts[-1][1].state in {"suspect", "failing"}


@pytest.mark.parametrize(
    ("behavior", "last"),
    [*((one, "healthy") for one in ("undisturbed", "eviction", "scale-up", "outage")), ("mildly-slow", "suspect")],
)
def test_these_releases_do_not_fail(behavior, last):
    assert [verdict.state for frame, verdict in Replay(behavior).verdicts if frame["weight"]][-1] == last
