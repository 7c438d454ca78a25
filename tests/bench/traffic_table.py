"""Prints the table "How much traffic does it need?" of docs/explanation/performance.md.

Each cell has five simulated releases under the daemon's detection, with its default settings.
"""

import concurrent.futures
import statistics

from daemon.util.parsing.formats import describe_duration
from tests.bench import sizes
from tests.bench.scoreboard.models import fault
from tests.bench.scoreboard.simulation import Service, Simulation

RATES = sizes.choose((0.1, 1, 10, 100, 1000), smallest=(10,))
SHARES = sizes.choose((0.01, 0.05, 0.2, 1.0), smallest=(1.0,))
SEEDS = range(sizes.choose(5, smallest=1))
WEIGHTS, STEP_SECONDS = (10, 25, 50), 120


def release(rate, share, seed):
    service = Service("service", rate, 0.04, 0.001, WEIGHTS, STEP_SECONDS, pods=(2, 4))
    return Simulation(service, fault("errors", share, 500), seed).release(can_cut=True)


def describe(results):
    """The median time until the first strike of the releases that end in a rollback, and how many others ship."""
    times = [result.acted_at for result in results if result.end == "rolled back"]
    shipped = len(results) - len(times)
    if not times:
        return "ships"
    median = describe_duration(round(statistics.median(times)))
    return f"{median}; {shipped} of {len(results)} ship" if shipped else median


def measure_row(rate):
    return [describe([release(rate, share, seed) for seed in SEEDS]) for share in SHARES]


def main():
    print("| Requests per second | " + " | ".join(f"{share:.0%} fail" for share in SHARES) + " |")
    print("| --- " * (1 + len(SHARES)) + "|")
    with concurrent.futures.ProcessPoolExecutor(2) as pool:
        for rate, cells in zip(RATES, pool.map(measure_row, RATES), strict=True):
            print(f"| {rate:,g} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
