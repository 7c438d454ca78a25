"""Finds the labels that an alert rule has added to the result of its expression.

A rule can measure ``errors{service="cart-canary"}``, and set ``service: cart`` to route its page. No series of that
selector has this value, so the label is a constant, and the matcher says more exactly what has failed.
"""

from collections.abc import Callable, Mapping

from daemon.monitoring.promql.syntax import Aggregation, Binary, Call, Expression, LabelMatcher, Selector, Subquery


def find(labels: Mapping[str, str], expression: Expression, matches: Callable[[LabelMatcher, str], bool]) -> set[str]:
    """The names of the ``labels`` whose value the expression cannot return."""

    def list_excluded(selector: Selector) -> set[str]:
        compared = (matcher for matcher in selector.matchers if matcher.label in labels)
        return {matcher.label for matcher in compared if not matches(matcher, labels[matcher.label])}

    excluded = [list_excluded(selector) for selector in _list_origins(expression)]
    return set.intersection(*excluded) if excluded else set()


def _list_origins(expression: Expression) -> list[Selector]:
    """The selectors whose series give the result its labels."""
    match expression:
        case Selector():
            return [expression]
        case Subquery():
            return _list_origins(expression.expression)
        case Call() | Aggregation():
            return [*_list_origins(argument) for argument in expression.arguments]
        case Binary(operator="or"):
            return _list_origins(expression.left) + _list_origins(expression.right)
        case Binary():
            return _list_origins(expression.left) or _list_origins(expression.right)
        case _:
            return []
