"""The alert rules that compare a canary with its stable version by the counters of gateways.

One scrape has both versions, so these rules need not wait for stable as those about pods do. But a gateway also fails
requests while a healthy pod is evicted or starts. So only failures that outlast such a burst count.
"""

import dataclasses
import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from daemon.model.alert import WINDOW_ANNOTATION
from daemon.monitoring.request_metrics import shared_rules
from daemon.monitoring.request_metrics.alert_rules import (
    CHANCE,
    CHANGE_FACTOR,
    DEFAULT_OPTIONS,
    INTERVAL,
    USUAL_CHANGE,
    USUAL_RATIO,
    Rule,
    RuleOptions,
)
from daemon.monitoring.request_metrics.description import RequestDescription, join, match, match_exactly
from daemon.monitoring.request_metrics.gateway_series import ENVOY_GATEWAY, GatewayMetric, GatewaySeries, Version
from daemon.monitoring.request_metrics.rule_subjects import replace_labels

_PREFIX = "pullback:canary_gateway_"
REQUESTS = f"{_PREFIX}requests"
"""The name of the record of requests, which each group of rules about gateways has."""
_WINDOWS = {"slow": 4, "long": 12}
"""The length of each window, in scrapes."""
_BURST = 2.5
"""The failures of the worst scrape are subtracted this many times. At 15 s, that covers a burst of half a minute."""
_MIN_ERRORS = 5


def leave_unanswered(description: RequestDescription) -> RequestDescription:
    """Removes the requests without an answer from a description by the counters of Istio's gateway. The failures of a
    burst are left to the rules about gateways."""
    answered = match("response_code", "0|502|503|504", negated=True)
    counters = tuple(one._replace(users=join(one.users, answered)) for one in description.counters)
    return dataclasses.replace(description, counters=counters)


def share(
    name: str, gateways: Sequence[GatewaySeries], scrape_seconds: float, options: RuleOptions = DEFAULT_OPTIONS
) -> shared_rules.Membership:
    names = [*gateways[0].canary.services, *gateways[0].stable.services]
    of_envoy = [version for one in gateways if one.metric is ENVOY_GATEWAY for version in (one.canary, one.stable)]
    names += [cluster.split("/")[2] for version in of_envoy for cluster in version.clusters]
    stem = shared_rules.find_stem(name, names)

    def generalise(version: Version) -> Version:
        clusters = (one.split("/", 2) for one in version.clusters)
        return version._replace(
            services=[shared_rules.generalise(one, stem) for one in version.services],
            clusters=[f"{kind}/{place}/{shared_rules.generalise(route, stem)}" for kind, place, route in clusters],
            ingress_backends=[shared_rules.generalise(backend, stem) for backend in version.ingress_backends],
        )

    templates = [
        dataclasses.replace(one, canary=generalise(one.canary), stable=generalise(one.stable)) for one in gateways
    ]
    rules = GatewayRules(shared_rules.generalise(name, stem), templates, scrape_seconds, options)
    return shared_rules.Membership.build([rules.build_group()], stem)


