"""Reads what the labels of an alert name: a namespace, and the workloads, Services, hosts and versions in it.

An alert has labels of several origins. Prometheus adds those of the scraped pod (``namespace``, ``pod``), and renames
labels of the metric that collide with them (``exported_namespace``). A mesh describes the receiver of a request
(``destination_workload``, ``dst_deployment``). A pod can report any labels, so only infrastructure namespaces may
describe other namespaces.
"""

import dataclasses
import enum
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import override

from daemon.cluster.correlation import roles
from daemon.cluster.correlation.versions import UNKNOWN_VALUES, is_reported_by_caller, without_prefix
from daemon.model.alert import LabelNames
from daemon.monitoring.request_metrics import traefik_names

_DESTINATION = ("destination_", "dst_")
_EXPORTED = "exported_"
_RESOURCE = "k8s_"
_FALSE = frozenset({"false", "no", "0"})
_FLAGS = _FALSE | {"true", "yes", "1", "-"}
"""Values of a label ``canary`` that are not a name."""
_SERVICE_LABELS = frozenset({"service", "job", "destination_service_name", "dst_service"})
"""Application labels with the name of a Service. A ServiceMonitor also uses this name for ``job``."""
_GENERIC_JOBS = frozenset({"kubernetes-pods", "kubernetes-service-endpoints", "kube-state-metrics", "kubelet",
                           "envoy-stats"})  # fmt: skip
_SIDE_LABELS = ("track", "role", "subset", "variant", "version", "destination_subset", "destination_version")
_OTHER_OBJECT = re.compile(
    r"(?:.*_)?(?:app|application|backend|component|container|created_by|cronjob|daemonset|database|deployment|domain|"
    r"envoy_cluster|function|horizontalpodautoscaler|host|hostname|image|ingress|instance|job|namespace|node|ns|"
    r"persistentvolumeclaim|pod|queue|replicaset|rollout|router|service|statefulset|svc|target|topic|upstream|url|"
    r"vhost|workload)(?:_name)?|owner_name"
)
"""Labels that are not configured, but name an object. Others, such as ``team`` and ``cluster``, fit any canary."""

_POD = re.compile(r"(.{1,253}?)(?:-([0-9a-f]{5,10}|[b-df-hj-np-tv-z2-9]{8,10}))?-[a-z0-9]{5}")
_TRUNCATED_POD = re.compile(r"(?=.{63}$)(.+)-([4-9bcdf]{1,10})[a-z0-9]{5}")
"""Kubernetes truncates the name of the ReplicaSet to 58 characters before it adds the random suffix."""
_BACKEND = re.compile(r"(.{1,127}?)(?:-(?:https?|grpc|h2c|tcp))?-[a-z0-9]+(?:@kubernetes\w*)?")
"""``NAMESPACE-SERVICE-PORT`` of ingress-nginx. Traefik adds its provider."""
_CONTOUR_CLUSTER = re.compile(r"([a-z0-9-]{1,63})_([a-z0-9-]{1,63})_[a-z0-9-]{1,15}")
_ISTIO_CLUSTER = re.compile(r"outbound\|\d+\|([^|]*)\|([^|]+)")
_GATEWAY_CLUSTER = re.compile(
    r"(?:http|grpc)route/([a-z0-9-]{1,63})/([a-z0-9.-]{1,253})/rule/(-?\d{1,9})(?:/backend/(\d{1,9}))?"
)
"""A rule of Envoy Gateway, or one backend of it."""
_CRON_JOB_POD = re.compile(r".+-[23]\d{7}-[a-z0-9]{5}")
"""The number is the minute of the run. The hash of a ReplicaSet has no digit below 4."""
_JOB_LABELS = frozenset({"cronjob", "job_name", "k8s_cronjob_name", "k8s_job_name"})
_OWNER_KIND_LABELS = ("owner_kind", "created_by_kind", "workload_type", "workload_kind")
_RESOURCE_LABELS = frozenset({"condition", "issuer_name", "issuer_kind", "health_status", "sync_status", "dest_server",
                              "ready", "suspended", "customresource_kind", "kind"})  # fmt: skip
"""Exporters of custom resources add one of these beside ``name``."""
_ABOUT_RELEASE = re.compile(r"canary|flagger|rollout", re.IGNORECASE)
_ABOUT_RESOURCE = re.compile(
    r"cert(?!ain)|job|secret|argo_?cd|argo_?app|flux|gotk|helm|kustomiz|backup|velero|volume|lease\b|scaledobject|systemd",
    re.IGNORECASE,
)
_ENVOY_CLUSTER_LABELS = frozenset({"envoy_cluster_name", "cluster_name"})


