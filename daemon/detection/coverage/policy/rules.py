"""Finds an alert rule that fires if requests of a canary fail. Shipped, generated and own rules count alike.

A rule counts if it reads the failures of this canary, its other operands have series, and its alert names the canary.
Between releases, the series of the stable pods stand for those of the canary.
"""

import dataclasses
import functools
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from daemon.model.alert import AlertAction, LabelNames, PolicyRule, find_rule
from daemon.model.canary import Canary
from daemon.monitoring.prometheus.rule_groups import RuleGroup
from daemon.monitoring.promql import query_limit, syntax, templates
from daemon.monitoring.promql.syntax import Aggregation, Binary, Call, Expression, LabelMatcher, Selector, Subquery
from daemon.monitoring.request_metrics import (
    blind_spots,
    description,
    families,
    gateway_rules,
    gateway_series,
    shared_rules,
    spellings,
    unanswered,
)
from daemon.util.parsing.matchers import Matcher

type Series = tuple[Mapping[str, str], float]

_OPERAND = "pullback_operand"
_RATES = frozenset({"rate", "irate", "increase", "delta", "idelta"})
"""These functions need two samples in their window."""
_LOOKBACK_SECONDS = 300.0
_MAX_OPERANDS = 60
_MAX_DEPTH = 20
_OF_REQUESTS = re.compile(
    r"(?!kube_|container_|pullback_|flagger_|rollout_|scrape_).*(request|http|rpc|_rq|response|call|error|fail|exception)"
)
_OF_FAILURES = re.compile(r"error|fail|exception")
_STATUS_LABELS = frozenset({families.ERROR_TYPE, *(*one.status for one in families.FAMILIES)})
_SERVER_ERROR = re.compile(r"[\^(]*5(\.|\d\d|xx|\[|\\d)")
_GENERIC_DIGITS = re.compile(r"\[[^]]{0,100}\]|\{[\d,]{1,10}\}")
_OF_GATEWAYS = re.compile(
    f"{gateway_series.TRAEFIK.counter}|{gateway_series.NGINX.counter}|{gateway_series.ENVOY_COUNTERS}"
)
_OF_PROXIES = {name for one in families.PROXY_FAMILIES for name in (one.counter, one.histogram)}
_ORIGIN_LABELS = (*blind_spots.TARGET_LABELS, "reporter", description.SIDECAR.label, "tls")


class Rule(NamedTuple):
    """``labels`` include the name of an alert. Those with a template are left out."""

    group: int
    labels: Mapping[str, str]
    query: str
    is_evaluated: bool = True


@dataclasses.dataclass(frozen=True, slots=True)
class LoadedRules:
    """``alerts`` are those that cause a rollback. A rule that has failed has no query, and ``errors`` says why, by the
    number of its group."""

    alerts: Sequence[Rule]
    records: Mapping[str, Sequence[Rule]]
    errors: Mapping[int, str]


def read_rules(groups: Sequence[RuleGroup], policy: tuple[PolicyRule, ...]) -> LoadedRules:
    alerts = []
    records = defaultdict[str, list[Rule]](list)
    failed: dict[int, str] = {}
    for number, group in enumerate(groups):
        for rule in group.rules:
            name = rule.name
            query = rule.query
            if rule.error is not None:
                failed.setdefault(number, f"Prometheus cannot evaluate the rule {name}: {rule.error}")
                query = ""
            labels = {key: str(value) for key, value in rule.labels.items() if "{{" not in str(value)}
            if rule.is_recording:
                records[name].append(Rule(number, labels, query))
            elif unanswered.LABELS.items() <= labels.items():
                continue  # it does not see the errors that a canary answers with
            elif (found := find_rule(policy, {**labels, "alertname": name})) and found.action is AlertAction.ROLLBACK:
                alerts.append(Rule(number, {**labels, "alertname": name}, query, rule.is_evaluated))
    return LoadedRules(alerts, dict(records), failed)


@functools.lru_cache(maxsize=2048)
def _parse(query: str) -> Expression | None:
    try:
        return syntax.parse(query)
    except syntax.PromqlError:
        return None


class _Reading(NamedTuple):
    """What an expression has: series, the failures of the canary among them, and labels that say whose they are."""

    has_series: bool
    has_failures: bool = False
    has_name: bool = False
    is_selected_by_name: bool = False


_NOTHING = _Reading(False)


