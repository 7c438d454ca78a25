"""The routing tree of Alertmanager: which routes and receivers get an alert.

Some label values are known only when an alert fires. A route whose match depends on them is followed, and so are the
routes after it. Their matches are not certain.
"""

import dataclasses
import functools
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.util.parsing.formats import duration_or_default
from daemon.util.parsing.lenient import list_mappings, list_texts, mapping
from daemon.util.parsing.matchers import Matcher, parse_route_matchers

type Path = tuple[str | int, ...]

UNKNOWN = "\0"
"""Stands for a label value that is known only when the alert fires."""
WEBHOOK_PATH = "/webhooks/alertmanager"
HIDDEN_URL = "<secret>"
"""The text that the API of Alertmanager shows in place of a URL."""


@dataclasses.dataclass(frozen=True, slots=True)
class RouteMatch:
    """A route that sends an alert to its receiver, with inherited values."""

    path: Path
    receiver: str
    group_by: tuple[str, ...]
    group_wait: float
    group_interval: float
    repeat_interval: float
    is_muted: bool
    is_certain: bool
    mute_intervals: tuple[str, ...] = ()
    active_intervals: tuple[str, ...] = ()

    @property
    def groups_by_all(self) -> bool:
        return "..." in self.group_by


_DEFAULTS = RouteMatch(
    path=(),
    receiver="",
    group_by=(),
    group_wait=30.0,
    group_interval=300.0,
    repeat_interval=14400.0,
    is_muted=False,
    is_certain=True,
)


# -- receivers


def read_url(webhook: Mapping[str, Any]) -> str:
    """Returns the URL of a webhook, or ``HIDDEN_URL`` if it has none. A URL in a file therefore counts as hidden."""
    return str(webhook.get("url") or HIDDEN_URL)


def calls_pullback(receiver: str, webhook: Mapping[str, Any]) -> bool:
    """Whether a webhook of this receiver calls a Pullback. If its URL is hidden, the name of the receiver decides."""
    url = read_url(webhook)
    if url == HIDDEN_URL:
        return "pullback" in receiver.lower()
    return url.partition("?")[0].rstrip("/").endswith(WEBHOOK_PATH)


def find_pullback_receivers(config: Mapping[str, Any]) -> dict[str, str]:
    """The URL of each receiver that calls a Pullback, by its name."""
    return {
        str(receiver.get("name")): read_url(webhook)
        for _, receiver in list_mappings(config, "receivers")
        for _, webhook in list_mappings(receiver, "webhook_configs")
        if calls_pullback(str(receiver.get("name")), webhook)
    }


def find_notifying_receivers(config: Mapping[str, Any]) -> set[str]:
    """The receivers that send alerts to another system than Pullback."""
    return {
        str(receiver.get("name"))
        for _, receiver in list_mappings(config, "receivers")
        for field in receiver
        for _, one in list_mappings(receiver, field)
        if field != "webhook_configs" or not calls_pullback(str(receiver.get("name")), one)
    }


# -- the routing tree


def find_routes(config: Mapping[str, Any], labels: Mapping[str, str]) -> list[RouteMatch]:
    """The routes that handle an alert with these labels, in the order of the configuration."""
    route = config.get("route")
    return list(_walk(route, ("route",), _DEFAULTS, labels)) if isinstance(route, Mapping) else []


def _walk(route: Mapping[str, Any], path: Path, parent: RouteMatch, labels: Mapping[str, str]) -> Iterator[RouteMatch]:
    current = _inherit(route, path, parent)
    parent_of_next = current
    results: set[bool | None] = set()
    for index, child in list_mappings(route, "routes"):
        matches = matches_route(child, labels)
        if matches is False:
            continue
        results.add(matches)
        inherited = parent_of_next if matches else dataclasses.replace(current, is_certain=False)
        yield from _walk(child, (*path, "routes", index), inherited, labels)
        if not child.get("continue"):
            if matches:
                break
            parent_of_next = inherited
    if True not in results:
        yield dataclasses.replace(current, is_certain=False) if results else current


def _inherit(route: Mapping[str, Any], path: Path, parent: RouteMatch) -> RouteMatch:
    group_by = route.get("group_by")
    return RouteMatch(
        path=path,
        receiver=str(route.get("receiver") or parent.receiver),
        group_by=tuple(map(str, group_by)) if isinstance(group_by, list) else parent.group_by,
        group_wait=duration_or_default(route.get("group_wait"), parent.group_wait),
        group_interval=duration_or_default(route.get("group_interval"), parent.group_interval),
        repeat_interval=duration_or_default(route.get("repeat_interval"), parent.repeat_interval),
        # A route does not inherit time intervals.
        mute_intervals=list_texts(route, "mute_time_intervals"),
        active_intervals=list_texts(route, "active_time_intervals"),
        is_muted=bool(route.get("mute_time_intervals") or route.get("active_time_intervals")),
        is_certain=parent.is_certain,
    )


def matches_route(route: Mapping[str, Any], labels: Mapping[str, str]) -> bool | None:
    """Whether the matchers of a route accept these labels. None if that depends on an unknown label value."""
    results = [_matches(one, labels) for one in _read_matchers(route)]
    if False in results:
        return False
    return None if None in results else True


def _matches(matcher: Matcher | None, labels: Mapping[str, str]) -> bool | None:
    if matcher is None:
        return None
    if labels.get(matcher.label) != UNKNOWN:
        return matcher.matches(labels)
    if matcher.operator in {"!=", "="} and not matcher.value:
        return matcher.operator == "!="
    if matcher.operator == "=~" and matcher.value in {".+", ".*"}:
        return True
    return None


def _read_matchers(route: Mapping[str, Any]) -> Iterator[Matcher | None]:
    """Yields the matchers of a route from ``matchers``, ``match`` and ``match_re``, with None for an invalid one."""
    listed = route.get("matchers")
    if isinstance(listed, str):
        listed = [listed]
    for text in listed if isinstance(listed, Sequence) else ():
        yield from _parse(str(text))
    for field, operator in (("match", "="), ("match_re", "=~")):
        for label, value in mapping(route.get(field)).items():
            plain = "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
            yield from _parse(format_matcher(str(label), operator, plain))


def format_matcher(label: str, operator: str, value: str) -> str:
    escaped = value.replace("\\", "\\\\").replace('"', '\\"')
    return f'{label}{operator}"{escaped}"'


@functools.lru_cache(maxsize=512)
def _parse(text: str) -> tuple[Matcher | None, ...]:
    try:
        return parse_route_matchers(text)
    except ValueError:
        return (None,)
