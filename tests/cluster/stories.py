"""Releases in which people take several steps. Each story asserts what its users get."""

import asyncio
import collections
import datetime
import functools
import json

from tests.cluster import controllers, manifests
from tests.cluster.commands import run
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.target import ClusterError
from tests.cluster.waiting import until
from tests.support.docs.guide_pipeline import GuidePipeline

ALERT = "CanaryApplicationErrors"
FIX, GOOD = "v3", "v1-1"
ENFORCED_PROFILE = {
    "enforce": True,
    "stages": [{"weight": weight, "soak": "15s"} for weight in (0, 5, 25, 50)],
    "promotion": {"approval": "required"},
}


def unexplained_failures(users, faulty_version=None):
    """Counts the failed requests by time and status, except for the errors of the version with the fault."""
    failed = (one for one in users.answers if one.failed and (one.status, one.version) != (500, faulty_version))
    return collections.Counter(
        (f"{datetime.datetime.fromtimestamp(one.sent, datetime.UTC):%T}", one.status) for one in failed
    )


async def fire_alert(api, **labels):
    found = await api.call("GET", "/api/v1/pods?labelSelector=app.kubernetes.io/name=alertmanager")
    if not found["items"]:
        raise ClusterError("this test needs the Prometheus operator, with Prometheus and Alertmanager")
    now = datetime.datetime.now(datetime.UTC)
    alert = {
        "labels": {"alertname": ALERT, "severity": "critical", "namespace": api.namespace, **labels},
        "startsAt": now.isoformat(),
        "endsAt": (now + datetime.timedelta(minutes=6)).isoformat(),
    }
    # Pullback polls only the alerts that have the external label of its Prometheus.
    prometheus = (await api.call("GET", "/apis/monitoring.coreos.com/v1/prometheuses"))["items"][0]["metadata"]
    alert["labels"]["prometheus"] = f"{prometheus['namespace']}/{prometheus['name']}"
    for pod in (one["metadata"] for one in found["items"]):
        address = api.path("v1", "Pod", f"{pod['name']}:9093", pod["namespace"])
        await api.call("POST", f"{address}/proxy/api/v2/alerts", [alert])


async def hotfix(runner, name, *, controller, is_alert_first):
    """Stable fails, and an alert about the whole application fires until the fix has replaced it."""
    scenario = Scenario("slow-start", controller, stable_behavior="errors")
    release = controllers.BY_NAME[controller](runner.api, name, scenario)
    await release.create()
    async with runner.users(name) as users:
        await runner.installation.protect(name)
        if is_alert_first:
            await fire_alert(runner.api, app=name)
            await asyncio.sleep(10)
        deployment = asyncio.create_task(release.deploy())
        if not is_alert_first:
            await until(lambda: runner.api.pods(name, NEW), "a pod of the fix")
            await asyncio.sleep(6)
            await fire_alert(runner.api, app=name)
        await deployment
        await until(lambda: users.get_only(NEW, 5), "the promotion of the fix", scenario.seconds)
    assert "add-alert-pause" in await runner.installation.log(name), "the alert has not reached Pullback"
    assert any(one.failed for one in users.answers)
    assert not unexplained_failures(users, STABLE)


async def by_replicas(runner, name):
    """The canary of the Kubernetes documentation shares its Service with stable."""
    api, scenario = runner.api, Scenario("errors", "none")
    stable, canary = (
        manifests.deployment(app, manifests.pod_template(name, app, scenario, api.target.service_image, version))
        for app, version in ((name, STABLE), (f"{name}-canary", NEW))
    )
    canary["metadata"]["annotations"] = {"pullback.dev/stable-workload": name}
    service = manifests.service(name, name)
    service["spec"]["selector"] = {manifests.RELEASE_LABEL: name}
    for body in (stable, service, manifests.ingress_route(name, "Service")):
        await api.create(body)
    async with runner.users(name) as users:
        await api.create(canary)
        await until(lambda: any(one.failed for one in users.answers), "a failed request")
        await runner.installation.command("rollback", f"{name}-canary", "--reason=errors")
        await until(lambda: users.get_only(STABLE, 10), "answers of only stable", 20)
    assert not unexplained_failures(users, NEW)


