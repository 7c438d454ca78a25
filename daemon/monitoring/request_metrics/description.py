"""How Prometheus counts the requests of one canary. Alert rules, charts and the proof of zero all use this description.

It comes from the series of the canary's own pods, and between releases from those of the stable pods.
"""

import dataclasses
import enum
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from daemon.model.canary import Canary
from daemon.model.measurements import ChartSource, ComparedVersions, SourceLabel
from daemon.monitoring.promql import scope, templates
from daemon.monitoring.request_metrics import families
from daemon.monitoring.request_metrics.families import Family

HASH_LABEL = "rollouts_pod_template_hash"
HASH_PATTERN = "[a-hj-np-tv-z0-9]{5,10}"
"""Matches the hash of the pod template, which Kubernetes adds to the name of a workload in the name of a pod."""
SUFFIX_PATTERN = "[a-z0-9]{5}"
"""Matches the random suffix with which Kubernetes ends the name of a pod."""
CLUSTER_LABELS = ("cluster", "cluster_id", "cluster_name", "k8s_cluster", "k8s_cluster_name", "kubernetes_cluster")
USUAL_PATHS = "metrics|health[yz]?|readyz?|livez"
"""Matches the usual paths of probes and metrics, without their slashes."""
_MAX_POD_PREFIX = 58
"""Kubernetes truncates the name of a pod to this length before it adds the suffix."""


class Counted(NamedTuple):
    """One counter of requests. ``users`` are the PromQL matchers of the requests of users. A request has not failed if
    it has one of the further matchers in ``successes``."""

    name: str
    users: str
    successes: tuple[str, ...]
    is_native: bool = False
    """Whether the counter is a native histogram."""

    def to_number(self, expression: str) -> str:
        """PromQL for the number of requests in an expression of this counter's series."""
        return f"histogram_count({expression})" if self.is_native else expression


class Naming(enum.Enum):
    """What the label that tells workloads apart contains."""

    POD = "pod"
    WORKLOAD = "workload"
    SERVICE = "service"


class Place(NamedTuple):
    """The labels that say which workload has served a request. ``reporter`` selects Istio's side of a connection."""

    namespace_label: str
    label: str
    naming: Naming
    reporter: str = ""


SIDECAR = Place("destination_workload_namespace", "destination_workload", Naming.WORKLOAD, "destination|waypoint")
SCRAPED_POD = Place("namespace", "pod", Naming.POD)
"""The labels that a ServiceMonitor or a PodMonitor adds."""
PLACES = (
    SIDECAR,
    SCRAPED_POD,
    Place("kubernetes_namespace", "kubernetes_pod_name", Naming.POD),
    Place("k8s_namespace_name", "k8s_pod_name", Naming.POD),
    Place("destination_service_namespace", "destination_service_name", Naming.SERVICE, "source"),
    SIDECAR._replace(reporter="source"),
)
"""The places that Pullback looks for, in the order of preference. The last two are the counters of Istio gateways, for
pods without a sidecar."""
DOTTED_POD = Place("k8s.namespace.name", "k8s.pod.name", Naming.POD)
"""The labels of OpenTelemetry with their dots. Prometheus 2 rejects a query with these labels."""


@dataclasses.dataclass(frozen=True, slots=True)
class RequestDescription:
    """How Prometheus counts the requests of the canary ``name``. The description is valid for all its revisions.

    ``canary`` and ``stable`` are regular expressions for the label of ``place``. They are equal for a Rollout. Its
    versions differ in ``revision_label``: the pod hash, the name of the pod, or else the version.
    """

    namespace: str
    name: str
    counters: tuple[Counted, ...]
    place: Place
    canary: str
    stable: str
    revision_label: str = ""
    histogram: str = ""
    """The buckets, or the native histogram, of the first counter's requests. Empty if there are none."""
    histogram_seconds: float = 1.0
    scrape_seconds: float = 0.0
    """The scrape interval, or 0 if it is unknown."""

    def select_both(self) -> str:
        """The matchers of both versions."""
        return self._select("|".join(dict.fromkeys((self.canary, self.stable))))

    def select(self, canary: Canary, *, stable: bool = False, version: str = "") -> str | None:
        """The matchers of one version of the current release. ``version`` is its version label. None if the labels do
        not identify it."""
        names = self.stable if stable else self.canary
        if not self.revision_label:
            return self._select(names)
        revision = canary.promoted_revision if stable else canary.revision
        if self.revision_label == HASH_LABEL:
            value = revision and match_exactly(HASH_LABEL, revision)
        elif self.has_hash:
            value = revision and match(self.revision_label, f".*-{escape(revision)}-{SUFFIX_PATTERN}")
        else:
            value = version and match_exactly(self.revision_label, version)
        return join(self._select(names), value) if value else None

    @property
    def has_hash(self) -> bool:
        return self.revision_label in {HASH_LABEL, "pod"} or self.revision_label == self.place.label

    def _select(self, names: str) -> str:
        return select_place(self.place, self.namespace, names)


