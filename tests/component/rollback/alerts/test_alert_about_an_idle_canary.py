"""An alert that names another service puts no release in doubt."""

import urllib.parse

from tests.support.builders import objects as builders
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.releases import FlaggerReleases


def build_alert(name, job):
    query = urllib.parse.urlencode({"g0.expr": f'up{{job="{job}"}} == 0'})
    return builders.alert("") | {
        "fingerprint": name.encode().hex()[:16],
        "labels": {"alertname": name, "severity": "critical", "job": job},
        "generatorURL": f"http://prometheus.example/graph?{query}",
    }


async def test_only_an_alert_that_can_be_about_a_release_needs_its_owners(cluster, setup, pullback, tmp_path):
    """`api` has no release, so its canary has no pods, and its scrape target is down."""

    async def read_status():
        return (await pullback("status", "cart", "-n", setup.namespace, "-o", "json"))[1]

    async def is_in_doubt():
        return "CanaryUnknown" in await read_status()

    async with running(cluster, tmp_path) as daemon:
        releases = FlaggerReleases(setup, daemon)
        await releases.start("api")
        await releases.promote("api")
        await releases.start("cart")

        await daemon.deliver(build_alert("CanaryDown", "api-canary"))
        await daemon.deliver(build_alert("CanaryUnknown", "no-such-service"))

        await eventually(is_in_doubt)
        assert "CanaryDown" not in await read_status()
