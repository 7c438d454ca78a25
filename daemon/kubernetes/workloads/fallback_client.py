"""The fallback for a canary whose route cannot be written: redirects its Service, or removes its pods."""

import json
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.migrations.annotations import read_annotation, write_annotation
from daemon.model.canary import CanaryRef, Workload
from daemon.model.resources import SERVICES
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import at, list_mappings, mapping

ORIGINAL_SELECTOR = "pullback.dev/original-selector"
"""JSON of the selector before the redirect, written together with the new selector. It is on the Service, so that the
selector can be restored even if the ``Rollback`` is deleted."""


class KubernetesFallbackClient:
    """Implements ``protocols.FallbackClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def redirect_service(self, canary: CanaryRef, namespace: str, service: str, stable: str) -> None:
        canary_service = await self._client.get(SERVICES, namespace, service)
        stable_service = await self._client.get(SERVICES, namespace, stable)
        selector, stable_selector = _read_selector(canary_service), _read_selector(stable_service)
        if selector == stable_selector:
            return
        difference = _describe_difference(canary_service, stable_service)
        if difference:
            raise errors.Rejected(f"Service {namespace}/{service} cannot be redirected to {stable}: {difference}")
        # An existing annotation stays: after a repeated redirect the current selector may not be the original one.
        original = _read_annotation(canary_service) or json.dumps(selector, sort_keys=True)
        await self._write(canary, canary_service, stable_selector, original)

    async def restore_service(self, canary: CanaryRef, namespace: str, service: str) -> None:
        try:
            document = await self._client.get(SERVICES, namespace, service)
        except errors.NotFound:
            return
        annotation = _read_annotation(document)
        if not annotation:
            return
        try:
            original = json_reader.loads(annotation)
        except ValueError:
            original = None
        if isinstance(original, dict) and original:
            await self._write(canary, document, original, None)
            await self._client.release_fields(Actor(canary.namespace), SERVICES, namespace, service)

    async def scale_down(self, canary: CanaryRef, workload: Workload) -> None:
        await deployments.scale(self._client, canary, workload, 0)

    async def _write(
        self, canary: CanaryRef, service: Mapping[str, Any], selector: Mapping[str, Any], annotation: str | None
    ) -> None:
        metadata = service["metadata"]
        # A merge patch keeps the labels that it does not name, so the old ones are set to null.
        changes = {**dict.fromkeys(_read_selector(service)), **selector}
        body = {
            "metadata": {
                "resourceVersion": metadata.get("resourceVersion"),
                "annotations": write_annotation(ORIGINAL_SELECTOR, annotation),
            },
            "spec": {"selector": changes},
        }  # fmt: skip
        namespace = metadata.get("namespace", "")
        await self._client.merge(Actor(canary.namespace), SERVICES, namespace, metadata["name"], body)


def _read_selector(service: Mapping[str, Any]) -> dict[str, Any]:
    return dict(mapping(at(service, "spec", "selector")))


def _read_annotation(service: Mapping[str, Any]) -> str:
    return str(read_annotation(mapping(service["metadata"].get("annotations")), ORIGINAL_SELECTOR) or "")


def _describe_difference(canary_service: Mapping[str, Any], stable_service: Mapping[str, Any]) -> str:
    """Why requests would fail after a redirect. Empty if they would not."""
    canary_spec, stable_spec = mapping(canary_service.get("spec")), mapping(stable_service.get("spec"))
    for spec, name in ((canary_spec, "the canary's Service"), (stable_spec, "the stable Service")):
        if spec.get("type") == "ExternalName" or not spec.get("selector"):
            return f"{name} selects no pods"
    canary_ports, stable_ports = _read_ports(canary_spec), _read_ports(stable_spec)
    return f"ports {canary_ports}, expected {stable_ports}" if canary_ports != stable_ports else ""


def _read_ports(spec: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    ports = (port for _, port in list_mappings(spec, "ports"))
    return sorted(
        (
            port.get("port"), str(port.get("targetPort") or port.get("port")), port.get("protocol") or "TCP",
            port.get("name"),
        )
        for port in ports
    )  # fmt: skip
