"""Decides which documents and alert rules concern canaries, and lists the others as not checked."""

import dataclasses
from collections.abc import Iterator, Mapping, Sequence

from daemon.model.alert import AlertAction
from daemon.model.resources import CONTROLLER_KINDS
from daemon.monitoring.alertmanager.alert_routing import find_pullback_receivers, find_routes
from daemon.setup.doctor import alertmanager_config, time_budget
from daemon.setup.doctor.alert_rules import RULE_KINDS, AlertingRule, Rules, measures_requests
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, warn
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util.parsing.lenient import list_mappings, list_texts, mapping
from daemon.util.parsing.text import abridge

_KINDS = (*ROUTE_KINDS, *CONTROLLER_KINDS, *RULE_KINDS, "MetricTemplate", "DestinationRule", "Deployment",
          "ReferenceGrant", "TLSRoute", "TCPRoute", "AlertmanagerConfig")  # fmt: skip
_MAX_NAMES = 5


def add_facts(context: DoctorContext, found: Sequence[Document]) -> DoctorContext:
    """Returns the context with what the documents say about labels of alerts, and about replicas of Alertmanager."""
    external: dict[str, str] = {}
    replicas = context.alertmanager_replicas
    for document in found:
        match document.data:
            case {"global": {"external_labels": dict(labels)}} | {"spec": {"externalLabels": dict(labels)}}:
                external |= {str(name): str(value) for name, value in labels.items()}
        match document.data:
            case {"kind": "Alertmanager", "spec": {"replicas": int(count)}}:
                replicas = max(replicas, count)
            case {"alerting": dict(alerting)}:
                for _, group in list_mappings(alerting, "alertmanagers"):
                    static = list_mappings(group, "static_configs")
                    replicas = max(replicas, sum(len(list_texts(one, "targets")) for _, one in static))
    namespaces = {one.namespace for one in found if one.kind in CONTROLLER_KINDS} - {""}
    return dataclasses.replace(
        context, external_labels=external, alertmanager_replicas=replicas, canary_namespaces=tuple(sorted(namespaces))
    )


# -- documents


def examine_inputs(found: Sequence[Document], *, has_scripts: bool) -> Iterator[Finding]:
    """Lists the documents to which no examination applies, and those that are missing."""
    unknown = [one for one in found if not _is_known(one)]
    expected = f"a configuration of Alertmanager or Prometheus, alert rules, or one of {', '.join(sorted(_KINDS))}"
    for kind, document in {one.kind: one for one in reversed(unknown)}.items():
        what = f"objects of kind {kind}" if kind else "documents of this form"
        yield not_checked("files/not-checked", document.locate(), f"Pullback has no examination for {what}")
    if unknown and len(unknown) == len(found) and not has_scripts:
        yield fail(
            id="files/nothing-checked",
            where=unknown[0].source,
            observed="Pullback has recognised no object in the files",
            expected=expected,
            fix="check the names of the files, and the field kind",
        )

    rules = next(filter(_has_rules, found), None)
    routes = next(filter(alertmanager_config.is_configuration, found), None)
    if rules and not routes:
        yield not_checked(
            "alertmanager/not-checked",
            rules.source,
            "whether these alerts reach Pullback is unknown",
            "pass the configuration of Alertmanager with --alertmanager",
        )
    if routes and not rules:
        yield not_checked(
            "rules/not-checked",
            routes.source,
            "the names and labels of your alerts are unknown",
            "pass your alert rules with --rules",
        )


def _has_rules(document: Document) -> bool:
    return document.kind in RULE_KINDS or "groups" in mapping(document.data)


def _is_known(document: Document) -> bool:
    if document.kind:
        return document.kind in _KINDS and document.kind != "AlertmanagerConfig"  # one with a route is converted
    return (
        _has_rules(document)
        or alertmanager_config.is_configuration(document)
        or time_budget.is_prometheus_config(document)
    )


# -- alert rules


