"""``pullback status`` with ``--watch``, progress of waiting commands, and completion of names."""

import asyncio
import contextlib
import datetime
import fcntl
import json
import os
import signal
import struct
import sys
import termios
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest
import yaml

from daemon.cli.commands import wait
from daemon.model import protection
from daemon.setup.protect import webhooks
from tests.support.cluster.api import ROOT, Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.cli_runner import Pullback, without_daemon
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.operators import Team, cluster, roll_back_canary, team
from tests.support.servers.tcp_proxy import Mode, Proxy

__all__ = ["cluster", "team"]

PAUSED = {"metadata": {"annotations": {"pullback.dev/paused": "true", "pullback.dev/paused-by": "alice"}}}


@dataclass(slots=True)
class Command:
    """A running command and its output so far."""

    process: asyncio.subprocess.Process
    output: bytearray = field(default_factory=bytearray)
    output_ended: asyncio.Event = field(default_factory=asyncio.Event)

    async def wait_for(self, text: str, *, after: int = 0) -> int:
        """Waits until the text is printed, and returns the length of the output."""

        async def is_printed() -> bool:
            assert self.process.returncode is None, self.output.decode()
            return text.encode() in self.output[after:]

        await eventually(is_printed)
        return len(self.output)

    async def interrupt(self) -> int:
        self.process.send_signal(signal.SIGINT)
        return await self.process.wait()


@contextlib.asynccontextmanager
async def started(kubeconfig: Path, *words: str, terminal: bool = False) -> AsyncIterator[Command]:
    """Runs a command with its output in a pipe or on a terminal of 100 columns and 24 lines."""
    reading, writing = os.openpty() if terminal else os.pipe()
    if terminal:
        fcntl.ioctl(writing, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 100, 0, 0))
    names = {"TERM": "xterm", "PATH": os.environ["PATH"], "HOME": str(kubeconfig.parent)}
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "daemon", *words, "--kubeconfig", str(kubeconfig),
        cwd=ROOT, env=names, stdout=writing, stderr=writing,
    )  # fmt: skip
    os.close(writing)
    command = Command(process)
    os.set_blocking(reading, False)

    def receive() -> None:
        try:
            received = os.read(reading, 65536)
        except OSError:  # a terminal without a process
            received = b""
        command.output.extend(received)
        if not received:
            asyncio.get_running_loop().remove_reader(reading)
            command.output_ended.set()

    asyncio.get_running_loop().add_reader(reading, receive)
    try:
        yield command
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
        asyncio.get_running_loop().remove_reader(reading)
        os.close(reading)


# -- status


