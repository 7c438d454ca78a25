"""Verifies where the routes of a canary lead, before a command reports success."""

import asyncio
import dataclasses
from collections.abc import Sequence

from daemon.cli import cluster
from daemon.core.cluster.policy import empty_routes
from daemon.kubernetes.pod_selectors import read_service_selectors
from daemon.model.canary import CanaryRef
from daemon.settings import Settings

_POLL_SECONDS = 1.0
_MAX_SECONDS = 60.0
"""The daemon needs less to close routes and to remove the pods of a canary."""


async def find_route_problems(settings: Settings, ref: CanaryRef, images: Sequence[str] | None, wait: float) -> str:
    """Empty as soon as every route with traffic leads to ready pods with these images. ``None``: with any images."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + min(wait, _MAX_SECONDS)
    async with cluster.connect(settings) as client:
        while True:
            store = (await cluster.read_cluster(settings, client)).store
            canary = store.canary(ref)
            if canary is None:
                raise cluster.no_canary(ref)
            selectors = await read_service_selectors(client, canary.workload_namespace)
            state = dataclasses.replace(store.destinations(canary), selectors=selectors or {})
            problems = empty_routes.find_empty(state)
            problems += [] if images is None else empty_routes.find_other_versions(state, images)
            if not problems or loop.time() >= deadline:
                return "; ".join(problems)
            await asyncio.sleep(_POLL_SECONDS)
