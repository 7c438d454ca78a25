"""Follows each route to its Service or subset, and from there to the ready pods. It uses no code of the daemon.

All functions take the objects of one namespace, each with its ``kind``. A version is the tag of a pod's first image.
"""

from collections import Counter

from tests.support.traffic import alb_evaluator

NO_PODS = "no pods"
_RESOURCES = {
    "Service": ("", "services"),
    "Deployment": ("apps", "deployments"),
    "VirtualService": ("networking.istio.io", "virtualservices"),
    "DestinationRule": ("networking.istio.io", "destinationrules"),
    "HTTPRoute": ("gateway.networking.k8s.io", "httproutes"),
}
_NGINX = "nginx.ingress.kubernetes.io/canary"


def shares(objects, services=()):
    """By rule: the part of its requests that each version gets. ``services`` get requests without a route."""
    objects = list(objects)
    pods = list(_ready_pods(objects))
    rules = {f"Service {name}": [(name, None, 1)] for name in services}
    for one in objects:
        rules |= {f"{one['kind']} {_name(one)} {n}": rule for n, rule in enumerate(_rules(one, objects))}
    found = {}
    for name, backends in rules.items():
        found[name], total = Counter(), sum(weight for *_, weight in backends)
        for service, subset, weight in backends:
            selector = _selector(objects, service, subset)
            versions = [version for labels, version in pods if selector is not None and selector <= labels.items()]
            for version in (versions or [NO_PODS]) if weight else ():
                found[name][version] += weight / total / max(1, len(versions))
    return found


def percent(objects, version, services=()):
    """The largest percentage that a version, or NO_PODS, gets of the requests of a rule."""
    return round(100 * max((one[version] for one in shares(objects, services).values()), default=0))


def find_outages(events, services=(), is_excused=lambda _type, _document: False):
    """The writes after which more requests find no pod than before. ``events`` are (type, object) in their order."""
    objects, before, outages = {}, {}, []
    for type_, document in events:
        apply_event(objects, type_, document)
        after = {rule: round(100 * one[NO_PODS]) for rule, one in shares(objects.values(), services).items()}
        outages += [
            f"{rule} sends {lost}% to no pods after {type_} {document['kind']} {_name(document)}"
            for rule, lost in after.items()
            if lost > before.get(rule, 100) and not is_excused(type_, document)
        ]
        before = after
    return outages


def assert_no_outage_by_pullback(api, namespace):
    """Checks every write to the embedded API. The tests themselves cause outages, so only those of Pullback count."""
    changes = sorted(
        (change.revision, kind, change)
        for kind, key in _RESOURCES.items()
        for change in api._storage.collection(key).history
        if change.key[0] == namespace
    )
    own = {one.stored.value["metadata"]["resourceVersion"] for *_, one in changes if _is_by_pullback(one)}
    events = [(one.event_type, {"kind": kind, **one.stored.value}) for _, kind, one in changes]
    outages = find_outages(events, is_excused=lambda _, document: document["metadata"]["resourceVersion"] not in own)
    assert not outages, outages


def _is_by_pullback(change):
    """A client's entry in ``managedFields`` grows or gets a new time only by its own writes."""
    before, after = (
        [(one.get("time", ""), len(str(one))) for one in entries if one["manager"] == "pullback"]
        for stored in (change.previous, change.stored)
        for entries in [stored.value["metadata"].get("managedFields", ()) if stored else ()]
    )
    return sorted(after, reverse=True) > sorted(before, reverse=True)


def apply_event(objects, type_, document):
    key = f"{document['kind']}/{_name(document)}"
    if type_ == "DELETED":
        objects.pop(key, None)
    else:
        objects[key] = document


def version_of(pod):
    return pod["spec"]["containers"][0]["image"].rpartition(":")[2]


def is_ready(pod):
    conditions = pod.get("status", {}).get("conditions", ())
    return any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)


def _name(document):
    return document["metadata"]["name"]


def _of_kind(objects, kind):
    return [one for one in objects if one["kind"] == kind]


def _ready_pods(objects):
    """Labels and version. A simulation without Pod objects has only its Deployments, which are ready by default."""
    pods = _of_kind(objects, "Pod")
    ready = [pod for pod in pods if is_ready(pod) and not pod["metadata"].get("deletionTimestamp")]
    for one in () if pods else _of_kind(objects, "Deployment"):
        replicas = one["spec"].get("replicas", 1)
        count = min(replicas, one["status"].get("readyReplicas") or 0) if one.get("status") else replicas
        ready += [one["spec"]["template"]] * count
    return ((pod["metadata"].get("labels", {}), version_of(pod)) for pod in ready)


def _selector(objects, service, subset):
    """None if the Service or the subset does not exist."""
    parts = [one["spec"].get("selector", {}) for one in _of_kind(objects, "Service") if _name(one) == service]
    if subset and not _of_kind(objects, "Service"):
        parts = [{}]  # a simulation without Services
    for rule in _of_kind(objects, "DestinationRule") if subset else ():
        if rule["spec"]["host"].partition(".")[0] == service:
            parts += [one.get("labels", {}) for one in rule["spec"].get("subsets", ()) if one["name"] == subset]
    return {label for part in parts for label in part.items()} if len(parts) == (2 if subset else 1) else None


def _rules(route, objects):
    """Lists of (Service, subset, weight)."""
    spec = route.get("spec", {})
    match route["kind"]:
        case "VirtualService":
            for entries in (rule.get("route", ()) for name in ("http", "tcp", "tls") for rule in spec.get(name) or ()):
                yield [
                    (to["host"].partition(".")[0], to.get("subset"), one.get("weight", 0) if entries[1:] else 1)
                    for one in entries
                    for to in [one["destination"]]
                ]
        case "HTTPRoute" | "GRPCRoute":
            for rule in spec.get("rules", ()):
                yield [(one["name"], None, one.get("weight", 1)) for one in rule.get("backendRefs", ())]
        case "TraefikService":
            yield [(one["name"], None, one.get("weight", 1)) for one in spec["weighted"]["services"]]
        case "HTTPProxy":
            for rule in spec.get("routes", ()):
                yield [(one["name"], None, one.get("weight", 0)) for one in rule["services"]]
        case "TrafficSplit":
            yield [(one["service"], None, int(one.get("weight", 0))) for one in spec["backends"]]
        case "Ingress" if spec.get("ingressClassName") == "alb":
            # Until Argo Rollouts has written its action, a path has no target groups and serves nobody.
            for groups in filter(None, alb_evaluator.list_target_groups(route)):
                yield [(service, None, weight) for service, weight in groups]
        case "Ingress" if _canary_weight(route) is None:
            host = spec["rules"][0].get("host")
            same_host = [one for one in _of_kind(objects, "Ingress") if one["spec"]["rules"][0].get("host") == host]
            canaries = [(_backend(one), None, weight) for one in same_host if (weight := _canary_weight(one))]
            yield [(_backend(route), None, 100 - sum(weight for *_, weight in canaries)), *canaries]


def _canary_weight(ingress):
    annotations = ingress["metadata"].get("annotations", {})
    if annotations.get(_NGINX) != "true":
        return None
    return 100 * int(annotations.get(f"{_NGINX}-weight", 0)) / int(annotations.get(f"{_NGINX}-weight-total", 100))


def _backend(ingress):
    return ingress["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"]["name"]
