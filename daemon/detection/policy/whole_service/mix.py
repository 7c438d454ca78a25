"""Tells a service that has become worse from one that gets other requests.

If a batch job calls an export that always takes four seconds, the service as a whole is slower than before, although no
endpoint is. Only the pods know the endpoints, so they also answer for what a gateway counts.
"""

from daemon.detection.policy import symptoms
from daemon.detection.policy.pods.baseline import Baseline
from daemon.detection.policy.requests.harm_run import rate
from daemon.detection.policy.whole_service.sources import Sources
from daemon.model.measurements import RequestCounters, add_up
from daemon.model.release_memory import Source, Symptom

_KNOWN_REQUESTS = 3
"""With fewer earlier requests, nothing is known of an endpoint."""
_MOST = 0.5


def is_another_mix(sources: Sources, symptom: Symptom, seconds: float, *, is_new_version: bool) -> bool:
    """Whether endpoints that behave as before explain most of this harm, which began ``seconds`` ago.

    An endpoint without a past has not become worse, unless a new version serves it: that version can have added it.
    """
    pods = sources.get(Source.PODS)
    if symptom.endpoint or pods is None or pods.baseline is None or not pods.baseline.stable.endpoints:
        return False
    served = add_up(reading.whole if pods.is_undivided else reading.stable for reading in pods.list_since(seconds))
    usual = _weigh_per_request(pods.baseline.stable, symptom)

    by_mix = 0.0
    for endpoint in served.endpoints:
        earlier = select_usual(pods.baseline, endpoint.name)
        if earlier.requests >= _KNOWN_REQUESTS:
            by_mix += endpoint.requests * (_weigh_per_request(earlier, symptom) - usual)
        elif not is_new_version:
            present = symptoms.select(served, endpoint.name)
            by_mix += endpoint.requests * (_weigh_per_request(present, symptom) - usual)

    seen_by_pods = served.requests * (_weigh_per_request(served, symptom) - usual)
    # The mix explains nothing of the harm that only a gateway sees, such as closed connections.
    seen_by_source = served.requests * symptoms.find_seen_excess(symptom)
    return by_mix > _MOST * max(seen_by_pods, seen_by_source)


def select_usual(baseline: Baseline, endpoint: str) -> RequestCounters:
    """The larger sample of the earlier requests to one endpoint, or all recent ones."""
    if not endpoint:
        return baseline.stable
    samples = (symptoms.select(counters, endpoint) for counters in (baseline.stable, baseline.lifetime))
    return max(samples, key=lambda counters: counters.requests)


def _weigh_per_request(counters: RequestCounters, symptom: Symptom) -> float:
    """Returns the harm of the symptom per request. An endpoint has no histogram, so slowness is weighed by the time
    that the requests take."""
    if symptom.slower_than:
        return symptoms.mean_seconds(counters) / symptom.slower_than
    return rate(symptoms.count_failures(counters))
