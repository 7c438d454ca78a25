"""Finds the texts that can contain a printed command."""

import ast
from collections.abc import Iterator
from pathlib import Path

CHECKOUT = Path(__file__).parents[3]
PAGES = [CHECKOUT / "README.md", CHECKOUT / "helm/pullback/templates/NOTES.txt", *(CHECKOUT / "docs").glob("*.md")]
CONFIG_FILES = [*sorted((CHECKOUT / "config").rglob("*.yaml")), CHECKOUT / "helm/pullback/values.yaml"]
"""Includes the alert rules, whose annotations contain commands."""


def texts(path: Path, *, docstrings: bool = True) -> Iterator[str]:
    """Yield the texts in a module, with VALUE instead of the fields of f-strings."""
    source = path.read_text("utf-8")
    if "pullback" not in source and "kubectl" not in source:
        return
    tree = ast.parse(source)
    inside = {id(part) for node in ast.walk(tree) if isinstance(node, ast.JoinedStr) for part in node.values}
    if not docstrings:
        inside |= {id(node.value) for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            yield _read_argument(node)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in inside:
            yield node.value
        elif isinstance(node, ast.Call) and ast.unparse(node.func).endswith("pullback_command"):
            command, _, *options = map(_read_argument, node.args)
            yield " ".join(["pullback", str(command), "VALUE -n VALUE", *map(str, options)])


def _read_argument(node: ast.expr) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(str(part.value) if isinstance(part, ast.Constant) else "VALUE" for part in node.values)
    return str(node.value) if isinstance(node, ast.Constant) else ""
