"""Runs seeds one after the other, and prints each history that breaks an invariant."""

import argparse
import gc
import itertools
import sys
import tempfile
import time
from pathlib import Path

from tests.histories.run import HISTORIES, simulate


def parse_seeds(text):
    first, dash, last = text.partition("-")
    if dash and not last:
        return itertools.count(int(first))
    return range(int(first), int(last or first) + 1)


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.histories", description=__doc__)
    parser.add_argument("--seeds", type=parse_seeds, default="0-", help="7, 1-500, or 1000- for all later ones")
    parser.add_argument("--seconds", type=float, default=300, help="start no run after this time")
    parser.add_argument("--trace", action="store_true", help="also print the writes of each failed history")
    options = parser.parse_args()
    gc.set_threshold(50_000, 20, 20)
    started_at, runs, failed = time.monotonic(), 0, 0
    for seed in itertools.takewhile(lambda _: time.monotonic() - started_at < options.seconds, options.seeds):
        with tempfile.TemporaryDirectory(prefix="pullback-histories-") as folder:
            failures = simulate(seed, Path(folder))
        runs, failed = runs + 1, failed + len(failures)
        for failure in failures:
            print(f"seed {seed}, {failure.history}: {failure.problems[0]}", flush=True)
            for line in [*failure.problems[1:], *failure.trace] if options.trace else ():
                print(f"  {line}")
    print(f"{runs * HISTORIES} histories in {runs} runs and {time.monotonic() - started_at:.0f} s: {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
