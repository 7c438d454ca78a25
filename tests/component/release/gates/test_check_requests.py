"""A check of kind ``requests`` opens a gate as soon as the pods' counters show no difference."""

from pathlib import Path

import pytest

from daemon.release.gates import checks
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.servers.check_setup import check_dependencies
from tests.support.servers.request_pods import RequestPod, add_pods, served

pytestmark = pytest.mark.usefixtures("prompt_reads")

_DETECTION = {"warm_up": 0.1, "interval": 0.2}
_GATES = {
    "checks": {"no-worse": {"kind": "requests", "margin": 0.05, "certainty": 0.99}},
    "profiles": {"default": {"rollout": ["no-worse"]}},
    "recheck_interval": 0.2,
}


async def _answer(daemon: Daemon, setup: CanarySetup) -> tuple[int, str]:
    return await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace))


async def test_the_gate_opens_when_the_canary_is_not_worse_and_closes_when_it_is(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary, stable = RequestPod(100), RequestPod(900)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection=_DETECTION, gates=_GATES) as daemon:
            status, text = await _answer(daemon, setup)
            assert status == 403, text

            async def opened() -> bool:
                return (await _answer(daemon, setup))[0] == 200

            await eventually(opened)
            canary.set_errors(0.5)

            async def closed() -> str:
                status, text = await _answer(daemon, setup)
                return text if status == 403 and text.startswith("check-failed: no-worse: ") else ""

            assert "requests failed on the canary" in await eventually(closed)


async def test_without_detection_such_a_check_cannot_be_configured() -> None:
    async with check_dependencies() as dependencies:
        with pytest.raises(errors.ConfigurationError, match=r"detection\.mode"):
            checks.build({"it": {"kind": "requests"}}, dependencies)
