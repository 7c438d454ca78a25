"""Estimates for how long an alert keeps firing after its cause has ended."""

import re

from daemon.core.correlation.alert_expression import read_expression
from daemon.parsing.promql_syntax import Aggregation, Binary, Call, Expression, Selector, Subquery

_LOOKBACK_SECONDS = 300.0
"""For this time, Prometheus returns the last sample of a series."""
_RECORDED_WINDOW = re.compile(r"(\d{1,6})([smhd])$")
"""By convention, the name of a recording rule ends with its window: ``job:errors:rate5m``."""
_UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
_UNKNOWN = float("inf")


def estimate(generator_url: str) -> float:
    """Seconds for which the alert's expression looks back. Infinite if that is unknown."""
    try:
        expression = read_expression(generator_url)
    except ValueError:
        return _UNKNOWN
    return (expression and _look_back(expression)) or _UNKNOWN


def _look_back(expression: Expression) -> float:
    match expression:
        case Selector(metric=metric, window=window):
            if ":" not in metric:
                return window or _LOOKBACK_SECONDS
            found = _RECORDED_WINDOW.search(metric)
            return (window or 0.0) + (int(found[1]) * _UNIT_SECONDS[found[2]] if found else _UNKNOWN)
        case Subquery():
            return expression.window + _look_back(expression.expression)
        case Call() | Aggregation():
            return max(map(_look_back, expression.arguments), default=0.0)
        case Binary():
            return max(_look_back(expression.left), _look_back(expression.right))
        case _:
            return 0.0
