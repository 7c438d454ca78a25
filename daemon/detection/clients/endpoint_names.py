"""Names the endpoints of an application by the labels of its series."""

import re
from collections.abc import Collection, Mapping

from daemon.monitoring.request_metrics import families

_TEMPLATE_LABELS = ("http_route", "route", "url_rule")
"""The labels that hold the template of a route. They take precedence over labels that can have the raw path."""
_PAIRS = (("grpc_service", "grpc_method"), ("rpc_service", "rpc_method"), ("controller", "action"))
_METHOD_LABELS = ("method", "http_method", "http_request_method")
_WRITING_METHODS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
_NO_ROUTE = frozenset({"none", "unknown", "__unknown__", "unmatched", "not_found", "redirection", "<unnamed view>"})
_IDENTIFIER = re.compile(r"\d+|.*\d{3}.*|.*[@%].*|(?=.*\d)[0-9a-fA-F-]{8,}|(?=(?:.*\d){2})[A-Za-z0-9]{16,}")
_BRACKETS = str.maketrans("<>[]", "{}{}")
_UNSAFE = re.compile(r"[^\w/{}:.#-]|(?<=:)/", re.ASCII)
"""The characters that are replaced in a name. A client can choose a raw path, and people read the name in
notifications."""
_MAX_LENGTH = 80


def name_endpoint(labels: Mapping[str, str], probed: Collection[str]) -> str:
    """Returns the name of the endpoint that a series counts, such as ``/cart`` or ``POST /orders/{id}``.

    The name is empty if the series has no route, or can count probes. ``probed`` are the paths of the pod's probes,
    without outer slashes.
    """
    routes = [
        *(f"{labels[first]}/{labels[second]}" for first, second in _PAIRS if labels.get(first) and labels.get(second)),
        *(labels[name] for name in _TEMPLATE_LABELS if labels.get(name)),
        *families.find_paths(labels),
    ]
    if not routes or routes[0].lower() in _NO_ROUTE:
        return ""

    route = routes[0].partition("?")[0][: 2 * _MAX_LENGTH]
    parts = ("{id}" if _IDENTIFIER.fullmatch(part) else part for part in route.split("/"))
    name = _UNSAFE.sub("_", "/".join(parts).translate(_BRACKETS))

    method = next((labels[one].upper() for one in _METHOD_LABELS if one in labels), "")
    if method in _WRITING_METHODS:
        return f"{method} {name}"[:_MAX_LENGTH]
    is_view_of_probe = "/" not in route and families.is_only_for_monitoring(route)
    return "" if is_view_of_probe or route.strip("/") in probed else name[:_MAX_LENGTH]
