"""What alert rules are about: which series they read, and how they find the stable version of a canary."""

import abc
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import override

from daemon.monitoring.promql import templates
from daemon.monitoring.request_metrics import families, shared_rules
from daemon.monitoring.request_metrics.description import (
    HASH_LABEL,
    HASH_PATTERN,
    SIDECAR,
    SUFFIX_PATTERN,
    USUAL_PATHS,
    Counted,
    RequestDescription,
    describe_counter,
    join,
    match,
    match_exactly,
)

_TWINS = ".+-(primary|stable)"


class Subject(abc.ABC):
    """The canaries that a group of alert rules is about. A canary and its stable version are compared on the labels
    ``keys``. ``revision_keys`` tell revisions apart."""

    prefix: str
    """The beginning of the names of the records."""
    counters: Sequence[Counted]
    matchers: str
    histogram: str
    histogram_seconds: float
    keys: str
    revision_keys: str
    workload_keys: str
    """The labels of all revisions of one workload."""
    stable_matcher: str
    """The matcher that selects the records of stable. Empty if no name tells the versions apart."""
    scope = ""
    """The matchers that select the records of these rules, if other rules have records of the same names."""
    alert_labels: Mapping[str, str]
    title: str
    revision_title: str

    def series(self, record: str, matcher: str = "") -> str:
        matchers = join(self.scope, matcher)
        return f"{self.prefix}{record}{{{matchers}}}" if matchers else self.prefix + record

    def joined(self, record: str) -> str:
        """The selector of a record as an operand that is matched with one of ``series``. It needs no list of
        canaries."""
        return self.series(record)

    @abc.abstractmethod
    def identify(self, expression: str) -> str:
        """Gives the series of requests the labels ``keys`` and ``revision_keys``."""

    @abc.abstractmethod
    def find_stable_pods(self) -> Iterator[tuple[str, str]]:
        """Yields the names and expressions of the records that find stable. The last one is ``stable_pods``: the
        revisions that cause no alert."""

    @abc.abstractmethod
    def of_stable(self, by_name: str, by_revision: str, operation: str = "", aggregation: str = "min") -> str:
        """PromQL for a value of stable, with the ``keys`` of its canary. It comes from the record ``by_name`` if stable
        has a name of its own. Otherwise, it is the lowest ``by_revision`` after the ``operation``."""

    def _find_known_stable(self, releases: str, version_label: str) -> str:
        """PromQL for the stable pods of a Rollout. ``releases`` has the labels of ``pullback_canary_active``."""
        return (
            f"{self.series('requests:slow')}\n  and on ({self.keys}, {HASH_LABEL})\n"
            f'    label_join({releases}, "{HASH_LABEL}", "", "stable_hash")\n'
            f"or {self.series('requests:slow', match_exactly(HASH_LABEL, ''))}\n"
            f"  and on ({self.keys}, {version_label})\n"
            f'    label_join({releases}, "{version_label}", "", "stable_version")'
        )


class OneCanary(Subject):
    """All revisions of the canary of a description, or of all canaries of its template."""

    prefix = "pullback:canary_"
    title = "Canary {{ $labels.canary }} in {{ $labels.namespace }}"
    revision_title = "the canary"

    def __init__(self, description: RequestDescription, kept: Sequence[str] = ()) -> None:
        self.keys = join(*kept, "namespace, canary")
        self.workload_keys = join(self.keys, "track")
        self._description = description
        self.counters = description.counters
        self.matchers = description.select_both()
        self.histogram = description.histogram
        self.histogram_seconds = description.histogram_seconds
        self.alert_labels = shared_rules.label_alerts(description.namespace, description.name)
        self.scope = join(
            match_exactly("namespace", description.namespace), shared_rules.select_canaries(description.name)
        )
        self.stable_matcher = "" if description.revision_label else 'track="stable"'
        self.revision_keys = "track" if self.stable_matcher else HASH_LABEL if description.has_hash else "version"

    @override
    def joined(self, record: str) -> str:
        return templates.select(self.prefix + record, match_exactly("namespace", self._description.namespace))

    @override
    def identify(self, expression: str) -> str:
        found = self._description
        names = "|".join(dict.fromkeys((found.canary, found.stable)))
        changes = [
            ("namespace", found.namespace, "", ""),
            shared_rules.name_canary(found.name, found.place.label, names),
        ]
        if self.stable_matcher:
            changes += [("track", "canary", "", ""), ("track", "stable", found.place.label, found.stable)]
        elif not found.has_hash:
            changes.append(("version", "$1", found.revision_label, "(.*)"))
        elif found.revision_label != HASH_LABEL:
            changes.append((HASH_LABEL, "$1", found.revision_label, f".*-({HASH_PATTERN})-{SUFFIX_PATTERN}"))
        return replace_labels(expression, changes)

    @override
    def find_stable_pods(self) -> Iterator[tuple[str, str]]:
        if self.stable_matcher:
            yield "stable_pods", self.series("requests:slow", self.stable_matcher)
        else:
            yield (
                "stable_pods",
                self._find_known_stable(f'pullback_canary_active{{{self.scope}, stable_hash!=""}}', "version"),
            )

    @override
    def of_stable(self, by_name: str, by_revision: str, operation: str = "", aggregation: str = "min") -> str:
        if self.stable_matcher:
            return f"{aggregation} by ({self.keys}) ({self.series(by_name, self.stable_matcher)})"
        return f"min by ({self.keys}) ({self.series(by_revision)}{operation})"


