"""Promotes a release with the Flagger simulator, so that a test can revert it."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from tests.support.builders.analyses import STEEP
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_with_flagger import AT_5, DaemonWithFlagger, run_with_flagger


@contextlib.asynccontextmanager
async def promoted(
    cluster: Cluster, setup: CanarySetup, folder: Path, **arguments: Any
) -> AsyncIterator[DaemonWithFlagger]:
    """Create a canary after the promotion of podinfo:2. The previous stable version is podinfo:1."""
    async with run_with_flagger(
        cluster, setup, folder, until=AT_5, settings=STEEP, replica_sets=True, **arguments
    ) as system:
        await system.tick_until("Succeeded")
        yield system


@contextlib.asynccontextmanager
async def ticking(system: DaemonWithFlagger) -> AsyncIterator[None]:
    """Run ticks of Flagger during the ``async with`` block."""

    async def tick() -> None:
        while True:
            await system.tick()
            await asyncio.sleep(0.05)

    task = asyncio.create_task(tick())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def image(system: DaemonWithFlagger, name: str) -> str:
    found: str = (await system.simulator.target(name))["spec"]["template"]["spec"]["containers"][0]["image"]
    return found
