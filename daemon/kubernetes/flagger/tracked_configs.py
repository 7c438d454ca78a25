"""Flagger's digests of the ConfigMaps and Secrets of a release (``status.trackedConfigs``)."""

import hashlib
import json
from collections.abc import Mapping
from typing import Any

from daemon.util.parsing import json_writer

CONFIG_MAP_PREFIX = "configmap/"


def hash_configs(configs: Mapping[str, Any]) -> str:
    """Computes ``Canary.config_hash`` from Flagger's digests. Empty if there are none."""
    if not configs:
        return ""
    return hashlib.sha256(json.dumps(configs, sort_keys=True).encode()).hexdigest()[:10]


def digest_data(data: Mapping[str, str] | None) -> str:
    """The digest that Flagger gives the ``data`` of a ConfigMap."""
    ordered = dict(sorted(data.items())) if data else None
    encoded = json_writer.dumps_as_go(ordered, separators=(",", ":")).encode()
    return hashlib.sha256(encoded).hexdigest()[:16]