class _AllWorkloads(Subject):
    """Canaries that are only known by the names of their workloads, or by ``pullback_canary_active``."""

    def __init__(self, namespace: str, workload: str, version: str) -> None:
        self._namespace = namespace
        self._workload = workload
        self._version = version
        self.keys = f"{namespace}, {workload}"
        self.revision_keys = f"{version}, {HASH_LABEL}"
        self.workload_keys = self.keys
        self.stable_matcher = match(workload, _TWINS)
        self.title = f"Canary {{{{ $labels.{workload} }}}} in {{{{ $labels.{namespace} }}}}"
        self.revision_title = f"version {{{{ $labels.{version} }}}}"

    @override
    def find_stable_pods(self) -> Iterator[tuple[str, str]]:
        known = 'pullback_canary_active{workload!="", stable_workload!=""} == 1'
        for label, source in (
            ("canary_workload", "workload"),
            (self._workload, "stable_workload"),
            (self._namespace, "namespace"),
        ):
            known = f'label_join({known},\n    "{label}", "", "{source}")'
        # Without the metrics of Pullback, any workload with two versions can be a Rollout.
        others = f"group by ({self.keys}) ({self.series('requests:slow', match(self._workload, _TWINS, negated=True))})"
        releases = (
            f"group by ({self.keys}, canary_workload, canary_version, stable_version, stable_hash) (\n  {known}\n)\n"
            f'or label_join({others},\n    "canary_workload", "", "{self._workload}")\n'
            "  unless on () pullback_canary_active"
        )
        yield "releases", releases
        yield "stable_pods", self._find_known_stable(self.series("releases", 'stable_hash!=""'), self._version)

    @override
    def of_stable(self, by_name: str, by_revision: str, operation: str = "", aggregation: str = "min") -> str:
        workload = self._workload
        by = f"by ({self.keys})"
        twins = [
            f"{aggregation} {by} (\n  label_replace({self.series(by_name, match(workload, f'.+-{suffix}'))},\n"
            f'    "{workload}", "{canary}", "{workload}", "(.+)-{suffix}")\n)'
            for suffix, canary in (("primary", "$1"), ("stable", "$1-canary"))
        ]
        has_hash = f'{HASH_LABEL}!=""'
        known = (
            f"min {by} (label_join(\n  min {by} ({self.series(by_revision)}{operation})\n"
            f"    * on ({self.keys}) group_right () {self.series('releases')},\n"
            f'  "{workload}", "", "canary_workload"\n))'
        )
        return "\nor ".join([*twins, f"min {by} ({self.series(by_revision, has_hash)}{operation})", known])


class MeshWorkloads(_AllWorkloads):
    """All workloads, as the metrics of Istio's sidecars and waypoints count their requests."""

    prefix = "pullback:"
    counters = describe_counter(families.ISTIO, ())
    matchers = match("reporter", SIDECAR.reporter)
    histogram = families.ISTIO.histogram
    histogram_seconds = families.ISTIO.seconds

    def __init__(self) -> None:
        super().__init__(SIDECAR.namespace_label, SIDECAR.label, "destination_version")
        self.alert_labels = {
            "namespace": "{{ $labels.destination_workload_namespace }}",
            "workload": "{{ $labels.destination_workload }}",
            # Istio reports "unknown" for pods without a version label.
            "version": '{{ if ne $labels.destination_version "unknown" }}{{ $labels.destination_version }}{{ end }}',
        }

    @override
    def identify(self, expression: str) -> str:
        return expression


class ApplicationWorkloads(_AllWorkloads):
    """All workloads, as the most usual metric of applications counts their requests."""

    prefix = "pullback:application_"
    matchers = 'version!=""'

    def __init__(self) -> None:
        super().__init__("namespace", "workload", "version")
        family = families.HTTP_FAMILIES[0]
        (counter,) = describe_counter(family, ({"status": "200", "code": "200"},))
        users = (match(label, f"/({USUAL_PATHS})", negated=True) for label in ("handler", "path", "route"))
        self.counters = (counter._replace(users=join(*users)),)
        self.histogram = family.histogram
        self.histogram_seconds = family.seconds
        self.alert_labels = {}

    @override
    def identify(self, expression: str) -> str:
        return replace_labels(expression, [("workload", "$1", "pod", f"(.+)-{HASH_PATTERN}-{SUFFIX_PATTERN}")])


def replace_labels(expression: str, changes: Sequence[tuple[str, ...]]) -> str:
    """Wraps an expression in one ``label_replace`` for each change. A change has the further arguments of that
    function."""
    arguments = (", ".join(f'"{templates.quote(one)}"' for one in change) for change in changes)
    return (
        "label_replace(" * len(changes)
        + f"\n{textwrap.indent(expression, '  ')}"
        + "".join(f",\n  {one})" for one in arguments)
    )