class GatewayRules:
    """Builds the rules of one canary from the counters of its gateways. Each recorded count is that of the last scrape
    interval."""

    def __init__(
        self,
        name: str,
        gateways: Sequence[GatewaySeries],
        scrape_seconds: float,
        options: RuleOptions = DEFAULT_OPTIONS,
    ) -> None:
        self._gateways = gateways
        self._scrape = max(INTERVAL, round(scrape_seconds))
        self._namespace = gateways[0].canary.namespace
        self._name = name
        self._keys = join(*options.kept, "canary")
        self._difference = options.thresholds.error_rate

    def build_group(self) -> dict[str, Any]:
        records = [
            {"record": _PREFIX + name, "expr": one, "labels": {"namespace": self._namespace}}
            for name, one in self._record()
        ]
        name = f"pullback-canary-{self._namespace}-{self._name}-gateway"
        return {"name": name, "interval": f"{INTERVAL}s", "rules": [*records, self._alert()]}

    def _record(self) -> Iterator[tuple[str, str]]:
        none = f"{self._series('requests')} * 0"
        yield "requests", "\nor ".join(self._count(lambda _: ("",)))
        yield "failed", f"\nor on ({self._keys}, track) ".join((*self._count(lambda metric: metric.failed), none))
        yield "abandoned", f"\nor on ({self._keys}, track) ".join((*self._count(lambda metric: metric.abandoned), none))
        is_usual = f"{self._ratio('abandoned', 'stable', 'long')} > {USUAL_RATIO}"
        hanging = f"{self._series('abandoned')}\n  unless on ({self._keys}) {is_usual}"
        yield "errors", f"{self._series('failed')} + (\n  {hanging}\n  or {none}\n)"
        yield "error_ratio", f"{self._series('errors')} / ({self._series('requests')} > 0)"
        for window in _WINDOWS:
            worst = self._over("max", "errors", "canary", window)
            yield f"lasting_errors:{window}", f"{self._total('errors', window)}\n- {_BURST} * {worst}"

    def _count(self, statuses: Callable[[GatewayMetric], Sequence[str]]) -> Iterator[str]:
        """Yields PromQL that counts the requests with these statuses, for the canary and then for stable."""
        for track in ("canary", "stable"):
            terms = [
                *self._count_forms(gateway, status, stable=track == "stable")
                for gateway in self._gateways
                for status in statuses(gateway.metric)
            ]
            if counted := "\n  or ".join(terms):
                forms = (*one.forms(stable=track == "stable") for one in self._gateways)
                names = dict.fromkeys(shared_rules.name_canary(self._name, one.label, one.pattern) for one in forms)
                # ingress-nginx has a label canary of its own. To replace it could make two series equal.
                changes = [("gateway_canary", "$1", "canary", "(.*)"), *names, ("track", track, "", "")]
                yield f"sum by ({self._keys}, track) ({replace_labels(counted, changes)})"

    def _count_forms(self, gateway: GatewaySeries, status: str, *, stable: bool) -> Iterator[str]:
        """Yields PromQL for the requests of the last scrape interval, for each form of the labels. A new series counts
        with its whole value if its gateway was scraped before, which the series of stable show."""
        offset = f"offset {self._scrape}s"
        selectors = gateway.select(stable=stable, further=status)
        of_stable = itertools.cycle(gateway.select(stable=True))
        for form, series, known in zip(gateway.forms(stable=stable), selectors, of_stable, strict=False):
            term = (
                f"{series}\n    - {series} {offset} >= 0\n"
                f"  or {series}\n    unless {series} {offset}\n    and on (job, instance) {known} {offset}"
            )
            # The operator "or" ignores the name of a metric, and only that tells the rules of such a route apart.
            yield replace_labels(term, [("envoy_counter", form.counter, "", "")]) if form.counter else term

    def _alert(self) -> Rule:
        highest, lowest = (self._over(one, "error_ratio", "stable", "long") for one in ("max", "min"))
        change = f"{CHANGE_FACTOR} * clamp_min({highest} - {lowest} - {USUAL_CHANGE}, 0)"
        confirmed = "\n  or ".join(
            f"(sqrt({self._series(f'lasting_errors:{window}')} > {CHANCE**2}) - {CHANCE}) ^ 2\n"
            f"    / ({self._total('requests', window)})\n"
            f"    > on ({self._keys}) group_left () "
            f"clamp_min({self._ratio('errors', 'stable', window)}, {USUAL_RATIO})\n"
            f"    + {change}"
            for window in _WINDOWS
        )

        canary, stable = (self._ratio("errors", track, "slow") for track in ("canary", "stable"))
        value = "{{ $value | humanizePercentage }}"
        points = f"{self._difference * 100:g} percentage points"
        return {
            "alert": "CanaryHighErrorRate",
            "expr": f"{canary}\n  > on ({self._keys}) group_left () {stable} + {self._difference}\n"
            f"and {self._series('lasting_errors:slow')} >= {_MIN_ERRORS}\nand (\n  {confirmed}\n)",
            "labels": {
                "severity": "critical",
                **shared_rules.label_alerts(self._namespace, self._name),
                "counted_by": "gateway",
            },
            "annotations": {
                "summary": "Canary {{ $labels.canary }} in {{ $labels.namespace }} "
                f"fails {value} of its requests",
                "description": f"At the gateway, {value} of the canary's requests fail or get no answer, more than "
                f"{points} above the stable version.",
                "value": value,
                "threshold": f"{points} above stable",
                WINDOW_ANNOTATION: f"{(_WINDOWS['slow'] + 1) * self._scrape + INTERVAL}s",
                "runbook": "docs/runbook.md#canaryhigherrorrate",
            },
        }

    def _series(self, record: str, track: str = "") -> str:
        scope = match_exactly("namespace", self._namespace), shared_rules.select_canaries(self._name)
        return f"{_PREFIX}{record}{{{join(*scope, track and match_exactly('track', track))}}}"

    def _over(self, aggregation: str, record: str, track: str, window: str) -> str:
        # Prometheus 2 would include a sample at the very beginning of a range.
        return f"{aggregation}_over_time({self._series(record, track)}[{_WINDOWS[window] * self._scrape - 1}s])"

    def _total(self, record: str, window: str) -> str:
        """PromQL for the canary's total of a record in the window. It is scaled, because several evaluations count the
        same scrape if scrapes are rare."""
        return f"{self._over('sum', record, 'canary', window)} * {INTERVAL / self._scrape:g}"

    def _ratio(self, record: str, track: str, window: str) -> str:
        return f"{self._over('sum', record, track, window)} / {self._over('sum', 'requests', track, window)}"
