"""The objects with which a pipeline releases the service `cart`, and which it deletes after each release.

Each release gives them other names. Only the Deployment and the Service of stable, and a main Ingress, stay.
"""

import dataclasses

from tests.support.cluster import route_shapes
from tests.support.cluster.route_shapes import NGINX, STABLE, Shape

LAYOUTS = ("ingress", "shared-ingress", "route", "replicas")
DEPLOYMENTS, SERVICES = "deployments.apps", "services"
INGRESSES, VIRTUAL_SERVICES = Shape("Ingress").resource, Shape("VirtualService").resource
_RESOURCES = {"Deployment": DEPLOYMENTS, "Service": SERVICES, "Ingress": INGRESSES, "VirtualService": VIRTUAL_SERVICES}
WEIGHT = 20


@dataclasses.dataclass(frozen=True)
class PassingObjects:
    """With `shared-ingress`, the main Ingress also leads to another service. With `replicas`, there is no weight."""

    api: object
    namespace: str
    layout: str

    def install(self):
        """Stable must exist."""
        main = route_shapes.ingress("shop" if self.layout == "shared-ingress" else "cart", STABLE)
        if self.layout == "shared-ingress":
            main["spec"]["rules"] += route_shapes.ingress("", "pay", host="pay.example.com")["spec"]["rules"]
        if self.layout != "route":
            self.create(main)

    def protect(self, name="cart"):
        """The mark of `pullback protect`."""
        metadata = {"annotations": {"pullback.dev/protected-canary": name}}
        self.api.patch(SERVICES, STABLE, self.namespace, {"metadata": metadata})

    def list_objects(self, version):
        """The route is the last."""
        name = f"cart-{version}-canary"
        workload = route_shapes.deployment(self.namespace, name, version)
        if self.layout != "replicas":
            return [workload, route_shapes.service(self.namespace, name), self.build_route(version)]
        labels = {"app": STABLE, "track": "canary"}
        workload["spec"]["selector"]["matchLabels"] = workload["spec"]["template"]["metadata"]["labels"] = labels
        workload["metadata"]["annotations"] = {"pullback.dev/stable-workload": STABLE}
        return [workload]

    def build_route(self, version, suffix=""):
        service = f"cart-{version}-canary"
        if self.layout != "route":
            return route_shapes.ingress(service + suffix, service, {NGINX: "true", f"{NGINX}-weight": str(WEIGHT)})
        weights = {STABLE: 100 - WEIGHT, service: WEIGHT}
        entries = [{"destination": {"host": host}, "weight": weight} for host, weight in weights.items()]
        return {
            "apiVersion": "networking.istio.io/v1",
            "kind": "VirtualService",
            "metadata": {"name": f"cart-{version}{suffix}", "annotations": {"pullback.dev/canary": service}},
            "spec": {"hosts": [route_shapes.HOST], "http": [{"route": entries}]},
        }

    def read_share(self, manifest):
        """The percentage of the canary by this route, or by the pods of this Deployment."""
        document = self.api.read(_RESOURCES[manifest["kind"]], manifest["metadata"]["name"], self.namespace)
        if document is None:
            return 0
        if manifest["kind"] == "Deployment":
            return WEIGHT * bool(document["spec"]["replicas"])
        if manifest["kind"] == "Ingress":
            return int(document["metadata"]["annotations"][f"{NGINX}-weight"])
        return document["spec"]["http"][0]["route"][1]["weight"]

    def create(self, manifest):
        self.api.create(manifest | {"metadata": manifest["metadata"] | {"namespace": self.namespace}})

    def delete(self, manifest):
        self.api.delete(_RESOURCES[manifest["kind"]], manifest["metadata"]["name"], self.namespace)