class HelmRelease:
    """The chart has both versions and the weight. The route of the staff is a separate object."""

    def __init__(self, runner, name):
        self.api, self.name, self.report = runner.api, name, runner.report
        self.staff = f"{name}-staff"

    async def upgrade(self, *values, options=()):
        self.report(f"{self.name}: helm upgrade {' '.join(values)}")
        command = ("upgrade", self.name, "tests/cluster/chart", f"--namespace={self.api.namespace}", "--reuse-values")
        await run(self.api.target, "helm", *command, "--wait", *options, *(f"--set={one}" for one in values))

    async def install(self, annotations, *values, fault="errors"):
        image, pods = self.api.target.service_image, {}
        for version, behavior in ((STABLE, ""), (NEW, fault), (FIX, "")):
            pods[version] = manifests.pod_template("", "", Scenario(behavior, "none"), image, version)["spec"]
        documents = f"--set-json=pods={json.dumps(pods)}", f"--set-json=annotations={json.dumps(annotations)}"
        await self.upgrade(f"router={self.api.target.router}", *values, options=("--install", *documents))
        if self.api.target.router != "traefik-nginx":  # the chart has the main Ingress
            for body in self.api.router.entries(self.name):
                await self.api.create(body)

    async def add_staff_route(self):
        await self.api.create(self.api.router.direct_route(self.staff, f"{self.name}-canary"))


def has_share(users, version, percent):
    latest = users.answers[-4 * users.rate :]
    return abs(100 * sum(one.version == version for one in latest) / len(latest) - percent) <= 3


async def run_pipeline_of_guide(runner, name):
    """A good version, a failing one and its fix, with steps of ten seconds."""
    helm, target = HelmRelease(runner, name), runner.target
    await helm.install({})
    good = manifests.pod_template("", "", Scenario("", "none"), target.service_image, GOOD)["spec"]
    await helm.upgrade(options=[f"--set-json=pods.{GOOD}={json.dumps(good)}"])
    pipeline = GuidePipeline(name, runner.api.namespace, context=target.context, kubeconfig=target.kubeconfig, pause=10)
    async with runner.users(name) as users:
        await runner.installation.protect(name)
        for version, expected_code, serving in ((GOOD, 0, GOOD), (NEW, 1, GOOD), (FIX, 0, FIX)):
            code, output = await pipeline.run(version)
            runner.report(f"{name}: the pipeline of {version} exited with {code}:\n{output}")
            assert code == expected_code
            await until(functools.partial(users.get_only, serving, 5), f"answers of only {serving}", 30)
            assert [pod["metadata"]["name"] for pod in list_stable_pods(runner.api, name, NEW)] == []
    runner.report(f"{name}: {sum(answer.failed for answer in users.answers)} of {len(users.answers)} requests failed")
    assert not unexplained_failures(users, NEW)


def list_stable_pods(api, name, version):
    wanted = {"app": name, "track": "stable", "version": version}.items()
    return [pod for pod in api.objects("Pod").values() if wanted <= pod["metadata"]["labels"].items()]


async def release_with_helm(runner, name, *, is_staged):
    """A failing version, its fix through all stages, and the promotion as docs/how-to/without-controller.md has it."""
    helm, command = HelmRelease(runner, name), runner.installation.command
    annotations = {"pullback.dev/stage-driver": "true", "pullback.dev/profile": "enforced"} if is_staged else {}
    await helm.install(annotations, "canary.enabled=true")
    async with runner.users(name) as users:
        await runner.installation.protect(name)
        await helm.add_staff_route()
        async with runner.users(helm.staff, rate=5) as staff:
            await helm.upgrade(f"canary.tag={NEW}", "canary.weight=5")
            await until(lambda: any(one.failed for one in staff.answers), "a failed request")
            await until(lambda: runner.api.has_rollback(name), "the rollback")
            await until(lambda: users.get_only(STABLE, 8) and staff.get_only(STABLE, 8), "answers of only stable", 20)

            await helm.upgrade(f"canary.tag={FIX}", "canary.weight=0")
            await until(lambda: staff.get_only(FIX, 2), "the internal stage", 60)
            for weight in (5, 25, 50, 100):
                if not is_staged:
                    await helm.upgrade(f"canary.weight={weight}")
                elif weight == 100:
                    await asyncio.sleep(20)
                    assert has_share(users, FIX, 50), "the promotion has not waited for its approval"
                    await command("approve", name, "--reason=tested", "--yes")
                await until(lambda weight=weight: has_share(users, FIX, weight), f"{weight}% for the fix", 120)

            await command("finish", name, "--yes")
            await helm.upgrade(f"image.tag={FIX}", "canary.weight=0")
            await helm.upgrade("canary.enabled=false")
            await asyncio.sleep(10)
    assert users.get_only(FIX, 15)
    assert staff.get_only(FIX, 5)
    assert not unexplained_failures(users, NEW)
    assert not unexplained_failures(staff, NEW)
