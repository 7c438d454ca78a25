"""Prometheus computes the expected values from the queries of the dashboard's charts."""

import asyncio
from pathlib import Path

import pytest
import yaml

from daemon.model.measurements import ChartMetric
from daemon.sandbox.programs.packages import AlertingBinaries
from tests.support.servers.chart_prometheus import CANARY, Prometheus, read
from tests.support.servers.promtool import run

pytestmark = pytest.mark.e2e


def requests(code: int, values: str) -> dict[str, str]:
    labels = f'destination_workload_namespace="shop",destination_workload="podinfo",response_code="{code}"'
    return {"series": f'istio_requests_total{{reporter="destination",{labels}}}', "values": values}


async def test_the_first_failures_of_a_canary_are_in_the_error_rate(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    prometheus = Prometheus([])
    await read(prometheus, ChartMetric.ERRORS, CANARY)
    labels = '{destination_workload_namespace="shop", destination_workload="podinfo"}'
    expected = {"30s": 0, "2m": 1, "10m": None}
    case = {
        "interval": "15s",
        # All 20 failures happen between two scrapes, and then the canary gets no requests.
        "input_series": [requests(200, "0+20x3 60x40"), requests(500, "_x8 20x40")],
        "promql_expr_test": [
            {"expr": prometheus.queries[0], "eval_time": time,
             "exp_samples": [] if value is None else [{"labels": labels, "value": value}]}
            for time, value in expected.items()
        ],
    }  # fmt: skip
    path = tmp_path / "cases.yaml"
    path.write_text(yaml.safe_dump({"tests": [case]}), "utf-8")
    assert "SUCCESS" in await asyncio.to_thread(run, alerting_binaries.promtool, "test", "rules", path)
