"""Reads alert rules from rule files, PrometheusRule objects and the API of Prometheus, and examines them.

A rule must name the canary, must not use up the time budget, and must agree with the metrics of the Canary.
"""

import dataclasses
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.cluster.correlation import roles
from daemon.model.alert import CANARY_ALERT_PREFIX, AlertAction, DefaultMode
from daemon.monitoring.prometheus.rule_groups import LoadedRule, RuleGroup
from daemon.monitoring.promql import analysis, syntax
from daemon.monitoring.promql.analysis import Labels
from daemon.monitoring.promql.syntax import Expression, PromqlError, Selector
from daemon.monitoring.request_metrics import unanswered
from daemon.setup.doctor.canaries import FlaggerCanary
from daemon.setup.doctor.documents import Document, Path
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, ok, warn
from daemon.util.parsing.formats import duration_or_default, format_duration
from daemon.util.parsing.lenient import at, list_mappings, mapping

RULE_KINDS = ("PrometheusRule", "VMRule")
RULES_PATH = "/api/v1/rules"
_REQUEST_METRIC = re.compile(r"request|http|grpc|istio|_rq_|response|calls")

_LABEL_REFERENCE = re.compile(r"\$labels\.([a-zA-Z_][a-zA-Z0-9_]*)")
_LABEL_TEMPLATE = re.compile(r"\{\{-?\s*\$labels\.([a-zA-Z_]\w*)")
_PERCENT_TEMPLATE = re.compile(r"\{\{(?P<value>[^}]*\$value[^}]*)\}\}\s*(?:%|percent\b)")
_PLAIN_PATTERN = re.compile(r"[\w.-]+")
_UNKNOWN_VERSIONS = frozenset({"", "unknown", "latest", *roles.WORDS})
"""Values of a version label that do not tie a rule to one version. A role, such as ``canary``, stays the same in the
next release."""
_OF_VMALERT = "datasourceType"
"""The field of a rule that identifies vmalert. No other server shows it."""
_MAX_THRESHOLD_RATIO = 2.0
"""The largest accepted ratio between the thresholds of an alert and of a Canary for the same measurement."""


# -- reading


@dataclasses.dataclass(frozen=True, slots=True)
class AlertingRule:
    document: Document
    path: Path
    name: str
    query: str
    expression: Expression | None
    """The parsed query. None if it is not valid PromQL, and then ``problem`` is set."""
    problem: str
    interval: float | None
    """The evaluation interval of the rule's group, in seconds. None if the global interval of Prometheus applies."""
    hold: float
    """The ``for`` duration of the rule, in seconds."""
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    result_labels: Labels
    """Labels of the expression's result."""
    is_of_vmalert: bool = False

    def locate(self, *field: str | int) -> str:
        return self.document.locate(*self.path, *field)

    @property
    def group(self) -> str:
        return _locate_group(self.document, self.path)

    @property
    def fixed_labels(self) -> dict[str, str]:
        """The labels of the alert whose values do not depend on the expression."""
        fixed = {name: text for name, text in self.labels.items() if "{{" not in text}
        return {**fixed, "alertname": self.name}

    @property
    def selected_values(self) -> dict[str, str]:
        """The label values that all selectors of the expression require."""
        return {} if self.expression is None else analysis.find_selected_values(self.expression)

    def find_selectors(self, recordings: analysis.Recordings) -> list[Selector]:
        return [] if self.expression is None else analysis.find_selectors(self.expression, recordings)

    def has_label(self, name: str) -> bool:
        """Whether the alert has this label with a value."""
        text = self.labels.get(name)
        if text is None:
            return self.result_labels.has(name)
        references = _LABEL_REFERENCE.findall(text)
        return any(map(self.result_labels.has, references)) if references else bool(text)

    def has_variable_label(self, name: str) -> bool:
        """Whether the value of this label comes from the expression, so that it can distinguish canaries."""
        text = self.labels.get(name)
        return self.has_label(name) and (text is None or "{{" in text)


@dataclasses.dataclass(frozen=True, slots=True)
class Rules:
    alerts: tuple[AlertingRule, ...]
    recordings: Mapping[str, Expression]
    recording_groups: Mapping[str, tuple[str, float | None]] = frozendict()
    """Group and interval of each recorded series. See ``AlertingRule.interval``."""


