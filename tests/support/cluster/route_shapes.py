"""The routes of the service `cart` as pipelines write them, for each kind. It uses no code of the daemon.

A route has up to three rules: one for testers who send a header, `/api`, and `/`.
"""

import dataclasses
import json

from tests.support.builders import alb_ingresses as alb
from tests.support.traffic import alb_evaluator

STABLE, CANARY, HOST = "cart-stable", "cart-canary", "cart.example.com"
TESTERS, API, REST = "testers", "/api", "/"
NGINX = "nginx.ingress.kubernetes.io/canary"
_API_VERSIONS = {
    "VirtualService": ("networking.istio.io/v1", "virtualservices"),
    "HTTPRoute": ("gateway.networking.k8s.io/v1", "httproutes"),
    "GRPCRoute": ("gateway.networking.k8s.io/v1", "grpcroutes"),
    "IngressRoute": ("traefik.io/v1alpha1", "ingressroutes"),
    "TraefikService": ("traefik.io/v1alpha1", "traefikservices"),
    "HTTPProxy": ("projectcontour.io/v1", "httpproxies"),
    "Ingress": ("networking.k8s.io/v1", "ingresses"),
    "ALB": ("networking.k8s.io/v1", "ingresses"),
}
KINDS = tuple(_API_VERSIONS)
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


@dataclasses.dataclass(frozen=True)
class Shape:
    """``omits_zero``: a backend or an annotation with the weight 0 is left out. ``tool`` is `kubectl` or `helm`.

    Without ``is_annotated``, only the names of the Services tell the versions apart.
    """

    kind: str
    omits_zero: bool = True
    tool: str = "kubectl"
    is_annotated: bool = True

    def __str__(self):
        zero, names = "omitted" if self.omits_zero else "explicit", "" if self.is_annotated else "-bare"
        return f"{self.kind}-{zero}-{self.tool}{names}"

    @property
    def name(self):
        """That of the object with the weights, and so of the canary."""
        return CANARY if self.kind == "Ingress" else "cart"

    @property
    def resource(self):
        api_version, plural = _API_VERSIONS[self.kind]
        return f"{plural}.{api_version.partition('/')[0]}"

    @property
    def collection(self):
        return "/apis/{}/namespaces/{{}}/{}".format(*_API_VERSIONS[self.kind])

    @property
    def rules(self):
        return {"TraefikService": (REST,), "Ingress": (TESTERS, REST)}.get(self.kind, (TESTERS, API, REST))

    def render(self, weight, *, api=None, testers=100):
        """``api`` is the weight of that path, by default the same."""
        weights = {TESTERS: testers, API: weight if api is None else api, REST: weight}
        if self.kind == "Ingress":
            annotations = {NGINX: "true"} | ({f"{NGINX}-by-header": "x-test"} if testers else {})
            annotations |= {f"{NGINX}-weight": str(weight)} if weight or not self.omits_zero else {}
            return ingress(CANARY, CANARY, annotations)
        backends = {rule: self._divide(weights[rule], is_alone=rule == TESTERS) for rule in self.rules}
        annotations = {"pullback.dev/canary": CANARY, "pullback.dev/stable": STABLE} if self.is_annotated else {}
        metadata = {"name": self.name, "labels": {"app": "cart"}, "annotations": annotations}
        if self.kind == "ALB":
            return _alb_ingress(metadata, backends)
        spec = _SPECS[self.kind](backends)
        return {"apiVersion": _API_VERSIONS[self.kind][0], "kind": self.kind, "metadata": metadata, "spec": spec}

    def _divide(self, weight, *, is_alone):
        if weight in {0, 100} and (self.omits_zero or is_alone):
            return [{"name": CANARY if weight else STABLE, "port": 80}]
        return [{"name": STABLE, "port": 80, "weight": 100 - weight}, {"name": CANARY, "port": 80, "weight": weight}]

    def read_shares(self, document):
        """The canary's percentage by rule."""
        if not document:
            return dict.fromkeys(self.rules, 0)
        if self.kind == "Ingress":
            annotations = document["metadata"]["annotations"]
            return {
                TESTERS: 100 * (f"{NGINX}-by-header" in annotations),
                REST: int(annotations.get(f"{NGINX}-weight", 0)),
            }
        if self.kind == "ALB":
            return {rule: round(100 * _ask_alb(document, rule)[CANARY]) for rule in self.rules}
        spec = document["spec"]
        rules = spec.get("http") or spec.get("rules") or spec.get("routes") or [spec["weighted"]]
        lists = (rule.get("route") or rule.get("backendRefs") or rule["services"] for rule in rules)
        return dict(zip(self.rules, map(_find_share, lists), strict=True))

    async def apply(self, http, namespace, manifest):
        """`helm` applies on the server side, as Helm 4 does. `kubectl` compares with its last manifest."""
        collection = self.collection.format(namespace)
        path, manager = f"{collection}/{manifest['metadata']['name']}", {"fieldManager": self.tool}
        if self.tool == "helm":
            headers = {"Content-Type": "application/apply-patch+yaml"}
            request = http.patch(path, data=json.dumps(manifest), params=manager, headers=headers)
        else:
            async with http.get(path) as answer:
                present = await answer.json() if answer.status == 200 else None
            body, headers = _plan_client_side(present, manifest), {"Content-Type": "application/merge-patch+json"}
            if present is None:
                request = http.post(collection, json=body, params=manager)
            else:
                request = http.patch(path, json=body, params=manager, headers=headers)
        async with request as answer:
            assert answer.status in {200, 201, 409}, await answer.text()
            return answer.status != 409


