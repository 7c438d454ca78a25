"""Two installations in one cluster, with real Helm and a real API server."""

import subprocess

import pytest

from tests.chart.rendering import CHART
from tests.support.cluster.apiserver import ControlPlane
from tests.support.cluster.real_programs import real_program

pytestmark = pytest.mark.real


def test_a_second_installation_with_the_same_name_is_told_the_remedy(tmp_path):
    with ControlPlane(real_program("kube-apiserver").parent, tmp_path, [], "shop") as plane:

        def install(namespace, *options):
            command = [real_program("helm"), "upgrade", "--install", "pullback", CHART, f"--namespace={namespace}"]
            command += ["--create-namespace", "--set=rbac.namespaces={shop}", *options]
            environment = {"KUBECONFIG": str(plane.kubeconfig), "HOME": str(tmp_path)}
            return subprocess.run(command, env=environment, capture_output=True, text=True, check=False).stderr

        assert "Error" not in install("red")

        refusal = install("blue")

        assert "the ClusterRole pullback-viewer belongs to the installation in the namespace red" in refusal
        assert "--set fullnameOverride=blue-pullback" in refusal
        assert "Error" not in install("blue", "--set=fullnameOverride=blue-pullback")
        assert "Error" not in install("red", "--reuse-values")
