"""Rules for the code: import layers, size of functions, and the use of system time and randomness."""

import ast
import functools
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).parents[2]
DAEMON = CHECKOUT / "daemon"
CLOCK = DAEMON / "app/dependencies.py"
FORBIDDEN = {("datetime", "now"), ("datetime", "utcnow"), ("datetime", "today"), ("date", "today")}
MODULES = {"time", "random"}
WITHOUT_KEYWORDS = {
    *("AliasPath", "add", "at", "combine", "create_subprocess_exec", "first_closed", "gather", "has"),
    *("index_kinds", "partial", "prctl", "read_parameters"),
}
"""These functions take any number of arguments, which therefore have no names."""


def sources() -> list[Path]:
    found = [path for path in sorted(DAEMON.rglob("*.py")) if "sandbox" not in path.parts]
    assert len(found) > 50
    return found


@functools.cache
def read_nodes(path):
    """Several rules examine every module, and parsing takes most of their time."""
    return tuple(ast.walk(ast.parse(path.read_text("utf-8"))))


def teardown_module():
    read_nodes.cache_clear()  # the nodes would slow down each later garbage collection


def test_modules_import_only_from_lower_layers() -> None:
    lint = Path(sys.executable).parent / "lint-imports"
    result = subprocess.run([lint], cwd=CHECKOUT, capture_output=True, text=True, check=False)

    assert result.returncode == 0, result.stdout


@pytest.mark.parametrize("package", ["release.gates.checks", "oncall.notices.notifiers"])
def test_kinds_of_checks_and_channels_do_not_import_each_other(package: str) -> None:
    """Every module with the name ``KIND`` is a kind. The successor of Opsgenie has the same API."""
    sources = {path.stem: path.read_text("utf-8") for path in (DAEMON / package.replace(".", "/")).glob("*.py")}
    kinds = {name for name, source in sources.items() if "\nKIND = " in source}
    assert len(kinds) > 5
    imported = {
        (name, alias.name)
        for name in kinds
        for node in ast.walk(ast.parse(sources[name]))
        if isinstance(node, ast.ImportFrom) and node.module == f"daemon.{package}"
        for alias in node.names
    } | {
        (name, str(node.module).rpartition(".")[2])
        for name in kinds
        for node in ast.walk(ast.parse(sources[name]))
        if isinstance(node, ast.ImportFrom) and str(node.module).startswith(f"daemon.{package}.")
    }
    assert {(name, other) for name, other in imported if other in kinds} <= {("jira_service_management", "opsgenie")}


def system_calls(path: Path) -> Iterator[str]:
    for node in read_nodes(path):
        if isinstance(node, ast.Attribute):
            owner = node.value.attr if isinstance(node.value, ast.Attribute) else getattr(node.value, "id", "")
            if (owner, node.attr) in FORBIDDEN:
                yield f"{owner}.{node.attr} in line {node.lineno}"


@pytest.mark.parametrize("path", [path for path in sources() if path != CLOCK], ids=lambda path: str(path.name))
def test_only_the_dependencies_module_uses_system_time_and_randomness(path: Path) -> None:
    assert list(system_calls(path)) == []


def test_the_example_configuration_contains_the_defaults() -> None:
    from daemon import settings  # noqa: PLC0415

    example = settings.load(CHECKOUT / "config/pullback.yaml", {}).model_dump()
    defaults = settings.Settings().model_dump()
    # Secrets have no default. The file contains example paths.
    for endpoint, kind in (("alertmanager", "bearer_token_files"), ("flagger", "secret_files")):
        example["web"][endpoint][kind] = defaults["web"][endpoint][kind]

    assert example == defaults


def test_only_the_dependencies_module_imports_time_and_random() -> None:
    imported = {
        f"{path.relative_to(DAEMON)}: {alias.name}"
        for path in sources()
        if path != CLOCK
        for node in read_nodes(path)
        if isinstance(node, ast.Import | ast.ImportFrom)
        for alias in node.names
        if (isinstance(node, ast.ImportFrom) and node.module in MODULES) or alias.name in MODULES
    }
    assert imported == set()


def test_no_function_has_over_60_lines() -> None:
    too_long = {
        node.name
        for path in sources()
        for node in read_nodes(path)
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and (node.end_lineno or 0) - node.lineno + 1 > 60
    }
    assert not too_long, "split the function"


def list_names(node):
    return {found.id for found in ast.walk(node) if isinstance(found, ast.Name)}


def can_be_split(node):
    """Whether this is ``a, b = x, y``, and no value reads an earlier target, as that of a swap does."""
    match node:
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
            has_star = any(isinstance(part, ast.Starred) for part in (*targets, *values))
            pairs = ((target, value) for index, target in enumerate(targets) for value in values[index + 1 :])
            return not has_star and not any(list_names(target) & list_names(value) for target, value in pairs)
    return False


def lacks_keywords(node):
    is_long_call = isinstance(node, ast.Call) and len(node.args) >= 5
    return is_long_call and ast.unparse(node.func).rpartition(".")[2] not in WITHOUT_KEYWORDS


@pytest.mark.parametrize(
    ("breaks_rule", "wrong", "right"),
    [(can_be_split, "a, b = x, y", "a, b = b, a"), (lacks_keywords, "f(a, b, c, d, e)", "f(a, b, c, d, e=e)")],
)
def test_each_line_states_one_fact(breaks_rule, wrong, right):
    assert [any(map(breaks_rule, ast.walk(ast.parse(example)))) for example in (wrong, right)] == [True, False]
    places = [
        f"{path.relative_to(CHECKOUT)}:{node.lineno}"
        for path in DAEMON.rglob("*.py")
        for node in read_nodes(path)
        if breaks_rule(node)
    ]
    assert places == []


def test_no_docstring_begins_with_a_pronoun_for_its_subject():
    pronoun = re.compile(r'^\s*"""(It|Its|They|Their|That|Those|The same)\b.*', re.MULTILINE)
    assert pronoun.search('    """That of the template."""')
    assert [found[0] for path in DAEMON.rglob("*.py") for found in pronoun.finditer(path.read_text("utf-8"))] == []


def test_no_test_imports_a_test() -> None:
    importing = {
        str(path.relative_to(CHECKOUT))
        for path in (CHECKOUT / "tests").rglob("*.py")
        if re.search(r"^\s*from tests\S*(\.| import .*\b)test_", path.read_text("utf-8"), re.MULTILINE)
    }
    assert importing == set()
