"""An attacker forges the records of its own canary, so that the daemon restores values that never existed.

The canary `bait` belongs to the attacker. One route in the namespace of the gateway serves both shop and `bait`.
"""

import json
from typing import Any

from tests.support.builders.objects import Json, pullback_annotations
from tests.support.builders.tenant_objects import APP, PATCH, fire, release, rollback, stays, to, virtual_service
from tests.support.cluster.canary_setup import AUTOSCALERS, ROLLBACKS, ROUTES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster

__all__ = ["shared_cluster"]


KEEP = {"policy": "keep"}


async def create_canaries_with_shared_route(shared: SharedCluster) -> None:
    await release(shared.shop)
    await release(shared.intruder, "bait")
    rules: list[Json] = []
    for app, setup in (("bait", shared.intruder), (APP, shared.shop)):
        hosts = [f"{app}-{track}.{setup.namespace}.svc.cluster.local" for track in ("stable", "canary")]
        rules.append({"match": [{"uri": {"prefix": f"/{app}"}}], "route": [to(hosts[0], 95), to(hosts[1], 5)]})
    await shared.gateway.create(ROUTES, virtual_service("public", *rules))


def forged_originals(shared: SharedCluster) -> list[Json]:
    """Return an original value as if a rollback had replaced the host of the attacker by the stable Service of shop."""
    stable = {"host": f"{APP}-stable.{shared.shop.namespace}.svc.cluster.local"}
    return [{
        "route": f"VirtualService {shared.gateway.namespace}/public", "section": "http", "rule": 1, "ruleName": "",
        "field": "destination", "index": 0, "value": {"host": f"trap.{shared.intruder.namespace}.svc.cluster.local"},
        "replacedWith": {"match": [{"uri": {"prefix": f"/{APP}"}}], "destination": stable},
    }]  # fmt: skip


async def destinations(shared: SharedCluster) -> list[str]:
    """Return the destinations of the requests for shop."""
    rule = (await shared.gateway.get(ROUTES, "public"))["spec"]["http"][1]
    return [one["destination"]["host"].partition(".")[0] for one in rule["route"]]


async def write_status(shared: SharedCluster, status: Json) -> None:
    """Write the status as the attacker, who has permission for `rollbacks/status`."""
    await shared.grant("pullback.dev", "rollbacks/status")
    path = f"{ROLLBACKS.format(shared.intruder.namespace)}/manual/status"

    async def has_written() -> bool:
        async with shared.intruder.http.patch(path, json={"status": status}, headers=PATCH) as response:
            return response.status == 200

    await eventually(has_written)


async def end_rollback(shared: SharedCluster) -> None:
    release = {"metadata": {"annotations": pullback_annotations(released_by="eve")}}
    await shared.intruder.merge(ROLLBACKS, "manual", release)
    await shared.intruder.record("Completed")


async def test_a_rollback_lowers_only_its_own_canary_in_a_shared_route(shared_cluster: SharedCluster) -> None:
    await create_canaries_with_shared_route(shared_cluster)
    before = (await shared_cluster.gateway.get(ROUTES, "public"))["spec"]["http"]
    await shared_cluster.intruder.create(ROLLBACKS, rollback("bait"))
    async with shared_cluster.running(cleanup=KEEP):
        await shared_cluster.intruder.record("Proved")
    bait_rule, shop_rule = (await shared_cluster.gateway.get(ROUTES, "public"))["spec"]["http"]
    assert [one["weight"] for one in bait_rule["route"]] == [100, 0]
    assert shop_rule == before[1]


async def test_a_forged_annotation_redirects_no_requests(shared_cluster: SharedCluster) -> None:
    await create_canaries_with_shared_route(shared_cluster)
    before = json.dumps({"weights": [], "originals": forged_originals(shared_cluster)})
    await shared_cluster.intruder.create(ROLLBACKS, rollback("bait", before=before))
    async with shared_cluster.running(cleanup=KEEP):
        await shared_cluster.intruder.record("Proved")
        await end_rollback(shared_cluster)
    assert await destinations(shared_cluster) == [f"{APP}-stable", f"{APP}-canary"]


async def test_a_forged_status_redirects_no_requests(shared_cluster: SharedCluster) -> None:
    """The daemon reads it after a restart."""
    await create_canaries_with_shared_route(shared_cluster)
    await shared_cluster.intruder.create(ROLLBACKS, rollback("bait"))
    async with shared_cluster.running(cleanup=KEEP):
        await shared_cluster.intruder.record("Proved")
    await write_status(shared_cluster, {"originals": forged_originals(shared_cluster)})
    async with shared_cluster.running(cleanup=KEEP):
        await end_rollback(shared_cluster)
    assert await destinations(shared_cluster) == [f"{APP}-stable", f"{APP}-canary"]


async def test_a_forged_status_does_not_resume_the_autoscaler_of_another_canary(shared_cluster: SharedCluster) -> None:
    """After a rollback of shop, its autoscaler is paused until the next revision."""
    shop, intruder = shared_cluster.shop, shared_cluster.intruder
    await release(shop)
    await release(intruder, "bait")
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": f"{APP}-canary"}
    await shop.create(AUTOSCALERS, {
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "busy"},
        "spec": {"scaleTargetRef": target, "maxReplicas": 5},
    })  # fmt: skip
    await intruder.create(ROLLBACKS, rollback("bait"))

    async def is_paused() -> bool:
        spec: Any = (await shop.get(AUTOSCALERS, "busy"))["spec"]
        return bool(spec.get("behavior", {}).get("scaleUp", {}).get("selectPolicy") == "Disabled")

    async with shared_cluster.running() as daemon:
        assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
        await eventually(is_paused)
        await intruder.record("Proved")
    scaler = {"kind": "HorizontalPodAutoscaler", "namespace": shop.namespace, "name": "busy", "original": "null"}
    cleanup = {"state": "Waiting", "at": "2026-12-17T07:00:00Z", "autoscalers": [scaler]}
    await write_status(shared_cluster, {"cleanup": cleanup})
    async with shared_cluster.running():
        await end_rollback(shared_cluster)
        await stays(is_paused, True, seconds=1)
