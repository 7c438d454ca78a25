"""Tells a person that the annotation which a command has written has no daemon to act on it."""

import asyncio

from daemon.app import downtime
from daemon.cli import cluster
from daemon.oncall.status.policy import trust
from daemon.settings import Settings


def read_doubt(settings: Settings) -> trust.Doubt | None:
    """Reads the reason to doubt that a daemon runs. None if one runs."""

    async def read() -> trust.Doubt | None:
        async with cluster.connect(settings) as client:
            return await downtime.read_doubt(settings, client)

    return asyncio.run(read())


def add_absence(result: str, settings: Settings) -> str:
    """The result of a command, with a further line if it is known that no daemon runs."""
    if not trust.is_stopped(read_doubt(settings)):
        return result
    return f"{result}\n  no daemon runs, so the release may not advance, and nothing rolls it back; start the daemon"
