"""Creates a release without a controller: Deployments, a DestinationRule with two subsets, and routes."""

from typing import Any

from tests.support.builders.objects import Json, deployment, pullback_annotations
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup

RULES = "/apis/networking.istio.io/v1/namespaces/{}/destinationrules"
NAME = "summit-server"


def workload(namespace: str, track: str, version: str, *, replicas: int = 2, ready: int | None = None) -> Json:
    """Return the Deployment of one version, with labels for role and version."""
    document = deployment(namespace, f"{NAME}-{track}", version=version, replicas=replicas)
    document["spec"]["selector"] = {"matchLabels": {"app": NAME, "track": track}}
    document["spec"]["template"]["metadata"]["labels"] = {"app": NAME, "track": track, "version": version}
    if ready is not None:
        document["status"] = {"readyReplicas": ready}
    return document


def destination_rule(namespace: str) -> Json:
    """Return the DestinationRule with the two subsets."""
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "DestinationRule",
        "metadata": {"namespace": namespace, "name": NAME},
        "spec": {
            "host": NAME,
            "subsets": [{"name": one, "labels": {"track": one}} for one in ("stable", "canary")],
        },
    }


def to(subset: str, weight: int | None = None) -> Json:
    """Return a destination of a route."""
    entry: Json = {"destination": {"host": NAME, "subset": subset}}
    return entry if weight is None else {**entry, "weight": weight}


def routes(namespace: str, weight: int, *, annotations: dict[str, str] | None = None) -> Json:
    """Return the VirtualService with the weights, and with an opt-in rule before them."""
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": namespace, "name": NAME, "annotations": annotations or {}},
        "spec": {
            "hosts": ["api.summit.internal"],
            "http": [
                {"match": [{"headers": {"x-canary": {"exact": "true"}}}], "route": [to("canary", 100)]},
                {"route": [to("stable", 100 - weight), to("canary", weight)]},
            ],
        },
    }


def opt_in(namespace: str) -> Json:
    """Return a second VirtualService, with an opt-in rule by a header."""
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": namespace, "name": f"{NAME}-opt-in"},
        "spec": {
            "hosts": ["api.summit.internal"],
            "http": [
                {"match": [{"headers": {"x-canary-opt-in": {"exact": "true"}}}], "route": [to("canary")]},
                {"route": [to("stable")]},
            ],
        },
    }


async def create_release(setup: CanarySetup, *, weight: int = 5, version: str = "v4", **annotations: str) -> None:
    """Create all objects. ``annotations`` are those of Pullback on the VirtualService, without their prefix."""
    await setup.create(DEPLOYMENTS, workload(setup.namespace, "stable", "v3"))
    await setup.create(DEPLOYMENTS, workload(setup.namespace, "canary", version))
    await setup.create(RULES, destination_rule(setup.namespace))
    await setup.create(ROUTES, routes(setup.namespace, weight, annotations=pullback_annotations(**annotations)))
    await setup.create(ROUTES, opt_in(setup.namespace))


async def weights_by_rule(setup: CanarySetup, name: str = NAME) -> dict[str, Any]:
    """Return the weights of the subsets for each rule. A single destination has weight 100."""
    document = await setup.get(ROUTES, name)
    return {
        f"{'/'.join(one['match'][0]['headers']) if 'match' in one else 'ordinary'}": {
            entry["destination"]["subset"]: entry.get("weight", 100) for entry in one["route"]
        }
        for one in document["spec"]["http"]
    }
