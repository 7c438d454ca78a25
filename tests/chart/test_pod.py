"""The pods of the daemon: probes, resources, distribution and security."""

import math
from typing import Any

import pytest

from tests.chart.rendering import EVERYTHING, MATRIX, MINIMAL, Values, container, render, the
from tests.support.builders.chart_values import all_values

NEWER = {"config": {"log": {"level": "debug"}}}


def pod(values: Values) -> dict[str, Any]:
    found = the(render(values), "Deployment")["spec"]["template"]["spec"]
    assert isinstance(found, dict)
    return found


@all_values
def test_there_are_no_unnecessary_permissions(values: Values) -> None:
    security = pod(values)["securityContext"]
    assert security["runAsNonRoot"] is True
    assert security["seccompProfile"] == {"type": "RuntimeDefault"}
    assert security.get("runAsUser", 1) > 0
    assert container(render(values))["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    for name in ("hostNetwork", "hostPID", "hostIPC"):
        assert name not in pod(values)
    assert not [volume for volume in pod(values)["volumes"] if "hostPath" in volume]
    writable = [one["mountPath"] for one in container(render(values))["volumeMounts"] if not one.get("readOnly")]
    assert writable == ["/tmp"]  # noqa: S108 - a directory in the pod


def test_the_pods_run_with_any_user_id() -> None:
    assert "runAsUser" not in pod(MINIMAL)["securityContext"]
    assert pod(EVERYTHING)["securityContext"]["runAsUser"] == 1001
    for volume in pod(MATRIX["TLS"])["volumes"]:
        mode = (volume.get("projected") or volume.get("secret") or {}).get("defaultMode", 0o444)
        assert mode == 0o444


@all_values
def test_probes_have_a_sufficient_timeout(values: Values) -> None:
    daemon = container(render(values))
    (port,) = daemon["ports"]
    assert (port["name"], port["containerPort"]) == ("http", 8080)
    for name, path in (("startupProbe", "/healthz"), ("livenessProbe", "/healthz"), ("readinessProbe", "/readyz")):
        probe = daemon[name]
        assert probe["timeoutSeconds"] >= 2
        if "httpGet" in probe:
            assert (probe["httpGet"]["path"], probe["httpGet"]["port"]) == (path, "http")
        else:
            assert (values, probe["tcpSocket"]["port"]) == (MATRIX["mTLS"], "http")
    assert daemon["startupProbe"]["failureThreshold"] * daemon["startupProbe"]["periodSeconds"] >= 60
    # A replica that cannot read the cluster leaves the Service within a quarter of the rollback time.
    assert daemon["readinessProbe"]["failureThreshold"] * daemon["readinessProbe"]["periodSeconds"] <= 30


@pytest.mark.parametrize(("name", "scheme"), [("minimal", "HTTP"), ("TLS", "HTTPS")])
def test_probes_use_the_protocol_of_the_port(name: str, scheme: str) -> None:
    daemon = container(render(MATRIX[name]))
    assert {daemon[probe]["httpGet"]["scheme"] for probe in ("startupProbe", "livenessProbe", "readinessProbe")} == {
        scheme
    }


@all_values
def test_memory_has_a_limit_and_cpu_has_none(values: Values) -> None:
    resources = container(render(values))["resources"]
    assert set(resources["requests"]) == {"cpu", "memory"}
    assert set(resources["limits"]) == {"memory"}


@all_values
def test_replicas_prefer_different_nodes(values: Values) -> None:
    spec = pod(values)
    assert set(spec["affinity"]["podAntiAffinity"]) == {"preferredDuringSchedulingIgnoredDuringExecution"}
    constraints = spec["topologySpreadConstraints"]
    assert [one["topologyKey"] for one in constraints] == ["topology.kubernetes.io/zone", "kubernetes.io/hostname"]
    assert {one["whenUnsatisfiable"] for one in constraints} == {"ScheduleAnyway"}
    labels = the(render(values), "Deployment")["spec"]["template"]["metadata"]["labels"]
    for one in constraints:
        assert one["labelSelector"]["matchLabels"].items() <= labels.items()


def test_there_are_two_replicas_also_during_an_update() -> None:
    spec = the(render(MINIMAL), "Deployment")["spec"]
    assert spec["replicas"] == 2
    assert spec["strategy"] == {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}


@pytest.mark.parametrize(
    ("lifecycle", "seconds"),
    [
        ({}, 5 + 5),
        ({"shutdown_delay": "7500ms", "drain_timeout": 4}, 8 + 4),
        ({"shutdown_delay": 0, "drain_timeout": "1m"}, 60),
        ({"drain_timeout": 0.5}, 6),
    ],
)
def test_the_termination_grace_period_covers_the_shutdown(lifecycle: dict[str, Any], seconds: int) -> None:
    grace = pod({**MINIMAL, "config": {"lifecycle": lifecycle}})["terminationGracePeriodSeconds"]
    assert grace == math.ceil(seconds) + 20


def test_service_links_are_disabled() -> None:
    assert the(render(MINIMAL), "ServiceAccount")["automountServiceAccountToken"] is False
    assert pod(MINIMAL)["automountServiceAccountToken"] is True
    # Variables such as PULLBACK_PORT=tcp://... of a Service named pullback have the prefix of the settings.
    assert pod(MINIMAL)["enableServiceLinks"] is False
    assert pod(MATRIX["other names"])["serviceAccountName"] == "brakeman"


def test_only_a_changed_configuration_restarts_the_pods() -> None:
    def checksum(values: Values) -> str:
        found = the(render(values), "Deployment")["spec"]["template"]["metadata"]["annotations"]["checksum/config"]
        assert isinstance(found, str)
        return found

    assert checksum(MINIMAL) == checksum({**MINIMAL, "replicas": 3, "podLabels": {"a": "b"}})
    assert checksum(MINIMAL) != checksum({**MINIMAL, **NEWER})


def test_pod_options_are_rendered() -> None:
    spec, template = pod(EVERYTHING), the(render(EVERYTHING), "Deployment")["spec"]["template"]
    assert spec["priorityClassName"] == "system-cluster-critical"
    assert spec["imagePullSecrets"] == [{"name": "r"}]
    assert spec["nodeSelector"] == {"kubernetes.io/os": "linux"}
    assert spec["tolerations"] == [{"key": "dedicated", "operator": "Exists"}]
    assert template["metadata"]["labels"]["team"] == "sre"
    assert template["metadata"]["annotations"]["a"] == "b"
    daemon = container(render(EVERYTHING))
    assert {"name": "PULLBACK_LOG__LEVEL", "value": "debug"} in daemon["env"]
    assert daemon["image"] == f"registry.example/pullback@sha256:{'0' * 64}"
    assert container(render(MINIMAL))["image"] == "pullback:0.13.0"
    assert container(render({**MINIMAL, "image": {"tag": "dev"}}))["image"] == "pullback:dev"


def test_topology_constraints_can_be_replaced() -> None:
    affinity: dict[str, Any] = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}}
    spread = [{"topologyKey": "rack", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]
    spec = pod({**MINIMAL, "affinity": affinity, "topologySpreadConstraints": spread})
    assert (spec["affinity"], spec["topologySpreadConstraints"]) == (affinity, spread)


def test_custom_pod_labels_do_not_change_the_selector() -> None:
    labels = the(render({**MINIMAL, "podLabels": {"app.kubernetes.io/name": "x"}}), "Deployment")
    assert labels["spec"]["template"]["metadata"]["labels"]["app.kubernetes.io/name"] == "pullback"


@pytest.mark.parametrize(("given", "ports"), [("", "15090,15020"), ("5432, 15090", "15090,15020,5432")])
def test_a_sidecar_leaves_the_reads_of_other_proxies_alone(given, ports):
    key = "traffic.sidecar.istio.io/excludeOutboundPorts"
    deployment = the(render({**MINIMAL, "podAnnotations": {key: given}}), "Deployment")
    assert deployment["spec"]["template"]["metadata"]["annotations"][key] == ports


def test_only_the_port_of_pullback_admits_callers_outside_the_mesh():
    manifests = render({**MINIMAL, "istio": {"admitPlaintext": True}})
    assert the(manifests, "PeerAuthentication")["spec"] == {
        "selector": the(manifests, "Deployment")["spec"]["selector"],
        "portLevelMtls": {str(container(manifests)["ports"][0]["containerPort"]): {"mode": "PERMISSIVE"}},
    }
