"""An Alertmanager that has just started lacks alerts that still fire, whatever its clock says."""

import datetime
import email.utils

import aiohttp
import pytest
from aiohttp import web

from daemon.app.dependencies import SystemClock
from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from tests.support.servers.handler_server import HandlerServer


@pytest.mark.parametrize("offset", [0, -240, 240])
async def test_the_start_is_read_by_the_own_clock(offset):
    clock = SystemClock()

    async def answer(_):
        now = clock.now() + datetime.timedelta(seconds=offset)
        uptime = (now - datetime.timedelta(seconds=20)).isoformat()
        return web.json_response({"uptime": uptime}, headers={"Date": email.utils.format_datetime(now, usegmt=True)})

    async with HandlerServer(answer) as server, aiohttp.ClientSession() as session:
        access = {"bearer_token_file": None, "username": "", "password_file": None, "timeout": 30}
        alerts = AlertmanagerAlerts(
            session, urls=[server.make_url("")], receiver="", is_selected=bool, **access, ca_file=None, headers={}
        )
        started_at = await alerts.read_latest_start(clock)

    assert 15 < (clock.now() - started_at).total_seconds() < 60