class Kind(enum.StrEnum):
    """What the value of a label is."""

    CANARY = "canary"
    WORKLOAD = "workload"
    POD = "pod"
    BACKEND = "backend"
    """``NAMESPACE-SERVICE``."""
    SERVICE = "service"
    APPLICATION = "application"
    ROUTE = "route"
    HOST = "host"
    VERSION = "version"
    OTHER = "other"
    """An object by which Pullback cannot find a canary, such as a node."""


@dataclasses.dataclass(frozen=True, slots=True)
class Reference:
    """One label that names something. ``name`` is the normalised value; for a pod it is the name of the workload."""

    kind: Kind
    label: str
    value: str
    name: str
    namespace: str
    """Where to search. Empty for all namespaces."""
    pod_hash: str = ""
    identifies: bool = True
    """False if the label can describe the caller of a canary. It can then only name the stable version."""
    excludes: bool = True
    """False if the label can describe a gateway or an exporter. Another name then says nothing against a canary."""
    position: tuple[str, int, int] | None = None
    """For one backend of a route: the kind of the route, and the indexes of the rule and of the backend."""

    @override
    def __str__(self) -> str:
        kind = f"{self.kind} " if self.kind in {Kind.VERSION, Kind.HOST} else ""
        return f'{kind}{self.label}="{self.value[:253]}"'


@dataclasses.dataclass(frozen=True, slots=True)
class Subject:
    """What an alert concerns."""

    namespace: str
    references: Sequence[Reference]
    own_labels: Mapping[str, str]
    """The labels, unless they describe a caller."""
    stable_label: str = ""
    """A label such as ``track="stable"``, which means the stable version of any canary."""
    refusal: str = ""
    """Why the labels about ``namespace`` do not count."""