def read_rules(documents: Sequence[Document]) -> Rules:
    """Reads the rules of all documents. Recording rules come first, because alerting rules use their labels."""
    raw_rules = [*_iterate_rules(document) for document in documents]

    recordings: dict[str, Expression] = {}
    recorded_labels: dict[str, Labels] = {}
    groups: dict[str, tuple[str, float | None]] = {}
    for document, path, interval, body in raw_rules:
        if "record" not in body:
            continue
        expression, _ = _parse_expression(body.get("expr"))
        if expression is not None:
            name = str(body["record"])
            labels = analysis.find_labels(expression, recorded_labels).add(_to_texts(body.get("labels")))
            # Several rules can record the same series with different labels.
            known = recorded_labels.get(name)
            recorded_labels[name] = labels if known is None else known.intersect(labels)
            recordings.setdefault(name, expression)
            groups.setdefault(name, (_locate_group(document, path), interval))

    alerts = [_read_alerting_rule(*one, recorded_labels) for one in raw_rules if "alert" in one[3]]
    return Rules(tuple(alerts), recordings, groups)


def _locate_group(document: Document, path: Path) -> str:
    return document.locate(*path[:-2])


def _iterate_rules(document: Document) -> Iterator[tuple[Document, Path, float | None, Mapping[str, Any]]]:
    """Yields each rule of the document as: document, path, interval of the group, and body."""
    prefix = ("spec",) if document.kind in RULE_KINDS else ()
    for group_index, group in list_mappings(mapping(at(document.data, *prefix)), "groups"):
        interval = duration_or_default(group["interval"], 60.0) if group.get("interval") else None
        for index, rule in list_mappings(group, "rules"):
            labels = _to_texts(group.get("labels")) | _to_texts(rule.get("labels"))
            yield document, (*prefix, "groups", group_index, "rules", index), interval, {**rule, "labels": labels}


def _read_alerting_rule(
    document: Document,
    path: Path,
    interval: float | None,
    body: Mapping[str, Any],
    recorded_labels: Mapping[str, Labels],
) -> AlertingRule:
    expression, problem = _parse_expression(body.get("expr"))
    labels = analysis.ALL_LABELS
    if expression is not None:
        labels = analysis.find_labels(expression, recorded_labels)
    return AlertingRule(
        document=document,
        path=path,
        name=str(body["alert"]),
        query=str(body.get("expr")),
        expression=expression,
        problem=problem,
        interval=interval,
        hold=duration_or_default(body.get("for"), 0.0),
        labels=_to_texts(body.get("labels")),
        annotations=_to_texts(body.get("annotations")),
        result_labels=labels,
        is_of_vmalert=document.kind == "VMRule" or _OF_VMALERT in body,
    )


def _parse_expression(text: Any) -> tuple[Expression | None, str]:
    try:
        return syntax.parse(str(text)), ""
    except PromqlError as error:
        return None, str(error)


def _to_texts(values: Any) -> dict[str, str]:
    return {str(name): str(value) for name, value in mapping(values).items()}


# -- rules


def examine_rules(
    rules: Rules, context: DoctorContext, scrape_interval: float | None, effects: Sequence[Finding]
) -> list[Finding]:
    """Examines the rules for which Pullback does something. ``scrape_interval`` is None if it is unknown.

    ``effects`` say what the rules would stop. A problem among them replaces what the names of the labels suggest.
    """
    findings = [one for one in effects if not one.is_problem]
    ineffective = {one.where: one for one in effects if one.is_problem}
    for rule in rules.alerts:
        action = context.find_action(rule.fixed_labels)
        if action in {None, AlertAction.IGNORE} or rule.name == context.watchdog:
            continue
        if rule.expression is None:
            findings.append(_report_unread(rule))
            continue

        effect = ineffective.get(rule.locate())
        problems = [
            *([effect] if effect else _examine_correlation(rule, context)),
            *_examine_version(rule, rule.expression, rules, context),
            *_examine_annotations(rule, rule.expression, rules),
            *_examine_window(rule, rule.expression, rules, scrape_interval),
        ]
        if action is AlertAction.ROLLBACK:
            problems += _examine_duration(rule, rule.expression, rules, context)
        findings += problems or [ok("rules/alert", rule.locate(), f"{rule.name} names the canary; action: {action}")]
    return findings


