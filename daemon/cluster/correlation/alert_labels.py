"""Reads what the labels of an alert name: a namespace, and the workloads, Services, hosts and versions in it.

- Prometheus adds the labels of the scraped pod, such as ``namespace`` and ``pod``. That pod is the *reporter*.
- Prometheus renames the labels of the metric that collide with those: ``exported_namespace``.
- A mesh describes the receiver of a request: ``destination_workload``, ``dst_deployment``.
- The labels of the reporter count for less if other labels show that it reports about something else.
- A pod can report any labels, so only infrastructure namespaces may describe other namespaces.

For example, an alert has ``exported_namespace="shop"`` and ``deployment="cart"``. With ``namespace="monitoring"``, it
names the Deployment ``cart`` in ``shop``. With ``namespace="bank"``, these labels do not count.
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
"""The prefixes with which Istio and Linkerd describe the receiver of a request."""
_EXPORTED = "exported_"
"""The prefix that Prometheus gives a label of the metric if the scraped pod has that label too."""
_RESOURCE = "k8s_"
"""The prefix of the Kubernetes attributes of OpenTelemetry, as in ``k8s_pod_name``."""
_FALSE = frozenset({"false", "no", "0"})
"""Values of a label ``canary`` that mean the stable version."""
_FLAGS = _FALSE | {"true", "yes", "1", "-"}
"""Values of a label ``canary`` that are not a name."""
_SERVICE_LABELS = frozenset({"service", "job", "destination_service_name", "dst_service"})
"""Application labels with the name of a Service. A ServiceMonitor also uses this name for ``job``."""
_GENERIC_JOBS = frozenset(
    {"kubernetes-pods", "kubernetes-service-endpoints", "kube-state-metrics", "kubelet", "envoy-stats"}
)
"""Names of scrape jobs that cover many applications, so that they name no Service."""
_SIDE_LABELS = ("track", "role", "subset", "variant", "version", "destination_subset", "destination_version")
"""Labels in which a word such as ``stable`` can only mean a version of the release."""
_OTHER_OBJECT = re.compile(
    r"(?:.*_)?(?:app|application|backend|component|container|created_by|cronjob|daemonset|database|deployment|domain|"
    r"envoy_cluster|function|horizontalpodautoscaler|host|hostname|image|ingress|instance|job|namespace|node|ns|"
    r"persistentvolumeclaim|pod|queue|replicaset|rollout|router|service|statefulset|svc|target|topic|upstream|url|"
    r"vhost|workload)(?:_name)?|owner_name"
)
"""Matches the labels that are not configured, but name an object. Others, such as ``team`` and ``cluster``, fit any
canary."""

_POD = re.compile(r"(.{1,253}?)(?:-([0-9a-f]{5,10}|[b-df-hj-np-tv-z2-9]{8,10}))?-[a-z0-9]{5}")
"""Matches the name of a pod. The groups are its workload, and the hash of its ReplicaSet if it has one."""
_TRUNCATED_POD = re.compile(r"(?=.{63}$)(.+)-([4-9bcdf]{1,10})[a-z0-9]{5}")
"""Matches the name of a pod that has only the beginning of its hash. Kubernetes truncates the name of the ReplicaSet to
58 characters before it adds the random suffix."""
_BACKEND = re.compile(r"(.{1,127}?)(?:-(?:https?|grpc|h2c|tcp))?-[a-z0-9]+(?:@kubernetes\w*)?")
"""Matches ``NAMESPACE-SERVICE-PORT`` of ingress-nginx. Traefik adds its provider."""
_CONTOUR_CLUSTER = re.compile(r"([a-z0-9-]{1,63})_([a-z0-9-]{1,63})_[a-z0-9-]{1,15}")
"""Matches ``NAMESPACE_SERVICE_PORT``, the name that Contour gives an Envoy cluster."""
_ISTIO_CLUSTER = re.compile(r"outbound\|\d+\|([^|]*)\|([^|]+)")
"""Matches ``outbound|PORT|SUBSET|HOST``, the name that Istio gives an Envoy cluster. The subset can be empty."""
_GATEWAY_CLUSTER = re.compile(
    r"(?:http|grpc)route/([a-z0-9-]{1,63})/([a-z0-9.-]{1,253})/rule/(-?\d{1,9})(?:/backend/(\d{1,9}))?"
)
"""Matches a rule of Envoy Gateway, or one backend of it. The groups are namespace, route, rule and backend."""
_CRON_JOB_POD = re.compile(r".+-[23]\d{7}-[a-z0-9]{5}")
"""Matches the name of a CronJob's pod, whose number is the minute of the run. The hash of a ReplicaSet has no digit
below 4."""
_JOB_LABELS = frozenset({"cronjob", "job_name", "k8s_cronjob_name", "k8s_job_name"})
"""Labels that name a Job or a CronJob."""
_OWNER_KIND_LABELS = ("owner_kind", "created_by_kind", "workload_type", "workload_kind")
"""Labels whose value is the kind of the object that owns a pod."""
_RESOURCE_LABELS = frozenset(
    {
        "condition",
        "issuer_name",
        "issuer_kind",
        "health_status",
        "sync_status",
        "dest_server",
        "ready",
        "suspended",
        "customresource_kind",
        "kind",
    }
)
"""Labels of which an exporter of custom resources adds one beside ``name``."""
_ABOUT_RELEASE = re.compile(r"canary|flagger|rollout", re.IGNORECASE)
"""Finds the words which show that the label ``name`` can name a canary."""
_ABOUT_RESOURCE = re.compile(
    r"cert(?!ain)|job|secret|argo_?cd|argo_?app|flux|gotk|helm|kustomiz|backup|velero|volume|lease\b|scaledobject|systemd",
    re.IGNORECASE,
)
"""Finds the words which show that the label ``name`` names another object, such as a Certificate."""
_ENVOY_CLUSTER_LABELS = frozenset({"envoy_cluster_name", "cluster_name"})
"""Labels that can have the name of an Envoy cluster."""
_TARGET_LABELS = frozenset({"pod", "job", "app", "pod_template_hash"})
"""Labels that Prometheus can have taken from the scraped pod, whatever its metric is about."""


class Kind(enum.StrEnum):
    """What the value of a label is."""

    CANARY = "canary"
    WORKLOAD = "workload"
    POD = "pod"
    BACKEND = "backend"
    """A Service as a gateway names it: ``NAMESPACE-SERVICE``."""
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
    """The namespace in which to search for the name. Empty for all namespaces."""
    pod_hash: str = ""
    identifies: bool = True
    """Whether the label can select a canary. One that can describe its caller can only name the stable version."""
    excludes: bool = True
    """Whether another name in the label speaks against a canary. False if it can describe a gateway or an exporter."""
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
    """The labels of the alert, without those that describe a caller."""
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
            prefix + normalise_label(label): _refine_kind(kind, label)
            for prefix in (_EXPORTED, "")
            for kind, labels in groups.items()
            for label in labels
        }

    def kind(self, label: str) -> Kind | None:
        """Returns the kind of object that a label names, or ``None`` for one such as ``team`` or ``namespace``."""
        label = normalise_label(label)
        if configured := self._kinds.get(label):
            return configured
        is_other = _OTHER_OBJECT.fullmatch(label) and not self.is_namespace(label) and label != "service_namespace"
        return Kind.OTHER if is_other else None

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
        """Returns the labels without the external labels of Prometheus.

        Every alert has those, so they name no object. One with a namespace stays, because it limits the alert to that.
        """
        external = self._names.external_values
        return {
            label: value
            for label, value in labels.items()
            if (label, value) not in external or self.is_namespace(label)
        }

    def read(self, given: Mapping[str, str]) -> Subject:
        """Returns what an alert with the ``given`` labels concerns."""
        labels = {normalise_label(label): value for label, value in self.without_external(given).items() if value}
        named = {label: kind for label in sorted(labels) if (kind := self._find_kind(label, labels[label]))}
        named |= dict.fromkeys(_list_names_of_other_objects(labels, named), Kind.OTHER)

        reporter, namespace_label, namespace = self._find_namespaces(labels)
        is_trusted = reporter in self._names.infrastructure_namespaces
        is_untrusted_claim = namespace != reporter and not is_trusted
        refusal = ""
        if is_untrusted_claim and _describes_other_namespace(namespace_label, named):
            refusal = (
                f'namespace {reporter} reports about {namespace_label}="{namespace}", but is not in '
                "correlation.infrastructure_namespaces"
            )
            named = {label: kind for label, kind in named.items() if label in self._names.canary[:1]}
        elif is_untrusted_claim:
            # No name belongs to the other namespace, so the alert is about that of the reporter.
            namespace = reporter
            named = {**named, namespace_label: Kind.OTHER}

        scope = reporter if refusal else namespace
        # Hosts and backends are unique in the cluster, so a gateway needs no label for their namespace.
        wide_scope = "" if is_trusted and not namespace_label else scope
        found = [
            reference
            for label, kind in named.items()
            for reference in _parse(kind, label, value=labels[label], scope=scope, wide_scope=wide_scope)
        ]

        is_caller = is_reported_by_caller(labels) and any(map(_is_destination, found))
        own = {label: value for label, value in labels.items() if not is_caller or label.startswith(_DESTINATION)}
        references = tuple(_weigh(found, is_caller=is_caller, is_relayed=scope != reporter))
        return Subject(
            namespace, references, own_labels=own, stable_label=self._find_stable_label(own), refusal=refusal
        )

    def _find_stable_label(self, labels: Mapping[str, str]) -> str:
        """Returns a label that means the stable version of any canary, as in ``canary="false"``. Empty if none does."""
        for label, value in labels.items():
            if self.role(label, value) is roles.Role.STABLE and self.is_role_label(label):
                return label
        return "canary" if labels.get("canary", "").lower() in _FALSE else ""

    def _find_kind(self, label: str, value: str) -> Kind | None:
        """Returns the kind of object that a label names with this value, or ``None`` if it names none."""
        if label in _ENVOY_CLUSTER_LABELS and (cluster_kind := _find_kind_of_cluster(label, value)):
            return cluster_kind

        kind = self.kind(label)
        if kind is Kind.SERVICE and traefik_names.ONLY_BACKEND.fullmatch(value):
            return Kind.ROUTE
        if label in {"instance", "target", "url"} and value.startswith(("http://", "https://")):
            return Kind.HOST  # the target of a blackbox probe

        is_flag = kind is Kind.CANARY and value.lower() in _FLAGS
        is_generic_job = kind is Kind.SERVICE and value in _GENERIC_JOBS
        return None if is_flag or is_generic_job or value in UNKNOWN_VALUES else kind

    def _find_namespaces(self, labels: Mapping[str, str]) -> tuple[str, str, str]:
        """Returns the namespace of the reporter, and the label and the value of the namespace that it describes.

        If no label describes another namespace, that label is empty, and the value is the reporter's namespace.
        """
        present = [label for label in self._namespace_labels if label in labels]
        if not present:
            namespace = self._find_opentelemetry_namespace(labels)
            return namespace, "", namespace

        usable = [label for label in present if labels[label] != "unknown"] or present
        reporter = labels[usable[0]]
        for prefix in (_DESTINATION, _EXPORTED, _RESOURCE):
            for label in usable:
                if label.startswith(prefix):
                    return reporter, label, labels[label]
        return reporter, "", reporter

    def _find_opentelemetry_namespace(self, labels: Mapping[str, str]) -> str:
        """Returns the namespace of a service of OpenTelemetry. Empty if there is none, or it is of infrastructure."""
        # OpenTelemetry writes NAMESPACE/SERVICE into `job`.
        job = labels.get("exported_job") or labels.get("job", "")
        namespace = labels.get("service_namespace") or job.rpartition("/")[0]
        return "" if namespace in self._names.infrastructure_namespaces else namespace


def normalise_label(label: str) -> str:
    """Returns a label's name with underscores: ``service.name`` of Prometheus 3 is ``service_name`` before that."""
    return label.replace(".", "_").replace("/", "_").replace("-", "_")


