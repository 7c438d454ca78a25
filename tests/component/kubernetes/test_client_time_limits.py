"""Time limits, cancellation and order of requests, with real HTTP clients in virtual time."""

import asyncio
import contextlib
import functools

import aiohttp
import pytest
from aiohttp import web

from daemon.app import runtime
from daemon.cluster.leader.election import Leadership
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CONFIG_MAPS, ROLLBACKS, SERVICES
from daemon.traffic.ownership import DAEMON, Actor
from daemon.util import errors
from daemon.util.concurrency import fencing
from daemon.util.concurrency.ranks import Rank, ranked
from tests.support.simulation import network as simulation

TIMEOUT = 2.0
NEVER = 3600.0
KUBECONFIG = """
current-context: a
clusters: [{{name: a, cluster: {{server: "{url}"}}}}]
users: [{{name: a, user: {{token: a}}}}]
contexts: [{{name: a, context: {{cluster: a, user: a}}}}]
"""


class Server:
    """Like the API server, it abandons a request whose client has disconnected."""

    def __init__(self):
        self.url = ""
        self.delay = lambda _: 0.0
        self.received, self.applied = [], []

    async def handle(self, request):
        body = await request.text()
        self.received.append(request.path)
        await asyncio.sleep(self.delay(request))
        self.applied.append(body)
        return web.json_response({})


@contextlib.asynccontextmanager
async def connected(folder):
    server = Server()
    runner = web.ServerRunner(web.Server(server.handle, handler_cancellation=True))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    server.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
    (folder / "config").write_text(KUBECONFIG.format(url=server.url))
    try:
        async with await KubernetesClient.connect(
            kubeconfig=folder / "config", context=None, timeout=TIMEOUT, rank=Rank.INTENT
        ) as client:
            yield server, client
    finally:
        await runner.cleanup()


def simulated(test):
    @functools.wraps(test)
    def run(**arguments):
        simulation.run(lambda _: test(**arguments), seed=0)

    return run


def now():
    return asyncio.get_running_loop().time()


async def with_rank(rank, request):
    with ranked(rank):
        return await request


async def write(client, value=0, name="a", namespace="shop"):
    await with_rank(Rank.TRAFFIC, client.merge(Actor(namespace), SERVICES, namespace, name, {"spec": value}))


async def write_with_retries(client, values):
    for value in values:
        with contextlib.suppress(errors.Unavailable):
            return await write(client, value)
    raise AssertionError("no attempt succeeded")


@pytest.mark.parametrize("request_", [write, lambda client: client.get(CONFIG_MAPS, "shop", "a")], ids=["write", "get"])
@simulated
async def test_a_cancellation_at_the_time_limit_is_not_lost(tmp_path, request_):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda _: NEVER
        task = asyncio.create_task(request_(client))
        asyncio.get_running_loop().call_later(TIMEOUT, task.cancel)
        await asyncio.wait([task])
        assert task.cancelled()


@pytest.mark.parametrize("seconds", [3, 11, 31])
@simulated
async def test_a_slow_write_takes_as_long_as_with_kubectl(tmp_path, seconds):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda _: seconds
        await write_with_retries(client, [0] * 20)
        assert now() == pytest.approx(seconds, abs=0.1)
        await write(client, 1)
        await asyncio.sleep(100)
        assert server.applied == ['{"spec": 0}', '{"spec": 1}']


@simulated
async def test_slow_writes_succeed_if_each_attempt_has_another_body(tmp_path):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda _: 3
        await write_with_retries(client, range(5))
        assert now() == pytest.approx(TIMEOUT + 3, abs=0.1)


@simulated
async def test_a_write_that_hangs_costs_one_time_limit_and_does_not_undo_a_later_write(tmp_path):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda _: 20 if len(server.received) == 1 else 0
        await write_with_retries(client, [0, 1])
        assert now() == pytest.approx(TIMEOUT, abs=0.1)
        await asyncio.sleep(100)
        assert server.applied == ['{"spec": 1}']


@simulated
async def test_many_writes_are_sent_in_the_order_of_their_rank_and_namespaces_take_turns(tmp_path):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda _: 0.05
        writes = []
        for name in map(str, range(200)):
            update = client.merge(DAEMON, ROLLBACKS, "shop", name, {"status": {}}, subresource="status")
            writes.append(with_rank(Rank.PROGRESS, update))
            writes.append(client.create(DAEMON, ROLLBACKS, "shop", {"metadata": {"name": name}}))
            writes.append(write(client, name=name))
        await asyncio.gather(*writes, write(client, namespace="other"))
        assert sum("/services/" in path for path in server.received[:240]) == 201
        assert sum(path.endswith("/rollbacks") for path in server.received[:420]) == 200
        assert any("/other/" in path for path in server.received[:80])


@simulated
async def test_records_that_hang_do_not_delay_a_write_that_stops_traffic(tmp_path):
    async with connected(tmp_path) as (server, client):
        server.delay = lambda request: NEVER if request.method == "POST" else 0
        records = asyncio.gather(
            *(client.create(DAEMON, ROLLBACKS, "shop", {"metadata": {"name": str(one)}}) for one in range(1000)),
            return_exceptions=True,
        )
        for _ in range(10):
            await asyncio.sleep(1.01)
            started_at = now()
            await write(client)
            assert now() - started_at < 0.02
        await records


@pytest.mark.parametrize("is_lost", [False, True])
@simulated
async def test_a_notice_is_not_sent_if_the_lease_ends_while_its_connection_opens(tmp_path, monkeypatch, is_lost):
    async with connected(tmp_path) as (server, _), runtime.open_session() as session:
        loop, leadership = asyncio.get_running_loop(), Leadership(now, until=10)
        connect = loop.sock_connect

        async def connect_slowly(*arguments):
            await asyncio.sleep(11 if is_lost else 9)
            await connect(*arguments)

        monkeypatch.setattr(loop, "sock_connect", connect_slowly)
        with fencing.fenced(leadership.check), contextlib.suppress(aiohttp.ClientError):
            (await session.post(server.url, data=b"trigger")).close()
        await asyncio.sleep(1)
        assert server.applied == ([] if is_lost else ["trigger"])
