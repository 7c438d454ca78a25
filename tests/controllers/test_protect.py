"""After the commands of the README, a failing release is rolled back and a healthy one is promoted."""

import asyncio

import pytest

from tests.controllers.protected_shop import GATEWAY, ISTIO, Application, Shop, collection, version_of
from tests.support.servers.external_services import alerting_binaries

__all__ = ["alerting_binaries"]
pytestmark = pytest.mark.timeout(600)

CRITICAL = {"severity": "critical"}
TEAM_RULES = [
    {"alert": "CanaryMailNotDelivered", "labels": CRITICAL | {"namespace": "mail"},
     "expr": 'time() - mail_canary_last_delivery_timestamp_seconds{namespace="mail"} > 900'},
    {"alert": "CanaryRollback", "labels": CRITICAL, "expr": "flagger_canary_status > 1"},
]  # fmt: skip


async def release_twice(shop, name, signals):
    assert f"Protected by {signals}" in (await shop.protect(name))[1]
    await shop.deploy(name, "v2", errors=0.2)
    await shop.until(lambda: shop.applications[name].at_zero and shop.phase(name) in {"Failed", "Degraded"})
    if shop.applications[name].is_rollout:
        # The abort of an active rollback can still hit a revision that follows within a second.
        records = (key for key in shop.objects if key.startswith(f"Rollback/{name}-"))
        record = next(records)
        await shop.until(lambda: shop.objects[record].get("status", {}).get("phase") == "Completed")
    else:
        await shop.setup.merge(collection("Canary"), name, {"spec": {"analysis": {"stepWeights": [50, 60]}}})
    await shop.deploy(name, "v3")
    await shop.until(lambda: {version_of(one) for one in shop.find_pods(name, stable=True)} == {"v3"})
    assert shop.triggers(name) == ["Detection" if "requests" in signals else "Alert"]


async def release_with_burst(shop, name):
    """The burst begins when Prometheus knows the pods, and has enough errors for the generated alerts."""
    await shop.protect(name)
    await shop.deploy(name, "v2")
    await shop.until(lambda: shop.read_weight(name))
    await asyncio.sleep(20)
    shop.applications[name].errors["v2"] = 1.0
    await asyncio.sleep(3)
    shop.applications[name].errors["v2"] = 0.0

    def is_promoted():
        return {version_of(one) for one in shop.find_pods(name, stable=True)} == {"v2"}

    await shop.until(lambda: is_promoted() or shop.triggers(name), within=300)
    await asyncio.sleep(100)  # with rare scrapes, the alert begins only after the promotion
    assert shop.triggers(name) == []


async def test_a_burst_that_raises_the_generated_alerts_ends_no_release(assets, alerting_binaries, tmp_path):
    applications = [
        Application("flagger", ISTIO, rate=100, analysis={"stepWeights": [20, 30, 40, 50, 60]}),
        Application("rollout", ISTIO, rate=50, is_rollout=True),
        Application("late", ISTIO, rate=50, is_rollout=True, scrape="30s"),
    ]
    async with Shop(applications, tmp_path).running(assets, alerting_binaries) as shop:
        await shop.protect("flagger")  # the first run restarts the daemon
        await asyncio.gather(*(release_with_burst(shop, one.name) for one in applications))
        for name in ("flagger", "rollout"):
            assert "CanaryHighErrorRate" in (await shop.run("pullback", "timeline", f"shop/{name}"))[1]


async def test_each_setup_is_protected_or_names_the_missing_link(assets, alerting_binaries, tmp_path):
    applications = [
        Application("gateway", GATEWAY),
        Application("rollout", ISTIO, is_rollout=True),
        Application("spring", 'http_server_requests_seconds_count{{uri="/",status="{code}"}}'),
        Application("code", 'http_requests_total{{code="{code}"}}'),
        Application("minute", ISTIO, scrape="60s"),
        Application("bare", ""),
    ]
    async with Shop(applications, tmp_path).running(assets, alerting_binaries, TEAM_RULES) as shop:
        await shop.protect("spring")  # the first run restarts the daemon
        both = ("rollout", "spring", "code", "minute")
        (code, output), *_ = await asyncio.gather(
            shop.protect("bare", check=False),
            release_twice(shop, "gateway", "alerts"),
            *(release_twice(shop, name, "requests") for name in both),
        )
        assert (code, "shop/bare is not protected" in output) == (1, True), output
        await shop.run("pullback", "unprotect", "shop/bare", "--yes")
        report = (await shop.run("pullback", "doctor", check=False))[1]
        assert report.count("ok    protection/protected") == len(applications) - 1, report
        assert [one for one in report.splitlines() if one.startswith("fail") and "shop/bare" not in one] == []