# -- the kind of a label


def _refine_kind(configured: Kind, label: str) -> Kind:
    """Returns the kind of a configured label. Some labels of the application have the name of a Service."""
    return Kind.SERVICE if configured is Kind.APPLICATION and label in _SERVICE_LABELS else configured


def _find_kind_of_cluster(label: str, value: str) -> Kind | None:
    """Returns what the name of an Envoy cluster stands for, or ``None`` if it has the format of no known gateway."""
    if cluster := _ISTIO_CLUSTER.fullmatch(value):
        subset = cluster[1]
        return Kind.OTHER if subset else Kind.HOST  # with a subset, it can be either version
    if label == "envoy_cluster_name" and _CONTOUR_CLUSTER.fullmatch(value):
        return Kind.BACKEND
    if value.startswith(("httproute/", "grpcroute/")):
        return Kind.ROUTE if _GATEWAY_CLUSTER.fullmatch(value) else Kind.OTHER
    return None


def _list_names_of_other_objects(labels: Mapping[str, str], named: Mapping[str, Kind]) -> list[str]:
    """Lists the labels that name a Job or a custom resource.

    A chart gives its Certificate and its CronJob the name of the application. They are not the canary.
    """
    if _is_about_job(labels, named):
        return [label for label in named if label != "canary"]
    if "name" in named and _is_name_of_resource(labels):
        return ["name"]
    return []


