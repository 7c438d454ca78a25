"""A real API server and controller manager, with the definitions of real Flagger and Argo Rollouts."""

import contextlib
import os
from pathlib import Path

import pytest

from tests.controllers.real_release import RealRelease, process
from tests.support.cluster.api import CRDS, TEST_NAMESPACE
from tests.support.cluster.apiserver import ControlPlane
from tests.support.cluster.real_programs import real_program

REPLACED = {"canaries.flagger.app.yaml", "rollouts.argoproj.io.yaml"}


@pytest.fixture(scope="session")
def assets():
    folder = os.environ.get("CONTROLLER_ASSETS")
    missing = [
        name for name in ("flagger", "rollouts-controller", "crds") if not folder or not Path(folder, name).exists()
    ]
    if missing:
        pytest.exit(f"CONTROLLER_ASSETS must name a directory with {', '.join(missing)}; see tests/README.md", 2)
    return Path(folder).resolve()


@pytest.fixture(scope="session")
def control_plane(assets, tmp_path_factory):
    folder = tmp_path_factory.mktemp("control-plane")
    reduced = [path for one in CRDS for path in one.glob("*.yaml") if path.name not in REPLACED]
    definitions = [assets / "crds", Path(__file__).parent, *reduced]
    with ControlPlane(real_program("kube-apiserver").parent, folder, definitions, TEST_NAMESPACE) as plane:
        flags = ["--controllers=deployment,replicaset,disruption", "--leader-elect=false", "--secure-port=0"]
        flags += ["--kube-api-qps=500", "--kube-api-burst=1000"]  # the twins start many pods at once
        with process(folder, real_program("kube-controller-manager"), f"--kubeconfig={plane.kubeconfig}", *flags):
            yield plane


@pytest.fixture
async def start(assets, cluster, setup, pullback, tmp_path):
    """Starts a controller and Pullback, and deploys v1. In the end, no write may have sent requests to no pods."""
    async with contextlib.AsyncExitStack() as stack:
        releases = []

        async def start_release(driver, manager="pipeline", **settings):
            release = RealRelease(driver, cluster, setup, pullback, tmp_path, settings, manager)
            await release.start(stack, assets)
            releases.append(release)
            return release

        yield start_release
        assert [outage for release in releases for outage in release.find_outages()] == []
