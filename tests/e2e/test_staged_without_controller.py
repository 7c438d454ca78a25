"""Two staged releases that Pullback drives at the same time, with real Envoy and Prometheus.

The healthy one starts at 0% (only internal users, by a header), continues with 5%, 25% and 50%, waits for an approval,
and becomes the stable version. The other one fails its criteria at 25%, and its weight is set to 0, also for internal
users.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from daemon.sandbox.demo import application
from daemon.sandbox.demo.load import Load
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.prometheus import Workload
from tests.e2e.discovered_canary_setup import CAPTAIN, IN_FLIGHT, STABLE, Lab, between, http_route, start_stack
from tests.support.builders import objects as builders
from tests.support.builders.error_rate_check import ERROR_RATE, SERIES
from tests.support.builders.objects import Json

pytestmark = pytest.mark.e2e

SHOP = "summit"
SOUND, FRAIL = "sound", "frail"
"""The healthy release uses Istio, the failing one the Gateway API."""
NEW = {SOUND: "v4", FRAIL: "v5"}
STAGES = [(0, "500ms"), (5, "2s"), (25, "2s"), (50, "2s")]
BREAKS_AT = 25
ENDLESS = [(weight, "1h" if weight == BREAKS_AT else soak) for weight, soak in STAGES]
"""A long soak time, so that the criteria end this stage."""
RATE, INTERNAL_RATE = 60.0, 10.0
INTERNAL = "X-Summit-Employee"
ERRORS = 0.3
"""The fraction of errors of the failing version. The criterion allows 0.05."""


def staged(stages: list[tuple[int, str]], **more: Any) -> Json:
    listed = [{"weight": weight, "soak": soak} for weight, soak in stages]
    return {"pre_rollout": ["smoke"], "rollout": ["error-rate"], "stages": listed, **more}


def configured(ports: Mapping[str, int]) -> Json:
    """Return stages in seconds instead of minutes, and short intervals."""
    return {
        # The alert rules also apply to these releases. This test ignores their alerts, so that only the criteria can
        # cause the rollback.
        "policy": {
            "promotion": {"approval": "required"},
            "rules": [{"match": ['alertname=~".+"'], "action": "ignore"}],
        },
        "proof": {"prometheus_query": f"sum(rate({SERIES}}}[3s]))"},
        "gates": {
            "retry_interval": "200ms", "recheck_interval": "300ms", "stage_driver_interval": "300ms",
            "stage_driver_failure_threshold": 3,
            "checks": {
                "smoke": {"kind": "http", "url": f"http://127.0.0.1:{ports[NEW[SOUND]]}/"},
                "error-rate": {"kind": "promql", "query": ERROR_RATE, "max": 0.05},
            },
            "profiles": {"default": staged(STAGES), FRAIL: staged(ENDLESS)},
        },
    }  # fmt: skip


def virtual_service(name: str, host: str) -> Json:
    stable, canary = ({"destination": {"host": f"{name}-{side}"}} for side in ("stable", "canary"))
    rules = [
        {"match": [{"headers": {INTERNAL.lower(): {"exact": "true"}}}], "route": [canary]},
        {"route": [{**stable, "weight": 100}, {**canary, "weight": 0}]},
    ]
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": SHOP, "name": name, "annotations": {"pullback.dev/stage-driver": "true"}},
        "spec": {"hosts": [host], "http": rules},
    }


def host(name: str) -> str:
    return f"{name}.summit.example"


def release(lab: Lab) -> None:
    for name, version in NEW.items():
        lab.api.create(builders.deployment(SHOP, f"{name}-stable", version=STABLE), manager="helm")
        lab.api.create(builders.deployment(SHOP, f"{name}-canary", version=version), manager="helm")
    lab.api.create(virtual_service(SOUND, host(SOUND)), manager="helm")
    rules: list[Json] = [
        {"matches": [{"headers": [{"name": INTERNAL, "value": "true"}]}],
         "backendRefs": [{"name": f"{FRAIL}-canary", "port": 80}]},
        {"backendRefs": between(f"{FRAIL}-canary", f"{FRAIL}-stable", 0)},
    ]  # fmt: skip
    route = http_route(SHOP, FRAIL, host(FRAIL), *rules, stage_driver="true", profile=FRAIL)
    lab.api.create(route, manager="helm")


def weight(lab: Lab, name: str) -> int:
    """Return the canary weight in the routes, in percent."""
    if name == SOUND:
        _, rule = lab.route("virtualservices", SOUND, SHOP)["spec"]["http"]
        return int(rule["route"][1]["weight"])
    _, rule = lab.route("httproutes", FRAIL, SHOP)["spec"]["rules"]
    return int(rule["backendRefs"][1]["weight"])


def climbed(lab: Lab, name: str) -> list[int]:
    """Return the weights in the timeline of the revision."""
    records = [one for one in lab.api.list("canaryrevisions", SHOP) if one["spec"]["canaryRef"]["name"] == name]
    return [int(one["weight"]) for record in records for one in record["status"].get("weights", [])]


async def until_weight(lab: Lab, name: str, wanted: int, within: float = 25.0) -> None:
    await lab.until(lambda: weight(lab, name) == wanted, f"{name} at {wanted}%", within=within)
    print(f"{name} at {wanted}%")


async def test_the_healthy_release_is_promoted_and_the_failing_one_is_set_to_zero(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    clusters = {f"{name}-canary": version for name, version in NEW.items()}
    clusters |= {f"{name}-stable": STABLE for name in NEW}
    workloads = tuple(Workload(one, SHOP, one, one, version) for one, version in clusters.items())
    given: Any = {"clusters": clusters, "namespaces": [SHOP], "configured": configured, "workloads": workloads}
    async with start_stack(tmp_path, alerting_binaries, **given) as lab:
        release(lab)
        await lab.in_force("virtualservices", SOUND, SHOP)
        await lab.in_force("httproutes", FRAIL, SHOP)
        async with (
            audience(lab, SOUND) as (sound, sound_internal),
            audience(lab, FRAIL) as (frail, frail_internal),
            asyncio.TaskGroup() as both,
        ):
            both.create_task(goes_to_all_of_it(lab, sound))
            both.create_task(goes_to_zero(lab, frail, frail_internal))
    for load in (sound, sound_internal):
        assert load.tally.failed == 0, load.tally.by_version_and_status
    first_weight_at = next(iter(sound.tally.of(NEW[SOUND]))).sent_at
    assert sound_internal.tally.share(NEW[SOUND], since=first_weight_at + IN_FLIGHT) == 1, "internal users are first"


@contextlib.asynccontextmanager
async def audience(lab: Lab, name: str) -> AsyncIterator[tuple[Load, Load]]:
    """Send requests of ordinary and of internal users."""
    async with (
        Load(lab.envoy.url, host(name), RATE) as everybody,
        Load(lab.envoy.url, host(name), INTERNAL_RATE, headers={INTERNAL: "true"}) as internal,
    ):
        yield everybody, internal


async def goes_to_all_of_it(lab: Lab, load: Load) -> None:
    await until_weight(lab, SOUND, 50)
    reached = time.time()
    # The soak time at 50% has passed, and only the approval is missing.
    await asyncio.sleep(4)
    assert weight(lab, SOUND) == 50
    assert 0.3 < load.tally.share(NEW[SOUND], since=reached + IN_FLIGHT) < 0.7
    said = await lab.as_captain("approve", SOUND, "-n", SHOP, "--reason", "soaked well", "--yes")
    assert CAPTAIN in str(said)
    await until_weight(lab, SOUND, 100)
    await lab.in_force("virtualservices", SOUND, SHOP)
    since = time.time() + IN_FLIGHT
    await lab.until(lambda: sum(one.sent_at > since for one in load.tally.of(NEW[SOUND])) > 60, "answers at 100%")
    assert load.tally.sent_after(since, STABLE) == 0
    await lab.until(lambda: climbed(lab, SOUND) == [0, 5, 25, 50, 100], "the record to tell all weights")
    assert lab.status(SHOP, SOUND) == {}, "nobody took it back"


async def goes_to_zero(lab: Lab, load: Load, internal: Load) -> None:
    canary = f"{FRAIL}-canary"
    await until_weight(lab, FRAIL, BREAKS_AT)
    assert load.tally.failed == 0
    broken = application.Behaviour(error_ratio=ERRORS)
    await application.set_behaviour(lab.session, lab.ports[NEW[FRAIL]], broken)
    await lab.until(lambda: lab.status(SHOP, FRAIL).get("phase") == "Proved", "its rollback to be proved")
    first_bad = internal.tally.first_error_at(NEW[FRAIL])
    assert first_bad is not None
    # The routes were closed once before, until the smoke check had passed.
    left = next(one for one in lab.mesh.applied.values() if one.received_at > first_bad and canary not in one.reachable)
    print(f"{FRAIL}: from the first error to zero in Envoy {left.confirmed_at - first_bad:.1f} s")
    counted = await lab.sent_to(canary)
    seen = load.tally.total
    await lab.until(lambda: load.tally.total > seen + 100, "more answers")
    assert await lab.sent_to(canary) == counted
    for users in (load, internal):
        assert users.tally.sent_after(left.confirmed_at + IN_FLIGHT, NEW[FRAIL]) == 0
    assert weight(lab, FRAIL) == 0
    (record,) = [one for one in lab.api.list("rollbacks", SHOP) if one["spec"]["canaryRef"]["name"] == FRAIL]
    assert record["spec"]["trigger"] == "Criteria"
    assert f"3 times in a row at {BREAKS_AT}%" in record["spec"]["reason"]
    assert any("Prometheus: the canary's request rate is 0" in line for line in record["status"]["proof"])
    assert climbed(lab, FRAIL)[:3] == [0, 5, 25]
    await lab.until(
        lambda: lab.route("deployments", canary, SHOP)["spec"]["replicas"] == 0, "its pods to be taken down"
    )
