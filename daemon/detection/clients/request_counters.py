"""Adds up the requests of users in the metrics of one pod.

A page can have 60 MB, or come several times per second. Only the lines of known families are parsed, and the meaning of
each set of labels is cached. No line is kept: buckets are added up at once, and other series leave only a number.
"""

import dataclasses
import functools
import math
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from daemon.detection.clients.endpoint_names import name_endpoint
from daemon.detection.clients.status_names import name_status
from daemon.model.measurements import (
    SOURCE_SEPARATOR,
    EndpointCounters,
    RequestCounters,
    Status,
    Statuses,
    add_statuses,
    add_up,
    limit_endpoints,
)
from daemon.monitoring.request_metrics import families, page_lines
from daemon.monitoring.request_metrics.families import Family, Outcome
from daemon.util import errors

_LABEL = re.compile(r'\s*([a-zA-Z_][a-zA-Z0-9_]*)\s*=\s*"([^"\\]*(?:\\.[^"\\]*)*)"\s*,?\s*')
_MAX_LIMITS = 200
_MAX_LINE_LENGTH = 8192
"""Longer lines are skipped, because the memory that a regular expression needs for a label grows with its length."""
_MAX_SERIES = 5000
_MAX_COUNT = 2.0**53
_MAX_UNKNOWN = 0.001
"""Requests without a known status are left out up to this fraction. Spring reports some for closed connections."""
_MAX_CACHED = 50_000
_OF_PROMETHEUS_NET = "http_requests_received_total"
"""The counter that identifies prometheus-net. Other libraries have the same histogram, but not this counter."""
_PROXY_COUNTERS = frozenset(family.counter for family in families.PROXY_FAMILIES)


class TooManySeriesError(errors.Rejected):
    """A metric on the page has too many series to add up. Another endpoint of the pod can have fewer."""


class _Meaning(NamedTuple):
    """What the labels of a series say about its requests."""

    outcome: Outcome
    is_monitoring: bool
    has_path: bool
    is_grpc_call: bool
    is_refusal: bool
    is_abandoned: bool
    endpoint: str
    status: Status | None
    is_unclear: bool
    is_bypassed: bool
    has_only_class: bool


type _Series = Sequence[tuple[_Meaning, float]]
type _Values = list[tuple[str, float | None]]
"""The label ``le`` and the value of each line of one series."""

_meanings: dict[int, _Meaning | None] = {}
"""The cached meanings of label sets, by hash, because the labels of a sidecar have a kilobyte. None stands for labels
that are malformed, or about other requests."""


def read_counters(text: str, paths: Sequence[str] = (), custom: Sequence[Family] = ()) -> RequestCounters | None:
    """Returns the sum over all series of one pod, without those of the ``paths`` of probes and metrics.

    Returns None if the page has no known family. ``custom`` families come first. Raises Rejected for too many series,
    and for unknown statuses.
    """
    page = PodPage(paths, custom)
    for _ in page.add("\n" + text.removeprefix("\ufeff")):
        pass
    return page.read()


@functools.cache
def list_names(custom: tuple[Family, ...]) -> frozenset[str]:
    """The metrics that ``read_counters`` looks at."""
    others = (*families.IN_PROGRESS, *families.OPEN_FILES, families.GRPC_WITHOUT_STATUS, _OF_PROMETHEUS_NET)
    return frozenset({*_index_families(custom), *others})


@functools.cache
def _index_families(custom: tuple[Family, ...], skipped: tuple[str, ...] = ()) -> Mapping[str, Sequence[Family]]:
    """Returns the families by the name of each of their metrics. Several families can have the same histogram."""
    found = defaultdict[str, list[Family]](list, {families.LINKERD_REQUESTS: [families.LINKERD]})
    for family in dict.fromkeys((*custom, *families.FAMILIES)):
        for name in {family.counter, family.histogram, _sum_name(family), family.exceptions} - {""}:
            found[name].append(family)
    return {name: own for name, own in found.items() if not name.startswith(skipped)}


