"""Says which canaries each ``Canary…`` rule would roll back, only hold, or miss.

- The daemon's own correlation gets the alert of the rule, while each canary in turn is the only active one.
- If a series, a template or a version gives a label that the correlation reads, the series in Prometheus decide.
  They show only what a rule stops: a canary that it seems to miss can have no series between its releases.
- A rule that stops nothing fails only if no canary outside of the documents can be meant.
"""

import dataclasses
import urllib.parse
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from daemon.cluster.correlation import alert_expression, roles
from daemon.cluster.correlation.alert_labels import Kind
from daemon.cluster.correlation.canary_index import CorrelationResult
from daemon.model.alert import CANARY_ALERT_PREFIX, AlertAction
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.protection import protect_command
from daemon.monitoring.promql.syntax import Call, iterate_nodes
from daemon.setup.doctor.alert_rules import AlertingRule
from daemon.setup.doctor.canaries import DocumentStore
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, ok, warn
from daemon.setup.doctor.rule_series import label_alert

_MAX_ALERTS = 1000
"""The most alerts of one rule that are examined. Each of them is tried with the canaries of its namespace."""
_ANY_VALUE = frozenset({"", ".*", ".+"})
_EXPECTED = "an alert that says which canary fails"


@dataclasses.dataclass(slots=True)
class _Effect:
    """The alert of one rule, and what it does."""

    rule: AlertingRule
    action: AlertAction
    labels: Mapping[str, str]
    needs_protection: bool
    """Whether only polling brings the alert to Pullback, so that it acts only on protected canaries."""
    stopped: set[CanaryRef] = dataclasses.field(default_factory=set)
    doubted: dict[CanaryRef, str] = dataclasses.field(default_factory=dict)
    """The canaries that the alert only holds, with the reason."""
    unprotected: list[Canary] = dataclasses.field(default_factory=list)
    reasons: dict[CanaryRef, str] = dataclasses.field(default_factory=dict)
    """Why the alert misses a canary of its namespace, for each such canary."""

    def add(self, canary: Canary, match: CorrelationResult, *, is_given: bool) -> None:
        if match.ref != canary.ref:
            self.reasons[canary.ref] = match.detail
        elif self.needs_protection and not is_given:
            self.unprotected.append(canary)
        elif match.other_owner and self.action is AlertAction.ROLLBACK:
            self.doubted[canary.ref] = match.other_owner
        else:
            self.stopped.add(canary.ref)


def is_previewed(rule: AlertingRule, context: DoctorContext) -> bool:
    """Whether the rule is one for canaries that Pullback can read and acts on."""
    action = context.find_action(rule.fixed_labels) or AlertAction.IGNORE
    return action is not AlertAction.IGNORE and rule.name.startswith(CANARY_ALERT_PREFIX) and bool(rule.expression)