def ingress(name, service, annotations=None, host=HOST):
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": service, "port": {"number": 80}}}}
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": name, "annotations": annotations or {}},
        "spec": {"ingressClassName": "nginx", "rules": [{"host": host, "http": {"paths": [path]}}]},
    }


def service(namespace, name):
    spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": namespace, "name": name}, "spec": spec}


def deployment(namespace, name, version):
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": f"cart:{version}"}]}}
    spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": template}
    metadata = {"namespace": namespace, "name": name}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}


def _plan_client_side(present, manifest):
    last = json.loads(present["metadata"]["annotations"][_LAST_APPLIED]) if present else manifest
    annotations = dict.fromkeys(last["metadata"]["annotations"]) | manifest["metadata"]["annotations"]
    annotations[_LAST_APPLIED] = json.dumps(manifest)
    return manifest | {"metadata": manifest["metadata"] | {"annotations": annotations}}


def _find_share(entries):
    to_canary = [entry for entry in entries if entry.get("name", entry.get("destination", {}).get("host")) == CANARY]
    return 100 * len(to_canary) if len(entries) == 1 else sum(entry["weight"] for entry in to_canary)


def _virtual_service(backends):
    def to_destination(entry):
        weight = {"weight": entry["weight"]} if "weight" in entry else {}
        return {"destination": {"host": entry["name"]}, **weight}

    matches = {TESTERS: {"headers": {"x-test": {"exact": "1"}}}, API: {"uri": {"prefix": API}}}
    rules = [
        ({"match": [matches[rule]]} if rule in matches else {}) | {"route": list(map(to_destination, entries))}
        for rule, entries in backends.items()
    ]
    return {"hosts": [HOST], "http": rules}


def _gateway_route(matches):
    def build(backends):
        rules = [{"matches": [matches[rule]], "backendRefs": entries} for rule, entries in backends.items()]
        return {"parentRefs": [{"name": "public"}], "hostnames": [HOST], "rules": rules}

    return build


def _ingress_route(backends):
    matches = {TESTERS: " && Header(`x-test`, `1`)", API: " && PathPrefix(`/api`)", REST: ""}
    rules = ({"match": f"Host(`{HOST}`){matches[rule]}", "services": entries} for rule, entries in backends.items())
    return {"routes": [{"kind": "Rule", **rule} for rule in rules]}


def _http_proxy(backends):
    matches = {TESTERS: {"header": {"name": "x-test", "exact": "1"}}, API: {"prefix": API}, REST: {"prefix": REST}}
    rules = [{"conditions": [matches[rule]], "services": entries} for rule, entries in backends.items()]
    return {"virtualhost": {"fqdn": HOST}, "routes": rules}


def _alb_ingress(metadata, backends):
    names = {TESTERS: "testers", API: "api", REST: "rest"}
    annotations = metadata["annotations"] | alb.by_header(names[TESTERS], "x-test")
    for rule, entries in backends.items():
        annotations |= alb.action(names[rule], *(alb.group(one["name"], one.get("weight")) for one in entries))
    paths = (alb.path(names[rule], prefix=REST if rule == TESTERS else rule) for rule in backends)
    document = alb.ingress(metadata["name"], annotations, *paths, host=HOST)
    return document | {"metadata": metadata | {"annotations": annotations}}


def _ask_alb(document, rule):
    if rule == TESTERS:
        return alb_evaluator.answer(document, HOST, REST, {"x-test": "1"})
    return alb_evaluator.answer(document, HOST, rule)


_BY_HEADER = {TESTERS: {"headers": [{"name": "x-test", "value": "1"}]}}
_SPECS = {
    "VirtualService": _virtual_service,
    "HTTPRoute": _gateway_route(_BY_HEADER | {rule: {"path": {"value": rule}} for rule in (API, REST)}),
    "GRPCRoute": _gateway_route(
        _BY_HEADER | {API: {"method": {"service": "Api"}}, REST: {"method": {"service": "Cart"}}}
    ),
    "IngressRoute": _ingress_route,
    "TraefikService": lambda backends: {"weighted": {"services": backends[REST]}},
    "HTTPProxy": _http_proxy,
}