@dataclasses.dataclass(frozen=True, slots=True)
class DescribedSource(ChartSource):
    """The pods of one version, as the ``matchers`` select them."""

    description: RequestDescription
    matchers: str


def select_sources(description: RequestDescription, canary: Canary, versions: Sequence[str]) -> ComparedVersions | None:
    """Returns the sources for the charts of canary and stable, or None if no label identifies one of them. ``versions``
    are the version labels of both."""
    new, old = (description.select(canary, stable=bool(side), version=one) for side, one in enumerate(versions))
    if new is None or old is None:
        return None
    names = SourceLabel.WORKLOAD, description.namespace, description.name
    return ComparedVersions(DescribedSource(*names, description, new), DescribedSource(*names, description, old))


def select_place(place: Place, namespace: str, names: str) -> str:
    reporter = place.reporter and match("reporter", place.reporter)
    return join(reporter, match_exactly(place.namespace_label, namespace), match(place.label, names))


def find_names(canary: Canary, naming: Naming) -> tuple[str, str] | None:
    """Regular expressions for the names of the pods, workloads or Services of the canary and of stable. None if they
    have no such names."""
    if naming is Naming.SERVICE:
        new = canary.canary_service
        old = canary.stable_service
        return (escape(new), escape(old)) if new and old and new != old else None
    new, old = (canary.ref.name,) * 2 if is_rollout(canary) else (canary.workload, canary.stable_workload)
    if not new or not old:
        return None
    if naming is Naming.WORKLOAD:
        return escape(new), escape(old)
    return _name_pods(new, canary.workload_kind), _name_pods(old, canary.workload_kind)


def is_rollout(canary: Canary) -> bool:
    """Whether the canary belongs to a Rollout. Both versions then have the same workload, even if a Deployment holds
    the pod template."""
    return canary.object_kind.kind == "Rollout" or canary.workload_kind == "Rollout"


def _name_pods(workload: str, kind: str) -> str:
    if len(workload) + len("-0123456789-") > _MAX_POD_PREFIX:
        return escape(f"{workload}-"[:_MAX_POD_PREFIX]) + f"([a-hj-np-tv-z0-9]{{1,10}}-?)?{SUFFIX_PATTERN}"
    return "-".join((escape(workload), *(() if kind == "DaemonSet" else (HASH_PATTERN,)), SUFFIX_PATTERN))


def describe_counter(
    family: Family, series: Sequence[Mapping[str, str]], probe_paths: Collection[str] = ()
) -> tuple[Counted, ...]:
    """The counters of a family, for the labels that its ``series`` have."""
    present = {label for one in series for label, value in one.items() if value}
    if not any("/" in one.get("endpoint", "") for one in series):
        present.discard("endpoint")  # it names the scraped port
    only = match(family.only[0], f"{escape(family.only[1])}.*") if family.only[0] not in {"", "reporter"} else ""
    users = join(only, *_ignore_monitoring(present, probe_paths))

    is_grpc = any(families.has_grpc_codes(family, one) for one in series)
    # The few labels of a proxy's status can appear later, for example with the first gRPC call.
    labels = [label for label in family.status if label in present or family in families.PROXY_FAMILIES]
    failures = {
        label: families.failure_pattern(label, {one[label] for one in series if one.get(label)}, is_grpc=is_grpc)
        for label in labels
    }
    if family == families.LINKERD and "classification" in present:
        failures["grpc_status"] = failures["grpc_status"].removeprefix(families.UNCLEAR_PATTERN)

    good = join(*(match(label, pattern, negated=True) for label, pattern in failures.items()))
    successes: tuple[str, ...] = (good,)
    if families.ERROR_TYPE in present or "http_response_status_code" in present:
        rejected = (join(good, match(one, ".+")) if is_grpc else match(one, "4..") for one in labels)
        successes = (join(good, match_exactly(families.ERROR_TYPE, "")), *rejected)

    exceptions = (Counted(family.exceptions, "", ()),) if family.exceptions else ()
    routes = _select_linkerd_routes(series, probe_paths) if "route_name" in present else ("",)
    return *(Counted(family.counter, join(users, one), successes) for one in routes), *exceptions


