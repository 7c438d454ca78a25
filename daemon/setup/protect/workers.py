"""Finds out whether the workers of a pod have separate counters. Prometheus takes each jump of those for a restart."""

import asyncio
import contextlib
from collections.abc import Sequence

from daemon.monitoring.request_metrics import discovery, families
from daemon.setup.protect.changes import MissingError
from daemon.setup.protect.monitoring import Endpoint
from daemon.util import errors

_ROUNDS = 4
_READS = 4
_SECONDS = 15.0
"""The time limit for all reads of one pod."""
_SECONDS_PER_LINE = 0.003
"""The further time for each selected line of metrics. These lines stand for a page that can be 20 times as long."""
_UNFINISHED = "a pod answers too slowly to show whether its workers share their counters; run this command again"


class SeveralWorkersError(MissingError):
    """The workers of a pod have separate counters. Rules about these counters would roll back healthy releases."""

    def __init__(self, counter: str) -> None:
        super().__init__(
            f"the pods have {families.SEVERAL_WORKERS}, each with its own {counter}; "
            f"{families.find_workers_remedy(counter)}"
        )


async def has_falling_counter(endpoints: Sequence[Endpoint], counter: str) -> bool:
    """Whether the counter falls between reads of one pod. False if no endpoint has the counter.

    ``endpoints`` are the places where the pod can have its metrics. Raises ``MissingError`` if the reads do not finish.
    """
    try:
        async with asyncio.timeout(_SECONDS) as limit:
            for endpoint in endpoints:
                with contextlib.suppress(errors.ExternalError):
                    if counter in (text := await endpoint.read_text([counter])):
                        extra = text.count("\n") * _SECONDS_PER_LINE
                        limit.reschedule(asyncio.get_running_loop().time() + _SECONDS + extra)
                        return await _falls(endpoint, counter)
    except TimeoutError:
        raise MissingError(_UNFINISHED) from None
    return False


async def _falls(pod: Endpoint, counter: str) -> bool:
    """Whether a read shows a lower total than the round before. One idle worker can accept every connection, so each
    round has simultaneous reads."""
    highest = 0.0
    for _ in range(_ROUNDS):
        answers = await asyncio.gather(*(pod.read_text([counter]) for _ in range(_READS)), return_exceptions=True)
        totals = [discovery.add_up(one, counter) for one in answers if isinstance(one, str)]
        if any(one < highest for one in totals):
            return True
        if not totals:
            raise MissingError(_UNFINISHED)
        highest = max(totals)
    return False
