"""The speed of the machine must not change a simulation."""

import asyncio

import aiohttp
import pytest
from aiohttp import web

from tests.support.simulation.network import in_virtual_time


@pytest.mark.parametrize(("idle_seconds", "connections"), [(14, 1), (16, 2)])
@in_virtual_time
async def test_an_idle_connection_ends_by_the_virtual_clock(idle_seconds, connections):
    transports = set()

    async def answer(request):
        transports.add(request.transport)
        return web.Response()

    runner = web.ServerRunner(web.Server(answer))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    async with aiohttp.ClientSession() as http:
        for _ in range(2):
            await http.get("http://{}:{}".format(*runner.addresses[0]))
            await asyncio.sleep(idle_seconds)
    await runner.cleanup()

    assert len(transports) == connections
