"""False alerts and detection times of the alert rules, in simulated releases through real promtool.

python -m tests.bench.rules_table [RELEASES] [fitted|shipped] [SCRAPE_SECONDS...]
"""

import asyncio
import os
import statistics
import sys
import tempfile
from pathlib import Path

from daemon.sandbox.programs.packages import default_cache, find_alerting
from tests.support.servers.external_services import CHECKOUT
from tests.support.traffic import rule_simulation as simulation


def main(releases="100", kind="fitted", *scrapes):
    promtool = asyncio.run(find_alerting(default_cache(os.environ, CHECKOUT, Path.home()))).promtool
    seeds, shipped = range(int(releases)), CHECKOUT / "config/prometheus/application-rules.yaml"
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for scrape in map(int, scrapes or (15, 30, 60)):
            rules = simulation.rules_for(folder, scrape) if kind == "fitted" else shipped
            for title, model in simulation.HEALTHY.items():
                found = simulation.first_alerts(promtool, rules, folder, model, scrape, seeds)
                alerting = [seed for seed in seeds if found[seed] is not None]
                print(f"{scrape} s, {title}: {len(alerting)} of {len(found)} alert {alerting or ''}", flush=True)
            found = simulation.first_alerts(promtool, rules, folder, simulation.FAULTY, scrape, seeds)
            times = sorted(float("inf") if one is None else one for one in found)
            print(f"{scrape} s, 5% errors: median {statistics.median(times):g} s, longest {times[-1]:g} s", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
