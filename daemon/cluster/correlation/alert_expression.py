"""Finds the canary of an alert whose labels do not suffice: by its expression, or as the only active canary.

``sum(rate(errors{version="v2"}[5m]))`` has no labels, but Prometheus puts the expression into ``generatorURL``. The
equality matchers of each selector count like labels. Pullback never requests this URL.

An alert that names nothing means the only active canary that fits its labels and its expression. A label such as
``team`` can say whose pods fail, or only who is paged. So it excludes no canary, and a contradiction is a doubt.
"""

import contextlib
import dataclasses
import functools
import re
import urllib.parse
from collections.abc import Callable, Collection, Iterator, Mapping

from daemon.cluster.correlation import canary_index, controller_state
from daemon.cluster.correlation import constants as _constants
from daemon.cluster.correlation import roles as _roles
from daemon.cluster.correlation.alert_labels import Kind, Subject
from daemon.cluster.correlation.canary_identity import SAME_NAMES, CanaryIdentity, Side
from daemon.cluster.correlation.canary_index import CanaryIndex, CorrelationResult
from daemon.cluster.correlation.pod_labels import read_value
from daemon.cluster.correlation.sides import Exactness
from daemon.cluster.correlation.versions import ALERT_VERSION_LABELS, UNKNOWN_VALUES, without_prefix
from daemon.model.alert import DefaultMode
from daemon.model.canary import CanaryRef
from daemon.model.decision import Reason
from daemon.monitoring.promql import syntax
from daemon.monitoring.promql.syntax import Aggregation, Binary, Call, Expression, LabelMatcher, Selector, Subquery
from daemon.util.parsing.patterns import Pattern

type Correlate = Callable[[Mapping[str, str], Collection[str]], CorrelationResult]

_EXPRESSION = re.compile(r"[?&](?:g0\.)?expr=([^&#]+)")
_MAX_EXPRESSION_LENGTH = 16 * 1024
_LITERAL_PATTERN = re.compile(r"(?:[\w.-]|\\\.)+")
_ANY_VALUE = frozenset({"", ".*", ".+"})
_OPPOSITES = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}
_OTHER_PODS = frozenset({Reason.NAMES_STABLE, Reason.NAMES_ANOTHER_VERSION})
_APPLICATION_NAMES = frozenset({Kind.SERVICE, Kind.APPLICATION, Kind.WORKLOAD})
"""A rule often sets a label of these kinds to the name of the application, for the routes of Alertmanager."""
_STABLE_WORDS = tuple(word for word, role in _roles.WORDS.items() if role is _roles.Role.STABLE)
_MAX_COMPARED_CANARIES = 50
"""With more active canaries, regular expressions do not choose among them, because each one would be compared."""
_MAX_COST = 5_000
"""Of the search in one expression. One unit takes a few microseconds."""
_SELECTOR_COST = 25
_COMPILE_COST = 300
_NAMES_COST = 5
_STEPS_PER_UNIT = 500


def correlate_alert(
    labels: Mapping[str, str], generator_url: str, index: CanaryIndex, correlate: Correlate
) -> CorrelationResult:
    """``correlate`` is ``CanaryIndex.correlate`` with the arguments ``labels`` and ``selected``."""
    labels = index.reader.without_external(labels)  # they would hide a matcher of the same name
    if source := _find_controller_state(labels, generator_url):
        detail = f"{source[:200]} is the state of the release, and no evidence of harm to users"
        return CorrelationResult(None, Reason.CONTROLLER_STATE, detail, namespace=index.reader.read(labels).namespace)
    if "name" in labels and "canary" not in labels:
        labels = {"__name__": _read_metric(generator_url), **labels}  # it can show what kind of object has that name
    result = _correlate_with_expression(labels, generator_url, index, correlate)
    is_settled = result.ref is not None and not result.is_about_application
    if is_settled or index.fallback is not DefaultMode.AUTO:
        return result
    return (
        _correlate_without_constants(
            first=result, labels=labels, generator_url=generator_url, index=index, correlate=correlate
        )
        or result
    )


def correlate_among(
    labels: Mapping[str, str], generator_url: str, index: CanaryIndex, correlate: Correlate, refs: Collection[CanaryRef]
) -> CorrelationResult:
    """What an alert that names nothing would mean if exactly these canaries were active."""
    return _correlate_with_expression(
        labels=index.reader.without_external(labels),
        generator_url=generator_url,
        index=index,
        correlate=correlate,
        assumed=refs,
    )


