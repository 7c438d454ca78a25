"""Examines the configuration of Alertmanager: do the alerts reach Pullback, and how long do they wait?

Some label values are known only when an alert fires. A route whose match depends on them is followed, and so are the
routes after it.
"""

import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

from daemon.doctor.alert_rules import AlertingRule, Rules
from daemon.doctor.documents import Document
from daemon.doctor.examination import ALERTMANAGER_PATH, DoctorContext, Finding, fail, ok, warn
from daemon.model.alert import AlertAction
from daemon.model.alert_routing import UNKNOWN, RouteMatch, find_routes
from daemon.model.formats import duration_or_default, format_duration

__all__ = ["GROUP_BY_ALL", "UNKNOWN", "RouteMatch", "examine", "find_routes", "is_pullback_receiver", "predict_labels",
           "separates_canaries"]  # fmt: skip

GROUP_BY_ALL = "group_by: ['...']"
"""The only grouping that separates the alerts of two canaries, whatever labels they have."""

_MAX_GROUP_WAIT, _LONG_GROUP_WAIT = 1.0, 10.0
_MAX_GROUP_INTERVAL, _LONG_GROUP_INTERVAL = 15.0, 60.0
_MAX_REPEAT_INTERVAL = 300.0
_COMMON_LABELS = frozenset({"alertname", "severity", "namespace", "cluster"})
_HIDDEN_URL = "<secret>"  # Alertmanager shows this in place of a URL


def examine(document: Document, rules: Rules, context: DoctorContext) -> list[Finding]:
    """No findings if the document is not a configuration of Alertmanager."""
    if not isinstance(document.data, Mapping) or "route" not in document.data:
        return []
    findings: list[Finding] = []
    alerts_by_route: dict[RouteMatch, list[str]] = {}
    for name, labels in _list_alerts(rules, context):
        matches = find_routes(document.data, labels)
        pullback_matches = [one for one in matches if is_pullback_receiver(document, one.receiver)]
        for match in pullback_matches:
            alerts_by_route.setdefault(match, []).append(name)
        if not pullback_matches:
            findings.append(_report_unreached(document, name, matches))
    for match, names in alerts_by_route.items():
        findings += _examine_route(document, match, names, rules)
    for receiver in dict.fromkeys(match.receiver for match in alerts_by_route):
        findings += _examine_receiver(document, receiver, context)
    findings += _examine_watchdog(document, context)
    return findings or [
        ok("alertmanager/route", document.locate("route"), "alerts for rollbacks reach Pullback without delay")
    ]


def _list_alerts(rules: Rules, context: DoctorContext) -> list[tuple[str, dict[str, str]]]:
    """Name and labels of the alerts that Pullback must receive. Without rules, an alert that the policy rolls back."""
    found = [
        (rule.name, predict_labels(rule, context)) for rule in rules.alerts
        if context.find_action(rule.fixed_labels) in {AlertAction.ROLLBACK, AlertAction.PAUSE}
        and rule.name != context.watchdog
    ]  # fmt: skip
    if found:
        return found
    usual = {"alertname": "CanaryHighErrorRate", "namespace": UNKNOWN, "workload": UNKNOWN, "version": UNKNOWN}
    for rule in context.rules:
        if rule.action is AlertAction.ROLLBACK:
            required = {one.label: one.value for one in rule.match if one.operator == "="}
            return [(str(rule), {**usual, **required})]
    return []


def predict_labels(rule: AlertingRule, context: DoctorContext) -> dict[str, str]:
    """The labels of the rule's alerts, with ``UNKNOWN`` for values from the expression."""
    names = context.labels
    correlated = (*names.namespace, *names.canary, *names.workload, *names.application, *names.version, *names.host)
    result_labels = rule.result_labels.names if rule.result_labels.is_exact else frozenset(correlated)
    possible = {*rule.labels, *result_labels}
    return {name: UNKNOWN for name in possible if rule.has_label(name)} | rule.fixed_labels


