"""A dialog of the dashboard that outlasts its version, in the minute before real Flagger notices the next one."""

import datetime
import json
import shlex
import signal

import pytest

from tests.controllers.drivers import DRIVERS, Flagger
from tests.controllers.real_release import NAME, collection, now
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import get_canary
from tests.support.cluster.dashboard_setup import connect, serve
from tests.support.cluster.settings_setup import CONFIG_MAPS

CANARY = f"Canary/{NAME}"


class WithSettings(Flagger):
    """Its pods read a ConfigMap, whose data has characters that Go escapes."""

    async def install(self, release):
        document = {"metadata": {"name": "settings"}, "data": {"url": "https://a/?b&<c>", "name": "größer\u2028"}}
        await release.setup.create(CONFIG_MAPS, document)
        await super().install(release)

    def template(self, version):
        built = super().template(version)
        built["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
        return built


@pytest.fixture
async def release(start):
    """v9 has 25% of the requests, and Flagger's next interval is a minute away."""
    release = await start(WithSettings())
    await release.deploy("v9")
    await release.patch(CANARY, spec={"analysis": {"interval": "1m"}})

    async def has_new_schedule():
        """Its first run comes at once. Before it, the interval was 10 s."""
        calls = (await get_canary(release.daemon, release.namespace, NAME))["hooks"]
        return (now() - max(datetime.datetime.fromisoformat(call["at"]) for call in calls)).total_seconds() > 12

    await eventually(has_new_schedule, every=0.5)
    return release


async def test_the_old_dialog_is_refused_and_its_offer_protects_the_users(release, cluster, pullback):
    async with serve(cluster.kubeconfig) as url, connect(url) as dashboard:

        async def read_page():
            async with dashboard.get(f"/api/v1/canaries/{release.namespace}/{NAME}") as response:
                page = await response.json()
            return page if page.get("record") else None

        seen = await eventually(read_page)
        asked = {"namespace": release.namespace, "name": NAME, "reason": "v9 fails", "revision": seen["release"]}
        async with dashboard.post("/api/v1/actions/rollback/preview", json=asked) as response:
            assert (seen["versionName"], response.status) == ("v9", 200), await response.text()

        template = release.driver.template("v10")
        await release.setup.merge(collection("Deployment"), NAME, {"spec": {"template": template}})
        await release.until(lambda: release.ready("v10") == 2 and not release.pods("v9"))
        async with dashboard.post("/api/v1/actions/rollback", json=asked) as response:
            refusal = await response.json()

    assert release.status(CANARY)["lastAppliedSpec"] == seen["revision"], "Flagger has not noticed v10"
    assert (response.status, "the canary has version v10 now" in refusal["error"]) == (409, True), refusal
    assert (release.of_kind("Rollback"), release.percent("v10")) == ([], 25)

    code, out, errors = await pullback(*shlex.split(refusal["offer"]["command"])[1:])
    assert code == 0, out + errors
    await release.until(lambda: release.percent("v1") == 100)
    (record,) = release.of_kind("Rollback")
    assert record["status"]["version"] == "v10", "its pods have had the requests, and the person has named it"


async def test_new_data_in_a_config_map_is_another_version(release):
    """Pullback must compute the same digest as Flagger, or it would refuse every confirmation."""
    (shown,) = json.loads(await release.command("status", "-o", "json"))["canaries"]
    await release.command("pause", "--revision", shown["release"])
    await release.setup.merge(CONFIG_MAPS, "settings", {"data": {"url": "https://b"}})
    await release.command("rollback", "--reason", "test", "--revision", shown["release"], exit_code=1)
    assert release.of_kind("Rollback") == []


@pytest.mark.parametrize("name", ["argo-istio", "argo-workload-ref", "none-istio"])
async def test_a_confirmation_ends_with_its_version_under_every_controller(start, pullback, name):
    release = await start(DRIVERS[name])
    await release.deploy("v9")
    (shown,) = json.loads(await release.command("status", "-o", "json"))["canaries"]
    assert shown["pending"] is None
    await release.command("resume", "--revision", shown["release"])
    if release.driver.program:
        release.controller.send_signal(signal.SIGSTOP)
    await release.driver.deploy(release, "v10")
    code, _, errors = await pullback(
        "rollback", NAME, "-n", release.namespace, "--reason", "test", "--revision", shown["release"]
    )
    assert (code, "the canary has version v10" in errors, release.of_kind("Rollback")) == (1, True, []), errors
