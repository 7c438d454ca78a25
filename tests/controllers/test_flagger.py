"""Behaviour that only Flagger has."""

import json

import pytest

from daemon.kubernetes.flagger.canary import starts_without_gate
from daemon.server.authentication import webhook_password
from daemon.setup.protect import webhooks
from tests.controllers.drivers import CANARY, ROUTE, Flagger, template
from tests.controllers.real_release import NAME
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET
from tests.support.cluster.staged_release_setup import check_servers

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


async def test_status_reports_a_header_route_to_a_canary_that_flagger_has_scaled_down(start):
    release = await start(Flagger())
    await release.until(lambda: not release.status(release.driver.scaled).get("replicas"))
    rules = [{"match": HEADER, "route": [{"destination": {"host": CANARY}}]}]
    await release.create("VirtualService", "staff", {"hosts": ["staff.example"], "http": rules})

    assert "no ready pod" in await release.command("status", "-o", "wide")


async def test_status_warns_before_skip_analysis_promotes_a_revision(start):
    release = await start(Flagger())
    await release.patch(f"Canary/{NAME}", spec={"skipAnalysis": True})

    assert "skipAnalysis" in await release.command("status", "-o", "wide")


@pytest.mark.parametrize("provider", ["istio", "gatewayapi:v1"])
async def test_session_affinity_sends_no_user_to_the_rolled_back_version_and_the_fix_ships(start, provider):
    affinity = {"cookieName": "session", "primaryCookieName": "primary-session"}
    release = await start(Flagger(provider, stepWeights=[25], sessionAffinity=affinity))
    await release.patch(release.driver.scaled, spec={"template": template("v2")})
    await release.until(lambda: release.driver.is_waiting(release) and release.percent("v2") == 100)

    await release.command("rollback", "--reason", "errors")

    await release.until(lambda: release.condition("Completed"))
    assert (release.percent("v2"), release.condition("Escalated")) == (0, "")
    await release.patch(release.driver.scaled, spec={"template": template("v3")})
    await release.until(lambda: release.revision("v3").get("phase") == "Promoted")
    assert "no ready pod" not in await release.command("status", "-o", "wide")


STRATEGIES = {
    "weights": {"stepWeights": [25, 50]},
    "A/B test": {"iterations": 2, "match": HEADER},
    "mirror": {"iterations": 2, "mirror": True},
    "blue-green": {"iterations": 2},
}


async def protect_with_gates(release):
    analysis = release.objects[f"Canary/{NAME}"]["spec"]["analysis"]
    access = f"http://127.0.0.1:{release.port}", release.namespace, webhook_password(WEBHOOK_SECRET, release.namespace)
    hooks = webhooks.add([], "pullback", *access, gates=True, with_pre_rollout=starts_without_gate(analysis))
    await release.patch(f"Canary/{NAME}", spec={"analysis": {"webhooks": hooks}})


@pytest.mark.parametrize("strategy", STRATEGIES)
async def test_a_second_commit_gets_no_request_before_its_check_has_passed(start, strategy):
    def has_begun():
        status = release.status(f"Canary/{NAME}")
        return status.get("canaryWeight") or status.get("iterations")

    def is_mirrored():
        return any(rule.get("mirror") for rule in release.objects[ROUTE]["spec"]["http"])

    async with check_servers() as stub:
        checks = {"ci": {"kind": "http", "url": f"{stub.url}/smoke"}}
        gates = {"retry_interval": 1, "checks": checks, "profiles": {"default": {"confirm_rollout": ["ci"]}}}
        release = await start(Flagger(**STRATEGIES[strategy]), gates=gates)
        await protect_with_gates(release)
        await release.patch(release.driver.scaled, spec={"template": template("v2")})
        await release.until(has_begun)

        stub.smoke_status, release.starts_pods = 503, False
        await release.patch(release.driver.scaled, spec={"template": template("v3")})
        await release.until(lambda: not (release.percent("v2") or is_mirrored()))
        assert has_begun(), "Pullback closes the route before Flagger notices the commit"
        release.starts_pods = True
        await release.until(lambda: "check-failed" in json.dumps(release.revision("v3").get("gates")))
        assert max(percent for percent, _ in release.history("v3")) == 0
        assert not is_mirrored()

        stub.smoke_status = 200
        await release.until(lambda: release.revision("v3").get("phase") == "Promoted")


async def test_a_revert_during_a_release_waits_for_no_check(start):
    async with check_servers() as stub:
        checks = {"ci": {"kind": "http", "url": f"{stub.url}/smoke"}}
        profile = {"confirm_rollout": ["ci"], "pre_rollout": ["ci"]}
        release = await start(Flagger(), gates={"checks": checks, "profiles": {"default": profile}})
        await release.deploy("v2")
        await release.promote("v2")
        await release.deploy("v3")
        stub.smoke_status = 503

        await release.command("revert", "--to-revision", "1", "--yes", "--reason", "errors")

        await release.until(lambda: release.percent("v1") == 100)
