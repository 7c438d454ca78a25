"""Real Traefik watches a real API server and carries requests, while the daemon writes its routes."""

import collections
import contextlib
import json

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from daemon.sandbox.programs.processes import Children, free_port
from tests.support.builders import objects as builders
from tests.support.builders.route_samples import collection
from tests.support.cluster.apiserver import DEFINITIONS
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.real_programs import real_program

pytestmark = pytest.mark.real

SERVICES = "/api/v1/namespaces/{}/services"
OTHER_KINDS = (
    "Middleware", "MiddlewareTCP", "IngressRouteTCP", "IngressRouteUDP", "TLSOption", "TLSStore", "ServersTransport",
    "ServersTransportTCP",
)  # fmt: skip
"""Traefik does not start its provider without them."""


class Gateway:
    def __init__(self, http):
        self._http = http
        self.received = collections.Counter()
        """Requests by version, with mirrored ones."""

    async def answers(self, **headers):
        """The versions that answer twenty requests, and the status codes of errors."""
        found = set()
        for _ in range(20):
            try:
                async with self._http.get("/", headers=headers) as response:
                    found.add(await response.text() if response.ok else response.status)
            except aiohttp.ClientConnectionError:
                found.add("no connection")
        return found

    async def wait_for(self, *expected, **headers):
        async def is_reached():
            return await self.answers(**headers) == set(expected)

        await eventually(is_reached)

    async def canary_cookie(self):
        for _ in range(20):
            async with self._http.get("/") as response:
                if await response.text() == "canary":
                    return response.headers["Set-Cookie"].partition(";")[0]
        raise AssertionError("the canary got no request")


async def define_other_kinds(http):
    schema = {"openAPIV3Schema": {"type": "object"}}
    for kind in OTHER_KINDS:
        plural = f"{kind.lower()}s"
        versions = [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}]
        spec = {"group": "traefik.io", "scope": "Namespaced", "names": {"kind": kind, "plural": plural}}
        body = {"metadata": {"name": f"{plural}.traefik.io"}, "spec": spec | {"versions": versions}}
        async with http.post(DEFINITIONS, json=body) as response:
            assert response.status in {201, 409}, await response.text()


@pytest.fixture
async def gateway(cluster, setup, tmp_path):
    await define_other_kinds(setup.http)
    port = free_port()
    async with contextlib.AsyncExitStack() as stack:
        session = aiohttp.ClientSession(f"http://127.0.0.1:{port}", cookie_jar=aiohttp.DummyCookieJar())
        gateway = Gateway(await stack.enter_async_context(session))
        for side in ("stable", "canary"):

            async def answer(_, side=side):
                gateway.received[side] += 1
                return web.Response(text=side)

            server = await stack.enter_async_context(RawTestServer(answer))
            # The API server rejects endpoints with a loopback address.
            spec = {
                "type": "ExternalName",
                "externalName": "127.0.0.1",
                "ports": [{"name": "http", "port": server.port}],
            }
            await setup.create(SERVICES, {"metadata": {"name": f"web-{side}"}, "spec": spec})
            await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, f"web-{side}", version=side))
        provider = {"namespaces": [setup.namespace], "allowExternalNameServices": True}
        configuration = {
            "global": {"checkNewVersion": False, "sendAnonymousUsage": False},
            "entryPoints": {"web": {"address": f"127.0.0.1:{port}"}},
            "providers": {"kubernetesCRD": provider},
        }
        (tmp_path / "traefik.yaml").write_text(json.dumps(configuration))
        children = await stack.enter_async_context(Children(tmp_path))
        program = ["env", "-i", f"KUBECONFIG={cluster.kubeconfig}", real_program("traefik")]
        await children.start("traefik", [*program, f"--configFile={tmp_path / 'traefik.yaml'}"], folder=tmp_path)
        await create_routes(setup)
        await gateway.wait_for("stable", "canary")
        yield gateway


async def create_routes(setup):
    stable, canary = ({"name": f"web-{side}", "port": "http"} for side in ("stable", "canary"))
    weighted = {"sticky": {"cookie": {"name": "web"}}, "services": [stable | {"weight": 75}, canary | {"weight": 25}]}
    mirroring = {"name": "web", "kind": "TraefikService", "mirrors": [canary | {"percent": 50}]}
    rules = [
        {"match": "Header(`employee`, `true`)", "kind": "Rule", "services": [canary]},
        {"match": "PathPrefix(`/`)", "kind": "Rule", "services": [{"name": "web-mirror", "kind": "TraefikService"}]},
    ]
    for kind, name, spec in (
        ("TraefikService", "web", {"weighted": weighted}),
        ("TraefikService", "web-mirror", {"mirroring": mirroring}),
        ("IngressRoute", "public", {"routes": rules}),
    ):
        document = {"apiVersion": "traefik.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}
        await setup.create(collection(kind), document)


async def test_after_the_proof_no_request_reaches_the_canary_on_any_path(gateway, cluster, setup, tmp_path):
    paths = [{}, {"employee": "true"}, {"Cookie": await gateway.canary_cookie()}]
    assert [await gateway.answers(**headers) for headers in paths[1:]] == [{"canary"}, {"canary"}]
    async with running(cluster, tmp_path, proof={"window": 12}) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, "web")))
        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer

        async def is_proved_without_errors():
            assert await gateway.answers() <= {"stable", "canary"}
            return (await setup.record()).get("status", {}).get("provedAt")

        await eventually(is_proved_without_errors, every=0.2)
        gateway.received.clear()
        assert [await gateway.answers(**headers) for headers in paths] == [{"stable"}] * 3
        assert gateway.received == {"stable": 60}
        assert (await setup.record())["status"]["cleanup"]["state"] == "Kept"
        assert await setup.replicas("web-canary") == 2

    # This is why the pods stay: without endpoints, a canary at weight 0 takes the stable version down.
    await setup.merge(SERVICES, "web-canary", {"spec": {"type": "ClusterIP", "externalName": None}})
    await gateway.wait_for(404)