def is_pullback_receiver(document: Document, receiver: str) -> bool:
    for _, body in _iterate_receivers(document, receiver):
        for _, webhook in _iterate_webhooks(body):
            url = str(webhook.get("url") or _HIDDEN_URL)
            if url == _HIDDEN_URL and "pullback" in receiver.lower():
                return True
            if urllib.parse.urlsplit(url).path.rstrip("/").endswith(ALERTMANAGER_PATH):
                return True
    return False


def _report_unreached(document: Document, name: str, matches: list[RouteMatch]) -> Finding:
    path = matches[-1].path if matches else ("route",)
    receivers = ", ".join(dict.fromkeys(one.receiver for one in matches)) or "no receiver"
    return fail(
        "alertmanager/not-reached", document.locate(*path), f"{name} goes to {receivers}, not to Pullback",
        f"a receiver with a webhook to {ALERTMANAGER_PATH}",
        "make Pullback's route the first one, with `continue: true` for the other receivers",
    )  # fmt: skip


# -- routes


def _examine_route(document: Document, match: RouteMatch, names: list[str], rules: Rules) -> Iterator[Finding]:
    """``names`` are the alerts that use this route."""
    name = names[0]

    def locate(field: str) -> str:
        return document.locate(*match.path, field)

    if match.group_wait > _MAX_GROUP_WAIT:
        report = fail if match.group_wait >= _LONG_GROUP_WAIT else warn
        yield report(
            "alertmanager/group-wait", locate("group_wait"),
            f"Alertmanager waits {format_duration(match.group_wait)} before it sends {name}",
            f"at most {format_duration(_MAX_GROUP_WAIT)}", "group_wait: 0s",
        )  # fmt: skip
    if match.group_interval > _MAX_GROUP_INTERVAL:
        report = fail if match.group_interval > _LONG_GROUP_INTERVAL else warn
        yield report(
            "alertmanager/group-interval", locate("group_interval"), f"group_interval is "
            f"{format_duration(match.group_interval)}: an alert waits for this time if its group already exists, or if "
            "a webhook has failed",
            f"at most {format_duration(_MAX_GROUP_INTERVAL)}", "group_interval: 5s",
        )  # fmt: skip
    if match.repeat_interval > _MAX_REPEAT_INTERVAL:
        yield warn(
            "alertmanager/repeat-interval", locate("repeat_interval"), f"repeat_interval is "
            f"{format_duration(match.repeat_interval)}: if a delivered alert is lost, Alertmanager sends it again only "
            "after this time",
            f"at most {format_duration(_MAX_REPEAT_INTERVAL)}", "repeat_interval: 1m",
        )  # fmt: skip
    if match.is_muted:
        yield warn(
            "alertmanager/muted", locate("receiver"), f"{name} is muted at certain times", "rollbacks at all times",
            "remove mute_time_intervals and active_time_intervals from this route",
        )  # fmt: skip
    shared = next((one for one in names if not separates_canaries(match, rules, one)), None)
    if not match.groups_by_all and shared is not None:
        yield warn(
            "alertmanager/group-by",
            locate("group_by"),
            f"{shared} is grouped by {', '.join(match.group_by) or 'nothing'}: "
            f"while it fires for one canary, the alert about another one waits up to "
            f"{format_duration(match.group_interval)}",
            "a group for each alert",
            GROUP_BY_ALL,
        )


def separates_canaries(match: RouteMatch, rules: Rules, name: str) -> bool:
    """Whether the alerts of two canaries are always in different groups."""
    rule = next((one for one in rules.alerts if one.name == name), None)
    labels = [one for one in match.group_by if one not in _COMMON_LABELS]
    return any(rule.has_variable_label(one) for one in labels) if rule is not None else bool(labels)


