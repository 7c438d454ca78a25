"""Checks the settings within values of the chart, for ``pullback check-config``."""

import pathlib
import sys
import tempfile
from collections.abc import Mapping
from typing import Any

import yaml

from daemon import settings
from daemon.oncall.notices import notifiers
from daemon.release.gates import checks
from daemon.util import errors, redaction
from daemon.util.parsing import strict_yaml
from daemon.util.parsing.kubernetes_yaml import KubernetesLoader, LastKeyLoader
from daemon.util.parsing.lenient import list_mappings, mapping

CHART_KEYS = frozenset({
    "affinity", "alertmanagerConfig", "alertmanagerSnippet", "config", "drill", "extraEnv", "extraVolumeMounts",
    "extraVolumes", "fullnameOverride", "generateSecrets", "gitops", "global", "grafanaDashboards", "helm", "image",
    "istio", "nameOverride", "networkPolicy", "nodeSelector", "people", "podAnnotations", "podDisruptionBudget",
    "podLabels", "priorityClassName", "prometheusRule", "rbac", "replicas", "resources", "runAsUser", "secretFiles",
    "secrets", "service", "serviceAccount", "serviceMonitor", "startupSeconds", "tls", "tolerations",
    "topologySpreadConstraints", "upgradeDefinitions",
})  # fmt: skip
"""The top-level keys of the chart's values.schema.json, which the package does not contain. A test compares them."""
_SECRETS_PATH = "/etc/pullback/secrets"
_IN_IMAGE = {"signature": {"cosign": sys.executable}}
"""A placeholder for each program that only the image must have, by kind of check."""


def read(text: bytes, source: str) -> dict[str, Any] | None:
    """Reads values of the chart as Helm does. Returns None if the text has no key of the chart. Raises
    ``ConfigurationError``."""
    values: dict[str, Any] = {}
    try:
        for document in yaml.load_all(text, LastKeyLoader):
            values = _merge(values, mapping(document))
    except strict_yaml.PARSE_ERRORS as error:
        raise errors.ConfigurationError(strict_yaml.describe(error, source)) from error
    return None if CHART_KEYS.isdisjoint(values) else values


def find_repeated_key(text: bytes, source: str) -> str:
    """Describes a key that the text has twice. Empty if there is none. Helm accepts such a key, and silently drops the
    first value."""
    try:
        list(yaml.load_all(text, KubernetesLoader))
    except strict_yaml.DuplicateKeyError as error:
        return f"{strict_yaml.describe(error, source)}; Helm uses only the last one"
    return ""


def _merge(earlier: Mapping[str, Any], later: Mapping[str, Any]) -> dict[str, Any]:
    """Merges two documents of a file as Helm does, so that null removes a value."""
    merged = dict(earlier)
    for key, value in later.items():
        merged[key] = _merge(mapping(merged.get(key)), value) if isinstance(value, dict) else value
    return {key: value for key, value in merged.items() if value is not None or key in CHART_KEYS}


def check(values: dict[str, Any], source: str) -> settings.Settings:
    """Validates values of the chart, and returns the settings in them. Raises ``ConfigurationError``.

    The files of ``secretFiles`` exist only in the pod, so placeholders stand for them.
    """
    if misplaced := sorted(values.keys() & settings.Settings.model_fields.keys()):
        raise errors.ConfigurationError(f"{source}: {misplaced[0]}: in values of the chart, settings are below config")
    if unknown := sorted(map(str, values.keys() - CHART_KEYS)):
        raise errors.ConfigurationError(f"{source}: {unknown[0]}: the chart has no such value")

    with tempfile.TemporaryDirectory() as folder:
        text = yaml.safe_dump(values.get("config"))
        placeholder = pathlib.Path(folder, "secret")
        placeholder.write_text("https://placeholder.invalid/", encoding="utf-8")
        for _, entry in list_mappings(values, "secretFiles"):
            text = text.replace(f"{_SECRETS_PATH}/{entry.get('name')}\n", f"{placeholder}\n")
        loaded = settings.parse(text, f"{source}: config")
        notifiers.validate(loaded.notices.channels)
        checks.validate(
            {name: one | _IN_IMAGE.get(str(one.get("kind")), {}) for name, one in loaded.gates.checks.items()}
        )
    redaction.compile_patterns(loaded.evidence.redact)
    return loaded
