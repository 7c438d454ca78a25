"""How often pods and gateways are read and listed, in virtual time."""

import asyncio
import collections
import dataclasses

import pytest

from daemon.detection.policy.pacing import read_cost
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.request_readers import PodReader
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.util import errors
from tests.support.builders import samples
from tests.support.simulation.network import in_virtual_time


def counters():
    return RequestCounters(int(asyncio.get_running_loop().time() * 30) + 1)


class Release:
    """``costs`` are the seconds of an answer, by pod. An answer of one second is a timeout."""

    def __init__(self, *, reads_pods=True, **costs):
        self.costs, self.reads, self.list_error = costs, collections.Counter(), None
        self.pods = {name: MeasuredPod(name, ()) for name in costs}
        self.gateways = GatewayReader(self.find_gateways, self.read_gateway)
        gateways = self.gateways if "gateway" in costs else None
        self.reader = PodReader(self if reads_pods else None, self, gateways, pod_states=self)

    def named(self, prefix):
        return tuple(pod for name, pod in self.pods.items() if name.startswith(prefix))

    async def find_gateways(self):
        return self.named("gateway")

    async def find_pods(self, *_, stable):
        if self.list_error:
            raise self.list_error
        return self.named("stable" if stable else "canary")

    async def read(self, pod):
        self.reads[pod.name] += 1
        found = counters()
        await asyncio.sleep(self.costs[pod.name])
        if self.costs[pod.name] >= 1:
            raise errors.Unavailable("no answer")
        return found

    async def read_gateway(self, pod):
        return dict.fromkeys([("shop", "podinfo-canary"), ("shop", "podinfo-primary")], await self.read(pod))

    async def measure(self):
        if self.gateways.is_list_due:
            await self.gateways.find()
        await self.gateways.read()
        return await self.reader.measure(samples.canary(), (samples.workload(), None), 10)

    async def run(self, seconds):
        now, found = asyncio.get_running_loop().time, []
        until = now() + seconds
        while now() < until:
            found.append((await asyncio.gather(self.measure(), asyncio.sleep(1 / 3)))[0])
        return [one for one in found if one is not None]


@pytest.mark.parametrize("cost", [0.01, 0.1, 0.4])
@pytest.mark.parametrize(("share", "limit"), [(read_cost.ACTING_SHARE, 0.03), (read_cost.REPORTING_SHARE, 0.01)])
@in_virtual_time
async def test_answers_take_a_small_share_of_a_pod_and_no_request_is_lost(cost, share, limit):
    release = Release(canary=0.001, stable=cost)
    release.reader.share = share
    found = await release.run(300)
    assert release.reads["stable"] * cost / 300 < limit
    assert sum(one.seconds for one in found) > 299 - cost / share
    assert all(one.requests == pytest.approx((30 * one.seconds,) * 2, abs=1.1) for one in found)


@in_virtual_time
async def test_one_expensive_stable_pod_does_not_slow_the_others():
    release = Release(canary=0.002, stable=0.002, stable_old=0.1)
    assert len(await release.run(60)) > 170
    assert release.reads["stable_old"] <= 18


@in_virtual_time
async def test_an_overloaded_canary_is_still_measured():
    assert max(one.seconds for one in await Release(canary=0.9, stable=0.002).run(60)) < 6


@pytest.mark.parametrize("cost", [0.1, 0.4, 1, 9])
@in_virtual_time
async def test_the_gateway_keeps_its_pace_beside_a_slow_or_deadlocked_pod(cost):
    release = Release(canary=cost, stable=0.002, gateway=0.002)
    found = await release.run(30)
    await release.reader.stop()
    assert len(found) > 85
    assert all(one.gateway and one.seconds < 0.5 for one in found)
    with_pods = [one for one in found if one.canary]
    assert bool(with_pods) is (cost < 1)
    assert all(one.canary[0].counters.requests == pytest.approx(30 * one.pod_seconds, abs=1.1) for one in with_pods)


@in_virtual_time
async def test_the_pods_stand_in_for_a_gateway_until_its_successor_is_found():
    release = Release(canary=0, stable=0, gateway=0)
    await release.run(2)
    release.costs |= {"gateway": 1, "gateway_new": 0}
    last = (await release.run(3))[-1]
    assert last.gateway is None
    assert all(last.requests)
    release.pods["gateway_new"] = MeasuredPod("gateway_new", ())
    last = (await release.run(5))[-1]
    assert last.gateway.canary.requests == pytest.approx(10, abs=1)


@in_virtual_time
async def test_one_failed_read_of_a_gateway_loses_no_request():
    release = Release(gateway=0, reads_pods=False)
    await release.run(2)
    release.costs["gateway"] = 1
    assert await release.measure() is None
    release.costs["gateway"] = 0
    assert (await release.measure()).requests == pytest.approx((40, 40), abs=1)


@pytest.mark.parametrize(("serves", "counts"), [((), True), (("shop",), True), (("other",), False)])
@in_virtual_time
async def test_the_gateway_of_a_team_counts_only_for_its_namespaces(serves, counts):
    release = Release(canary=0, stable=0, gateway=0)
    release.pods["gateway"] = MeasuredPod("gateway", (), serves=serves)
    await release.run(2)
    assert release.reader.uses_gateways is counts


@in_virtual_time
async def test_requests_to_the_canary_service_before_the_release_do_not_end_its_warm_up():
    release = Release(canary=0, stable=0, gateway=0)
    await release.run(20)
    release.reader.begin_traffic()
    assert (await release.run(1))[0].gateway.seconds_serving < 1


@pytest.mark.parametrize("reads_pods", [True, False])
@in_virtual_time
async def test_a_restart_shows_in_two_seconds_without_any_other_sign(reads_pods):
    release = Release(canary=0, stable=0, gateway=0, reads_pods=reads_pods)
    release.reader.list_seconds = 1.5
    await release.run(10)
    release.pods["canary"] = dataclasses.replace(release.pods["canary"], crashes=1)
    await release.run(2)
    assert release.reader.pods[0][0].crashes == 1
    assert bool(release.reads["canary"]) is reads_pods


@in_virtual_time
async def test_stable_is_listed_and_not_read_while_no_canary_pod_runs():
    release = Release(stable=0)
    await release.run(2)
    assert release.reader.pods == ((), release.named("stable"))
    assert not release.reads


@in_virtual_time
async def test_gateways_alone_need_no_permission_for_pods():
    release = Release(gateway=0, reads_pods=False)
    release.list_error = errors.Rejected("HTTP 403")
    assert await release.run(2)
    assert not release.reader.has_listed


@in_virtual_time
async def test_a_busy_moment_at_the_start_causes_no_long_pause():
    release = Release(canary=0.9, stable=0.9)
    await release.run(3)
    release.costs = dict.fromkeys(release.costs, 0.001)
    assert len(await release.run(10)) > 10


@in_virtual_time
async def test_late_answers_ask_for_a_measurement():
    release = Release(canary=0.4, stable=0, gateway=0)
    await release.measure()
    assert not release.reader.has_late_answers
    await asyncio.sleep(1)
    assert release.reader.has_late_answers
