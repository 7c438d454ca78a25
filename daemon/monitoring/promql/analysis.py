"""Finds the windows, the thresholds and the labels of PromQL expressions.

Selectors of recorded series are replaced by the expressions of their recording rules, if these are known.
"""

import dataclasses
import math
from collections.abc import Iterable, Iterator, Mapping

from daemon.monitoring.promql.syntax import (
    COMPARISONS,
    SET_OPERATORS,
    Aggregation,
    Binary,
    Call,
    Expression,
    Number,
    Selector,
    Subquery,
    Text,
    iterate_nodes,
)

type Recordings = Mapping[str, Expression]
"""Expressions of the recording rules, by the names of their series."""

_REVERSED = {">": "<", "<": ">", ">=": "<=", "<=": ">="}
_SCALE_PRESERVING = frozenset({"abs", "round", "clamp_max", "clamp_min", "clamp", "label_replace"})


# -- nodes


def iterate_expanded(
    expression: Expression, recordings: Recordings, expanded: frozenset[str] = frozenset()
) -> Iterator[Expression]:
    """Yields all nodes of an expression, and those of the recording rules that it uses. The rules of the series in
    ``expanded`` are left out."""
    for one in iterate_nodes(expression):
        yield one
        if isinstance(one, Selector) and one.metric in recordings and one.metric not in expanded:
            yield from iterate_expanded(recordings[one.metric], recordings, expanded | {one.metric})


def find_selectors(expression: Expression, recordings: Recordings) -> list[Selector]:
    return [one for one in iterate_expanded(expression, recordings) if isinstance(one, Selector)]


def find_selected_values(expression: Expression) -> dict[str, str]:
    """The label values that all selectors require."""
    required = [
        {(one.label, one.value) for one in selector.matchers if one.operator == "="}
        for selector in find_selectors(expression, {})
    ]
    return dict(set.intersection(*required)) if required else {}


def find_windows(expression: Expression, recordings: Recordings) -> list[float]:
    """The length in seconds of every range and subquery in an expression."""
    found = [one.window for one in find_selectors(expression, recordings) if one.window is not None]
    return found + [one.window for one in iterate_expanded(expression, recordings) if isinstance(one, Subquery)]


def is_quantile(expression: Expression, recordings: Recordings) -> bool:
    return any(
        isinstance(one, Call) and one.function == "histogram_quantile"
        for one in iterate_expanded(expression, recordings)
    )


# -- thresholds


@dataclasses.dataclass(frozen=True, slots=True)
class Threshold:
    """A comparison ``measured operator value``."""

    measured: Expression
    operator: str
    value: float


def find_thresholds(expression: Expression) -> list[Threshold]:
    """All comparisons with a number, also those that only require enough samples."""
    found = []
    for one in iterate_nodes(expression):
        if not isinstance(one, Binary) or one.operator not in COMPARISONS:
            continue
        if (value := evaluate_constant(one.right)) is not None:
            found.append(Threshold(one.left, one.operator, value))
        elif (value := evaluate_constant(one.left)) is not None:
            found.append(Threshold(one.right, _REVERSED.get(one.operator, one.operator), value))
    return found


def find_error_threshold(expression: Expression, recordings: Recordings) -> float | None:
    """The error rate (0 to 1) above which the expression is true. None if it does not measure one."""
    for one in find_thresholds(expression):
        scale = find_scale(one.measured, recordings)
        if scale is None:
            continue
        fraction = one.value / scale
        if one.operator in {">", ">="} and 0 <= fraction < 1:
            return fraction
        if one.operator in {"<", "<="} and 0 < fraction <= 1:
            return round(1 - fraction, 12)  # the expression measures successful requests
    return None


@dataclasses.dataclass(frozen=True, slots=True)
class ErrorCondition:
    """An error rate (0 to 1) over a window in seconds."""

    threshold: float
    window: float

    def seconds_at(self, error_rate: float) -> float:
        """The seconds from the first failed request until the condition is true. Infinite if it never becomes true."""
        return self.window * self.threshold / error_rate if self.threshold < error_rate else math.inf


