"""With subsets of Istio, both versions have one Service. Commands accept its name, whatever the route is called."""

from tests.support.cluster import discovered_canary as service_of
from tests.support.cluster.canary_setup import ROUTES
from tests.support.cluster.cli_runner import read


async def test_status_accepts_the_name_of_the_service(setup, pullback):
    await service_of.create_release(setup)
    await setup.delete(ROUTES, service_of.NAME)
    route = service_of.routes(setup.namespace, 10)
    route["metadata"]["name"] = "public"
    await setup.create(ROUTES, route)

    code, out, errors = await pullback("status", f"{setup.namespace}/{service_of.NAME}", "-o", "json")

    assert code == 0, errors
    assert [(one["name"], one["weight"]) for one in read("json", out)["canaries"]] == [("public", 10)]
