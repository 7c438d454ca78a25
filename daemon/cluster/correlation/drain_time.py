"""Estimates for how long an alert keeps firing after its cause has ended."""

import re

from daemon.cluster.correlation.alert_expression import read_expression
from daemon.model.alert import WINDOW_ANNOTATION, Alert
from daemon.monitoring.promql.syntax import Aggregation, Binary, Call, Expression, Selector, Subquery
from daemon.util.parsing import formats

_LOOKBACK_SECONDS = 300.0
"""For this time, Prometheus returns the last sample of a series."""
_RECORDED_WINDOW = re.compile(r"(\d{1,6})([smhd])$")
"""Matches the window with which the name of a recording rule ends by convention: ``job:errors:rate5m``."""
_UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
LATE_SECONDS = 300.0
"""For this time after the last failed request, a rule with a longer window or with ``for`` can begin to fire."""
_MAX_STATED_SECONDS = 3600.0
_UNKNOWN = float("inf")


def read_stated(alert: Alert) -> float:
    """The window that the alert's rule states in an annotation, in seconds. 0 if it states none, or more than a window
    can be."""
    seconds = formats.duration_or_default(alert.annotations.get(WINDOW_ANNOTATION, ""), 0.0)
    return seconds if seconds <= _MAX_STATED_SECONDS else 0.0


def estimate(alert: Alert) -> float:
    """Seconds for which the alert's rule looks back. Infinite if that is unknown."""
    if stated := read_stated(alert):
        return stated
    try:
        expression = read_expression(alert.generator_url)
    except ValueError:
        return _UNKNOWN
    return (expression and _look_back(expression)) or _UNKNOWN


def estimate_delay(alert: Alert) -> float:
    """Seconds after the last failed request in which the alert can begin, also with a window of an hour."""
    return read_stated(alert) or min(estimate(alert), LATE_SECONDS)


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
