"""A Prometheus that records the queries of the charts."""

import json
from typing import Any

import aiohttp
from aiohttp import web

from daemon.model import measurements
from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, SourceLabel
from daemon.monitoring.prometheus.queries import PrometheusCanaryMetrics
from tests.support.servers.handler_server import HandlerServer

SPAN = ChartRange(1000, 1060, 15)
CANARY = ChartSource(SourceLabel.WORKLOAD, "shop", "podinfo")


class Prometheus:
    """Answers every query with the same result."""

    def __init__(self, result: Any, status: int = 200) -> None:
        self.result, self.status = result, status
        self.queries: list[str] = []

    async def answer(self, request: web.BaseRequest) -> web.Response:
        self.queries.append(str((await request.post())["query"]))
        return web.Response(status=self.status, text=json.dumps({"status": "success", "data": {"result": self.result}}))


async def read(prometheus: Prometheus, metric: ChartMetric, *sources: ChartSource) -> measurements.Readings:
    async with HandlerServer(prometheus.answer) as server, aiohttp.ClientSession() as session:
        metrics = PrometheusCanaryMetrics(session, url=server.make_url(""), window=60, timeout=30)
        return await metrics.read(metric, frozenset(sources), SPAN)
