"""Creates a canary that the stage driver raises."""

from typing import Any

from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.staged_release_setup import CheckServers, settings

FAST_STAGE_DRIVER = {"stage_driver_interval": 0.05, "stage_driver_failure_threshold": 3}


def configured(stub: CheckServers, *, soak: float = 0.3, **promotion: Any) -> dict[str, Any]:
    groups = settings(stub, soak=soak, **promotion)
    groups["gates"] |= FAST_STAGE_DRIVER
    return groups


async def weight(setup: CanarySetup) -> int:
    found: int = (await weights_by_rule(setup))["ordinary"]["canary"]
    return found


async def wait_for_weight(setup: CanarySetup, expected: int, *, within: float = 60.0) -> None:
    async def has_weight() -> bool:
        return await weight(setup) == expected

    await eventually(has_weight, within=within)


async def create_staged_canary(setup: CanarySetup, **annotations: str) -> None:
    """Create a canary at 0% for the stage driver."""
    await discovered_canary.create_release(setup, weight=0, stage_driver="true", **annotations)
    # Remove the opt-in rules, because they always send all requests to the canary.
    ordinary_rule = discovered_canary.routes(setup.namespace, 0)["spec"]["http"][1]
    await setup.merge(ROUTES, NAME, {"spec": {"http": [ordinary_rule]}})
    await setup.delete(ROUTES, f"{NAME}-opt-in")
