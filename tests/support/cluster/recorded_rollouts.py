"""Puts the objects of a recorded Rollout into the API server of a test."""

from tests.support.builders import objects as builders
from tests.support.cluster.argo_rollout_setup import ROLLOUTS
from tests.support.cluster.canary_setup import ROUTES
from tests.support.cluster.controller_recordings import objects_at

COLLECTIONS = {"Rollout": ROLLOUTS, "ReplicaSet": "/apis/apps/v1/namespaces/{}/replicasets", "VirtualService": ROUTES}


async def load(setup, recording, mark="released", *, kinds=tuple(COLLECTIONS), exists=False):
    """Writes the objects as they were at a mark."""
    for kind in kinds:
        for one in (one for one in objects_at(recording, mark).values() if one["kind"] == kind):
            name = one["metadata"]["name"]
            metadata = {field: one["metadata"].get(field, {}) for field in ("name", "labels", "annotations")}
            if kind == "ReplicaSet":
                uid = (await setup.get(ROLLOUTS, "cart"))["metadata"]["uid"]
                metadata["ownerReferences"] = [one["metadata"]["ownerReferences"][0] | {"uid": uid}]
            if exists:
                await setup.merge(COLLECTIONS[kind], name, {"spec": one["spec"]})
            else:
                await setup.create(COLLECTIONS[kind], one | {"metadata": metadata})
            if "status" in one:
                before = (await setup.get(COLLECTIONS[kind], name)).get("status", {})
                await setup.merge(
                    COLLECTIONS[kind], f"{name}/status", {"status": dict.fromkeys(before) | one["status"]}
                )


async def fire(daemon, setup, name="cart", **fields):
    """The alert starts in the future, so that it is newer than the recording on every machine."""
    alert = builders.alert(setup.namespace, name, starts_at="2099-01-01T00:00:00Z", **fields)
    return (await daemon.alert(builders.webhook(alert)))[1]["alerts"][0]
