"""The release of tests/data/release with real requests: v4.0.0-ga fails at 25%, and v4.0.1-ga becomes the stable
version.

tests/component/release/stage_driver/test_documented_release.py tests the other stages.
"""

import contextlib
import time
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from daemon.sandbox.demo import application
from daemon.sandbox.demo.load import Load
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.prometheus import Workload
from tests.e2e.discovered_canary_setup import CAPTAIN, IN_FLIGHT, Lab, start_stack
from tests.support.builders.error_rate_check import ERROR_RATE, SERIES
from tests.support.builders.objects import Json
from tests.support.cluster import documented_release
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.documented_release import CANARY, FIXED, NAME, NEW, OLD, STABLE
from tests.support.cluster.kubernetes_calls import MERGE, call

pytestmark = pytest.mark.e2e

NAMESPACE = "production"
STAGES = {0: "500ms", 5: "1s", 25: "1h", 50: "1s"}
"""A person ends the stage of 25% for the second version, so that the first one has enough time to fail."""
CLUSTERS = {f"{NAME}|canary": NEW, CANARY: NEW, f"{NAME}|stable": OLD, NAME: OLD}
"""Clusters of Envoy do not follow pods. The same process always serves a cluster."""
ROUTES = [(f"{kind.lower()}s", name) for kind, name in documented_release.ROUTES]
API, INTERNAL = "api.summit.internal", "internal.summit.internal"
USERS: Mapping[str, tuple[str, dict[str, str]]] = {
    "ordinary": (API, {}),
    "x-canary": (API, {"x-canary": "true"}),
    "opt-in": (API, {"X-Canary-Opt-In": "true"}),
    "internal": (INTERNAL, {"X-Summit-Employee": "true"}),
}


def configured(ports: Mapping[str, int]) -> Json:
    return {
        # In this test, the criteria end the stage, and not the alerts.
        "policy": {
            "stages": [{"weight": weight, "soak": soak} for weight, soak in STAGES.items()],
            "promotion": {"approval": "required"},
            "rules": [{"match": ['alertname=~".+"'], "action": "ignore"}],
        },
        "proof": {"prometheus_query": f"sum(rate({SERIES}}}[3s]))"},
        "gates": {
            "retry_interval": "200ms", "recheck_interval": "300ms", "stage_driver_interval": "300ms",
            "stage_driver_failure_threshold": 3,
            "checks": {
                "smoke": {"kind": "http", "url": f"http://127.0.0.1:{ports[NEW]}/"},
                "error-rate": {"kind": "promql", "query": ERROR_RATE, "max": 0.05},
            },
            "profiles": {"default": {"pre_rollout": ["smoke"], "rollout": ["error-rate"]}},
        },
    }  # fmt: skip


@contextlib.asynccontextmanager
async def requests(lab: Lab) -> AsyncIterator[dict[str, Load]]:
    """Send requests of all kinds of users continuously."""
    async with contextlib.AsyncExitStack() as stack:
        loads = {}
        for who, (host, headers) in USERS.items():
            load = Load(lab.envoy.url, host, 10.0 if headers else 60.0, headers=headers)
            loads[who] = await stack.enter_async_context(load)
        yield loads


async def until_weight(lab: Lab, wanted: int) -> None:
    def weight() -> int:
        rule = lab.route("virtualservices", NAME, NAMESPACE)["spec"]["http"][1]
        return int(rule["route"][1]["weight"])

    await lab.until(lambda: weight() == wanted, f"the canary at {wanted}%", within=25)


async def until_only_stable(lab: Lab, loads: Mapping[str, Load]) -> None:
    """Wait until no active route leads to the canary. Then no user gets a response from it."""

    def closed() -> bool:
        found = {name: documented_release.rules(lab.route(kind, name, NAMESPACE)) for kind, name in ROUTES}
        return not documented_release.has_path_to_canary(found)

    await lab.until(closed, "no path to the canary")
    for kind, name in ROUTES:
        await lab.in_force(kind, name, NAMESPACE)
    since = time.time() + IN_FLIGHT
    await lab.until(
        lambda: all(load.tally.sent_after(since, OLD) > 5 for load in loads.values()), "answers of the stable version"
    )
    for who, load in loads.items():
        assert load.tally.sent_after(since, NEW) == 0, who


@contextlib.asynccontextmanager
async def api_session(lab: Lab) -> AsyncIterator[aiohttp.ClientSession]:
    """The options of commands for the person who deploys."""
    kubeconfig = yaml.safe_load(lab.api.kubeconfig(lab.folder / "helm.kubeconfig", user=CAPTAIN).read_text("utf-8"))
    headers = {"Authorization": f"Bearer {kubeconfig['users'][0]['user']['token']}"}
    async with aiohttp.ClientSession(lab.api.url, headers=headers) as session:
        yield session


