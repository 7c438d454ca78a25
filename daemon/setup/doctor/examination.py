"""The input and the result of every examination: its context and its findings."""

import dataclasses
import enum
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any

from daemon.kubernetes.flagger.canary import WEBHOOK_PATH
from daemon.model.alert import AlertAction, DefaultMode, LabelNames, PolicyRule, find_rule
from daemon.model.canary import Canary
from daemon.model.gate import GateProfile
from daemon.monitoring.alertmanager import alert_routing
from daemon.server.authentication import WebhookAuthenticator
from daemon.settings import Settings
from daemon.settings.endpoints import KubernetesSettings
from daemon.util import errors
from daemon.util.parsing.matchers import Matcher

# -- the parts of the configuration that the examinations need


ALERTMANAGER_PATH = alert_routing.WEBHOOK_PATH
FLAGGER_PATH = WEBHOOK_PATH
MAX_ROLLBACK_SECONDS = 120.0
"""The longest acceptable time that Flagger needs to roll back without Pullback."""


@dataclasses.dataclass(frozen=True, slots=True)
class DoctorContext:
    labels: LabelNames
    fallback: DefaultMode
    rules: tuple[PolicyRule, ...]
    watchdog: str
    """Name of the Watchdog alert."""
    watchdog_timeout: float
    stages: tuple[float, ...]
    """Weights of the stages in ``policy.stages``, ascending, without 0."""
    profiles: Mapping[str, GateProfile]
    anonymous_alertmanager: bool
    anonymous_flagger: bool
    webhook_authenticator: WebhookAuthenticator | None
    """Verifies the passwords of Flagger's webhooks. None if their secret cannot be read here."""
    response_timeout: float
    kubernetes: KubernetesSettings
    budget: float
    """Maximum seconds from the first failed request to 0%, at an error rate of 5%."""
    checks: Mapping[str, Mapping[str, Any]]
    """``gates.checks`` of the configuration."""
    is_given: Callable[[Canary], bool]
    """Whether polled alerts without a route count for a canary."""
    external_labels: Mapping[str, str] = frozendict()
    """Labels that Prometheus adds to all alerts."""
    canary_namespaces: tuple[str, ...] = ()
    alertmanager_replicas: int = 0
    polls_default_receiver: bool = False
    polled: tuple[Matcher, ...] = ()
    """The matchers of ``alert_polling.match``. Empty if Pullback does not poll."""
    poll_interval: float = 0.0
    series: Mapping[str, Sequence[Mapping[str, str]]] = frozendict()
    """The labels of the results that Prometheus has for the query of a rule. Empty without a cluster."""

    def is_polled(self, labels: Mapping[str, str]) -> bool:
        """Whether Pullback reads an alert with these labels without a route to it."""
        return bool(self.polled) and all(one.matches(labels) for one in self.polled)

    def find_action(self, labels: Mapping[str, str]) -> AlertAction | None:
        """What Pullback does for an alert with these labels. None if no policy rule matches."""
        rule = find_rule(self.rules, labels)
        return rule.action if rule is not None else None


def build_context(settings: Settings, budget: float = 60.0) -> DoctorContext:
    return DoctorContext(
        labels=settings.label_names,
        fallback=settings.correlation.fallback,
        rules=settings.rules,
        watchdog=settings.policy.watchdog_alertname,
        watchdog_timeout=settings.policy.watchdog_timeout,
        stages=tuple(sorted({stage.weight for stage in settings.policy.stages if stage.weight > 0})),
        profiles=settings.profiles,
        anonymous_alertmanager=settings.web.alertmanager.allow_anonymous,
        anonymous_flagger=settings.web.flagger.allow_anonymous,
        webhook_authenticator=_build_webhook_authenticator(settings),
        response_timeout=settings.web.response_timeout,
        kubernetes=settings.kubernetes,
        budget=budget,
        checks=settings.gates.checks,
        is_given=settings.is_given,
        alertmanager_replicas=len(settings.alert_polling.alertmanager_urls),
        polls_default_receiver=bool(settings.alert_polling.alertmanager_urls) and not settings.alert_polling.receiver,
        polled=settings.alert_polling.selection.match if settings.alert_polling.alertmanager_urls else (),
        poll_interval=settings.alert_polling.interval,
    )


def _build_webhook_authenticator(settings: Settings) -> WebhookAuthenticator | None:
    authenticator = WebhookAuthenticator(secret_files=settings.web.flagger.secret_files, anonymous=False)
    try:
        authenticator.validate()
    except errors.ConfigurationError:  # the files exist in the pod of the daemon only
        return None
    return authenticator if authenticator.has_secrets else None


# -- findings: what was observed, what was expected, and how to correct it


class FindingSeverity(enum.StrEnum):
    """How serious a finding is.

    ``FAIL`` delays or prevents a rollback, and ``WARN`` can do so later. ``NOT_CHECKED`` means that the state is
    unknown.
    """

    FAIL = "fail"
    WARN = "warn"
    NOT_CHECKED = "not-checked"
    OK = "ok"


_ORDER = {FindingSeverity.FAIL: 0, FindingSeverity.WARN: 1, FindingSeverity.NOT_CHECKED: 2, FindingSeverity.OK: 3}


@dataclasses.dataclass(frozen=True, slots=True)
class Finding:
    """One result of an examination. ``where`` names file and line, or an object in the cluster, and the field."""

    id: str
    severity: FindingSeverity
    where: str
    observed: str
    expected: str = ""
    fix: str = ""

    @property
    def is_problem(self) -> bool:
        return self.severity in {FindingSeverity.FAIL, FindingSeverity.WARN}

    def is_in(self, namespaces: Collection[str]) -> bool:
        """Whether ``where`` names an object of one of these namespaces."""
        return any(word.partition("/")[0] in namespaces for word in self.where.split() if "/" in word)

    def as_json(self) -> dict[str, Any]:
        return {**dataclasses.asdict(self), "severity": self.severity.value}


def fail(id: str, where: str, observed: str, expected: str, fix: str) -> Finding:  # noqa: A002 - the field's name
    return Finding(id, severity=FindingSeverity.FAIL, where=where, observed=observed, expected=expected, fix=fix)


def warn(id: str, where: str, observed: str, expected: str, fix: str) -> Finding:  # noqa: A002
    return Finding(id, severity=FindingSeverity.WARN, where=where, observed=observed, expected=expected, fix=fix)


def ok(id: str, where: str, observed: str) -> Finding:  # noqa: A002
    return Finding(id, FindingSeverity.OK, where, observed)


def not_checked(id: str, where: str, reason: str, fix: str = "") -> Finding:  # noqa: A002
    """Builds a finding about something that could not be checked. ``fix`` describes how to get it checked."""
    return Finding(id, FindingSeverity.NOT_CHECKED, where, reason, fix=fix)


def sort_by_severity(findings: Iterable[Finding]) -> list[Finding]:
    """Returns the findings without duplicates, the most severe first."""
    return sorted(dict.fromkeys(findings), key=lambda one: _ORDER[one.severity])


def has_failure(findings: Iterable[Finding]) -> bool:
    return any(one.severity is FindingSeverity.FAIL for one in findings)