def _report_unread(rule: AlertingRule) -> Finding:
    """Reports a rule whose expression Pullback cannot parse.

    The parser can be older than the server, so a rule that the server has loaded counts as valid.
    """
    where = rule.locate("expr")
    observed = f"Pullback cannot read {rule.name}: {rule.problem}"
    if rule.document.source.endswith(RULES_PATH):
        return not_checked("rules/unread-expression", where, observed, "give a real alert to `pullback explain`")
    return warn(
        id="rules/invalid-expression",
        where=where,
        observed=observed,
        expected="valid PromQL",
        fix="promtool check rules FILE",
    )


def _examine_correlation(rule: AlertingRule, context: DoctorContext) -> Iterator[Finding]:
    names = context.labels
    is_auto = context.fallback is DefaultMode.AUTO
    selectors = rule.find_selectors({}) if is_auto else []
    selected = {one.label for selector in selectors for one in selector.matchers if one.operator == "="}

    def has(*labels: str) -> bool:
        return any(rule.has_label(one) or one in selected for name in labels for one in (name, f"exported_{name}"))

    has_namespace = has(*names.namespace)
    has_workload = has(*names.canary, *names.workload, *names.application, *names.pod, *names.route)
    if (has_workload and has_namespace) or has(*names.version, *names.host):
        return

    missing = "a namespace" if has_workload else "the canary"
    needs_namespace = any(map(rule.has_label, (*names.canary, *names.workload)))
    if is_auto and rule.name.startswith(CANARY_ALERT_PREFIX) and not needs_namespace:
        yield warn(
            id="rules/no-correlation",
            where=rule.locate("expr"),
            observed=f"{rule.name} does not name "
            f"{missing}, so it has an effect only while it fits exactly one active canary",
            expected="a canary or workload with its namespace, a version, or a host",
            fix="aggregate by namespace, workload and version, with the label names of your metrics",
        )
        return
    if has_namespace and context.fallback is DefaultMode.SINGLE_ACTIVE:
        return

    labels = {*rule.labels, *rule.result_labels.exact_names}
    yield fail(
        id="rules/no-correlation",
        where=rule.locate("expr"),
        observed=f"{rule.name} has the labels "
        f"{', '.join(['alertname', *sorted(labels)])}. They do not name {missing}, so Pullback rolls nothing back",
        expected="a canary or workload with its namespace, a version, or a host",
        fix="aggregate by namespace, workload and version, with the label names of your metrics: "
        "sum by (destination_workload_namespace, destination_workload, destination_version) (…)",
    )


def _examine_version(
    rule: AlertingRule, expression: Expression, rules: Rules, context: DoctorContext
) -> Iterator[Finding]:
    names = context.labels.version
    fixed = {
        f'{one.label}="{one.value}"'
        for selector in analysis.find_selectors(expression, rules.recordings)
        for one in selector.matchers
        if one.label in names
        and one.value not in _UNKNOWN_VERSIONS
        and (one.operator == "=" or (one.operator == "=~" and _PLAIN_PATTERN.fullmatch(one.value)))
    }
    fixed |= {
        f'{name}="{text}"'
        for name, text in rule.labels.items()
        if name in names and text not in _UNKNOWN_VERSIONS and "{{" not in text
    }

    if fixed:
        yield fail(
            id="rules/fixed-version",
            where=rule.locate("expr"),
            observed=f"{rule.name} measures {', '.join(sorted(fixed))} only: it "
            "misses the next version, whose alert would also be the same one for Alertmanager",
            expected="no version in the rule",
            fix="aggregate by the version instead of selecting one",
        )


