"""The command `pullback demo`: its result, and that all its processes end."""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from daemon.sandbox.demo.timings import (
    ACCEPTED,
    ACTIVE,
    COMPLETED,
    DECIDED,
    FIRING,
    LAST,
    ONSET,
    PROVED,
    RECEIVED,
    ZEROED,
)

pytestmark = pytest.mark.e2e


@pytest.fixture
def dependencies(tmp_path: Path) -> Iterator[dict[str, str]]:
    """The environment of a user: an empty HOME, directories with special characters, and a proxy."""
    runs = tmp_path / "runs [of] mine"
    runs.mkdir()
    home = tmp_path / "home"
    home.mkdir()
    yield {
        **os.environ,
        "HOME": str(home),
        "TMPDIR": str(runs),
        "PYTHONIOENCODING": "ascii",
        "http_proxy": "http://127.0.0.1:1",
        "PULLBACK_WEB__PORT": "1",
        "PULLBACK_NONSENSE__IS": "here",
    }
    assert not list(runs.iterdir()), "the run's folder was left behind"


def started(dependencies: dict[str, str], *arguments: str) -> subprocess.Popen[str]:
    argv = [sys.executable, "-m", "daemon", "demo", *arguments]
    return subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=dependencies)


def children_of(parent: int) -> set[int]:
    found = set()
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = stat.read_text().rpartition(")")[2].split()
        except OSError:
            continue  # the process has just ended
        if int(fields[1]) == parent and fields[0] != "Z":
            found.add(int(stat.parent.name))
    return found


def alive(pids: set[int]) -> set[int]:
    """Return the processes that still run after two seconds."""
    deadline = time.monotonic() + 2
    while left := {pid for pid in pids if _runs(pid)}:
        if time.monotonic() > deadline:
            return left
        time.sleep(0.05)
    return set()


def _runs(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def test_the_demo_prints_every_step_and_exits_with_0(dependencies: dict[str, str]) -> None:
    with started(dependencies, "--no-alerting") as demo:
        output, _ = demo.communicate(timeout=60)
    assert demo.returncode == 0, output
    table = output.partition("Steps from the first error")[2].partition("Duration of the steps")[0]
    for name in (ONSET, FIRING, RECEIVED, DECIDED, ZEROED, ACTIVE, LAST, PROVED, ACCEPTED, COMPLETED):
        (line,) = [line for line in table.splitlines() if line.startswith(f"{name} ")]
        assert "..." not in line
    assert re.search(r"canary \d+ and 0, stable", output)
    assert "The canary received no requests after its weight was 0." in output
    assert "Traceback" not in output


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="looks for children in /proc")
def test_ctrl_c_ends_all_child_processes(dependencies: dict[str, str]) -> None:
    with started(dependencies, "--no-alerting", "--keep") as demo:
        assert demo.stdout is not None
        assert any("is released" in line for line in demo.stdout), "ended early"
        children = children_of(demo.pid)
        assert len(children) == 4, "two versions of the app, Envoy and the daemon"
        demo.send_signal(signal.SIGINT)
        demo.send_signal(signal.SIGINT)  # users press Ctrl-C more than once
        rest, _ = demo.communicate(timeout=20)
    assert demo.returncode == 130, rest
    assert "All processes of the demo have ended" in rest
    assert not alive(children)


def test_an_error_share_below_the_threshold_of_the_rules_is_an_error(dependencies: dict[str, str]) -> None:
    with started(dependencies, "--errors", "0.01") as demo:
        output, _ = demo.communicate(timeout=20)
    assert demo.returncode == 1
    assert "is too low" in output
    assert "--no-alerting" in output
