"""Derives the description of a canary's requests from series of Prometheus, or from the metrics of one pod."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence

from daemon.model.canary import Canary
from daemon.monitoring.promql import query_limit, templates
from daemon.monitoring.request_metrics import blind_spots, families
from daemon.monitoring.request_metrics.description import (
    DOTTED_POD,
    HASH_LABEL,
    PLACES,
    SCRAPED_POD,
    SIDECAR,
    Naming,
    Place,
    RequestDescription,
    describe_counter,
    find_names,
    match,
    select_place,
)
from daemon.monitoring.request_metrics.families import Family, Outcome
from daemon.monitoring.request_metrics.spellings import NAME_LABEL, Series, Spellings, escape_exposition
from daemon.util import errors

_SCRAPE_SECONDS = "pullback_scrape_seconds"
_PLACE = "pullback_place"
_VERSION_LABELS = ("destination_version", "version")
_ALL_PLACES = (*PLACES, DOTTED_POD)
_MAX_UNKNOWN = 0.001
_MAX_LINE_LENGTH = 8192
_LABEL = re.compile(r'([a-zA-Z_]\w*)\s*=\s*"([^"\\]*(?:\\.[^"\\]*)*)"')
_SAMPLE = re.compile(r'\s*([\w:]+)\s*\{((?:[^"}]|"(?:[^"\\]|\\.)*")*)\}\s*([\d.eE+]+)')


def discovery_queries(canary: Canary, custom: Sequence[Family] = ()) -> list[str]:
    """Instant queries for ``describe_series``. Empty if the workloads of the canary are unknown."""
    known = (*custom, *families.FAMILIES)
    parts = []
    for place, matchers in _select_places(canary, PLACES):
        names = _metric_names((families.ISTIO,) if place.reporter else known)
        selector = f"{{{match('__name__', '|'.join(sorted(names)))}, {matchers}}}"
        parts.append(_mark(place, _pick_pods(selector, place, known), selector))
        if not place.reporter:
            parts.append(_select_other_spellings(place, matchers, known))
    return query_limit.join_within_limit(parts)


def exact_queries(canary: Canary, custom: Sequence[Family] = ()) -> list[str]:
    """Instant queries for ``describe_series`` that name each metric exactly. Google's Managed Service for Prometheus
    accepts no regular expression for a name."""
    known = (*custom, *families.FAMILIES)
    parts = []
    for place, matchers in _select_places(canary, PLACES):
        names = sorted(_metric_names((families.ISTIO,) if place.reporter else known))
        named = (f'label_replace({templates.select(one, matchers)}, "{NAME_LABEL}", "{one}", "", "")' for one in names)
        series = " or ".join(named)
        parts.append(_mark(place, _pick_pods(series, place, known), series))
    return query_limit.join_within_limit(parts)


def quoted_queries(canary: Canary, custom: Sequence[Family] = ()) -> list[str]:
    """Instant queries for ``describe_series`` about pods that only labels with dots name."""
    known = (*custom, *families.FAMILIES)
    return [_select_other_spellings(*one, known) for one in _select_places(canary, (DOTTED_POD,))]


def _select_places(canary: Canary, places: Iterable[Place]) -> Iterable[tuple[Place, str]]:
    for place in places:
        if found := find_names(canary, place.naming):
            yield place, f'{select_place(place, canary.workload_namespace, "|".join(found))}, le=~"|[+]Inf"'


def _pick_pods(series: str, place: Place, known: Sequence[Family]) -> str:
    """PromQL that keeps the series of one pod for all pods that have the same labels."""
    kept = {"__name__", NAME_LABEL, "reporter", "route_name", "target_addr", "exported_endpoint", "tls", HASH_LABEL}
    kept |= {*blind_spots.TARGET_LABELS, families.ERROR_TYPE, *_VERSION_LABELS, *families.PATH_LABELS}
    kept |= {label for one in known for label in (*one.status, one.only[0])}
    kept |= {label for one in PLACES for label in (one.namespace_label, one.label)}
    return f"topk by ({', '.join(sorted(kept - {'', 'pod', place.label}))}) (1, {series})"


def _select_other_spellings(place: Place, matchers: str, known: Sequence[Family]) -> str:
    """PromQL for native histograms, and for metrics whose names have dots. It leaves out summaries, which have the name
    of a native histogram too."""
    names = {one.histogram.removesuffix("_bucket") for one in known if one.histogram}
    custom = _metric_names(one for one in known if one not in families.FAMILIES) - {families.GRPC_WITHOUT_STATUS}
    names |= {one.replace("_", "[.]", 1).replace("_", ".") for one in custom if "_" in one}
    names.add("(http|g?rpc)[.]server[.].*duration.*")
    selector = f'{{{match("__name__", "|".join(sorted(names)))}, {matchers}, quantile=""}}'
    named = f'label_replace({selector}, "{NAME_LABEL}", "$1", "__name__", "(.+)")'
    return _mark(place, f"count without (instance) ({named})", selector)


def _mark(place: Place, series: str, selector: str) -> str:
    """PromQL for the series and their scrape interval, with a label for their place. Each place needs this mark,
    because ``or`` ignores the names of metrics."""
    scrape = f'label_replace({select_scrape_seconds(selector)}, "{NAME_LABEL}", "{_SCRAPE_SECONDS}", "", "")'
    return f'label_replace({series} or {scrape}, "{_PLACE}", "{_ALL_PLACES.index(place)}", "", "")'


def select_scrape_seconds(series: str) -> str:
    """PromQL for the interval of the jobs that have these series."""
    # irate divides by the time between the last two samples. It takes a decrease for a restart from 0.
    gauge = "scrape_duration_seconds"
    return f"quantile(0.5, (idelta({gauge}[10m]) > 0 or {gauge}) / irate({gauge}[10m]) and on (job) ({series}))"


def has_requests(series: Sequence[Series]) -> bool:
    """Whether an answer to ``discovery_queries`` has more than scrape intervals."""
    return any(labels.get(NAME_LABEL) != _SCRAPE_SECONDS for labels, _ in series)


def add_up(text: str, counter: str) -> float:
    """The sum of all series of a counter in the metrics of one pod."""
    return sum(value for _, value in parse_series(text, {counter}))


def describe_series(
    canary: Canary, series: Sequence[Series], *, probe_paths: Collection[str] = (), custom: Sequence[Family] = ()
) -> RequestDescription:
    """Describes the requests of a canary by ``series``, which answer ``discovery_queries``. Raises Rejected with the
    reason why they do not describe the requests."""
    spellings = Spellings(series, _metric_names((*custom, *families.FAMILIES)))
    series = spellings.series
    scrapes = {labels.get(_PLACE): value for labels, value in series if labels.get("__name__") == _SCRAPE_SECONDS}

    problem = None
    if not find_names(canary, Naming.SERVICE) and blind_spots.bypasses_waypoint(canary, [one for one, _ in series]):
        # With a Service for each version, the rules about gateways count the other requests.
        series = [one for one in series if one[0].get("reporter") != "waypoint"]

    for number, place in enumerate(_ALL_PLACES):
        names = find_names(canary, place.naming)
        scrape = scrapes.get(str(number), 0.0)
        own = [one for one in series if names and _is_at(one[0], place, canary, names)]
        try:
            if own and (
                found := _describe(
                    canary, place, series=own, probe_paths=probe_paths, custom=custom, scrape_seconds=scrape
                )
            ):
                return spellings.restore(found)
        except errors.Rejected as error:
            problem = problem or error

    raise problem or errors.Rejected(
        f"Prometheus has no known metric of requests for the pods of {canary.ref}; if they have their own, name it in "
        "detection.metrics"
    )


def describe_pod_metrics(
    canary: Canary,
    text: str,
    *,
    scrape_seconds: float,
    probe_paths: Collection[str] = (),
    custom: Sequence[Family] = (),
) -> RequestDescription:
    """Describes what Prometheus will have once a ServiceMonitor or PodMonitor scrapes a pod that answers with ``text``.

    Raises Rejected, as ``describe_series`` does.
    """
    series = list(parse_series(text, list_names(custom)))
    of_sidecar = [one for one in series if one[0].get("reporter") == "destination"]
    place = SIDECAR if of_sidecar else SCRAPED_POD
    own = [({**labels, "pod": "scraped"}, value) for labels, value in of_sidecar or series]

    found = find_names(canary, place.naming) and _describe(
        canary, place, series=own, probe_paths=probe_paths, custom=custom, scrape_seconds=scrape_seconds
    )
    if not found:
        raise errors.Rejected(
            "the pod has no known metric of requests; if it has its own, name it in detection.metrics"
        )
    return found


def list_names(custom: Sequence[Family]) -> set[str]:
    """The metrics that ``describe_pod_metrics`` looks at."""
    return _metric_names((*custom, *families.FAMILIES))


def _metric_names(known: Iterable[Family]) -> set[str]:
    names = {name for one in known for name in (one.counter, one.histogram, one.exceptions) if name}
    return names | {families.GRPC_WITHOUT_STATUS}


def parse_series(text: str, names: Collection[str]) -> Iterable[Series]:
    """Yields the series with these ``names`` in the metrics of a pod, with the labels that a ServiceMonitor would give
    them."""
    for line in escape_exposition(text.removeprefix("\ufeff")).split("\n"):
        found = _SAMPLE.match(line) if len(line) <= _MAX_LINE_LENGTH else None
        if found is None or found[1] not in names:
            continue
        labels = {"__name__": found[1], **dict(_LABEL.findall(found[2]))}
        if "endpoint" in labels:
            labels["exported_endpoint"] = labels.pop("endpoint")
        try:
            yield labels, float(found[3])
        except ValueError:
            continue


def _is_at(labels: Mapping[str, str], place: Place, canary: Canary, names: tuple[str, str]) -> bool:
    return (
        labels.get(place.namespace_label) == canary.workload_namespace
        and re.fullmatch("|".join(names), labels.get(place.label, "")) is not None
        and re.fullmatch(place.reporter or ".*", labels.get("reporter", "")) is not None
    )


def _describe(
    canary: Canary,
    place: Place,
    series: Sequence[Series],
    probe_paths: Collection[str],
    custom: Sequence[Family],
    scrape_seconds: float,
) -> RequestDescription | None:
    chosen = _choose_families(series, place, custom)
    names = find_names(canary, place.naming)
    if not chosen or names is None:
        return None

    by_family = {one: [labels for labels, _ in _select(series, one)] for one in chosen}
    first = chosen[0]
    has_histogram = any(labels.get("__name__") == first.histogram for labels, _ in series)
    canary_names, stable_names = names
    return RequestDescription(
        namespace=canary.workload_namespace,
        name=canary.ref.name,
        counters=tuple(*describe_counter(family, found, probe_paths) for family, found in by_family.items()),
        place=place,
        canary=canary_names,
        stable=stable_names,
        revision_label=_find_revision_label(by_family[first], place) if canary_names == stable_names else "",
        histogram=first.histogram if has_histogram else "",
        histogram_seconds=first.seconds,
        scrape_seconds=float(max(1, round(scrape_seconds))) if 0 < scrape_seconds < 3600 else 0.0,
    )


def _select(series: Sequence[Series], family: Family) -> list[Series]:
    label, start = family.only if family is not families.ISTIO else ("", "")
    return [
        one for one in series if one[0].get("__name__") == family.counter and one[0].get(label, "").startswith(start)
    ]


def _choose_families(series: Sequence[Series], place: Place, custom: Sequence[Family]) -> list[Family]:
    """Chooses the metrics of requests as the detection does: the user's metric, else that of a proxy, else those of
    HTTP and gRPC."""
    if place.reporter:
        return _choose_first(series, (families.ISTIO,))
    proxies = [one for one in families.PROXY_FAMILIES if one is not families.ISTIO]
    if found := _choose_first(series, custom) or _choose_first(series, proxies):
        return found
    http, grpc = (_choose_first(series, group) for group in (families.HTTP_FAMILIES, families.GRPC_FAMILIES))
    hides_status = (
        labels.get("__name__") == families.GRPC_WITHOUT_STATUS
        or any(families.is_grpc_call(one, labels) for one in http)
        for labels, _ in series
        if not families.is_monitoring(_without_port_name(labels), ())
    )
    if not grpc and any(hides_status):
        raise errors.Rejected(families.HIDDEN_GRPC_STATUS)
    return http + grpc


def _choose_first(series: Sequence[Series], group: Sequence[Family]) -> list[Family]:
    """Returns a list with at most one family of the group that has series. It prefers one that has counted requests of
    users."""
    unused: list[Family] = []
    problem = None
    for family in group:
        found = _select(series, family)
        users = [one for one in found if not families.is_monitoring(_without_port_name(one[0]), ())]
        unknown = [value for labels, value in users if families.find_series_outcome(family, labels) is Outcome.UNKNOWN]
        if unknown and sum(unknown) >= _MAX_UNKNOWN * sum(value for _, value in users):
            problem = problem or errors.Rejected(families.describe_unknown_status(family))
        elif users:
            return [family]
        elif found:
            unused.append(family)
    if problem is not None:
        raise problem
    return unused[:1]


def _without_port_name(labels: Mapping[str, str]) -> Mapping[str, str]:
    """The labels with only the pod's own value in ``endpoint``. A ServiceMonitor puts the name of the port into that
    label."""
    own = labels.get("exported_endpoint") or labels.get("endpoint", "")
    return {**labels, "endpoint": own if "exported_endpoint" in labels or "/" in own else ""}


def _find_revision_label(series: Sequence[Mapping[str, str]], place: Place) -> str:
    """The label that tells the versions of one workload apart. Raises Rejected if none does."""
    labels = [HASH_LABEL]
    if place.naming is Naming.POD:
        labels.append(place.label)
    elif place is SIDECAR and all(one.get("reporter") == "destination" for one in series):
        labels.append("pod")  # the pod of a waypoint or a gateway is not that of the workload
    labels += _VERSION_LABELS[:1]
    found = next((label for label in labels if all(one.get(label, "unknown") != "unknown" for one in series)), "")
    if not found:
        raise errors.Rejected(
            "both versions have the same labels in Prometheus; add the label pod to the scraped series, or give the "
            "pods a label version that changes with each release"
        )
    return found
