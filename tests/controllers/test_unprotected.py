"""A release that nobody has given to Pullback runs as without it, although Pullback polls the alerts of its team."""

import asyncio

import pytest
from aiohttp import web

from daemon.setup.protect.settings import build_polling
from tests.controllers.drivers import Flagger, template
from tests.controllers.real_release import NAME, now
from tests.support.servers.handler_server import HandlerServer

CANARY = f"Canary/{NAME}"
pytestmark = pytest.mark.timeout(400)


async def test_a_polled_alert_leaves_an_unprotected_canary_alone(start, setup):
    alerts, migrations = [], []

    async def handle(request):
        if request.path == "/migrate":
            migrations.append(now())
        return web.json_response(alerts) if request.path != "/api/v2/status" else web.Response(status=404)

    async with HandlerServer(handle) as server:
        polling = build_polling(server.make_url(""), {}, {}) | {"match": ['alertname=~"Canary.+|PullbackDrill"']}
        hook = {"name": "migrate", "type": "pre-rollout", "url": server.make_url("/migrate")}
        release = await start(Flagger(stepWeights=[10, 25, 50], webhooks=[hook]), alert_polling=polling)
        await release.patch(release.driver.scaled, spec={"template": template("v2")})
        await release.until(lambda: release.percent("v2") == 10)
        await asyncio.sleep(2)

        labels = {"alertname": "CanaryErrors", "severity": "critical", "namespace": setup.namespace, "canary": NAME}
        alerts.append({
            "labels": labels, "annotations": {}, "fingerprint": "c" * 16, "startsAt": now().isoformat(),
            "endsAt": "2100-01-01T00:00:00Z", "receivers": [{"name": "team-chat"}], "status": {"state": "active"},
        })  # fmt: skip
        await asyncio.sleep(30)
        alerts.clear()
        await asyncio.sleep(50)

        seen = {"phase": release.status(CANARY)["phase"], "migrations": len(migrations)}
        assert seen in [{"phase": "Succeeded", "migrations": 1}, {"phase": "Failed", "migrations": 1}]
