"""Builds releases without a controller, and routes and records for any namespace."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from daemon.kubernetes.workloads.deployments import read_deployment
from tests.support.builders import objects
from tests.support.builders.objects import Json, pullback_annotations
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon

APP = "podinfo"
HTTP_ROUTES = "/apis/gateway.networking.k8s.io/v1/namespaces/{}/httproutes"
INGRESSES = "/apis/networking.k8s.io/v1/namespaces/{}/ingresses"
DESTINATION_RULES = "/apis/networking.istio.io/v1/namespaces/{}/destinationrules"
PATCH = {"Content-Type": "application/merge-patch+json"}


def workload(name: str, version: str, **labels: str) -> Json:
    document = objects.deployment("", name, version=version)
    del document["metadata"]["namespace"]
    labels = {"version": version, **labels}
    document["spec"]["selector"] = {"matchLabels": labels}
    document["spec"]["template"]["metadata"]["labels"] = labels
    return document


def to(host: str, weight: int = 100, subset: str = "") -> Json:
    """Return a destination of a VirtualService."""
    destination = {"host": host, "subset": subset} if subset else {"host": host}
    return {"destination": destination, "weight": weight}


def virtual_service(name: str, *rules: Json, **annotations: str) -> Json:
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"name": name, "annotations": pullback_annotations(**annotations)},
        "spec": {"hosts": [f"{name}.example.com"], "http": list(rules)},
    }


def gateway_route(kind: str, name: str, *backends: Json, **annotations: str) -> Json:
    return {
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": kind,
        "metadata": {"name": name, "annotations": pullback_annotations(**annotations)},
        "spec": {"parentRefs": [{"name": "public"}], "rules": [{"backendRefs": list(backends)}]},
    }


def ingress(name: str, service: str, **annotations: str) -> Json:
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": name, "annotations": pullback_annotations(**annotations)},
        "spec": {"defaultBackend": {"service": {"name": service, "port": {"number": 80}}}},
    }


def destination_rule(name: str, host: str, **versions: str) -> Json:
    """Return a DestinationRule. ``versions`` are the `version` labels of the subsets."""
    subsets = [{"name": subset, "labels": {"version": version}} for subset, version in versions.items()]
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "DestinationRule",
        "metadata": {"name": name},
        "spec": {"host": host, "subsets": subsets},
    }


def rollback(name: str, **annotations: str) -> Json:
    """Return a manual rollback of the canary of this VirtualService."""
    canary_ref = {"apiVersion": "networking.istio.io/v1", "kind": "VirtualService", "name": name}
    return {
        "apiVersion": "pullback.dev/v1alpha1",
        "kind": "Rollback",
        "metadata": {"name": "manual", "annotations": pullback_annotations(**annotations)},
        "spec": {"canaryRef": canary_ref, "reason": "by hand"},
    }


async def release(setup: CanarySetup, app: str = APP, *, subsets: bool = False) -> None:
    """Create two Deployments and a VirtualService with weight 5 for the canary.

    With ``subsets``, there is only one Service, and a DestinationRule selects the pods of each version by labels.
    """
    for track, version in (("stable", "v1"), ("canary", "v2")):
        await setup.create(DEPLOYMENTS, workload(f"{app}-{version if subsets else track}", version, app=app))
    if subsets:
        await setup.create(DESTINATION_RULES, destination_rule(app, app, stable="v1", canary="v2"))
        routed = [to(app, 95, "stable"), to(app, 5, "canary")]
    else:
        routed = [to(f"{app}-stable", 95), to(f"{app}-canary", 5)]
    await setup.create(ROUTES, virtual_service(app, {"route": routed}))


async def revision(setup: CanarySetup, name: str = f"{APP}-canary") -> str:
    """Return the hash of the pod template, which Pullback uses as revision."""
    return read_deployment(await setup.get(DEPLOYMENTS, name)).template_hash


async def fire(daemon: Daemon, setup: CanarySetup, canary: str = APP, **labels: str) -> str:
    """Send a critical alert for a canary. Return the decision and its reason."""
    status, answer = await daemon.alert(objects.webhook(objects.alert(setup.namespace, canary, **labels)))
    assert status == 200, answer
    (one,) = answer["alerts"]
    return f"{one['verdict']} {one['reason']}"


async def stays(read: Callable[[], Awaitable[Any]], expected: Any, *, seconds: float) -> None:
    """Verify that a value does not change during this time."""
    until = asyncio.get_running_loop().time() + seconds
    while asyncio.get_running_loop().time() < until:
        value = await read()
        assert value == expected, f"expected {expected!r}, got {value!r}"
        await asyncio.sleep(0.05)
