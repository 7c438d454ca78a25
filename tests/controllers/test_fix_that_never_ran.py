"""A fix that has never had a pod is not rolled back for an alert about the version before it (invariant 15)."""

import asyncio

import pytest

from tests.controllers.drivers import Flagger, template
from tests.controllers.team_webhooks import CANARY, deploy_until, phase, protect
from tests.support.builders import objects

pytestmark = pytest.mark.timeout(400)


async def test_the_late_alert_about_the_failed_version_does_not_blame_the_fix(start):
    """With an unready primary, Flagger names the new template, stays in the phase Failed, and starts no pod."""
    release = await start(Flagger(stepWeights=[25, 30, 35, 40, 45, 50]))
    await protect(release)
    await deploy_until(release, "v2", 25)
    began = objects.ago(seconds=0)
    await release.command("rollback", "--reason", "errors")
    await release.until(lambda: phase(release) == "Failed" and not release.pods("v2"))
    failed = release.status(CANARY)["lastAppliedSpec"]
    release.broken.add(release.pods("v1")[0]["metadata"]["name"])
    await release.until(lambda: release.ready("v1") == 1)

    await release.patch(release.driver.scaled, spec={"template": template("v3")})
    await release.until(lambda: release.status(CANARY)["lastAppliedSpec"] != failed)
    await asyncio.sleep(3)  # until the daemon has the new name

    assert await release.alert(starts_at=began) == "no-active-canary"
    assert not release.pods("v3")
    assert [one["spec"]["revision"] for one in release.of_kind("Rollback")] == [failed]
