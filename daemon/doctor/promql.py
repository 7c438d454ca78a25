"""The PromQL syntax for the examinations. ``daemon.parsing.promql_syntax`` defines it."""

from daemon.parsing.promql_syntax import (
    COMPARISONS,
    SET_OPERATORS,
    Aggregation,
    Binary,
    Call,
    Expression,
    LabelMatcher,
    Number,
    PromqlError,
    Selector,
    Subquery,
    Text,
    parse,
)

__all__ = [
    "COMPARISONS",
    "SET_OPERATORS",
    "Aggregation",
    "Binary",
    "Call",
    "Expression",
    "LabelMatcher",
    "Number",
    "PromqlError",
    "Selector",
    "Subquery",
    "Text",
    "parse",
]
