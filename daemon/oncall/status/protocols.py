"""The interface through which the charts ask a monitoring system."""

from typing import Protocol

from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, Points, Readings


class CanaryMetrics(Protocol):
    """Reads the series of charts. All methods raise the family of ExternalError."""

    async def read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        """Reads one metric for each of the sources. A source without series is missing in the answer."""
        ...

    async def read_counters(self, source: ChartSource, span: ChartRange) -> tuple[Points, Points]:
        """Reads two counters of a source: all requests so far, and the failed ones."""
        ...

    async def read_query(self, query: str, span: ChartRange) -> Points:
        """Reads the only series of a PromQL query."""
        ...
