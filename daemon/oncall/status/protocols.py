"""The interface through which the charts ask a monitoring system."""

from typing import Protocol

from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, Points, Readings


class CanaryMetrics(Protocol):
    """Reads the series of charts. All methods raise the family of ExternalError."""

    async def read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        """A source without series is missing in the answer."""
        ...

    async def read_counters(self, source: ChartSource, span: ChartRange) -> tuple[Points, Points]:
        """All requests so far, and the failed ones."""
        ...

    async def read_query(self, query: str, span: ChartRange) -> Points:
        """The only series of a PromQL query."""
        ...
