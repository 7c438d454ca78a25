"""Computes the longest time from the first failed request to 0%, and finds the change that shortens it most.

The time has these parts::

    failed requests fill the window -> scrape -> evaluation -> `for` -> group_wait -> webhook -> write -> Envoy

Noise, low traffic, and counters that start with the first error can add to it.
"""

import dataclasses
import math
from collections.abc import Iterator, Sequence
from typing import Any

from daemon.model.alert import AlertAction
from daemon.monitoring.alertmanager.alert_routing import find_routes
from daemon.monitoring.promql.analysis import find_error_condition, find_selectors
from daemon.monitoring.promql.syntax import Expression
from daemon.setup.doctor import alertmanager_config
from daemon.setup.doctor.alert_rules import AlertingRule, Rules, find_error_thresholds, measures_requests
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, ok, warn
from daemon.util.parsing.formats import duration_or_default, format_duration
from daemon.util.parsing.lenient import at, list_mappings, mapping

ERROR_RATES = (0.05, 1.0)
"""The error rates for which the time to 0% is computed. The budget applies to the first one."""

_DEFAULT_INTERVAL_SECONDS = 60.0
"""Prometheus' default for scrapes and evaluations."""
_RECOMMENDED_INTERVAL_SECONDS = 15.0
_RECOMMENDED_WINDOW_SECONDS = 60.0
_WRITE_SECONDS = 1.0
"""The time allowed from the webhook to the written route. The measured time is milliseconds."""
_PROPAGATION_SECONDS = 2.0
"""The time from the written route until Envoy has it, in a small mesh."""
_VMALERT = "delay of vmalert and of its recording rules"
_VMALERT_DELAY_SECONDS = 30.0
_MAX_ROUNDS = 20


@dataclasses.dataclass(frozen=True, slots=True)
class TimeSegment:
    """One part of the time from the first failed request to 0%.

    ``change`` would shorten it by ``saves`` seconds. ``is_assumed`` says that no document states the value.
    """

    name: str
    seconds: float
    change: str = ""
    saves: float = 0.0
    is_assumed: bool = False


_PEER_WAIT = TimeSegment(
    "peer wait, if the first Alertmanager does not send",
    15.0,
    "--cluster.peer-timeout=5s for Alertmanager",
    10.0,
    is_assumed=True,
)
"""The time for which each replica of an Alertmanager cluster waits for the one before it. No API shows the flag, so
this is its default."""


@dataclasses.dataclass(frozen=True, slots=True)
class TimePath:
    """The time that one rule needs at one error rate."""

    rule: AlertingRule
    error_rate: float
    segments: tuple[TimeSegment, ...]

    @property
    def total(self) -> float:
        return round(sum(segment.seconds for segment in self.segments), 3)

    @property
    def best_improvement(self) -> TimeSegment | None:
        best = max(self.segments, key=lambda segment: segment.saves)
        return best if best.saves > 0 else None

    def as_json(self) -> dict[str, Any]:
        best = self.best_improvement
        return {
            "errorRate": self.error_rate,
            "rule": self.rule.name,
            "seconds": self.total,
            "segments": [
                {"name": one.name, "seconds": round(one.seconds, 3), "assumed": one.is_assumed} for one in self.segments
            ],
            "improvement": None if best is None else {"change": best.change, "saves": round(best.saves, 3)},
        }


def build_time_paths(rules: Rules, documents: Sequence[Document], context: DoctorContext) -> list[TimePath]:
    """Builds the time path of the fastest rule for each error rate. An error rate at which no rule fires is left
    out."""
    paths = []
    error_rules = _find_error_rules(rules, context)
    for error_rate in ERROR_RATES:
        possible = (
            _build_path(rule, error_rate, rules=rules, documents=documents, context=context) for rule in error_rules
        )
        fastest = min((path for path in possible if path is not None), key=lambda path: path.total, default=None)
        if fastest is not None:
            paths.append(fastest)
    return paths


