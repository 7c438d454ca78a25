"""An Alertmanager that has just started lacks alerts that still fire, whatever its clock says."""

import aiohttp
from aiohttp import web

from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from tests.support.servers.handler_server import HandlerServer


async def test_a_restart_shows_also_if_the_clock_was_set_back():
    stated = iter(["2027-01-08T12:00:00Z", "2027-01-08T12:00:00Z", "2027-01-08T11:56:00Z", None])

    async def answer(_):
        return web.json_response({"uptime": next(stated)})

    async with HandlerServer(answer) as server, aiohttp.ClientSession() as session:
        access = {"bearer_token_file": None, "username": "", "password_file": None, "timeout": 30}
        alerts = AlertmanagerAlerts(
            session, urls=[server.make_url("")], receiver="", is_selected=bool, **access, ca_file=None, headers={}
        )
        first, same, restarted, unknown = [await alerts.read_starts() for _ in range(4)]

    assert first == same != restarted
    assert (restarted is None, unknown is None) == (False, True)
