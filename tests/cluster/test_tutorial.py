"""Runs the commands of the tutorial from step 2 on. Only the names of the images differ."""

import asyncio
import contextlib
import itertools
import shlex

import pytest

from tests.cluster.commands import run
from tests.cluster.installation import TUTORIAL_NAMESPACE, image_values
from tests.cluster.runner import prepared
from tests.cluster.stories import unexplained_failures
from tests.support.docs.tutorial import MANIFESTS, read_commands

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]


async def test_the_bad_version_is_rolled_back_and_the_fix_ships(target, report, tmp_path):
    manifests = tmp_path / "hello.yaml"
    manifests.write_text(MANIFESTS.read_text().replace("python:3.15-alpine", f"{target.service_image}:v1"))
    async with prepared(target, report, installs=False) as runner, contextlib.AsyncExitStack() as stack:
        await runner.api.renew_namespace(TUTORIAL_NAMESPACE)
        for line in read_commands():
            command = line.replace("--set image.tag=dev", image_values(target))
            command = command.replace("docs/tutorials/hello.yaml", str(manifests))
            if line.startswith("pullback protect"):
                users = await stack.enter_async_context(runner.users("hello", rate=10))
            is_wait = line.startswith("pullback wait")
            report(f"$ {line}\n{await run(target, *shlex.split(command), exit_code=1 if is_wait else 0)}")
            if is_wait:
                await asyncio.sleep(6)
                assert users.get_only("v1", 3)
        await asyncio.sleep(5)

    new_versions = (one.version for one in sorted(users.answers) if one.version != "v1")
    assert not unexplained_failures(users, "v2")
    assert [version for version, _ in itertools.groupby(new_versions)] == ["v2", "v3"]
    assert users.get_only("v3", 5)