def _is_about_job(labels: Mapping[str, str], named: Mapping[str, Kind]) -> bool:
    """Whether a label, the owner of the pod or the name of the pod shows a Job or a CronJob."""
    return (
        not _JOB_LABELS.isdisjoint(labels)
        or any(labels.get(label, "").lower() in {"job", "cronjob"} for label in _OWNER_KIND_LABELS)
        or any(kind is Kind.POD and _CRON_JOB_POD.fullmatch(labels[label]) for label, kind in named.items())
    )


def _is_name_of_resource(labels: Mapping[str, str]) -> bool:
    """Whether the label ``name`` names another object than a canary.

    ``name="cart"`` does so in the alert ``CertificateExpires``, but not in ``RolloutJobFailed``.
    """
    origin = " ".join(labels.get(label, "")[:200] for label in ("alertname", "__name__", "job"))
    if _ABOUT_RELEASE.search(f"{origin} {labels.get('kind', '')[:200]}"):
        return False
    if _ABOUT_RESOURCE.search(origin.replace(labels["name"], "")):
        return True
    return not _RESOURCE_LABELS.isdisjoint(labels)


def _describes_other_namespace(namespace_label: str, named: Mapping[str, Kind]) -> bool:
    """Whether one of the ``named`` objects belongs to the namespace in ``namespace_label``.

    ``dst_deployment`` belongs to ``dst_namespace`` by its prefix. Labels that no scraped pod has do not get the prefix
    ``exported_``, so a route, a host and ``deployment`` count without it.
    """
    prefix = namespace_label.partition("_")[0] + "_"
    if prefix == _EXPORTED and "deployment" in named:
        return True
    return any(label.startswith(prefix) or kind in {Kind.ROUTE, Kind.HOST} for label, kind in named.items())


