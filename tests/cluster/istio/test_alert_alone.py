"""A release without the detection: a check, employees, 5%, an alert, 0%, a page, the fix, and its approval.

Pullback has a sidecar. Flagger and Alertmanager have none. Without `protect`, only the alert rolls back.
"""

import asyncio
import time
from functools import partial

import pytest
import yaml

from tests.cluster import channels, controllers, manifests, routers
from tests.cluster.commands import run
from tests.cluster.istio import monitoring
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.stories import ENFORCED_PROFILE, FIX, HelmRelease, unexplained_failures
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

PROFILE = {"pullback.dev/profile": "process"}
WEIGHTS = (5, 25, 50)
STAGES = [{"weight": weight, "soak": f"{seconds}s"} for weight, seconds in ((0, 20), (5, 40), (25, 10), (50, 10))]
VALUES = {
    "config.gates.checks.health": {"kind": "http", "url": "http://$canary_service.$namespace/healthz"},
    "config.gates.profiles.process": ENFORCED_PROFILE | {"pre_rollout": ["health"], "stages": STAGES},
}


def build_rule(app):
    """A team's own rule. Its alert has no label that names the canary."""
    series = f'app="{app}",version="{NEW}"'
    failed, total = (f"sum(rate(http_requests_total{{{series}{more}}}[30s]))" for more in (',status=~"5.."', ""))
    labels = {"severity": "critical", "team": app}
    return {"alert": monitoring.ALERT, "expr": f"{failed} / {total} > 0.05", "labels": labels}


class WithHelm(HelmRelease):
    async def create(self):
        await self.install({"pullback.dev/stage-driver": "true", **PROFILE}, fault="")

    async def release(self, version):
        await self.upgrade("canary.enabled=true", f"canary.tag={version}", "canary.weight=0")

    async def finish(self, command):
        await until(lambda: self.api.weight(self.name) == 100, "100% for the fix")
        await command("finish", self.name, "--yes")
        await self.upgrade(f"image.tag={FIX}", "canary.weight=0")
        await self.upgrade("canary.enabled=false")


class WithFlagger(controllers.Flagger):
    interval = 10

    def __init__(self, runner, name):
        super().__init__(runner.api, name, Scenario("undisturbed", "flagger"))
        self.webhooks = []

    def spec(self):
        spec = super().spec() | {"service": {"port": 80, "targetPort": 8080, "delegation": True}}
        spec["analysis"] |= {"stepWeights": WEIGHTS, "maxWeight": WEIGHTS[-1], "webhooks": self.webhooks}
        return spec

    def annotated(self, canary):
        canary["metadata"]["annotations"] = PROFILE
        return canary

    def entries(self):
        employees = {
            "match": [{"headers": {"x-canary": {"exact": "true"}}}],
            "route": [{"destination": {"host": f"{self.name}-canary"}}],
        }
        rules = [employees, {"delegate": {"name": self.name}}]
        spec = {"hosts": [f"{self.name}.test"], "gateways": [routers.GATEWAY], "http": rules}
        return [manifests.resource(*self.router.kind, f"{self.name}-host", spec=spec)]

    async def create(self):
        printed = await run(self.api.target, "pullback", "hooks", f"--namespace={self.api.namespace}")
        self.webhooks = yaml.safe_load(printed)
        await super().create()

    async def release(self, version):
        await self.api.patch(*self.workload_kind, self.workload, template=self.template(version))

    async def finish(self, command):
        await until(self.has_promoted, "the promotion")


async def process(runner, name, *, tool):
    api, team = runner.api, tool(runner, name)

    async def reaches(weight):
        await until(lambda: api.weight(name) == weight, f"{weight}%")
        runner.report(f"{name}: {weight}%")

    await team.create()
    async with runner.users(name) as users:
        await team.release(NEW)
        async with runner.users(name, rate=5, version=NEW, is_employee=True) as employees:
            assert {one.version for one in users.answers} == {STABLE}, "employees come first"
            await reaches(5)
            await employees.request("/begin-errors", time.time())
            await reaches(0)
            await until(lambda: employees.get_only(STABLE, 15), "stable answers for employees", 30)
            assert users.get_only(STABLE, 10)
            assert monitoring.ALERT in str(await channels.received(api, name))
            assert await channels.messages(api, name)
            assert len(await channels.pages(api, name)) == 1

            await team.release(FIX)
            await until(lambda: employees.get_only(FIX, 2), "the fix to reach employees")
            assert users.get_only(STABLE, 10), "employees come first"
            for weight in WEIGHTS:
                await reaches(weight)
            await asyncio.sleep(30)
            assert api.weight(name) == WEIGHTS[-1], "the promotion waits for its approval"
            assert STABLE in {one.version for one in users.answers[-50:]}
            await runner.installation.command("approve", name, "--reason=tested", "--yes")
            await team.finish(runner.installation.command)
            await asyncio.sleep(10)
    assert users.get_only(FIX, 10)
    assert not unexplained_failures(users, NEW)
    assert not unexplained_failures(employees, NEW)


TOOLS = {"helm": WithHelm, "flagger": WithFlagger}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    async def run_all(names):
        async with prepared(target, report, installs=False, has_sidecars=True) as runner:
            await runner.installation.install(VALUES)
            await monitoring.start(runner.api, list(map(build_rule, names.values())))
            stories = (runner.run_story(one, partial(process, tool=TOOLS[one]), name) for one, name in names.items())
            return dict(zip(names, await asyncio.gather(*stories), strict=True))

    return asyncio.run(run_all({one: unique_name(one) for one in selected("alerted_tool")}))


@pytest.mark.parametrize("alerted_tool", TOOLS)
def test_users_get_only_the_failures_of_the_faulty_version(errors, alerted_tool):
    assert errors[alerted_tool] is None
