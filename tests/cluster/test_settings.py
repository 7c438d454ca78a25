"""Helm releases a bad setting. In each order of the team's commit and `revert`, users get the good pair again."""

import asyncio
from functools import partial

import pytest

from tests.cluster import channels, controllers
from tests.cluster.commands import run
from tests.cluster.helm_incident import FAILS_AT_ONCE, FAILS_LATE, GOOD_PAIR, find_revert, installed
from tests.cluster.manifests import resource
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, STABLE
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(2400)]


async def promote_bad_setting(runner, name, *, controller, version, first, style):
    async with installed(runner, name, controller, style) as incident:
        await incident.commit(version, FAILS_LATE)
        bad_pair, release = f"{version}-{FAILS_LATE}", incident.controller
        await until(lambda: incident.users.get_only(bad_pair, 5) and release.has_promoted(), "the promotion", 400)
        # Without `revert`, an undo then takes minutes.
        release.steps = tuple(range(20, 50, 2))
        if controller == "flagger":
            await incident.api.patch(controllers.FLAGGER, "Canary", name, analysis={"stepWeights": release.steps})
        async with background(incident.trigger_fault()):
            page = await incident.read_chat("fails after its promotion")
            assert "(key BEHAVIOR)" in page
            await incident.status()
            if first == "commit":
                await incident.commit(STABLE)
                await until(release.weight, "the first step of the undo")
                assert "pullback revert" in await incident.status()
            await incident.paste(find_revert(page))
            await incident.commit(STABLE)
            await asyncio.sleep(12)
            await incident.paste(find_revert(page))  # a colleague reads the page later
        assert len(await channels.pages(incident.api, name)) == 1
        await incident.check_next_release()


async def forbid_evictions(incident):
    spec = {"maxUnavailable": 0, "selector": {"matchLabels": {"app": incident.name}}}
    await incident.api.create(resource("policy/v1", "PodDisruptionBudget", incident.name, spec=spec))


async def evict_after_rollback(runner, name, *, first, evictions=1, restart="kubectl delete", has_budget=False):
    async with installed(runner, name, "argo", "checksum", pods=4) as incident:
        incident.controller.step_seconds = 60
        victims = [pod["metadata"]["name"] for pod in incident.controller.ready_pods(STABLE)[:evictions]]
        await incident.commit(STABLE, FAILS_AT_ONCE)
        page = await incident.read_chat("Stable reads it too")
        await until(lambda: incident.users.get_only(GOOD_PAIR, 5), "the end of the canary's requests")
        for victim in victims:
            eviction = resource("policy/v1", "Eviction", victim)
            await incident.api.call("POST", f"{incident.api.path('v1', 'Pod', victim)}/eviction", eviction)
        await until(lambda: incident.users.answers[-1].status == 500, "a failed request of its successor")
        assert await incident.await_advice("pullback revert") == find_revert(page)
        if has_budget:
            await forbid_evictions(incident)
            assert find_revert(await incident.read_chat("still fails after its rollback")) == find_revert(page)
        if first == "commit":
            await incident.commit(STABLE)
            await incident.paste(await incident.await_advice(restart))
        else:
            await incident.paste(find_revert(page))
            await incident.commit(STABLE)
            await incident.paste(find_revert(page))
        await incident.check_next_release()


async def restart_before_revert(runner, name, *, version):
    """People first try a restart of stable, and then type the command without a target."""
    async with installed(runner, name, "none", "checksum") as incident:
        namespace, stable = f"--namespace={incident.api.namespace}", f"deployment/{name}-stable"
        await incident.commit(version, FAILS_LATE)
        await until(incident.controller.has_promoted, "the last stage", 400)
        await incident.pullback("finish", name, namespace, "--yes")
        async with background(incident.trigger_fault()):
            await incident.read_chat("fails after its promotion")
            for step in ("restart", "status"):
                await run(runner.target, "kubectl", "rollout", step, stable, namespace)
            assert "pullback revert" in await incident.status()
            await incident.paste(f"pullback revert {name} {namespace}")
        assert len(await channels.pages(incident.api, name)) == 1


async def withdraw_canary(runner, name):
    """A stable pod starts with the setting of a canary, and the team takes that release back without a rollback."""
    async with installed(runner, name, "none", "checksum") as incident:
        await incident.commit(NEW, FAILS_LATE)
        await until(incident.controller.weight, "the first step")
        await incident.api.patch("apps/v1", "Deployment", f"{name}-stable", replicas=2)
        await until(lambda: incident.users.answers[-1].version == f"{STABLE}-{FAILS_LATE}", "an answer of the new pod")
        await incident.commit(STABLE)
        await asyncio.sleep(15)
        assert "These stable pods" in await incident.status()
        await incident.paste(f"pullback revert {name} --namespace={incident.api.namespace}")


def list_stories():
    yield "restart-setting-none", partial(restart_before_revert, version=STABLE)
    yield "restart-both-none", partial(restart_before_revert, version=NEW)
    yield "withdraw-none", withdraw_canary
    yield "evict-most-argo", partial(evict_after_rollback, first="commit", evictions=3, restart="kubectl patch")
    yield "evict-argo-budget", partial(evict_after_rollback, first="revert", has_budget=True)
    for first in ("commit", "revert"):
        yield f"evict-argo-{first}", partial(evict_after_rollback, first=first)
        for controller in ("flagger", "argo"):
            story = partial(promote_bad_setting, controller=controller, first=first)
            yield f"setting-{controller}-{first}", partial(story, version=STABLE, style="labelled")
            yield f"both-{controller}-{first}", partial(story, version=NEW, style="checksum")
    for style, controller in (("plain", "flagger"), ("hashed", "argo")):
        story = partial(promote_bad_setting, controller=controller, version=STABLE, first="revert", style=style)
        yield f"{style}-{controller}", story


STORIES = dict(list_stories())


@pytest.fixture(scope="module")
def errors(target, report, selected):
    return asyncio.run(run_stories(target, report, STORIES, selected("setting")))


@pytest.mark.parametrize("setting", STORIES)
def test_users_get_the_good_image_with_the_good_setting(errors, setting):
    assert errors[setting] is None
