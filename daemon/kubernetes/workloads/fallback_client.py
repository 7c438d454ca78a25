"""The fallback for a canary whose route cannot be written: redirects its Service, or removes its pods."""

import contextlib
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.borrowing.borrower import Borrower
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.model import loans
from daemon.model.canary import CanaryRef, Workload
from daemon.model.resources import SERVICES
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.lenient import at, list_mappings, mapping


class KubernetesFallbackClient:
    """Implements ``protocols.FallbackClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def redirect_service(self, canary: CanaryRef, namespace: str, service: str, stable: str) -> None:
        canary_service = await self._client.get(SERVICES, namespace, service)
        stable_service = await self._client.get(SERVICES, namespace, stable)
        selector = _read_selector(canary_service)
        stable_selector = _read_selector(stable_service)
        if selector == stable_selector:
            return
        difference = _describe_difference(canary_service, stable_service)
        if difference:
            raise errors.Rejected(f"Service {namespace}/{service} cannot be redirected to {stable}: {difference}")
        await self._find_borrower(canary, namespace, service).change(
            lambda edit: edit.borrow(loans.SELECTOR, stable_selector)
        )

    async def restore_service(self, canary: CanaryRef, namespace: str, service: str) -> None:
        with contextlib.suppress(errors.NotFound):
            await self._find_borrower(canary, namespace, service).give_back(loans.SELECTOR)

    async def scale_down(self, canary: CanaryRef, workload: Workload) -> None:
        await deployments.scale(self._client, canary, workload, 0)

    def _find_borrower(self, canary: CanaryRef, namespace: str, service: str) -> Borrower:
        return Borrower(self._client, Actor(canary.namespace), SERVICES, namespace=namespace, name=service)


def _read_selector(service: Mapping[str, Any]) -> dict[str, Any]:
    return dict(mapping(at(service, "spec", "selector")))


def _describe_difference(canary_service: Mapping[str, Any], stable_service: Mapping[str, Any]) -> str:
    """Why requests would fail after a redirect. Empty if they would not."""
    canary_spec = mapping(canary_service.get("spec"))
    stable_spec = mapping(stable_service.get("spec"))
    for spec, name in ((canary_spec, "the canary's Service"), (stable_spec, "the stable Service")):
        if spec.get("type") == "ExternalName" or not spec.get("selector"):
            return f"{name} selects no pods"
    canary_ports = _read_ports(canary_spec)
    stable_ports = _read_ports(stable_spec)
    return f"ports {canary_ports}, expected {stable_ports}" if canary_ports != stable_ports else ""


def _read_ports(spec: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    ports = (port for _, port in list_mappings(spec, "ports"))
    return sorted(
        (
            port.get("port"),
            str(port.get("targetPort") or port.get("port")),
            port.get("protocol") or "TCP",
            port.get("name"),
        )
        for port in ports
    )
