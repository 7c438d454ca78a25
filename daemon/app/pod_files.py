"""Reads the files that the pods of the daemon mount, through the API server and with the permissions of the user."""

import base64
import pathlib
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CONFIG_MAPS, Resource
from daemon.traffic.ownership import USER
from daemon.util.parsing.lenient import at, sequence

_SECRETS = Resource("", "v1", "secrets", "Secret")
_TOKEN_SECONDS = 3600
_ACCOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
_ACCOUNT_SOURCES = (
    {"serviceAccountToken": {"path": "token"}},
    *(
        {"configMap": {"name": name, "items": [{"key": key, "path": key}]}}
        for name, key in (("kube-root-ca.crt", "ca.crt"), ("openshift-service-ca.crt", "service-ca.crt"))
    ),
)
"""The sources of the volume that Kubernetes and OpenShift add to each pod."""


async def read(client: KubernetesClient, deployment: Mapping[str, Any], path: pathlib.PurePath) -> bytes | None:
    """Returns the content of a file that the pods of the Deployment mount. None if no object has the file, as with a
    volume that a sidecar fills. Raises ExternalError."""
    namespace = deployment["metadata"]["namespace"]
    pod = deployment["spec"]["template"]["spec"]
    sources, name = _find_volume(pod, path)
    for source in sources:
        if at(source, "serviceAccountToken", "path") == name:
            audience = at(source, "serviceAccountToken", "audience")
            return await _request_token(client, namespace, pod.get("serviceAccountName") or "default", audience)
        resource, reference = (
            (_SECRETS, source["secret"]) if "secret" in source else (CONFIG_MAPS, source.get("configMap"))
        )
        keys = {one["path"]: one["key"] for one in sequence(at(reference, "items"))} or {name: name}
        if reference and name in keys:
            document = await client.get(resource, namespace, reference.get("secretName") or reference["name"])
            if value := at(document, "data", keys[name]):
                return base64.b64decode(value) if resource is _SECRETS else str(value).encode()
    return None


def _find_volume(pod: Mapping[str, Any], path: pathlib.PurePath) -> tuple[list[Any], str]:
    """The sources of the volume that has the file, and its name there."""
    volumes = {one["name"]: at(one, "projected", "sources") or [one] for one in sequence(pod.get("volumes"))}
    mounts = [*sequence(pod["containers"][0].get("volumeMounts")), {"name": "", "mountPath": _ACCOUNT_PATH}]
    for mount in sorted(mounts, key=lambda one: -len(one["mountPath"])):
        if path.is_relative_to(mount["mountPath"]):
            name = mount.get("subPath", "") / path.relative_to(mount["mountPath"])
            return list(volumes.get(mount["name"], _ACCOUNT_SOURCES)), name.as_posix()
    return [], ""


async def _request_token(client: KubernetesClient, namespace: str, account: str, audience: str | None) -> bytes:
    """Requests a token of a service account, as ``kubectl create token`` does."""
    tokens = Resource("", "v1", f"serviceaccounts/{account}/token", "TokenRequest")
    spec = {"expirationSeconds": _TOKEN_SECONDS, "audiences": [audience] if audience else []}
    request = {"apiVersion": "authentication.k8s.io/v1", "kind": tokens.kind, "spec": spec}
    return str(at(await client.create(USER, tokens, namespace, request), "status", "token")).encode()