async def test_the_overview_names_cause_and_next_step(setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary("healthy", weight=0, phase="Succeeded")
    await setup.add_canary("podinfo", weight=10)
    await setup.merge(CANARIES, "podinfo", PAUSED)
    code, out, err = await pullback("status", "-n", setup.namespace)
    lines = out.splitlines()
    assert (code, without_daemon(err), lines[0]) == (0, "", "2 canaries: paused 1, no analysis 1")
    assert lines[3].split() == [f"{setup.namespace}/podinfo", "10%", "paused", "-", "Paused", "by", "alice."]
    assert lines[4].endswith(f"pullback resume podinfo -n {setup.namespace}")


async def test_one_canary_has_its_health_as_json(setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    await setup.merge(CANARIES, "podinfo", PAUSED)
    _, out, _ = await pullback("status", "podinfo", "-n", setup.namespace, "-o", "json")
    health = json.loads(out)["canaries"][0]["health"]
    assert (health["state"], health["command"]) == ("paused", f"pullback resume podinfo -n {setup.namespace}")


async def test_watch_rejects_an_output_format(pullback: Pullback) -> None:
    code, out, err = await pullback("status", "--watch", "-o", "json")
    assert (code, out, "--watch" in err) == (2, "", True)


# -- status --watch


async def test_watch_prints_changes_as_lines(cluster: Cluster, setup: CanarySetup) -> None:
    await setup.add_canary("idle", weight=0, phase="Succeeded")
    await setup.add_canary(weight=10)
    name = f"{setup.namespace}/podinfo"
    async with started(cluster.kubeconfig, "status", "--watch", "-n", setup.namespace) as command:
        await command.wait_for(f"{name}  10%  in analysis")
        await setup.set_weight(25)
        await command.wait_for(f"{name}  25%  in analysis")
        await setup.merge(CANARIES, "podinfo", PAUSED)
        await command.wait_for(f"{name}  25%  paused  Paused by alice.")
        assert await command.interrupt() == 0
    assert "idle" not in command.output.decode()
    assert "\x1b" not in command.output.decode()


async def test_watch_redraws_a_terminal_and_restores_it(cluster: Cluster, setup: CanarySetup) -> None:
    await setup.add_canary(weight=10)
    async with started(cluster.kubeconfig, "status", "--watch", terminal=True) as command:
        printed = await command.wait_for("in analysis 1")
        await setup.merge(CANARIES, "podinfo", PAUSED)
        await command.wait_for("paused 1", after=printed)
        assert await command.interrupt() == 0
    output = command.output.decode()
    assert output.startswith("\x1b[?1049h")
    assert output.endswith("\x1b[?1049l")
    frames = output.split("\x1b[H")[1:]
    assert max(frame.count("\r\n") for frame in frames) < 24
    assert "\x1b[2J" not in output  # clearing the screen causes flicker


async def test_watch_of_one_canary_shows_its_gates(cluster: Cluster, setup: CanarySetup) -> None:
    await setup.add_canary(weight=10)
    async with started(cluster.kubeconfig, "status", "podinfo", "--watch", "-o", "wide", terminal=True) as command:
        await command.wait_for("confirm-traffic-increase")
        assert await command.interrupt() == 0


async def test_watch_survives_a_lost_connection(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=10)
    async with Proxy(cluster.url) as proxy:
        document = yaml.safe_load(cluster.kubeconfig.read_text())
        document["clusters"][0]["cluster"]["server"] = proxy.url
        kubeconfig = tmp_path / "proxied"
        kubeconfig.write_text(yaml.safe_dump(document))
        async with started(kubeconfig, "status", "--watch") as command:
            await command.wait_for("10%  in analysis")
            proxy.set_mode(Mode.REFUSE)
            await command.wait_for("warning: The data is not up to date since ")
            await setup.set_weight(25)
            proxy.set_mode(Mode.PASS)
            await command.wait_for("warning: It is unknown whether a daemon runs: there is no Lease")
            await command.wait_for("25%  in analysis")
            assert await command.interrupt() == 0


# -- progress


@pytest.mark.parametrize("terminal", [True, False])
async def test_a_waiting_command_shows_progress_on_a_terminal_only(
    terminal: bool, cluster: Cluster, setup: CanarySetup
) -> None:
    await setup.add_canary(weight=10)
    words = ("rollback", "podinfo", "-n", setup.namespace, "--reason", "slow", "--wait", "2")
    async with started(cluster.kubeconfig, *words, terminal=terminal) as command:
        assert await command.process.wait() == 1  # no daemon runs
        await command.output_ended.wait()
    output = command.output.decode()
    progress = f"\r\x1b[KRollback {setup.namespace}/podinfo-7b8cb8dc5d: Pending"
    assert (progress in output) is terminal
    assert output.rpartition("\x1b[K")[2].startswith(f"Rollback {setup.namespace}/podinfo-7b8cb8dc5d created: Pending")


# -- completion


async def complete(kubeconfig: Path, *words: str, seconds: float = 60.0) -> str:
    """Runs the command of the completion scripts with another time limit, because test computers can be slow."""
    code = f"from daemon.cli.commands import completion; completion.print_names({list(words)!r}, {seconds})"
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", code, cwd=ROOT, env={"KUBECONFIG": str(kubeconfig), "HOME": str(kubeconfig.parent)},
        stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE,
    )  # fmt: skip
    out, _ = await process.communicate()
    assert process.returncode == 0
    return out.decode()


async def test_names_of_canaries_are_completed(team: Team) -> None:
    shop, kubeconfig = team.setup.namespace, team.cluster.kubeconfig
    await team.setup.add_canary("other")
    assert await complete(kubeconfig, "", "rollback", "-n", shop) == "other\npodinfo\n"
    assert await complete(kubeconfig, "po", "status") == "podinfo\n"
    assert await complete(kubeconfig, "", "rollback") == ""  # the namespace of the context is another one
    assert await complete(kubeconfig, "", "release", "-n", shop) == ""
    await roll_back_canary(team)
    assert await complete(kubeconfig, "", "release", "-n", shop) == "podinfo\n"


async def test_completion_prints_nothing_without_an_answer(cluster: Cluster, tmp_path: Path) -> None:
    async with Proxy(cluster.url) as proxy:
        proxy.set_mode(Mode.BLACK_HOLE)
        document = yaml.safe_load(cluster.kubeconfig.read_text())
        document["clusters"][0]["cluster"]["server"] = proxy.url
        kubeconfig = tmp_path / "proxied"
        kubeconfig.write_text(yaml.safe_dump(document))
        assert await complete(kubeconfig, "", "status", seconds=1.0) == ""
    assert await complete(tmp_path / "missing", "", "status") == ""
    assert await complete(cluster.kubeconfig, "", "status", "-n") == ""


@pytest.mark.parametrize(("age", "warns"), [(5, False), (600, True)])
async def test_status_warns_if_no_replica_is_active(
    setup: CanarySetup, pullback: Pullback, tmp_path: Path, age: int, warns: bool
) -> None:
    await setup.add_canary()
    renewed = datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=age)
    lease = {"metadata": {"name": "pullback"}, "spec": {"renewTime": renewed.strftime("%Y-%m-%dT%H:%M:%S.%fZ")}}
    await setup.create("/apis/coordination.k8s.io/v1/namespaces/{}/leases", lease)
    config = tmp_path / "pullback.yaml"
    config.write_text(yaml.safe_dump({"lease": {"namespace": setup.namespace}}))
    code, _, errors = await pullback("status", "--config", str(config))
    assert (code, "no replica of Pullback has been active for 10 min" in errors) == (0, warns), errors