class LabelReader:
    """Reads labels with the configured names."""

    def __init__(self, names: LabelNames) -> None:
        self._names = names
        groups = {
            Kind.ROUTE: names.route,
            Kind.POD: names.pod,
            Kind.HOST: names.host,
            Kind.VERSION: names.version,
            Kind.APPLICATION: names.application,
            Kind.WORKLOAD: names.workload,
            Kind.CANARY: names.canary,
        }
        self._namespace_labels = tuple(map(normalise_label, names.namespace))
        self._kinds = {
            prefix + normalise_label(label): Kind.SERVICE
            if kind is Kind.APPLICATION and label in _SERVICE_LABELS
            else kind
            for prefix in (_EXPORTED, "")
            for kind, labels in groups.items()
            for label in labels
        }

    def kind(self, label: str) -> Kind | None:
        label = normalise_label(label)
        is_other = _OTHER_OBJECT.fullmatch(label) and not self.is_namespace(label) and label != "service_namespace"
        return self._kinds.get(label) or (Kind.OTHER if is_other else None)

    def is_namespace(self, label: str) -> bool:
        return normalise_label(label) in self._namespace_labels

    def is_infrastructure(self, namespace: str) -> bool:
        return namespace in self._names.infrastructure_namespaces

    def can_describe_pods(self, label: str) -> bool:
        return roles.can_describe_pods(label) and label not in self._names.external and not self.is_namespace(label)

    def role(self, label: str, value: str) -> roles.Role | None:
        role = roles.read(label, value)
        return role if role and self.can_describe_pods(label) else None

    def is_role_label(self, label: str) -> bool:
        """Whether a word for a role can mean nothing else in this label. ``revision`` can be that of the mesh."""
        return label in _SIDE_LABELS or (label != "revision" and self.kind(label) in {Kind.WORKLOAD, Kind.VERSION})

    def without_external(self, labels: Mapping[str, str]) -> Mapping[str, str]:
        """Every alert has the external labels, so they name no object. They can only limit it to a namespace."""
        external = self._names.external_values
        return {
            label: value
            for label, value in labels.items()
            if (label, value) not in external or self.is_namespace(label)
        }

    def read(self, given: Mapping[str, str]) -> Subject:
        labels = {normalise_label(label): value for label, value in self.without_external(given).items() if value}
        named = {label: kind for label in sorted(labels) if (kind := self._find_kind(label, labels[label]))}
        named |= dict.fromkeys(_list_names_of_other_objects(labels, named), Kind.OTHER)
        reporter, namespace_label, namespace = self._find_namespaces(labels)
        is_trusted = reporter in self._names.infrastructure_namespaces
        refusal = ""
        if namespace != reporter and not is_trusted:
            if _describes_other_namespace(namespace_label, named):
                refusal = (
                    f'namespace {reporter} reports about {namespace_label}="{namespace}", but is not in '
                    "correlation.infrastructure_namespaces"
                )
                named = {label: kind for label, kind in named.items() if label in self._names.canary[:1]}
            else:
                namespace = reporter
                named = {**named, namespace_label: Kind.OTHER}
        scope = reporter if refusal else namespace
        # Hosts and backends are unique in the cluster, so a gateway needs no label for their namespace.
        wide_scope = "" if is_trusted and not namespace_label else scope
        found = [
            one
            for label, kind in named.items()
            for one in _parse(kind, label, value=labels[label], scope=scope, wide_scope=wide_scope)
        ]
        is_caller = is_reported_by_caller(labels) and any(map(_is_destination, found))
        own = {label: value for label, value in labels.items() if not is_caller or label.startswith(_DESTINATION)}
        references = tuple(_weigh(found, is_caller=is_caller, is_relayed=scope != reporter))
        return Subject(
            namespace, references, own_labels=own, stable_label=self._find_stable_label(own), refusal=refusal
        )

    def _find_stable_label(self, labels: Mapping[str, str]) -> str:
        for label, value in labels.items():
            if self.role(label, value) is roles.Role.STABLE and self.is_role_label(label):
                return label
        return "canary" if labels.get("canary", "").lower() in _FALSE else ""

    def _find_kind(self, label: str, value: str) -> Kind | None:
        kind = self.kind(label)
        if label in _ENVOY_CLUSTER_LABELS and (cluster := _ISTIO_CLUSTER.fullmatch(value)):
            return Kind.OTHER if cluster[1] else Kind.HOST  # with a subset, it can be either version
        if label == "envoy_cluster_name" and _CONTOUR_CLUSTER.fullmatch(value):
            return Kind.BACKEND
        if label in _ENVOY_CLUSTER_LABELS and value.startswith(("httproute/", "grpcroute/")):
            return Kind.ROUTE if _GATEWAY_CLUSTER.fullmatch(value) else Kind.OTHER
        if kind is Kind.SERVICE and traefik_names.ONLY_BACKEND.fullmatch(value):
            return Kind.ROUTE
        if label in {"instance", "target", "url"} and value.startswith(("http://", "https://")):
            return Kind.HOST  # the target of a blackbox probe
        is_flag = (kind is Kind.CANARY and value.lower() in _FLAGS) or (kind is Kind.SERVICE and value in _GENERIC_JOBS)
        return None if is_flag or value in UNKNOWN_VALUES else kind

    def _find_namespaces(self, labels: Mapping[str, str]) -> tuple[str, str, str]:
        """The namespace of the reporter, and the label and the value of the namespace that it describes."""
        present = [label for label in self._namespace_labels if label in labels]
        present = [label for label in present if labels[label] != "unknown"] or present
        if not present:
            # OpenTelemetry writes NAMESPACE/SERVICE into `job`.
            job = labels.get("exported_job") or labels.get("job", "")
            namespace = labels.get("service_namespace") or job.rpartition("/")[0]
            namespace = "" if namespace in self._names.infrastructure_namespaces else namespace
            return namespace, "", namespace
        origins = (_DESTINATION, _EXPORTED, _RESOURCE)
        described = next((label for origin in origins for label in present if label.startswith(origin)), "")
        return labels[present[0]], described, labels[described or present[0]]


def normalise_label(label: str) -> str:
    """``service.name`` of Prometheus 3 is ``service_name`` in earlier versions."""
    return label.replace(".", "_").replace("/", "_").replace("-", "_")


def _list_names_of_other_objects(labels: Mapping[str, str], named: Mapping[str, Kind]) -> Iterator[str]:
    """A chart gives its Certificate and its CronJob the name of the application. They are not the canary."""
    is_job = (
        not _JOB_LABELS.isdisjoint(labels)
        or any(labels.get(label, "").lower() in {"job", "cronjob"} for label in _OWNER_KIND_LABELS)
        or any(kind is Kind.POD and _CRON_JOB_POD.fullmatch(labels[label]) for label, kind in named.items())
    )
    if is_job:
        yield from (label for label in named if label != "canary")
    elif "name" in named:
        origin = " ".join(labels.get(label, "")[:200] for label in ("alertname", "__name__", "job"))
        is_release = _ABOUT_RELEASE.search(f"{origin} {labels.get('kind', '')[:200]}")
        if not is_release and (
            _ABOUT_RESOURCE.search(origin.replace(labels["name"], "")) or not _RESOURCE_LABELS.isdisjoint(labels)
        ):
            yield "name"


