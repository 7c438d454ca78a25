"""The reference for rollbacks: a server that sends the two necessary writes for an alert, and does nothing else.

It has no watch, finds no canary, and decides nothing. Like the daemon, it writes routes first, and answers when the
record exists.
"""

import asyncio
import json
import sys
from pathlib import Path

import aiohttp
import yaml
from aiohttp import web

from tests.bench.cluster import NAMESPACE
from tests.support.cluster.canary_setup import ROUTES

RECORDS = f"/apis/pullback.dev/v1alpha1/namespaces/{NAMESPACE}/rollbacks"
CONNECTIONS = 16


async def set_to_zero(http, name):
    path = "/spec/http/0/route/{}/weight"
    body = [{"op": "add", "path": path.format(index), "value": value} for index, value in enumerate((100, 0))]
    headers = {"Content-Type": "application/json-patch+json"}
    async with http.patch(f"{ROUTES.format(NAMESPACE)}/{name}", json=body, headers=headers) as response:
        assert response.status == 200, await response.text()
        await response.read()


async def create_record(http, name, labels):
    spec = {"canaryRef": {"name": name}, "reason": "alert", "alert": {"labels": labels}}
    record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": name}, "spec": spec}
    async with http.post(RECORDS, json=record) as response:
        assert response.status == 201, await response.text()
        await response.read()


async def build_application(kubeconfig):
    http = aiohttp.ClientSession(
        kubeconfig["clusters"][0]["cluster"]["server"],
        headers={"Authorization": f"Bearer {kubeconfig['users'][0]['user']['token']}"},
        connector=aiohttp.TCPConnector(ssl=False, limit=CONNECTIONS),
    )
    routes, no_routes = set(), asyncio.Event()

    async def alerts(request):
        labels = json.loads(await request.read())["alerts"][0]["labels"]
        routes.add(write := asyncio.ensure_future(set_to_zero(http, labels["canary"])))
        no_routes.clear()
        await write
        routes.remove(write)
        if not routes:
            no_routes.set()
        await no_routes.wait()
        await create_record(http, labels["canary"], labels)
        return web.json_response({})

    async def ready(request):
        return web.Response(text="ok\n")

    application = web.Application()
    application.add_routes([web.post("/webhooks/alertmanager", alerts), web.get("/readyz", ready)])
    application.on_cleanup.append(lambda _: http.close())
    return application


if __name__ == "__main__":
    web.run_app(
        build_application(yaml.safe_load(Path(sys.argv[2]).read_text("utf-8"))),
        host="127.0.0.1",
        port=int(sys.argv[1]),
        backlog=512,
        access_log=None,
        print=None,
    )
