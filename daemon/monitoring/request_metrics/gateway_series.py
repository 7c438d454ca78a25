"""Selects the series in which a gateway counts the requests that it sends to each version of a canary."""

import dataclasses
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from daemon.monitoring.request_metrics import families
from daemon.monitoring.request_metrics.description import escape, join, match, match_exactly

_GRPC_FAILURES = families.failure_pattern("grpc", (), is_grpc=True)
SERVICE_LABELS = frozenset({"service", "exported_service", "canary", "envoy_cluster_name"})
"""The labels that name a Service in the metrics of all gateways but Istio's."""
ENVOY_COUNTERS = "envoy_cluster_(.+_rule_[0-9]+_backend_[0-9]+_)?upstream_rq"
"""Matches all names of the counter of Envoy Gateway, see ``_select_envoy``."""


class Version(NamedTuple):
    """How routes refer to one version. ``ports`` are the named ones, and ``clusters`` those of Envoy Gateway."""

    namespace: str
    services: Collection[str]
    is_stable: bool
    ports: Collection[str] = ()
    clusters: Collection[str] = ()
    ingress_backends: Collection[str] = ()
    """The names that Traefik gives this version as a backend of Ingresses. See ``traefik_ingresses``."""


class Form(NamedTuple):
    """One form that a scrape can give to the labels. ``label`` names the version if it matches ``pattern``.
    ``counter`` replaces the usual name of the metric."""

    label: str
    pattern: str
    further: str = ""
    counter: str = ""


class GatewayMetric(NamedTuple):
    """The counter of requests of one kind of gateway. ``select`` gives the forms of a version.

    A request has failed if it has one of the matchers ``failed``. Its client has given up if it has one of
    ``abandoned``.
    """

    counter: str
    select: Callable[[Version], Sequence[Form]]
    failed: tuple[str, ...]
    abandoned: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class GatewaySeries:
    """The series in which one gateway counts the requests of canary and stable. Only pods of the namespaces
    ``reporters`` count, because a pod can report any labels (invariant 11)."""

    metric: GatewayMetric
    canary: Version
    stable: Version
    reporters: Collection[str]

    def select(self, *, stable: bool, further: str = "") -> list[str]:
        trusted = f"|{_any_of({*self.reporters, self.canary.namespace})}"
        scraped = [match(label, trusted) for label in ("namespace", "kubernetes_namespace")]
        selectors = []
        for form in self.forms(stable=stable):
            matchers = join(match(form.label, form.pattern), form.further, *scraped, further)
            selectors.append(f"{form.counter or self.metric.counter}{{{matchers}}}")
        return selectors

    def forms(self, *, stable: bool) -> Sequence[Form]:
        return self.metric.select(self.stable if stable else self.canary)


def _any_of(names: Collection[str]) -> str:
    return "|".join(map(escape, sorted(names)))


def _name_service(version: Version) -> str:
    return f"{version.namespace}-({_any_of(version.services)})"


def _name_port(version: Version) -> str:
    return f"({'|'.join(('[0-9]+', *map(escape, sorted(version.ports))))})"


def _select_traefik(version: Version) -> list[Form]:
    """The forms of a version in the metrics of Traefik. There are two, because a ServiceMonitor renames ``service``."""
    owners = _any_of({version.namespace, *(one.split("/")[1] for one in version.clusters)})
    route = f"((http|grpc)route-({owners})-.+-[0-9a-f]{{20}}-svc-)?"
    # The second alternative of both parts is for safeNaming. A second whole name would make the rules too long.
    before_service = f"({route}{version.namespace}-|({owners})_.+_{version.namespace}_)"
    before_port = "((-http|-grpc)?-|_)"
    # The provider "kubernetes" serves plain Ingresses, which have no weights.
    name = f"{before_service}({_any_of(version.services)}){before_port}{_name_port(version)}@kubernetes.+"
    pattern = "|".join((name, *map(escape, sorted(version.ingress_backends))))
    return [Form(label, pattern) for label in ("service", "exported_service")]


def _select_nginx(version: Version) -> list[Form]:
    """The forms of a version in the metrics of ingress-nginx. The label ``service`` is that of the main Ingress for
    both versions. Monitors rename ``namespace`` and ``service``."""

    def select(label: str, namespace: str) -> Form:
        if version.is_stable:
            return Form(label, _any_of(version.services), join(namespace, match("canary", "|-")))
        return Form("canary", f"{_name_service(version)}-{_name_port(version)}", namespace)

    forms = ("namespace", "service"), ("exported_namespace", "service"), ("exported_namespace", "exported_service")
    return [select(service, match_exactly(namespace, version.namespace)) for namespace, service in forms]


def _select_istio(version: Version) -> list[Form]:
    """The form of a version in the metrics of Istio. If a request finds no pod, only the host can name the
    namespace."""
    host = match("destination_service", f"|[^.]+[.]{version.namespace}[.]svc.*")
    namespace = join(match("destination_service_namespace", f"{version.namespace}|unknown"), host)
    return [Form("destination_service_name", _any_of(version.services), join('reporter="source"', namespace))]


def name_envoy_clusters(version: Version) -> str:
    merged = f"service/{version.namespace}/({_any_of(version.services)})/.+"
    return "|".join((merged, *map(escape, sorted(version.clusters))))


def _select_envoy(version: Version) -> list[Form]:
    """The forms of a version in the metrics of Envoy Gateway. Envoy ends the label at the first dot of a route's name,
    and puts the rest into the name of the metric.

    Each pattern also has the Services, by which the check of the protection knows whose series a rule reads.
    """
    by_counter = defaultdict[str, list[str]](list, {"": []})
    for cluster in version.clusters:
        label, _, rest = cluster.partition(".")
        by_counter[rest and f"envoy_cluster_{re.sub(r'[^a-z0-9]', '_', rest)}_upstream_rq"].append(label)
    return [
        Form("envoy_cluster_name", name_envoy_clusters(version._replace(clusters=labels)), counter=counter)
        for counter, labels in sorted(by_counter.items())
    ]


TRAEFIK = GatewayMetric(
    "traefik_service_requests_total",
    _select_traefik,
    (match("code", f"5..|{_GRPC_FAILURES.removeprefix(families.UNCLEAR_PATTERN)}"),),
    ('code="499"',),
)
NGINX = GatewayMetric("nginx_ingress_controller_requests", _select_nginx, ('status=~"5.."',), ('status="499"',))
ISTIO = GatewayMetric(
    families.ISTIO.counter,
    _select_istio,
    ('response_code=~"5.."', join('response_code="200"', match("grpc_response_status", _GRPC_FAILURES))),
    ('response_code="0"',),
)
ENVOY_GATEWAY = GatewayMetric("envoy_cluster_upstream_rq", _select_envoy, ('envoy_response_code=~"5.."',))
