"""Examines the configuration of Alertmanager: do the alerts reach Pullback, and how long do they wait?"""

import urllib.parse
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.model.alert import AlertAction
from daemon.monitoring.alertmanager.alert_delivery import find_own_receivers
from daemon.monitoring.alertmanager.alert_routing import (
    HIDDEN_URL,
    UNKNOWN,
    RouteMatch,
    calls_pullback,
    find_pullback_receivers,
    find_routes,
    matches_route,
    read_url,
)
from daemon.setup.doctor import other_receivers
from daemon.setup.doctor.alert_rules import AlertingRule, Rules
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import (
    ALERTMANAGER_PATH,
    DoctorContext,
    Finding,
    fail,
    not_checked,
    ok,
    sort_by_severity,
    warn,
)
from daemon.util.parsing.formats import duration_or_default, format_duration
from daemon.util.parsing.lenient import at, list_mappings, mapping

GROUP_BY_ALL = "group_by: ['...']"
"""The only grouping that separates the alerts of two canaries, whatever labels they have."""

_MAX_GROUP_WAIT = 1.0
_LONG_GROUP_WAIT = 10.0
_MAX_GROUP_INTERVAL = 15.0
_LONG_GROUP_INTERVAL = 60.0
_MAX_REPEAT_INTERVAL = 300.0
_COMMON_LABELS = frozenset({"alertname", "severity", "namespace", "cluster"})


def is_configuration(document: Document) -> bool:
    return not document.kind and "route" in mapping(document.data)


def examine(document: Document, rules: Rules, context: DoctorContext) -> list[Finding]:
    """Examines a configuration of Alertmanager. Returns no findings for any other document."""
    if not is_configuration(document):
        return []

    findings: list[Finding] = []
    alerts_by_route: dict[RouteMatch, list[str]] = {}
    alerts = _list_alerts(rules, context)
    receivers = find_pullback_receivers(document.data)
    for name, labels in alerts:
        problems = []
        for place, variant in _list_namespaces(labels, context):
            matches = find_routes(document.data, variant)
            own = [one for one in matches if one.receiver in receivers]
            for match in own:
                alerts_by_route.setdefault(match, []).append(name)
            if context.is_polled(variant):
                continue
            if not own:
                problems.append(_report_unreached(document, name + place, matches))
            elif not any(one.is_certain for one in own):
                problems.append(_report_uncertain(document, name + place, own[0]))
        findings += sort_by_severity(problems)[:1]

    findings += _examine_inhibitions(document, alerts, context)
    findings += other_receivers.examine(document, alerts, polls=bool(context.polled))
    for match, names in alerts_by_route.items():
        findings += _examine_route(document, match, names, rules)
    for receiver in dict.fromkeys(match.receiver for match in alerts_by_route):
        findings += _examine_receiver(document, receiver, context)
    findings += _examine_watchdog(document, context)
    findings += _examine_polling(document, context)

    if findings or not alerts:
        return findings
    which = "alerts for rollbacks" if rules.alerts else f"alerts such as {alerts[0][0]}"
    way = "without delay" if alerts_by_route else f"by polling, every {format_duration(context.poll_interval)}"
    return [ok("alertmanager/route", document.locate("route"), f"{which} reach Pullback {way}")]


def _list_alerts(rules: Rules, context: DoctorContext) -> list[tuple[str, dict[str, str]]]:
    """The name and labels of each alert that Pullback must receive.

    Without such rules, returns an example of an alert that the policy rolls back.
    """
    found = [
        (rule.name, predict_labels(rule, context))
        for rule in rules.alerts
        if context.find_action(rule.fixed_labels) in {AlertAction.ROLLBACK, AlertAction.PAUSE}
        and rule.name != context.watchdog
    ]
    if found:
        return found

    usual = {
        "alertname": "CanaryHighErrorRate",
        "severity": "critical",
        "namespace": UNKNOWN,
        "workload": UNKNOWN,
        "version": UNKNOWN,
        **context.external_labels,
    }
    for rule in context.rules:
        if rule.action is AlertAction.ROLLBACK:
            unmet = (one for one in rule.match if not one.matches(usual))
            labels = usual | {one.label: one.value if one.operator == "=" else UNKNOWN for one in unmet}
            return [(labels["alertname"].replace(UNKNOWN, str(rule)), labels)]
    return []


def _list_namespaces(labels: Mapping[str, str], context: DoctorContext) -> list[tuple[str, Mapping[str, str]]]:
    """The labels of the alert in each namespace that is known to have canaries, each after the words that name this
    namespace in a finding."""
    namespaces = context.kubernetes.namespaces or context.canary_namespaces
    if labels.get("namespace") != UNKNOWN or not namespaces:
        return [("", labels)]
    return [(f" in namespace {name}", {**labels, "namespace": name}) for name in namespaces]


