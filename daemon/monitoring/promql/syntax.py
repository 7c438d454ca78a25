"""Parses PromQL with ``promql-parser`` into the few kinds of nodes that Pullback examines."""

import contextlib
import dataclasses
import re
from collections.abc import Iterator, Mapping

import promql_parser as parser

from daemon.monitoring.promql import durations
from daemon.util.parsing.patterns import CostlyPatternError, Pattern

COMPARISONS = frozenset({"==", "!=", ">", "<", ">=", "<="})
SET_OPERATORS = frozenset({"and", "or", "unless"})

_NESTING = re.compile(r"[-+*/%^(<>]|[=!]=|\b(?:and|or|unless|atan2)\b", re.IGNORECASE)
_MAX_NESTING = 250
"""The limit for operators and brackets in one expression. The parser recurses for each of them, and has no limit of its
own: ten thousand overflow the stack of the process."""
_MAX_COPIES = 40_000
"""The limit for the entries of lists, multiplied by the operators and brackets. The parser copies the whole operand at
each operator."""
_MAX_CHECKED_PATTERNS = 16

STRING = r"""(?:"(?:[^"\\]|\\.)*+"?|'(?:[^'\\]|\\.)*+'?|`[^`]*+`?)"""
COMMENT = r"\#[^\n\r]*+"
_STRING_OR_COMMENT = re.compile(
    rf"(?P<operator>[=!]~)(?:\s|{COMMENT})*+(?P<pattern>{STRING})?|{STRING}|{COMMENT}", re.DOTALL
)
_BRACKETS = r"\((?:[^()]|\((?:[^()]|\([^()]*+\))*+\))*+\)"
"""Matches an expression in parentheses, which can be nested to a depth of three."""
_NEWER_SYNTAX = re.compile(
    rf"{STRING}|{COMMENT}|\[(?P<range>[^][]*+)\](?:\s*+(?:anchored|smoothed)\b)?"
    rf"|(?<![\w:])offset(?![\w:])\s*+(?P<offset>[-+]?\s*+[a-z_]*+{_BRACKETS})"
    r"|(?<![\w:.])(?P<number>\d++(?:_\d++)++)",
    re.DOTALL,
)
_STAND_IN = "\ue000"
"""Begins the value that the parser gets in place of a regular expression."""

_MATCHERS = {"MatchOp.Equal": "=", "MatchOp.NotEqual": "!="}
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
    """The range of the selector in seconds. None for an instant vector."""


@dataclasses.dataclass(frozen=True, slots=True)
class Number:
    value: float


@dataclasses.dataclass(frozen=True, slots=True)
class Text:
    value: str