def _examine_watchdog(document: Document, context: DoctorContext) -> Iterator[Finding]:
    if not context.watchdog:
        return
    matches = find_routes(document.data, {"alertname": context.watchdog, "severity": "none"})
    pullback_matches = [one for one in matches if is_pullback_receiver(document, one.receiver)]
    if not pullback_matches:
        yield warn(
            "alertmanager/no-watchdog", document.locate("route"), f"{context.watchdog} does not reach Pullback, so "
            "Pullback cannot report that webhooks are missing", "a route for the alert that always fires",
            f"a route with matchers ['alertname=\"{context.watchdog}\"'] and repeat_interval: 1m",
        )  # fmt: skip
        return
    interval = min(one.repeat_interval + one.group_interval for one in pullback_matches)
    if interval > context.watchdog_timeout:
        yield warn(
            "alertmanager/watchdog-interval", document.locate(*pullback_matches[0].path, "repeat_interval"),
            f"{context.watchdog} arrives every {format_duration(interval)}, but Pullback reports it as missing after "
            f"{format_duration(context.watchdog_timeout)}", "several webhooks in this time", "repeat_interval: 1m",
        )  # fmt: skip


# -- receivers


def _examine_receiver(document: Document, receiver: str, context: DoctorContext) -> Iterator[Finding]:
    for index, body in _iterate_receivers(document, receiver):
        for webhook_index, webhook in _iterate_webhooks(body):
            path = ("receivers", index, "webhook_configs", webhook_index)
            if webhook.get("max_alerts"):
                yield fail(
                    "alertmanager/max-alerts", document.locate(*path, "max_alerts"), f"max_alerts is "
                    f"{webhook['max_alerts']}: Alertmanager can leave out the alert that fires", "no limit",
                    "max_alerts: 0",
                )  # fmt: skip
            if webhook.get("send_resolved") is False:
                yield warn(
                    "alertmanager/send-resolved", document.locate(*path, "send_resolved"), "Alertmanager does not send "
                    "resolved alerts, so a gate that a warning has closed stays closed", "resolved alerts",
                    "send_resolved: true",
                )  # fmt: skip
            yield from _examine_webhook(document.locate(*path), webhook, context)


def _examine_webhook(where: str, webhook: Mapping[str, Any], context: DoctorContext) -> Iterator[Finding]:
    http_config = webhook.get("http_config")
    config = http_config if isinstance(http_config, Mapping) else {}
    tls = config.get("tls_config")
    has_credentials = (
        bool({"authorization", "basic_auth", "bearer_token", "bearer_token_file", "oauth2"} & set(config))
        or bool(urllib.parse.urlsplit(str(webhook.get("url") or "")).password)
        or webhook.get("url") == _HIDDEN_URL
        or (isinstance(tls, Mapping) and bool(tls.get("cert_file")))
    )
    if not has_credentials and not context.anonymous_alertmanager:
        yield fail(
            "alertmanager/no-credentials", where, "the webhook has no credentials: Pullback answers 401, and "
            "Alertmanager does not try again", "a bearer token, a password or a certificate",
            "http_config: {authorization: {type: Bearer, credentials_file: …}}",
        )  # fmt: skip
    timeout = duration_or_default(webhook.get("timeout"), 0.0)
    if 0 < timeout < context.response_timeout:
        yield warn(
            "alertmanager/timeout",
            where,
            f"Alertmanager waits {format_duration(timeout)} for an answer, but "
            f"Pullback can need {format_duration(context.response_timeout)}",
            "more than web.response_timeout",
            "timeout: 10s",
        )


def _iterate_receivers(document: Document, name: str) -> Iterator[tuple[int, Mapping[str, Any]]]:
    receivers = document.data.get("receivers")
    for index, one in enumerate(receivers if isinstance(receivers, list) else ()):
        if isinstance(one, Mapping) and one.get("name") == name:
            yield index, one


def _iterate_webhooks(receiver: Mapping[str, Any]) -> Iterator[tuple[int, Mapping[str, Any]]]:
    webhooks = receiver.get("webhook_configs")
    for index, one in enumerate(webhooks if isinstance(webhooks, list) else ()):
        if isinstance(one, Mapping):
            yield index, one