def _examine_annotations(rule: AlertingRule, expression: Expression, rules: Rules) -> Iterator[Finding]:
    scale = analysis.find_scale(expression, rules.recordings)
    for name, text in rule.annotations.items():
        where = rule.locate("annotations", name)
        percent = next(
            (
                one
                for one in _PERCENT_TEMPLATE.finditer(text)
                if "humanizePercentage" not in one["value"] and "100" not in one["value"]
            ),
            None,
        )
        if percent is not None and scale == 1.0:
            yield fail(
                id="rules/ratio-as-percent",
                where=where,
                observed=f"{rule.name} prints {percent[0]}, but its value is a ratio: an error "
                "rate of 5% shows as 0.05%",
                expected="a percentage",
                fix="{{ $value | humanizePercentage }}",
            )

        if "humanizePercentage" in text and "$value" in text and scale is not None and scale > 1.0:
            yield fail(
                id="rules/percent-as-ratio",
                where=where,
                observed=f"{rule.name} multiplies its value by {scale:g}, and "
                "humanizePercentage does it again: an error rate of 5% shows as 500%",
                expected="a ratio",
                fix="remove `* 100` from the expression",
            )

        missing = sorted({one for one in _LABEL_TEMPLATE.findall(text) if not rule.has_label(one)})
        if missing:
            yield warn(
                id="rules/missing-label",
                where=where,
                observed=f"{rule.name} prints {', '.join(f'$labels.{one}' for one in missing)}, "
                "but the alert does not have it",
                expected="labels of the expression's result",
                fix=f"add {', '.join(missing)} to the aggregation, or remove it from the text",
            )


def _examine_window(
    rule: AlertingRule, expression: Expression, rules: Rules, scrape_interval: float | None
) -> Iterator[Finding]:
    window = min(analysis.find_windows(expression, rules.recordings), default=None)
    if scrape_interval and window is not None and window < 2 * scrape_interval:
        yield fail(
            id="rules/short-window",
            where=rule.locate("expr"),
            observed=f"{rule.name}: the window of {format_duration(window)} has "
            f"fewer than two samples, at a scrape interval of {format_duration(scrape_interval)}. rate() then returns "
            "nothing",
            expected="four samples in each window",
            fix=f"a window of {format_duration(4 * scrape_interval)}, or scrapes every {format_duration(window / 4)}",
        )


def measures_requests(rule: AlertingRule, rules: Rules) -> bool:
    return any(_REQUEST_METRIC.search(selector.metric) for selector in rule.find_selectors(rules.recordings))


def _examine_duration(
    rule: AlertingRule, expression: Expression, rules: Rules, context: DoctorContext
) -> Iterator[Finding]:
    """Reports a rule that exceeds the time budget by itself.

    It computes the time that the rule adds at an error rate of 5%, or at its threshold if that is higher.
    """
    condition = analysis.find_error_condition(expression, rules.recordings, 0.05)
    window = max(analysis.find_windows(expression, rules.recordings), default=0.0)
    filling = 0.0
    if condition is not None:
        threshold = condition.threshold
        window = condition.window
        filling = window * min(1.0, threshold / 0.05 if threshold < 0.05 else threshold)

    total = rule.hold + filling
    waits_for_bursts = unanswered.LABELS.items() <= rule.fixed_labels.items()
    if total <= context.budget or waits_for_bursts:
        return

    if condition is None and not measures_requests(rule, rules):
        # The budget is for failed requests. A rule about pods can have its reasons to wait.
        yield warn(
            id="rules/over-budget",
            where=rule.locate("for"),
            observed=f"{rule.name} fires {format_duration(rule.hold)} after its "
            "condition is first true, and the canary keeps its traffic until then",
            expected=f"0% within {format_duration(context.budget)}",
            fix="a shorter `for`, if this trouble harms users",
        )
    else:
        yield fail(
            id="rules/over-budget",
            where=rule.locate("for"),
            observed=f"{rule.name} fires {format_duration(round(total, 1))} after the "
            f"first failed request, without scrapes and evaluations: `for` is {format_duration(rule.hold)}, and the "
            f"window of {format_duration(window)} reaches the threshold after {format_duration(round(filling, 1))}",
            expected=f"0% within {format_duration(context.budget)}",
            fix="no `for`, and a window of 1m. To ignore short spikes, require a minimum number of requests and errors",
        )


