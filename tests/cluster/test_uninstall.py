"""`helm uninstall` in a strike, in a pause and after a `finish` leaves each object as its team has written it."""

import asyncio
import contextlib

import pytest

from tests.cluster import controllers, manifests
from tests.cluster.commands import run
from tests.cluster.installation import IN_NAMESPACE
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import Scenario
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1500)]


def build(api, kind, behavior="undisturbed"):
    return controllers.BY_NAME[kind](api, unique_name(kind), Scenario(behavior, kind))


async def read_team_part(api, path):
    found = await api.call("GET", path)
    own = [name for name in found["metadata"].get("annotations", {}) if "pullback.dev/" in name]
    found["spec"].pop("template", None)
    found["spec"].get("analysis", {}).pop("interval", None)  # the test changes it to hurry Flagger
    return own, found["spec"]


async def test_nothing_stays_behind(target, report):
    async with prepared(target, report) as runner, contextlib.AsyncExitStack() as stack:
        api, installation = runner.api, runner.installation
        releases = flagger, argo, pipeline = build(api, "flagger", "errors"), build(api, "argo"), build(api, "none")
        await asyncio.gather(*(release.create() for release in releases))
        scaled = {"apiVersion": "apps/v1", "kind": "Deployment", "name": pipeline.workload}
        spec = {"scaleTargetRef": scaled, "minReplicas": 1, "maxReplicas": 2}
        await api.create(manifests.resource("autoscaling/v2", "HorizontalPodAutoscaler", pipeline.workload, spec=spec))
        paths = (
            api.path(controllers.FLAGGER, "Canary", flagger.name),
            api.path(controllers.ARGO, "Rollout", argo.name),
            api.path("autoscaling/v2", "HorizontalPodAutoscaler", pipeline.workload),
        )
        before = [await read_team_part(api, path) for path in paths]
        for release in releases:
            await stack.enter_async_context(runner.users(release.name))
            await installation.protect(release.name)

        await asyncio.gather(pipeline.deploy(), argo.deploy())
        await until(argo.weight, "the first step of the Rollout")
        await installation.command("pause", argo.name, "--reason=lunch")
        await until(pipeline.has_promoted, "the last stage", 400)
        await installation.command("finish", pipeline.name, "--yes")
        await flagger.deploy()
        await until(flagger.weight, "the first weight")
        await until(lambda: not flagger.weight(), "a strike", 60)
        await asyncio.sleep(3)
        borrowed = [await read_team_part(api, path) for path in paths]
        assert all(own for own, _ in borrowed)
        assert "borrowed.pullback.dev/" in str(borrowed[0][0]), "Flagger does not rest"

        output = await run(target, "helm", "uninstall", "pullback", IN_NAMESPACE, "--wait")
        report(output)

        assert [await read_team_part(api, path) for path in paths] == before
        assert f"{flagger.name}: Flagger now continues" in output
        await until(lambda: pipeline.ready_pods("v2")[1:], "the pods of the pipeline's canary")
        await until(lambda: argo.has_promoted() and flagger.has_promoted(), "the releases to go on", 400)
        report(await run(target, "pullback", "unprotect", "--all", "--yes"))
        services = await api.call("GET", api.path("v1", "Service"))
        assert "pullback.dev/" not in str([service["metadata"].get("annotations") for service in services["items"]])
