"""False rollbacks and delays for each simulated traffic model, as Markdown: `python -m tests.bench.detection_table`."""

import argparse
import statistics

from tests.support.traffic.traffic_models import FAULTS, MODELS, delay, false_rollback


def _delays(fault, runs, **options):
    medians = (statistics.median(delay(fault, seed, pods=pods, **options) for seed in range(runs)) for pods in (2, 1))
    return " | ".join(f"{seconds:.1f} s" for seconds in medians)


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.bench.detection_table", description=__doc__)
    parser.add_argument("models", nargs="*", choices=[[], *MODELS], help="default: all of them, and the other faults")
    parser.add_argument("--releases", type=int, default=1000, help="healthy releases of each model")
    parser.add_argument("--runs", type=int, default=51, help="broken releases for each median")
    parser.add_argument("--seed", type=int, default=10_000, help="of the first healthy release")
    given = parser.parse_args()
    for model in given.models or MODELS:
        wrong = sum(bool(false_rollback(model, given.seed + number)) for number in range(given.releases))
        print(f"| {MODELS[model].__doc__} | {wrong} | {_delays('5% fail', given.runs, model=model)} |", flush=True)
    if not given.models:
        for weight in (25, 50):
            print(f"| 5% fail, at a weight of {weight}% | {_delays('5% fail', given.runs, weight=weight)} |")
        for fault in FAULTS:
            print(f"| {fault}, from the first request | {_delays(fault, given.runs, began=0)} |", flush=True)


if __name__ == "__main__":
    main()
