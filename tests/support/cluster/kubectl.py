"""Runs shell commands with a real kubectl and a test cluster."""

import asyncio
import os
from pathlib import Path

import pytest

from daemon.sandbox.programs import packages
from tests.support.cluster.api import Cluster

_TIMEOUT_SECONDS = 60.0
"""The timeout of a command."""
CHECKOUT = Path(__file__).parents[3]


async def kubectl() -> Path:
    """Return kubectl from PATH or from its Debian package. Skip the test if it is not available."""
    cache = packages.default_cache(os.environ, CHECKOUT, Path.home())
    try:
        return await packages.find_program(cache, "kubernetes-client", "kubectl")
    except packages.PackagesUnavailableError as error:
        pytest.skip(f"kubectl: {error}")


async def run(cluster: Cluster, command: str) -> tuple[int, str]:
    """Run a command. Return the exit code, and standard output together with standard error."""
    program = await kubectl()
    home = cluster.kubeconfig.parent
    shell = await asyncio.create_subprocess_shell(
        command,
        env={**os.environ, "KUBECONFIG": str(cluster.kubeconfig), "HOME": str(home),
             "PATH": f"{program.parent}:{os.environ['PATH']}"},
        stdin=asyncio.subprocess.DEVNULL, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT,
    )  # fmt: skip
    try:
        output, _ = await asyncio.wait_for(shell.communicate(), _TIMEOUT_SECONDS)
    except TimeoutError:
        shell.kill()
        return -1, f"still running after {_TIMEOUT_SECONDS:g} s"
    assert shell.returncode is not None
    return shell.returncode, output.decode()