def _describes_other_namespace(namespace_label: str, named: Mapping[str, Kind]) -> bool:
    """Whether a name belongs to this label. Labels that no scraped pod has do not get the prefix ``exported_``."""
    origin = namespace_label.partition("_")[0] + "_"
    return any(
        label.startswith(origin) or kind in {Kind.ROUTE, Kind.HOST} or (origin, label) == (_EXPORTED, "deployment")
        for label, kind in named.items()
    )


def _name_backend(value: str) -> str:
    """``NAMESPACE-SERVICE``. Empty if the value is no name of ingress-nginx or Traefik for a Service."""
    if safe := traefik_names.BACKEND.fullmatch(value):
        return f"{safe['namespace']}-{safe['service']}"
    backend = _BACKEND.fullmatch(value)
    return backend[1] if backend else ""


def _parse(kind: Kind, label: str, value: str, scope: str, wide_scope: str) -> Iterator[Reference]:
    is_traefik = kind is Kind.SERVICE and "@kubernetes" in value
    is_nginx = label == "canary" and value.startswith(wide_scope) and value.count("-") > 1
    if (is_traefik or is_nginx) and (backend := _name_backend(value)):
        yield Reference(kind=Kind.BACKEND, label=label, value=value, name=backend, namespace=wide_scope)
        if is_traefik:
            return
    name = value
    pod_hash = ""
    position = None
    pod_name = f"{value}-xxxxx" if "replicaset" in label else value
    if kind is Kind.BACKEND and (cluster := _CONTOUR_CLUSTER.fullmatch(value)):
        name = f"{cluster[1]}-{cluster[2]}"
        scope = wide_scope
    elif kind is Kind.ROUTE and (cluster := _GATEWAY_CLUSTER.fullmatch(value)):
        if wide_scope in {"", cluster[1]}:
            name = cluster[2]
            scope = cluster[1]
            route_kind = "HTTPRoute" if value.startswith("http") else "GRPCRoute"
            position = (route_kind, int(cluster[3]), int(cluster[4])) if cluster[4] else None
    elif kind is Kind.ROUTE and (rule := traefik_names.ONLY_BACKEND.fullmatch(value)):
        if wide_scope in {"", rule["namespace"]}:
            name = rule["route"]
            scope = rule["namespace"]
            position = ("IngressRoute", int(rule["rule"]), 0)
    elif kind is Kind.POD and (pod := _POD.fullmatch(pod_name) or _TRUNCATED_POD.fullmatch(value)):
        name = pod[1]
        pod_hash = pod[2] or ""
    elif kind is Kind.HOST:
        authority = value.partition("://")[2 if "://" in value else 0].partition("/")[0].rpartition("|")[2]
        name = authority.partition(":")[0].rstrip(".").lower()
        scope = wide_scope
    elif kind is Kind.VERSION:
        name = without_prefix(value)
        pod_hash = value if label.endswith("pod_template_hash") else ""
    elif kind is Kind.SERVICE and "/" in value:
        namespace, _, name = value.rpartition("/")
        scope = namespace if label.startswith(_EXPORTED) and not wide_scope else scope
    yield Reference(kind, label, value=value, name=name, namespace=scope, pod_hash=pod_hash, position=position)


def _is_destination(reference: Reference) -> bool:
    return reference.label.startswith(_DESTINATION) or reference.label == "authority"


def _weigh(found: Sequence[Reference], *, is_caller: bool, is_relayed: bool) -> Iterator[Reference]:
    """Weakens the labels of the scraped pod if other labels show that it reports about something else."""
    labels = {one.label for one in found}
    destinations = {one.kind for one in found if one.label.startswith(_DESTINATION)} - {Kind.VERSION, Kind.OTHER}
    is_exporter = is_relayed or any(
        one.kind in {Kind.ROUTE, Kind.BACKEND} or one.label.startswith((_EXPORTED, _RESOURCE)) for one in found
    )
    for one in found:
        is_shadowed = _EXPORTED + one.label in labels
        is_target = one.label in {"pod", "job", "app", "pod_template_hash"}
        if _is_destination(one) or one.label == "workload" or one.kind in {Kind.CANARY, Kind.HOST, Kind.ROUTE}:
            yield one
        elif is_caller or (is_relayed and is_shadowed):
            continue
        elif destinations and (is_relayed or is_target or Kind.WORKLOAD in destinations):
            yield dataclasses.replace(one, identifies=False, excludes=not is_relayed)
        else:
            yield dataclasses.replace(one, excludes=False) if is_shadowed or (is_exporter and is_target) else one
