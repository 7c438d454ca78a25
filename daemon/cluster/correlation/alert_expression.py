"""Finds the canary of an alert whose labels do not suffice: by its expression, or as the only active canary.

- Prometheus puts the expression of the rule into ``generatorURL``. Pullback never requests this URL.
- The equality matchers of each selector count like labels.
- The other matchers, called *patterns* here, can choose between canaries, and between a canary and its stable version.
- An alert named ``Canary…`` that names nothing means the only active canary that fits its labels and its expression.
- A label such as ``team`` can say whose pods fail, or only who is paged. So it excludes no canary, and a contradiction
  is a doubt.
- An alert about the state of the controller is no evidence of harm, and means no canary.
- The search in one expression has a limited cost, because one rule must not delay the alerts of others (invariant 12).

For example, the alert of ``sum(rate(errors{version="v2"}[5m]))`` has no labels, but means the canary that runs ``v2``.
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
"""``CanaryIndex.correlate`` with the arguments ``labels`` and ``selected``."""

_EXPRESSION = re.compile(r"[?&](?:g0\.)?expr=([^&#]+)")
"""Finds the quoted expression in a ``generatorURL``."""
_MAX_EXPRESSION_LENGTH = 16 * 1024
"""The most characters that a quoted expression may have. A longer one is not parsed."""
_LITERAL_PATTERN = re.compile(r"(?:[\w.-]|\\\.)+")
"""Matches a regular expression that is meant to select one value, such as ``cart-canary`` or ``v1.2``."""
_ANY_VALUE = frozenset({"", ".*", ".+"})
"""Values of a matcher that name nothing in particular."""
_OPPOSITES = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}
"""For each operator of a matcher, the one that selects all other series."""
_OTHER_PODS = frozenset({Reason.NAMES_STABLE, Reason.NAMES_ANOTHER_VERSION})
"""The reasons which say that an alert is about another version than that of the canary."""
_APPLICATION_NAMES = frozenset({Kind.SERVICE, Kind.APPLICATION, Kind.WORKLOAD})
"""The kinds of labels that a rule often sets to the name of the application, for the routes of Alertmanager."""
_STABLE_WORDS = tuple(word for word, role in _roles.WORDS.items() if role is _roles.Role.STABLE)
"""The words for the role of the stable version, such as ``primary``."""
_MAX_COMPARED_CANARIES = 50
"""The most active canaries among which regular expressions choose. It has a limit because each canary is compared."""
_MAX_COST = 5_000
"""The units of work that the search in one expression may spend. One unit takes a few microseconds."""
_SELECTOR_COST = 25
"""The units for one search in the index with the labels of a selector."""
_COMPILE_COST = 300
"""The units for compiling one regular expression. So one search compiles at most 16."""
_NAMES_COST = 5
"""The units for listing the names of one canary, to compare a pattern with them."""
_STEPS_PER_UNIT = 500
"""How many estimated steps of a regular expression cost one unit."""


def correlate_alert(
    labels: Mapping[str, str], generator_url: str, index: CanaryIndex, correlate: Correlate
) -> CorrelationResult:
    """Returns the canary that an alert means by its labels and its expression, or the reason why there is none."""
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

    without_constants = _correlate_without_constants(
        first=result, labels=labels, generator_url=generator_url, index=index, correlate=correlate
    )
    return without_constants or result


def correlate_among(
    labels: Mapping[str, str], generator_url: str, index: CanaryIndex, correlate: Correlate, refs: Collection[CanaryRef]
) -> CorrelationResult:
    """Returns what an alert that names nothing would mean if exactly the canaries ``refs`` were active."""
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
    """Correlates the alert again, without the labels that its rule has added as constants.

    Returns ``None`` unless a constant has hidden a matcher that says more than the ``first`` result. For example, a
    rule measures ``errors{service="cart-canary"}`` and sets ``service: cart``. Only the matcher names the canary pods.
    """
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
    """Correlates the labels, and searches the expression if they leave something open.

    ``assumed``, if not empty, are the canaries that count as the active ones.
    """
    by_labels = correlate(labels, ())
    if index.fallback is not DefaultMode.AUTO:
        return by_labels
    if by_labels.exactness is Exactness.PODS and (by_labels.is_exact or by_labels.ref is None):
        return by_labels  # nothing in the expression can be more exact
    if by_labels.ref is not None and by_labels.is_exact:
        return _check_measures_stable(index.identity(by_labels.ref), labels, generator_url, correlate) or by_labels

    is_placed = bool(by_labels.namespace) and not index.reader.is_infrastructure(by_labels.namespace)
    search = _Search(labels, index, correlate, is_placed=is_placed, assumed=assumed)
    try:
        expression = read_expression(generator_url)
        by_expression = None if expression is None else search.find(expression)
    except ValueError as error:
        return _explain_unreadable(by_labels, error)

    if by_expression is None:
        return _inherit_namespace(search.find_only_active(by_labels, labels, ()), by_labels)
    return _choose_result(by_labels, by_expression)


def _explain_unreadable(by_labels: CorrelationResult, error: ValueError) -> CorrelationResult:
    """Returns the result of the labels. If they name nothing, its detail also says why the expression is of no help."""
    if not by_labels.names_nothing:
        return by_labels
    detail = f"{by_labels.detail}, and the expression cannot be read: {str(error)[:100]}"
    return dataclasses.replace(by_labels, detail=detail)


def _choose_result(by_labels: CorrelationResult, by_expression: CorrelationResult) -> CorrelationResult:
    """Chooses between the result of the labels and that of the expression.

    - If the labels name another version, the expression overrules them only if it names a canary more exactly.
    - If the labels name a canary, the expression overrules them only if it names another version. It can also show
      that the alert is about the canary pods, and not about the whole application.
    - Otherwise, the expression decides.
    """
    if by_labels.reason in _OTHER_PODS:
        is_more_exact = by_expression.ref is not None and by_expression.exactness > by_labels.exactness
        if not is_more_exact:
            return by_labels

    if by_labels.ref is not None and by_expression.reason not in _OTHER_PODS:
        selects_canary = by_expression.ref == by_labels.ref and not by_expression.is_about_application
        return dataclasses.replace(by_labels, is_about_application=False) if selects_canary else by_labels

    if not by_expression.names_nothing:
        by_expression = dataclasses.replace(by_expression, detail=f"expression: {by_expression.detail}")
    return _inherit_namespace(by_expression, by_labels)


def _inherit_namespace(result: CorrelationResult, by_labels: CorrelationResult) -> CorrelationResult:
    """Gives a result that has no namespace the one that the labels name."""
    return dataclasses.replace(result, namespace=result.namespace or by_labels.namespace)


def _find_controller_state(labels: Mapping[str, str], generator_url: str) -> str:
    """Returns what shows that the alert measures only the state of the controller. Empty if nothing does."""
    if controller_state.is_possible(labels, generator_url):
        with contextlib.suppress(ValueError):  # an unreadable expression can measure anything
            return controller_state.find_source(labels, read_expression(generator_url))
    return ""


def _check_measures_stable(
    identity: CanaryIdentity, labels: Mapping[str, str], generator_url: str, correlate: Correlate
) -> CorrelationResult | None:
    """Returns a refusal if each selector of the expression reads another version than the canary, and else ``None``.

    A rule can add the name of the canary as a constant, although it measures the stable pods.
    """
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
    """Whether a quoted value in the URL ends with a word, a version, a label or the hash of the stable pods.

    This search in the text spares most alerts the parser, which would delay their rollback.
    """
    label_values = (value for _, value in identity.stable_labels)
    versions = map(without_prefix, identity.stable_versions)
    values = filter(None, (*_STABLE_WORDS, *versions, *label_values, identity.stable_pod_hash))
    return any(value + quote in generator_url for value in values for quote in ('"', "%22"))


def read_expression(generator_url: str) -> Expression | None:
    """Returns the expression in a ``generatorURL``, or ``None`` if the URL has none, as with Grafana.

    Raises ValueError if the expression is too long or invalid.
    """
    found = _EXPRESSION.search(generator_url)
    if found is None:
        return None
    if len(found[1]) > _MAX_EXPRESSION_LENGTH:
        raise ValueError(f"more than {_MAX_EXPRESSION_LENGTH} characters")
    return _parse(found[1])


def read_literal(matcher: LabelMatcher) -> str | None:
    """Returns the only value that a matcher is meant to select, or ``None`` if it selects several."""
    is_literal = matcher.operator == "=" or (matcher.operator == "=~" and _LITERAL_PATTERN.fullmatch(matcher.value))
    return matcher.value.replace("\\.", ".") if is_literal else None


def _read_metric(generator_url: str) -> str:
    """Returns the metric of the first selector in the expression. Empty if there is none."""
    return next((selector.metric for selector in _list_selectors(generator_url)), "")


def _list_selectors(generator_url: str) -> list[Selector]:
    """Lists the selectors of the expression. An unreadable expression has none."""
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
    """One search in the expression of an alert with these ``labels``.

    Each step adds to ``cost``, and raises ValueError if that exceeds ``_MAX_COST``.
    """

    labels: Mapping[str, str]
    index: CanaryIndex
    correlate: Correlate
    is_placed: bool
    """Whether the labels of the alert name its namespace, so that the expression cannot name another one."""
    assumed: Collection[CanaryRef] = ()
    """The canaries that count as the active ones. Empty for those that really are active."""
    cost: int = 0
    """The units of work that the search has spent."""
    patterns: dict[str, Pattern] = dataclasses.field(default_factory=dict)
    """The regular expressions that were compared with a value. The others are never compiled."""

    def find(
        self, expression: Expression, joined: tuple[LabelMatcher, ...] = (), pods: tuple[LabelMatcher, ...] = ()
    ) -> CorrelationResult | None:
        """Returns what the expression means, or ``None`` if it has no selector. Raises ValueError.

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
                results = (self.find(argument, joined, pods) for argument in expression.arguments)
                return next(filter(None, results), None)
            case Binary():
                pods = pods or self._find_pod_join(expression)
                left = self.find(expression.left, self._find_join(expression) or joined, pods)
                right = self.find(expression.right, joined, pods)
                if left is None or right is None:
                    return left or right
                return _combine(expression.operator, left, right)
            case _:
                return None

    def find_constants(self, generator_url: str) -> set[str]:
        """Returns the labels that contradict the matchers of the expression. Raises ValueError."""
        expression = read_expression(generator_url) if self.labels else None
        return set() if expression is None else _constants.find(self.labels, expression, self._matches)

    # -- how one operand limits another

    def _find_pod_join(self, binary: Binary) -> tuple[LabelMatcher, ...]:
        """Returns the matchers by which a join with ``kube_pod_labels`` chooses the pods.

        ``errors * on (pod) kube_pod_labels{label_role="canary"}`` has only the errors of the canary.
        """
        joins_on_pod = binary.operator in {"*", "and"} and binary.matching == "on" and "pod" in binary.labels
        if not joins_on_pod:
            return ()

        nodes = list(syntax.iterate_nodes(binary))
        self._spend(len(nodes))
        joins = [node for node in nodes if isinstance(node, Selector) and node.metric == "kube_pod_labels"]
        if len(joins) != 1:
            return ()  # several can select different pods
        return tuple(matcher for matcher in joins[0].matchers if matcher.label.startswith("label_"))

    def _find_join(self, binary: Binary) -> tuple[LabelMatcher, ...]:
        """Returns the matchers for the namespaces to which the right operand limits the left one.

        The first selector with a namespace decides:

            errors and up{namespace="shop"}                  namespace="shop"
            errors unless up{namespace="shop"}               namespace!="shop"
            errors unless up{namespace="shop", app="web"}    none, because a part of ``shop`` stays
            errors or up{namespace="shop"}                   none
        """
        if binary.operator == "or":
            return ()

        for node in syntax.iterate_nodes(binary.right):
            self._spend(1)
            if not isinstance(node, Selector):
                continue
            namespaces = self._list_namespace_matchers(node)
            if not namespaces:
                continue
            if binary.operator != "unless":
                return namespaces
            is_whole_namespace = len(node.matchers) == 1
            return (_negate(namespaces[0]),) if is_whole_namespace else ()
        return ()

    def _list_namespace_matchers(self, selector: Selector) -> tuple[LabelMatcher, ...]:
        """Lists the matchers that limit a selector to namespaces, except that of a gateway or an exporter."""
        reader = self.index.reader
        self._spend(len(selector.matchers))
        return tuple(
            matcher
            for matcher in selector.matchers
            if reader.is_namespace(matcher.label)
            and matcher.value not in _ANY_VALUE
            and not reader.is_infrastructure(matcher.value)
        )

    # -- what one selector means

    def _find_by_selector(self, selector: Selector) -> CorrelationResult:
        """Returns what one selector means, together with the labels of the alert."""
        self._spend(_SELECTOR_COST + 2 * len(selector.matchers))
        stated, patterns = self._split_matchers(selector)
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
            result = self._apply_pattern(result, identity, matcher)
            if result.ref is None:
                return result
        return _check_version(identity, stated, is_exact=result.is_exact) or result

    def _split_matchers(self, selector: Selector) -> tuple[dict[str, str], list[LabelMatcher]]:
        """Returns the labels for which a selector states one value, and its patterns.

        The labels of the alert outrank the expression, so a matcher for one of them is left out.
        """
        stated = {}
        patterns = []
        for matcher in selector.matchers:
            if matcher.label in self.labels or (self.is_placed and self.index.reader.is_namespace(matcher.label)):
                continue
            if (value := read_literal(matcher)) is not None:
                stated[matcher.label] = value
            elif matcher.value not in _ANY_VALUE:
                patterns.append(matcher)
        return stated, patterns

    def _apply_pattern(
        self, result: CorrelationResult, identity: CanaryIdentity, matcher: LabelMatcher
    ) -> CorrelationResult:
        """Returns a ``result`` that names a canary, corrected by one pattern.

        - A pattern that fits only the canary shows that the alert is not about the whole application.
        - A pattern that does not fit the canary excludes it if its label is a version or names no object. With
          another label, it must also fit the stable pods, and no name that both versions share.
        """
        kind = self.index.reader.kind(matcher.label)
        fits_stable = kind is None or self._fits(identity, matcher, stable=True)
        if result.is_about_application and not fits_stable and self._fits(identity, matcher):
            result = dataclasses.replace(result, is_about_application=False)

        can_exclude = kind is Kind.VERSION or (fits_stable and not self._fits_shared_name(identity, matcher))
        if can_exclude and not self._fits(identity, matcher):
            detail = f"{_describe(matcher)[:200]} excludes {identity.ref}"
            return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail)
        return result

    def _find_by_patterns(
        self, labels: Mapping[str, str], selected: Collection[str], patterns: Collection[LabelMatcher]
    ) -> CorrelationResult | None:
        """Returns the canary that the labels name if a pattern fits only its pods, and otherwise ``None``.

        Such a pattern, for example ``role!="stable"``, says as much as ``track="canary"``.
        """
        self._spend(_SELECTOR_COST)
        result = self.correlate({"track": "canary", **labels}, selected)
        if result.ref is None:
            return None
        fits = functools.partial(self._fits, self.index.identity(result.ref))
        is_of_canary = (fits(matcher) and not fits(matcher, stable=True) for matcher in patterns)
        return result if any(is_of_canary) else None

    # -- the only active canary

    def find_only_active(
        self, result: CorrelationResult, labels: Mapping[str, str], patterns: tuple[LabelMatcher, ...]
    ) -> CorrelationResult:
        """Finds the canary of an alert that concerns a canary by its name, but does not say which one.

        Any other alert keeps its ``result``, and so does this one while no canary is active.
        """
        namespace = result.namespace
        active = self._list_active(namespace)
        if not (result.names_nothing and canary_index.is_canary_alert(labels) and active):
            return result

        subject = self.index.reader.read(labels)
        selected = labels.keys() - self.labels.keys()
        fitting = active
        if len(active) <= _MAX_COMPARED_CANARIES:
            self._spend(len(active) * len(selected))
            fitting, foreign_label = self._keep_own_pods(active, subject, selected)
            if not fitting:
                return canary_index.foreign_pods(foreign_label)
            fitting = [ref for ref in fitting if self._fits_all(self.index.identity(ref), patterns, namespace)]
        if not fitting:
            return canary_index.unmatched(f"no active canary fits {', '.join(map(_describe, patterns))[:200]}")

        description = _describe_choice(len(fitting), len(active), namespace, has_patterns=bool(patterns))
        found = canary_index.choose(fitting, description)
        identity = self.index.identity(found.ref or found.candidates[0])
        if about_stable := self.index.check_pod_labels(identity, subject, selected=selected):
            return about_stable

        found = dataclasses.replace(found, names_nothing=True, namespace=namespace)
        if found.ref is None:
            return found
        return self._check_owner(found, identity, subject, selected=selected, patterns=patterns)

    def _list_active(self, namespace: str) -> Collection[CanaryRef]:
        if self.assumed:
            return [ref for ref in self.assumed if self.index.is_in(ref, namespace)]
        return self.index.active(namespace)

    def _check_owner(
        self,
        found: CorrelationResult,
        identity: CanaryIdentity,
        subject: Subject,
        *,
        selected: Collection[str],
        patterns: tuple[LabelMatcher, ...],
    ) -> CorrelationResult:
        """Returns ``found``, corrected by a label such as ``team`` that the canary's pods have with another value.

        For example, the pods have ``team=shop``, and the alert has ``team="oncall"``:

        - If the expression selects that team, the alert is about other pods.
        - If no pods have that team, and the alert points at the canary, the label only says who is paged.
        - Otherwise the alert means the canary, with a doubt in ``other_owner``.
        """
        label = self.index.pod_labels.find_other_owner(identity, subject)
        if not label:
            return found

        value = subject.own_labels[label]
        stated = f'{label}="{value[:100]}"'
        if label in selected:
            return canary_index.foreign_pods(stated)

        owner_has_pods = value in self.index.pod_labels.values(found.namespace, label)
        if not owner_has_pods and self._points_at(identity, subject, patterns):
            return found

        own = read_value(identity.pod_labels, label)
        return dataclasses.replace(found, other_owner=f'{stated}, but the pods of {identity.ref} have "{own}"')

    def _keep_own_pods(
        self, active: Collection[CanaryRef], subject: Subject, selected: Collection[str]
    ) -> tuple[set[CanaryRef], str]:
        """Returns the canaries whose pods the labels can mean, and a label that has excluded another canary.

        An owner, such as ``team``, chooses only if the pods of a fitting canary have it. Otherwise, the other labels
        decide.
        """
        fitting, foreign_label = self.index.keep_own_pods(active, subject, selected)
        owners = self.index.pod_labels.list_owners(subject, selected)
        if not owners:
            return fitting, foreign_label

        for ref in fitting:
            pod_labels = self.index.identity(ref).pod_labels
            if any(read_value(pod_labels, label) == owner for label, owner in owners.items()):
                return fitting, foreign_label

        others = {label: value for label, value in subject.own_labels.items() if label not in owners}
        return self.index.keep_own_pods(active, dataclasses.replace(subject, own_labels=others), selected)

    def _points_at(self, identity: CanaryIdentity, subject: Subject, patterns: tuple[LabelMatcher, ...]) -> bool:
        """Whether the alert is limited to the namespace of the canary, or to canary pods."""
        reader = self.index.reader
        if subject.namespace:
            return True
        if any(reader.role(label, value) is _roles.Role.CANARY for label, value in subject.own_labels.items()):
            return True
        return any(
            reader.is_namespace(matcher.label) or not self._fits(identity, matcher, stable=True) for matcher in patterns
        )

    # -- whether a pattern fits

    def _fits_shared_name(self, identity: CanaryIdentity, matcher: LabelMatcher) -> bool:
        """Whether the matcher fits a stable Service with the name of the application. That excludes no version."""
        if self.index.reader.kind(matcher.label) not in {Kind.SERVICE, Kind.APPLICATION, Kind.ROUTE, Kind.HOST}:
            return False
        shared = (name for (_, name), side in identity.names().items() if side is Side.STABLE_OR_BOTH)
        return any(self._matches(matcher, value) for name in shared for value in (name, *identity.service_hosts(name)))

    def _fits_all(self, identity: CanaryIdentity, patterns: tuple[LabelMatcher, ...], namespace: str) -> bool:
        """Whether all patterns can select the pods of this canary, and none needs a label of other pods."""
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
        """Whether a pattern can select the canary pods. With ``stable``, whether it can select the stable ones."""
        reader = self.index.reader
        kind = reader.kind(matcher.label)
        self._spend(1 if kind is None else _NAMES_COST)
        canary_value = read_value(identity.pod_labels, matcher.label)

        # A pattern of words for roles needs no label on the pods, because a relabeling can add it.
        if not canary_value and (roles := self._read_selected_roles(matcher)) is not None:
            return (_roles.Role.STABLE if stable else _roles.Role.CANARY) in roles

        # The pods can have a word for their role in place of a name, as in deployment="canary".
        if kind is not None and reader.role(matcher.label, canary_value):
            fits_canary = self._matches(matcher, canary_value)
            fits_stable = self._matches(matcher, read_value(identity.stable_labels, matcher.label))
            if fits_canary != fits_stable:
                return fits_stable if stable else fits_canary

        return self._fits_known_values(identity, matcher, kind, stable=stable)

    def _read_selected_roles(self, matcher: LabelMatcher) -> set[_roles.Role] | None:
        """Returns the roles that a pattern of words for roles selects, or ``None`` if its words do not decide that.

        ``track!="canary"`` and ``track=~"stable|primary"`` select stable. ``track=~"canary|preview"`` does not decide,
        because the pods of another canary can have that label.
        """
        roles = set()
        for word in matcher.value.strip("^()$").split("|"):
            role = self.index.reader.role(matcher.label, word)
            if role is None:
                return None
            roles.add(role)

        if matcher.operator.startswith("!"):
            return {_roles.Role.CANARY, _roles.Role.STABLE} - roles
        return None if _roles.Role.CANARY in roles else roles

    def _fits_known_values(
        self, identity: CanaryIdentity, matcher: LabelMatcher, kind: Kind | None, *, stable: bool
    ) -> bool:
        """Whether a pattern fits the values that its label can have for the pods of one version.

        One fitting value is enough, except if the pattern excludes a version: ``version!="v2"`` does not fit pods that
        run ``v2`` beside a sidecar ``1.4``.
        """
        if self.index.reader.is_namespace(matcher.label):
            values = [identity.namespace, identity.ref.namespace]
        elif kind is None:
            pod_labels = dict(identity.pod_labels) | dict(identity.stable_labels if stable else ())
            values = [pod_labels[matcher.label]] if matcher.label in pod_labels else []
        else:
            values = list(_list_values(identity, kind, stable=stable))

        is_negative = matcher.operator.startswith("!")
        if not values:
            return kind is None or is_negative
        results = [self._matches(matcher, value) for value in values]
        return all(results) if is_negative and kind is Kind.VERSION else any(results)

    def _matches(self, matcher: LabelMatcher, value: str) -> bool:
        """Whether a matcher selects this value. A regular expression is compiled at its first use."""
        if "~" not in matcher.operator:
            return (value == matcher.value) is (matcher.operator == "=")
        if matcher.value not in self.patterns:
            self._spend(_COMPILE_COST)
            self.patterns[matcher.value] = Pattern(matcher.value, is_foreign=True)
        pattern = self.patterns[matcher.value]
        self._spend(1 + pattern.estimate_steps(value) // _STEPS_PER_UNIT)
        return pattern.matches(value) is (matcher.operator == "=~")

    def _spend(self, cost: int) -> None:
        """Adds to the cost of the search, and raises ValueError if that exceeds the limit.

        One alert rule must not delay the alerts of others (invariant 12).
        """
        self.cost += cost
        if self.cost > _MAX_COST:
            raise ValueError("it has too many selectors or regular expressions")


def _describe(matcher: LabelMatcher) -> str:
    return f'{matcher.label}{matcher.operator}"{matcher.value}"'


def _negate(matcher: LabelMatcher) -> LabelMatcher:
    return dataclasses.replace(matcher, operator=_OPPOSITES[matcher.operator])


def _describe_choice(fitting_count: int, active_count: int, namespace: str, *, has_patterns: bool) -> str:
    """Says for people how an alert that names no canary was matched."""
    if fitting_count != 1:
        return "an alert that names no canary"
    place = f" in namespace {namespace}" if namespace else ""
    if fitting_count < active_count:
        place += " that fits the expression" if has_patterns else " whose pods have its labels"
    return f"the only active canary{place}"


def _list_values(identity: CanaryIdentity, kind: Kind, *, stable: bool) -> Iterator[str]:
    """Yields the values that a label of this kind can have for the pods of one version.

    Made-up parts stand for what is unknown, so a pod of the workload ``cart`` is ``cart-5d5d5d5d5d-xxxxx``.
    """
    if kind is Kind.VERSION:
        yield from identity.stable_versions if stable else identity.versions
        return

    pod_hash = (identity.stable_pod_hash if stable else identity.pod_hash) or "5d5d5d5d5d"
    sides = {Side.BOTH, Side.STABLE_OR_BOTH, Side.STABLE} if stable else {Side.BOTH, Side.CANARY}
    for (own_kind, name), side in identity.names().items():
        if side not in sides:
            continue
        if own_kind is SAME_NAMES.get(kind, kind):
            yield f"{name}-{pod_hash}-xxxxx" if kind is Kind.POD else name
        elif own_kind is Kind.SERVICE and kind is Kind.HOST:
            yield from identity.service_hosts(name)
        elif own_kind is Kind.BACKEND and kind in {Kind.SERVICE, Kind.CANARY}:
            yield from _list_gateway_names(name, identity.namespace)


def _list_gateway_names(backend: str, namespace: str) -> Iterator[str]:
    """Yields the names that ingress-nginx and Traefik can give the backend ``NAMESPACE-SERVICE``."""
    for provider in ("", "@kubernetes", "@kubernetescrd"):
        yield f"{backend}-80{provider}"
    service = backend.replace(f"{namespace}-", f"{namespace}_", 1)
    yield f"{service}_wrr_1_{service}_80@kubernetescrd"  # with safeNaming; the route's name is unknown


def _check_version(identity: CanaryIdentity, stated: Mapping[str, str], *, is_exact: bool) -> CorrelationResult | None:
    """Returns a refusal if a selector states a version that the canary does not run, and otherwise ``None``.

    ``is_exact`` says that another matcher names the canary pods. A version that neither side runs then decides nothing,
    if that of stable is known. For example, stable runs ``v1`` and the canary ``v2``. ``version="v1"`` is always
    refused, and ``version="v7"`` only without ``is_exact``.
    """
    if not identity.has_version:
        return None

    stable = set(map(without_prefix, identity.stable_versions))
    running = set(map(without_prefix, identity.versions))
    refuses_only_stable = is_exact and bool(stable)
    for label in ALERT_VERSION_LABELS:
        version = stated.get(label, "")
        is_word_for_canary = _roles.read(label, version) is _roles.Role.CANARY and version not in stable
        if is_word_for_canary or version in UNKNOWN_VALUES:
            continue
        number = without_prefix(version)
        if number in running or (refuses_only_stable and number not in stable):
            continue
        detail = f'{label}="{version}", but {identity.ref} runs {", ".join(sorted(identity.versions))}'
        return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail)
    return None


def _combine(operator: str, left: CorrelationResult, right: CorrelationResult) -> CorrelationResult:
    """Returns what a binary expression means, from the results of its operands.

    The left operand is the measurement. The right one is a condition, a total, or a version to compare with. In these
    examples, each word stands for a selector of those pods:

        canary > 2 * stable    the canary
        stable < canary        the canary
        stable and canary      stable
        canary + stable        ambiguous
    """
    if operator == "unless" or right.names_nothing:
        return left

    is_comparison = operator in syntax.COMPARISONS or operator in {"-", "/"}
    if left.names_nothing:
        is_compared_with_other_version = is_comparison and right.reason in _OTHER_PODS
        return left if is_compared_with_other_version else right

    if operator == "and" or left.ref == right.ref:
        return left
    if is_comparison and right.ref is None:
        return left
    if is_comparison and left.ref is None:
        is_canary_on_right = left.reason in _OTHER_PODS and (right.is_exact or right.names_pods)
        return right if is_canary_on_right else left

    candidates = tuple(sorted(operand.ref for operand in (left, right) if operand.ref is not None))
    detail = f"its operands differ: {left.detail}; {right.detail}"[:300]
    return CorrelationResult(None, Reason.AMBIGUOUS, detail, candidates=candidates)