class _Operand(NamedTuple):
    """A metric of requests, or another selector. ``is_of_revision``: the series of stable are left out."""

    source: Selector | str
    window: float = 0.0
    is_of_revision: bool = False


class RuleExamination:
    """Send ``queries`` to Prometheus, then give their series to ``find_working``."""

    def __init__(self, canary: Canary, rules: LoadedRules, labels: LabelNames, *, has_traffic: bool) -> None:
        """``has_traffic``: only the series of the current revision count."""
        self._canary = canary
        self._rules = rules
        self._labels = labels
        self._has_traffic = has_traffic
        self._versions = {*labels.version, description.HASH_LABEL}
        self._identity = {*labels.canary, *labels.workload, *labels.application, *labels.pod, *self._versions}
        self._identity.add(description.DOTTED_POD.label)
        self._operands: dict[_Operand, set[str]] = {}
        """The labels that the rules select by."""
        self._series: dict[_Operand, list[Series]] = {}
        self._known: dict[tuple[int, str], _Reading] = {}
        self._stems: dict[int, str] = {}
        """Of this canary, by the groups that it shares with others."""
        self.candidates = list(self._find_candidates())
        self.problems = dict.fromkeys(rules.errors[one.group] for one in self.candidates if one.group in rules.errors)
        """Its keys say why rules do not count."""
        for rule in self.candidates:
            self._read_rule(rule, 0)  # collects the operands

    def _find_candidates(self) -> Iterator[Rule]:
        name = self._canary.ref.name
        for rule in self._rules.alerts:
            stem = None if self._names_another(rule.labels) else shared_rules.find_own_stem(rule.query, name)
            if stem == "":
                yield rule
            elif stem and rule.labels.get("namespace") == self._canary.workload_namespace:
                self._stems[rule.group] = stem
                yield rule._replace(labels={**rule.labels, "canary": name})

    @property
    def queries(self) -> list[str]:
        """Empty if no rule can concern the canary."""
        parts = []
        for number, ((operand, window, is_of_revision), labels) in enumerate(self._operands.items()):
            if isinstance(operand, Selector):
                matchers = (
                    f'{templates.name_label(one.label)}{one.operator}"{templates.quote(one.value)}"'
                    for one in operand.matchers
                )
                series = templates.select(operand.metric, ", ".join(matchers))
            else:
                places = self._places(is_of_revision=is_of_revision, has_dots=description.DOTTED_POD.label in labels)
                series = " or ".join(
                    f"count_over_time({templates.select(operand, one)}[{window:.0f}s])" for one in places
                )
                if series and operand not in _OF_PROXIES and operand.endswith(("_total", "_count")):
                    series = f"({series}) unless on () {blind_spots.select_jumping(self._canary, operand)}"
            if series:
                by = ", ".join(map(templates.name_label, sorted(labels)))
                parts.append(f'label_replace(max by ({by}) ({series}), "{_OPERAND}", "{number}", "", "")')
        return query_limit.join_within_limit(parts)

    def find_working(
        self, answer: Sequence[Series], scrape_configs: Sequence[Any] = (), *, has_workers: bool = False
    ) -> list[Rule]:
        """``scrape_configs`` is empty if Prometheus does not show them. ``has_workers``: each has its own counters."""
        self._series = {}
        for number, key in enumerate(self._operands):
            series = [one for one in answer if one[0].get(_OPERAND) == str(number)]
            if isinstance(key.source, Selector):
                self._series[key] = series
            elif key.source in _OF_PROXIES or not has_workers:
                self._series[key] = self._without_blind_spots(series, scrape_configs)
        self._known = {}
        return [
            rule
            for rule in self.candidates
            if (found := self._read_rule(rule, 0)).has_series
            and found.has_failures
            and (found.has_name or found.is_selected_by_name or self._identity & rule.labels.keys())
        ]

    def _without_blind_spots(self, series: list[Series], scrape_configs: Sequence[Any]) -> list[Series]:
        canary = self._canary
        labels = [one for one, _ in series]
        if blind_spots.bypasses_waypoint(canary, labels):
            self.problems["requests from the gateway bypass the waypoint"] = None
            return [one for one in series if one[0].get("reporter") != "waypoint"]
        is_predicted = scrape_configs and not self._has_traffic
        if is_predicted and (service := blind_spots.find_only_service(canary, labels, scrape_configs)):
            self.problems[f"Prometheus scrapes only the Service {service}, which has no canary pods"] = None
            return []
        # Users call the path of a probe. A rule must select these series of Linkerd to see their failures.
        return [one for one in series if (one[0].get("route_name"), one[0].get("tls")) == ("probe", "true")] or series

    def _places(self, *, is_of_revision: bool, has_dots: bool) -> Iterator[str]:
        canary = self._canary
        for place in (description.DOTTED_POD,) if has_dots else description.PLACES:
            if names := description.find_names(canary, place.naming):
                own = names[0] if is_of_revision else "|".join(names)
                matchers = description.select_place(place, canary.workload_namespace, own)
                if is_of_revision and names[0] == names[1] and place.reporter != "source":
                    revision = f"|.*-{description.escape(canary.revision)}-.*|.*waypoint.*"
                    matchers = description.join(matchers, description.match("pod", revision))
                yield matchers

    def _names_another(self, labels: Mapping[str, str]) -> bool:
        canary = self._canary
        names = self._labels
        own = {canary.ref.name, canary.workload, canary.stable_workload, *(name for _, name in canary.services)}
        namespaces = {canary.ref.namespace, canary.workload_namespace, *names.infrastructure_namespaces}
        return any(labels[one] not in namespaces for one in names.namespace if labels.get(one)) or any(
            labels[one] not in own
            for one in ("canary", "app", *names.workload)
            if labels.get(one) not in {None, "", "true"}
        )

    def _read_rule(self, rule: Rule, depth: int) -> _Reading:
        key = (rule.group, rule.query)
        if key not in self._known:
            self._known[key] = _NOTHING  # for a record that refers to itself
            stem = self._stems.get(rule.group)
            query = shared_rules.narrow(rule.query, stem) if stem else rule.query
            expression = _parse(query) if depth < _MAX_DEPTH else None
            self._known[key] = _NOTHING if expression is None else self._read(expression, rule.group, depth)
        return self._known[key]

    def _read(self, expression: Expression, group: int, depth: int) -> _Reading:
        def read(*parts: Expression) -> list[_Reading]:
            return [self._read(one, group, depth) for one in parts]

        match expression:
            case Selector() if expression.metric in self._rules.records:
                return self._read_record(expression, group, depth)
            case Selector():
                return self._read_series(expression, 0.0, group)
            case Call(arguments=(Selector() as inner,)) if (
                expression.function in _RATES and inner.metric not in self._rules.records
            ):
                return self._read_series(inner, inner.window or 0.0, group)
            case Binary(operator="or"):
                return _combine(
                    [one for one in read(expression.left, expression.right) if one.has_series] or [_NOTHING]
                )
            case Binary(operator="unless"):
                return read(expression.left)[0]
            case Binary():
                return _combine(read(expression.left, expression.right))
            case Subquery():
                return read(expression.expression)[0]
            case Aggregation() if expression.operator not in {"topk", "bottomk"} and expression.grouping != "without":
                found = _combine(read(*expression.arguments))
                return found._replace(has_name=found.has_name and not self._identity.isdisjoint(expression.labels))
            case Aggregation() | Call():
                return _combine(read(*expression.arguments))
            case _:
                return _Reading(True)

    def _read_record(self, selector: Selector, group: int, depth: int) -> _Reading:
        """Generated rules have the same records for each canary, so those of the same group have priority."""
        if self._names_another({one.label: one.value for one in selector.matchers if one.operator == "="}):
            return _NOTHING
        records = [one for one in self._rules.records[selector.metric] if not self._names_another(one.labels)]
        found = [self._read_rule(one, depth + 1) for one in [one for one in records if one.group == group] or records]
        return _combine([one for one in found if one.has_series] or [_NOTHING])

    def _look_up(self, key: _Operand, labels: Collection[str] = ()) -> Sequence[Series]:
        if key in self._operands or len(self._operands) < _MAX_OPERANDS:
            self._operands.setdefault(key, set()).update(labels)
        return self._series.get(key, ())

    def _read_series(self, selector: Selector, rate_window: float, group: int) -> _Reading:
        labels = {one.label for one in selector.matchers} - {"__name__"}
        if not all(spellings.escape_name(one).isidentifier() for one in (selector.metric.replace(":", "_"), *labels)):
            return _NOTHING
        if not _OF_REQUESTS.match(selector.metric):
            return _Reading(bool(self._look_up(_Operand(selector))))
        status = [one for one in selector.matchers if _is_status(one)]
        others = [one for one in selector.matchers if one not in status and one.label != "__name__"]
        if _OF_GATEWAYS.fullmatch(selector.metric) and labels & gateway_series.SERVICE_LABELS:
            return self._read_gateway(selector.metric, others, group, has_status=bool(status))

        def selects(*, stable: bool, is_of_revision: bool) -> bool:
            key = _Operand(selector.metric, rate_window or _LOOKBACK_SECONDS, is_of_revision)
            # A healthy canary has no series of failures, but it has the label that they will have.
            usable = [
                found
                for found, samples in self._look_up(key, (*labels, *_ORIGIN_LABELS))
                if samples > bool(rate_window) and (not status or any(found.get(one.label) for one in status))
            ]
            return any(self._selects(others, one) for found in usable for one in self._rename(found, stable=stable))

        if pinned := next(filter(self._is_pinned, others), None):
            # The series of one version do not stand for those of another.
            is_released = self._canary.is_under_analysis or not self._canary.has_controller
            is_canary = is_released and selects(stable=False, is_of_revision=True)
            is_stable = selects(stable=True, is_of_revision=False)
            if self._series and not is_canary:  # the first reading only collects the queries
                self.problems[f"a rule selects the version {pinned.value}, of which the canary has no series yet"] = (
                    None
                )
        else:
            is_canary, is_stable = (selects(stable=one, is_of_revision=self._has_traffic) for one in (False, True))
        has_failures = is_canary and bool(status or _OF_FAILURES.search(selector.metric))
        is_named = any(one.operator in {"=", "=~"} and one.label in self._identity - {"job"} for one in others)
        return _Reading(is_canary or is_stable, has_failures, is_canary, is_canary and is_named)

    def _read_gateway(self, metric: str, matchers: Sequence[LabelMatcher], group: int, *, has_status: bool) -> _Reading:
        """Its series name a Service in the gateway's own way, so only the labels of the rule can name the canary."""
        canary = self._canary
        services = {canary.canary_service} if self._has_traffic else {name for _, name in canary.services}
        is_generated = any(record.group == group for record in self._rules.records.get(gateway_rules.REQUESTS, ()))
        if is_generated and not self._has_traffic:
            services.add(canary.stable_service)  # generated rules read both versions alike
        named = (
            one.value for one in matchers if one.label in gateway_series.SERVICE_LABELS and "!" not in one.operator
        )
        is_own = any(service and service in value for value in named for service in services)
        has_series = bool(self._look_up(_Operand(Selector(metric, tuple(matchers)))))
        return _Reading(has_series, has_series and has_status and is_own)

    def _is_pinned(self, matcher: LabelMatcher) -> bool:
        """Whether it selects certain versions, unlike ``version="canary"`` or ``version=~"v[0-9]+"``."""
        has_number = any(map(str.isdigit, _GENERIC_DIGITS.sub("", matcher.value)))
        return has_number and matcher.label in self._versions and matcher.operator in {"=", "=~"}

    def _selects(self, matchers: Sequence[LabelMatcher], labels: Mapping[str, str]) -> bool:
        """The next version is unknown, so a label with a version only has to exist, unless it is pinned."""
        try:
            return all(
                bool(one.label in self._versions and labels.get(one.label) and not self._is_pinned(one))
                or Matcher.build(one.label, one.operator, one.value).matches(labels)
                for one in matchers
            )
        except ValueError:
            return False

    def _rename(self, labels: Mapping[str, str], *, stable: bool) -> Iterator[Mapping[str, str]]:
        """The labels that one version has, by the labels of any version."""
        canary = self._canary
        for new, old in ((canary.workload, canary.stable_workload), (canary.canary_service, canary.stable_service)):
            own = {key: value for key, value in labels.items() if key in self._identity and new and old}
            changed = {
                key: value.replace(old, new) if old not in new or new not in value else value
                for key, value in own.items()
            }
            if stable:
                changed = {key: value.replace(new, old) for key, value in changed.items()}
            yield {**labels, **changed}


def _is_status(matcher: LabelMatcher) -> bool:
    is_known = spellings.escape_name(matcher.label) in _STATUS_LABELS
    return is_known or (matcher.label != "le" and bool(_SERVER_ERROR.match(matcher.value)))


def _combine(parts: Sequence[_Reading]) -> _Reading:
    """The result of an operation that needs all parts."""
    return _Reading(
        all(one.has_series for one in parts),
        any(one.has_failures for one in parts),
        any(one.has_name for one in parts),
        any(one.is_selected_by_name for one in parts),
    )