def _correlate_without_constants(
    first: CorrelationResult, labels: Mapping[str, str], generator_url: str, index: CanaryIndex, correlate: Correlate
) -> CorrelationResult | None:
    """``None`` unless a constant of the rule has hidden a matcher that says more than the ``first`` result."""
    names = {label: value for label, value in labels.items() if index.reader.kind(label) in _APPLICATION_NAMES}
    try:
        constants = _Search(names, index, correlate, is_placed=False).find_constants(generator_url)
    except ValueError:
        return None
    if not constants:
        return None
    measured = {label: value for label, value in labels.items() if label not in constants}
    second = _correlate_with_expression(measured, generator_url, index, correlate)
    if second.is_about_application:
        return None
    if named := first.ref or first.stable_of:
        # The constant has named the application, so the matcher only chooses between its versions.
        return second if named in {second.ref, second.stable_of} else None
    return second if second.ref is not None and second.is_exact else None


def _correlate_with_expression(
    labels: Mapping[str, str],
    generator_url: str,
    index: CanaryIndex,
    correlate: Correlate,
    assumed: Collection[CanaryRef] = (),
) -> CorrelationResult:
    by_labels = correlate(labels, ())
    if index.fallback is not DefaultMode.AUTO:
        return by_labels
    if by_labels.exactness is Exactness.PODS and (by_labels.is_exact or by_labels.ref is None):
        return by_labels  # nothing in the expression can be more exact
    if by_labels.ref is not None and by_labels.is_exact:
        return _check_measures_stable(index.identity(by_labels.ref), labels, generator_url, correlate) or by_labels
    is_placed = by_labels.namespace and not index.reader.is_infrastructure(by_labels.namespace)
    search = _Search(labels, index, correlate, is_placed=bool(is_placed), assumed=assumed)
    try:
        expression = read_expression(generator_url)
        found = None if expression is None else search.find(expression)
    except ValueError as error:
        if not by_labels.names_nothing:
            return by_labels
        detail = f"{by_labels.detail}, and the expression cannot be read: {str(error)[:100]}"
        return dataclasses.replace(by_labels, detail=detail)
    if found is None:
        found = search.find_only_active(by_labels, labels, ())
    elif by_labels.reason in _OTHER_PODS and (found.ref is None or found.exactness <= by_labels.exactness):
        return by_labels
    elif by_labels.ref is not None and found.reason not in _OTHER_PODS:
        selects_canary = found.ref == by_labels.ref and not found.is_about_application
        return dataclasses.replace(by_labels, is_about_application=False) if selects_canary else by_labels
    elif not found.names_nothing:
        found = dataclasses.replace(found, detail=f"expression: {found.detail}")
    return dataclasses.replace(found, namespace=found.namespace or by_labels.namespace)


def _find_controller_state(labels: Mapping[str, str], generator_url: str) -> str:
    if controller_state.is_possible(labels, generator_url):
        with contextlib.suppress(ValueError):  # an unreadable expression can measure anything
            return controller_state.find_source(labels, read_expression(generator_url))
    return ""


def _check_measures_stable(
    identity: CanaryIdentity, labels: Mapping[str, str], generator_url: str, correlate: Correlate
) -> CorrelationResult | None:
    """A rule can add the name of the canary as a constant, although each of its selectors reads the stable pods."""
    if not _can_select_stable(identity, generator_url):
        return None
    result = None
    for selector in _list_selectors(generator_url):
        stated = {matcher.label: read_literal(matcher) or "" for matcher in selector.matchers}
        result = correlate({**stated, **labels}, stated)
        if result.ref is not None and identity.stable_versions:
            result = _check_version(identity, stated, is_exact=True) or result
        # With its label `canary`, ingress-nginx counts the requests of the canary for the stable Service.
        if result.reason not in _OTHER_PODS or "canary" in stated:
            return None
    return result


def _can_select_stable(identity: CanaryIdentity, generator_url: str) -> bool:
    """Spares most alerts the parser, which would delay their rollback."""
    label_values = (value for _, value in identity.stable_labels)
    versions = map(without_prefix, identity.stable_versions)
    values = filter(None, (*_STABLE_WORDS, *versions, *label_values, identity.stable_pod_hash))
    return any(value + quote in generator_url for value in values for quote in ('"', "%22"))


