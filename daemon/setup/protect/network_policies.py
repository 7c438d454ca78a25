"""Finds the connections to metrics that a NetworkPolicy blocks, and plans the policy that opens each.

A policy isolates each pod that it selects. So the new one selects only pods that the blocking one selects too, and
Kubernetes deletes it together with that one.
"""

import dataclasses
import ipaddress
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from daemon.setup.protect import changes, label_selectors
from daemon.setup.protect.changes import Change
from daemon.setup.protect.installation import ADDED_FOR, NETWORK_POLICIES, Installation
from daemon.setup.protect.label_selectors import NAMESPACE_NAME, selects
from daemon.util.parsing.lenient import at, mapping, sequence, string_map, text

_APPLICATION_LABELS = ("app", "name", "app.kubernetes.io/name")
_AMBIENT = "ambient.istio.io/redirection"
_TUNNEL_PORT = 15008

type Document = Mapping[str, Any]


class Caller(NamedTuple):
    """The program that opens a connection. ``pod`` stands for all pods with the labels ``selector``."""

    name: str
    namespace: str
    selector: Mapping[str, str]
    pod: Document


class Target(NamedTuple):
    """The pods and the port that a caller must reach.

    ``pod`` is a running one, and ``versions`` are the labels of all pods like it. ``metadata`` is for the new policy.
    """

    name: str
    pod: Document
    port: int
    versions: Sequence[Mapping[str, str]]
    metadata: Document


async def plan(installation: Installation, caller: Caller, target: Target) -> list[Change]:
    """Plans the policies that open the connection from ``caller`` to ``target``. Empty if it is open. Raises
    ``ExternalError``."""
    client = installation.client
    namespace = target.pod["metadata"]["namespace"]
    policies = await changes.find_all(client, NETWORK_POLICIES, namespace)
    if not policies or at(target.pod, "spec", "hostNetwork"):
        return []

    if all(at(one.pod, "metadata", "annotations", _AMBIENT) == "enabled" for one in (caller, target)):
        target = target._replace(port=_TUNNEL_PORT)

    planned = []
    for blocking in find_blocking(
        policies, caller, await label_selectors.read_namespace(client, caller.namespace), target
    ):
        name = blocking["metadata"]["name"]
        kind = {"apiVersion": NETWORK_POLICIES.api_version, "kind": NETWORK_POLICIES.kind}
        metadata = {
            **target.metadata,
            "namespace": namespace,
            "name": f"{installation.name}-protect.{target.name}.{caller.name.lower()}-{target.port}.{name}",
            "labels": {**target.metadata.get("labels", {}), ADDED_FOR: installation.namespace},
        }
        manifest = {**kind, "metadata": metadata, "spec": build_opening(blocking, caller, target)}
        owned = {**metadata, "ownerReferences": [{**kind, "name": name, "uid": blocking["metadata"]["uid"]}]}

        purpose = f"let {caller.name} reach port {target.port} of {target.name}, which the policy {name} blocks"
        comment = (
            f"Keep NetworkPolicy {namespace}/{metadata['name']} only as long as {name}. Alone, it isolates the pods."
        )
        missing = await changes.plan_object(client, NETWORK_POLICIES, {**manifest, "metadata": owned}, purpose)
        planned += [dataclasses.replace(one, manifest=manifest, comment=comment) for one in missing]
    return planned


def find_blocking(
    policies: Sequence[Document], caller: Caller, namespace_labels: Mapping[str, str], target: Target
) -> list[Document]:
    """For each version that the caller cannot reach, the widest policy that isolates it."""
    blocking = {}
    for labels in target.versions:
        isolating = [
            one
            for one in policies
            if "Ingress" in (at(one, "spec", "policyTypes") or ["Ingress"])
            and selects(at(one, "spec", "podSelector"), labels)
        ]
        rules = (*sequence(at(one, "spec", "ingress")) for one in isolating)
        if any(_has_port(one, target) and _has_caller(one, caller, namespace_labels, target) for one in rules):
            continue
        if others := [one for one in isolating if not at(one, "metadata", "labels", ADDED_FOR)]:
            widest = min(
                others, key=lambda one: (bool(at(one, "spec", "podSelector")), bool(at(one, "spec", "ingress")))
            )
            blocking[widest["metadata"]["name"]] = widest
    return list(blocking.values())


def _has_port(rule: Document, target: Target) -> bool:
    containers = (*sequence(at(target.pod, "spec", field)) for field in ("containers", "initContainers"))
    named = {port.get("name"): port.get("containerPort") for one in containers for port in sequence(one.get("ports"))}
    for one in rule.get("ports") or [{}]:
        first = one.get("port", target.port)
        first = named.get(first, 0) if isinstance(first, str) else first
        if one.get("protocol", "TCP") == "TCP" and first <= target.port <= one.get("endPort", first):
            return True
    return False


def _has_caller(rule: Document, caller: Caller, namespace_labels: Mapping[str, str], target: Target) -> bool:
    def is_caller(peer: Document) -> bool:
        if block := peer.get("ipBlock"):
            return is_within(block["cidr"]) and not any(map(is_within, sequence(block.get("except"))))
        if peer.get("namespaceSelector") is None and caller.namespace != target.pod["metadata"]["namespace"]:
            return False
        labels = string_map(at(caller.pod, "metadata", "labels"))
        return selects(peer.get("namespaceSelector"), namespace_labels) and selects(peer.get("podSelector"), labels)

    def is_within(network: str) -> bool:
        address = text(at(caller.pod, "status", "podIP"))
        return bool(address) and ipaddress.ip_address(address) in ipaddress.ip_network(network, strict=False)

    return not rule.get("from") or any(map(is_caller, rule["from"]))


def build_opening(blocking: Document, caller: Caller, target: Target) -> dict[str, Any]:
    """Builds the spec of a policy with one rule, which admits the caller to the pods that ``blocking`` isolates."""
    selector = dict(mapping(at(blocking, "spec", "podSelector")))
    for key in (key for key in _APPLICATION_LABELS if all(key in one for one in target.versions)):
        own = {"key": key, "operator": "In", "values": sorted({one[key] for one in target.versions})}
        selector["matchExpressions"] = [*sequence(selector.get("matchExpressions")), own]
    peer = {
        "namespaceSelector": {"matchLabels": {NAMESPACE_NAME: caller.namespace}},
        "podSelector": {"matchLabels": dict(caller.selector)},
    }
    rule = {"from": [peer], "ports": [{"port": target.port, "protocol": "TCP"}]}
    return {"podSelector": selector, "policyTypes": ["Ingress"], "ingress": [rule]}
