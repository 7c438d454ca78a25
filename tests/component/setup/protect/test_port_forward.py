"""Services behind an API server whose proxy is blocked. The server speaks the port-forward protocol of the kubelet."""

import aiohttp
import pytest
import yaml
from aiohttp import web

from daemon.app import command_connection
from daemon.kubernetes import port_forward
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.transport.connection import ApiConnection
from daemon.monitoring.access import ANONYMOUS
from daemon.settings import Settings
from daemon.setup.protect import monitoring
from daemon.setup.protect.changes import MissingError
from daemon.util import errors
from daemon.util.concurrency import ranks
from tests.support.servers.handler_server import HandlerServer

SERVICE = {
    "metadata": {"namespace": "monitoring", "name": "alertmanager"},
    "spec": {"selector": {"app": "alertmanager"}, "ports": [{"port": 9093, "targetPort": "web"}]},
}
POD = {"spec": {"containers": [{"ports": [{"name": "web", "containerPort": 19093}]}]}, "status": {"phase": "Running"}}


async def answer(request):
    if request.path.endswith("/portforward"):
        tunnel = web.WebSocketResponse(protocols=["v4.channel.k8s.io"])
        await tunnel.prepare(request)
        for channel in (b"\0", b"\1"):
            await tunnel.send_bytes(channel + int(request.query["ports"]).to_bytes(2, "little"))
        if (await tunnel.receive()).type is aiohttp.WSMsgType.BINARY:
            body = f'"{request.path.split("/")[-2]}:{request.query["ports"]}"'
            await tunnel.send_bytes(f"\0HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{body}".encode())
        return tunnel
    if "/proxy" in request.path:
        return web.Response(status=503)
    pods = {"metadata": {}, "items": [POD | {"metadata": {"name": name}} for name in ("a", "b")]}
    return web.json_response(pods if request.path.endswith("/pods") else SERVICE)


def write_kubeconfig(path, server):
    contexts = [{"name": "a", "context": {"cluster": "a"}}]
    clusters = [{"name": "a", "cluster": {"server": server.make_url("")}}]
    path.write_text(yaml.safe_dump({"current-context": "a", "contexts": contexts, "clusters": clusters}))
    return path


async def test_without_a_port_forward_only_requests_without_credentials_use_the_proxy(tmp_path):
    async def forbid_ports(request):
        if "/proxy" in request.path:
            return web.Response(text=f"{request.path_qs} {await request.text()}")
        return web.Response(status=403) if request.path.endswith("/portforward") else await answer(request)

    url = "http://alertmanager.monitoring.svc:9093/a?b=c"
    async with HandlerServer(forbid_ports) as server:
        settings = Settings(kubernetes={"kubeconfig": write_kubeconfig(tmp_path / "config", server)})
        async with command_connection.connect(settings) as connection:
            async with connection.session.post(url, data={"d": "e"}) as response:
                assert (await response.text()).endswith("/monitoring/services/http:alertmanager:9093/proxy/a?b=c d=e")
            with pytest.raises(aiohttp.ClientError, match="cannot forward a port"):
                await connection.session.get(url, headers={"X-Scope-OrgID": "shop"})


async def test_each_replica_is_reached_by_a_port_forward(tmp_path):
    async with HandlerServer(answer) as server:
        write_kubeconfig(tmp_path / "config", server)
        api = await ApiConnection.open(kubeconfig=tmp_path / "config", context=None)
        async with (
            KubernetesClient(api, timeout=30, rank=ranks.Rank.INTENT) as client,
            port_forward.open_session(client, api) as session,
        ):
            endpoint = monitoring.Endpoint(
                monitoring.find_url("alertmanager", [SERVICE]), [SERVICE], api, session, access=ANONYMOUS
            )
            assert await endpoint.call("GET", "/") == "a:19093"
            assert [await one.call("GET", "/") for one in await endpoint.find_replicas(client)] == [
                "a:19093",
                "b:19093",
            ]


def test_the_daemon_gets_no_loopback_address():
    def find(services):
        return monitoring.find_endpoint(
            "alertmanager",
            "http://localhost:1/x",
            services,
            lambda url: monitoring.Endpoint(url, services, None, None, access=ANONYMOUS),
        )

    assert str(find([SERVICE])) == "http://alertmanager.monitoring.svc:9093/x"
    with pytest.raises(MissingError, match="--alertmanager URL as the pods"):
        find([])


async def test_a_refused_port_forward_is_named(tmp_path):
    """A role with only `create` suffices for kubectl. A WebSocket needs `get`."""

    async def authorize(request):
        is_refused = "/proxy" in request.path or (request.path.endswith("/portforward") and request.method == "GET")
        return web.Response(status=403) if is_refused else await answer(request)

    async with HandlerServer(authorize) as server:
        api = await ApiConnection.open(kubeconfig=write_kubeconfig(tmp_path / "config", server), context=None)
        async with (
            KubernetesClient(api, timeout=30, rank=ranks.Rank.INTENT) as client,
            port_forward.open_session(client, api) as session,
        ):
            endpoint = monitoring.Endpoint(
                monitoring.find_url("alertmanager", [SERVICE]), [SERVICE], api, session, access=ANONYMOUS
            )
            with pytest.raises(errors.ExternalError, match=r"cannot forward a port .* get and create on pods/portf"):
                await endpoint.call("GET", "/")
