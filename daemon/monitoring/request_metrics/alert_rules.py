"""The template of the alert rules that compare a canary with its stable version.

A threshold alone rolls back healthy canaries: few requests fail by chance, and an outage of both versions looks like a
fault of the one that Prometheus scrapes first. So each error alert also needs a confirmation. It compares the error
ratio that the canary certainly has with the ratio that stable explains, once stable was scraped after the canary.
"""

import dataclasses
import textwrap
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from daemon.model.alert import BOUNDED_ANNOTATION, WINDOW_ANNOTATION, YIELDS_ANNOTATION
from daemon.model.gate import RuleThresholds
from daemon.monitoring.promql import templates
from daemon.monitoring.request_metrics import shared_rules, unanswered
from daemon.monitoring.request_metrics.description import (
    SIDECAR,
    RequestDescription,
    count_requests,
    join,
    select_requests,
)
from daemon.monitoring.request_metrics.rule_subjects import OneCanary, Subject

type Rule = dict[str, Any]

INTERVAL = 15
"""Seconds between two evaluations. Scrapes that are more frequent do not shorten the windows."""
_UNKNOWN_SCRAPE_SECONDS = 30
_INLINED = ("successes:", "twin_error_ratio:", "stable_error_ratio:long", "stable_pods")
"""The beginnings of the names of the records that are replaced by their expressions. Few rules use them, and no rule
needs their earlier values."""
_PAUSE_SECONDS = 120
"""A bounded latency alert fires for less than this time within ``_PAUSE_AGAIN_SECONDS``."""
_PAUSE_AGAIN_SECONDS = 1800
"""The period in which a bounded latency alert fires for less than ``_PAUSE_SECONDS``."""
CHANCE = 3
"""The allowance for chance, which is subtracted from the square root of the errors. This is 6 standard deviations of
independent errors, and 3.5 of errors that come in threes."""
USUAL_RATIO = 0.005
"""The error ratio that stable always explains, because it can have too few requests to show its usual errors."""
USUAL_CHANGE = 0.01
"""The error ratio of stable can change by this much without explaining further errors of the canary."""
CHANGE_FACTOR = 2.5
"""If the error ratio of stable changes by more than ``USUAL_CHANGE``, this multiple of the excess is explained too. The
windows of the versions differ by up to one scrape, so they contain different parts of an outage."""


