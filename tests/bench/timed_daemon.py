"""Runs ``pullback`` and records the CPU time of long callbacks: `python -m tests.bench.timed_daemon serve …`.

Each long callback is one line of ``LOG`` in the directory of the configuration file, which is the last argument.
"""

import asyncio
import sys
import time
from pathlib import Path
from typing import Any

from daemon.cli import main as cli

LOG = "callbacks.log"
MIN_SECONDS = 0.002


def main() -> int:
    handles: Any = asyncio.Handle  # asyncio has no public way to measure CPU time
    run = handles._run
    with Path(sys.argv[-1]).with_name(LOG).open("w", encoding="utf-8", buffering=1) as log:

        def run_timed(handle: Any) -> None:
            owner = getattr(handle._callback, "__self__", None)
            started = time.thread_time()
            run(handle)
            seconds = time.thread_time() - started
            name = owner.get_name() if isinstance(owner, asyncio.Task) else type(owner).__name__
            if seconds >= MIN_SECONDS and name != "Task-1":  # the first task builds the daemon, before it listens
                print(f"{seconds:.4f} {name}", file=log)

        handles._run = run_timed
        return cli.main()


if __name__ == "__main__":
    sys.exit(main())
