"""Plans the objects that let the daemon list the pods of a gateway and connect to them.

They depend only on the gateway, so that commands for several canaries write the same.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import Resource
from daemon.setup.protect import changes
from daemon.setup.protect.changes import Change
from daemon.setup.protect.gateways.search import Gateway
from daemon.setup.protect.installation import ADDED_FOR, Installation
from daemon.util import errors
from daemon.util.parsing.lenient import at

_RBAC = "rbac.authorization.k8s.io"
_ROLES = Resource(_RBAC, "v1", "roles", "Role")
_BINDINGS = Resource(_RBAC, "v1", "rolebindings", "RoleBinding")
GATEWAY_NAMESPACE = "pullback.dev/gateway-namespace"
"""A label of the objects that ``protect`` creates for the gateways of a namespace."""
_NODES = (
    {"ipBlock": {"cidr": "0.0.0.0/0", "except": ["169.254.0.0/16"]}},
    {"ipBlock": {"cidr": "::/0", "except": ["fe80::/10"]}},
)
"""The peers of a rule for a gateway in the host network. Only an ipBlock selects a pod that has the address of its
node."""


async def plan(installation: Installation, gateways: Sequence[Gateway]) -> list[Change]:
    """Plans the roles and network policies for these gateways. Leaves out what exists."""
    planned = []
    for namespace in sorted({one.entry.namespace for one in gateways}):
        planned += await _plan_role(installation, namespace)
    for gateway in {(one.entry.namespace, one.entry.port): one for one in gateways}.values():
        planned += await _plan_egress(installation, gateway)
    return planned


async def _plan_role(installation: Installation, namespace: str) -> list[Change]:
    name = f"{installation.name}-protect.{installation.namespace}"
    metadata = {"namespace": namespace, "name": name, "labels": _build_labels(installation, namespace)}
    account = {"kind": "ServiceAccount", "name": await installation.read_account(), "namespace": installation.namespace}
    contents: Mapping[Resource, Mapping[str, Any]] = {
        _ROLES: {"rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}]},
        _BINDINGS: {"roleRef": {"apiGroup": _RBAC, "kind": _ROLES.kind, "name": name}, "subjects": [account]},
    }
    owners = await installation.read_owners()
    planned = []
    for resource, content in contents.items():
        manifest = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **content}
        planned += await changes.plan_object(
            installation.client, resource, manifest, purpose="let Pullback list the pods", owners=owners
        )
    return planned


async def _plan_egress(installation: Installation, gateway: Gateway) -> list[Change]:
    namespace = gateway.entry.namespace
    port = gateway.entry.port
    pods = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}
    nodes = _NODES if at(gateway.pod.document, "spec", "hostNetwork") else ()
    rule = {"to": [pods, *nodes], "ports": [{"port": port, "protocol": "TCP"}]}
    labels = _build_labels(installation, namespace)
    return await installation.plan_policy(f"gateway-{namespace}-{port}", str(gateway), [rule], labels)


def _build_labels(installation: Installation, namespace: str) -> dict[str, str]:
    return {ADDED_FOR: installation.namespace, GATEWAY_NAMESPACE: namespace}


async def plan_removal(client: KubernetesClient, daemon_namespace: str, namespaces: set[str] | None) -> list[Change]:
    """Plans to remove the permissions for the gateways of these ``namespaces``, or for all gateways if it is None."""
    planned = []
    for resource in (_BINDINGS, _ROLES):
        try:
            added = await changes.find_all(client, resource, labels=f"{ADDED_FOR}={daemon_namespace}")
        except errors.Rejected:
            continue  # a user without this permission can still release a canary from Pullback
        planned += [
            changes.deletion(client, resource, one)
            for one in added
            if namespaces is None or at(one, "metadata", "labels", GATEWAY_NAMESPACE) in namespaces
        ]
    return planned
