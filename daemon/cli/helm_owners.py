"""Warns if ``finish`` makes stable depend on objects of the canary's own Helm release, which people uninstall."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import CONFIG_MAPS, DEPLOYMENTS
from daemon.model.version import find_sources
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, text

_RELEASE = "meta.helm.sh/release-name"


async def describe_borrowed(client: KubernetesClient, canary: Canary) -> str:
    """Describes the configuration that stable would get from the canary's Helm release. Empty if both versions belong
    to one release.

    The command reads no Secret, so it names each as a possibility.
    """
    namespace = canary.workload_namespace
    own, stable = [await client.get(DEPLOYMENTS, namespace, name) for name in (canary.workload, canary.stable_workload)]
    release = _read_release(own)
    if release in {"", _read_release(stable)}:
        return ""

    sources, known = (find_sources(mapping(at(one, "spec", "template", "spec"))) for one in (own, stable))
    borrowed = [f"ConfigMap {name}" for name in sources.config_maps if await _is_of(client, namespace, name, release)]
    borrowed += [f"possibly Secret {name}" for name in sources.secrets if name not in known.secrets]
    if not borrowed:
        return ""
    return (
        f"{canary.stable_workload} gets configuration that belongs to the canary's Helm release {release}: "
        f"{', '.join(borrowed)}; deploy this version with stable's release before you remove or upgrade {release}"
    )


async def _is_of(client: KubernetesClient, namespace: str, config_map: str, release: str) -> bool:
    try:
        return _read_release(await client.get(CONFIG_MAPS, namespace, config_map)) == release
    except errors.NotFound, errors.Rejected:
        return False


def _read_release(document: Mapping[str, Any]) -> str:
    return text(at(document, "metadata", "annotations", _RELEASE))
