"""Lets the user of ``pullback demo --keep`` start releases, approve them and revert them."""

import asyncio
import contextlib
import os
import sys
from collections.abc import AsyncIterator

from daemon.model import annotations
from daemon.sandbox.demo import application, shop
from daemon.sandbox.demo.shop import NAME, NAMESPACE, STABLE
from daemon.sandbox.demo.stack import PLAYGROUND_PROFILE, Reporter, Stack, isolated_environment

HELP = """\
Type a word and press Enter:
  good      release a healthy version; it stops at 50% for your approval
  bad       release a version that fails
  approve   approve the promotion
  revert    bring the previous version back after a promotion
  status    show the canary"""
_COMMANDS = {"approve": ("--yes", "--reason", "demo"), "revert": ("--yes", "--wait", "0"), "status": ()}
_SYNC_SECONDS = 0.2


class Playground:
    """Runs the commands that the user types, and makes the two processes of the application behave like the versions
    that the two Deployments name."""

    def __init__(self, stack: Stack, error_share: float, report: Reporter) -> None:
        self._stack = stack
        self._error_share = error_share
        self._report = report
        self._errors = {shop.OLD: 0.0, shop.NEW: error_share}
        self._running = {STABLE: shop.OLD, NAME: shop.NEW}

    async def follow_input(self) -> None:
        async for line in _read_lines():
            await self.handle(line.strip().lower())

    async def handle(self, word: str) -> None:
        if word in {"good", "bad"}:
            self._release(self._error_share if word == "bad" else 0.0)
        elif word in _COMMANDS:
            environment = {name: value for name, value in {**os.environ, **isolated_environment()}.items() if value}
            process = await asyncio.create_subprocess_exec(
                sys.executable,
                "-m",
                "daemon",
                word,
                f"{NAMESPACE}/{NAME}",
                *_COMMANDS[word],
                "--config",
                self._stack.configuration,
                env=environment,
                stdin=asyncio.subprocess.DEVNULL,
            )
            await process.wait()
        else:
            self._report(HELP)

    def _release(self, error_share: float) -> None:
        api = self._stack.api
        version = f"v{len(self._errors) + 1}"
        if not (api.read("canaries", NAME, NAMESPACE) and api.read("deployments", NAME, NAMESPACE)):
            self._report("the Canary or its Deployment is deleted; start the demo again")
            return
        self._errors[version] = error_share
        changed = {annotations.PAUSED: None, annotations.PROFILE: PLAYGROUND_PROFILE}
        api.patch("canaries", NAME, NAMESPACE, {"metadata": {"annotations": changed}}, manager="kubectl")
        api.patch("deployments", NAME, NAMESPACE, {"spec": {"template": shop.template(version)}}, manager="kubectl")
        self._report(f"{version} is deployed; {error_share:.0%} of its requests fail")

    async def follow_cluster(self) -> None:
        stack = self._stack
        reported = None
        while True:
            await self._update_pod(STABLE, stack.stable_port)
            await self._update_pod(NAME, stack.canary_port)
            version = self._running[NAME]

            state = (stack.phase(), stack.weight())
            is_failing = version != shop.NEW and state[1] > 0 and stack.load.tally.first_error_at(version)
            if stack.prometheus is None and is_failing and state == reported:
                await stack.post_alert(version)  # again and again, as Alertmanager does

            if reported not in {None, state}:
                hint = "; type approve" if state[0] == "WaitingPromotion" else ""
                self._report(
                    f"{state[0] or 'Deleted'}: canary {version} at {state[1]}%, stable {self._running[STABLE]}{hint}"
                )
            reported = state
            await asyncio.sleep(_SYNC_SECONDS)

    async def _update_pod(self, workload: str, port: int) -> None:
        stack = self._stack
        deployment = stack.api.read("deployments", workload, NAMESPACE)
        if deployment is None:
            return  # the user has deleted it, or the Canary that owns it
        pod = shop.pod(deployment, port)["metadata"]
        version = pod["labels"]["version"]
        if version != self._running[workload]:
            self._running[workload] = version
            behaviour = application.Behaviour(error_ratio=self._errors.get(version, 0.0))
            await application.set_behaviour(stack.session, port, behaviour, version)
            for number in range(application.PODS):
                stack.api.patch(
                    "pods",
                    f"{workload}-{number}",
                    NAMESPACE,
                    {"metadata": {"labels": pod["labels"]}},
                    manager="kubelet",
                )


async def _read_lines() -> AsyncIterator[str]:
    """Yield the lines of standard input, if that is a terminal or a pipe. A background job reads none, because the
    terminal would stop it."""
    loop = asyncio.get_running_loop()
    is_ready = asyncio.Event()
    with contextlib.suppress(OSError):  # the event loop cannot wait for /dev/null or a file
        while not os.isatty(0) or os.tcgetpgrp(0) == os.getpgrp():
            is_ready.clear()
            loop.add_reader(0, is_ready.set)
            try:
                await is_ready.wait()
            finally:
                loop.remove_reader(0)
            data = os.read(0, 4096)
            if not data:
                return
            for line in data.decode(errors="replace").splitlines():
                yield line