def predict_labels(rule: AlertingRule, context: DoctorContext) -> dict[str, str]:
    """The labels of the rule's alerts, with ``UNKNOWN`` for values from the expression."""
    names = context.labels
    correlated = (*names.namespace, *names.canary, *names.workload, *names.application, *names.version, *names.host)
    selected = rule.selected_values
    result_labels = rule.result_labels.names if rule.result_labels.is_exact else {*correlated, *selected}
    values = {name: selected.get(name, UNKNOWN) for name in result_labels} | dict.fromkeys(rule.labels, UNKNOWN)
    own = {name: value for name, value in values.items() if rule.has_label(name)}
    return {**context.external_labels, **own, **rule.fixed_labels}


def is_pullback_receiver(document: Document, receiver: str) -> bool:
    return receiver in find_pullback_receivers(document.data)


def _report_uncertain(document: Document, name: str, match: RouteMatch) -> Finding:
    return not_checked(
        "alertmanager/depends-on-labels",
        document.locate(*match.path),
        f"{name} reaches Pullback only with some label values, or a matcher cannot be read",
        "amtool config routes test, with the labels of a real alert. If the "
        "Prometheus operator has added a matcher for the namespace, set alertmanagerConfigMatcherStrategy",
    )


def _examine_inhibitions(
    document: Document, alerts: Sequence[tuple[str, Mapping[str, str]]], context: DoctorContext
) -> Iterator[Finding]:
    for index, rule in list_mappings(document.data, "inhibit_rules"):
        target = {field: rule.get(f"target_{field}") for field in ("matchers", "match", "match_re")}
        for name, labels in alerts:
            if context.find_action(labels) is AlertAction.ROLLBACK and matches_route(target, labels) is not False:
                yield not_checked(
                    "alertmanager/inhibited",
                    document.locate("inhibit_rules", index),
                    f"another alert can inhibit {name}, which then causes no rollback",
                )
                break


def _examine_polling(document: Document, context: DoctorContext) -> Iterator[Finding]:
    receivers = find_pullback_receivers(document.data)
    if context.polls_default_receiver and receivers and not find_own_receivers(document.data):
        yield warn(
            id="alertmanager/polling-receiver",
            where=document.locate("receivers"),
            observed=f"{', '.join(receivers)} can belong to "
            "several Pullbacks, so polling uses a receiver only after its first webhook",
            expected="one receiver",
            fix="set alert_polling.receiver",
        )


def _report_unreached(document: Document, name: str, matches: list[RouteMatch]) -> Finding:
    path = matches[-1].path if matches else ("route",)
    receivers = ", ".join(dict.fromkeys(one.receiver for one in matches)) or "no receiver"
    return fail(
        id="alertmanager/not-reached",
        where=document.locate(*path),
        observed=f"{name} goes to {receivers}, not to Pullback",
        expected=f"a receiver with a webhook to {ALERTMANAGER_PATH}",
        fix="make Pullback's route the first one, with `continue: true` for the other receivers",
    )


# -- routes


def _examine_route(document: Document, match: RouteMatch, names: list[str], rules: Rules) -> Iterator[Finding]:
    """Examines the timing, muting and grouping of one route to Pullback. ``names`` are the alerts that use it."""
    name = names[0]

    def locate(field: str) -> str:
        return document.locate(*match.path, field)

    if match.group_wait > _MAX_GROUP_WAIT:
        report = fail if match.group_wait >= _LONG_GROUP_WAIT else warn
        yield report(
            id="alertmanager/group-wait",
            where=locate("group_wait"),
            observed=f"Alertmanager waits {format_duration(match.group_wait)} before it sends {name}",
            expected=f"at most {format_duration(_MAX_GROUP_WAIT)}",
            fix="group_wait: 0s",
        )

    if match.group_interval > _MAX_GROUP_INTERVAL:
        report = fail if match.group_interval > _LONG_GROUP_INTERVAL else warn
        yield report(
            id="alertmanager/group-interval",
            where=locate("group_interval"),
            observed=f"group_interval is "
            f"{format_duration(match.group_interval)}: an alert waits for this time if its group already exists, or if "
            "a webhook has failed",
            expected=f"at most {format_duration(_MAX_GROUP_INTERVAL)}",
            fix="group_interval: 5s",
        )

    if match.repeat_interval > _MAX_REPEAT_INTERVAL:
        yield warn(
            id="alertmanager/repeat-interval",
            where=locate("repeat_interval"),
            observed=f"repeat_interval is "
            f"{format_duration(match.repeat_interval)}: if a delivered alert is lost, Alertmanager sends it again only "
            "after this time",
            expected=f"at most {format_duration(_MAX_REPEAT_INTERVAL)}",
            fix="repeat_interval: 1m",
        )

    if match.is_muted:
        yield warn(
            id="alertmanager/muted",
            where=locate("receiver"),
            observed=f"{name} is muted at certain times",
            expected="rollbacks at all times",
            fix="remove mute_time_intervals and active_time_intervals from this route",
        )

    shared = next((one for one in names if not separates_canaries(match, rules, one)), None)
    if not match.groups_by_all and shared is not None:
        yield warn(
            id="alertmanager/group-by",
            where=locate("group_by"),
            observed=f"{shared} is grouped by {', '.join(match.group_by) or 'nothing'}: "
            f"while it fires for one canary, the alert about another one waits up to "
            f"{format_duration(match.group_interval)}",
            expected="a group for each alert",
            fix=GROUP_BY_ALL,
        )


