"""Runs promtool and amtool with the shipped files."""

import subprocess
from pathlib import Path

from tests.support.servers.external_services import CHECKOUT

RULES = sorted((CHECKOUT / "config" / "prometheus").glob("*.yaml"))


def run(*argv: str | Path) -> str:
    done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr
