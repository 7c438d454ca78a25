"""Reaches the API server through a proxy."""

import contextlib
import dataclasses
import email.utils
import time
from pathlib import Path

from aiohttp import web

from tests.support.cluster.api import Cluster
from tests.support.servers.handler_server import HandlerServer
from tests.support.servers.tcp_proxy import Proxy


def through_proxy(cluster: Cluster, proxy: Proxy, folder: Path) -> Cluster:
    """Return the cluster with a kubeconfig that contains the address of the proxy."""
    folder.mkdir()
    kubeconfig = folder / "kubeconfig"
    kubeconfig.write_text(cluster.kubeconfig.read_text().replace(cluster.url, proxy.url))
    return dataclasses.replace(cluster, kubeconfig=kubeconfig)


@contextlib.asynccontextmanager
async def behind_dating_proxy(cluster, folder, offset):
    """As nginx does, the proxy states its own time in the header ``Date``. It is ``offset`` seconds ahead."""

    async def forward(request):
        headers = {name: request.headers[name] for name in ("Accept", "Content-Type") if name in request.headers}
        body = await request.read()
        async with upstream.request(request.method, request.raw_path, data=body, headers=headers) as answer:
            stated = {"Date": email.utils.formatdate(time.time() + offset, usegmt=True)}
            response = web.StreamResponse(status=answer.status, headers=stated | {"Content-Type": answer.content_type})
            with contextlib.suppress(ConnectionError):
                await response.prepare(request)
                async for chunk in answer.content.iter_any():
                    await response.write(chunk)
            return response

    async with cluster.session() as upstream, HandlerServer(forward) as server:
        kubeconfig = folder / "proxied"
        kubeconfig.write_text(cluster.kubeconfig.read_text().replace(cluster.url, server.make_url("")))
        yield dataclasses.replace(cluster, kubeconfig=kubeconfig)
