"""False rollbacks, holds and delays in simulated releases, as Markdown: `python -m tests.bench.detection_table`."""

import argparse
import statistics

from tests.support.traffic import small_service
from tests.support.traffic.small_service import SmallService
from tests.support.traffic.traffic_models import FAULTS, MODELS, delay, observe_healthy


def _print_row(*cells):
    print(f"| {' | '.join(map(str, cells))} |", flush=True)


def _delays(fault, runs, **options):
    medians = (statistics.median(delay(fault, seed, pods=pods, **options) for seed in range(runs)) for pods in (2, 1))
    return " | ".join(f"{seconds:.1f} s" for seconds in medians)


def _spread(values, unit=" s"):
    """The median, and in brackets the 95th percentile."""
    values = sorted(values)
    return f"{statistics.median(values):.0f}{unit} ({values[int(0.95 * len(values))]:.0f})" if values else "-"


def _print_small_service(runs, rate):
    _print_row("Fault", "Harmed, with 0%", "Rollback after", "Harmed, without 0%", "Rollback after", "Promoted")
    for name, fault in small_service.FAULTS.items():
        cells, promoted = [], 0
        for can_cut in (True, False):
            options = {"fault": fault, "rate": rate, "usual": small_service.ordinary, "can_cut": can_cut}
            results = [SmallService(seed, pods=1 + seed % 2, **options).release() for seed in range(runs)]
            cells += (
                _spread((len(one.harmed) for one in results), ""),
                _spread(one.seconds_to_finding for one in results),
            )
            promoted += sum(one.is_promoted for one in results)
        _print_row(name, *cells, promoted)


def _print_healthy(models, seeds):
    _print_row("Traffic", "Releases", "Rolled back", "With a strike", "Held", "Held for")
    for model in models:
        ends, seconds = zip(*(observe_healthy(model, seed) for seed in seeds), strict=True)
        wrong, struck = sum(bool(one.finding) for one in ends), sum(bool(one.verdict.strikes) for one in ends)
        held = list(filter(None, seconds))
        _print_row(MODELS[model].__doc__, len(seeds), wrong, struck, len(held), _spread(held))


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.bench.detection_table", description=__doc__)
    parser.add_argument("models", nargs="*", choices=[[], *MODELS], help="default: all of them, and the other faults")
    parser.add_argument("--releases", type=int, default=1000, help="healthy releases of each model")
    parser.add_argument("--runs", type=int, default=51, help="broken releases for each median")
    parser.add_argument("--seed", type=int, default=10_000, help="of the first healthy release")
    parser.add_argument("--rate", type=int, default=25, help="requests per second in the broken releases")
    given = parser.parse_args()
    if not given.models:
        _print_small_service(given.runs, given.rate)
    _print_healthy(given.models or MODELS, range(given.seed, given.seed + given.releases))
    if not given.models:
        for model in MODELS:
            _print_row(f"5% fail, beside {model}", _delays("5% fail", given.runs, model=model))
        for weight in (25, 50):
            print(f"| 5% fail, at a weight of {weight}% | {_delays('5% fail', given.runs, weight=weight)} |")
        for fault in FAULTS:
            print(f"| {fault}, from the first request | {_delays(fault, given.runs, began=0)} |", flush=True)


if __name__ == "__main__":
    main()
