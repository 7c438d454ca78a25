"""Reads from Prometheus for how long its rules keep an alert firing."""

import asyncio

from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, sequence, text

_MAX_BYTES = 32 * 1024 * 1024
_MAX_SECONDS = 1e9
_FIELDS = ("keepFiringFor", "keep_firing_for")
"""Of Prometheus, and of VictoriaMetrics."""


async def read_keep_firing(api: PrometheusApi) -> dict[str, float]:
    """The longest ``keep_firing_for`` by the name of the alert. Empty if the server does not offer its rules."""
    answer = await api.send("GET", "rules", {"type": "alert", "exclude_alerts": "true"}, _MAX_BYTES)
    if answer.status in {403, 404}:
        return {}
    if answer.status != 200:
        raise errors.Unavailable(f"{api.name} does not show its rules: HTTP {answer.status}")
    return await asyncio.to_thread(lambda: _collect(answer.json(api.name)))


def _collect(document: object) -> dict[str, float]:
    found: dict[str, float] = {}
    for group in sequence(at(document, "data", "groups")):
        for rule in map(mapping, sequence(at(group, "rules"))):
            name = text(rule.get("name"))
            for seconds in map(rule.get, _FIELDS):
                if isinstance(seconds, int | float) and found.get(name, 0.0) < seconds:
                    found[name] = float(min(seconds, _MAX_SECONDS))
    return found
