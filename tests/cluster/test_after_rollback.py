"""After a rollback, the requests say whether users are well. The selected stories run together."""

import asyncio
import contextlib
import math
import time
from functools import partial

import pytest

from tests.cluster import channels, controllers
from tests.cluster.database import Database
from tests.cluster.helm_incident import FAILS_AT_ONCE, FAILS_LATE, GOOD_PAIR, installed
from tests.cluster.manifests import resource
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import PAST_SECONDS, STABLE, Scenario
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(2400)]

TITLE = "still fails after its rollback"
RATE = 12
PAGE_WITHIN_SECONDS = 90
QUIET_SECONDS = 150
CALM_SECONDS = 10
AUTOSCALER = "autoscaling/v2", "HorizontalPodAutoscaler"


async def add_autoscalers(controller):
    """Their target is so low that the requests of a release move them."""
    api, (api_version, kind) = controller.api, controller.workload_kind
    names = [body["metadata"]["name"] for body in controller.objects() if body["kind"] == kind]
    cpu = {"name": "cpu", "target": {"type": "AverageValue", "averageValue": "4m"}}
    for name in names:
        spec = {
            "scaleTargetRef": {"apiVersion": api_version, "kind": kind, "name": name},
            "minReplicas": 2,
            "maxReplicas": 4,
            "metrics": [{"type": "Resource", "resource": cpu}],
            "behavior": {"scaleDown": {"stabilizationWindowSeconds": 30}},
        }
        await api.create(resource(*AUTOSCALER, name, spec=spec))
    if isinstance(controller, controllers.Flagger):
        reference = {"apiVersion": AUTOSCALER[0], "kind": AUTOSCALER[1], "name": controller.name}
        await api.patch(controllers.FLAGGER, "Canary", controller.name, autoscalerRef=reference)


async def list_rescaled(api, name):
    autoscalers = (await api.call("GET", api.path(*AUTOSCALER)))["items"]
    rescaled = (autoscaler["metadata"]["name"] for autoscaler in autoscalers if "lastScaleTime" in autoscaler["status"])
    return [found for found in rescaled if found.startswith(name)]


@contextlib.asynccontextmanager
async def rolled_back(shared_runner, name, controller_name, behavior, *, is_autoscaled=False):
    """Flagger has its default interval of one minute."""
    async with shared_runner.apart() as runner:
        scenario = Scenario(behavior, controller_name, pods=2)
        controller = controllers.BY_NAME[controller_name](runner.api, name, scenario)
        controller.step_seconds, controller.interval = 60, 59  # its spec adds a second
        await controller.create()
        if is_autoscaled:
            await add_autoscalers(controller)
        on_call = OnCall(runner, controller, None)
        try:
            async with runner.users(name, RATE) as on_call.users:
                await runner.installation.protect(name)
                await asyncio.sleep(PAST_SECONDS)
                await controller.deploy()
                await until(controller.has_given_up, "the rollback", 300)
                yield on_call
        finally:
            await on_call.keep_transcript()
            for body in reversed(controller.objects()):
                await runner.api.delete(body)


async def spoil_data(runner, name, *, controller, delay):
    async with rolled_back(runner, name, controller, "ejected") as on_call:
        await asyncio.sleep(delay)
        async with background(Database(on_call.controller, on_call.users).break_versions(STABLE)):
            began = time.time()
            page = await on_call.read_chat(TITLE)
            seconds = time.time() - began
            runner.report(f"{name}: the page came {seconds:.0f} s after the harm had begun")
            assert seconds < PAGE_WITHIN_SECONDS
            assert "deploy it again" not in page, "all its own requests have failed"
            assert "Users are affected" in await on_call.status()
        await on_call.read_chat("has recovered after its rollback")
        assert "Users are affected" not in await on_call.status()
        assert len(await channels.pages(on_call.api, name)) == 2


