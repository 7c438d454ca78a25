"""The annotation config.linkerd.io/admin-port moves the metrics of a sidecar."""

import pytest

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.request_counters import read_counters

PORTS = [{"name": "linkerd-proxy", "containerPort": 4143}, {"name": "linkerd-admin", "containerPort": 9991}]


@pytest.mark.parametrize("section", ["containers", "initContainers"])
@pytest.mark.parametrize(("ports", "expected"), [(PORTS, 9991), (None, 4191)])
def test_the_sidecar_is_read_on_its_named_port(section, ports, expected):
    spec = {section: [{"name": "other"}, {"name": "linkerd-proxy", "ports": ports}]}
    pod = read_pod(
        {"metadata": {"name": "cart"}, "spec": spec, "status": {"phase": "Running", "podIP": "10.1.2.3"}},
        port=0,
        path="/metrics",
        scraped=None,
    )
    assert pod.endpoints == (f"http://10.1.2.3:{expected}/metrics",)


@pytest.mark.parametrize("address", ["0.0.0.0:9991", "[::]:9991", "10.1.2.3:4191"])
def test_reads_of_that_port_are_no_requests_of_users(address):
    series = 'response_total{{direction="inbound",target_addr="{}",status_code="200"}} {}\n'.format
    assert read_counters(series(address, 500) + series("10.0.0.0:8080", 7)).requests == 7
