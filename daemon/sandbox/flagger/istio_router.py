"""Creates and updates the VirtualService of a canary, as Flagger does.

Flagger can overwrite the weights of other clients in two ways. First, it reads the weights at the start of a tick, and
writes new ones at the end without a conflict. Second, if the object has another annotation, label or structure, Flagger
replaces it, and the weights become 100 and 0.
"""

import copy
import json
from dataclasses import dataclass
from typing import Any

from daemon.sandbox.flagger.api_client import ApiClient, ApiError, HaltedError, object_path, resource_version
from daemon.sandbox.flagger.canary import TOTAL_WEIGHT, Canary
from daemon.sandbox.flagger.timeline import FLAGGER_ANNOTATIONS, VIRTUAL_SERVICE, Timeline, virtual_service_text
from daemon.util.parsing.json_types import MutableJson

GROUP = "networking.istio.io"
KUBECTL_CONFIGURATION = "kubectl.kubernetes.io/last-applied-configuration"
ORIGINAL_CONFIGURATION = "flagger.kubernetes.io/original-configuration"

_ROUTE_OPTIONS = ("match", "rewrite", "timeout", "retries", "corsPolicy", "headers")


@dataclass(frozen=True, slots=True)
class Weights:
    primary: int
    canary: int


class IstioRouter:
    """Reads and writes the VirtualService of a canary."""

    def __init__(self, api: ApiClient, timeline: Timeline, version: str) -> None:
        self._api = api
        self._timeline = timeline
        self._version = version

    async def reconcile(self, canary: Canary) -> None:
        """Create the VirtualService, or replace it if anything but the weights has changed."""
        desired = _spec(canary, Weights(TOTAL_WEIGHT, 0))
        found = await self._api.find(self._path(canary))
        if found is None:
            await self._create(canary, desired)
            return

        annotations = dict(FLAGGER_ANNOTATIONS)
        current = found["metadata"].get("annotations") or {}
        for name in (KUBECTL_CONFIGURATION, ORIGINAL_CONFIGURATION):
            if name in current:
                annotations[name] = current[name]
        has_other_structure = _comparable(found["spec"]) != _comparable(desired)
        if not has_other_structure and annotations == current and not found["metadata"].get("labels"):
            return

        if has_other_structure and KUBECTL_CONFIGURATION not in current:
            annotations[ORIGINAL_CONFIGURATION] = json.dumps(found["spec"], separators=(",", ":"))
        body = copy.deepcopy(found)
        body["spec"] = desired
        body["metadata"]["annotations"] = annotations
        body["metadata"].pop("labels", None)
        await self._replace(canary, found, body, "update error")

    async def read(self, canary: Canary) -> Weights:
        """Return the current weights. As in Flagger, weights 0 and 0 mean that there is no route (HaltedError)."""
        found = await self._get(canary)
        route: list[MutableJson] = []
        for candidate in found["spec"].get("http") or ():
            destinations = candidate.get("route") or []
            if any(_host(destination) == canary.canary_host for destination in destinations):
                route = destinations
        weights = {_host(destination): int(destination.get("weight", 0)) for destination in route}
        read = Weights(weights.get(canary.primary_host, 0), weights.get(canary.canary_host, 0))
        if read == Weights(0, 0):
            apex = canary.apex
            raise HaltedError(
                f"VirtualService {apex}.{canary.namespace} does not contain routes for {apex}-primary and {apex}-canary"
            )
        return read

    async def write(self, canary: Canary, weights: Weights) -> None:
        """Write the weights by a read and a replacement of the VirtualService. Only a change between these two requests
        causes a conflict."""
        found = await self._get(canary)
        body = copy.deepcopy(found)
        body["spec"]["http"] = _spec(canary, weights)["http"]
        await self._replace(canary, found, body, "update failed")

    async def _create(self, canary: Canary, spec: MutableJson) -> None:
        body = {
            "apiVersion": f"{GROUP}/{self._version}",
            "kind": "VirtualService",
            "metadata": {
                "name": canary.apex,
                "namespace": canary.namespace,
                "annotations": dict(FLAGGER_ANNOTATIONS),
                "ownerReferences": [canary.owner_reference],
            },
            "spec": spec,
        }
        collection = object_path(GROUP, self._version, canary.namespace, "virtualservices")
        try:
            created = await self._api.create(collection, body)
        except ApiError as error:
            raise HaltedError(f"VirtualService {_full_name(canary)} create error: {error}") from error
        self._timeline.add(canary.key, VIRTUAL_SERVICE, virtual_service_text(created))

    async def _get(self, canary: Canary) -> MutableJson:
        try:
            return await self._api.get(self._path(canary))
        except ApiError as error:
            raise HaltedError(f"VirtualService {_full_name(canary)} get query error {error}") from error

    async def _replace(self, canary: Canary, before: MutableJson, body: MutableJson, error_text: str) -> None:
        try:
            stored = await self._api.replace(self._path(canary), body)
        except ApiError as error:
            raise HaltedError(f"VirtualService {_full_name(canary)} {error_text}: {error}") from error
        if resource_version(stored) != resource_version(before):
            self._timeline.add(canary.key, VIRTUAL_SERVICE, virtual_service_text(stored))

    def _path(self, canary: Canary) -> str:
        return object_path(
            group=GROUP, version=self._version, namespace=canary.namespace, plural="virtualservices", name=canary.apex
        )


def _full_name(canary: Canary) -> str:
    return f"{canary.apex}.{canary.namespace}"


def _host(destination: MutableJson) -> str:
    return str((destination.get("destination") or {}).get("host", ""))


def _spec(canary: Canary, weights: Weights) -> MutableJson:
    hosts = list(canary.service.get("hosts") or ())
    if canary.apex not in hosts and "*" not in hosts:
        hosts.append(canary.apex)
    route = {option: canary.service[option] for option in _ROUTE_OPTIONS if canary.service.get(option)}
    route["route"] = [
        {"destination": {"host": canary.primary_host}, "weight": weights.primary},
        {"destination": {"host": canary.canary_host}, "weight": weights.canary},
    ]
    return {"gateways": list(canary.service.get("gateways") or ["mesh"]), "hosts": hosts, "http": [route]}


def _comparable(value: Any) -> Any:
    """Return a spec without the fields that Flagger ignores in comparisons: weights, mirrors and empty values."""
    if isinstance(value, dict):
        ignored = ("weight", "mirror", "mirrorPercentage")
        context = {key: _comparable(part) for key, part in value.items() if key not in ignored}
        return {key: part for key, part in context.items() if part not in (None, {}, [], "")}
    if isinstance(value, list):
        return [_comparable(part) for part in value]
    return value
