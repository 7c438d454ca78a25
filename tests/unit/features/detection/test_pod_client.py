"""Where the metrics of a pod are."""

from typing import Any

import pytest

from daemon.features.detection.clients.pod_client import read_pod

_PORT, _PATH = "prometheus.io/port", "prometheus.io/path"


def _endpoints(
    annotations: dict[str, str], *, containers: tuple[str, ...] = ("app",), address: str = "10.0.0.7", **given: Any
) -> tuple[str, ...]:
    pod = read_pod({
        "metadata": {"name": "podinfo-1", "annotations": annotations},
        "spec": {"containers": [{"name": name} for name in containers]},
        "status": {"phase": "Running", "podIP": address},
    }, **given)  # fmt: skip
    assert pod is not None
    return pod.endpoints


def test_the_annotations_name_port_and_path() -> None:
    assert _endpoints({_PORT: "9797"}) == ("http://10.0.0.7:9797/metrics",)
    assert _endpoints({_PORT: "9797", _PATH: "/m?all=1"}) == ("http://10.0.0.7:9797/m?all=1",)
    assert _endpoints({_PORT: "9797"}, address="fd00::7") == ("http://[fd00::7]:9797/metrics",)
    assert _endpoints({_PORT: "9797", "prometheus.io/scrape": "false"}) == ()
    assert _endpoints({}) == ()


def test_a_sidecar_comes_before_the_application() -> None:
    sidecar, application = _endpoints({_PORT: "9797"}, containers=("app", "istio-proxy"))
    assert sidecar.startswith("http://10.0.0.7:15090/stats/prometheus?filter=")
    assert application == "http://10.0.0.7:9797/metrics"


def test_a_configured_port_replaces_the_automatic_choice() -> None:
    assert _endpoints({_PORT: "1"}, port=8080, path="/own") == ("http://10.0.0.7:8080/own",)


@pytest.mark.parametrize(
    "annotations",
    [
        {_PORT: "0"},
        {_PORT: "70000"},
        {_PORT: "web"},
        {_PORT: "80", _PATH: "http://other/"},
        {_PORT: "80", _PATH: "//other/"},
    ],
)
def test_annotations_cannot_name_another_host(annotations: dict[str, str]) -> None:
    assert _endpoints(annotations) == ()


@pytest.mark.parametrize(
    "changes",
    [{"status": {"phase": "Pending"}}, {"status": {"phase": "Running"}}, {"metadata": {"deletionTimestamp": "now"}}],
)
def test_pods_that_do_not_run_are_left_out(changes: dict[str, Any]) -> None:
    assert read_pod({"metadata": {"name": "a"}, "status": {"phase": "Running", "podIP": "10.0.0.7"}} | changes) is None


def test_pods_with_the_address_of_their_node_are_not_read() -> None:
    pod = {
        "metadata": {"name": "podinfo-1", "annotations": {_PORT: "10250"}},
        "spec": {"hostNetwork": True, "containers": [{"name": "app"}]},
        "status": {"phase": "Running", "podIP": "10.0.0.7"},
    }
    assert read_pod(pod) is None