def find_error_condition(expression: Expression, recordings: Recordings, error_rate: float) -> ErrorCondition | None:
    """The condition that decides when the alert fires: the first one of ``or``, and the last one of ``and``."""
    match expression:
        case Binary(operator="or" | "and" | "unless"):
            sides = (expression.left,) if expression.operator == "unless" else (expression.left, expression.right)
            found = filter(None, (find_error_condition(one, recordings, error_rate) for one in sides))
            ordered = sorted(found, key=lambda one: (one.seconds_at(error_rate), one.threshold))
            return ordered[0 if expression.operator == "or" else -1] if ordered else None
        case Aggregation(arguments=(*_, inner)):
            return find_error_condition(inner, recordings, error_rate)
        case _:
            threshold = find_error_threshold(expression, recordings)
            window = max(find_windows(expression, recordings), default=0.0)
            return None if threshold is None else ErrorCondition(threshold, window)


def compares_measurements(expression: Expression) -> bool:
    """Whether two measurements are compared with each other, possibly with a factor."""
    return any(
        isinstance(one, Binary) and one.operator in COMPARISONS and not is_scalar(one.left) and not is_scalar(one.right)
        for one in iterate_nodes(expression)
    )


def find_scale(measured: Expression, recordings: Recordings) -> float | None:
    """The value that stands for "all" in a measurement: 1 for a ratio, 100 for a percentage. None for other
    measurements."""
    match measured:
        case Selector() if measured.metric in recordings:
            others = {name: one for name, one in recordings.items() if name != measured.metric}
            return find_scale(recordings[measured.metric], others)
        case Binary(operator="/"):
            divisor = evaluate_constant(measured.right)
            scale = find_scale(measured.left, recordings)
            if divisor:
                return None if scale is None else scale / divisor
            is_constant = evaluate_constant(measured.left) is not None
            return None if is_constant else (scale or _find_factor(measured.left))
        case Binary(operator="*"):
            for factor, other in ((measured.left, measured.right), (measured.right, measured.left)):
                if (value := evaluate_constant(factor)) is not None:
                    scale = find_scale(other, recordings)
                    return None if scale is None else scale * abs(value)
            return None
        case Binary(operator="+" | "-"):
            return find_scale(measured.left, recordings) or find_scale(measured.right, recordings)
        case Binary(operator="and" | "unless" | "or"):
            return find_scale(measured.left, recordings)
        case Binary() if measured.operator in COMPARISONS:
            return find_scale(measured.right if is_scalar(measured.left) else measured.left, recordings)
        case Call() if measured.function in _SCALE_PRESERVING:
            return find_scale(measured.arguments[0], recordings) if measured.arguments else None
        case Aggregation(operator="max" | "min" | "avg"):
            return find_scale(measured.arguments[-1], recordings) if measured.arguments else None
        case _:
            return None


def evaluate_constant(expression: Expression) -> float | None:
    """Computes the value of an expression. Returns None if the expression is not constant."""
    match expression:
        case Number():
            return expression.value
        case Binary():
            left = evaluate_constant(expression.left)
            right = evaluate_constant(expression.right)
            if left is None or right is None:
                return None
            try:
                return {
                    "+": left + right,
                    "-": left - right,
                    "*": left * right,
                    "/": left / right if right else None,
                }.get(expression.operator)
            except OverflowError:
                return None
        case _:
            return None


def is_scalar(expression: Expression) -> bool:
    match expression:
        case Number():
            return True
        case Call():
            return expression.function in {"scalar", "time", "pi"}
        case Binary():
            return is_scalar(expression.left) and is_scalar(expression.right)
        case _:
            return False


def _find_factor(expression: Expression) -> float:
    """The product of all constant factors, for example 100 for ``100 * sum(errors)``."""
    if isinstance(expression, Binary) and expression.operator == "*":
        for factor, other in ((expression.left, expression.right), (expression.right, expression.left)):
            if (value := evaluate_constant(factor)) is not None:
                return abs(value) * _find_factor(other)
    return 1.0


# -- labels


