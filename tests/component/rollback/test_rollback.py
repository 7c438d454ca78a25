"""An alert sets a canary to 0%, and the daemon proves the rollback."""

from pathlib import Path

from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import running


async def test_an_alert_sets_a_canary_to_zero_and_the_rollback_is_proved(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))

        assert (status, answer["alerts"][0]["verdict"], answer["alerts"][0]["reason"]) == (
            200, "ROLL_BACK", "alert-fires",
        )  # fmt: skip
        await setup.record("Proved")
        assert await setup.weights() == [100, 0]
