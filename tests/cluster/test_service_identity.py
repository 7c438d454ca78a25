"""The guide's pipeline deletes the canary's objects after each release. With ingress-nginx, its route is among them."""

import asyncio
import functools
import json
import shlex
import time

import pytest

from tests.cluster import channels, manifests
from tests.cluster.commands import run
from tests.cluster.helm_incident import find_revert
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, Scenario
from tests.cluster.stories import FIX, GOOD, HelmRelease, unexplained_failures
from tests.cluster.waiting import until
from tests.support.docs.guide_pipeline import GuidePipeline

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]


async def fail_in_the_bake(runner, name):
    """A good version, a bad one, a fix whose fault begins after its promotion, and the revert that the page names."""
    helm, target, api = HelmRelease(runner, name), runner.target, runner.api
    await helm.install({})
    for version, behavior in ((GOOD, ""), (FIX, "fragile")):
        pod = manifests.pod_template("", "", Scenario(behavior, "none"), target.service_image, version)["spec"]
        await helm.upgrade(options=[f"--set-json=pods.{version}={json.dumps(pod)}"])
    pipeline = GuidePipeline(name, api.namespace, context=target.context, kubeconfig=target.kubeconfig, pause=10)
    async with runner.users(name) as users:
        await runner.installation.protect(name)
        for version, expected_code, serving in ((GOOD, 0, GOOD), (NEW, 1, GOOD), (FIX, 0, FIX)):
            code, output = await pipeline.run(version)
            runner.report(f"{name}: the pipeline of {version} exited with {code}:\n{output}")
            assert code == expected_code
            await helm.upgrade("canary.enabled=false", "canary.weight=0")
            await until(functools.partial(users.get_only, serving, 5), f"answers of only {serving}", 30)
        failed_before = sum(answer.failed for answer in users.answers)
        assert not unexplained_failures(users, NEW)
        await asyncio.sleep(30)
        pages, began = await channels.pages(api, name), time.time()
        await users.attempt("/begin-fragile", began)
        for _ in range(150):
            if len(await channels.pages(api, name)) > len(pages):
                break
            await asyncio.sleep(2)
        paged_after, messages = time.time() - began, await channels.messages(api, name)
        runner.report("\n".join([f"{name}: its chat has:", *messages]))
        command = find_revert(next(message for message in reversed(messages) if "pullback revert" in message))
        runner.report(await run(target, *shlex.split(command), "--yes"))
        await until(functools.partial(users.get_only, GOOD, 5), f"answers of only {GOOD}", 60)
    runner.report(
        f"{name}: {failed_before} requests failed in the releases, and the bake paged after {paged_after:.0f} s"
    )
    assert not any("without a verdict" in message for message in messages)
    records = json.loads(await runner.installation.command("timeline", name, "-o", "json"))["revisions"]
    assert {GOOD, NEW, FIX} <= {record["version"] for record in records}


def test_the_service_keeps_its_name_its_records_and_its_bake(target, report):
    errors = asyncio.run(run_stories(target, report, {"bake": fail_in_the_bake}, ["bake"]))
    assert errors == {"bake": None}