class _Timing(NamedTuple):
    """The windows and delays of the rules, which follow from the scrape interval. All are in seconds."""

    scrape: int

    @property
    def windows(self) -> Mapping[str, int]:
        return {"slow": 4 * self.scrape, "fast": 8 * self.scrape // 3, "long": 12 * self.scrape}

    @property
    def delays(self) -> Sequence[int]:
        """How long the errors of the canary can wait for the next scrape of stable."""
        longest = max(60, 2 * self.scrape)
        return sorted({0, INTERVAL, self.scrape, longest // 2, longest})


class RuleOptions(NamedTuple):
    """The options of generated rules. ``kept`` are labels that records and alerts keep from the series, such as that of
    the cluster."""

    thresholds: RuleThresholds = RuleThresholds()
    kept: tuple[str, ...] = ()


DEFAULT_OPTIONS = RuleOptions()


def share(
    description: RequestDescription,
    options: RuleOptions = DEFAULT_OPTIONS,
    *,
    callers: Collection[str],
    bounds_latency: bool,
) -> shared_rules.Membership:
    stem = shared_rules.find_stem(description.name, (description.canary, description.stable))
    name, new, old = (
        shared_rules.generalise(one, stem) for one in (description.name, description.canary, description.stable)
    )
    template = dataclasses.replace(description, name=name, canary=new, stable=old)
    return shared_rules.Membership.build(
        rule_groups(template, options, callers=callers, bounds_latency=bounds_latency), stem
    )


def rule_groups(
    description: RequestDescription,
    options: RuleOptions = DEFAULT_OPTIONS,
    *,
    callers: Collection[str],
    bounds_latency: bool,
) -> list[dict[str, Any]]:
    """The rules of one canary, as ``groups`` of a rule file or a PrometheusRule.

    Mimir allows 20 rules in a group, and only those of one group run in order. So all that a rollback needs is in one.
    ``callers`` are the other namespaces whose proxies count.
    """
    subject = OneCanary(description, options.kept)
    name = f"pullback-canary-{description.namespace}-{description.name}"
    timing = _Timing(max(INTERVAL, round(description.scrape_seconds) or _UNKNOWN_SCRAPE_SECONDS))

    errors = _errors(subject, timing, options.thresholds)
    latency = list(_latency(subject, timing, options.thresholds.latency_ratio, excuses_warm_up=True))
    if latency and bounds_latency:
        latency[-1:] = _bound(subject, latency[-1], 4 * timing.scrape)

    parts = {"errors": errors, "latency": latency}
    if description.place == SIDECAR:
        parts["unanswered"] = _unanswered(subject, timing, unanswered.select_callers(description, callers))
    inlined = dict[str, str]()
    return [_group(f"{name}-{part}", _inline(subject, rules, inlined)) for part, rules in parts.items() if rules]


def build_group(name: str, subject: Subject, scrape_seconds: int) -> dict[str, Any]:
    """Builds one group of rules for the shipped files. It keeps all records, and inlines none."""
    timing = _Timing(max(INTERVAL, scrape_seconds))
    thresholds = RuleThresholds()
    latency = _latency(subject, timing, thresholds.latency_ratio, excuses_warm_up=False)
    of_mesh = _unanswered(subject, timing, 'reporter="source"') if unanswered.applies_to(subject) else []
    *records, slow, fast = _errors(subject, timing, thresholds)
    return _group(name, [*records, *of_mesh, slow, fast, *latency])


def _group(name: str, rules: Sequence[Rule]) -> dict[str, Any]:
    return {"name": name, "interval": _duration(INTERVAL), "rules": rules}


def _errors(subject: Subject, timing: _Timing, thresholds: RuleThresholds) -> list[Rule]:
    slow = thresholds.error_rate
    fast = thresholds.fast_error_rate
    return [
        *_count(subject, timing),
        *(_record(subject, name, expression) for name, expression in subject.find_stable_pods()),
        *_compare(subject, timing),
        *_confirm(subject, timing),
        _error_alert(subject, timing, "CanaryHighErrorRate", "slow", requests=20, errors=5, difference=slow),
        _error_alert(subject, timing, "CanaryHighErrorRateFastBurn", "fast", requests=10, errors=3, difference=fast),
    ]


def _inline(subject: Subject, rules: Sequence[Rule], inlined: dict[str, str]) -> list[Rule]:
    """Replaces the records ``_INLINED`` by their expressions, which it adds to ``inlined``."""
    kept = []
    for rule in rules:
        expression = rule["expr"]
        name = rule.get("record", "").removeprefix(subject.prefix)
        for selector, replacement in inlined.items():
            expression = expression.replace(selector, replacement)
        if name.startswith(_INLINED):
            inlined |= {subject.series(name, one): f"({expression})" for one in ("", subject.stable_matcher)}
        else:
            kept.append({**rule, "expr": expression})
    return kept


def _count(subject: Subject, timing: _Timing) -> Iterator[Rule]:
    counters = unanswered.excuse_disconnects(subject)
    for window, seconds in timing.windows.items():
        for name in ("requests", "successes"):
            counted = count_requests(counters, subject.matchers, _duration(seconds), successes=name != "requests")
            yield _record(subject, f"{name}:{window}", _by_revision(subject, "sum", counted))
        requests = subject.series(f"requests:{window}")
        successes = subject.series(f"successes:{window}")
        yield _record(subject, f"errors:{window}", f"{requests}\n- ({successes} or {requests} * 0)")
    times = "\nor ".join(f"timestamp({templates.select(one.name, subject.matchers)})" for one in subject.counters)
    yield _record(subject, "scraped_at:oldest", _by_revision(subject, "min", times))
    yield _record(subject, "scraped_at:newest", _by_revision(subject, "max", times))


def _compare(subject: Subject, timing: _Timing) -> Iterator[Rule]:
    """Yields the records that have the values of stable under the labels of its canary."""
    by = f"by ({subject.workload_keys})"
    is_stable = subject.stable_matcher
    for window in timing.windows:
        errors = f"errors:{window}"
        requests = subject.series(f"requests:{window}")
        if is_stable:
            ratio = f"sum {by} ({subject.series(errors, is_stable)})\n/ sum {by} ({requests} > 0)"
            idle = f"group {by} ({subject.series('scraped_at:oldest', is_stable)}) * 0"
            yield _record(subject, f"twin_error_ratio:{window}", f"{ratio}\nor {idle}")
        stable = subject.of_stable(f"twin_error_ratio:{window}", errors, f" / ({requests} >= 10)")
        yield _record(subject, f"stable_error_ratio:{window}", stable)
    yield _record(subject, "stable_scraped_at", subject.of_stable("scraped_at:oldest", "scraped_at:oldest"))


def _confirm(subject: Subject, timing: _Timing) -> Iterator[Rule]:
    on = f"on ({subject.keys}) group_left ()"
    recent = subject.series("stable_error_ratio:fast")
    terms = []
    for window, seconds in timing.windows.items():
        errors, requests, stable = (
            subject.series(f"{one}:{window}") for one in ("errors", "requests", "stable_error_ratio")
        )
        certain = f"certain_error_ratio:{window}"
        explained = f"explained_error_ratio:{window}"
        yield _record(subject, certain, f"(sqrt({errors} > {CHANCE**2}) - {CHANCE}) ^ 2 / {requests}")

        span = _duration(seconds + timing.delays[-1] + timing.scrape)
        change = f"max_over_time({recent}[{span}])\n    - min_over_time({recent}[{span}]) - {USUAL_CHANGE} > 0"
        expression = f"clamp_min({stable}, {USUAL_RATIO}) + {CHANGE_FACTOR} * (\n  {change}\n  or {stable} * 0\n)"
        yield _record(subject, explained, expression)

        for delay in timing.delays:
            offset = f" offset {_duration(delay)}" if delay else ""
            term = f"{subject.series(certain)}{offset} > {on} {subject.joined(explained)}"
            if delay != timing.delays[-1]:  # a pod that is not scraped any more must not prevent the alert
                newest = subject.joined("scraped_at:newest")
                oldest = subject.joined("stable_scraped_at")
                term += f"\n  and {newest}{offset} <= {on} {oldest}"
            terms.append(term)
    yield _record(subject, "confirmed_errors", "\nor ".join(terms))


def _error_alert(
    subject: Subject, timing: _Timing, name: str, window: str, *, requests: int, errors: int, difference: float
) -> Rule:
    failed = subject.joined(f"errors:{window}")
    every = subject.joined(f"requests:{window}")
    # The Helm chart replaces the thresholds, and expects them at the end of a line.
    expression = (
        f"{failed} / {every}\nunless {subject.series('stable_pods')}\nand {every} >= {requests}\n"
        f"and {failed} >= {errors}\nand {subject.series('confirmed_errors')}\nand ({failed} / {every})\n"
        f"  - on ({subject.keys}) group_left () {subject.series(f'stable_error_ratio:{window}')} > {difference}"
    )

    value = "{{ $value | humanizePercentage }}"
    points = f"{difference * 100:g} percentage points"
    annotations = {
        "summary": f"{subject.title} fails {value} of its requests{' (fast burn)' if window == 'fast' else ''}",
        "description": f"{subject.revision_title[0].upper()}{subject.revision_title[1:]} fails {value} of its "
        f"requests, more than {points} above the stable version.",
        "value": value,
        "threshold": f"{points} above stable",
        # An error enters the window with the next scrape, and proxies need some seconds to apply a rollback.
        WINDOW_ANNOTATION: _duration(timing.windows[window] + timing.scrape + INTERVAL),
        YIELDS_ANNOTATION: "true",
    }
    return _alert(subject, name, expression=expression, severity="critical", annotations=annotations)


def _unanswered(subject: Subject, timing: _Timing, callers: str) -> list[Rule]:
    """The records and the alert for requests that get no answer in a mesh. The alert waits for longer than a burst of
    half a minute stays in its window."""
    window = timing.windows["fast"]
    wait = 3 * timing.scrape + 30
    records, expression = unanswered.compare(subject, callers, _duration(window))
    value = "{{ $value | humanizePercentage }}"
    annotations = {
        "summary": f"{subject.title} does not answer {value} of its requests",
        "description": f"{value} of the requests do not reach the canary, or their callers give up.",
        "value": value,
        "threshold": unanswered.THRESHOLD,
        WINDOW_ANNOTATION: _duration(window + timing.scrape + INTERVAL),
    }
    alert = _alert(
        subject, name="CanaryHighErrorRate", expression=expression, severity="critical", annotations=annotations
    )
    alert["labels"] |= unanswered.LABELS
    return [*(_record(subject, *one) for one in records.items()), alert | {"for": _duration(wait)}]


def _bound(subject: Subject, alert: Rule, pending_seconds: int) -> list[Rule]:
    """Rewrites the latency alert so that it fires only for a limited time. A firing warning pauses the release, and a
    canary that is only somewhat slower must ship."""
    slower = subject.series("slower")
    evaluations = (pending_seconds + _PAUSE_SECONDS) // INTERVAL
    expression = f"{slower}\nunless count_over_time({slower}[{_duration(_PAUSE_AGAIN_SECONDS)}]) >= {evaluations}"
    annotations = alert["annotations"] | {BOUNDED_ANNOTATION: "true"}
    return [_record(subject, "slower", alert["expr"]), alert | {"expr": expression, "annotations": annotations}]


def _latency(subject: Subject, timing: _Timing, ratio: float, *, excuses_warm_up: bool) -> Iterator[Rule]:
    """Yields the records and the alert that compare the latency of successful requests. Errors are often fast and would
    hide slow responses.

    With ``excuses_warm_up``, the alert waits for longer than a short warm-up stays in its windows.
    """
    if not subject.histogram:
        return

    is_milliseconds = subject.histogram_seconds < 1
    unit, least = ("milliseconds", 5) if is_milliseconds else ("seconds", 0.005)
    counter = subject.counters[0]._replace(name=subject.histogram)
    window = _duration(8 * timing.scrape)
    buckets, every = (
        select_requests((counter,), join(subject.matchers, further), successes=True)[0] for further in ("", 'le="+Inf"')
    )
    is_classic = subject.histogram.endswith("_bucket")
    samples = f"increase({every}[{window}])" if is_classic else f"histogram_count(increase({buckets}[{window}]))"
    yield _record(subject, "latency_samples", _by_revision(subject, "sum", samples))

    p95 = f"latency_p95_{unit}"
    stable = f"stable_latency_p95_{unit}"
    ceiling = f"twin_latency_ceiling_{unit}"
    rates = _by_revision(subject, "sum", f"rate({buckets}[{window}])", "le")
    yield _record(subject, p95, f"histogram_quantile(0.95, {rates})\nand {subject.series('latency_samples')} >= 100")
    yield _record(subject, stable, subject.of_stable(p95, p95, aggregation="max"))
    # Percentiles of a histogram are estimates, so a difference of less than 5 ms does not count.
    known = subject.series(stable, f'{subject.keys.rpartition(" ")[2]}!=""')
    yield _record(subject, ceiling, f"{known} * {ratio:g}\n  > {known} + {least}\nor {known} + {least}")

    value = '{{ printf "%.0f" $value }} ms' if is_milliseconds else "{{ $value | humanizeDuration }}"
    expression = (
        f"{subject.series(p95)}\n> on ({subject.keys}) group_left () {subject.series(ceiling)}\n"
        f"unless {subject.series('stable_pods')}"
    )
    if excuses_warm_up:
        latest = _by_revision(subject, "sum", f"rate({buckets}[{_duration(timing.windows['fast'])}])", "le")
        expression += f"\nand histogram_quantile(0.95, {latest})\n> on ({subject.keys}) group_left () "
        expression += subject.series(ceiling)

    annotations = {
        "summary": f"{subject.title} is slower than stable",
        "description": f"The 95th percentile of {subject.revision_title} is {value}, more than {ratio - 1:.0%} "
        "above the stable version's.",
        "value": value,
        "threshold": f"{ratio - 1:.0%} above stable",
    }
    alert = _alert(
        subject, name="CanaryLatencyDegradation", expression=expression, severity="warning", annotations=annotations
    )
    yield alert | {"for": _duration((4 if excuses_warm_up else 2) * timing.scrape)}


def _by_revision(subject: Subject, aggregation: str, expression: str, further: str = "") -> str:
    inner = textwrap.indent(subject.identify(expression), "  ")
    return f"{aggregation} by ({join(subject.keys, subject.revision_keys, further)}) (\n{inner}\n)"


def _record(subject: Subject, name: str, expression: str) -> Rule:
    return {"record": subject.prefix + name, "expr": expression}


def _alert(subject: Subject, name: str, expression: str, severity: str, annotations: Mapping[str, str]) -> Rule:
    return {
        "alert": name,
        "expr": expression,
        "labels": {"severity": severity, **subject.alert_labels},
        "annotations": {**annotations, "runbook": f"docs/runbook.md#{name.lower()}"},
    }


def _duration(seconds: int) -> str:
    return f"{seconds}s" if seconds % 60 else f"{seconds // 60}m"