def read_expression(generator_url: str) -> Expression | None:
    """``None`` if the URL has no expression, as with Grafana. Raises ValueError."""
    found = _EXPRESSION.search(generator_url)
    if found is not None and len(found[1]) > _MAX_EXPRESSION_LENGTH:
        raise ValueError(f"more than {_MAX_EXPRESSION_LENGTH} characters")
    return None if found is None else _parse(found[1])


def read_literal(matcher: LabelMatcher) -> str | None:
    """The only value that a matcher is meant to select. ``None`` if it selects several."""
    is_literal = matcher.operator == "=" or (matcher.operator == "=~" and _LITERAL_PATTERN.fullmatch(matcher.value))
    return matcher.value.replace("\\.", ".") if is_literal else None


def _read_metric(generator_url: str) -> str:
    return next((selector.metric for selector in _list_selectors(generator_url)), "")


def _list_selectors(generator_url: str) -> list[Selector]:
    try:
        expression = read_expression(generator_url)
    except ValueError:
        return []
    return [] if expression is None else syntax.list_selectors(expression)


@functools.lru_cache(maxsize=32)
def _parse(quoted: str) -> Expression:
    return syntax.parse(urllib.parse.unquote_plus(quoted), checks_patterns=False)


@dataclasses.dataclass(slots=True)
class _Search:
    labels: Mapping[str, str]
    index: CanaryIndex
    correlate: Correlate
    is_placed: bool
    """The labels of the alert name its namespace, so the expression cannot name another one."""
    assumed: Collection[CanaryRef] = ()
    """If not empty, the canaries that count as the active ones."""
    cost: int = 0
    patterns: dict[str, Pattern] = dataclasses.field(default_factory=dict)
    """Those that were compared with a value. The others are never compiled."""

    def find(
        self, expression: Expression, joined: tuple[LabelMatcher, ...] = (), pods: tuple[LabelMatcher, ...] = ()
    ) -> CorrelationResult | None:
        """``None`` if the expression has no selector. Raises ValueError.

        ``joined`` are the namespace matchers of other operands. They limit a selector that has none of its own.
        ``pods`` are the matchers by which other operands choose the pods.
        """
        match expression:
            case Selector():
                inherited = () if self._list_namespace_matchers(expression) else joined
                matchers = (*pods, *expression.matchers, *inherited)
                return self._find_by_selector(dataclasses.replace(expression, matchers=matchers))
            case Subquery():
                return self.find(expression.expression, joined, pods)
            case Call() | Aggregation():
                return next(filter(None, (self.find(one, joined, pods) for one in expression.arguments)), None)
            case Binary():
                pods = pods or self._find_pod_join(expression)
                left = self.find(expression.left, self._find_join(expression) or joined, pods)
                right = self.find(expression.right, joined, pods)
                return _combine(expression.operator, left, right) if left and right else left or right
            case _:
                return None

    def find_constants(self, generator_url: str) -> set[str]:
        """The labels that contradict the matchers of the expression. Raises ValueError."""
        expression = read_expression(generator_url) if self.labels else None
        return set() if expression is None else _constants.find(self.labels, expression, self._matches)

    def _find_pod_join(self, binary: Binary) -> tuple[LabelMatcher, ...]:
        """``errors * on (pod) kube_pod_labels{label_role="canary"}`` has only the errors of the canary."""
        if binary.operator not in {"*", "and"} or binary.matching != "on" or "pod" not in binary.labels:
            return ()
        nodes = list(syntax.iterate_nodes(binary))
        self._spend(len(nodes))
        joins = [node for node in nodes if isinstance(node, Selector) and node.metric == "kube_pod_labels"]
        if len(joins) != 1:
            return ()  # they can select different pods
        return tuple(matcher for matcher in joins[0].matchers if matcher.label.startswith("label_"))

    def _find_join(self, binary: Binary) -> tuple[LabelMatcher, ...]:
        """The namespaces to which the right operand limits the left one."""
        for node in syntax.iterate_nodes(binary.right) if binary.operator != "or" else ():
            self._spend(1)
            if isinstance(node, Selector) and (found := self._list_namespace_matchers(node)):
                if binary.operator != "unless":
                    return found
                is_whole_namespace = len(node.matchers) == 1
                return (dataclasses.replace(found[0], operator=_OPPOSITES[found[0].operator]),) * is_whole_namespace
        return ()

    def _list_namespace_matchers(self, selector: Selector) -> tuple[LabelMatcher, ...]:
        """Without those that name a gateway or an exporter."""
        reader = self.index.reader
        self._spend(len(selector.matchers))
        return tuple(
            one
            for one in selector.matchers
            if reader.is_namespace(one.label)
            and one.value not in _ANY_VALUE
            and not reader.is_infrastructure(one.value)
        )

    def _find_by_selector(self, selector: Selector) -> CorrelationResult:
        reader = self.index.reader
        stated = {}
        patterns = []
        self._spend(_SELECTOR_COST + 2 * len(selector.matchers))
        for one in selector.matchers:
            if one.label in self.labels or (self.is_placed and reader.is_namespace(one.label)):
                continue
            if (value := read_literal(one)) is not None:
                stated[one.label] = value
            elif one.value not in _ANY_VALUE:
                patterns.append(one)
        labels = {"__name__": selector.metric, **stated, **self.labels}
        result = self.correlate(labels, stated)
        if stated.get("canary") == "":
            # These are the requests that ingress-nginx does not send to a canary.
            return canary_index.names_stable('canary=""', [result.ref] if result.ref else [])
        if result.ref is None and patterns and not result.names_nothing:
            result = self._find_by_patterns(labels, stated, patterns) or result
        if result.ref is None:
            return self.find_only_active(result, labels, tuple(patterns))
        identity = self.index.identity(result.ref)
        for matcher in patterns:
            kind = reader.kind(matcher.label)
            fits_stable = kind is None or self._fits(identity, matcher, stable=True)
            if result.is_about_application and not fits_stable and self._fits(identity, matcher):
                result = dataclasses.replace(result, is_about_application=False)
            is_certain = kind is Kind.VERSION or (fits_stable and not self._fits_shared_name(identity, matcher))
            if is_certain and not self._fits(identity, matcher):
                return CorrelationResult(
                    None, Reason.NAMES_ANOTHER_VERSION, f"{_describe(matcher)[:200]} excludes {identity.ref}"
                )
        return _check_version(identity, stated, is_exact=result.is_exact) or result

    def _find_by_patterns(
        self, labels: Mapping[str, str], selected: Collection[str], patterns: Collection[LabelMatcher]
    ) -> CorrelationResult | None:
        """A matcher that fits only the canary, such as ``role!="stable"``, says as much as ``track="canary"``."""
        self._spend(_SELECTOR_COST)
        result = self.correlate({"track": "canary", **labels}, selected)
        if result.ref is None:
            return None
        fits = functools.partial(self._fits, self.index.identity(result.ref))
        is_of_canary = (fits(matcher) and not fits(matcher, stable=True) for matcher in patterns)
        return result if any(is_of_canary) else None

    def find_only_active(
        self, result: CorrelationResult, labels: Mapping[str, str], patterns: tuple[LabelMatcher, ...]
    ) -> CorrelationResult:
        """Replaces the result for an alert that concerns a canary by its name, but does not say which one."""
        assumed = [ref for ref in self.assumed if self.index.is_in(ref, result.namespace)]
        active = assumed if self.assumed else self.index.active(result.namespace)
        if not (result.names_nothing and canary_index.is_canary_alert(labels) and active):
            return result
        fitting = active
        subject = self.index.reader.read(labels)
        selected = labels.keys() - self.labels.keys()
        if len(active) <= _MAX_COMPARED_CANARIES:
            self._spend(len(active) * len(selected))
            fitting, foreign = self._keep_own_pods(active, subject, selected)
            if not fitting:
                return canary_index.foreign_pods(foreign)
            fitting = [ref for ref in fitting if self._fits_all(self.index.identity(ref), patterns, result.namespace)]
        if not fitting:
            return canary_index.unmatched(f"no active canary fits {', '.join(map(_describe, patterns))[:200]}")
        place = f" in namespace {result.namespace}" if result.namespace else ""
        if len(fitting) < len(active):
            place += " that fits the expression" if patterns else " whose pods have its labels"
        description = f"the only active canary{place}" if len(fitting) == 1 else "an alert that names no canary"
        found = canary_index.choose(fitting, description)
        identity = self.index.identity(found.ref or found.candidates[0])
        if stable := self.index.check_pod_labels(identity, subject, selected=selected):
            return stable
        found = dataclasses.replace(found, names_nothing=True, namespace=result.namespace)
        label = self.index.pod_labels.find_other_owner(identity, subject) if found.ref else ""
        if not label:
            return found
        value = subject.own_labels[label]
        stated = f'{label}="{value[:100]}"'
        if label in selected:
            return canary_index.foreign_pods(stated)
        has_pods = value in self.index.pod_labels.values(result.namespace, label)
        if not has_pods and self._points_at(identity, subject, patterns):
            return found
        own = read_value(identity.pod_labels, label)
        return dataclasses.replace(found, other_owner=f'{stated}, but the pods of {identity.ref} have "{own}"')

    def _keep_own_pods(
        self, active: Collection[CanaryRef], subject: Subject, selected: Collection[str]
    ) -> tuple[set[CanaryRef], str]:
        """An owner chooses only canaries whose pods have it. Otherwise, the other labels decide."""
        fitting, foreign = self.index.keep_own_pods(active, subject, selected)
        owners = self.index.pod_labels.list_owners(subject, selected)
        pods = (self.index.identity(ref).pod_labels for ref in fitting)
        if not owners or any(read_value(one, label) == owners[label] for one in pods for label in owners):
            return fitting, foreign
        others = {label: value for label, value in subject.own_labels.items() if label not in owners}
        return self.index.keep_own_pods(active, dataclasses.replace(subject, own_labels=others), selected)

    def _points_at(self, identity: CanaryIdentity, subject: Subject, patterns: tuple[LabelMatcher, ...]) -> bool:
        """Whether the alert is limited to the namespace of the canary, or to canary pods."""
        reader = self.index.reader
        if subject.namespace or any(reader.role(*one) is _roles.Role.CANARY for one in subject.own_labels.items()):
            return True
        return any(reader.is_namespace(one.label) or not self._fits(identity, one, stable=True) for one in patterns)

    def _fits_shared_name(self, identity: CanaryIdentity, matcher: LabelMatcher) -> bool:
        """Whether the matcher fits a stable Service with the name of the application. That excludes no version."""
        if self.index.reader.kind(matcher.label) not in {Kind.SERVICE, Kind.APPLICATION, Kind.ROUTE, Kind.HOST}:
            return False
        shared = (name for (_, name), side in identity.names().items() if side is Side.STABLE_OR_BOTH)
        return any(self._matches(matcher, value) for name in shared for value in (name, *identity.service_hosts(name)))

    def _fits_all(self, identity: CanaryIdentity, patterns: tuple[LabelMatcher, ...], namespace: str) -> bool:
        return all(
            self._fits(identity, matcher) and not self._selects_other_pods(identity, matcher, namespace)
            for matcher in patterns
        )

    def _selects_other_pods(self, identity: CanaryIdentity, matcher: LabelMatcher, namespace: str) -> bool:
        """Whether a regular expression needs a label that the canary's pods lack, and that other pods have."""
        label = matcher.label
        reader = self.index.reader
        if matcher.operator != "=~" or reader.kind(label) or not reader.can_describe_pods(label):
            return False
        if read_value(identity.pod_labels, label):
            return False
        others = self.index.pod_labels.values(namespace, label)
        return any(self._matches(matcher, value) for value in others) and not self._matches(matcher, "")

    def _fits(self, identity: CanaryIdentity, matcher: LabelMatcher, *, stable: bool = False) -> bool:
        """Whether a matcher other than an equality can select the canary pods, or the stable ones."""
        kind = self.index.reader.kind(matcher.label)
        is_negative = matcher.operator.startswith("!")
        self._spend(1 if kind is None else _NAMES_COST)
        own = read_value(identity.pod_labels, matcher.label)
        roles = {self.index.reader.role(matcher.label, word) for word in matcher.value.strip("^()$").split("|")}
        if None not in roles and (is_negative or _roles.Role.CANARY not in roles) and not own:
            # track!="canary" and track=~"stable|primary" mean stable, also if a relabeling adds the label.
            return ((_roles.Role.STABLE if stable else _roles.Role.CANARY) in roles) != is_negative
        if kind is not None and self.index.reader.role(matcher.label, own):
            other = read_value(identity.stable_labels, matcher.label)
            if (fits_canary := self._matches(matcher, own)) != self._matches(matcher, other):
                return fits_canary != stable
        if self.index.reader.is_namespace(matcher.label):
            values = [identity.namespace, identity.ref.namespace]
        elif kind is None:
            pod_labels = dict(identity.pod_labels) | dict(identity.stable_labels if stable else ())
            values = [value for label, value in pod_labels.items() if label == matcher.label]
        else:
            values = list(_list_values(identity, kind, stable=stable))
        results = [self._matches(matcher, value) for value in values]
        if not results:
            return kind is None or is_negative
        return all(results) if is_negative and kind is Kind.VERSION else any(results)

    def _matches(self, matcher: LabelMatcher, value: str) -> bool:
        if "~" not in matcher.operator:
            return (value == matcher.value) is (matcher.operator == "=")
        if matcher.value not in self.patterns:
            self._spend(_COMPILE_COST)
            self.patterns[matcher.value] = Pattern(matcher.value, is_foreign=True)
        pattern = self.patterns[matcher.value]
        self._spend(1 + pattern.estimate_steps(value) // _STEPS_PER_UNIT)
        return pattern.matches(value) is (matcher.operator == "=~")

    def _spend(self, cost: int) -> None:
        """One alert rule must not delay the alerts of others (invariant 12)."""
        self.cost += cost
        if self.cost > _MAX_COST:
            raise ValueError("it has too many selectors or regular expressions")


def _describe(matcher: LabelMatcher) -> str:
    return f'{matcher.label}{matcher.operator}"{matcher.value}"'


def _list_values(identity: CanaryIdentity, kind: Kind, *, stable: bool) -> Iterator[str]:
    """Values that a label of this kind can have for the pods of one version."""
    if kind is Kind.VERSION:
        yield from identity.stable_versions if stable else identity.versions
        return
    pod_hash = (identity.stable_pod_hash if stable else identity.pod_hash) or "5d5d5d5d5d"
    sides = {Side.BOTH, Side.STABLE_OR_BOTH, Side.STABLE} if stable else {Side.BOTH, Side.CANARY}
    for (own_kind, name), side in identity.names().items():
        if side in sides and own_kind is SAME_NAMES.get(kind, kind):
            yield f"{name}-{pod_hash}-xxxxx" if kind is Kind.POD else name
        elif side in sides and (own_kind, kind) == (Kind.SERVICE, Kind.HOST):
            yield from identity.service_hosts(name)
        elif side in sides and own_kind is Kind.BACKEND and kind in {Kind.SERVICE, Kind.CANARY}:
            yield from (f"{name}-80{provider}" for provider in ("", "@kubernetes", "@kubernetescrd"))
            service = name.replace(f"{identity.namespace}-", f"{identity.namespace}_", 1)
            yield f"{service}_wrr_1_{service}_80@kubernetescrd"  # with safeNaming; the route's name is unknown


def _check_version(identity: CanaryIdentity, stated: Mapping[str, str], *, is_exact: bool) -> CorrelationResult | None:
    """If another matcher names the canary, a version that neither side runs decides nothing."""
    stable = set(map(without_prefix, identity.stable_versions))
    running = set(map(without_prefix, identity.versions))
    for label in ALERT_VERSION_LABELS if identity.has_version else ():
        version = stated.get(label, "")
        if _roles.read(label, version) is _roles.Role.CANARY and version not in stable:
            continue
        is_decisive = not (is_exact and stable) or without_prefix(version) in stable
        if is_decisive and version not in UNKNOWN_VALUES and without_prefix(version) not in running:
            detail = f'{label}="{version}", but {identity.ref} runs {", ".join(sorted(identity.versions))}'
            return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail)
    return None


def _combine(operator: str, left: CorrelationResult, right: CorrelationResult) -> CorrelationResult:
    """The left operand is the measurement. The right one is a condition, a total, or a version to compare with."""
    if operator == "unless" or right.names_nothing:
        return left
    is_comparison = operator in syntax.COMPARISONS or operator in {"-", "/"}
    if left.names_nothing:
        return left if is_comparison and right.reason in _OTHER_PODS else right
    if operator == "and" or left.ref == right.ref:
        return left
    if is_comparison and right.ref is None:
        return left
    if is_comparison and left.ref is None:
        return right if (right.is_exact or right.names_pods) and left.reason in _OTHER_PODS else left
    candidates = tuple(sorted(one.ref for one in (left, right) if one.ref is not None))
    detail = f"its operands differ: {left.detail}; {right.detail}"[:300]
    return CorrelationResult(None, Reason.AMBIGUOUS, detail, candidates=candidates)
