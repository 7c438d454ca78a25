"""Each command of the pages about benchmarks runs to its end, in its smallest size. No figure is judged."""

import asyncio
import os
import re
import shlex
import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.support.docs.documents import ROOT, Document

PAGES = ("docs/explanation/performance.md", "tests/bench/README.md")
_COMMAND = re.compile(r"(?:python -m tests\.bench|make bench)[^#\n]*")
_TABLE = r"^\|.*\d.*\|$"


class Smallest(NamedTuple):
    """``options`` follow those of the page, and so replace them. The output must match ``result``."""

    options: str = ""
    result: str = _TABLE
    needs_programs: bool = False


_FLEET = (
    "--services 1 --releases 1 --history 1 --neighbors 1 --gateways 1 --pods 1 --pod-kb 1 --alerts 0 --faults '' "
    "--quiet-seconds 1 --seconds 3 --step-seconds 1"
)
_BENCH_END = "^over target: |^all ratios"
SMALLEST = {
    r"tests\.bench$": Smallest("rollback", _BENCH_END),
    r"tests\.bench api-server$": Smallest(result=_BENCH_END, needs_programs=True),
    r"tests\.bench api-server-(storm|large)$": Smallest(result=_BENCH_END, needs_programs=True),
    r"tests\.bench commands$": Smallest(result=_BENCH_END, needs_programs=True),
    r"tests\.bench history$": Smallest(result=_BENCH_END),
    r"tests\.bench large-pages$": Smallest(result=_BENCH_END),
    r"tests\.bench pod-cost$": Smallest(result=_BENCH_END, needs_programs=True),
    r"tests\.bench\.detection_table\b": Smallest("--releases 1 --runs 1 independent"),
    r"tests\.bench\.detection_times$": Smallest("--runs 1 --errors 1", needs_programs=True),
    r"tests\.bench\.fleet --clock real": Smallest(_FLEET, "healthy ones held", needs_programs=True),
    r"tests\.bench\.fleet( --services|$)": Smallest(_FLEET, "healthy ones held"),
    r"tests\.bench\.harm --columns$": Smallest("--results no-results", "Name the columns to measure"),
    r"tests\.bench\.harm\b": Smallest(result="Name the cluster for these releases"),
    r"tests\.bench\.scoreboard --busy": Smallest("--only '^canary-100% 200/s flagger'"),
    r"tests\.bench\.scoreboard --day": Smallest("--interval 30"),
    r"tests\.bench\.scoreboard --hours": Smallest("--seeds 1 --only '' --interval 30"),
    r"tests\.bench\.scoreboard --minutes": Smallest("--seeds 1 --interval 30"),
    r"tests\.bench\.scoreboard( --by| --only|$)": Smallest("--seeds 1 --only '^fault shop all_fail'"),
    r"tests\.bench\.scoreboard\.peer_search$": Smallest("--seeds 1", "healthy releases are aborted"),
    r"tests\.bench\.traffic_table$": Smallest(),
}
"""The first pattern that matches a command applies. Commands of one pattern differ only in their size or output."""


def read_commands():
    """Each command as the arguments of ``python -m``."""
    documents = [Document(ROOT / page) for page in PAGES]
    texts = [block.text for document in documents for block in document.blocks]
    texts += [code for document in documents for code in re.findall(r"`([^`]+)`", document.prose)]
    commands = (_as_module(command.strip()) for text in texts for command in _COMMAND.findall(text))
    return sorted({single for command in commands for single in _split(command)})


def _split(command):
    """Each benchmark that a command names gets a run of its own."""
    module, *names = command.split()
    return [f"{module} {name}" for name in names] if module == "tests.bench" and names else [command]


def _as_module(command):
    if not command.startswith("make "):
        return command.removeprefix("python -m ")
    _, target, *variables = shlex.split(command)
    recipe = re.search(rf"^{target}:.*\n\t.*python -m (.*)", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE)[1]
    return recipe.replace("$(ARGS)", " ".join(variable.removeprefix("ARGS=") for variable in variables)).strip()


def find_pattern(command):
    return next((pattern for pattern in SMALLEST if re.match(pattern, command)), None)


def list_runs(*, has_timeouts):
    """The longest command of each pattern, because it has the most options. `tests.bench` uses the real clock."""
    commands = {find_pattern(command): command for command in sorted(read_commands(), key=len)}
    for pattern, smallest in SMALLEST.items():
        if pattern in commands and (commands[pattern].split()[0] == "tests.bench") is has_timeouts:
            marks = pytest.mark.real if smallest.needs_programs else pytest.mark.slow
            yield pytest.param(commands[pattern], smallest, id=commands[pattern], marks=marks)


def test_each_command_has_a_smallest_size():
    patterns = {command: find_pattern(command) for command in read_commands()}
    assert [command for command, pattern in patterns.items() if pattern is None] == []
    assert set(patterns.values()) == set(SMALLEST)


@pytest.mark.parametrize(("command", "smallest"), list(list_runs(has_timeouts=False)))
def test_a_command_runs_to_its_end(command, smallest):
    assert_runs_to_its_end(command, smallest)


@pytest.mark.parametrize(("command", "smallest"), list(list_runs(has_timeouts=True)))
async def test_a_command_with_timeouts_runs_to_its_end(command, smallest):
    """The Makefile runs an `async def` test with the normal priority, so that it does not stand still."""
    await asyncio.to_thread(assert_runs_to_its_end, command, smallest)


def assert_runs_to_its_end(command, smallest):
    """A simulation of this size can have a wrong outcome, and then exits with 1. No cluster is named."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("CLUSTER_")}
    ended = subprocess.run(
        [sys.executable, "-m", *shlex.split(command), *shlex.split(smallest.options)],
        cwd=ROOT,
        env=environment | {"PULLBACK_BENCH_SMALLEST": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert ended.returncode in {0, 1}, ended.stdout
    assert "Traceback" not in ended.stdout, ended.stdout
    assert re.search(smallest.result, ended.stdout, re.MULTILINE), ended.stdout
