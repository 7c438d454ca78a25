"""Selects the proxy for the API server from the environment, by the rules of kubectl."""

import ipaddress
import urllib.parse
from collections.abc import Mapping


def find_proxy(server: str, environment: Mapping[str, str]) -> str | None:
    """Returns the URL of the proxy for ``server``, or None if it needs none.

    Unlike in urllib, NO_PROXY can contain address ranges and ports, and this computer never needs a proxy.
    """

    def read(name: str) -> str:
        return environment.get(name.upper()) or environment.get(name) or ""

    url = urllib.parse.urlsplit(server)
    proxy = read(f"{url.scheme}_proxy")
    host = url.hostname or ""
    port = url.port or (443 if url.scheme == "https" else 80)
    exceptions = ["127.0.0.0/8", "::1", *read("no_proxy").lower().split(",")]
    if not proxy or host == "localhost" or any(_matches(one.strip(), host, port) for one in exceptions):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _matches(entry: str, host: str, port: int) -> bool:
    name = entry.removesuffix(f":{port}").strip("[]")
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(name, strict=False)
    except ValueError:
        return name in {"*", host} or (bool(name) and host.endswith(f".{name.lstrip('*.')}"))
