"""The longest callback of the event loop while a user changes an object that concerns ``COUNT`` others.

In each scenario, the canary of another namespace gets an alert directly after the change.
"""

import asyncio
import os
from collections.abc import Callable
from pathlib import Path

from tests.bench import timed_daemon
from tests.bench.cluster import INTRUDER, TEAM
from tests.bench.processes import NAMESPACE, Launcher, Process, launch
from tests.bench.results import Figure
from tests.bench.senders import burst, reasons, request
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.builders.tenant_objects import destination_rule, rollback, to, virtual_service
from tests.support.cluster.observed_cluster import within

COUNT = int(os.environ.get("PULLBACK_BENCH_OBJECTS", "1000"))
LIMIT_MS = 100
VICTIM = f"canary-0-canary.{NAMESPACE}"

Scenario = tuple[list[Json], Json]
"""The objects that exist at the start, and the object that the user creates and deletes."""


def route(name: str, *rules: list[Json]) -> Json:
    return within(INTRUDER, virtual_service(name, *({"route": backends} for backends in rules)))


def split(service: str, namespace: str = INTRUDER) -> list[Json]:
    return [to(f"{service}-canary.{namespace}", 5), to(f"{service}-stable.{namespace}", 95)]


def canaries(namespace: str) -> list[Json]:
    return [builders.canary(namespace, f"app-{n}") | {"status": builders.canary_status()} for n in range(COUNT)]


def one_rule_per_canary() -> Scenario:
    return canaries(TEAM), route("all", *([to(f"app-{n}-canary.{TEAM}")] for n in range(COUNT)))


def one_rule_for_all_canaries() -> Scenario:
    return canaries(TEAM), route("all", [to(f"app-{n}-canary.{TEAM}", 1) for n in range(COUNT)])


def many_hosts_for_all_canaries() -> Scenario:
    change = route("all", *([to(f"app-{n}-canary")] for n in range(COUNT)))
    change["spec"]["hosts"] = [f"{n}.example.com" for n in range(COUNT)]
    return canaries(INTRUDER), change


def one_deployment_for_all_canaries() -> Scenario:
    objects = canaries(INTRUDER)
    for canary in objects:
        canary["spec"]["targetRef"]["name"] = "web"
    return objects, builders.deployment(INTRUDER, "web")


def one_destination_rule_for_all_canaries() -> Scenario:
    objects = [route(f"app-{n}", [to("web", 5, f"v{n}-canary"), to("web", 95, "stable")]) for n in range(COUNT)]
    subsets = {f"v{n}-canary": f"v{n}" for n in range(COUNT)}
    return objects, within(INTRUDER, destination_rule("web", "web", **subsets))


def one_grant_for_all_routes() -> Scenario:
    source = {"group": "networking.istio.io", "kind": "VirtualService", "namespace": INTRUDER}
    grant = {
        "apiVersion": "gateway.networking.k8s.io/v1beta1",
        "kind": "ReferenceGrant",
        "metadata": {"namespace": TEAM, "name": "all"},
        "spec": {"from": [source], "to": [{"group": "", "kind": "Service"}]},
    }
    return [route(f"app-{n}", split(f"app-{n}", TEAM)) for n in range(COUNT)], grant


def many_routes_of_one_canary() -> Scenario:
    return [route(f"web-{n}", split("web")) for n in range(1, COUNT)], route(
        "more", [to("api-canary", 0), *split("web")]
    )


def routes_with_many_services() -> Scenario:
    change, *objects = (route(f"web-{k}", *(split(f"app-{k}-{n}") for n in range(COUNT))) for k in range(4))
    return objects, change


def many_rollbacks_of_one_canary() -> Scenario:
    objects = [rollback("web") | {"metadata": {"namespace": INTRUDER, "name": f"web-{n}"}} for n in range(COUNT)]
    return objects, route("web", split("web"))


def many_routes_to_a_foreign_canary() -> Scenario:
    return [route(f"to-{n}", [to(VICTIM)]) for n in range(COUNT)], route("more", [to(VICTIM)])


def large_routes_to_a_foreign_canary() -> Scenario:
    change, *objects = (route(f"to-{n}", *[[to(VICTIM)]] * 2 * COUNT) for n in range(4))
    return objects, change


def rollback_of_many_routes() -> Scenario:
    objects = [route("web", split("web")), *(route(f"web-{n}", split("web")) for n in range(1, COUNT))]
    return [*objects, builders.deployment(INTRUDER, "web-canary")], within(INTRUDER, rollback("web"))


def rollback_of_large_routes() -> Scenario:
    objects = [route("web", *[split("web")] * COUNT), route("web-2", *[[to("web-canary")]] * 2 * COUNT)]
    return [*objects, builders.deployment(INTRUDER, "web-canary")], within(INTRUDER, rollback("web"))


SCENARIOS: list[Callable[[], Scenario]] = [
    one_rule_per_canary,
    one_rule_for_all_canaries,
    many_hosts_for_all_canaries,
    one_deployment_for_all_canaries,
    one_destination_rule_for_all_canaries,
    one_grant_for_all_routes,
    many_routes_of_one_canary,
    many_rollbacks_of_one_canary,
    many_routes_to_a_foreign_canary,
    large_routes_to_a_foreign_canary,
    rollback_of_many_routes,
    rollback_of_large_routes,
    routes_with_many_services,
]


async def measure(folder: Path) -> list[Figure]:
    return [figure for build in SCENARIOS for figure in await measure_scenario(folder / build.__name__, build)]


async def measure_scenario(folder: Path, build: Callable[[], Scenario]) -> list[Figure]:
    objects, change = build()
    async with launch(folder) as launcher:
        api = await launcher.api(canaries=1, objects=objects)
        daemon = await launcher.daemon(module=timed_daemon.__name__)
        await daemon.wait_until_idle(0.4, attempts=10)
        answer_seconds = await _change_and_alert(launcher, api, daemon, change)
        lines = (folder / timed_daemon.LOG).read_text("utf-8").splitlines()
    longest = max(float(line.split()[0]) for line in lines)
    name = build.__name__.replace("_", " ")
    return [
        Figure("event-loop", f"{name}: longest callback", 1000 * longest, "ms", LIMIT_MS, "the limit", 1),
        Figure("event-loop", f"{name}: webhook sent → 200", 1000 * answer_seconds, "ms"),
    ]


async def _change_and_alert(launcher: Launcher, api: Process, daemon: Process, change: Json) -> float:
    metadata = change["metadata"]
    url = f"{api.url}/apis/{change['apiVersion']}/namespaces/{metadata['namespace']}/{change['kind'].lower()}s"
    async with launcher.http.post(url, json=change) as response:
        assert response.status == 201, await response.text()
    await asyncio.sleep(0.05)  # until the daemon has received the change
    answer = await burst(daemon, [request(builders.webhook(builders.alert(NAMESPACE, "canary-0")))])
    assert {action for action, _ in reasons(answer.bodies)} == {"ROLL_BACK"}, answer.bodies
    await daemon.wait_until_idle(0.4, attempts=10)
    async with launcher.http.delete(f"{url}/{metadata['name']}") as response:
        assert response.status == 200, await response.text()
    await daemon.wait_until_idle(0.4, attempts=10)
    return answer.seconds
