"""Asks Prometheus on which ports it scrapes the pods of a namespace."""

import asyncio
import math
from collections.abc import Mapping

from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.request_metrics.description import PLACES, Naming, match_exactly
from daemon.util import errors

_KEPT_SECONDS = 30.0


class ScrapedPorts:
    """Finds and caches the ports that Prometheus scrapes. They serve only as guesses, so an error gives no ports."""

    def __init__(self, api: PrometheusApi) -> None:
        self._api = api
        self._known: dict[str, tuple[Mapping[str, list[int]], float]] = {}

    async def find(self, namespace: str) -> Mapping[str, list[int]]:
        """Returns the scraped ports in a namespace, by the name of the pod."""
        now = asyncio.get_running_loop().time()
        found, until = self._known.get(namespace, ({}, -math.inf))
        if now >= until:
            found = await self._ask(namespace)
            self._known = {name: one for name, one in self._known.items() if one[1] > now}
            self._known[namespace] = found, now + _KEPT_SECONDS
        return found

    async def _ask(self, namespace: str) -> Mapping[str, list[int]]:
        places = [one for one in PLACES if one.naming is Naming.POD]
        query = " or ".join(f"up{{{match_exactly(one.namespace_label, namespace)}}} == 1" for one in places)
        found: dict[str, list[int]] = {}
        try:
            for series in (await self._api.read("GET", "query", {"query": query}))["result"]:
                labels = series["metric"]
                pod = next((labels[one.label] for one in places if one.label in labels), "")
                if (port := labels.get("instance", "").rpartition(":")[2]).isdecimal():
                    found.setdefault(pod, []).append(int(port))
        except errors.ExternalError, AttributeError, LookupError, TypeError, ValueError:
            return {}
        return found
