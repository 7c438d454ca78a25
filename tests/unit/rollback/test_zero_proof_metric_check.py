"""A metric that appears with the first request causes no warning."""

import asyncio
from typing import Any

import pytest

from daemon.rollback import zero_proof
from daemon.rollback.zero_proof import MetricCheck


class Metrics:
    def __init__(self, *missing: tuple[str, ...]) -> None:
        self._missing = list(missing)
        self.is_empty = asyncio.Event()

    async def read_missing_metrics(self) -> tuple[str, ...]:
        if not self._missing:
            self.is_empty.set()
            await asyncio.Event().wait()
        return self._missing.pop(0)


@pytest.mark.parametrize(("missing", "reports"), [
    ([("a",), ()], []),
    ([("a",), ("a",)], ["Prometheus has no metric a"]),
    ([("a",), ("a",), ()], ["Prometheus has no metric a", "Prometheus has the metrics"]),
])  # fmt: skip
async def test_only_a_metric_that_stays_missing_is_reported(
    missing: list[tuple[str, ...]], reports: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("_INTERVAL_SECONDS", "_RETRY_SECONDS"):
        monkeypatch.setattr(zero_proof, name, 0)
    metrics: Any = Metrics(*missing)
    found: list[str] = []
    task = asyncio.create_task(MetricCheck(metrics, found.append).run())
    await asyncio.wait_for(metrics.is_empty.wait(), 10)
    task.cancel()
    assert [one for one, expected in zip(found, reports, strict=True) if not one.startswith(expected)] == []
