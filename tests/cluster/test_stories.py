"""No request fails because of a step that Pullback makes or advises. The selected stories run together."""

import asyncio
from functools import partial

import pytest

from tests.cluster import stories
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import CONTROLLERS

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

STORIES = {
    "helm-pipeline": partial(stories.release_with_helm, is_staged=False),
    "helm-stages": partial(stories.release_with_helm, is_staged=True),
    "guide-pipeline": stories.run_pipeline_of_guide,
    "replicas": stories.by_replicas,
    **{
        f"hotfix-{controller}-{order}": partial(stories.hotfix, controller=controller, is_alert_first=order == "late")
        for controller in CONTROLLERS
        for order in ("late", "early")
    },
}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    async def run_all(titles):
        async with prepared(target, report, installs=False) as runner:
            await runner.installation.install({"config.gates.profiles.enforced": stories.ENFORCED_PROFILE})
            found = await asyncio.gather(*(runner.run_story(one, STORIES[one], unique_name(one)) for one in titles))
        return dict(zip(titles, found, strict=True))

    return asyncio.run(run_all(selected("story")))


@pytest.mark.parametrize("story", STORIES)
def test_users_get_only_the_failures_of_the_faulty_version(errors, story):
    assert errors[story] is None
