"""Flagger does not count a check that could not run, and one burst of errors counts once."""

import pytest
from aiohttp import web

from daemon.sandbox.programs.processes import free_port
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.check_setup import run, serving


@pytest.mark.parametrize(("analysis", "expected"), [({}, 200), ({"iterations": 5}, 403)], ids=["steps", "blue-green"])
async def test_pre_rollout_leaves_an_undecided_check_to_the_first_increase(
    analysis, expected, cluster, setup, tmp_path
):
    await setup.add_canary(weight=0)
    gate = "confirm-traffic-increase"
    webhooks = [{"name": "pullback", "type": gate, "url": f"http://pullback/webhooks/flagger/{gate}"}]
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": webhooks, **analysis}}})
    gates = {
        "checks": {"tests": {"kind": "http", "url": f"http://127.0.0.1:{free_port()}/"}},
        "profiles": {"default": {"pre_rollout": ["tests"]}},
    }
    async with running(cluster, tmp_path, gates=gates) as daemon:

        async def undecided(name):
            status, text = await daemon.hook(name, builders.hook(setup.namespace))
            return "cannot decide" in text and status

        assert await eventually(lambda: undecided("pre-rollout")) == expected
        assert await undecided(gate) == 403


@pytest.mark.parametrize(
    ("query", "earlier", "window"),
    [
        ("rate(a[$window])", "0", 110),
        ("rate(a[$window])", "2", 0),
        ("max_over_time(a[2m:5s])", "NaN", 140),
        ("a", "0", 0),
    ],
)
async def test_a_new_failure_of_a_query_can_be_one_burst(query, earlier, window):
    async def answer(request):
        value = earlier if "time" in await request.post() else "2"
        return web.json_response({"status": "success", "data": {"resultType": "scalar", "result": [0, value]}})

    async with serving(answer) as url:
        assert (await run({"kind": "promql", "query": query, "max": 1, "url": url})).window == window
