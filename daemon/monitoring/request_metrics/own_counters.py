"""Finds a counter of served requests in a page of metrics that has no known one. Pure.

A counter of outgoing calls has a status too. Taken for requests, it would hide the service's own errors, and blame a
release for those of another service. So a counter is *certain* only with a sign that the pod serves these requests.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from daemon.monitoring.request_metrics import discovery, families

_COUNTER = re.compile(r"^[ \t]*([a-zA-Z_:][\w:]*_(?:total|count))\{", re.MULTILINE | re.ASCII)
_HTTP_STATUS = re.compile(r"[1-5](\d\d|xx)")
_STATUS_LABEL = re.compile("status|code|result", re.IGNORECASE)
_REQUESTS = frozenset({"request", "requests", "response", "responses", "req", "reqs", "http"})
_SIZES = frozenset({"bytes", "size", "length"})
_SERVED = frozenset({"server", "served", "handled", "incoming", "inbound"})
_NOT_SERVED = frozenset({
    "client", "clients", "httpclient", "outgoing", "outbound", "egress", "upstream", "downstream", "external", "remote",
    "dependency", "fetch", "sent", "call", "calls", "sdk", "exporter", "promhttp", "error", "errors", "failed",
})  # fmt: skip
"""Words in the name of a counter that rule it out: it counts outgoing calls or scrapes, or only errors, and so lacks
the successes."""
_PEER_LABEL = re.compile("peer|target|upstream|remote|destination|dependency|client_?name|server_address|backend")
_SERVER_LABELS = frozenset({"route", "http_route", "handler", "url_rule", "view", "controller"})
"""The labels of a request that only its server knows."""


class OwnCounter(NamedTuple):
    name: str
    status_label: str
    histogram: str
    """The histogram of the durations. Empty if the name of the counter tells it, or if there is none."""
    is_certain: bool


def find(text: str, own_paths: Collection[str]) -> OwnCounter | None:
    """Returns the best counter of served requests in a page of metrics, or None. ``own_paths`` are those that the pod
    is known to serve, such as that of its readiness probe."""
    by_name = defaultdict[str, list[Mapping[str, str]]](list)
    for labels, _ in discovery.parse_series(text, set(_COUNTER.findall(text))):
        by_name[labels["__name__"]].append(labels)
    described = (_describe(name, series, own_paths, by_name.keys()) for name, series in sorted(by_name.items()))
    # The count of a histogram brings the durations with it.
    return max(filter(None, described), key=lambda one: (one.is_certain, one.name.endswith("_count")), default=None)


def _describe(
    name: str, series: Sequence[Mapping[str, str]], own_paths: Collection[str], names: Collection[str]
) -> OwnCounter | None:
    words = set(re.split("[_:]", name.lower()))
    labels = {*one for one in series}
    status_label = next((label for label in sorted(labels) if _has_statuses(label, series)), "")
    if not status_label or words.isdisjoint(_REQUESTS) or not words.isdisjoint(_NOT_SERVED | _SIZES):
        return None
    if any(map(_PEER_LABEL.search, labels)) or any(map(_names_other_side, series)):
        return None
    paths = {one.get(label, "") for one in series for label in (*families.PATH_LABELS, "exported_endpoint")}
    has_own_path = not paths.isdisjoint(set(own_paths) - {"/"})
    is_certain = has_own_path or not words.isdisjoint(_SERVED) or not labels.isdisjoint(_SERVER_LABELS)
    return OwnCounter(name, status_label, _find_histogram(name, names), is_certain)


def _has_statuses(label: str, series: Sequence[Mapping[str, str]]) -> bool:
    """Whether this label has an HTTP status in every series. A client also reports calls without an answer, such as
    ``<error>``."""
    return bool(_STATUS_LABEL.search(label)) and all(_HTTP_STATUS.fullmatch(one.get(label, "")) for one in series)


def _names_other_side(labels: Mapping[str, str]) -> bool:
    return any("://" in value or value.lower() in {"outbound", "outgoing", "egress"} for value in labels.values())


def _find_histogram(counter: str, names: Collection[str]) -> str:
    """The histogram that belongs to a counter, such as ``shop_request_duration_seconds`` for ``shop_requests_total``.
    Empty if there is none."""
    stem = counter.removesuffix("_total").removesuffix("s")
    pattern = re.compile(rf"{re.escape(stem)}s?(_duration|_latency)?_(seconds|milliseconds|ms)_count")
    return next((name.removesuffix("_count") for name in sorted(names) if pattern.fullmatch(name)), "")
