"""Names with dots, native histograms, and OpenTelemetry's metric of RPCs."""

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.monitoring.promql.templates import metric_names, name_label
from daemon.monitoring.request_metrics.alert_rules import rule_groups
from daemon.monitoring.request_metrics.discovery import describe_series
from tests.support.builders import samples


@pytest.mark.parametrize("suffix", ["", "_count"], ids=["native", "classic"])
@pytest.mark.parametrize("separator", "._")
def test_rules_use_the_names_that_prometheus_has(separator, suffix):
    canary = samples.canary()
    names = "http.server.request.duration_seconds http.response.status_code k8s.namespace.name k8s.pod.name"
    metric, status, namespace, pod = names.replace(".", separator).split()
    labels = {status: "200", namespace: canary.workload_namespace, pod: "podinfo-primary-7c9d8f6b5-x2x7q"}
    groups = rule_groups(
        describe_series(canary, [({"pullback_name": metric + suffix, **labels}, 1.0)]), callers=(), bounds_latency=True
    )
    failed = groups[0]["rules"][1]["expr"]
    assert metric_names(failed) == ("pullback:canary_requests:slow", metric + suffix)
    assert f"{name_label(pod)}=~" in failed
    assert f"{name_label(status)}!~" in failed
    assert ("histogram_count(increase(" in failed, len(groups)) == ((False, 1) if suffix else (True, 2))


@pytest.mark.parametrize(
    ("start", "good", "bad"),
    [
        ('{"http.server.request.duration_seconds_count","http.route"="/a","http.response.status_code"=', "200", "503"),
        ('http_server_request_duration_seconds_count{a="x","http.response.status_code"=', "200", "503"),
        ('rpc_server_call_duration_seconds_count{rpc_method="a.Cart/Get",rpc_response_status_code=', "OK", "UNKNOWN"),
        ('{"rpc.server.call.duration_count", "rpc.response.status_code"=', "0", "14"),
    ],
)
def test_a_pod_is_read(start, good, bad):
    found = read_counters(f'{start}"{good}"}} 90\n{start}"{bad}"}} 10\n')
    assert (found.requests, found.failed) == (100, 10)
