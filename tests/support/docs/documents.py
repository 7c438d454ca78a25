"""Parses the Markdown pages of the repository: headings, links, code blocks, paths and ``pullback`` commands."""

import argparse
import re
import shlex
import unicodedata
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from daemon.cli.main import main as run_command

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"

_FENCE = re.compile(
    r"^(?P<indent> *)(?P<fence>```+) *(?P<language>[\w-]*).*?\n(?P<text>.*?)^(?P=indent)(?P=fence) *$",
    re.MULTILINE | re.DOTALL,
)
_HEADING = re.compile(r"^#{1,6} +(.+?)(?: *\{#([\w-]+)\})? *$", re.MULTILINE)
_LINK = re.compile(r"!?\[(?:[^\[\]]|\[[^\]]*\])*\]\(([^()\s]+)(?: +\"[^\"]*\")?\)")
_INLINE = re.compile(r"(?<!`)`([^`]+)`(?!`)")
_PATH = re.compile(r"(?:\.github|config|daemon|docs|helm|tests)/[\w./-]*")
_PATH_ARGUMENT = re.compile(rf"(?<![\w./-])(?:\./)?({_PATH.pattern})")
_SHELL = frozenset({"sh", "shell", "bash", "console"})


@dataclass(frozen=True, slots=True)
class Block:
    """One fenced code block."""

    language: str
    text: str


@dataclass(frozen=True)
class Document:
    """One Markdown page."""

    path: Path

    def __str__(self) -> str:
        return str(self.path.relative_to(ROOT))

    @cached_property
    def text(self) -> str:
        return self.path.read_text(encoding="utf-8")

    @cached_property
    def prose(self) -> str:
        """The text without code blocks."""
        return _FENCE.sub("", self.text)

    @cached_property
    def blocks(self) -> tuple[Block, ...]:
        found = []
        for match in _FENCE.finditer(self.text):
            indent = match["indent"]
            lines = [line.removeprefix(indent) for line in match["text"].splitlines()]
            found.append(Block(match["language"], "\n".join(lines) + "\n"))
        return tuple(found)

    @cached_property
    def anchors(self) -> frozenset[str]:
        """The anchors of the headings, in the format of Python-Markdown."""
        counts: Counter[str] = Counter()
        anchors = set()
        for heading, explicit in _HEADING.findall(self.prose):
            anchor = explicit or _slug(heading)
            anchors.add(anchor if not counts[anchor] else f"{anchor}_{counts[anchor]}")
            counts[anchor] += 1
        return frozenset(anchors)

    @cached_property
    def links(self) -> tuple[str, ...]:
        return tuple(_LINK.findall(_INLINE.sub("", self.prose)))

    @cached_property
    def paths(self) -> tuple[str, ...]:
        """Files and directories of the repository in the text."""
        return tuple(code for code in _INLINE.findall(self.prose) if _PATH.fullmatch(code))

    @cached_property
    def scripts(self) -> tuple[str, ...]:
        """The shell code blocks, and the ``kubectl``, ``docker`` and ``helm`` commands in the text."""
        inline = [" ".join(code.split()) for code in _INLINE.findall(self.prose)]
        from_text = [code for code in inline if code.startswith(("kubectl ", "docker ", "helm "))]
        return (*(block.text for block in self.blocks if block.language in _SHELL), *from_text)

    @cached_property
    def script_paths(self) -> tuple[str, ...]:
        """Files and directories of the repository in ``scripts``."""
        return tuple(path for script in self.scripts for path in _PATH_ARGUMENT.findall(script))

    @cached_property
    def commands(self) -> tuple[str, ...]:
        """All ``pullback`` commands with arguments, from code blocks and from the text."""
        from_blocks = [line for block in self.blocks if block.language in _SHELL for line in shell_commands(block.text)]
        from_text = [" ".join(code.split()) for code in _INLINE.findall(self.prose)]
        return tuple(command for line in (*from_blocks, *from_text) if (command := _pullback(line)).count(" ") > 1)


def documents() -> list[Document]:
    """Return README, CONTRIBUTING, SECURITY, the page about the tests, and all pages in ``docs``."""
    top = (ROOT / name for name in ("README.md", "CONTRIBUTING.md", "SECURITY.md", "tests/README.md"))
    return [Document(path) for path in (*top, *sorted(DOCS.rglob("*.md")))]


def shell_commands(text: str) -> Iterator[str]:
    """Yield the commands of a shell script, without the text of here-documents."""
    end = ""
    for line in text.replace("\\\n", " ").splitlines():
        if end:
            end = "" if line.strip() == end else end
            continue
        here_document = re.search(r"<<-? *['\"]?(\w+)", line)
        end = here_document[1] if here_document else ""
        if line.strip() and not line.lstrip().startswith("#"):
            yield " ".join(line.split())


def command_parser() -> argparse.ArgumentParser:
    """Return the argument parser of the ``pullback`` command."""
    parsers: list[argparse.ArgumentParser] = []
    original = argparse.ArgumentParser.parse_args

    def record_parser(parser: argparse.ArgumentParser, *_: Any, **__: Any) -> argparse.Namespace:
        parsers.append(parser)
        return argparse.Namespace(run=lambda _: 0)

    argparse.ArgumentParser.parse_args = record_parser  # type: ignore[method-assign,assignment]
    try:
        run_command([])
    finally:
        argparse.ArgumentParser.parse_args = original  # type: ignore[method-assign]
    return parsers[0]


def _pullback(line: str) -> str:
    """Return the ``pullback`` command in a command line, or an empty text."""
    match = re.search(r"(?:^|-- |&& |\$ |\| )pullback (?!--version)([a-z].*)", line)
    if match is None:
        return ""
    lexer = shlex.shlex(match[1], posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    words = []
    for word in lexer:
        if word[0] in "|&;>":
            break
        words.append(word)
    return shlex.join(["pullback", *words])


def _slug(heading: str) -> str:
    """Return the anchor of a heading in the format of Python-Markdown."""
    plain = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).replace("`", "")
    plain = unicodedata.normalize("NFKD", plain).encode("ascii", "ignore").decode()
    return re.sub(r"[-\s]+", "-", re.sub(r"[^\w\s-]", "", plain).strip().lower())
