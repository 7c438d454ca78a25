"""Analyses of real Flagger that use no weights."""

import json

import pytest

from tests.controllers.drivers import ROUTE, Flagger, template

HEADER = [{"headers": {"x-canary": {"exact": "insider"}}}]


@pytest.mark.parametrize("analysis", [{"match": HEADER}, {"mirror": True}], ids=["A/B test", "mirror"])
async def test_an_alert_ends_all_requests_to_the_canary(start, analysis):
    release = await start(Flagger(iterations=100, **analysis))

    def reaches_canary():
        rules = release.objects[ROUTE]["spec"]["http"]
        return release.percent("v2") > 0 or any("canary" in json.dumps(rule.get("mirror")) for rule in rules)

    await release.patch(release.driver.scaled, spec={"template": template("v2")})
    await release.until(reaches_canary)

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Zeroed"))
    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    assert release.condition("Proved")
    assert not reaches_canary()
    assert not release.condition("Escalated")
