"""PromQL about the requests in an Istio mesh that reach no pod, or whose caller gives up.

A healthy pod has bursts of these when it starts or is evicted, so they have an alert of their own. The canary's proxy
and those of its callers each give a ratio. No sum has a request twice.
"""

from collections.abc import Collection, Sequence

from daemon.monitoring.request_metrics.description import (
    SIDECAR,
    Counted,
    RequestDescription,
    escape,
    join,
    match,
    select_place,
)
from daemon.monitoring.request_metrics.families import ISTIO
from daemon.monitoring.request_metrics.rule_subjects import Subject

LABELS = {"counted_by": "mesh"}
_TIMES_STABLE = 2
_MARGIN = 0.05
_MIN_REQUESTS = 5
THRESHOLD = f"{_MARGIN * 100:g} percentage points above {_TIMES_STABLE} times stable"
_DISCONNECTED = 'response_code="0", response_flags=~".*DC.*"'
_UNREACHED = 'response_flags=~".*(UF|UC|UT).*"'
"""Selects the requests that did not reach a pod. It has no matcher for the status, which is 200 for gRPC."""


def applies_to(subject: Subject) -> bool:
    return match("reporter", SIDECAR.reporter) in subject.matchers


def excuse_disconnects(subject: Subject) -> Sequence[Counted]:
    """The counters for the other error alerts. In a mesh, a request whose caller gives up is no failure in them."""
    if not applies_to(subject):
        return subject.counters
    return [one._replace(successes=(*one.successes, _DISCONNECTED)) for one in subject.counters]


def select_callers(found: RequestDescription, trusted: Collection[str]) -> str:
    """The matchers for what the proxies of callers count for both versions. Only the canary's namespace and the
    ``trusted`` ones count, because the proxies of others can make their own requests fail (invariant 11)."""
    both = select_place(SIDECAR._replace(reporter="source"), found.namespace, f"{found.canary}|{found.stable}")
    return join(both, match("source_workload_namespace", "|".join(map(escape, sorted({found.namespace, *trusted})))))


def compare(subject: Subject, callers: str, window: str) -> tuple[dict[str, str], str]:
    """Returns the records by name, and the expression of the alert, that compare the unanswered requests of canary and
    stable. The series of ``callers`` tell only workloads apart."""

    def count(keys: str, *matchers: str, during: str = window) -> str:
        return f"sum by ({keys}) ({subject.identify(f'increase({ISTIO.counter}{{{join(*matchers)}}}[{during}])')})"

    def ratio(keys: str, matchers: str, failed: str) -> str:
        every = count(keys, matchers)
        return f"({count(keys, matchers, failed)} >= {_MIN_REQUESTS}\n  or {every} * 0)\n/ ({every} > 0)"

    # A request that finds no healthy pod names no workload. It belongs to the one that has just fallen silent.
    route = "source_workload_namespace, source_workload, destination_service"
    podless = f'sum by ({route}) (increase({ISTIO.counter}{{reporter="source", response_flags="UH"}}[{window}]))'
    by_route = join(subject.workload_keys, route)
    # A load test can go on after the controller has removed the pods.
    on = f"on ({subject.workload_keys})"
    scraped = subject.series("scraped_at:oldest")
    removed = f"max_over_time({scraped}[6m])\n    unless {on} {scraped}"
    ejected = (
        f"group by ({subject.workload_keys}) (\n  {count(by_route, callers, during='5m')} > 0\n"
        f"  and on ({route}) {podless} >= {_MIN_REQUESTS}\n  unless {on} ({removed})\n)"
    )

    records = {
        "abandoned_ratio": ratio(join(subject.keys, subject.revision_keys), subject.matchers, _DISCONNECTED),
        "unreached_ratio": f"{ratio(subject.workload_keys, callers, _UNREACHED)}\nor {ejected}",
    }

    terms = []
    for name in tuple(records):
        records[f"stable_{name}"] = subject.of_stable(name, name)
        limit = f"{_TIMES_STABLE} * {subject.series(f'stable_{name}')} + {_MARGIN}"
        terms.append(f"{subject.series(name)}\n  > on ({subject.keys}) group_left () {limit}")
    return records, f"{terms[0]}\n  unless {subject.series('stable_pods')}\nor on ({subject.keys}) {terms[1]}"