# -- the name in a value


def _name_backend(value: str) -> str:
    """Returns ``NAMESPACE-SERVICE`` for a name that ingress-nginx or Traefik gives a Service. Otherwise empty."""
    if safe := traefik_names.BACKEND.fullmatch(value):
        return f"{safe['namespace']}-{safe['service']}"
    backend = _BACKEND.fullmatch(value)
    return backend[1] if backend else ""


def _parse(kind: Kind, label: str, value: str, scope: str, wide_scope: str) -> Iterator[Reference]:
    """Yields what one label can name.

    ``scope`` is the namespace in which to search. ``wide_scope`` takes its place for hosts and the names of a gateway.
    It is the same namespace, or empty for all.

    ``canary="shop-cart-canary-80"`` has two readings: the backend ``shop-cart-canary`` of ingress-nginx, and the name
    of a canary.
    """
    is_traefik = kind is Kind.SERVICE and "@kubernetes" in value
    can_be_nginx = label == "canary" and value.startswith(wide_scope) and value.count("-") > 1
    if (is_traefik or can_be_nginx) and (backend := _name_backend(value)):
        yield Reference(Kind.BACKEND, label, value, name=backend, namespace=wide_scope)
        if is_traefik:
            return

    if kind is Kind.ROUTE:
        yield _parse_route(label, value, scope, wide_scope)
    elif kind is Kind.POD:
        yield _parse_pod(label, value, scope)
    elif kind is Kind.HOST:
        yield Reference(kind, label, value, name=_name_host(value), namespace=wide_scope)
    elif kind is Kind.VERSION:
        pod_hash = value if label.endswith("pod_template_hash") else ""
        yield Reference(kind, label, value, name=without_prefix(value), namespace=scope, pod_hash=pod_hash)
    elif kind is Kind.BACKEND and (cluster := _CONTOUR_CLUSTER.fullmatch(value)):
        yield Reference(kind, label, value, name=f"{cluster[1]}-{cluster[2]}", namespace=wide_scope)
    elif kind is Kind.SERVICE and "/" in value:
        namespace, _, name = value.rpartition("/")
        may_name_namespace = label.startswith(_EXPORTED) and not wide_scope
        yield Reference(kind, label, value, name=name, namespace=namespace if may_name_namespace else scope)
    else:
        yield Reference(kind, label, value, name=value, namespace=scope)