def select_rules(rules: Rules, found: Sequence[Document], context: DoctorContext) -> tuple[Rules, list[Finding]]:
    """Returns the rules about canaries, and findings about the selection."""
    configs = list(filter(alertmanager_config.is_configuration, found))
    selected = []
    routed = []
    others = []
    for rule in rules.alerts:
        labels = alertmanager_config.predict_labels(rule, context)
        is_routed = _reaches_pullback(labels, configs)
        generic = {name: value for name, value in labels.items() if name == "severity" or name not in rule.fixed_labels}
        is_chosen = is_routed and not _reaches_pullback({**generic, "alertname": "Other"}, configs)
        can_measure = (is_routed or not configs) and _measures_application(rule, rules, context)
        if rule.name == context.watchdog or rule.name.startswith("Pullback"):
            continue
        if is_chosen or can_measure or _mentions_canary(rule, rules):
            selected.append(rule)
        elif is_routed and context.find_action(labels) is AlertAction.ROLLBACK:
            routed.append(rule)
        else:
            others.append(rule)

    source = next((one.source for one in found if _has_rules(one)), "")
    findings = list(_examine_actions(selected, "" if routed else source, context))
    if routed:
        names = ", ".join(dict.fromkeys(rule.name for rule in routed))
        findings.append(
            warn(
                id="rules/unrelated-routed",
                where=routed[0].locate(),
                observed=f"{names} do not seem to concern canaries, but "
                "reach Pullback, and roll a canary back if their labels name it",
                expected="only alerts about canaries",
                fix="""add a matcher such as 'alertname=~"Canary.+"' to Pullback's route""",
            )
        )
    if others:
        findings.append(
            not_checked(
                "rules/unrelated",
                others[0].document.source,
                f"rules that do not concern canaries: {_list_names(others)}",
            )
        )
    return dataclasses.replace(rules, alerts=tuple(selected)), findings


def _examine_actions(selected: Sequence[AlertingRule], source: str, context: DoctorContext) -> Iterator[Finding]:
    """Reports rules for which the policy has no action, and a set of rules of which none can cause a rollback.

    ``source`` names where the rules come from. It is empty if they are unknown, or if other rules can cause a rollback.
    """
    policy = "; ".join(map(str, context.rules)) or "no rules"
    matched_labels = {one.label for rule in context.rules for one in rule.match}
    can_roll_back = False
    for rule in selected:
        action = context.find_action(rule.fixed_labels)
        variable = sorted(name for name in matched_labels - {"alertname"} if rule.has_variable_label(name))
        if action is AlertAction.ROLLBACK:
            can_roll_back = True
        elif action is None and variable:
            can_roll_back = True
            yield not_checked(
                "rules/action-unknown",
                rule.locate("labels"),
                f"the action for {rule.name} depends on the value of {', '.join(variable)}",
            )
        elif action is None:
            labels = ", ".join(f'{name}="{value}"' for name, value in rule.labels.items()) or "no labels"
            yield warn(
                id="rules/no-action",
                where=rule.locate("labels"),
                observed=f"no rule of policy.rules matches {rule.name} with {labels}, so it has no effect",
                expected=policy,
                fix="add a rule to policy.rules",
            )

    if not can_roll_back and source:
        yield (fail if selected else warn)(
            id="rules/no-rollback",
            where=source,
            observed="no alert rule can cause a rollback",
            expected=f"an alert about canaries that policy.rules rolls back: {policy}",
            fix=(
                "load the rules of config/prometheus, or give yours a name that begins with Canary and a "
                "matching severity"
            ),
        )


def lacks_route(rule: AlertingRule, configs: Sequence[Document], context: DoctorContext) -> bool:
    """Whether the routes of Alertmanager are known, and none leads from the rule to Pullback."""
    return bool(configs) and not _reaches_pullback(alertmanager_config.predict_labels(rule, context), configs)


def _reaches_pullback(labels: Mapping[str, str], configs: Sequence[Document]) -> bool:
    return any(
        match.receiver in find_pullback_receivers(one.data)
        for one in configs
        for match in find_routes(one.data, labels)
    )


def _mentions_canary(rule: AlertingRule, rules: Rules) -> bool:
    selectors = rule.find_selectors(rules.recordings)
    values = [f"{one.label} {one.value}" for selector in selectors for one in selector.matchers]
    grouped = rule.result_labels.exact_names
    return any("canary" in text.lower() for text in (rule.name, *rule.labels, *rule.labels.values(), *grouped, *values))


def _measures_application(rule: AlertingRule, rules: Rules, context: DoctorContext) -> bool:
    """Whether the rule measures requests for each workload, Service, host or version."""
    if not measures_requests(rule, rules):
        return False
    names = context.labels
    identifying = {*names.workload, *names.application, *names.version, *names.host, *names.route} - {"job"}
    return not identifying.isdisjoint({*rule.result_labels.exact_names, *rule.labels, *rule.selected_values})


def _list_names(rules: Sequence[AlertingRule]) -> str:
    return abridge(list(dict.fromkeys(rule.name for rule in rules)), _MAX_NAMES)
