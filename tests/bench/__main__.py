"""Runs all benchmarks: `python -m tests.bench [NAME …]`. Prints a table for each and writes bench-results/bench.json.

A ratio above its target is only reported, because the noise of the machine must not break a build. A wrong response
fails.
"""

import argparse
import asyncio
import datetime
import json
import os
import platform
import sys
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict
from pathlib import Path

from tests.bench import (
    bench_api_server,
    bench_commands,
    bench_dead_channels,
    bench_detection,
    bench_event_loop,
    bench_fleet,
    bench_gates,
    bench_history,
    bench_intake,
    bench_large_answers,
    bench_large_pages,
    bench_many_releases,
    bench_pod_cost,
    bench_rollback,
    bench_scale,
    bench_storm,
    sizes,
)
from tests.bench.results import Figure, table

BENCHES: dict[str, Callable[[Path], Awaitable[list[Figure]]]] = {
    "rollback": bench_rollback.measure,
    "dead-channels": bench_dead_channels.measure,
    "intake": bench_intake.measure,
    "gates": bench_gates.measure,
    "detection": bench_detection.measure,
    "large-answers": bench_large_answers.measure,
    "large-pages": bench_large_pages.measure,
    "many-releases": bench_many_releases.measure,
    "fleet": bench_fleet.measure,
    "history": bench_history.measure,
    "pod-cost": bench_pod_cost.measure,
    "event-loop": bench_event_loop.measure,
    "scale": bench_scale.measure,
    "commands": bench_commands.measure,
    "api-server": bench_api_server.measure,
    "api-server-start": bench_api_server.measure_start,
    "api-server-storm": bench_storm.measure_small,
    "api-server-large": bench_storm.measure_large,
    "api-server-relay": bench_api_server.measure_relay,
}
RESULTS = Path("bench-results/bench.json")
MAX_SECONDS = 900.0
"""The timeout of one benchmark. All of them together need about thirty minutes."""


async def measure(names: Sequence[str], folder: Path) -> list[Figure]:
    figures: list[Figure] = []
    for name in names:
        print(f"{name} …", file=sys.stderr, flush=True)
        async with asyncio.timeout(MAX_SECONDS):
            measured = await BENCHES[name](folder / name)
        print(table(measured), end="\n\n", flush=True)
        figures += measured
    return figures


def document(figures: Sequence[Figure]) -> dict[str, object]:
    return {
        "at": datetime.datetime.now(datetime.UTC).isoformat(timespec="seconds"),
        "python": platform.python_version(),
        "machine": platform.machine(),
        "cores": os.cpu_count(),
        "load": os.getloadavg(),
        "figures": [asdict(one) | {"ratio": one.ratio, "verdict": one.verdict} for one in figures],
    }


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    parser.add_argument("bench", nargs="*", choices=[[], *BENCHES], help="default: all of them")
    names = parser.parse_args().bench or list(BENCHES)
    with tempfile.TemporaryDirectory(prefix="pullback-bench-") as folder:
        figures = asyncio.run(measure(names, Path(folder)))
    over = [one.name for one in figures if one.verdict == "over target"]
    print(f"over target: {', '.join(over)}" if over else "all ratios are within their targets")
    if sizes.IS_SMALLEST:
        return
    RESULTS.parent.mkdir(exist_ok=True)
    RESULTS.write_text(json.dumps(document(figures), indent=2) + "\n", encoding="utf-8")
    print(f"written to {RESULTS}; what each number means: tests/bench/README.md")


if __name__ == "__main__":
    main()