def examine_time_budget(rules: Rules, paths: Sequence[TimePath], context: DoctorContext) -> list[Finding]:
    rollback_rule = next(
        (rule for rule in rules.alerts if context.find_action(rule.fixed_labels) is AlertAction.ROLLBACK), None
    )
    if rollback_rule is None:
        return []

    path = next((one for one in paths if one.error_rate == ERROR_RATES[0]), None)
    if path is None:
        where = rollback_rule.locate("expr")
        fix = "add CanaryHighErrorRate of config/prometheus"
        if not _find_error_rules(rules, context):
            return [
                warn(
                    id="budget/unknown",
                    where=where,
                    observed="no rule that rolls back compares an error rate with a number, so the time "
                    "to 0% is unknown",
                    expected="failed requests divided by all requests, and the recording rules for it",
                    fix=fix,
                )
            ]
        return [
            fail(
                id="budget/no-rule",
                where=where,
                observed=f"no rule that rolls back fires at an error rate of {ERROR_RATES[0]:.0%}",
                expected=f"0% within {format_duration(context.budget)}",
                fix=fix,
            )
        ]

    longest = max(path.segments, key=lambda segment: segment.seconds)
    observed = (
        f"{path.rule.name}: {format_duration(round(path.total, 1))} from the first failed request to 0%, in the "
        f"worst case at {ERROR_RATES[0]:.0%} errors. The longest part is {format_duration(round(longest.seconds, 1))}: "
        f"{longest.name}"
    )
    if path.total <= context.budget:
        return [ok("budget/met", path.rule.locate(), observed)]

    best = path.best_improvement
    fix = f"{best.change}: saves {format_duration(round(best.saves, 1))}" if best else "a larger --budget"
    uncertain = sum(one.seconds for one in path.segments if one.name in {_PEER_WAIT.name, _VMALERT})
    report = warn if path.total - uncertain <= context.budget else fail
    return [
        report(
            id="budget/over",
            where=path.rule.locate(),
            observed=observed,
            expected=f"at most {format_duration(context.budget)}",
            fix=fix,
        )
    ]


def _find_error_rules(rules: Rules, context: DoctorContext) -> list[AlertingRule]:
    """Rules that roll back at an error rate. Those that measure requests have priority over others."""
    found = [rule for _, rule in find_error_thresholds(rules, context)]
    return [rule for rule in found if measures_requests(rule, rules)] or found


def _find_metrics(rule: AlertingRule, rules: Rules) -> set[str]:
    return {selector.metric for selector in rule.find_selectors(rules.recordings)}


# -- segments


def _build_path(
    rule: AlertingRule, error_rate: float, rules: Rules, documents: Sequence[Document], context: DoctorContext
) -> TimePath | None:
    """Builds the time path of one rule at one error rate. Returns None if the rule does not fire at this rate."""
    if rule.expression is None:
        return None
    condition = find_error_condition(rule.expression, rules.recordings, error_rate)
    if condition is None or condition.threshold >= error_rate:
        return None

    threshold = condition.threshold
    window = condition.window
    configured_scrapes = read_scrape_interval(documents)
    configured_evaluations = _read_evaluation_interval(documents)
    scrape = _RECOMMENDED_INTERVAL_SECONDS if configured_scrapes is None else configured_scrapes
    evaluation = rule.interval or configured_evaluations or _DEFAULT_INTERVAL_SECONDS
    short_window = min(window, max(_RECOMMENDED_WINDOW_SECONDS, 4 * min(scrape, _RECOMMENDED_INTERVAL_SECONDS)))
    hold = math.ceil(rule.hold / evaluation) * evaluation

    return TimePath(
        rule,
        error_rate,
        (
            TimeSegment(
                f"{threshold * 100:.4g}% of the requests in {format_duration(window)} have failed",
                window * threshold / error_rate,
                f"a window of {format_duration(short_window)}",
                (window - short_window) * threshold / error_rate,
            ),
            TimeSegment(
                name=f"next scrape, every {format_duration(scrape)}",
                seconds=scrape,
                change="scrape_interval: 15s",
                saves=max(0.0, scrape - _RECOMMENDED_INTERVAL_SECONDS),
                is_assumed=configured_scrapes is None,
            ),
            TimeSegment(
                name=f"next evaluation, every {format_duration(evaluation)}",
                seconds=evaluation,
                change="interval: 15s for the rule's group",
                saves=max(0.0, evaluation - _RECOMMENDED_INTERVAL_SECONDS),
                is_assumed=rule.interval is None and configured_evaluations is None,
            ),
            TimeSegment(f"for: {format_duration(rule.hold)}", hold, f"{rule.name} without `for`", hold),
            *_build_recording_segments(rule, rules, configured_evaluations or _DEFAULT_INTERVAL_SECONDS),
            *([_build_vmalert_segment(rule.expression, rules, evaluation)] if rule.is_of_vmalert else ()),
            *_build_delivery_segments(rule, rules, documents, context),
            TimeSegment("webhook and write", _WRITE_SECONDS),
            TimeSegment("Envoy receives the route", _PROPAGATION_SECONDS, is_assumed=True),
        ),
    )


def _build_delivery_segments(
    rule: AlertingRule, rules: Rules, documents: Sequence[Document], context: DoctorContext
) -> list[TimeSegment]:
    if context.is_polled(alertmanager_config.predict_labels(rule, context)):
        return [TimeSegment(f"next poll, every {format_duration(context.poll_interval)}", context.poll_interval)]
    peers = [_PEER_WAIT] if context.alertmanager_replicas > 1 else []
    return [*_build_alertmanager_segments(rule, rules, documents, context), *peers]


