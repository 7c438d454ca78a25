"""Route objects as documents for the examinations."""

from typing import Any

import yaml


def to(host: str, weight: int | None = None, subset: str = "") -> dict[str, Any]:
    destination = {"host": host, **({"subset": subset} if subset else {})}
    return {"destination": destination, **({} if weight is None else {"weight": weight})}


def service(*rules: Any, name: str = "shop", hosts: tuple[str, ...] = ("shop",), **spec: Any) -> str:
    return yaml.safe_dump({
        "apiVersion": "networking.istio.io/v1", "kind": "VirtualService",
        "metadata": {"name": name, "namespace": "shop"}, "spec": {"hosts": list(hosts), "http": list(rules), **spec},
    })  # fmt: skip


def split(stable: int = 95, canary: int = 5) -> dict[str, Any]:
    return {"route": [to("shop-primary", stable), to("shop-canary", canary)]}


def opted_in(*entries: dict[str, Any]) -> dict[str, Any]:
    return {"match": [{"headers": {"x-canary": {"exact": "true"}}}], "route": list(entries)}


def gateway(*backends: dict[str, Any], kind: str = "HTTPRoute", version: str = "v1", **metadata: Any) -> str:
    return yaml.safe_dump({
        "apiVersion": f"gateway.networking.k8s.io/{version}", "kind": kind,
        "metadata": {"name": "shop", "namespace": "shop", **metadata},
        "spec": {"rules": [{"matches": [{"path": {"value": "/"}}], "backendRefs": list(backends)}]},
    })  # fmt: skip