def _select_linkerd_routes(series: Sequence[Mapping[str, str]], probe_paths: Collection[str]) -> tuple[str, ...]:
    """The alternative matchers that leave out probes in the series of Linkerd. Each GET of the path of a probe has the
    route ``probe``, also that of a user. The kubelet is outside the mesh."""
    others = match("route_name", "probe", negated=True)
    if any(one.get("route_name") == "probe" and one.get("tls") == "true" for one in series):
        return others, 'route_name="probe", tls="true"'
    return (others,) if all(map(families.is_only_for_monitoring, probe_paths)) else ("",)


def _ignore_monitoring(labels: Collection[str], probe_paths: Collection[str]) -> Iterable[str]:
    own = sorted({path.strip("/") for path in probe_paths if families.is_only_for_monitoring(path)})
    pattern = "|".join((families.MONITORING.pattern, *(f"/?{escape(path)}/?" for path in own)))
    # A ServiceMonitor puts the name of the port, such as "metrics", into the label endpoint. It renames the pod's own.
    of_endpoint = f"/({'|'.join((USUAL_PATHS, *map(escape, own)))})/?"
    for label in (*families.PATH_LABELS, "exported_endpoint"):
        if label in labels:
            yield match(label, of_endpoint if label == "endpoint" else pattern, negated=True)
    if "target_addr" in labels:
        yield match("target_addr", families.LINKERD_ADMIN.pattern, negated=True)


# -- PromQL


def escape(text: str) -> str:
    """A regular expression for exactly this text."""
    return "".join(f"\\{one}" if one in r"\.+*?()|[]{}^$" else one for one in text)


def match(label: str, pattern: str, *, negated: bool = False) -> str:
    return f'{templates.name_label(label)}{"!~" if negated else "=~"}"{templates.quote(pattern)}"'


def match_exactly(label: str, value: str) -> str:
    return f'{templates.name_label(label)}="{templates.quote(value)}"'


def select_cluster(query: str, labels: Mapping[str, str]) -> str:
    """The query without the series that have another value for one of the external ``labels``."""
    return scope.restrict(query, {name: match(name, f"{escape(value)}|") for name, value in labels.items()})


def join(*matchers: str) -> str:
    return ", ".join(filter(None, matchers))


def select_requests(counters: Iterable[Counted], matchers: str, *, successes: bool = False) -> list[str]:
    """The selectors of all requests of users, or of those that have not failed. They can overlap, so join them with
    ``or``."""
    return [
        templates.select(one.name, join(matchers, one.users, further))
        for one in counters
        for further in (one.successes if successes else ("",))
    ]


def sum_requests(counters: Iterable[Counted], matchers: str, window: str = "", *, successes: bool = False) -> str:
    """PromQL for the requests per second in the ``window``. Without one, for the sum of the counters."""
    terms = (
        counter.to_number(f"rate({one}[{window}])" if window else one)
        for counter in counters
        for one in select_requests((counter,), matchers, successes=successes)
    )
    return f"sum({' or '.join(terms)})"


def count_requests(counters: Sequence[Counted], matchers: str, window: str, *, successes: bool = False) -> str:
    """PromQL for the requests of each series in the ``window``.

    A series begins with its first request, and ``increase`` ignores its first sample. So a new series counts with its
    whole value if its pod was scraped one window ago. ``increase`` also needs two samples in the window. With only one,
    the difference to the sample before it counts.
    """
    target = f"job, instance, {', '.join(sorted({*one[:2] for one in PLACES[:2]}))}"
    scraped = f"{templates.select(counters[0].name, matchers)} offset {window}"
    terms = []
    for counter in counters:
        before = counter.to_number(f"{templates.select(counter.name, matchers)} offset {window}")
        for selector in select_requests((counter,), matchers, successes=successes):
            terms += [
                f"(\n  {counter.to_number(selector)}\n  unless {before}\n  and on ({target}) {scraped}\n)",
                counter.to_number(f"increase({selector}[{window}])"),
                f"{counter.to_number(selector)}\n  - {before} >= 0",
            ]
    return "\nor ".join(terms)
