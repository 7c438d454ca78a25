"""The CPU time for 100 releases among 300 services, beside that of the checkout in PULLBACK_BENCH_BASE."""

import asyncio
import json
import os
import pathlib
import sys

from tests.bench.results import Figure

_ROOT = pathlib.Path(__file__).parents[2]
_MAX_RATIO = 0.7


async def _run(folder, checkout):
    """Runs the daemon and the chart of ``checkout`` in the fleet of this one. Returns the exit status and the cores."""
    folder.mkdir(parents=True)
    for name, source in (("daemon", checkout), ("helm", checkout), ("tests", _ROOT)):
        (folder / name).symlink_to(source / name)
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "tests.bench.fleet", "--keep", "logs", cwd=folder
    )
    try:
        status = await process.wait()
    finally:
        if process.returncode is None:
            process.kill()
    return status, json.loads((folder / "logs/result.json").read_text())["cores"]


async def measure(folder):
    status, cores = await _run(folder / "this", _ROOT)
    assert status == 0, "a release has not ended right"
    reference, against = 1.0, "one core"
    if base := os.environ.get("PULLBACK_BENCH_BASE"):
        _, of_base = await _run(folder / "base", _ROOT / base)
        reference, against = of_base["releases"], "the other checkout"
    return [Figure("fleet", "CPU with 100 releases", cores["releases"], "cores", reference, against, _MAX_RATIO)]
