"""Checks the settings within values of the chart, for ``pullback check-config``."""

import pathlib
import sys
import tempfile
from typing import Any, TypeGuard

import yaml

from daemon import errors, redaction, settings
from daemon.features.gates import checks
from daemon.features.notices import notifiers
from daemon.parsing.lenient import list_mappings

_CHART_KEYS = frozenset({"config", "rbac", "image", "secrets", "secretFiles", "replicas", "networkPolicy"})
_SECRETS_PATH = "/etc/pullback/secrets"
_IN_IMAGE = {"signature": {"cosign": sys.executable}}
"""By kind of check: a placeholder for each program that only the image must have."""


def are_values(document: Any) -> TypeGuard[dict[str, Any]]:
    return isinstance(document, dict) and not _CHART_KEYS.isdisjoint(document)


def check(values: dict[str, Any], source: str) -> settings.Settings:
    """The files of ``secretFiles`` exist only in the pod, so placeholders stand for them. Raises ConfigurationError."""
    if misplaced := sorted(values.keys() & settings.Settings.model_fields.keys()):
        raise errors.ConfigurationError(f"{source}: {misplaced[0]}: in values of the chart, settings are below config")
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
