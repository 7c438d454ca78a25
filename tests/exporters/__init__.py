"""Installs real exporters into the cache, and starts applications that use them. Needs Node.js."""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

from daemon.sandbox.programs.packages import default_cache
from daemon.sandbox.programs.processes import free_port, wait_until_ready

HERE = Path(__file__).parent
CONSTRAINTS = HERE.parents[1] / "constraints.lock"


def install():
    """Returns the directory with the packages."""
    version_files = HERE / "requirements.txt", HERE / "package.json", CONSTRAINTS
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in version_files))
    folder = default_cache(os.environ, HERE.parents[1], Path.home()).resolve() / f"exporters-{digest.hexdigest()[:12]}"
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "installed").exists():
            shutil.copy(HERE / "package.json", folder)
            pip = [sys.executable, "-m", "pip", "install", "-qU", "--target=python", "-r", HERE / "requirements.txt"]
            pip += ["-c", CONSTRAINTS]
            for command in (pip, ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund"]):
                subprocess.run(command, cwd=folder, check=True, timeout=240)
            (folder / "installed").touch()
    return folder


async def start(name, packages, children, session, *, workers=1):
    """Returns the port of the application."""
    port = free_port()
    if name == "express":
        command = ["node", HERE / "express.js", port, workers]
    elif name in {"fastapi", "starlette"}:
        command = [
            sys.executable,
            "-m",
            "uvicorn",
            "--factory",
            f"applications:{name}",
            "--host=127.0.0.1",
            f"--port={port}",
            f"--workers={workers}",
            "--no-access-log",
            "--timeout-graceful-shutdown=0",
        ]
    else:
        command = [sys.executable, "-m", "gunicorn", f"applications:{name}()", f"--bind=127.0.0.1:{port}",
                   f"--workers={workers}", "--no-control-socket"]  # fmt: skip
    environment = {"PYTHONPATH": f"{packages / 'python'}:{HERE}", "NODE_PATH": str(packages / "node_modules")}
    child = await children.start(f"{name}-{port}", command, environment=environment)
    await wait_until_ready(child, f"http://127.0.0.1:{port}/metrics", session, timeout=90)
    return port
