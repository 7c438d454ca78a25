"""Where the metrics of a pod are."""

import json
from typing import Any

import pytest

from daemon.detection.clients.pod_client import KubernetesPodClient, find_gateways, read_pod
from daemon.kubernetes.transport.responses import decode_page
from daemon.model.measurements import GatewayPods
from daemon.util import errors
from tests.support.builders import samples

_PORT, _PATH = "prometheus.io/port", "prometheus.io/path"


def _endpoints(
    annotations: dict[str, str], *, containers: tuple[str, ...] = ("app",), address: str = "10.0.0.7", **given: Any
) -> tuple[str, ...]:
    pod = read_pod({
        "metadata": {"name": "podinfo-1", "annotations": annotations},
        "spec": {"containers": [{"name": name} for name in containers]},
        "status": {"phase": "Running", "podIP": address},
    }, **{"port": 0, "path": "/metrics"} | given, scraped=None)  # fmt: skip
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
    assert (
        read_pod(
            {"metadata": {"name": "a"}, "status": {"phase": "Running", "podIP": "10.0.0.7"}} | changes,
            port=0,
            path="/metrics",
            scraped=None,
        )
        is None
    )


def test_pods_with_the_address_of_their_node_are_not_read() -> None:
    pod = {
        "metadata": {"name": "podinfo-1", "annotations": {_PORT: "10250"}},
        "spec": {"hostNetwork": True, "containers": [{"name": "app"}]},
        "status": {"phase": "Running", "podIP": "10.0.0.7"},
    }
    assert read_pod(pod, port=0, path="/metrics", scraped=None) is None


def test_native_sidecars_crash_and_other_init_containers_end() -> None:
    def ended(reason: str, minute: int) -> dict[str, Any]:
        return {"terminated": {"reason": reason, "finishedAt": f"2026-11-23T07:0{minute}:00Z"}}

    spec = {"initContainers": [{"name": "migrate"}, {"name": "proxy", "restartPolicy": "Always"}]}
    status = {
        "phase": "Running",
        "podIP": "10.0.0.7",
        "containerStatuses": [{"name": "app", "restartCount": 1, "lastState": ended("Error", 1)}],
        "initContainerStatuses": [
            {"name": "migrate", "restartCount": 5, "state": ended("Completed", 0)},
            {"name": "proxy", "restartCount": 1, "state": ended("OOMKilled", 2)},
        ],
    }
    pod = read_pod({"spec": spec, "status": status}, port=0, path="/metrics", scraped=None)
    assert (pod.crashes, pod.is_down, pod.last_exit) == (3, True, "OOMKilled")


@pytest.mark.parametrize(
    ("true", "reason", "is_lost"),
    [
        ("ContainersReady", "", True),
        ("DisruptionTarget", "ContainersNotReady", True),
        ("ContainersReady", "ReadinessGatesNotReady", False),
        ("Initialized", "ContainersNotReady", False),
    ],
)
def test_a_pod_can_be_unready_because_of_its_node(true: str, reason: str, is_lost: bool) -> None:
    conditions = [{"type": "Ready", "status": "False", "reason": reason}, {"type": true, "status": "True"}]
    status = {"phase": "Running", "podIP": "10.0.0.7", "conditions": conditions}
    assert read_pod({"status": status}, port=0, path="/metrics", scraped=None).is_node_lost is is_lost


async def test_a_gateway_is_found_once_and_despite_a_forbidden_namespace() -> None:
    class Client:
        async def list(self, _, namespace, **__):
            if namespace == "closed":
                raise errors.Rejected("HTTP 403")
            return [{"metadata": {"name": "proxy"}, "status": {"phase": "Running", "podIP": "10.0.0.7"}}], ""

    places = (("closed", "a"), ("edge", "b"), ("edge", "c"))
    entries = [GatewayPods(namespace, {}, 9100, "/metrics", (team,)) for namespace, team in places]
    assert [(pod.name, pod.serves) for pod in await find_gateways(Client(), entries)] == [("edge/proxy", ("b", "c"))]
    with pytest.raises(errors.Rejected):
        await find_gateways(Client(), entries[:1])


async def test_a_list_decodes_only_the_pods_that_have_changed():
    addresses = {"a": "127.0.0.1", "b": "127.0.0.2"}

    class Client:
        async def pages(self, *_, **__):
            pods = [
                {"metadata": {"name": name}, "status": {"phase": "Running", "podIP": address}}
                for name, address in addresses.items()
            ]
            yield decode_page(json.dumps({"items": [*pods, {"metadata": 7}]}).encode())

    client, workload = KubernetesPodClient(Client(), port=80, path="/metrics"), samples.workload(labels={"app": "web"})
    unchanged, _ = await client.find_pods(samples.canary(), workload, stable=False)
    addresses["b"] = "127.0.0.3"
    first, second = await client.find_pods(samples.canary(), workload, stable=False)
    assert first is unchanged
    assert "127.0.0.3" in second.endpoints[0]
