"""Finds an alert rule that fires if requests of a canary fail. Shipped, generated and own rules count alike.

- A rule counts if it reads the failures of this canary, its other operands have series, and its alert names the canary.
- An *operand* is a selector in the query of a rule. A recorded metric stands for the query of its recording rule.
- Between releases, the series of the stable pods stand for those of the canary.
- Each rule is read twice: first to collect its operands, and then with the series that Prometheus has for them.

Example, if Prometheus has ``http_requests_total`` for the pods of ``podinfo``:

- ``sum by (app) (rate(http_requests_total{status=~"5.."}[1m])) > 1`` counts.
- Without ``by (app)``, the alert does not name the canary. The rule then needs a label such as ``canary: podinfo``.
- Without the matcher for ``status``, the rule reads no failures, and does not count.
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
"""The label that tells to which operand a series of the answer belongs. Its value is the number of the operand."""
_RATES = frozenset({"rate", "irate", "increase", "delta", "idelta"})
"""The functions that need two samples in their window."""
_LOOKBACK_SECONDS = 300.0
"""The window for a selector outside a rate. By default, Prometheus looks back so far for a sample."""
_MAX_OPERANDS = 60
"""The most operands that are queried for one canary. Further ones have no series."""
_MAX_DEPTH = 20
"""The longest chain of rules that is followed, from an alert through its recording rules."""
_OF_REQUESTS = re.compile(
    r"(?!kube_|container_|pullback_|flagger_|rollout_|scrape_).*(request|http|rpc|_rq|response|call|error|fail|exception)"
)
"""Matches the name of a metric that can count requests."""
_OF_FAILURES = re.compile(r"error|fail|exception")
"""Finds the word in the name of a metric that counts only failures."""
_STATUS_LABELS = frozenset({families.ERROR_TYPE, *(*family.status for family in families.FAMILIES)})
"""The labels in which the known metrics have the outcome of a request."""
_SERVER_ERROR = re.compile(r"[\^(]*5(\.|\d\d|xx|\[|\\d)")
"""Matches a value that selects server errors, such as ``500``, ``5..`` or ``5xx``."""
_GENERIC_DIGITS = re.compile(r"\[[^]]{0,100}\]|\{[\d,]{1,10}\}")
"""Finds the parts of a regular expression whose digits name no version, such as ``[0-9]`` and ``{1,3}``."""
_OF_GATEWAYS = re.compile(
    f"{gateway_series.TRAEFIK.counter}|{gateway_series.NGINX.counter}|{gateway_series.ENVOY_COUNTERS}"
)
"""Matches the request counters of Traefik, NGINX and Envoy."""
_OF_PROXIES = {name for family in families.PROXY_FAMILIES for name in (family.counter, family.histogram)}
"""The request metrics of proxies. The workers of an application do not affect them."""
_ORIGIN_LABELS = (*blind_spots.TARGET_LABELS, "reporter", description.SIDECAR.label, "tls")
"""The labels that tell where a series comes from. The queries keep them for ``_without_blind_spots``."""


class Rule(NamedTuple):
    """An alerting or recording rule. ``group`` is the number of its group.

    ``labels`` include the name of an alert. Those with a template are left out.
    """

    group: int
    labels: Mapping[str, str]
    query: str
    is_evaluated: bool = True


@dataclasses.dataclass(frozen=True, slots=True)
class LoadedRules:
    """The rules of Prometheus that can matter for a rollback. A rule that has failed has no query."""

    alerts: Sequence[Rule]
    """The alerting rules that cause a rollback."""
    records: Mapping[str, Sequence[Rule]]
    """The recording rules, by the name of their metric."""
    errors: Mapping[int, str]
    """Why a rule has failed, by the number of its group."""


def read_rules(groups: Sequence[RuleGroup], policy: tuple[PolicyRule, ...]) -> LoadedRules:
    """Returns all recording rules, and the alerting rules whose alert causes a rollback under ``policy``."""
    alerts = []
    records = defaultdict[str, list[Rule]](list)
    failed: dict[int, str] = {}
    for number, group in enumerate(groups):
        for rule in group.rules:
            query = rule.query
            if rule.error is not None:
                failed.setdefault(number, f"Prometheus cannot evaluate the rule {rule.name}: {rule.error}")
                query = ""

            labels = {key: str(value) for key, value in rule.labels.items() if "{{" not in str(value)}
            alert_labels = {**labels, "alertname": rule.name}
            if rule.is_recording:
                records[rule.name].append(Rule(number, labels, query))
            elif unanswered.LABELS.items() <= labels.items():
                continue  # it does not see the errors that a canary answers with
            elif _causes_rollback(policy, alert_labels):
                alerts.append(Rule(number, alert_labels, query, rule.is_evaluated))
    return LoadedRules(alerts, dict(records), failed)


def _causes_rollback(policy: tuple[PolicyRule, ...], alert_labels: Mapping[str, str]) -> bool:
    policy_rule = find_rule(policy, alert_labels)
    return policy_rule is not None and policy_rule.action is AlertAction.ROLLBACK


@functools.lru_cache(maxsize=2048)
def _parse(query: str) -> Expression | None:
    try:
        return syntax.parse(query)
    except syntax.PromqlError:
        return None


class _Reading(NamedTuple):
    """What the result of an expression has."""

    has_series: bool
    has_failures: bool = False
    """Whether the failures of the canary are among the series."""
    has_name: bool = False
    """Whether the series have labels that say whose they are."""
    is_selected_by_name: bool = False
    """Whether a matcher such as ``app="podinfo"`` selects the canary, so that the result needs no such label."""


_NOTHING = _Reading(False)
"""The reading of an expression without series."""


class _Operand(NamedTuple):
    """Series that a rule needs, and for which Prometheus is asked."""

    source: Selector | str
    """The name of a metric of requests, or any other selector."""
    window: float = 0.0
    """The seconds in which the samples of a metric of requests are counted."""
    is_of_revision: bool = False
    """Whether the series of stable are left out."""


class RuleExamination:
    """Finds the rules that protect one canary.

    Send ``queries`` to Prometheus, then give their series to ``find_working``.
    """

    def __init__(self, canary: Canary, rules: LoadedRules, labels: LabelNames, *, has_traffic: bool) -> None:
        """If the canary ``has_traffic``, only the series of its current revision count."""
        self._canary = canary
        self._rules = rules
        self._labels = labels
        self._has_traffic = has_traffic
        self._versions = {*labels.version, description.HASH_LABEL}
        """The labels that name a version."""
        self._identity = {*labels.canary, *labels.workload, *labels.application, *labels.pod, *self._versions}
        """The labels that say whose a series or an alert is."""
        self._identity.add(description.DOTTED_POD.label)
        self._operands: dict[_Operand, set[str]] = {}
        """The operands of the rules, each with the labels that the rules select by."""
        self._series: dict[_Operand, list[Series]] = {}
        """The answer of Prometheus, by operand. Empty during the first reading."""
        self._readings: dict[tuple[int, str], _Reading] = {}
        """The rules that have been read, by group and query."""
        self._stems: dict[int, str] = {}
        """The stem of this canary in each group that it shares with others. See ``shared_rules``."""
        self.candidates = list(self._find_candidates())
        """The alerting rules that can concern the canary."""
        self.problems = dict.fromkeys(
            rules.errors[rule.group] for rule in self.candidates if rule.group in rules.errors
        )
        """The reasons why rules do not count, as keys."""
        for rule in self.candidates:
            self._read_rule(rule, 0)  # collects the operands

    def _find_candidates(self) -> Iterator[Rule]:
        """Yields the alerting rules that are not meant for others. A shared rule gets the canary's name as a label."""
        name = self._canary.ref.name
        for rule in self._rules.alerts:
            if self._names_another(rule.labels):
                continue
            stem = shared_rules.find_own_stem(rule.query, name)
            is_shared = stem != ""
            if not is_shared:
                yield rule
            elif stem is not None and rule.labels.get("namespace") == self._canary.workload_namespace:
                self._stems[rule.group] = stem
                yield rule._replace(labels={**rule.labels, "canary": name})

    def _names_another(self, labels: Mapping[str, str]) -> bool:
        """Whether these labels name another namespace, or another service."""
        canary = self._canary
        names = self._labels
        own_namespaces = {canary.ref.namespace, canary.workload_namespace, *names.infrastructure_namespaces}
        if any(labels[label] not in own_namespaces for label in names.namespace if labels.get(label)):
            return True

        own_names = {canary.ref.name, canary.workload, canary.stable_workload, *(name for _, name in canary.services)}
        values = (labels.get(label) for label in ("canary", "app", *names.workload))
        return any(value not in own_names for value in values if value not in {None, "", "true"})

    # -- the queries, and their answer

    @property
    def queries(self) -> list[str]:
        """The queries for the series of all operands. Empty if no rule can concern the canary."""
        parts = []
        for number, (operand, labels) in enumerate(self._operands.items()):
            if series := self._select_operand(operand, labels):
                by = ", ".join(map(templates.name_label, sorted(labels)))
                parts.append(f'label_replace(max by ({by}) ({series}), "{_OPERAND}", "{number}", "", "")')
        return query_limit.join_within_limit(parts)

    def _select_operand(self, operand: _Operand, labels: Collection[str]) -> str:
        """Returns PromQL for the series of an operand. For a metric of requests, it counts the samples of each one."""
        if isinstance(operand.source, Selector):
            return _write_selector(operand.source)

        metric = operand.source
        places = self._places(is_of_revision=operand.is_of_revision, has_dots=description.DOTTED_POD.label in labels)
        series = " or ".join(
            f"count_over_time({templates.select(metric, place)}[{operand.window:.0f}s])" for place in places
        )
        is_application_counter = metric not in _OF_PROXIES and metric.endswith(("_total", "_count"))
        if series and is_application_counter:
            # A counter is of no use if each scrape reaches another worker.
            return f"({series}) unless on () {blind_spots.select_jumping(self._canary, metric)}"
        return series

    def _places(self, *, is_of_revision: bool, has_dots: bool) -> Iterator[str]:
        """Yields the matchers for each way in which labels can name the service, or only its current revision."""
        canary = self._canary
        for place in (description.DOTTED_POD,) if has_dots else description.PLACES:
            names = description.find_names(canary, place.naming)
            if not names:
                continue
            of_canary, of_stable = names
            own = of_canary if is_of_revision else "|".join(names)
            matchers = description.select_place(place, canary.workload_namespace, own)
            if is_of_revision and of_canary == of_stable and place.reporter != "source":
                # Both versions have the same name, so only the name of the pod shows the revision.
                revision = f"|.*-{description.escape(canary.revision)}-.*|.*waypoint.*"
                matchers = description.join(matchers, description.match("pod", revision))
            yield matchers

    def find_working(
        self, answer: Sequence[Series], scrape_configs: Sequence[Any] = (), *, has_workers: bool = False
    ) -> list[Rule]:
        """Returns the rules that count, given the ``answer`` of Prometheus to ``queries``.

        ``scrape_configs`` is empty if Prometheus does not show them. ``has_workers`` is true if the application has
        several workers, each with its own counters.
        """
        self._series = {}
        for number, operand in enumerate(self._operands):
            series = [(labels, value) for labels, value in answer if labels.get(_OPERAND) == str(number)]
            if isinstance(operand.source, Selector):
                self._series[operand] = series
            elif operand.source in _OF_PROXIES or not has_workers:
                self._series[operand] = self._without_blind_spots(series, scrape_configs)

        self._readings = {}
        return [rule for rule in self.candidates if self._is_working(rule)]

    def _is_working(self, rule: Rule) -> bool:
        """Whether the rule reads the failures of the canary, and its alert names the canary."""
        reading = self._read_rule(rule, 0)
        has_naming_label = not self._identity.isdisjoint(rule.labels)
        names_canary = reading.has_name or reading.is_selected_by_name or has_naming_label
        return reading.has_series and reading.has_failures and names_canary

    def _without_blind_spots(self, series: list[Series], scrape_configs: Sequence[Any]) -> list[Series]:
        """Returns the series that would show failures of the canary. Adds to ``problems`` why others would not."""
        canary = self._canary
        label_sets = [labels for labels, _ in series]
        if blind_spots.bypasses_waypoint(canary, label_sets):
            self.problems["requests from the gateway bypass the waypoint"] = None
            return [(labels, value) for labels, value in series if labels.get("reporter") != "waypoint"]

        is_predicted = scrape_configs and not self._has_traffic
        if is_predicted and (service := blind_spots.find_only_service(canary, label_sets, scrape_configs)):
            self.problems[f"Prometheus scrapes only the Service {service}, which has no canary pods"] = None
            return []

        # Users call the path of a probe. A rule must select these series of Linkerd to see their failures.
        of_probe_path = [
            (labels, value)
            for labels, value in series
            if labels.get("route_name") == "probe" and labels.get("tls") == "true"
        ]
        return of_probe_path or series

    # -- the reading of a rule

    def _read_rule(self, rule: Rule, depth: int) -> _Reading:
        """Returns what the result of a rule has. ``depth`` counts the rules that have led to this one."""
        key = (rule.group, rule.query)
        if key not in self._readings:
            self._readings[key] = _NOTHING  # for a record that refers to itself
            stem = self._stems.get(rule.group)
            query = shared_rules.narrow(rule.query, stem) if stem else rule.query
            expression = _parse(query) if depth < _MAX_DEPTH else None
            self._readings[key] = _NOTHING if expression is None else self._read(expression, rule.group, depth)
        return self._readings[key]

    def _read(self, expression: Expression, group: int, depth: int) -> _Reading:
        """Returns what the result of an expression has, from the readings of its parts."""

        def read(*parts: Expression) -> list[_Reading]:
            return [self._read(part, group, depth) for part in parts]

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
                return _combine_alternatives(read(expression.left, expression.right))
            case Binary(operator="unless"):
                return self._read(expression.left, group, depth)
            case Binary():
                return _combine(read(expression.left, expression.right))
            case Subquery():
                return self._read(expression.expression, group, depth)
            case Aggregation() if _keeps_only_listed_labels(expression):
                reading = _combine(read(*expression.arguments))
                keeps_name = not self._identity.isdisjoint(expression.labels)
                return reading._replace(has_name=reading.has_name and keeps_name)
            case Aggregation() | Call():
                return _combine(read(*expression.arguments))
            case _:
                return _Reading(True)

    def _read_record(self, selector: Selector, group: int, depth: int) -> _Reading:
        """Returns what a recorded metric has, by the rules that record it.

        Generated rules have the same records for each canary, so those of the same group have priority.
        """
        selected = {matcher.label: matcher.value for matcher in selector.matchers if matcher.operator == "="}
        if self._names_another(selected):
            return _NOTHING
        records = [rule for rule in self._rules.records[selector.metric] if not self._names_another(rule.labels)]
        of_group = [rule for rule in records if rule.group == group]
        return _combine_alternatives([self._read_rule(rule, depth + 1) for rule in of_group or records])

    def _look_up(self, operand: _Operand, labels: Collection[str] = ()) -> Sequence[Series]:
        """Returns the known series of an operand. Also notes the operand and these ``labels`` for ``queries``."""
        if operand in self._operands or len(self._operands) < _MAX_OPERANDS:
            self._operands.setdefault(operand, set()).update(labels)
        return self._series.get(operand, ())

    def _read_series(self, selector: Selector, rate_window: float, group: int) -> _Reading:
        """Returns what a selector of a scraped metric has. ``rate_window`` is 0 outside a function of ``_RATES``."""
        labels = _list_labels(selector)
        names = (selector.metric.replace(":", "_"), *labels)
        if not all(spellings.escape_name(name).isidentifier() for name in names):
            return _NOTHING
        if not _OF_REQUESTS.match(selector.metric):
            return _Reading(bool(self._look_up(_Operand(selector))))
        if _OF_GATEWAYS.fullmatch(selector.metric) and labels & gateway_series.SERVICE_LABELS:
            return self._read_gateway(selector, group)
        return self._read_requests(selector, rate_window)

    def _read_requests(self, selector: Selector, rate_window: float) -> _Reading:
        """Returns what a selector has whose metric counts the requests of pods, workloads or Services."""
        status, others = _split_matchers(selector)
        selects = functools.partial(self._selects_version, selector, rate_window)
        if pinned := next(filter(self._is_pinned, others), None):
            # The series of one version do not stand for those of another.
            can_be_running = self._canary.is_under_analysis or not self._canary.has_controller
            selects_canary = can_be_running and selects(stable=False, is_of_revision=True)
            selects_stable = selects(stable=True, is_of_revision=False)
            if self._series and not selects_canary:  # the first reading only collects the queries
                problem = f"a rule selects the version {pinned.value}, of which the canary has no series yet"
                self.problems[problem] = None
        else:
            selects_canary = selects(stable=False, is_of_revision=self._has_traffic)
            selects_stable = selects(stable=True, is_of_revision=self._has_traffic)

        if not selects_canary:
            return _Reading(has_series=selects_stable)
        naming_labels = self._identity - {"job"}
        return _Reading(
            has_series=True,
            has_failures=bool(status or _OF_FAILURES.search(selector.metric)),
            has_name=True,
            is_selected_by_name=any(
                matcher.operator in {"=", "=~"} and matcher.label in naming_labels for matcher in others
            ),
        )

    def _selects_version(self, selector: Selector, rate_window: float, *, stable: bool, is_of_revision: bool) -> bool:
        """Whether the selector would match a series of stable, or of the canary, that has enough samples."""
        status, others = _split_matchers(selector)
        operand = _Operand(selector.metric, rate_window or _LOOKBACK_SECONDS, is_of_revision)
        too_few_samples = 1 if rate_window else 0
        for labels, samples in self._look_up(operand, (*_list_labels(selector), *_ORIGIN_LABELS)):
            # A healthy canary has no series of failures, but it has the label that they will have.
            can_show_status = not status or any(labels.get(matcher.label) for matcher in status)
            is_usable = samples > too_few_samples and can_show_status
            if is_usable and any(self._matches(others, renamed) for renamed in self._rename(labels, stable=stable)):
                return True
        return False

    def _read_gateway(self, selector: Selector, group: int) -> _Reading:
        """Returns what a selector of a gateway's counter has.

        Its series name a Service in the gateway's own way, so only the labels of the rule can name the canary.
        """
        canary = self._canary
        services = {canary.canary_service} if self._has_traffic else {name for _, name in canary.services}
        is_generated = any(record.group == group for record in self._rules.records.get(gateway_rules.REQUESTS, ()))
        if is_generated and not self._has_traffic:
            services.add(canary.stable_service)  # generated rules read both versions alike

        status, others = _split_matchers(selector)
        selected = (
            matcher.value
            for matcher in others
            if matcher.label in gateway_series.SERVICE_LABELS and "!" not in matcher.operator
        )
        selects_own_service = any(service and service in value for value in selected for service in services)
        has_series = bool(self._look_up(_Operand(Selector(selector.metric, tuple(others)))))
        return _Reading(has_series, has_failures=has_series and bool(status) and selects_own_service)

    def _is_pinned(self, matcher: LabelMatcher) -> bool:
        """Whether the matcher selects certain versions, as ``version="v2"`` does.

        ``version="canary"`` and ``version=~"v[0-9]+"`` are not pinned.
        """
        has_number = any(map(str.isdigit, _GENERIC_DIGITS.sub("", matcher.value)))
        return has_number and matcher.label in self._versions and matcher.operator in {"=", "=~"}

    def _matches(self, matchers: Sequence[LabelMatcher], labels: Mapping[str, str]) -> bool:
        """Whether all matchers accept these labels. An invalid matcher accepts none."""
        for matcher in matchers:
            has_version = matcher.label in self._versions and labels.get(matcher.label)
            if has_version and not self._is_pinned(matcher):
                continue  # the next version is unknown, so its label only has to exist
            try:
                if not Matcher.build(matcher.label, matcher.operator, matcher.value).matches(labels):
                    return False
            except ValueError:
                return False
        return True

    def _rename(self, labels: Mapping[str, str], *, stable: bool) -> Iterator[Mapping[str, str]]:
        """Yields the labels that a series of either version would have for stable, or for the canary.

        The first result has the name of the workload replaced, and the second one that of the Service. For example,
        ``app="podinfo-primary"`` becomes ``app="podinfo"`` for the canary.
        """
        canary = self._canary
        for new, old in ((canary.workload, canary.stable_workload), (canary.canary_service, canary.stable_service)):
            renamed = dict(labels)
            if new and old:
                for label in self._identity & labels.keys():
                    of_canary = _name_canary(labels[label], canary_name=new, stable_name=old)
                    renamed[label] = of_canary.replace(new, old) if stable else of_canary
            yield renamed