async def apply(http: aiohttp.ClientSession, **values: Any) -> None:
    """Deploy again with server-side apply. There is no conflict if Pullback owns no field."""

    async def given_up() -> bool:
        return not await documented_release.list_owned_objects(http, NAMESPACE)

    await eventually(given_up, within=20, every=0.1)
    assert await documented_release.apply(http, NAMESPACE, documented_release.rendered(**values)) == {}


async def test_the_documented_release_fails_at_25_percent_and_its_correction_becomes_stable(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    workloads = tuple(
        Workload(cluster, NAMESPACE, CANARY if version == NEW else STABLE, NAME, version)
        for cluster, version in CLUSTERS.items()
    )
    given: Any = {"clusters": CLUSTERS, "namespaces": [NAMESPACE], "configured": configured, "workloads": workloads}
    async with (
        start_stack(tmp_path, alerting_binaries, versions=(OLD, NEW), **given) as lab,
        api_session(lab) as http,
    ):
        assert await documented_release.apply(http, NAMESPACE, documented_release.rendered(weight=0)) == {}
        for kind, name in ROUTES:
            await lab.in_force(kind, name, NAMESPACE)
        async with requests(lab) as loads:
            await fails_at_25_percent(lab, loads)
            await apply(http, weight=0)
            await until_only_stable(lab, loads)
            await application.set_behaviour(lab.session, lab.ports[NEW], application.Behaviour())
            await apply(http, weight=0, canary=FIXED)
            await becomes_stable(lab, http, loads)
            await apply(http, weight=0, stable=FIXED, canary=FIXED)
            await until_only_stable(lab, loads)


async def fails_at_25_percent(lab: Lab, loads: Mapping[str, Load]) -> None:
    # Opt-in users get stable until the smoke test has passed, which is before the first weight.
    await lab.until(lambda: loads["ordinary"].tally.sent_after(0, NEW) > 0, "the first weight", within=25)
    since = time.time()
    await until_weight(lab, 25)
    await lab.until(
        lambda: all(one.tally.sent_after(since, NEW) > 5 for one in loads.values()), "answers of the canary"
    )
    for who, load in loads.items():
        assert load.tally.failed == 0, who
        assert (load.tally.sent_after(since, OLD) == 0) is (who != "ordinary"), who
    await application.set_behaviour(lab.session, lab.ports[NEW], application.Behaviour(error_ratio=0.3))
    await lab.until(lambda: lab.status(NAMESPACE, NAME).get("phase") == "Proved", "its rollback to be proved")
    await until_only_stable(lab, loads)
    (record,) = lab.api.list("rollbacks", NAMESPACE)
    assert (record["spec"]["trigger"], record["status"]["version"]) == ("Criteria", NEW)
    assert "3 times in a row at 25%" in record["spec"]["reason"]


async def end_soak(lab: Lab, http: aiohttp.ClientSession) -> None:
    """Set the weight as ``pullback promote --weight 50`` does. The command itself needs several seconds of CPU time."""
    records = lab.api.list("canaryrevisions", NAMESPACE)
    (revision,) = [one["status"]["revision"] for one in records if one["status"]["phase"] == "Analysing"]
    said = {"advance-to": "50", "advance-by": CAPTAIN, "advance-revision": revision}
    annotations = {f"pullback.dev/{key}": value for key, value in said.items()}
    path = f"{documented_release.COLLECTIONS['VirtualService'].format(NAMESPACE)}/{NAME}"
    status, answer = await call(http, "PATCH", path, {"metadata": {"annotations": annotations}}, MERGE)
    assert status == 200, answer


async def becomes_stable(lab: Lab, http: aiohttp.ClientSession, loads: Mapping[str, Load]) -> None:
    started = time.time()
    await lab.until(lambda: lab.status(NAMESPACE, NAME).get("phase") == "Completed", "the rollback to end")
    await until_weight(lab, 25)
    await end_soak(lab, http)
    await until_weight(lab, 50)
    await lab.until(
        lambda: all(load.tally.sent_after(started, NEW) > 5 for load in loads.values()), "answers of the canary"
    )
    here = (NAME, "-n", NAMESPACE)
    await lab.as_captain("approve", *here, "--reason", "all stages passed", "--yes")
    await until_weight(lab, 100)
    await lab.as_captain("finish", *here, "--yes", "--wait", "0")
    await until_only_stable(lab, loads)
    stable = lab.route("deployments", STABLE, NAMESPACE)["spec"]["template"]["spec"]["containers"][0]["image"]
    assert stable.endswith(FIXED)
