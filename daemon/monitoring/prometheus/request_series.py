"""Finds the series of a canary's requests, in the dialect of PromQL that the server accepts."""

import contextlib
from collections.abc import Awaitable, Callable, Sequence

from daemon.model.canary import Canary
from daemon.monitoring.request_metrics import discovery
from daemon.monitoring.request_metrics.families import Family
from daemon.monitoring.request_metrics.spellings import Series
from daemon.util import errors


async def find(ask: Callable[[str], Awaitable[list[Series]]], canary: Canary, custom: Sequence[Family]) -> list[Series]:
    """Returns the series that can count the requests of a canary. ``ask`` sends an instant query. Raises
    ExternalError."""

    async def read(queries: Sequence[str]) -> list[Series]:
        return [one for query in queries for one in await ask(query)]

    try:
        found = await read(discovery.discovery_queries(canary, custom))
    except errors.Rejected as error:
        if "__name__" not in str(error):
            raise
        return await read(discovery.exact_queries(canary, custom))
    if not found:
        with contextlib.suppress(errors.Rejected):  # only Prometheus 3 has this syntax
            return await read(discovery.quoted_queries(canary, custom))
    return found
