"""Checks the documentation: links, paths, commands, examples, the navigation, and the map of packages."""

import ast
import inspect
import re
import shlex
import subprocess
import sys
import tomllib

import pytest
import yaml

from daemon.oncall.notices import notifiers
from daemon.release.gates import checks
from daemon.server.api import DashboardServer, QueryApi
from daemon.server.http_server import HealthEndpoints
from daemon.server.webhooks import Webhooks
from daemon.traffic.routing.kinds import FLAGGER_PROVIDERS, ROUTE_KINDS
from tests.support.docs.documents import DOCS, ROOT, Document, command_parser, documents

PAGES = documents()
COMMANDS = sorted({(command, str(page)) for page in PAGES for command in page.commands})


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_linked_files_and_headings_exist(page: Document) -> None:
    broken = []
    for link in page.links:
        if link.startswith(("https://", "http://", "mailto:")):
            continue
        name, _, anchor = link.partition("#")
        target = (page.path.parent / name).resolve() if name else page.path
        if not target.exists():
            broken.append(f"{link}: no such file")
        elif anchor and anchor not in Document(target).anchors:
            broken.append(f"{link}: no such heading; the page has {', '.join(sorted(Document(target).anchors))}")
        elif page.path.is_relative_to(DOCS) and not target.is_relative_to(DOCS):
            broken.append(f"{link}: the website contains only docs/")
    assert not broken


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_paths_in_the_text_exist(page: Document) -> None:
    """In a path with NAME, which the reader replaces, the directory must exist."""
    existing = [path.rpartition("/")[0] if "NAME" in path else path for path in page.paths]
    assert [path for path in existing if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_paths_in_shell_commands_exist(page: Document) -> None:
    assert [path for path in page.script_paths if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_shell_commands_have_valid_syntax(page: Document) -> None:
    for script in page.scripts:
        result = subprocess.run(["bash", "-n"], input=script, capture_output=True, text=True, check=False)
        # A here-document without an end causes only a warning.
        assert (result.returncode, result.stderr) == (0, ""), script


def test_links_that_the_product_prints_lead_to_their_sections() -> None:
    """A link is ``docs/PAGE.md#anchor``, or ``see Heading in docs/PAGE.md``."""
    link = re.compile(r'(?:[Ss]ee "?([A-Z][\w ]+)"? in )?(docs/[\w/-]+\.md)(?:#([\w-]+))?')
    patterns = ("daemon/**/*.py", "config/**/*.yaml", "helm/**/*.yaml", "helm/**/*.tpl", "helm/**/*.txt")
    sources = [path.read_text("utf-8") for pattern in patterns for path in ROOT.glob(pattern)]
    links = {found for source in sources if "docs/" in source for found in link.findall(source)}
    assert ("Statuses", "docs/reference/request-metrics.md", "") in links
    pages = {str(page): page for page in PAGES}
    for heading, path, anchor in links:
        section = anchor or heading.lower().replace(" ", "-")
        assert section in {"", *pages[path].anchors}, f"{path} has no section {section}"


def test_paths_in_shell_commands_are_found() -> None:
    assert "helm/pullback" in Document(DOCS / "how-to/install.md").script_paths


def test_the_architecture_page_describes_every_package_and_module() -> None:
    page = Document(DOCS / "explanation/architecture.md")
    table = [line.split("|")[1] for line in page.text.splitlines() if line.startswith("| `daemon/")]
    described = [path for cell in table for path in re.findall(r"`([^`]+)`", cell)]
    actual = {path.parent if path.name == "__init__.py" else path for path in (ROOT / "daemon").glob("*/__init__.py")}
    actual |= {path for path in (ROOT / "daemon").glob("*.py") if not path.name.startswith("__")}
    assert sorted(described) == sorted(str(path.relative_to(ROOT)) for path in actual)


def test_commands_are_found() -> None:
    found = {command for command, _ in COMMANDS}
    assert {"pullback protect tutorial/hello --yes", "pullback hooks -n shop"} <= found


@pytest.mark.parametrize(("command", "page"), COMMANDS)
def test_the_command_line_accepts_every_command_of_a_page(command: str, page: str) -> None:
    try:
        command_parser().parse_args(shlex.split(command)[1:])
    except SystemExit:
        pytest.fail(f"{page}: the parser does not accept {command!r}")


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_yaml_examples_can_be_read(page: Document) -> None:
    for block in page.blocks:
        if block.language == "yaml":
            list(yaml.safe_load_all(block.text))


def test_the_navigation_contains_every_page_once() -> None:
    project = tomllib.loads((ROOT / "zensical.toml").read_text(encoding="utf-8"))["project"]

    def page_paths(entries: list[dict[str, object]]) -> list[str]:
        values = [value for entry in entries for value in entry.values()]
        return [path for one in values for path in (page_paths(one) if isinstance(one, list) else [str(one)])]

    assert sorted(page_paths(project["nav"])) == sorted(str(path.relative_to(DOCS)) for path in DOCS.rglob("*.md"))


def test_the_readme_is_short() -> None:
    assert len(Document(ROOT / "README.md").text.splitlines()) <= 120


def test_every_http_path_is_described() -> None:
    page = Document(DOCS / "reference/http-api.md").text
    paths = {
        str(node.args[0].value)
        for server_class in (Webhooks, HealthEndpoints, QueryApi, DashboardServer)
        for node in ast.walk(ast.parse(inspect.getsource(sys.modules[server_class.__module__])))
        if isinstance(node, ast.Call) and ast.unparse(node.func) in {"web.get", "web.post"}
        and isinstance(node.args[0], ast.Constant)
    }  # fmt: skip
    assert "/readyz" in paths
    assert [path for path in sorted(paths) if f"`{path}`" not in page and f" {path}`" not in page] == []


def test_every_annotation_is_described() -> None:
    page = Document(DOCS / "reference/annotations.md").text
    names = {
        node.value
        for path in sorted((ROOT / "daemon").rglob("*.py")) if "sandbox" not in path.parts
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
        and node.value.startswith("pullback.dev/") and " " not in node.value and node.value != "pullback.dev/v1alpha1"
    }  # fmt: skip
    assert "pullback.dev/paused" in names
    assert [name for name in sorted(names) if f"`{name}`" not in page] == []


@pytest.mark.parametrize("path", ["README.md", "docs/index.md", "CHANGELOG.md"])
@pytest.mark.parametrize("kind", ROUTE_KINDS)
def test_every_route_kind_is_named(kind: str, path: str) -> None:
    is_named = f"`{kind}`" in (ROOT / path).read_text(encoding="utf-8")
    assert is_named, f"name `{kind}` in {path}, where it lists the routes that Pullback writes"


def test_the_supported_providers_of_flagger_are_named() -> None:
    page = Document(DOCS / "reference/controllers.md").text
    table = page[page.index("| Provider or target |") : page.index("| all other providers |")]
    assert set(re.findall(r"`([^`]+)`", table)) == FLAGGER_PROVIDERS, (
        f"list {', '.join(sorted(FLAGGER_PROVIDERS))} in the table of providers in docs/reference/controllers.md"
    )


@pytest.mark.parametrize(
    ("kind", "path", "expected"),
    [
        *((kind, "docs/how-to/gates.md", f"| `{kind}` |") for kind in checks.find_kinds()),
        *((kind, "docs/how-to/notifications.md", f"kind: {kind}") for kind in notifiers.find_kinds()),
        *((kind, "config/pullback.yaml", f"kind: {kind}") for kind in (*checks.find_kinds(), *notifiers.find_kinds())),
        *((kind, "CHANGELOG.md", f"`{kind}`") for kind in (*checks.find_kinds(), *notifiers.find_kinds())),
    ],
)
def test_every_kind_of_check_and_channel_is_described(kind: str, path: str, expected: str) -> None:
    is_described = expected in (ROOT / path).read_text(encoding="utf-8")
    assert is_described, f"describe the kind {kind} in {path}: expected the text {expected!r}"
