"""Computes the duration expressions of Prometheus 3, such as ``[2*1m]``, which ``promql-parser`` does not know.

Each becomes a plain duration. Rules and checks are instant queries, in which ``step()`` and ``range()`` are 0.
"""

import ast
import math
import operator
import re
from collections.abc import Callable, Mapping

from daemon.util.parsing.formats import parse_duration

_MAX_LENGTH = 200
_PLAIN = re.compile(r"[\w.\s]*")
_TOKEN = re.compile(r"(?P<duration>\.?\d[\w.]*)|[a-z_]+(?=\s*\()|[-+*/%^(),\s]")
_OPERATORS: Mapping[type[ast.operator], Callable[[float, float], float]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
    ast.Mod: math.fmod,
    ast.Pow: math.pow,
}


def simplify_range(text: str) -> str:
    """Replaces the duration expressions in ``text`` by plain durations. ``text`` is what stands between the brackets of
    a range or a subquery. Raises ValueError."""
    return ":".join(part if _PLAIN.fullmatch(part) else simplify(part) for part in text.split(":"))


def simplify(expression: str) -> str:
    """Computes a duration expression: ``2*1m`` becomes ``120000ms``. Raises ValueError."""
    problem = f"expected a duration, got {expression[:_MAX_LENGTH]!r}"
    if len(expression) > _MAX_LENGTH or _TOKEN.sub("", expression):
        raise ValueError(problem)
    arithmetic = _TOKEN.sub(lambda token: str(parse_duration(token[0])) if token["duration"] else token[0], expression)
    # Only this function may write Python's operator for a power.
    if "**" in arithmetic:
        raise ValueError(problem)
    try:
        tree = ast.parse(" ".join(arithmetic.replace("^", "**").split()), mode="eval")
        return f"{round(1000 * _evaluate(tree.body))}ms"
    except (SyntaxError, ArithmeticError, ValueError) as error:
        raise ValueError(problem) from error


def _evaluate(node: ast.expr) -> float:
    match node:
        case ast.Constant(float(seconds)):
            return seconds
        case ast.UnaryOp(sign, operand):
            return -_evaluate(operand) if isinstance(sign, ast.USub) else _evaluate(operand)
        case ast.BinOp(left, operation, right) if type(operation) in _OPERATORS:
            return _OPERATORS[type(operation)](_evaluate(left), _evaluate(right))
        case ast.Call(ast.Name("step" | "range"), []):
            return 0.0
        case ast.Call(ast.Name("min" | "min_of"), [first, second]):
            return min(_evaluate(first), _evaluate(second))
        case ast.Call(ast.Name("max" | "max_of"), [first, second]):
            return max(_evaluate(first), _evaluate(second))
    raise ValueError("not a duration")
