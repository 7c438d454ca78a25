"""Asks Prometheus which labels the alerts of a rule would have, although none fires.

The query is the rule's own, without what keeps it from firing: its comparisons, and its matchers for failed requests.
It covers the last hours too, because a canary has series only during a release.
"""

import asyncio
import contextlib
import re
from collections.abc import Mapping, Sequence

from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.promql.syntax import COMMENT, STRING
from daemon.setup.doctor.alert_rules import AlertingRule
from daemon.util import errors
from daemon.util.parsing.lenient import at, sequence, string_map

type Series = Mapping[str, Sequence[Mapping[str, str]]]
"""The labels of the results, by the query of their rule."""

_PAST = "[6h:10m]"
_PARALLEL_QUERIES = 4
_MAX_SECONDS = 20.0
"""The time limit for all queries together. A person waits, and a cluster can have rules for each of its canaries."""
_TOKEN = re.compile(
    rf"{STRING}|(?P<comment>{COMMENT})|(?P<matchers>\{{(?:{STRING}|{COMMENT}|[^}}])*+\}})"
    r"|(?P<comparison>[=!<>]=|[<>])(?:\s*+bool\b)?"
)
_OUTCOME = re.compile(rf"{STRING}|\b(?P<label>(?:\w+_)?(?:status|code|code_class))\s*+(?:=~|!~|!=|=)\s*+{STRING}")
_LABEL_TEMPLATE = re.compile(r"\{\{-?\s*(?:\$labels|\.Labels)\.(\w+)\s*-?\}\}")


async def read_series(api: PrometheusApi, rules: Sequence[AlertingRule]) -> Series:
    """Asks Prometheus for the labels of the results of each rule's query.

    A query has no entry if it fails or comes too late, or if its series give the alert no label.
    """
    turns = asyncio.Semaphore(_PARALLEL_QUERIES)
    found = {}

    async def read(query: str) -> None:
        try:
            async with turns:
                data = await api.read("GET", "query", {"query": build_query(query)})
        except errors.ExternalError:
            return
        found[query] = [string_map(at(one, "metric")) for one in sequence(at(data, "result"))]

    queries = dict.fromkeys(rule.query for rule in rules if _has_labels_of_series(rule))
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(_MAX_SECONDS):
            await asyncio.gather(*map(read, queries))
    return found


def _has_labels_of_series(rule: AlertingRule) -> bool:
    names = {*rule.labels, *rule.result_labels.names} - rule.selected_values.keys()
    return not rule.result_labels.is_exact or any(map(rule.has_variable_label, names))


def build_query(query: str) -> str:
    """A query whose results have the labels that those of ``query`` have when it fires."""

    def open_matcher(token: re.Match[str]) -> str:
        return f'{token["label"]}=~".*"' if token["label"] else token[0]

    def open_token(token: re.Match[str]) -> str:
        if token["comparison"]:
            return f"{token['comparison']} bool "
        if token["matchers"]:
            return _OUTCOME.sub(open_matcher, token[0])
        return "" if token["comment"] else token[0]

    opened = _TOKEN.sub(open_token, query)
    return f"({opened}) or last_over_time(({opened}){_PAST})"


def label_alert(rule: AlertingRule, series: Mapping[str, str]) -> dict[str, str]:
    """The labels of the alert for one result. A template that is more than a label of the result stays as it is."""
    own = {name: _LABEL_TEMPLATE.sub(lambda used: series.get(used[1], ""), text) for name, text in rule.labels.items()}
    labels = {**series, **own, "alertname": rule.name, "__name__": ""}
    return {name: value for name, value in labels.items() if value}
