"""Seeded releases as Prometheus scrapes them, and the alerts that real promtool computes for them.

Each pod is scraped at its own offset. A series begins with its first request.
"""

import dataclasses
import json
import math
import random
import re
import subprocess
from collections import Counter

import yaml

from daemon.monitoring.request_metrics.alert_rules import build_group
from daemon.monitoring.request_metrics.rule_subjects import ApplicationWorkloads

ONSET = 240
"""The second at which a fault can begin."""


@dataclasses.dataclass(frozen=True)
class Model:
    """``rates`` are the canary's requests per second. Errors come in groups of ``cluster``."""

    rates: tuple[float, ...] = (50,)
    weights: tuple[float, ...] = (10, 50)
    errors: float = 0.001
    cluster: int = 1
    outage_seconds: tuple[int, ...] = ()
    failing_probes: int = 0
    new_errors: int = 0
    fault: float = 0.0
    own_reads: float = 0.0
    seconds: int = 600


HEALTHY = {
    "shared outage": Model(rates=(1, 5, 50), outage_seconds=(1, 5, 15, 30, 60, 120)),
    "1 to 5 requests/s, 0.5% errors": Model(rates=(1, 2, 5), errors=0.005),
    "errors in threes": Model(rates=(1, 2, 5, 50), errors=0.005, cluster=3),
    "failing probes at the start": Model(rates=(0, 1), failing_probes=45),
    "a new error series": Model(rates=(100,), errors=0, new_errors=12),
}
FAULTY = Model(fault=0.05, seconds=ONSET + 300)


def _poisson(chance, mean):
    if mean > 30:
        return max(0, round(chance.gauss(mean, math.sqrt(mean))))
    count, product, limit = 0, chance.random(), math.exp(-mean)
    while product > limit:
        count, product = count + 1, product * chance.random()
    return count


def _release(model, scrape, seed):
    """The onset of the fault, and by pod, path and status the samples of each second."""
    chance = random.Random(seed)
    rate, weight, onset = chance.choice(model.rates), chance.choice(model.weights), ONSET + chance.randrange(60)
    outage = range(onset, onset + chance.choice(model.outage_seconds or (0,)))
    severity, start = chance.choice((0.3, 1.0)), chance.choice((0, onset - 20)) if model.outage_seconds else 0
    series = {}
    for workload, total in (("web", rate), ("web-primary", (rate or 1) * (100 - weight) / weight)):
        pods = chance.choice((1, 2, 3))
        for index in range(pods):
            is_canary, offset, counts = workload == "web", chance.randrange(scrape), Counter()
            for second in range(model.seconds):
                mean = 0 if is_canary and second < start else total / pods
                ratio = model.fault if model.fault and is_canary and second >= onset else model.errors
                ratio, size = (severity, 1) if second in outage else (ratio, model.cluster)
                counts["/cart", 500] += size * _poisson(chance, mean * ratio / size)
                counts["/cart", 200] += _poisson(chance, mean * (1 - ratio))
                if is_canary:
                    counts["/cart", 500] += model.new_errors * (second == onset and index == 0)
                    counts["/ready", 503] += second < model.failing_probes
                    counts["/metrics", 200] += model.own_reads
                for key, count in counts.items() if second % scrape == offset else ():
                    if count:
                        series.setdefault((f"{workload}-5d4f8b7c9-x2x7{index}", *key), {})[second] = count
    return onset, series


def _values(samples_by_second):
    words, at = [], 0
    for second, value in samples_by_second.items():
        words += [f"_x{second - at}"] * (second > at) + [str(value)]
        at = second + 1
    return " ".join(words)


def rules_for(folder, scrape):
    """The template with windows for this scrape interval, for all workloads, so that one run has many releases."""
    path = folder / f"rules-{scrape}.yaml"
    path.write_text(yaml.safe_dump({"groups": [build_group("simulation", ApplicationWorkloads(), scrape)]}))
    return path


def first_alerts(promtool, rules, folder, model, scrape, seeds):
    """For each release, the seconds from the onset to its first critical alert, or None."""
    releases = [_release(model, scrape, seed) for seed in seeds]
    inputs = [
        {
            "series": f'http_requests_total{{namespace="{index}",pod="{pod}",version="{1 if "primary" in pod else 2}",'
            f'handler="{path}",status="{status}"}}',
            "values": _values(values),
        }
        for index, (_, series) in enumerate(releases)
        for (pod, path, status), values in series.items()
    ]
    first = f'min by (namespace) (min_over_time(timestamp(ALERTS{{severity="critical"}})[{model.seconds}s:15s]))'
    # promtool prints a result only if it is not the expected one.
    check = {"expr": f"{first} or vector(-1)", "eval_time": f"{model.seconds}s", "exp_samples": []}
    test = {"interval": "1s", "input_series": inputs, "promql_expr_test": [check]}
    path = folder / "simulation.yaml"
    path.write_text(json.dumps({"rule_files": [str(rules)], "evaluation_interval": "15s", "tests": [test]}))
    done = subprocess.run([promtool, "test", "rules", path], capture_output=True, text=True, timeout=280, check=False)
    output = done.stdout + done.stderr
    assert "{} -1E+00" in output, output
    times = {int(index): float(at) for index, at in re.findall(r'\{namespace="(\d+)"\} ([\d.E+]+)', output)}
    return [times[index] - onset if index in times else None for index, (onset, _) in enumerate(releases)]
