"""Reads the rules that a server has loaded, from the answer of ``/api/v1/rules``. Pure.

Prometheus, Thanos and vmalert name some fields differently. A field that is missing or has another type is empty.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from daemon.util.parsing.lenient import at, mapping, sequence, text

_MAX_SECONDS = 1e9
_KEEP_FIRING = ("keepFiringFor", "keep_firing_for")
"""The name of the field ``keep_firing_for`` in the answer of Prometheus, and in that of vmalert."""


class LoadedRule(NamedTuple):
    name: str
    query: str
    is_recording: bool
    labels: Mapping[str, Any]
    annotations: Mapping[str, Any]
    duration: float
    """The ``for`` of the rule, in seconds."""
    keep_firing_for: float
    """How long the alert keeps firing after its condition has ended, in seconds."""
    is_evaluated: bool
    error: str | None
    """The error of the last evaluation. None unless that has failed."""
    data_source: str
    """The type of the rule's data source. Only vmalert names one."""


class RuleGroup(NamedTuple):
    name: str
    interval: float
    """The seconds between two evaluations of the group."""
    rules: tuple[LoadedRule, ...]


def read_groups(answer: object) -> list[RuleGroup]:
    """Returns the rule groups in ``answer``, which is the whole JSON document."""
    return [
        RuleGroup(
            text(group.get("name")),
            _read_seconds(group.get("interval")),
            tuple(_read_rule(mapping(rule)) for rule in sequence(group.get("rules"))),
        )
        for group in map(mapping, sequence(at(answer, "data", "groups")))
    ]


def _read_rule(rule: Mapping[str, Any]) -> LoadedRule:
    error = text(rule.get("lastError"))
    return LoadedRule(
        name=text(rule.get("name")),
        query=text(rule.get("query")),
        is_recording=rule.get("type") == "recording",
        labels=mapping(rule.get("labels")),
        annotations=mapping(rule.get("annotations")),
        duration=_read_seconds(rule.get("duration")),
        keep_firing_for=max(_read_seconds(rule.get(field)) for field in _KEEP_FIRING),
        is_evaluated=rule.get("health") != "unknown",
        error=error if error or rule.get("health") == "err" else None,
        data_source=text(rule.get("datasourceType")),
    )


def _read_seconds(value: object) -> float:
    return float(min(value, _MAX_SECONDS)) if isinstance(value, int | float) else 0.0