@dataclasses.dataclass(frozen=True, slots=True)
class Labels:
    """The label names of the result of an expression.

    With ``is_exact``, the result has exactly these ``names``. Otherwise it has all labels of its series except
    ``names``, and certainly those in ``added``.
    """

    is_exact: bool
    names: frozenset[str]
    added: frozenset[str] = frozenset()

    @property
    def exact_names(self) -> frozenset[str]:
        """The names of all labels of the result. Empty unless all of them are known."""
        return self.names if self.is_exact else frozenset()

    def has(self, name: str) -> bool:
        return name in self.names if self.is_exact else name in self.added or name not in self.names

    def keep(self, names: Iterable[str]) -> Labels:
        return Labels(True, frozenset(name for name in names if self.has(name)))

    def remove(self, names: Iterable[str]) -> Labels:
        removed = frozenset(names)
        if self.is_exact:
            return Labels(True, self.names - removed)
        return Labels(False, self.names | removed, self.added - removed)

    def add(self, names: Iterable[str]) -> Labels:
        added = frozenset(names)
        if self.is_exact:
            return Labels(True, self.names | added)
        return Labels(False, self.names - added, self.added | added)

    def intersect(self, other: Labels) -> Labels:
        if self.is_exact:
            return other.keep(self.names)
        if other.is_exact:
            return self.keep(other.names)
        return Labels(False, self.names | other.names, self.added & other.added)


ALL_LABELS = Labels(False, frozenset())
NO_LABELS = Labels(True, frozenset())
type RecordedLabels = Mapping[str, Labels]
"""Labels of recorded series, by their names."""

_SELECTING_AGGREGATIONS = frozenset({"topk", "bottomk", "limitk", "limit_ratio"})
_FUNCTIONS_WITHOUT_LABELS = frozenset({"vector", "scalar", "time", "pi"})


def find_labels(expression: Expression, recorded: RecordedLabels) -> Labels:
    """The labels of the result, without the name of the metric."""
    match expression:
        case Number() | Text():
            return NO_LABELS
        case Selector():
            return recorded.get(expression.metric, ALL_LABELS)
        case Subquery():
            return find_labels(expression.expression, recorded)
        case Aggregation():
            return _find_aggregation_labels(expression, recorded)
        case Call():
            return _find_call_labels(expression, recorded)
        case Binary():
            return _find_binary_labels(expression, recorded)


def _find_aggregation_labels(expression: Aggregation, recorded: RecordedLabels) -> Labels:
    labels = find_labels(expression.arguments[-1], recorded) if expression.arguments else NO_LABELS
    if expression.operator in _SELECTING_AGGREGATIONS:
        return labels
    result = NO_LABELS
    if expression.grouping == "by":
        result = labels.keep(expression.labels)
    elif expression.grouping == "without":
        result = labels.remove(expression.labels)
    if expression.operator == "count_values" and isinstance(expression.arguments[0], Text):
        result = result.add([expression.arguments[0].value])
    return result


def _find_call_labels(expression: Call, recorded: RecordedLabels) -> Labels:
    if expression.function.startswith("absent"):
        selector = next((one for one in expression.arguments if isinstance(one, Selector)), None)
        matchers = selector.matchers if selector else ()
        return Labels(True, frozenset(one.label for one in matchers if one.operator == "="))
    if expression.function in _FUNCTIONS_WITHOUT_LABELS:
        return NO_LABELS
    vectors = [
        find_labels(one, recorded) for one in expression.arguments if not (isinstance(one, Text) or is_scalar(one))
    ]
    labels = vectors[-1] if vectors else NO_LABELS
    if expression.function in {"label_replace", "label_join"}:
        target = expression.arguments[1:2]
        return vectors[0].add([target[0].value]) if vectors and target and isinstance(target[0], Text) else labels
    if expression.function.startswith("histogram_"):
        return labels.remove(["le"])
    return labels


def _find_binary_labels(expression: Binary, recorded: RecordedLabels) -> Labels:
    left = find_labels(expression.left, recorded)
    right = find_labels(expression.right, recorded)
    if expression.operator == "or":
        return left.intersect(right)
    if expression.operator in SET_OPERATORS:
        return left
    if is_scalar(expression.left):
        return right
    if is_scalar(expression.right):
        return left
    if expression.group:
        many_side = left if expression.group == "left" else right
        return many_side.add(expression.included)
    if expression.matching == "on":
        return left.keep(expression.labels)
    if expression.matching == "ignoring":
        return left.remove(expression.labels)
    return left.intersect(right)
