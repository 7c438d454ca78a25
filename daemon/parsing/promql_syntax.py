"""Parses PromQL with ``promql-parser`` into the few kinds of nodes that Pullback examines."""

import dataclasses
import re
from collections.abc import Iterator

import promql_parser as parser

COMPARISONS = frozenset({"==", "!=", ">", "<", ">=", "<="})
SET_OPERATORS = frozenset({"and", "or", "unless"})

_NESTING = re.compile(r"[-+*/%^(<>]|[=!]=|\b(?:and|or|unless|atan2)\b", re.IGNORECASE)
_MAX_NESTING = 250
"""Operators and brackets in one expression. The parser recurses for each of them, and has no limit: ten thousand
overflow the stack of the process."""

_MATCHERS = {"MatchOp.Equal": "=", "MatchOp.NotEqual": "!=", "MatchOp.Re": "=~", "MatchOp.NotRe": "!~"}
_GROUP_MODIFIERS = {"VectorMatchCardinality.ManyToOne": "left", "VectorMatchCardinality.OneToMany": "right"}


class PromqlError(ValueError):
    """The text is not valid PromQL, or it uses an unsupported feature."""


@dataclasses.dataclass(frozen=True, slots=True)
class LabelMatcher:
    label: str
    operator: str
    value: str


@dataclasses.dataclass(frozen=True, slots=True)
class Selector:
    metric: str
    matchers: tuple[LabelMatcher, ...]
    window: float | None = None
    """Seconds; None for an instant vector."""


@dataclasses.dataclass(frozen=True, slots=True)
class Number:
    value: float


@dataclasses.dataclass(frozen=True, slots=True)
class Text:
    value: str


@dataclasses.dataclass(frozen=True, slots=True)
class Call:
    function: str
    arguments: tuple["Expression", ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Aggregation:
    """``grouping`` is ``by``, ``without`` or empty. Without grouping, the result has no labels."""

    operator: str
    grouping: str
    labels: tuple[str, ...]
    arguments: tuple["Expression", ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Binary:
    """``matching`` is ``on``, ``ignoring`` or empty. ``group`` is ``left``, ``right`` or empty; ``included`` are its
    labels."""

    operator: str
    left: "Expression"
    right: "Expression"
    matching: str = ""
    labels: tuple[str, ...] = ()
    group: str = ""
    included: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class Subquery:
    expression: "Expression"
    window: float


Expression = Selector | Number | Text | Call | Aggregation | Binary | Subquery


def parse(text: str) -> Expression:
    """Raises PromqlError."""
    if sum(1 for _ in _NESTING.finditer(text)) > _MAX_NESTING:
        raise PromqlError(f"expected at most {_MAX_NESTING} operators and brackets in one expression")
    try:
        return _convert(parser.parse(text))
    except (ValueError, OverflowError) as error:
        raise PromqlError(str(error)) from error
    except BaseException as error:
        # The parser is Rust code that panics, for example for `a[1e30]`. No module exports the class of this error.
        if type(error).__name__ != "PanicException":
            raise
        raise PromqlError(str(error)) from error


def iterate_nodes(expression: Expression) -> Iterator[Expression]:
    """The expression and all expressions in it."""
    yield expression
    match expression:
        case Binary():
            yield from iterate_nodes(expression.left)
            yield from iterate_nodes(expression.right)
        case Call() | Aggregation():
            for one in expression.arguments:
                yield from iterate_nodes(one)
        case Subquery():
            yield from iterate_nodes(expression.expression)


def _convert(parsed: parser.Expr) -> Expression:
    match parsed:
        case parser.ParenExpr():
            return _convert(parsed.expr)
        case parser.NumberLiteral():
            return Number(parsed.val)
        case parser.StringLiteral():
            return Text(parsed.val)
        case parser.VectorSelector():
            return _convert_selector(parsed, None)
        case parser.MatrixSelector():
            return _convert_selector(parsed.vector_selector, parsed.range.total_seconds())
        case parser.SubqueryExpr():
            return Subquery(_convert(parsed.expr), parsed.range.total_seconds() if parsed.range else 0.0)
        case parser.UnaryExpr():
            return Binary("*", Number(-1.0), _convert(parsed.expr))
        case parser.Call():
            return Call(parsed.func.name, tuple(_convert(one) for one in parsed.args))
        case parser.AggregateExpr():
            return _convert_aggregation(parsed)
        case parser.BinaryExpr():
            return _convert_binary(parsed)
        case _:
            raise PromqlError(f"{type(parsed).__name__} is not supported")


def _convert_selector(parsed: parser.VectorSelector, window: float | None) -> Selector:
    if parsed.matchers.or_matchers:
        raise PromqlError("expected matchers with commas between them, got 'or'")
    matchers = tuple(LabelMatcher(one.name, _MATCHERS[str(one.op)], one.value) for one in parsed.matchers.matchers)
    names = (one.value for one in matchers if (one.label, one.operator) == ("__name__", "="))
    return Selector(parsed.name or next(names, ""), matchers, window)


def _convert_aggregation(parsed: parser.AggregateExpr) -> Aggregation:
    modifier = parsed.modifier
    grouping = "" if modifier is None else "by" if modifier.type == parser.AggModifierType.By else "without"
    arguments = (parsed.expr,) if parsed.param is None else (parsed.param, parsed.expr)
    return Aggregation(
        str(parsed.op), grouping, tuple(modifier.labels) if modifier else (), tuple(map(_convert, arguments))
    )


def _convert_binary(parsed: parser.BinaryExpr) -> Binary:
    plain = Binary(str(parsed.op), _convert(parsed.lhs), _convert(parsed.rhs))
    modifier = parsed.modifier
    if modifier is None:
        return plain
    labels = modifier.matching
    matching = "" if labels is None else "on" if labels.type == parser.LabelModifierType.Include else "ignoring"
    return Binary(
        plain.operator, plain.left, plain.right, matching, tuple(labels.labels) if labels else (),
        _GROUP_MODIFIERS.get(str(modifier.card), ""), tuple(modifier.group_labels or ()),
    )  # fmt: skip
