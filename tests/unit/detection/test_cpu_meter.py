"""The detection pays only for its own work, and does less if the process waits for a core."""

import asyncio

import pytest

from daemon.detection.policy.pacing import pace
from daemon.detection.sampling.cpu_meter import CpuMeter, metered


async def test_a_meter_counts_its_own_tasks_and_no_others():
    used = []

    async def work(seconds):
        await asyncio.sleep(0)
        used.append(seconds)

    async def sample():
        await work(1)
        await asyncio.gather(metered(work, 2), metered(work, 4))

    meter = CpuMeter(lambda: sum(used))
    await asyncio.gather(meter.run(sample), work(100), metered(work, 200))
    assert (meter.take(), meter.take()) == (7, 0)


@pytest.mark.parametrize(("part_of_core", "share"), [(1.0, 0.4), (0.8, 0.4), (0.2, 0.1)])
def test_the_share_follows_what_the_process_gets(part_of_core, share):
    meter = CpuMeter(float)
    for _ in range(500):
        meter.add_step(0.01, 0.01 / part_of_core)
    assert pace.reduce_share(0.4, meter.stretch) == pytest.approx(share, abs=0.01)
