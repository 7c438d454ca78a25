"""Releases among other services: all share a large gateway, and some call each other. The cases run together."""

import asyncio
import contextlib
import time
from functools import partial

import pytest

from tests.cluster import channels, controllers, large_gateway
from tests.cluster.expectations import missed_targets
from tests.cluster.release import Release
from tests.cluster.runner import CONTROL_RATE, prepared, unique_name
from tests.cluster.scenarios import PAST_SECONDS, STABLE, STEP_SECONDS, STEPS, Scenario
from tests.cluster.waiting import happens, until
from tests.support.cluster.daemon_runner import eventually

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]
PAGE_SECONDS = 120


@contextlib.asynccontextmanager
async def frontend_and_backend(runner, name, controller, frontend_behavior, backend_behavior):
    """Both are protected. The backend has a few users of its own, who see which version answers."""
    kind, api = controllers.BY_NAME[controller], runner.api
    backend = kind(api, name, Scenario(backend_behavior, controller, rate=CONTROL_RATE))
    scenario = Scenario(frontend_behavior, controller, runtime="frontend", backend=f"{name}@{api.target.gateway}")
    frontend = kind(api, unique_name("frontend"), scenario)
    async with contextlib.AsyncExitStack() as stack:
        for body in (*backend.objects(), *frontend.objects()):
            stack.push_async_callback(api.delete, body)
        await asyncio.gather(backend.create(), frontend.create())
        releases = {}
        for service in (backend, frontend):
            users = await stack.enter_async_context(runner.users(service.name, service.scenario.rate))
            await runner.installation.protect(service.name)
            releases[service] = Release(service, users, runner.installation)
        await asyncio.sleep(PAST_SECONDS)
        yield releases[frontend], releases[backend]


async def breaks_its_caller(runner, name, *, controller):
    """The new backend renames a field, and still answers 200."""
    async with frontend_and_backend(runner, name, controller, "undisturbed", "renamed-field") as (frontend, backend):
        answers = frontend.users.answers
        answers.clear()
        await backend.controller.deploy()
        await until(lambda: any(answer.failed for answer in answers), "a failed request of the frontend")
        began = min(answer.sent for answer in answers if answer.failed)
        await eventually(lambda: channels.pages(runner.api, name), within=2 * PAGE_SECONDS, every=2)
        seconds = time.time() - began
        has_moved = await happens(lambda: backend.controller.weight() != STEPS[0], 2 * STEP_SECONDS)
        pages = await channels.pages(runner.api, name)
        runner.report(f"{name}: at {backend.controller.weight()}%, with a page after {seconds:.0f} s: {pages}")
        assert not has_moved
        assert seconds <= PAGE_SECONDS
        assert len(pages) == 1
        assert frontend.controller.name in pages[0]

        await runner.installation.command("rollback", name, "--reason=It breaks the frontend.")
        await until(lambda: not any(answer.failed for answer in answers[-100:]), "the frontend to recover", 30)


async def both_at_once(runner, name, *, controller):
    """The new frontend fails by itself, right after the weight of the backend has risen."""
    async with frontend_and_backend(runner, name, controller, "errors", "undisturbed") as releases:
        for outcome in await asyncio.gather(*(release.run(past_promotion=False) for release in releases)):
            runner.report(str(outcome))
            assert not missed_targets(outcome), str(outcome)


async def both_at_once_with_bad_backend(runner, name, *, controller):
    """Both versions of the frontend fail until the person who gets the page rolls the backend back.

    As outages.md says of callers, this outage rolls the healthy release of the frontend back.
    """
    async with frontend_and_backend(runner, name, controller, "undisturbed", "renamed-field") as (frontend, backend):
        await asyncio.gather(frontend.controller.deploy(), backend.controller.deploy())
        await until(backend.controller.weight, "the first weight of the backend")
        await eventually(lambda: channels.pages(runner.api, name), within=PAGE_SECONDS, every=2)
        await until(lambda: runner.api.has_rollback(frontend.controller.name), "the rollback of the frontend", 10)
        assert backend.controller.weight() == STEPS[0]
        await runner.installation.command("rollback", name, "--reason=It breaks the frontend.")
        await until(lambda: frontend.users.get_only(STABLE, 5), "the frontend to recover", 60)


STORIES = {
    f"{title}-{controller}": partial(story, controller=controller)
    for title, story in (
        ("breaks-caller", breaks_its_caller),
        ("bad-frontend", both_at_once),
        ("bad-backend", both_at_once_with_bad_backend),
    )
    for controller in ("flagger", "argo")
}
# The pods have no metrics, so the verdict depends on the gateway.
RELEASES = {
    "large-gateway-good": Scenario("undisturbed", "flagger", runtime="no-metrics"),
    "large-gateway-bad": Scenario("errors", "argo", runtime="no-metrics"),
}


async def find_problem(runner, case):
    if case in STORIES:
        async with runner.apart() as own_runner:
            return await own_runner.run_story(case, STORIES[case], unique_name(case))
    result = await runner.run(RELEASES[case], missed_targets=missed_targets)
    return result if isinstance(result, Exception) else missed_targets(result)


@pytest.fixture(scope="module")
def problems(target, report, selected):
    async def run_all(cases):
        async with prepared(target, report) as runner, large_gateway.enlarged(runner):
            found = await asyncio.gather(*(find_problem(runner, case) for case in cases))
        return dict(zip(cases, found, strict=True))

    return asyncio.run(run_all(selected("neighbor_case")))


@pytest.mark.parametrize("neighbor_case", [*RELEASES, *STORIES])
def test_only_the_bad_release_stops(problems, neighbor_case):
    assert not problems[neighbor_case]
