"""Creates a Rollout with its routes, and simulates the reaction of Argo Rollouts to an abort."""

import asyncio
import datetime
import functools
import json
from typing import Any

from tests.support.builders.objects import Json
from tests.support.cluster import controller_recordings
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.discovered_canary import RULES, destination_rule, to

ROLLOUTS = "/apis/argoproj.io/v1alpha1/namespaces/{}/rollouts"
NAME = "summit-server"
NEW, OLD = "7bf84f9696", "789746c88d"
TIMED_STEPS = [{"setWeight": 5}, {"pause": {"duration": 10}}, {"setWeight": 50}]
BY_SERVICES = {"istio": {"virtualService": {"name": NAME, "routes": ["primary"]}}}
BY_SUBSETS = {
    "istio": {
        "virtualService": {"name": NAME},
        "destinationRule": {"name": NAME, "canarySubsetName": "canary", "stableSubsetName": "stable"},
    }
}


def rollout(namespace: str, routing: Json | None, *, services: bool = True, **strategy: Any) -> Json:
    """Return a Rollout. With ``services``, there is one Service for each version."""
    canary: Json = {"steps": [{"setWeight": 5}, {"pause": {}}, {"setWeight": 50}], **strategy}
    if routing is not None:
        canary["trafficRouting"] = routing
    if services:
        canary |= {"canaryService": f"{NAME}-canary", "stableService": f"{NAME}-stable"}
    return {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Rollout",
        "metadata": {"namespace": namespace, "name": NAME},
        "spec": {
            "replicas": 4,
            "selector": {"matchLabels": {"app": NAME}},
            "strategy": {"canary": canary},
            "template": {
                "metadata": {"labels": {"app": NAME, "version": "v4"}},
                "spec": {"containers": [{"name": "app", "image": "registry.example/summit:v4"}]},
            },
        },
    }


def status(phase: str = "Paused", *, revision: str = NEW, updated: int = 1, **more: Any) -> Json:
    """Return the last status with this phase that real Argo Rollouts wrote, with the revisions of these tests."""
    return json.loads(_recorded_status(phase)) | {"currentPodHash": revision, "updatedReplicas": updated, **more}


@functools.cache
def _recorded_status(phase: str) -> str:
    """The conditions are left out, because they have the times of the recording."""
    lines = controller_recordings.read("rollback-argo-istio" if phase == "Degraded" else "promotion-argo-istio")
    statuses = [one["document"].get("status", {}) for one in lines if one.get("object") == "Rollout/cart"]
    *_, last = (one for one in statuses if one.get("phase") == phase and "promoteFull" not in one)
    text = json.dumps({name: value for name, value in last.items() if name != "conditions"})
    return text.replace(last["currentPodHash"], NEW).replace(last["stableRS"], OLD).replace("cart", NAME)


def virtual_service(namespace: str, weight: int) -> Json:
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": namespace, "name": NAME},
        "spec": {
            "hosts": ["api.summit.internal"],
            "http": [
                {
                    "name": "primary",
                    "route": [
                        {"destination": {"host": f"{NAME}-stable"}, "weight": 100 - weight},
                        {"destination": {"host": f"{NAME}-canary"}, "weight": weight},
                    ],
                }
            ],
        },
    }


async def create_release(
    setup: CanarySetup, routing: Json | None, *, weight: int = 5, services: bool = True, **strategy: Any
) -> None:
    """Create a release with this canary weight."""
    if routing is BY_SUBSETS:
        await setup.create(RULES, destination_rule(setup.namespace))
        document = virtual_service(setup.namespace, weight)
        document["spec"]["http"][0]["route"] = [to("stable", 100 - weight), to("canary", weight)]
        await setup.create(ROUTES, document)
    elif routing is BY_SERVICES:
        await setup.create(ROUTES, virtual_service(setup.namespace, weight))
    await setup.create(ROLLOUTS, rollout(setup.namespace, routing, services=services, **strategy))
    await setup.merge(ROLLOUTS, f"{NAME}/status", {"status": status()})


async def weights(setup: CanarySetup) -> list[int]:
    (rule_,) = (await setup.get(ROUTES, NAME))["spec"]["http"]
    return [entry["weight"] for entry in rule_["route"]]


async def is_held(setup):
    """Whether a Rollout with ``TIMED_STEPS`` waits for longer than its own pause."""
    conditions = (await setup.get(ROLLOUTS, NAME))["status"].get("pauseConditions", ())
    now = datetime.datetime.now(datetime.UTC)
    return any(datetime.datetime.fromisoformat(one["startTime"]) > now for one in conditions)


async def handle_abort(setup: CanarySetup, *, seconds: float = 20.0) -> None:
    """Change the objects as Argo Rollouts does after an abort, and return."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + seconds
    while loop.time() < deadline:
        document = await setup.get(ROLLOUTS, NAME)
        if document.get("status", {}).get("abort"):
            aborted = status("Degraded", updated=0)
            await setup.merge(ROLLOUTS, f"{NAME}/status", {"status": aborted}, manager="rollouts-controller")
            return
        await asyncio.sleep(0.05)
    message = "the Rollout was not aborted"
    raise AssertionError(message)
