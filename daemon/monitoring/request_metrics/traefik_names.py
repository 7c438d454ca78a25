"""The names that Traefik gives the backends of its own route kinds with ``providers.kubernetesCRD.safeNaming``.

They have underscores between their parts, which no name in Kubernetes has. Each route object has its own series.
"""

import re

_PART = "[a-z0-9.-]{1,253}"
_POSITION = "(?:(?:[0-9]+_)?wrr_[0-9]+|hrw_[0-9]+|mirror_[0-9]+|mirroring|failover|fallback)"
_PROVIDER = "@kubernetescrd"

BACKEND = re.compile(f"{_PART}_{_PART}_{_POSITION}_(?P<namespace>{_PART})_(?P<service>{_PART})_{_PART}{_PROVIDER}")
"""Matches the name of a backend that includes its Service, such as
``shop_split_wrr_1_shop_cart-canary_80@kubernetescrd``."""
ONLY_BACKEND = re.compile(f"(?P<namespace>{_PART})_(?P<route>{_PART})_(?P<rule>[0-9]{{1,9}})_lb{_PROVIDER}")
"""Matches the name of the only backend of a rule of an IngressRoute. That has the name of the rule, and not of its
Service."""


def name_only_backend(namespace: str, route: str, rule: int) -> str:
    return f"{namespace}_{route}_{rule}_lb{_PROVIDER}"