def _parse_route(label: str, value: str, scope: str, wide_scope: str) -> Reference:
    """Reads the name of a route. A gateway's name for a rule counts only if its namespace is within ``wide_scope``.

    ``httproute/shop/cart/rule/0/backend/1`` is the backend 1 of the rule 0 of the HTTPRoute ``cart`` in ``shop``.
    """
    if cluster := _GATEWAY_CLUSTER.fullmatch(value):
        namespace, route, rule, backend = cluster.groups()
        if wide_scope in {"", namespace}:
            route_kind = "HTTPRoute" if value.startswith("http") else "GRPCRoute"
            position = (route_kind, int(rule), int(backend)) if backend else None
            return Reference(Kind.ROUTE, label, value, name=route, namespace=namespace, position=position)
    elif only_backend := traefik_names.ONLY_BACKEND.fullmatch(value):
        namespace, route, rule = only_backend.group("namespace", "route", "rule")
        if wide_scope in {"", namespace}:
            position = ("IngressRoute", int(rule), 0)
            return Reference(Kind.ROUTE, label, value, name=route, namespace=namespace, position=position)
    return Reference(Kind.ROUTE, label, value, name=value, namespace=scope)


def _parse_pod(label: str, value: str, scope: str) -> Reference:
    """Reads the name of a pod or a ReplicaSet.

    ``cart-7c9d8f6b5-x2x9z`` is a pod of the workload ``cart``, with the hash ``7c9d8f6b5``.
    """
    pod_name = f"{value}-xxxxx" if "replicaset" in label else value
    pod = _POD.fullmatch(pod_name) or _TRUNCATED_POD.fullmatch(value)
    if pod is None:
        return Reference(Kind.POD, label, value, name=value, namespace=scope)
    return Reference(Kind.POD, label, value, name=pod[1], namespace=scope, pod_hash=pod[2] or "")


def _name_host(value: str) -> str:
    """Returns the host in an authority, a URL or a cluster of Istio.

    ``https://Cart.example:443/login`` and ``outbound|80||cart.example`` both have the host ``cart.example``.
    """
    without_scheme = value.partition("://")[2] if "://" in value else value
    authority = without_scheme.partition("/")[0].rpartition("|")[2]
    return authority.partition(":")[0].rstrip(".").lower()


# -- the labels of the reporter


def _is_destination(reference: Reference) -> bool:
    return reference.label.startswith(_DESTINATION) or reference.label == "authority"


def _weigh(found: Sequence[Reference], *, is_caller: bool, is_relayed: bool) -> Iterator[Reference]:
    """Yields the references, and weakens or drops those about the reporter if it reports about something else.

    ``is_caller`` says that the sender of the requests has counted them. ``is_relayed`` says that the reporter describes
    another namespace than its own. For example, ``pod="web-0"``:

    - is dropped beside ``reporter="source"`` and ``destination_workload="cart"``.
    - selects no canary beside ``destination_workload="cart"`` alone.
    - excludes no canary beside ``ingress="cart"``, because it can be a pod of the gateway.
    """
    labels = {reference.label for reference in found}
    destination_kinds = {reference.kind for reference in found if reference.label.startswith(_DESTINATION)}
    destination_kinds -= {Kind.VERSION, Kind.OTHER}
    is_exporter = is_relayed or any(map(_shows_exporter, found))

    for reference in found:
        if _is_never_about_reporter(reference):
            yield reference
            continue

        is_shadowed = _EXPORTED + reference.label in labels
        if is_caller or (is_relayed and is_shadowed):
            continue

        is_target = reference.label in _TARGET_LABELS
        can_be_caller = bool(destination_kinds) and (is_relayed or is_target or Kind.WORKLOAD in destination_kinds)
        if can_be_caller:
            yield dataclasses.replace(reference, identifies=False, excludes=not is_relayed)
        elif is_shadowed or (is_exporter and is_target):
            yield dataclasses.replace(reference, excludes=False)
        else:
            yield reference


def _shows_exporter(reference: Reference) -> bool:
    """Whether the label shows that the reporter is a gateway or an exporter."""
    return reference.kind in {Kind.ROUTE, Kind.BACKEND} or reference.label.startswith((_EXPORTED, _RESOURCE))


def _is_never_about_reporter(reference: Reference) -> bool:
    """Whether the label names what is measured, whichever pod reports it."""
    return (
        _is_destination(reference)
        or reference.label == "workload"
        or reference.kind in {Kind.CANARY, Kind.HOST, Kind.ROUTE}
    )