class PodPage:
    """What the known families have counted in one page. ``read_counters`` describes the arguments and the result.

    Metrics whose names begin with one of ``skipped`` do not count. ``watch`` gets each line of a proxy's counter.
    """

    def __init__(
        self,
        paths: Sequence[str],
        custom: Sequence[Family],
        skipped: tuple[str, ...] = (),
        watch: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._custom = tuple(custom)
        self._families = _index_families(self._custom, skipped)
        self._watch = watch
        self._paths = frozenset(path.strip("/") for path in paths if families.is_only_for_monitoring(path))
        self._probed = frozenset(path.strip("/") for path in paths)
        self._has_shared_path = not all(map(families.is_only_for_monitoring, paths))
        self._in_progress: float | None = None
        self._lines = Counter[str]()
        """The number of lines, by metric."""
        self._series = defaultdict[tuple[Family, str], list[tuple[_Meaning, float]]](list)
        """The meaning and the value of each series, by family and metric, without the buckets."""
        self._buckets = defaultdict[Family, dict[str, float]](dict)
        """The histogram of the requests of users, by family and by the label ``le``."""
        self._timed = 0.0
        """The requests in the histogram of Linkerd, with probes."""
        self._too_large: dict[Family, str] = {}
        """By family: its metric that has too many series. The parsing goes on, because another family can count the
        requests."""
        self._declared: set[str] = set()
        self._open_files = math.inf
        self._awaited: tuple[str, ...] = ()
        self._is_prometheus_net = False
        self._has_grpc_calls = False
        """Whether the metrics that were read count gRPC calls without their status."""
        self.has_metrics = False
        """Whether the page has metrics of any kind."""

    def add(self, block: str) -> Iterator[None]:
        """Takes a block of ``page_lines``, and yields after each series."""
        self.has_metrics = self.has_metrics or "# TYPE " in block
        for name, run in page_lines.find_runs(block, list_names(self._custom)):
            lines = [line for line in run.split("\n") if 0 < len(line) <= _MAX_LINE_LENGTH]
            if run.startswith("\n#"):
                self._declared |= self._families.keys() & {name, f"{name}_count", f"{name}_total"}
            elif name in self._families:
                yield from self._add_series(name, self._with_labels(name, lines))
            else:
                self._add_others(name, lines)
            yield

    def _with_labels(self, name: str, lines: list[str]) -> list[str]:
        """Returns the lines that have labels, and a sum without any. Only the first line of a run can lack them."""
        if not lines or "{" in lines[0]:
            return lines
        self._declared.discard(name)  # without labels, it has no status
        return [lines[0].replace(name, name + "{}"), *lines[1:]] if name.endswith("_sum") else lines[1:]

    def _add_others(self, name: str, lines: Sequence[str]) -> None:
        if name.startswith(families.IN_PROGRESS):
            self._in_progress = sum(filter(None, map(_read_gauge, lines)), self._in_progress or 0.0)
            self._awaited += tuple(
                one
                for gauge, names in families.AWAITED.items()
                for one in names
                if name.startswith(gauge) and one not in self._awaited
            )
        elif name.startswith(families.OPEN_FILES) and lines:
            self._open_files = _read_gauge(lines[-1]) or math.inf
        elif name == families.GRPC_WITHOUT_STATUS:
            self._has_grpc_calls |= any("{" in line and "grpc.health" not in line for line in lines)
        elif name == _OF_PROMETHEUS_NET:
            self._is_prometheus_net = True

    def _add_series(self, name: str, lines: Sequence[str]) -> Iterator[None]:
        if not lines:
            return
        self._lines[name] += len(lines)
        for family in self._families[name]:
            if name != family.histogram and self._lines[name] > _MAX_SERIES:
                self._too_large.setdefault(family, name)
        readers = [(one, hash((one, self._probed))) for one in self._families[name] if one not in self._too_large]
        for line, labels, values in _split_all(lines) if readers else ():
            if name in _PROXY_COUNTERS:
                self._watch(line)
            for family, context in readers:
                if (meaning := self._find_meaning(family, context, labels)) is not None:
                    self._count(family, name, meaning, values)
            yield

    def _count(self, family: Family, name: str, meaning: _Meaning, values: _Values) -> None:
        if name != family.histogram:
            self._series[family, name] += ((meaning, value) for _, value in values if value is not None)
            return
        if family is families.LINKERD:
            self._timed += sum(value or 0.0 for bound, value in values if bound == "+Inf")
        buckets = self._buckets[family]
        for bound, value in () if meaning.is_monitoring else values:
            if value is not None and (bound in buckets or len(buckets) < _MAX_LIMITS):
                buckets[bound] = buckets.get(bound, 0.0) + value

    def count_series(self) -> int:
        """Returns the number of series that ``read`` has to add up."""
        return sum(map(len, self._series.values()))

    def read(self) -> RequestCounters | None:
        """Returns the counters of the page, or None if it has no known family. Call it after the last block."""
        if (found := self._read_first(self._custom) or self._read_first(families.PROXY_FAMILIES)) is not None:
            return found
        # An application counts HTTP and gRPC separately, and often serves only its probes over HTTP.
        http, grpc = map(self._read_first, (families.HTTP_FAMILIES, families.GRPC_FAMILIES))
        if grpc is None and self._has_grpc_calls:
            raise errors.Rejected(families.HIDDEN_GRPC_STATUS)
        parts = [one for one in (http, grpc) if one is not None]
        if len(parts) < 2:
            return parts[0] if parts else self._read_before_first_request()
        total = add_up(parts)
        return dataclasses.replace(
            total,
            source=SOURCE_SEPARATOR.join(one.source for one in parts),
            is_from_application=True,
            includes_probes=parts[0].includes_probes,
            in_progress=parts[0].in_progress,
            endpoints=limit_endpoints(total.endpoints),
            has_only_classes=parts[0].has_only_classes,
        )

    def _read_before_first_request(self) -> RequestCounters | None:
        """Returns counters without requests if the page has only a known gauge. If all requests hang, some exporters
        have nothing else."""
        if not self._awaited:
            return None
        source = SOURCE_SEPARATOR.join(self._awaited)
        in_progress = self._in_progress or 0.0
        return RequestCounters(source=source, is_from_application=True, in_progress=in_progress)

    def _read_first(self, group: Sequence[Family]) -> RequestCounters | None:
        """Returns the counters of the first usable family of a group. It prefers a family with requests of users. One
        that is only declared has not counted a request yet."""
        unused = None
        problem = None
        for family in group:
            if not self._lines.keys() & {family.counter, family.exceptions} and family.counter not in self._declared:
                continue
            try:
                found = self._read(family)
            except errors.Rejected as error:
                problem = problem or error
                continue
            if found is not None and found.requests and not (unused is not None and found.includes_probes):
                return found
            if unused is None and family.counter in self._lines:
                unused = found

        if problem is not None:
            raise problem
        declared = (self._read(family) for family in group if family.counter in self._declared)
        return unused or next(filter(None, declared), None)

    def _read(self, family: Family) -> RequestCounters | None:
        if family in self._too_large:
            raise TooManySeriesError(f"more than {_MAX_SERIES:,} series of {self._too_large[family]}")
        series = self._series[family, family.counter]
        is_application = family not in families.PROXY_FAMILIES
        if not series and (not is_application or family.counter in self._lines):
            return None

        counts = dict.fromkeys(Outcome, 0.0)
        other_rejected = 0.0
        of_users = []
        for meaning, value in series:
            self._has_grpc_calls |= meaning.is_grpc_call and not meaning.is_monitoring
            if not meaning.is_monitoring and not meaning.is_grpc_call:
                of_users.append((meaning, value))
                counts[meaning.outcome] += value
                other_rejected += value if meaning.outcome is Outcome.REJECTED and not meaning.is_refusal else 0.0
        counts[Outcome.FAILED] += sum(value for _, value in self._series[family, family.exceptions])
        if counts.pop(Outcome.UNKNOWN) > _MAX_UNKNOWN * sum(counts.values()):
            raise errors.Rejected(families.describe_unknown_status(family))

        buckets = self._count_buckets(family)
        sums = self._series[family, _sum_name(family)]
        durations = [(one, value * family.seconds) for one, value in sums if not one.is_monitoring]
        duration = sum(seconds for _, seconds in durations)

        # Istio merges the metrics of the application with its own.
        gauge = self._in_progress if family in families.HTTP_FAMILIES or family is families.ISTIO else None
        has_paths = any(meaning.has_path for meaning, _ in series) and not self._has_shared_path
        return RequestCounters(
            requests=sum(counts.values()),
            failed=counts[Outcome.FAILED],
            buckets=tuple(sorted(buckets.items())),
            source=family.counter,
            rejected=counts[Outcome.REJECTED],
            duration=duration,
            is_from_application=is_application,
            includes_probes=is_application and not has_paths,
            in_progress=math.inf if gauge is None else gauge,
            other_rejected=other_rejected,
            open_files=self._open_files,
            abandoned=sum(value for meaning, value in of_users if meaning.is_abandoned),
            endpoints=_count_endpoints(of_users, durations),
            statuses=_count_statuses(of_users),
            unclear=sum(value for meaning, value in of_users if meaning.is_unclear),
            bypassed=sum(value for meaning, value in of_users if meaning.is_bypassed),
            unanswered=self._count_unanswered(family) if family is families.LINKERD else 0.0,
            has_only_classes=any(meaning.has_only_class for meaning, _ in of_users),
            hides_exceptions=self._is_prometheus_net and family in families.HTTP_FAMILIES,
        )

    def _count_buckets(self, family: Family) -> dict[float, float]:
        """Returns the histogram of a family, by the limit of each bucket in seconds."""
        buckets: dict[float, float] = {}
        for bound, value in self._buckets[family].items():
            limit = _number(bound) * family.seconds
            if not math.isnan(limit):
                buckets[limit] = buckets.get(limit, 0.0) + value
        return buckets

    def _count_unanswered(self, family: Family) -> float:
        """Returns how many requests Linkerd has begun and not answered.

        Probes are in both counts. The histogram has a stream from its first byte, the counter only at its end.
        """
        if families.LINKERD_REQUESTS not in self._lines:
            return 0.0
        begun = sum(value for _, value in self._series[family, families.LINKERD_REQUESTS])
        ended = sum(value for _, value in self._series[family, family.counter])
        return begun - max(ended, self._timed)

    def _find_meaning(self, family: Family, context: int, labels: str) -> _Meaning | None:
        key = hash((context, labels.removesuffix(',le=""')))  # buckets mean what their sum and their count mean
        if key not in _meanings:
            if len(_meanings) >= _MAX_CACHED:
                _meanings.clear()
            _meanings[key] = self._interpret(family, labels)
        return _meanings[key]

    def _interpret(self, family: Family, text: str) -> _Meaning | None:
        labels, end = _read_labels(text)
        if text[end:].strip() or not labels.get(family.only[0], "").startswith(family.only[1]):
            return None

        outcome = families.find_series_outcome(family, labels)
        is_refusal = families.is_refusal(labels, family.status)
        if self._has_shared_path and (labels.get("client_id") or outcome is not Outcome.SUCCEEDED):
            # Linkerd gives each GET of a probe's path the route "probe". But the kubelet has no identity in the mesh,
            # and the probes of a ready pod succeed.
            labels.pop("route_name", None)
        return _Meaning(
            outcome,
            is_monitoring=families.is_monitoring(labels, self._paths),
            has_path="grpc_service" in labels or any("/" in path for path in families.find_paths(labels)),
            is_grpc_call=families.is_grpc_call(family, labels),
            is_refusal=is_refusal,
            is_abandoned=outcome is Outcome.REJECTED and families.is_abandoned(labels, family.status),
            endpoint=name_endpoint(labels, self._probed),
            status=name_status(labels, family.status, outcome, is_grpc=families.has_grpc_codes(family, labels)),
            is_unclear=families.is_unclear(labels),
            is_bypassed=families.bypasses_routes(labels),
            has_only_class=families.has_only_class(labels, family.status),
        )


def _count_statuses(series: _Series) -> Statuses:
    return add_statuses((), tuple((meaning.status, value) for meaning, value in series if meaning.status))


def _count_endpoints(series: _Series, durations: _Series) -> tuple[EndpointCounters, ...]:
    seconds = defaultdict[str, float](float)
    by_name = defaultdict(list)
    for meaning, value in durations:
        seconds[meaning.endpoint] += value
    for meaning, value in series:
        if meaning.endpoint and meaning.outcome is not Outcome.UNKNOWN:
            by_name[meaning.endpoint].append((meaning, value))

    found = []
    for name, own in by_name.items():
        failed = sum(value for meaning, value in own if meaning.outcome is Outcome.FAILED)
        found.append(
            EndpointCounters(
                name,
                requests=sum(value for _, value in own),
                failed=failed,
                statuses=_count_statuses(own),
                duration=seconds[name],
            )
        )
    return limit_endpoints(found)


def _sum_name(family: Family) -> str:
    return family.histogram and family.histogram.removesuffix("bucket") + "sum"


def _split_all(lines: Iterable[str]) -> Iterator[tuple[str, str, _Values]]:
    """The first line, the labels and the values of each series. Its buckets differ only in their limit and value."""
    first = labels = before = after = ""
    values: _Values = []
    for line in lines:
        if before and line.startswith(before):
            bound, found, value = line[len(before) :].partition(after)
            if found and '"' not in bound:
                values.append((bound, read_count(value)))
                continue
        if values:
            yield first, labels, values
        start, opening, closing, end = _locate_labels(line)
        first = line
        labels = line[start:opening] + line[closing:end]
        values = [(line[opening:closing], read_count(line[end + 1 :]) if end else None)]
        before, after = (line[:opening], line[closing : end + 1]) if opening < closing else ("", "")
    if values:
        yield first, labels, values


def _read_gauge(line: str) -> float | None:
    return split_series(line)[2] if "{" in line else read_count(line.partition(" ")[2])


def split_series(line: str) -> tuple[str, str, float | None]:
    """The labels without the value of ``le``, this value, and the value of the series."""
    start, opening, closing, end = _locate_labels(line)
    value = read_count(line[end + 1 :]) if end else None
    return line[start:opening] + line[closing:end], line[opening:closing], value


def _locate_labels(line: str) -> tuple[int, int, int, int]:
    """Where the labels begin, where the value of ``le`` begins and ends, and where they end. All 0 if malformed."""
    start = line.find("{") + 1
    # An exemplar follows a "#" and has braces, too.
    end = _read_labels(line, start)[1] if "#" in line else line.rfind("}")
    if end < start or not line.startswith("}", end):
        return 0, 0, 0, 0
    place = line.rfind('le="', start, end)
    while place > 0 and line[place - 1] not in "{, \t":
        place = line.rfind('le="', start, place)
    return (start, end, end, end) if place < 0 else (start, place + 4, line.find('"', place + 4), end)


def _read_labels(text: str, position: int = 0) -> tuple[dict[str, str], int]:
    """The labels from this position on, and the position after them."""
    labels = {}
    while (label := _LABEL.match(text, position)) is not None:
        labels[label[1]] = label[2]
        position = label.end()
    return labels, position


def read_count(text: str) -> float | None:
    """The value after the labels. A time stamp or an exemplar can follow."""
    try:
        value = float(text)
    except ValueError:
        value = _number(next(iter(text.split(None, 1)), ""))
    return value if 0 <= value <= _MAX_COUNT else None


def _number(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return math.nan
