"""Every ``pullback`` command in messages, documentation and configuration is valid."""

import argparse
import functools
import re
import shlex

import pytest

from daemon.cli.main import main
from tests.support.docs.printed_texts import CHECKOUT, CONFIG_FILES, PAGES, texts

WORD = r"(?:\"[^\"]*\"|[^\s`(),;|]+)"
OPTIONS = rf"(?: --?[a-z][a-z-]*(?: (?!--?[a-z]){WORD})?)*"
PRINTED = re.compile(rf"\bpullback ([a-z][a-z-]+)( VALUE| [A-Z][A-Za-z.]+)?({OPTIONS})")
DOCUMENTED = re.compile(rf"(?:^ *|`)pullback ([a-z][a-z-]+)( (?![-#]){WORD})?({OPTIONS})", re.MULTILINE)


@functools.cache
def find_commands() -> list[str]:
    """Return all commands that have arguments."""
    printed = [
        match for path in sorted((CHECKOUT / "daemon").rglob("*.py")) for text in texts(path)
        for match in PRINTED.finditer(text)
    ]  # fmt: skip
    pages = [re.sub(r"(`[^`\n]*)\n([^`\n]*`)", r"\1 \2", page.read_text("utf-8")) for page in (*PAGES, *CONFIG_FILES)]
    documented = [match for page in pages for match in DOCUMENTED.finditer(page)]
    return sorted({match[0].strip(" `") for match in (*printed, *documented) if match[2] or match[3]})


def test_commands_are_found() -> None:
    assert {
        "pullback plan VALUE -n VALUE", "pullback approve VALUE -n VALUE --reason ...",
        'pullback rollback checkout -n shop --reason "checkout fails"', "pullback protect --all -n shop",
    } <= set(find_commands())  # fmt: skip


@pytest.mark.parametrize("line", find_commands())
def test_the_command_is_valid(line: str, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []

    def record_call(options: argparse.Namespace) -> int:
        calls.append(options)
        return 0

    monkeypatch.setattr(
        argparse.ArgumentParser, "set_defaults", lambda parser, **_: parser._defaults.update(run=record_call)
    )
    # The texts contain a placeholder for the number that the person chooses.
    assert main(shlex.split(re.sub("--weight (…|PERCENT)", "--weight 25", line))[1:]) == 0
    assert len(calls) == 1
