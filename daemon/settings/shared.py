"""The part of the settings that the people of a namespace can read there."""

from collections.abc import Collection, Mapping
from typing import Any

import yaml

from daemon.settings import Settings, parse
from daemon.settings.fields import SelectorOptions

CONFIG_MAP = "pullback-settings"
KEY = "pullback.yaml"

_SHARED: dict[str, Any] = {
    **dict.fromkeys(("policy", "correlation", "detection", "rollback", "cleanup", "lease"), True),
    "kubernetes": {"namespaces", "cluster_domain", "istio_root_namespace", "trusted_route_namespaces"},
    "gates": {"profiles", "recheck_interval", "stage_driver_interval", "stage_driver_failure_threshold"},
    "proof": {"window"},
    "follow_ups": {"helm", "gitops", "argocd_namespace"},
}
"""The settings that are copied into a namespace. They include no URL, header or file, because these can contain
credentials."""
_CHECK_OPTIONS = ("kind", "metric", "min", "max", "ratio")
_CHANNEL_OPTIONS = ("kind", *SelectorOptions.model_fields)


def write(settings: Settings, namespace: str) -> str:
    """Returns the shared settings of a namespace as a configuration file. It omits defaults, so that commands of other
    versions can read it."""
    document = settings.model_dump(mode="json", include=_SHARED, exclude_defaults=True)
    checks = {name: _pick(one, _CHECK_OPTIONS) for name, one in settings.gates.checks.items()}
    # Soak times and approvals apply to a pipeline only if they are set, so these keep values that equal a default.
    document |= settings.model_dump(mode="json", include={"policy"}, exclude_unset=True)
    profiles = settings.gates.model_dump(mode="json", include={"profiles"}, exclude_unset=True)
    document["gates"] = document.get("gates", {}) | profiles | {"checks": checks}
    notices = settings.notices
    own = (name for name, selector in notices.selectors.items() if selector.includes_namespace(namespace))
    document["notices"] = {"channels": {name: _pick(notices.channels[name], _CHANNEL_OPTIONS) for name in own}}
    for name, value in document.get("follow_ups", {}).items():
        if isinstance(value, dict):
            document["follow_ups"][name] = {key: one for key, one in value.items() if key.startswith(f"{namespace}/")}
    return yaml.safe_dump(document)


def read(text: str, namespace: str) -> Settings:
    """Parses the shared settings of a namespace, and drops all others. Everybody in the namespace can edit the text, so
    it must not make a command read a file or call a URL.

    Raises ConfigurationError.
    """
    source = f"ConfigMap {namespace}/{CONFIG_MAP}"
    return parse(write(parse(text, source), namespace), source)


def _pick(entry: Mapping[str, Any], options: Collection[str]) -> dict[str, Any]:
    return {name: value for name, value in entry.items() if name in options}