@pytest.mark.parametrize(
    ("lease", "kind", "state"),
    [
        ({"holderIdentity": "a", "leaseDurationSeconds": 15}, None, "protected"),
        ({"holderIdentity": "", "leaseDurationSeconds": 1}, "no-daemon", "not protected"),
        (None, "daemon-unknown", "unknown"),
    ],
    ids=["held", "given up", "missing"],
)
async def test_status_calls_a_canary_protected_only_with_a_daemon(setup, pullback, tmp_path, lease, kind, state):
    await setup.add_canary()
    now, works = datetime.datetime.now(datetime.UTC), protection.Link(True, "it works")
    hooks = webhooks.add(
        [], "pullback.pullback", "http://pullback.pullback", setup.namespace, "x", gates=False, with_pre_rollout=False
    )
    metadata = {"annotations": {"pullback.dev/protection": protection.Evidence(now, works, works, works).dump()}}
    await setup.merge(CANARIES, "podinfo", {"metadata": metadata, "spec": {"analysis": {"webhooks": hooks}}})
    if lease is not None:
        renewed = (now - datetime.timedelta(seconds=10)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        document = {"metadata": {"name": "pullback"}, "spec": lease | {"renewTime": renewed}}
        await setup.create("/apis/coordination.k8s.io/v1/namespaces/{}/leases", document)
    config = tmp_path / "pullback.yaml"
    config.write_text(yaml.safe_dump({"lease": {"namespace": setup.namespace, "duration": 600}}))
    _, out, errors = await pullback("status", f"{setup.namespace}/podinfo", "--config", str(config), "-o", "json")
    shown = yaml.safe_load(out)
    doubt = shown["doubt"] or {"kind": None}
    assert (doubt["kind"], shown["canaries"][0]["protection"]["state"]) == (kind, state)
    assert errors == (f"warning: {doubt['headline']}: {doubt['detail']}\n" if kind else "")


async def test_wait_says_that_pullback_has_stopped_during_the_release(setup, pullback, monkeypatch):
    downtimes = iter([0.0])

    async def read_downtime(*_):
        return next(downtimes, 600.0)

    monkeypatch.setattr(wait, "read_downtime", read_downtime)
    monkeypatch.setattr(wait, "_POLL_SECONDS", 0.05)
    await setup.add_canary()
    hooks = webhooks.add(
        [], "pullback.pullback", "http://pullback.pullback", setup.namespace, "x", gates=False, with_pre_rollout=False
    )
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": hooks}}})
    _, _, progress = await pullback("wait", "podinfo", "-n", setup.namespace, "--timeout", "2s")
    assert "no replica of Pullback is active" in progress
