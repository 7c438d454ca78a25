"""An installation or an upgrade with `helm template | kubectl apply` leaves each canary protected.

kubectl knows no hooks, and creates the pre-delete Job at once. That must be harmless whichever options Helm has had.
With `--dry-run=server` (`--validate` in Helm 3), Helm knows the kinds of the cluster, as in a real installation.
No kubelet runs the Job, so the test does.
"""

import asyncio
import subprocess

import pytest
import yaml

from tests.chart.rendering import CHART, of
from tests.support.cluster.api import CRDS
from tests.support.cluster.apiserver import ControlPlane
from tests.support.cluster.real_programs import real_program

pytestmark = [pytest.mark.real, pytest.mark.timeout(300)]

TYPES = ["rollback", "confirm-traffic-increase", "confirm-promotion"]
CANARY = {
    "apiVersion": "flagger.app/v1beta1",
    "kind": "Canary",
    "metadata": {"name": "podinfo", "namespace": "shop", "annotations": {"pullback.dev/detection": "act"}},
    "spec": {
        "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "podinfo"},
        "service": {"port": 9898},
        "analysis": {
            "interval": "10s",
            "threshold": 5,
            "stepWeights": [5, 25, 50],
            "webhooks": [
                {
                    "name": f"pullback-{one}",
                    "type": one,
                    "url": f"http://shop:a@pullback.pullback/webhooks/flagger/{one}",
                }
                for one in TYPES
            ],
        },
    },
}


@pytest.fixture(scope="module")
def control_plane(tmp_path_factory):
    folder = tmp_path_factory.mktemp("apiserver")
    with ControlPlane(real_program("kube-apiserver").parent, folder, CRDS, "shop") as plane:
        yield plane


@pytest.fixture
def shell(control_plane, tmp_path):
    async def run(program, *words, given=None):
        environment = {"KUBECONFIG": str(control_plane.kubeconfig), "HOME": str(tmp_path)}
        command = [real_program(program), *words]
        done = await asyncio.to_thread(
            subprocess.run, command, input=given, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    return run


@pytest.mark.parametrize("option", ["--dry-run=client", "--dry-run=server"])
async def test_the_canaries_stay_protected(control_plane, shell, pullback, monkeypatch, option):
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "pullback"}}
    await shell("kubectl", "apply", "-f-", given=yaml.safe_dump_all([namespace, CANARY]))
    values = ("--namespace=pullback", "--set=rbac.namespaces={shop}", "--take-ownership")
    await shell("kubectl", "apply", "-f-", given=await shell("helm", "template", "pullback", CHART, *values, option))

    jobs = yaml.safe_load(await shell("kubectl", "get", "jobs", "--namespace=pullback", "-oyaml"))["items"]
    for job in of(jobs, "Job"):
        (container,) = job["spec"]["template"]["spec"]["containers"]
        if "command" not in container:
            for variable in container["env"]:
                monkeypatch.setenv(variable["name"], variable["value"])
            code, out, err = await pullback(
                *container["args"], f"--kubeconfig={control_plane.kubeconfig}", with_kubeconfig=False
            )
            assert (code, "nothing is changed" in out) == (0, True), out + err
    await shell("kubectl", "delete", "jobs", "--all", "--namespace=pullback")

    canary = yaml.safe_load(await shell("kubectl", "get", "canary/podinfo", "--namespace=shop", "-oyaml"))
    webhooks = [webhook["type"] for webhook in canary["spec"]["analysis"].get("webhooks", [])]
    assert (canary["metadata"]["annotations"].get("pullback.dev/detection"), webhooks) == ("act", TYPES)
