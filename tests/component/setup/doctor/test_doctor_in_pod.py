"""``pullback doctor`` with the permissions of the daemon in its pod, and on a computer outside of the cluster."""

import json
from pathlib import Path

import pytest
import yaml

from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.setup.doctor import cluster_state
from tests.support.cluster.api import CRDS
from tests.support.cluster.cli_runner import Pullback

METRIC_TEMPLATES = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "metrictemplates.flagger.app"},
    "spec": {
        "group": "flagger.app", "scope": "Namespaced", "names": {"plural": "metrictemplates", "kind": "MetricTemplate"},
        "versions": [{"name": "v1beta1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
            "type": "object", "x-kubernetes-preserve-unknown-fields": True,
        }}}],
    },
}  # fmt: skip


async def test_permissions_that_the_daemon_does_not_need(tmp_path: Path, pullback: Pullback) -> None:
    """The chart lets the daemon read neither MetricTemplates nor the routes of other namespaces."""
    (tmp_path / "crds").mkdir()
    (tmp_path / "crds/metrictemplates.yaml").write_text(yaml.safe_dump(METRIC_TEMPLATES))
    config = tmp_path / "pullback.yaml"
    config.write_text(yaml.safe_dump({"kubernetes": {"namespaces": ["shop"]}}))
    async with KubernetesApi([*CRDS, tmp_path / "crds"], ["shop"]) as api:
        api.faults.fail(403, verb="list", resource="metrictemplates", times=None)
        for resource in ("virtualservices", "httproutes"):
            api.faults.fail(403, verb="list", resource=resource, namespace="", times=None)
        kubeconfig = str(api.kubeconfig(tmp_path / "kubeconfig"))
        code, out, _ = await pullback(
            "doctor", "-o", "json", "--config", str(config), "--kubeconfig", kubeconfig, with_kubeconfig=False
        )
    findings = {one["id"]: one for one in json.loads(out)["findings"] if one["severity"] != "ok"}
    assert (code, {one["severity"] for one in findings.values()}) == (0, {"not-checked"})
    assert "metrictemplates" in findings["cluster/not-permitted"]["where"]
    assert findings["routes/not-checked"]["observed"].endswith("other namespaces: VirtualService, HTTPRoute")


@pytest.mark.parametrize(("in_pod", "severity"), [(False, "not-checked"), (True, "fail")])
async def test_a_host_name_that_does_not_exist(
    in_pod: bool, severity: str, pullback: Pullback, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Outside of the cluster, this says nothing about the daemon."""
    monkeypatch.setattr(cluster_state, "runs_in_pod", lambda: in_pod)
    config = tmp_path / "pullback.yaml"
    config.write_text(yaml.safe_dump({"proof": {"prometheus_url": "http://prometheus.monitoring.invalid:9090"}}))
    code, out, _ = await pullback("doctor", "-o", "json", "--config", str(config))
    (found,) = [one for one in json.loads(out)["findings"] if "monitoring.invalid" in one["where"]]
    assert (code, found["severity"]) == (int(in_pod), severity)
