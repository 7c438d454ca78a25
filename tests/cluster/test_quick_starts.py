"""Runs the commands of both quick starts from step 2 on, at the same time."""

import asyncio
import shlex

import pytest

from tests.cluster.commands import run
from tests.cluster.installation import TUTORIAL_NAMESPACE, image_values
from tests.cluster.runner import prepared
from tests.support.docs.documents import DOCS
from tests.support.docs.tutorial import read_commands

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]
QUICK_STARTS = {"flagger.md": ("podinfo", "v2"), "argo-rollouts.md": ("demo", "yellow")}
"""By page: the application, and the answer of its good version."""


class Readers:
    """Each reader follows one page. They share one installation of Pullback."""

    def __init__(self, target, report, folder):
        self._target, self._report, self._folder = target, report, folder

    async def enter(self, line, exit_code=0):
        words = shlex.split(line.replace("--set image.tag=dev", image_values(self._target)))
        output = await run(self._target, *map(self._with_local_python, words), exit_code=exit_code)
        self._report(f"$ {line}\n{output}")
        return output

    def _with_local_python(self, word):
        if not word.startswith("docs/tutorials/"):
            return word
        original = DOCS.parent / word
        copy = self._folder / original.name
        copy.write_text(original.read_text("utf-8").replace("python:3.15-alpine", f"{self._target.service_image}:v1"))
        return str(copy)

    async def release(self, lines, application, good_answer):
        deploy_good, wait_for_good, deploy_bad, wait_for_bad, *questions = lines
        read_answers = f"kubectl -n {TUTORIAL_NAMESPACE} logs deployment/{application}-users"
        await self.enter(deploy_good)
        await self.enter(wait_for_good)
        assert "FAILED" not in (await self.enter(read_answers)).partition(good_answer)[2]

        await self.enter(deploy_bad)
        await self.enter(wait_for_bad, exit_code=1)
        await asyncio.sleep(12)  # the users print a line every five seconds
        *_, status = [await self.enter(line) for line in questions]

        assert "rolled back" in status
        assert (await self.enter(f"{read_answers} --tail=1")).strip() == f"{good_answer}: 100%"


async def test_the_good_version_ships_and_the_bad_one_is_rolled_back(target, report, tmp_path):
    readers, commands = Readers(target, report, tmp_path), [read_commands(page) for page in QUICK_STARTS]
    applies, waits, installations, protections = zip(*(lines[:4] for lines in commands), strict=True)
    async with prepared(target, report, installs=False) as runner:
        await runner.api.renew_namespace(TUTORIAL_NAMESPACE)
        for line in (*applies, *set(installations), *waits, *protections):
            await readers.enter(line)
        pages = zip(commands, QUICK_STARTS.values(), strict=True)
        results = await asyncio.gather(
            *(readers.release(lines[4:], *expected) for lines, expected in pages), return_exceptions=True
        )
    assert results == [None, None]