def separates_canaries(match: RouteMatch, rules: Rules, name: str) -> bool:
    """Whether the alerts of two canaries are always in different groups."""
    rule = next((one for one in rules.alerts if one.name == name), None)
    labels = [one for one in match.group_by if one not in _COMMON_LABELS]
    return any(rule.has_variable_label(one) for one in labels) if rule is not None else bool(labels)


def _examine_watchdog(document: Document, context: DoctorContext) -> Iterator[Finding]:
    if not context.watchdog or (context.polled and not find_pullback_receivers(document.data)):
        return

    matches = find_routes(document.data, {"alertname": context.watchdog, "severity": "none", **context.external_labels})
    pullback_matches = [one for one in matches if is_pullback_receiver(document, one.receiver)]
    if not pullback_matches:
        yield warn(
            id="alertmanager/no-watchdog",
            where=document.locate("route"),
            observed=f"{context.watchdog} does not reach Pullback, so Pullback cannot report that webhooks are missing",
            expected="a route for the alert that always fires",
            fix=f"a route with matchers ['alertname=\"{context.watchdog}\"'] and repeat_interval: 1m",
        )
        return

    interval = min(one.repeat_interval + one.group_interval for one in pullback_matches)
    if interval > context.watchdog_timeout:
        yield warn(
            id="alertmanager/watchdog-interval",
            where=document.locate(*pullback_matches[0].path, "repeat_interval"),
            observed=f"{context.watchdog} arrives every {format_duration(interval)}, "
            "but Pullback reports it as missing after "
            f"{format_duration(context.watchdog_timeout)}",
            expected="several webhooks in this time",
            fix="repeat_interval: 1m",
        )


# -- receivers


def _examine_receiver(document: Document, receiver: str, context: DoctorContext) -> Iterator[Finding]:
    inherited = {"http_config": at(document.data, "global", "http_config")}
    for index, body in list_mappings(document.data, "receivers"):
        for webhook_index, webhook in list_mappings(body, "webhook_configs"):
            if body.get("name") != receiver or not calls_pullback(receiver, webhook):
                continue
            path = ("receivers", index, "webhook_configs", webhook_index)
            if webhook.get("max_alerts"):
                yield fail(
                    id="alertmanager/max-alerts",
                    where=document.locate(*path, "max_alerts"),
                    observed=f"max_alerts is {webhook['max_alerts']}: Alertmanager can leave out the alert that fires",
                    expected="no limit",
                    fix="max_alerts: 0",
                )

            if webhook.get("send_resolved") is False:
                yield warn(
                    id="alertmanager/send-resolved",
                    where=document.locate(*path, "send_resolved"),
                    observed="Alertmanager does not send "
                    "resolved alerts, so a gate that a warning has closed stays closed",
                    expected="resolved alerts",
                    fix="send_resolved: true",
                )
            yield from _examine_webhook(document.locate(*path), {**inherited, **webhook}, context)


def _examine_webhook(where: str, webhook: Mapping[str, Any], context: DoctorContext) -> Iterator[Finding]:
    url = read_url(webhook)
    config = mapping(webhook.get("http_config"))
    tls = mapping(config.get("tls_config"))
    has_credentials = (
        bool({"authorization", "basic_auth", "bearer_token", "bearer_token_file", "oauth2"} & set(config))
        or bool(urllib.parse.urlsplit(url).password)
        or url == HIDDEN_URL
        or bool(tls.get("cert_file") or tls.get("cert"))
    )
    if not has_credentials and not context.anonymous_alertmanager:
        yield fail(
            id="alertmanager/no-credentials",
            where=where,
            observed="the webhook has no credentials: Pullback answers 401, and Alertmanager does not try again",
            expected="a bearer token, a password or a certificate",
            fix="http_config: {authorization: {type: Bearer, credentials_file: …}}",
        )

    timeout = duration_or_default(webhook.get("timeout"), 0.0)
    if 0 < timeout < context.response_timeout:
        yield warn(
            id="alertmanager/timeout",
            where=where,
            observed=f"Alertmanager waits {format_duration(timeout)} for an answer, but "
            f"Pullback can need {format_duration(context.response_timeout)}",
            expected="more than web.response_timeout",
            fix="timeout: 10s",
        )
