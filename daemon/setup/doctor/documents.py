"""Reads YAML documents and shell scripts from files, with the line of every value.

A Markdown file contains both, as code blocks.
"""

import dataclasses
import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

import yaml

from daemon.util import errors
from daemon.util.parsing import strict_yaml
from daemon.util.parsing.kubernetes_yaml import KubernetesLoader
from daemon.util.parsing.lenient import at, field_text, mapping

type Path = tuple[str | int, ...]
"""Keys and indexes that lead to a value of a document."""

_FENCE = re.compile(r"^(?P<indent>[ \t]*)(?P<ticks>`{3,}|~{3,})[ \t]*(?P<language>[A-Za-z0-9_+-]*)")
_MARKDOWN_SUFFIXES = frozenset({".md", ".markdown", ".mdx"})
_YAML_LANGUAGES = frozenset({"yaml", "yml"})
_SHELL_LANGUAGES = frozenset({"bash", "sh", "shell", "zsh", "console"})


@dataclasses.dataclass(frozen=True, slots=True)
class Document:
    """One YAML document. ``source`` is a file, a URL or the cluster. ``lines`` has the first line of each value."""

    source: str
    data: Any
    lines: Mapping[Path, int] = frozendict()

    @property
    def kind(self) -> str:
        return str(at(self.data, "kind") or "")

    @property
    def name(self) -> str:
        return field_text(self._metadata, "name")

    @property
    def namespace(self) -> str:
        return field_text(self._metadata, "namespace")

    @property
    def labels(self) -> Mapping[str, Any]:
        return mapping(self._metadata.get("labels"))

    @property
    def annotations(self) -> Mapping[str, Any]:
        return mapping(self._metadata.get("annotations"))

    def with_namespace(self, namespace: str) -> Document:
        """Returns the document with this namespace if it is a Kubernetes object without one, and otherwise
        unchanged."""
        if not self.name or self.namespace:
            return self
        metadata = {**self._metadata, "namespace": namespace}
        return dataclasses.replace(self, data={**self.data, "metadata": metadata})

    def locate(self, *path: str | int) -> str:
        """The position of a field, as ``FILE:LINE KIND NAMESPACE/NAME FIELD``. A missing field has the line of its
        parent."""
        place = self.source
        for length in range(len(path), -1, -1):
            if path[:length] in self.lines:
                place = f"{self.source}:{self.lines[path[:length]]}"
                break
        name = " ".join(filter(None, (self.kind, f"{self.namespace}/{self.name}".strip("/"))))
        return " ".join(filter(None, (place, name, format_path(path))))

    @property
    def _metadata(self) -> Mapping[str, Any]:
        return mapping(at(self.data, "metadata"))


@dataclasses.dataclass(frozen=True, slots=True)
class Script:
    """Shell commands. ``line`` is their first line in the file."""

    source: str
    line: int
    text: str


def format_path(path: Path) -> str:
    """Formats a path as a field name, for example ``spec.http[0].route``."""
    text = ""
    for part in path:
        text += f"[{part}]" if isinstance(part, int) else f".{part}"
    return text.removeprefix(".")


def read_file(path: pathlib.Path) -> tuple[list[Document], list[Script]]:
    """Reads the YAML documents and shell scripts of a file. Raises ``ConfigurationError`` with file and line."""
    suffix = path.suffix.lower()
    try:
        if suffix in _MARKDOWN_SUFFIXES:
            return _parse_markdown(str(path), path.read_text("utf-8-sig"))
        if suffix in {".sh", ".bash"}:
            return [], [Script(str(path), 1, path.read_text("utf-8-sig"))]
        return parse_yaml(str(path), path.read_bytes()), []
    except OSError as error:
        raise errors.ConfigurationError(f"{path}: {error.strerror}") from error
    except UnicodeDecodeError as error:
        line = error.object[: error.start].count(b"\n") + 1
        raise errors.ConfigurationError(f"{path}:{line}: not UTF-8; save it as UTF-8") from error


def parse_yaml(source: str, text: str | bytes, first_line: int = 1) -> list[Document]:
    """Parses all documents of a text that begins on ``first_line`` of ``source``. Raises ``ConfigurationError``."""
    try:
        return _read_documents(KubernetesLoader(text), source, first_line)
    except strict_yaml.PARSE_ERRORS as error:
        raise errors.ConfigurationError(strict_yaml.describe(error, source, first_line)) from error


def _read_documents(loader: KubernetesLoader, source: str, first_line: int) -> list[Document]:
    documents = []
    while loader.check_node():
        node = loader.get_node()
        lines = dict(_find_lines(node, (), first_line))
        documents += _split_list(Document(source, loader.construct_document(node), lines))
    return [one for one in documents if one.data is not None]


def _split_list(document: Document) -> list[Document]:
    """The objects of a ``List``, which ``kubectl get -o yaml`` prints. Other documents stay as they are."""
    items = document.data.get("items") if document.kind.endswith("List") else None
    if not isinstance(items, list):
        return [document]
    lines: dict[Path, dict[Path, int]] = {}
    for path, line in document.lines.items():
        lines.setdefault(path[:2], {})[path[2:]] = line
    return [Document(document.source, item, lines.get(("items", index), {})) for index, item in enumerate(items)]


def _find_lines(node: Any, path: Path, first_line: int) -> Iterator[tuple[Path, int]]:
    yield path, node.start_mark.line + first_line
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            if isinstance(key, yaml.ScalarNode):
                yield from _find_lines(value, (*path, key.value), first_line)
                yield (*path, key.value), key.start_mark.line + first_line
    elif isinstance(node, yaml.SequenceNode):
        for index, value in enumerate(node.value):
            yield from _find_lines(value, (*path, index), first_line)


def _parse_markdown(source: str, text: str) -> tuple[list[Document], list[Script]]:
    documents: list[Document] = []
    scripts: list[Script] = []
    for language, line, body in _find_code_blocks(text):
        if language in _YAML_LANGUAGES:
            documents += parse_yaml(source, body, line)
        elif language in _SHELL_LANGUAGES:
            scripts.append(Script(source, line, body))
    return documents, scripts


def _find_code_blocks(text: str) -> Iterator[tuple[str, int, str]]:
    """Yields the language, first line and text of each code block of a Markdown text."""
    start: re.Match[str] | None = None
    body: list[str] = []
    for number, line in enumerate(text.splitlines(), 1):
        fence = _FENCE.match(line)
        if start is None:
            start = fence
            body = []
        elif fence and fence["ticks"].startswith(start["ticks"]) and not fence["language"]:
            yield start["language"].lower(), number - len(body), "\n".join(body)
            start = None
        else:
            # A code block in a list is indented.
            body.append(line.removeprefix(start["indent"]))