async def roll_back_only(runner, name, *, controller, behavior, is_autoscaled=False):
    async with rolled_back(runner, name, controller, behavior, is_autoscaled=is_autoscaled) as on_call:
        await asyncio.sleep(QUIET_SECONDS)
        assert bool(await list_rescaled(on_call.api, name)) == is_autoscaled, "an HPA needs metrics-server"
        assert "Users are affected" not in await on_call.status()
        assert len(await channels.pages(on_call.api, name)) == 1


def list_harmed(incident, start, end=math.inf):
    """The good pair has its usual 0.3% of errors, which are no harm."""
    answers = (answer for answer in incident.users.answers if start < answer.sent < end)
    return [answer for answer in answers if answer.failed and answer.version != GOOD_PAIR]


async def check_status_while_failing(incident):
    """Reads it until it is cancelled. It may be calm only in the first seconds of the harm, and after its end."""
    for _ in range(300):
        asked_at, health = time.time(), await incident.read_health()
        earlier = list_harmed(incident, asked_at - CALM_SECONDS - 3, asked_at - CALM_SECONDS)
        await asyncio.sleep(3)
        later = list_harmed(incident, time.time() - 3)
        assert health["affectsUsers"] or not (earlier and later), f"at {asked_at:.1f}: {health['why']} {later}"


async def commit_after_page(runner, name, *, style):
    """Nobody runs the revert of the page, so Flagger takes its steps."""
    async with installed(runner, name, "flagger", style) as incident:
        await incident.commit(STABLE, FAILS_LATE)
        bad_pair = f"{STABLE}-{FAILS_LATE}"
        await until(
            lambda: incident.users.get_only(bad_pair, 5) and incident.controller.has_promoted(), "the bake", 400
        )
        async with background(incident.trigger_fault()), background(check_status_while_failing(incident)):
            await incident.read_chat("fails after its promotion")
            await incident.commit(STABLE)
            await until(incident.controller.weight, "the first step of the undo")
            assert "To end the harm sooner" in await incident.status()
            await until(lambda: incident.users.get_only(GOOD_PAIR, 20), "answers of only the good pair", 300)
        assert len(await channels.pages(incident.api, name)) == 1


async def commit_after_eviction(runner, name):
    """A stable pod starts with the setting that was rolled back. The good commit restarts no pod."""
    async with installed(runner, name, "argo", "checksum", pods=4) as incident:
        incident.controller.step_seconds = 60
        victim = incident.controller.ready_pods(STABLE)[0]["metadata"]["name"]
        await incident.commit(STABLE, FAILS_AT_ONCE)
        await incident.read_chat("Stable reads it too")
        await until(lambda: incident.users.get_only(GOOD_PAIR, 15), "the end of the canary's requests")
        eviction = resource("policy/v1", "Eviction", victim)
        await incident.api.call("POST", f"{incident.api.path('v1', 'Pod', victim)}/eviction", eviction)
        async with background(check_status_while_failing(incident)):
            assert "These stable pods" in await incident.read_chat(TITLE)
            await incident.commit(STABLE)
            await asyncio.sleep(60)
            await incident.paste(await incident.await_advice("kubectl delete"))
        await incident.read_chat("has recovered after its rollback")
        assert len(await channels.pages(incident.api, name)) == 2


def list_stories():
    for controller, delay in (("flagger", 40), ("argo", 5), ("replicas", 115), ("none", 75)):
        yield f"spoiled-{controller}", partial(spoil_data, controller=controller, delay=delay)
        for behavior in ("ejected", "errors", "crash"):
            story = partial(roll_back_only, controller=controller, behavior=behavior)
            yield f"only-{behavior}-{controller}", story
        story = partial(roll_back_only, controller=controller, behavior="errors", is_autoscaled=True)
        yield f"autoscaled-{controller}", story
    for style in ("checksum", "plain"):
        yield f"commit-after-page-{style}", partial(commit_after_page, style=style)
    yield "commit-after-eviction", commit_after_eviction


STORIES = dict(list_stories())


@pytest.fixture(scope="module")
def errors(target, report, selected):
    return asyncio.run(run_stories(target, report, STORIES, selected("ending")))


@pytest.mark.parametrize("ending", STORIES)
def test_one_page_tells_of_harm_that_remains(errors, ending):
    assert errors[ending] is None