def _build_recording_segments(rule: AlertingRule, rules: Rules, default_interval: float) -> list[TimeSegment]:
    """The wait for recording rules of other groups, if the rule uses any.

    Prometheus evaluates the rules of one group in order, but different groups independently.
    """
    metrics = _find_metrics(rule, rules)
    intervals = [
        interval or default_interval
        for name, (group, interval) in rules.recording_groups.items()
        if name in metrics and group != rule.group
    ]
    if not intervals:
        return []
    longest = max(intervals)
    change = "recording rules in the alert's own group"
    return [TimeSegment(f"recording rule of another group, every {format_duration(longest)}", longest, change, longest)]


def _build_vmalert_segment(expression: Expression, rules: Rules, evaluation: float) -> TimeSegment:
    """The delay that vmalert adds. It queries the past, and a rule sees the result of a recording rule only in the next
    round."""
    level = [expression]
    rounds = 0
    while rounds < _MAX_ROUNDS:
        names = {found.metric for one in level for found in find_selectors(one, {})}
        if not (level := [rules.recordings[name] for name in names & rules.recordings.keys()]):
            break
        rounds += 1
    seconds = _VMALERT_DELAY_SECONDS + rounds * evaluation
    return TimeSegment(_VMALERT, seconds, "-rule.evalDelay=10s for vmalert", 20.0, is_assumed=True)


def _build_alertmanager_segments(
    rule: AlertingRule, rules: Rules, documents: Sequence[Document], context: DoctorContext
) -> list[TimeSegment]:
    labels = alertmanager_config.predict_labels(rule, context)
    segments: list[TimeSegment] = []
    for document in documents:
        if not alertmanager_config.is_configuration(document):
            continue
        matches = [
            one
            for one in find_routes(document.data, labels)
            if alertmanager_config.is_pullback_receiver(document, one.receiver)
        ]
        if not matches:
            continue  # ``alertmanager/not-reached`` reports this

        match = min(matches, key=lambda one: one.group_wait)
        wait = match.group_wait
        segments.append(TimeSegment(f"group_wait: {format_duration(wait)}", wait, "group_wait: 0s", wait))
        if not match.groups_by_all and not alertmanager_config.separates_canaries(match, rules, rule.name):
            further_wait = max(0.0, match.group_interval - wait)
            segments.append(
                TimeSegment(
                    "group_interval of a shared group", further_wait, alertmanager_config.GROUP_BY_ALL, further_wait
                )
            )
    return segments


# -- the configuration of Prometheus


def examine_prometheus(document: Document, *, has_rules: bool) -> list[Finding]:
    """Examines a configuration of Prometheus. Returns no findings for any other document.

    ``has_rules`` says that there are alert rules about canaries.
    """
    if not is_prometheus_config(document):
        return []
    problems = list(_find_problems(document, has_rules=has_rules))
    return problems or [
        ok("prometheus/config", document.locate("global"), "short scrape interval, and an Alertmanager")
    ]


def _find_problems(document: Document, *, has_rules: bool) -> Iterator[Finding]:
    interval = read_scrape_interval([document]) or _DEFAULT_INTERVAL_SECONDS
    if interval > _RECOMMENDED_INTERVAL_SECONDS:
        yield warn(
            id="prometheus/scrape-interval",
            where=document.locate("global", "scrape_interval"),
            observed=f"the scrape interval is {format_duration(interval)}",
            expected=f"at most {format_duration(_RECOMMENDED_INTERVAL_SECONDS)} for canaries, "
            "so that short windows have four "
            "samples",
            fix="scrape_interval: 15s for their job",
        )

    if not at(document.data, "alerting", "alertmanagers"):
        report = fail if has_rules else warn
        yield report(
            id="prometheus/no-alertmanager",
            where=document.locate("alerting"),
            observed=(
                "Prometheus sends its alerts to no Alertmanager, so none rolls back. The detection works without them"
            ),
            expected="alerting.alertmanagers, if you use alerts",
            fix="add every replica of Alertmanager, without a load balancer",
        )


def read_scrape_interval(documents: Sequence[Document]) -> float | None:
    """The scrape interval in seconds: the global one, or the longest one if every job has its own. None without a
    configuration of Prometheus."""
    for document in documents:
        if is_prometheus_config(document):
            default = duration_or_default(at(document.data, "global", "scrape_interval"), _DEFAULT_INTERVAL_SECONDS)
            jobs = list_mappings(document.data, "scrape_configs")
            intervals = [duration_or_default(job.get("scrape_interval"), default) for _, job in jobs]
            return default if default in intervals or not intervals else max(intervals)
    return None


def _read_evaluation_interval(documents: Sequence[Document]) -> float | None:
    for document in documents:
        if is_prometheus_config(document):
            return duration_or_default(at(document.data, "global", "evaluation_interval"), _DEFAULT_INTERVAL_SECONDS)
    return None


def is_prometheus_config(document: Document) -> bool:
    data = mapping(document.data)
    return ("scrape_configs" in data or "global" in data) and "route" not in data
