"""The description of a canary's requests from the metrics of one pod, and its selectors."""

import re

import pytest

from daemon.monitoring.request_metrics.description import Naming, find_names
from daemon.monitoring.request_metrics.discovery import describe_pod_metrics
from daemon.util import errors
from tests.support.builders import samples

TEXT = """
# TYPE http_requests_total counter
http_requests_total{code="200",handler="/a}b"} 9 # {trace_id="x"} 1
http_request_duration_seconds_bucket{le="+Inf"} 9
grpc_server_handled_total{grpc_code="OK"} 1e3
"""


def test_a_pod_gives_its_counters_its_histogram_and_its_probes():
    found = describe_pod_metrics(samples.canary(), TEXT, scrape_seconds=30, probe_paths=("/ping", "/"))
    http, grpc = found.counters
    assert (http.name, http.successes) == ("http_requests_total", ('code!~"5|5..|0"',))
    assert http.users.endswith('|/?ping/?"')
    assert grpc.name == "grpc_server_handled_total"
    assert (found.histogram, found.scrape_seconds) == ("http_request_duration_seconds_bucket", 30)


def test_the_pods_of_a_rollout_are_selected_by_their_hash():
    rollout = samples.canary(workload_kind="Rollout")
    found = describe_pod_metrics(rollout, TEXT, scrape_seconds=15)
    assert "-rev2-" in found.select(rollout)
    assert "-rev1-" in found.select(rollout, stable=True)


def test_a_pod_without_known_metrics_is_refused():
    with pytest.raises(errors.Rejected, match=r"detection\.metrics"):
        describe_pod_metrics(samples.canary(), 'orders_total{status="200"} 1', scrape_seconds=15)


@pytest.mark.parametrize("workload", ["web", "web.v2", "w" * 40, "w" * 47, "w" * 49])
@pytest.mark.parametrize("kind", ["Deployment", "DaemonSet"])
def test_the_pods_of_each_version_match_only_its_pattern(workload, kind):
    """Kubernetes truncates long names before it adds the suffix."""
    patterns = find_names(samples.canary(workload=workload, workload_kind=kind), Naming.POD)
    suffix = "-7c9d8f6b5-" if kind == "Deployment" else "-"
    pods = [f"{name}{suffix}"[:58] + "x2x7q" for name in (workload, f"{workload}-primary", f"{workload}-admin")]
    matches = [[bool(re.fullmatch(pattern, pod)) for pod in pods] for pattern in patterns]
    assert matches == [[True, False, False], [False, True, False]]
