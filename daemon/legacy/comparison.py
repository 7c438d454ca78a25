"""The detectors that ``Comparison`` no longer feeds. They read as they did before the first request."""

import types

from daemon.features.detection.policy.outcomes import OutcomeTest
from daemon.legacy.endpoints import Endpoints
from daemon.legacy.hangs import Hangs
from daemon.legacy.latency import LatencyTest

REMOVED_FIELDS = {
    "latency": LatencyTest(5.0),
    "typical_latency": LatencyTest(45.0),
    "timed": types.SimpleNamespace(canary=(), stable=(), seconds=0.0),
    "slow_by_pod": (),
    "slow_limit": None,
    "rejections": OutcomeTest(),
    "endpoints": Endpoints(),
    "hangs": Hangs(),
}