class RuleEffects:
    """Tries the alert of each rule on the canaries of a store. It changes which of them count as active for alerts."""

    def __init__(self, store: DocumentStore, context: DoctorContext) -> None:
        self._context = context
        self._is_complete = store.is_complete
        self._alerts = store.store.alerts
        self._index = store.store.alerts.index
        self._canaries = {one.ref: one for one in store.store.canaries() if not one.is_drill}
        for ref in self._canaries:
            self._set_active(ref, is_active=False)

    def examine(self, rules: Sequence[AlertingRule], lacks_route: Callable[[AlertingRule], bool]) -> list[Finding]:
        effects = []
        by_series = []
        for rule in (rule for rule in rules if is_previewed(rule, self._context)):
            action = self._context.find_action(rule.fixed_labels) or AlertAction.IGNORE
            labels = {**self._context.external_labels, **_find_selected(rule), **rule.fixed_labels}
            effect = _Effect(rule, action, labels, bool(self._context.polled) and lacks_route(rule))
            if deciding := self._describe_unknown(rule, labels):
                by_series.append((rule, deciding, self._list_alerts(effect)))
            else:
                effects.append(effect)

        self._try_canaries([*effects, *(*alerts for _, _, alerts in by_series)])
        findings = [*filter(None, map(self._find_problem, effects)), *self._list_results(effects)]

        undecided = {}
        for rule, deciding, alerts in by_series:
            if finding := self._judge_series(alerts):
                findings.append(finding)
            else:
                seen = "; none of its series in Prometheus leads to a canary now" if alerts else ""
                undecided[f"{rule.name} ({deciding}{seen})"] = rule
        if undecided and self._canaries:
            findings.append(
                not_checked(
                    "rules/depends-on-labels",
                    next(iter(undecided.values())).document.source,
                    f"only a firing alert shows which canary these rules stop: {', '.join(undecided)}",
                    "give a real alert to `pullback explain`",
                )
            )
        return findings

    def _list_alerts(self, effect: _Effect) -> list[_Effect]:
        """Builds an alert for each series of the rule that the correlation can tell from the others."""
        rule = effect.rule
        alerts = {}
        for series in self._context.series.get(rule.query, ()):
            labels = {**self._context.external_labels, **label_alert(rule, series)}
            # Another template can give any name. A version only tells the releases of one canary apart.
            versions = {name for name in labels if self._index.reader.kind(name) is Kind.VERSION}
            labels = {name: value for name, value in labels.items() if "{{" not in value or name not in versions}
            read = frozenset((name, value) for name, value in labels.items() if self._is_read(name))
            if not any("{{" in value for _, value in read):
                alerts[read] = _Effect(rule, effect.action, labels, effect.needs_protection)
        return list(alerts.values())[:_MAX_ALERTS]

    def _judge_series(self, alerts: Sequence[_Effect]) -> Finding | None:
        """Reports what the alerts of one rule stop. Returns None if none of them leads to a canary."""
        stopped = set[CanaryRef]().union(*(one.stopped for one in alerts))
        doubted = {ref: (one, why) for one in alerts for ref, why in one.doubted.items() if ref not in stopped}
        if not (stopped or doubted):
            return next((self._find_problem(one) for one in alerts if one.unprotected), None)
        where = alerts[0].rule.locate()
        observed = f"by its series in Prometheus, {self._describe(alerts, rest='')}"
        if unseen := self._canaries.keys() - stopped - doubted.keys():
            observed += f"; no series shows that it stops {_join(unseen)}"
        if not doubted:
            return ok("rules/stops", where, observed)
        ref = min(doubted)
        effect, why = doubted[ref]
        observed += f". It can be another team's: it has {why}"
        return warn(
            id="rules/only-holds", where=where, observed=observed, expected=_EXPECTED, fix=self._advise(effect, ref)
        )

    def _describe_unknown(self, rule: AlertingRule, known: Mapping[str, str]) -> str:
        """Names what decides about the canary and is unknown until the alert fires. Empty if there is nothing."""
        if not rule.result_labels.is_exact:
            return "the labels of its series decide"
        given = (*rule.labels, *rule.result_labels.names)
        variable = {name for name in given if rule.has_variable_label(name) and self._is_read(name)}
        variable -= _find_selected(rule).keys()
        variable |= {label for label, value in _list_stated(rule, known) if self._is_version(label, value)}
        return f"{', '.join(sorted(variable))} decide{'s' * (len(variable) == 1)}" if variable else ""

    def _is_read(self, label: str) -> bool:
        reader = self._index.reader
        is_of_pods = roles.is_label_for_roles(label) or self._index.pod_labels.values("", label)
        return bool(reader.kind(label) or reader.is_namespace(label) or is_of_pods)

    def _is_version(self, label: str, value: str) -> bool:
        """Whether the label names a specific version, and not a role or any value. The version of the next release is
        unknown."""
        reader = self._index.reader
        return reader.kind(label) is Kind.VERSION and value not in _ANY_VALUE and not reader.role(label, value)

    def _try_canaries(self, effects: Sequence[_Effect]) -> None:
        """Records in each effect what its alert does to each canary while that canary is the only active one.

        A rule that names its canary needs no trial, so the work does not grow with rules times canaries.
        """
        by_namespace = defaultdict[str, list[_Effect]](list)
        for effect in effects:
            match = self._correlate(effect)
            if match.ref in self._canaries:
                canary = self._canaries[match.ref]
                effect.add(canary, match, is_given=self._context.is_given(canary))
            else:
                is_global = self._index.reader.is_infrastructure(match.namespace)
                by_namespace["" if is_global else match.namespace].append(effect)
        for ref, canary in sorted(self._canaries.items()):
            self._set_active(ref, is_active=True)
            for namespace in {"", ref.namespace, canary.workload_namespace}:
                for effect in by_namespace[namespace]:
                    effect.add(canary, self._correlate(effect), is_given=self._context.is_given(canary))
            self._set_active(ref, is_active=False)

    def _set_active(self, ref: CanaryRef, *, is_active: bool) -> None:
        self._index.put(dataclasses.replace(self._index.identity(ref), active=is_active))

    def _correlate(self, effect: _Effect, **added: str) -> CorrelationResult:
        url = f"?{urllib.parse.urlencode({'g0.expr': effect.rule.query})}"
        match = alert_expression.correlate_alert({**effect.labels, **added}, url, self._index, self._alerts.correlate)
        return dataclasses.replace(match, detail=match.detail.removeprefix("expression: "))

    def _find_problem(self, effect: _Effect) -> Finding | None:
        name = effect.rule.name
        where = effect.rule.locate()
        if effect.doubted:
            ref, why = min(effect.doubted.items())
            observed = f"{self._describe([effect])}. It can be another team's: it has {why}"
            return warn(
                id="rules/only-holds", where=where, observed=observed, expected=_EXPECTED, fix=self._advise(effect, ref)
            )
        if effect.stopped:
            return None
        if effect.unprotected:
            observed = f"{self._describe([effect])}: without a route to Pullback, it acts only on protected canaries"
            return warn(
                id="rules/not-protected",
                where=where,
                observed=observed,
                expected="",
                fix=protect_command(effect.unprotected[0]),
            )

        match = self._correlate(effect)
        if effect.reasons:
            ref, why = min(effect.reasons.items())
            report = fail if self._is_complete or self._can_match_none(effect, match) else warn
            observed = f"{self._describe([effect])}: {why}"
            return report(
                id="rules/stops-nothing",
                where=where,
                observed=observed,
                expected=_EXPECTED,
                fix=self._advise(effect, ref),
            )
        if self._can_match_none(effect, match):
            fix = "measure the canary's pods, and add the labels namespace and canary"
            return fail(
                id="rules/stops-nothing",
                where=where,
                observed=f"{name} can stop no canary: {match.detail}",
                expected=_EXPECTED,
                fix=fix,
            )
        if self._canaries:
            observed = f"{self._describe([effect])}: it is about namespace {match.namespace}"
            return warn(
                id="rules/stops-nothing",
                where=where,
                observed=observed,
                expected=_EXPECTED,
                fix="correct the namespace, or remove the rule",
            )
        return None

    def _can_match_none(self, effect: _Effect, match: CorrelationResult) -> bool:
        """Whether the alert is about stable, the controller, or only about objects by which no canary can be found."""
        if match.reason in {Reason.NAMES_STABLE, Reason.CONTROLLER_STATE}:
            return True
        reader = self._index.reader
        stated = _list_stated(effect.rule, effect.labels)
        kinds = {reader.kind(label) for label, value in stated if not reader.role(label, value)} - {None}
        return kinds == {Kind.OTHER} and not match.names_nothing

    def _advise(self, effect: _Effect, ref: CanaryRef) -> str:
        """Says how to change the rule so that it stops this canary. Suggests labels only if they would settle it."""
        if self._correlate(effect, namespace=ref.namespace, canary=ref.name).ref != ref:
            return "let the rule measure the requests of the canary's pods, and name no other pods"
        return f"if the rule measures {ref}, add the labels `namespace: {ref.namespace}` and `canary: {ref.name}`"

    def _list_results(self, effects: Sequence[_Effect]) -> Iterator[Finding]:
        """Yields a finding for the rules that stop canaries. Rules of one name share a line, because there can be one
        for each canary."""
        groups = defaultdict[tuple[str, AlertAction], list[_Effect]](list)
        for effect in effects:
            if effect.stopped and not effect.doubted:
                groups[effect.rule.name, effect.action].append(effect)
        for group in groups.values():
            stopped = set[CanaryRef]().union(*(one.stopped for one in group))
            missed = min(group[0].reasons.keys() - stopped, default=None)
            advice = f"; {self._advise(group[0], missed)}" if missed else ""
            yield ok("rules/stops", group[0].rule.locate(), self._describe(group) + advice)

    def _describe(self, group: Sequence[_Effect], rest: str = "miss") -> str:
        """Says which canaries the alerts of a group would roll back, only hold, or miss.

        ``rest`` is the verb for the canaries that no alert stops or holds. If it is empty, they are left out.
        """
        stopped = set[CanaryRef]().union(*(one.stopped for one in group))
        doubted = set[CanaryRef]().union(*(one.doubted for one in group))
        verb = "roll back" if group[0].action is AlertAction.ROLLBACK else "only hold"
        parts = ((verb, stopped), ("only hold", doubted - stopped), (rest, self._canaries.keys() - stopped - doubted))
        effects = (f"{words} {_join(refs)}" for words, refs in parts if words and refs)
        return f"{group[0].rule.name} would {', and '.join(effects)}"


def _join(refs: Iterable[CanaryRef]) -> str:
    return ", ".join(map(str, sorted(refs)))


def _list_stated(rule: AlertingRule, labels: Mapping[str, str]) -> list[tuple[str, str]]:
    """The labels of the alert, and those of the matchers of its expression."""
    matchers = (*selector.matchers for selector in rule.find_selectors({}))
    return [*labels.items(), *((one.label, one.value) for one in matchers)]


def _find_selected(rule: AlertingRule) -> dict[str, str]:
    """The labels of the result that have the value of a matcher, as with ``sum by (app) (errors{app="cart"})``."""
    nodes = iterate_nodes(rule.expression) if rule.expression else ()
    if any(isinstance(node, Call) and node.function.startswith("label_") for node in nodes):
        return {}
    selected = rule.selected_values.items()
    return {name: value for name, value in selected if rule.result_labels.has(name) and name not in rule.labels}