def _name_canary(value: str, *, canary_name: str, stable_name: str) -> str:
    """Returns the value of a label with the canary's name in place of stable's.

    With the names ``shop-canary`` and ``shop``, the values ``shop-1`` and ``shop-canary-1`` both give the latter.
    """
    is_already_of_canary = stable_name in canary_name and canary_name in value
    return value if is_already_of_canary else value.replace(stable_name, canary_name)


def _write_selector(selector: Selector) -> str:
    """Returns the metric and the matchers of a selector as PromQL."""
    matchers = (
        f'{templates.name_label(matcher.label)}{matcher.operator}"{templates.quote(matcher.value)}"'
        for matcher in selector.matchers
    )
    return templates.select(selector.metric, ", ".join(matchers))


def _list_labels(selector: Selector) -> set[str]:
    return {matcher.label for matcher in selector.matchers} - {"__name__"}


def _split_matchers(selector: Selector) -> tuple[list[LabelMatcher], list[LabelMatcher]]:
    """Returns the matchers for the status of a request, and those for the other labels."""
    status = [matcher for matcher in selector.matchers if _is_status(matcher)]
    others = [matcher for matcher in selector.matchers if matcher not in status and matcher.label != "__name__"]
    return status, others


def _is_status(matcher: LabelMatcher) -> bool:
    """Whether the matcher has a known status label, or a value such as ``5..``. ``le="500"`` is only a bucket."""
    is_known = spellings.escape_name(matcher.label) in _STATUS_LABELS
    return is_known or (matcher.label != "le" and bool(_SERVER_ERROR.match(matcher.value)))


def _keeps_only_listed_labels(aggregation: Aggregation) -> bool:
    """Whether the result has only the labels of its ``by`` clause, or none without that clause."""
    return aggregation.operator not in {"topk", "bottomk"} and aggregation.grouping != "without"


def _combine(parts: Sequence[_Reading]) -> _Reading:
    """Returns the result of an operation that needs all parts."""
    return _Reading(
        has_series=all(part.has_series for part in parts),
        has_failures=any(part.has_failures for part in parts),
        has_name=any(part.has_name for part in parts),
        is_selected_by_name=any(part.is_selected_by_name for part in parts),
    )


def _combine_alternatives(parts: Sequence[_Reading]) -> _Reading:
    """Returns the result of an operation for which one part with series is enough."""
    with_series = [part for part in parts if part.has_series]
    return _combine(with_series) if with_series else _NOTHING
