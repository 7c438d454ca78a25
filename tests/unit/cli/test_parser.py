"""Every command says in its ``--help`` what it does."""

import argparse

import pytest

from daemon.cli.main import main
from daemon.cli.parser import build_parser

COMMANDS = next(action for action in build_parser()._actions if isinstance(action, argparse._SubParsersAction))


@pytest.mark.parametrize("command", COMMANDS._choices_actions, ids=lambda one: one.dest)
def test_the_help_begins_with_the_purpose(command: argparse.Action, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        main([command.dest, "--help"])

    purpose = (command.help or "").replace("%%", "%")
    printed = " ".join(capsys.readouterr().out.split())
    assert f"{purpose[0].upper()}{purpose[1:]}." in printed


@pytest.mark.parametrize("command", ["rollback --reason x", "release", "revert", "finish"])
@pytest.mark.parametrize(("text", "seconds"), [("30s", 30), ("1m30s", 90), ("0.3", 0.3), ("0", 0)])
def test_wait_is_a_duration(command: str, text: str, seconds: float) -> None:
    assert build_parser().parse_args([*command.split(), "podinfo", "--wait", text]).wait == seconds


@pytest.mark.parametrize("text", ["-1", "nan", "inf", "99999999999d"])
def test_an_invalid_wait_is_rejected(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        build_parser().parse_args(["release", "podinfo", f"--wait={text}"])

    assert "expected a duration" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["rollback --reason x", "release", "pause", "resume", "promote --full"])
def test_a_command_that_never_asks_accepts_yes(command: str) -> None:
    assert build_parser().parse_args([*command.split(), "podinfo", "--yes"]).name == "podinfo"


def test_an_unknown_argument_shows_the_usage_of_its_command(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        main(["plan", "podinfo", "--force"])

    errors = capsys.readouterr().err
    assert errors.startswith("usage: pullback plan ")
    assert "unrecognized arguments: --force" in errors
