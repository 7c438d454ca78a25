"""Alert rules as documents for the examinations."""

from typing import Any

import yaml

GOOD = ("sum by (namespace, workload, version) (rate(http_requests_total{code=~'5..'}[1m])) / "
        "sum by (namespace, workload, version) (rate(http_requests_total[1m])) > 0.01")  # fmt: skip


def rule(expr: str = GOOD, *, severity: str = "critical", interval: str = "15s", **more: Any) -> str:
    labels = {"severity": severity, **more.pop("labels", {})}
    body = {"alert": "CanaryHighErrorRate", "expr": expr, "labels": labels, **more}
    return yaml.safe_dump({"groups": [{"name": "g", "interval": interval, "rules": [body]}]})
