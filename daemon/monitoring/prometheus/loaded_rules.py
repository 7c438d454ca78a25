"""Asks Prometheus for the rules that it has loaded."""

import asyncio

from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.prometheus.rule_groups import RuleGroup, read_groups
from daemon.util import errors
from daemon.util.http.http_client import HttpResponse

_MAX_BYTES = 32 * 1024 * 1024
_MAX_VALUES = 500_000
"""The limit for the JSON values in the answer, enough for about 20,000 rules."""


async def list_groups(api: PrometheusApi) -> list[RuleGroup]:
    """Returns the rule groups that the server has loaded. Raises Unavailable and Unreadable."""
    return await _decode(api, await api.send("GET", "rules", {"exclude_alerts": "true"}, _MAX_BYTES))


async def read_keep_firing(api: PrometheusApi) -> dict[str, float]:
    """The longest ``keep_firing_for`` by the name of the alert. Empty if the server does not offer its rules."""
    answer = await api.send("GET", "rules", {"type": "alert", "exclude_alerts": "true"}, _MAX_BYTES)
    if answer.status in {403, 404}:
        return {}
    rules = (rule for group in await _decode(api, answer) for rule in group.rules if rule.keep_firing_for > 0)
    return {rule.name: rule.keep_firing_for for rule in sorted(rules, key=lambda rule: rule.keep_firing_for)}


async def _decode(api: PrometheusApi, answer: HttpResponse) -> list[RuleGroup]:
    if answer.status != 200:
        raise errors.Unavailable(f"{api.name} does not show its rules: HTTP {answer.status}")
    return await asyncio.to_thread(lambda: read_groups(answer.json(api.name, values=_MAX_VALUES)))