# -- thresholds


def find_error_thresholds(rules: Rules, context: DoctorContext) -> list[tuple[float, AlertingRule]]:
    """The rules that roll back at an error rate, with that rate."""
    return [
        (threshold, rule)
        for rule in rules.alerts
        if rule.expression is not None
        and context.find_action(rule.fixed_labels) is AlertAction.ROLLBACK
        and (threshold := analysis.find_error_threshold(rule.expression, rules.recordings)) is not None
    ]


def examine_thresholds(rules: Rules, canaries: Sequence[FlaggerCanary], context: DoctorContext) -> list[Finding]:
    """Compares the thresholds of rollback alerts with those of the Canaries' metrics."""
    error_rules = dict(find_error_thresholds(rules, context))
    relative_latency_rule = next(
        (
            rule
            for rule in rules.alerts
            if rule.expression is not None
            and analysis.is_quantile(rule.expression, rules.recordings)
            and analysis.compares_measurements(rule.expression)
        ),
        None,
    )

    findings: list[Finding] = []
    for canary in canaries:
        for index, metric in enumerate(canary.metrics):
            where = canary.locate("metrics", index, "thresholdRange")
            name = str(metric.get("name") or f"metrics[{index}]")
            if error_rules:
                findings += _compare_error_thresholds(where, name, metric, error_rules)
            if relative_latency_rule is not None and _measures_latency(metric):
                findings.append(
                    warn(
                        id="thresholds/latency",
                        where=where,
                        observed=f"{name} has an absolute limit, but {relative_latency_rule.name} "
                        "compares the canary with the stable version",
                        expected="the same criterion in both",
                        fix="compare with the stable version in both, because latency also depends on the load",
                    )
                )
    return findings


def _compare_error_thresholds(
    where: str, name: str, metric: Mapping[str, Any], error_rules: Mapping[float, AlertingRule]
) -> Iterator[Finding]:
    allowed = _find_allowed_error_rate(metric)
    if allowed is None:
        return
    strictest = min(error_rules)
    low, high = sorted((allowed, strictest))
    if high > 0 and (low == 0 or high / low > _MAX_THRESHOLD_RATIO):
        yield warn(
            id="thresholds/errors",
            where=where,
            observed=f"{name} allows an error rate of {allowed:.2%}, but "
            f"{error_rules[strictest].name} rolls back at {strictest:.2%}",
            expected="similar thresholds for the same measurement",
            fix="use the threshold of the alert, or at least half of it",
        )


def _find_allowed_error_rate(metric: Mapping[str, Any]) -> float | None:
    """The error rate (0 to 1) that a metric of a Canary allows. None if it measures something else."""
    limits = mapping(metric.get("thresholdRange"))
    minimum = limits.get("min")
    maximum = limits.get("max")
    scale: float | None = 100.0 if metric.get("name") == "request-success-rate" else None
    if query := metric.get("query"):
        try:
            scale = analysis.find_scale(syntax.parse(str(query)), {})
        except PromqlError:
            scale = None
    if scale is None:
        return None
    if isinstance(minimum, int | float):
        return round(1 - minimum / scale, 12)
    return maximum / scale if isinstance(maximum, int | float) else None


def _measures_latency(metric: Mapping[str, Any]) -> bool:
    if metric.get("name") == "request-duration":
        return True
    try:
        return analysis.is_quantile(syntax.parse(str(metric.get("query") or "0")), {})
    except PromqlError:
        return False


def to_rule_file(groups: Sequence[RuleGroup]) -> dict[str, Any]:
    """Converts the loaded rules to a rule file, so that they get the same checks as files."""
    return {
        "groups": [
            {"name": group.name, "interval": group.interval, "rules": list(map(_to_rule, group.rules))}
            for group in groups
        ]
    }


def _to_rule(rule: LoadedRule) -> dict[str, Any]:
    common = {"expr": rule.query, "labels": rule.labels}
    if rule.is_recording:
        return {"record": rule.name, **common}
    common |= {_OF_VMALERT: rule.data_source} if rule.data_source else {}
    return {"alert": rule.name, "for": rule.duration, "annotations": rule.annotations, **common}
