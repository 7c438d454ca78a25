"""Reads and edits the JSON in the annotations ``actions.NAME`` and ``conditions.NAME`` of an ``Ingress``.

These are the rules of the AWS Load Balancer Controller (``pkg/ingress/config_types.go``):

- The case of a field's name does not matter. People write ``serviceName``, and Argo Rollouts writes ``ServiceName``.
- A target group is a Service with a port, or a group outside the cluster. The port ``"80"`` is the number 80.
- If an action has several target groups, each needs a weight from 0 to 999.
- An invalid action is rejected, and the load balancer keeps its earlier rules.

An edit changes single values and keeps the rest of the text. Helm and GitOps controllers compare an annotation as text,
so a weight that Pullback has given back must leave no difference.
"""

import dataclasses
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from daemon.traffic.routing.kind import PROTOCOL_HEADER, limit_entries
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import mapping, sequence, text

MAX_WEIGHT = 999
SERVICE = "servicename"
"""The field of a target group that names its Service, in lower case."""
PORT = "serviceport"
"""The field of a target group that has its Service's port, in lower case."""
WEIGHT = "weight"
"""The field of a target group that has its weight, in lower case."""

_TARGET_GROUPS = ("forwardconfig", "targetgroups")
_NUMBER = re.compile(r"[0-9]{1,9}")
_NAMED_SERVICE = re.compile(r'"serviceName"\s*:\s*"([^"\\]{1,253})"', re.IGNORECASE)
_TOKEN = re.compile(r'"[^"\\]*+(?:\\.[^"\\]*+)*+"|[{}\[\],]|[^\s{}\[\],:"]++')

type _Place = tuple[str | int, ...]
"""The names in lower case, and the indexes, that lead to a value."""


@dataclasses.dataclass(frozen=True, slots=True)
class TargetGroup:
    service: str
    """The name of the group's Service. Empty for a group outside the cluster."""
    port: int | str | None = None
    weight: object = None


@dataclasses.dataclass(frozen=True, slots=True)
class Action:
    """The content of an annotation ``actions.NAME``. An action that redirects or answers by itself has no groups."""

    groups: tuple[TargetGroup, ...] = ()
    is_sticky: bool = False
    problem: str = ""
    """Why the controller rejects the action. ``groups`` then has the Services that its text names."""


def read_action(annotation: str) -> Action:
    """Parses an annotation ``actions.NAME``. It never raises: an invalid action has a ``problem``."""
    try:
        action = _fold(json_reader.loads(annotation))
    except json_reader.MalformedJsonError as error:
        names = limit_entries(_NAMED_SERVICE.findall(annotation))
        return Action(tuple(map(TargetGroup, names)), problem=str(error))
    if action.get("type") in ("redirect", "fixed-response"):
        return Action()
    forward = _fold(action.get("forwardconfig"))
    groups = tuple(map(_read_group, limit_entries(sequence(forward.get("targetgroups")))))
    is_sticky = _fold(forward.get("targetgroupstickinessconfig")).get("enabled") is True
    return Action(groups, is_sticky, _find_problem(action.get("type"), groups))


def _read_group(entry: object) -> TargetGroup:
    fields = _fold(entry)
    port = fields.get(PORT)
    if _NUMBER.fullmatch(text(port)):
        port = int(text(port))
    return TargetGroup(text(fields.get(SERVICE)), port if type(port) in {int, str} else None, fields.get(WEIGHT))


def _find_problem(action_type: object, groups: tuple[TargetGroup, ...]) -> str:
    if action_type != "forward":
        return "its type is unknown"
    if any(group.service and group.port is None for group in groups):
        return "a Service has no servicePort"
    weights = [group.weight for group in groups]
    if weights != [None] and not all(type(weight) is int and 0 <= weight <= MAX_WEIGHT for weight in weights):
        return f"a target group has no weight from 0 to {MAX_WEIGHT}"
    return ""


def _fold(value: object) -> dict[str, Any]:
    return {name.lower(): field for name, field in mapping(value).items()}


# -- conditions


@dataclasses.dataclass(frozen=True, slots=True)
class Conditions:
    """What a request needs beside the host and the path of its rule."""

    selects_users: bool = False
    hosts: tuple[str, ...] = ()
    """Further hosts that the rule serves."""


def read_conditions(annotation: str) -> Conditions:
    """Parses an annotation ``conditions.NAME``. It never raises: unreadable conditions select no users."""
    try:
        conditions = list(map(_fold, limit_entries(sequence(json_reader.loads(annotation)))))
    except json_reader.MalformedJsonError:
        return Conditions()
    hosts = [*sequence(_fold(condition.get("hostheaderconfig")).get("values")) for condition in conditions]
    return Conditions(any(map(_selects_users, conditions)), tuple(filter(text, hosts)))


def _selects_users(condition: Mapping[str, Any]) -> bool:
    if condition.get("field") == "http-header":
        return not PROTOCOL_HEADER.fullmatch(text(_fold(condition.get("httpheaderconfig")).get("httpheadername")))
    return condition.get("field") in ("query-string", "source-ip")


# -- edits


def edit_action(annotation: str, values: Mapping[tuple[int, str], int | str]) -> str:
    """Returns the text of a valid action with other ``values``, whose keys are a target group's index and a field."""
    tokens = dict(_locate_values(annotation))
    edits = [(tokens[*_TARGET_GROUPS, *place], value) for place, value in values.items()]
    parts: list[str] = []
    position = 0
    for token, value in sorted(edits, key=lambda edit: edit[0].start()):
        is_quoted = token[0].startswith('"')
        parts += annotation[position : token.start()], json.dumps(str(value) if is_quoted else value)
        position = token.end()
    return "".join(parts) + annotation[position:]


def _locate_values(document: str) -> Iterator[tuple[_Place, re.Match[str]]]:
    """Yields each string, number and literal of a valid JSON document, with its place."""
    place: list[Any] = []  # in an object, the last part is None until the name of the next field is read
    for token in _TOKEN.finditer(document):
        match token[0]:
            case "{":
                place.append(None)
            case "[":
                place.append(0)
            case "}" | "]":
                place.pop()
            case ",":
                place[-1] = place[-1] + 1 if isinstance(place[-1], int) else None
            case name if place[-1] is None:
                place[-1] = json.loads(name, strict=False).lower()
            case _:
                yield tuple(place), token