@dataclasses.dataclass(frozen=True, slots=True)
class Call:
    function: str
    arguments: tuple[Expression, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Aggregation:
    """An aggregation such as ``sum by (pod) (...)``. ``grouping`` is ``by``, ``without`` or empty. Without grouping,
    the result has no labels."""

    operator: str
    grouping: str
    labels: tuple[str, ...]
    arguments: tuple[Expression, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Binary:
    """An operator with two operands. ``matching`` is ``on``, ``ignoring`` or empty. ``group`` is ``left``, ``right`` or
    empty, and ``included`` are the labels of that group modifier."""

    operator: str
    left: Expression
    right: Expression
    matching: str = ""
    labels: tuple[str, ...] = ()
    group: str = ""
    included: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class Subquery:
    expression: Expression
    window: float


type Expression = Selector | Number | Text | Call | Aggregation | Binary | Subquery


type _Patterns = Mapping[str, tuple[str, str]]
"""The operator and the regular expression of each stand-in."""


def parse(text: str, *, checks_patterns: bool = True) -> Expression:
    """Parses PromQL. Raises PromqlError. Without ``checks_patterns``, it compiles no regular expression."""
    try:
        text, patterns = _take_patterns(text)
        _check_size(text)
        expression = _convert(parser.parse(_NEWER_SYNTAX.sub(_simplify, text)), patterns)
        for _, pattern in list(patterns.values())[:_MAX_CHECKED_PATTERNS] if checks_patterns else ():
            with contextlib.suppress(CostlyPatternError):
                Pattern(pattern, is_foreign=True)
        return expression
    except (ValueError, OverflowError) as error:
        raise PromqlError(str(error)) from error
    except BaseException as error:
        # The parser is Rust code that panics, for example for `a[1e30]`. No module exports the class of this error.
        if type(error).__name__ != "PanicException":
            raise
        raise PromqlError(str(error)) from error


def has_allowed_size(text: str) -> bool:
    try:
        _check_size(_take_patterns(text)[0])
    except PromqlError:
        return False
    return True


def _check_size(text: str) -> None:
    nesting = sum(1 for _ in _NESTING.finditer(text))
    if nesting > _MAX_NESTING:
        raise PromqlError(f"expected at most {_MAX_NESTING} operators and brackets in one expression")
    if nesting * text.count(",") > _MAX_COPIES:
        raise PromqlError(f"expected at most {_MAX_COPIES // nesting} commas with {nesting} operators and brackets")


def _take_patterns(text: str) -> tuple[str, _Patterns]:
    """Replaces each matcher with a regular expression by a plain one. The parser would compile it without a limit."""
    patterns: dict[str, tuple[str, str]] = {}

    def replace(token: re.Match[str]) -> str:
        if not token["operator"]:
            return token[0]
        pattern = _read_string(token["pattern"] or "")
        stand_in = f"{_STAND_IN}{len(patterns)}"
        patterns[stand_in] = token["operator"], pattern
        # A selector needs one matcher that an absent label does not satisfy.
        matches_absent = (pattern in {"", ".*"}) is (token["operator"] == "=~")
        return f'{"!=" if matches_absent else "="}"{stand_in}"'

    return _STRING_OR_COMMENT.sub(replace, text), patterns


def _simplify(token: re.Match[str]) -> str:
    """Writes a token of Prometheus 3 in a form that the parser knows."""
    if token["range"] is not None:
        return f"[{durations.simplify_range(token['range'])}]"
    if token["offset"]:
        # The nodes have no offset, and the parser refuses one of 0.
        durations.simplify(token["offset"])
        return "offset 1s"
    return token[0].replace("_", "") if token["number"] else token[0]


def _read_string(literal: str) -> str:
    if len(literal) > 1 and literal[0] == literal[-1] == "`":
        return literal[1:-1]  # the parser would read escapes in it, which Prometheus does not
    parsed = parser.parse(literal) if literal else None
    if not isinstance(parsed, parser.StringLiteral):
        raise PromqlError("expected a string after =~ and !~")
    return parsed.val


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


def list_selectors(expression: Expression) -> list[Selector]:
    """All selectors in the expression, from left to right."""
    return [node for node in iterate_nodes(expression) if isinstance(node, Selector)]


def _convert(parsed: parser.Expr, patterns: _Patterns) -> Expression:
    match parsed:
        case parser.ParenExpr():
            return _convert(parsed.expr, patterns)
        case parser.NumberLiteral():
            return Number(parsed.val)
        case parser.StringLiteral():
            return Text(parsed.val)
        case parser.VectorSelector():
            return _convert_selector(parsed, None, patterns)
        case parser.MatrixSelector():
            return _convert_selector(parsed.vector_selector, parsed.range.total_seconds(), patterns)
        case parser.SubqueryExpr():
            return Subquery(_convert(parsed.expr, patterns), parsed.range.total_seconds() if parsed.range else 0.0)
        case parser.UnaryExpr():
            return Binary("*", Number(-1.0), _convert(parsed.expr, patterns))
        case parser.Call():
            return Call(parsed.func.name, tuple(_convert(one, patterns) for one in parsed.args))
        case parser.AggregateExpr():
            return _convert_aggregation(parsed, patterns)
        case parser.BinaryExpr():
            return _convert_binary(parsed, patterns)
        case _:
            raise PromqlError(f"{type(parsed).__name__} is not supported")


def _convert_selector(parsed: parser.VectorSelector, window: float | None, patterns: _Patterns) -> Selector:
    if parsed.matchers.or_matchers:
        raise PromqlError("expected matchers with commas between them, got 'or'")
    matchers = tuple(
        LabelMatcher(one.name, *patterns.get(one.value, (_MATCHERS[str(one.op)], one.value)))
        for one in parsed.matchers.matchers
    )
    names = (one.value for one in matchers if (one.label, one.operator) == ("__name__", "="))
    return Selector(parsed.name or next(names, ""), matchers, window)


def _convert_aggregation(parsed: parser.AggregateExpr, patterns: _Patterns) -> Aggregation:
    modifier = parsed.modifier
    grouping = "" if modifier is None else "by" if modifier.type == parser.AggModifierType.By else "without"
    arguments = (parsed.expr,) if parsed.param is None else (parsed.param, parsed.expr)
    return Aggregation(
        str(parsed.op),
        grouping,
        tuple(modifier.labels) if modifier else (),
        tuple(_convert(one, patterns) for one in arguments),
    )


def _convert_binary(parsed: parser.BinaryExpr, patterns: _Patterns) -> Binary:
    plain = Binary(str(parsed.op), _convert(parsed.lhs, patterns), _convert(parsed.rhs, patterns))
    modifier = parsed.modifier
    if modifier is None:
        return plain
    labels = modifier.matching
    matching = "" if labels is None else "on" if labels.type == parser.LabelModifierType.Include else "ignoring"
    return Binary(
        plain.operator,
        plain.left,
        right=plain.right,
        matching=matching,
        labels=tuple(labels.labels) if labels else (),
        group=_GROUP_MODIFIERS.get(str(modifier.card), ""),
        included=tuple(modifier.group_labels or ()),
    )
