"""Flagger canaries as documents for the examinations."""

from typing import Any

import yaml

OURS = "http://shop:secret@pullback.pullback/webhooks/flagger/"
KINDS = ("rollback", "confirm-traffic-increase", "confirm-promotion", "event")
ALL = [{"name": kind, "type": kind, "timeout": "5s", "url": OURS + kind} for kind in KINDS]


def canary(hooks: list[dict[str, Any]], **analysis: Any) -> str:
    return yaml.safe_dump({
        "apiVersion": "flagger.app/v1beta1", "kind": "Canary", "metadata": {"name": "shop", "namespace": "shop"},
        "spec": {"analysis": {"interval": "1m", "threshold": 5, "webhooks": hooks, **analysis}},
    })  # fmt: skip
