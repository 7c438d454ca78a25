"""Applies the objects of tests/data/release with server-side apply, as Helm 4 does, and evaluates their routes."""

import dataclasses
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

import aiohttp
import yaml

from daemon.sandbox.mesh.envoy import Swap
from daemon.sandbox.mesh.istio_routes import reachable_clusters
from tests.support.builders.objects import Json
from tests.support.cluster.kubernetes_calls import MERGE, call

NAME = "summit-server"
STABLE, CANARY = f"{NAME}-stable", f"{NAME}-canary"
OLD, NEW, FIXED = "v3.0.0-ga", "v4.0.0-ga", "v4.0.1-ga"
OBJECTS = Path(__file__).parents[2] / "data/release/summit-server.yaml"
COLLECTIONS = {
    "Deployment": "/apis/apps/v1/namespaces/{}/deployments",
    "Service": "/api/v1/namespaces/{}/services",
    "DestinationRule": "/apis/networking.istio.io/v1beta1/namespaces/{}/destinationrules",
    "VirtualService": "/apis/networking.istio.io/v1beta1/namespaces/{}/virtualservices",
    "HTTPRoute": "/apis/gateway.networking.k8s.io/v1beta1/namespaces/{}/httproutes",
}
ROUTES = (("VirtualService", NAME), ("VirtualService", f"{NAME}-opt-in"), ("HTTPRoute", "summit-internal-canary"))
CANARY_CLUSTERS = frozenset({f"{NAME}|canary", CANARY})
CLUSTERS = CANARY_CLUSTERS | {f"{NAME}|stable", NAME}


def rendered(*, weight: int = 5, stable: str = OLD, canary: str = NEW) -> list[Json]:
    """Return the objects of the chart, with this ``canary.weight`` and these image tags."""
    documents: list[Json] = list(yaml.load_all(OBJECTS.read_text(encoding="utf-8"), yaml.CSafeLoader))
    for document in documents:
        match document["kind"], document["metadata"]["name"]:
            case "Deployment", name:
                tag = stable if name == STABLE else canary
                document["spec"]["template"]["spec"]["containers"][0]["image"] = f"ghcr.io/summit/server:{tag}"
            case "VirtualService", name if name == NAME:
                old, new = document["spec"]["http"][1]["route"]
                old["weight"], new["weight"] = 100 - weight, weight
    return documents


async def apply(http: aiohttp.ClientSession, namespace: str, documents: list[Json]) -> dict[str, str]:
    """Apply the objects without force. Return the errors by object, including field conflicts."""
    errors = {}
    for document in documents:
        kind, name = document["kind"], document["metadata"]["name"]
        collection = COLLECTIONS[kind].format(namespace)
        path = f"{collection}/{name}?fieldManager=helm"
        status, answer = await call(http, "PATCH", path, document, "application/apply-patch+yaml")
        if status == 415:  # the embedded API supports server-side apply only for some kinds
            status, answer = await call(http, "PATCH", path, document, MERGE)
            if status == 404:
                status, answer = await call(http, "POST", f"{collection}?fieldManager=helm", document)
        if status not in {200, 201}:
            errors[f"{kind} {name}"] = f"{status} {answer.get('message')}"
    return errors


def rules(document: Json) -> list[Json]:
    """Return the rules of a VirtualService or an HTTPRoute."""
    found: list[Json] = document["spec"].get("http") or document["spec"]["rules"]
    return found


async def read_rules(http: aiohttp.ClientSession, namespace: str) -> dict[str, list[Json]]:
    """Return the current rules of each route object."""
    found = {}
    for kind, name in ROUTES:
        _, document = await call(http, "GET", f"{COLLECTIONS[kind].format(namespace)}/{name}")
        found[name] = rules(document)
    return found


def has_path_to_canary(rules_by_route: Mapping[str, list[Json]]) -> bool:
    """Return whether a rule sends requests to the canary."""
    backends = [
        one for rules in rules_by_route.values() for rule in rules for one in rule.get("route") or rule["backendRefs"]
    ]
    used = [one for one in backends if one.get("weight", 100) > 0]
    return any(one.get("name") == CANARY or one.get("destination", {}).get("subset") == "canary" for one in used)


async def list_owned_objects(http: aiohttp.ClientSession, namespace: str) -> list[str]:
    """Return the applied objects in which Pullback owns fields. The next apply can have a conflict there."""
    found = []
    for document in rendered():
        kind, name = document["kind"], document["metadata"]["name"]
        _, answer = await call(http, "GET", f"{COLLECTIONS[kind].format(namespace)}/{name}")
        if any(entry["manager"] == "pullback" for entry in answer["metadata"]["managedFields"]):
            found.append(f"{kind} {name}")
    return found


def is_as_deployed(rules_by_route: Mapping[str, list[Json]]) -> bool:
    """Return whether the rules for internal and opt-in users are as in the chart."""
    deployed = {one["metadata"]["name"]: rules(one) for one in rendered() if one["kind"] in dict(ROUTES)}
    (internal,) = rules_by_route["summit-internal-canary"]
    return (
        rules_by_route[NAME][0] == deployed[NAME][0]
        and rules_by_route[f"{NAME}-opt-in"] == deployed[f"{NAME}-opt-in"]
        and [one["name"] for one in internal["backendRefs"]] == [CANARY]
    )


@dataclasses.dataclass(slots=True)
class Proxy:
    """Receives routes as Envoy does, and computes which clusters they reach."""

    clusters: Collection[str] = CLUSTERS
    reaches: frozenset[str] = frozenset()

    async def swap(self, routes: Mapping[str, Any], version: str) -> Swap:
        self.reaches = reachable_clusters(routes)
        return Swap(version, 0.0, 0.0)
