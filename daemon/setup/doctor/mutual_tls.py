"""Finds the connections from and to Pullback that STRICT mTLS of Istio refuses. ``protect`` reports them too."""

from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from typing import Any

import yarl

from daemon.cluster.store import Store
from daemon.kubernetes import port_forward
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import PODS, Resource
from daemon.settings import Settings
from daemon.setup.doctor.examination import Finding, warn
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, sequence, string_map

_POLICIES = Resource("security.istio.io", "v1beta1", "peerauthentications", "PeerAuthentication")
_NAME = "app.kubernetes.io/name"
_OWN_PORT = 8080
_JOIN = r"add Pullback to the mesh: upgrade its chart with --set-string 'podLabels.sidecar\.istio\.io/inject=true'"
_ADMIT = "upgrade the chart of Pullback with --set istio.admitPlaintext=true"


def is_in_mesh(pod: Json) -> bool:
    containers = (*sequence(at(pod, "spec", field)) for field in ("containers", "initContainers"))
    is_ambient = at(pod, "metadata", "annotations", "ambient.istio.io/redirection") == "enabled"
    return is_ambient or any(at(one, "name") == "istio-proxy" for one in containers)


def refuses_plaintext(pod: Json, port: int, policies: Sequence[Json], root_namespace: str) -> bool:
    """Whether Istio requires mTLS on this port of the pod.

    The narrowest policy with a mode decides: that of the port, the workload, the namespace, or the mesh.
    """
    excluded = at(pod, "metadata", "annotations", "traffic.sidecar.istio.io/excludeInboundPorts") or ""
    if not is_in_mesh(pod) or str(port) in excluded.replace(" ", "").split(","):
        return False

    namespace = at(pod, "metadata", "namespace")
    labels = string_map(at(pod, "metadata", "labels"))

    def find(place: str, *, has_selector: bool) -> Any:
        for one in sorted(policies, key=lambda one: at(one, "metadata", "creationTimestamp") or ""):
            selector = string_map(at(one, "spec", "selector", "matchLabels"))
            is_in_scope = at(one, "metadata", "namespace") == place and bool(selector) == has_selector
            if is_in_scope and selector.items() <= labels.items():
                return one.get("spec")
        return None

    own = find(namespace, has_selector=True)
    specs = (own, find(namespace, has_selector=False), find(root_namespace, has_selector=False))
    modes = (at(own, "portLevelMtls", str(port), "mode"), *(at(one, "mtls", "mode") for one in specs))
    return next((one for one in modes if one not in {None, "UNSET"}), "") == "STRICT"


async def examine(
    settings: Settings, client: KubernetesClient, store: Store, canaries: Sequence[Canary], urls: Iterable[str]
) -> list[Finding]:
    """Reports each connection from or to Pullback that STRICT mTLS refuses. ``urls`` are those that the daemon calls.

    Returns nothing without Istio, or if the user may not read its policies.
    """
    try:
        policies, _ = await client.list(_POLICIES)
        own = await _find_pod(client, settings.lease.namespace or None, {_NAME: "pullback"}) if policies else None
        if own is None:
            return []

        root = settings.kubernetes.istio_root_namespace
        refused = []
        if not is_in_mesh(own):
            async for name, pod, port in _find_targets(settings, client, store=store, canaries=canaries, urls=urls):
                if refuses_plaintext(pod, port, policies, root):
                    refused.append(f"Pullback to {name}")
        elif refuses_plaintext(own, _OWN_PORT, policies, root):
            for name in ("flagger", "alertmanager", "prometheus"):
                caller = await _find_pod(client, None, {_NAME: name}) or await _find_pod(client, None, {"app": name})
                if caller is not None and not is_in_mesh(caller):
                    refused.append(f"{name.title()} to Pullback")
    except errors.ExternalError:
        return []

    fix = _ADMIT if is_in_mesh(own) else _JOIN
    return [
        warn(
            id="mesh/mtls",
            where="cluster",
            observed=f"STRICT mTLS refuses the connection from {one}",
            expected="",
            fix=fix,
        )
        for one in refused
    ]


async def _find_targets(
    settings: Settings, client: KubernetesClient, store: Store, canaries: Sequence[Canary], urls: Iterable[str]
) -> AsyncIterator[tuple[str, Json, int]]:
    """Yields the name, pod and port of each target that the daemon calls. The metrics of a sidecar are left out,
    because they need no mTLS."""
    for url in map(yarl.URL, dict.fromkeys(filter(None, urls))):
        for found in (await port_forward.find_pods_at(client, url))[:1]:
            yield f"{url.host}:{url.port}", await client.get(PODS, found.namespace, found.pod), found.port
    for canary in canaries:
        profile = settings.gates.profile_of(canary)
        workload = store.stable_workload(canary) or store.workload(canary)
        checks = (settings.gates.checks.get(name, {}) for name in (*profile.pre_rollout, *profile.rollout))
        is_called = any(one.get("kind") == "http" and "$" in one.get("url", "$canary_service") for one in checks)
        if is_called and workload and (pod := await _find_pod(client, workload.namespace, workload.selector)):
            ports = (*sequence(at(one, "ports")) for one in sequence(at(pod, "spec", "containers")))
            yield f"{canary.ref} for its http check", pod, at(next(ports, None), "containerPort") or 0


async def _find_pod(client: KubernetesClient, namespace: str | None, labels: Mapping[str, str]) -> Json | None:
    pods, _ = await client.list(PODS, namespace, labels=",".join(f"{name}={one}" for name, one in labels.items()))
    return next((pod for pod in pods if port_forward.is_running(pod)), None)
