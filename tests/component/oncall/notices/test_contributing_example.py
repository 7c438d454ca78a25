"""The notification channel in docs/how-to/extend.md works as it is printed."""

import importlib
import re
import subprocess
import sys
from pathlib import Path

import pytest
from aiohttp import web

from daemon.model.account import Account, Advice
from daemon.model.notice import NoticeAction, RollbackState
from tests.support.cluster.api import ROOT
from tests.support.servers.check_setup import serving
from tests.support.servers.notifier_setup import build_notice, build_summary, notifier_dependencies


@pytest.fixture(autouse=True)
def write_example(tmp_path: Path) -> None:
    source = re.search(r"```python\n(.*?)```", (ROOT / "docs/how-to/extend.md").read_text("utf-8"), re.DOTALL)
    assert source is not None
    (tmp_path / "example_chat.py").write_text(source[1], "utf-8")


def run_module(*arguments: str, source: str = "") -> None:
    command = [sys.executable, "-m", *arguments]
    result = subprocess.run(command, input=source, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_the_example_passes_the_linter(tmp_path: Path) -> None:
    source = (tmp_path / "example_chat.py").read_text("utf-8")
    run_module("ruff", "check", "--stdin-filename", "daemon/oncall/notices/notifiers/example_chat.py", source=source)


def test_the_example_passes_the_contract_tests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """They run in another process, so that other tests do not find the example among the notifiers."""
    monkeypatch.setenv("EXAMPLE_CHAT_DIRECTORY", str(tmp_path))
    options = (
        "-p",
        "tests.support.servers.example_chat_plugin",
        "-k",
        "example-chat",
        f"--basetemp={tmp_path / 'runs'}",
    )
    run_module("pytest", *options, "tests/component/oncall/notices/test_notify_contract.py")


async def test_the_example_sends_one_message_for_each_state_and_reply(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    module = importlib.import_module("example_chat")
    received = []

    async def handle(request: web.Request) -> web.Response:
        received.append((await request.json())["text"])
        return web.Response()

    async with serving(handle) as url, notifier_dependencies() as dependencies:
        (tmp_path / "url").write_text(url)
        channel = module.build(module.Options(url_file=tmp_path / "url"), dependencies)
        zero = build_summary(state=RollbackState.AT_ZERO)
        reference = ""
        for notice in (
            build_notice(NoticeAction.POST),
            build_notice(NoticeAction.POST),
            build_notice(NoticeAction.REPLY, text="a person must act"),
            build_notice(NoticeAction.POST, summary=zero),
        ):
            reference = await channel.deliver(notice, reference, uncertain=False)

    assert [text.partition("\n")[0] for text in received] == ["Rolling back test/podinfo"] * 3
    assert received[1].splitlines()[1] == "a person must act"
    assert reference == "at-zero"


def test_the_example_prints_each_step_once_on_its_own_line(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    steps = Advice("Stop it.", "pullback rollback podinfo"), Advice("Or continue.", "pullback resume podinfo")
    account = Account("podinfo is held", "Users get both versions.", "The canary is slow.", steps)
    summary = build_summary(account=account, description=account.body, commands=account.commands)
    message = importlib.import_module("example_chat")._format_message(build_notice(NoticeAction.POST, summary=summary))
    assert [message.count(step.command) for step in steps] == [1, 1]
    assert set(map(str, account.next_steps)) <= set(message.splitlines())
