"""Passes while no alert fires that concerns the canary."""

from collections.abc import Callable
from typing import Annotated

import pydantic

from daemon.model import protocols
from daemon.model.alert import Alert, AlertGroup, MalformedAlert
from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckResult, CheckTarget
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    CheckOptions,
    LimitedSeconds,
    failed,
    passed,
    time_limit,
)
from daemon.release.gates.checks.templates import check_template, fill_query, fill_sample
from daemon.util import errors
from daemon.util.concurrency.time_slices import iterate_in_slices
from daemon.util.parsing import text
from daemon.util.parsing.matchers import parse_matchers

KIND = "alerts"

_MAX_NAMED_ALERTS = 3


def _check_matcher(template: str) -> str:
    parse_matchers(fill_sample(check_template(template)))
    return template


MatcherTemplate = Annotated[str, pydantic.AfterValidator(_check_matcher)]


class Options(CheckOptions):
    """``kind: alerts``."""

    match: Annotated[tuple[MatcherTemplate, ...], pydantic.Field(max_length=20)] = ()
    """Matchers as in Alertmanager. The check fails while an alert fires that matches all of them. Variables are
    replaced within quotes, and ``$$`` is a dollar sign. Default: alerts about this canary."""
    timeout: LimitedSeconds = 10.0
    """Time limit of the request."""
    once: bool = False
    """If true, a check that has passed is not repeated for this revision."""


def build(name: str, options: Options, dependencies: CheckDependencies) -> AlertsCheck:  # noqa: ARG001 - it needs none
    if dependencies.alerts is None:
        raise errors.ConfigurationError("kind: alerts needs an Alertmanager; set alert_polling.alertmanager_urls")
    return AlertsCheck(options, dependencies, dependencies.alerts)


class AlertsCheck:
    """The ``Check`` that passes while no matching alert fires in Alertmanager."""

    def __init__(self, options: Options, dependencies: CheckDependencies, alerts: protocols.AlertQuery) -> None:
        self._options = options
        self._find_canary = dependencies.find_canary
        self._find_canaries = dependencies.find_canaries
        self._alerts = alerts
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        is_relevant = self._build_filter(target)
        async with time_limit(self._options.timeout, "Alertmanager"):
            group = await self._alerts.read_firing_alerts()
        names = sorted({_name(alert) async for alert in iterate_in_slices(_firing(group)) if is_relevant(alert)})
        if names:
            return failed(f"expected no alert to fire, got {text.abridge(names, _MAX_NAMED_ALERTS)}")
        return passed("no matching alert fires")

    def _build_filter(self, target: CheckTarget) -> Callable[[Alert | MalformedAlert], bool]:
        if not self._options.match:
            return lambda alert: self._can_concern(alert, target.canary.ref)
        matchers = [*parse_matchers(fill_query(template, target)) for template in self._options.match]
        return lambda alert: all(matcher.matches(alert.labels) for matcher in matchers)

    def _can_concern(self, alert: Alert | MalformedAlert, ref: CanaryRef) -> bool:
        if self._find_canaries is not None and isinstance(alert, Alert):
            return ref in self._find_canaries(alert)
        return self._find_canary(alert.labels) == ref


def _firing(group: AlertGroup) -> list[Alert | MalformedAlert]:
    """The firing alerts of a group. An alert with an invalid field counts as firing too (invariant 8)."""
    return [alert for alert in group.alerts if (alert.firing if isinstance(alert, Alert) else alert.labels)]


def _name(alert: Alert | MalformedAlert) -> str:
    return text.truncate(text.to_single_line(alert.labels.get("alertname", "")) or "an alert without a name", 60)
