"""Runs the command ``pullback``, and returns its exit code and its output."""

import asyncio
import json
import os
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
import yaml

from daemon.cli.main import main
from tests.support.cluster.api import Cluster

CommandResult = tuple[int, str, str]
Pullback = Callable[..., Awaitable[CommandResult]]


def exit_code(*words: str) -> int:
    """Runs one command in this thread, and returns its exit code."""
    try:
        return main(words)
    except SystemExit as stopped:  # argparse
        return stopped.code if isinstance(stopped.code, int) else 1


@pytest.fixture
def pullback(cluster: Cluster, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Pullback:
    """Runs a command without settings from the environment. Returns exit code, standard output and standard error."""
    for name in list(os.environ):
        if name.startswith("PULLBACK_"):
            monkeypatch.delenv(name)
    # Texts are shortened to the width.
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.setenv("LINES", "24")

    async def run(*arguments: str, with_kubeconfig: bool = True) -> CommandResult:
        kubeconfig = ["--kubeconfig", str(cluster.kubeconfig)] if with_kubeconfig else []
        capfd.readouterr()
        code = await asyncio.to_thread(exit_code, *arguments, *kubeconfig)
        return (code, *capfd.readouterr())

    return run


def read(output: str, text: str) -> Any:
    """Parses the output of a command. ``output`` is json or yaml."""
    return json.loads(text) if output == "json" else yaml.safe_load(text)


def without_daemon(errors: str) -> str:
    """Standard error of ``status`` after its headline, in a cluster in which no daemon has ever run."""
    headline, _, rest = errors.partition("\n")
    assert headline.startswith("warning: It is unknown whether a daemon runs: there is no Lease"), errors
    return rest
