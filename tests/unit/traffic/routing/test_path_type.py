"""ingress-nginx joins a canary Ingress to a main one only if host, path and `pathType` are equal. It reads
`ImplementationSpecific` as `Prefix`. Without such a main Ingress, the canary gets no request at any weight.

So Pullback does not take such an Ingress for the main one.
"""

import pytest

from daemon.model.route import Backend
from daemon.traffic.routing import routes
from daemon.traffic.routing.kinds.ingress.nginx import find_main_backends
from tests.support.cluster.route_shapes import CANARY, NGINX, STABLE, ingress


def parse(document):
    document["metadata"]["namespace"] = "shop"
    return routes.parse("Ingress", document, "cluster.local")


@pytest.mark.parametrize(
    ("path_type", "is_joined"), [("Prefix", True), ("ImplementationSpecific", True), ("Exact", False)]
)
def test_a_main_ingress_has_the_path_type_of_its_canary(path_type, is_joined):
    main, canary = ingress("cart", STABLE), ingress(CANARY, CANARY, {NGINX: "true", f"{NGINX}-weight": "25"})
    main["spec"]["rules"][0]["http"]["paths"][0]["pathType"] = path_type
    assert bool(find_main_backends(parse(canary), {Backend("shop", CANARY)}, [parse(main)])) is is_joined
