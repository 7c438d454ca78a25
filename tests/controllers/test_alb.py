"""A real Argo Rollouts with two Ingresses of an ALB. No load balancer runs, and Argo Rollouts verifies no weight."""

import asyncio
import contextlib

import pytest

from tests.controllers.drivers import ALB_INGRESSES, CANARY, ROLLOUT, STABLE, Argo
from tests.controllers.real_release import collection
from tests.support.cluster import kubectl
from tests.support.traffic import alb_evaluator

pytestmark = pytest.mark.timeout(400)
EACH_LAYOUT = pytest.mark.parametrize("router", ["alb", "alb-ping-pong"])
_ADMISSION = "/apis/admissionregistration.k8s.io/v1"


def read_percents(release, service=CANARY, headers=None):
    """What the Service gets at each Ingress."""
    documents = {name: release.objects[f"Ingress/{name}"] for name in ALB_INGRESSES}
    answers = (alb_evaluator.answer(document, f"{name}.example", "/", headers) for name, document in documents.items())
    return [round(100 * answer[service]) for answer in answers]


@contextlib.asynccontextmanager
async def refusing(release, ingress, only=""):
    """As an admission webhook that is down for a moment. With ``only``, it refuses just that field manager."""
    name = release.namespace
    rule = {"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["UPDATE"], "resources": ["ingresses"]}
    allows = f"object.metadata.namespace != '{name}' || object.metadata.name != '{ingress}'"
    allows += f" || !object.metadata.managedFields.exists(one, one.manager == '{only}')" if only else ""
    specs = {
        "validatingadmissionpolicies": {
            "matchConstraints": {"resourceRules": [rule]},
            "validations": [{"expression": allows}],
        },
        "validatingadmissionpolicybindings": {"policyName": name, "validationActions": ["Deny"]},
    }
    for plural, spec in specs.items():
        await release.setup.create(f"{_ADMISSION}/{plural}", {"metadata": {"name": name}, "spec": spec})
    with pytest.raises(AssertionError, match="denied"):  # noqa: PT012 - the policy takes a moment to apply
        for number in range(100):
            path = f"{ingress}?dryRun=All&fieldManager={only or 'probe'}"
            async with release.setup.http.patch(
                f"{collection('Ingress').format(name)}/{path}",
                json={"metadata": {"labels": {"try": str(number)}}},
                headers={"Content-Type": "application/merge-patch+json"},
            ) as answer:
                assert answer.ok, await answer.text()
            await asyncio.sleep(0.3)
    yield
    for plural in specs:
        (await release.setup.http.delete(f"{_ADMISSION}/{plural}/{name}")).release()


async def start_release(start, driver, **settings):
    release = await start(driver, **settings)
    await release.deploy("v2")
    await release.until(lambda: max(read_percents(release)) == min(read_percents(release)))
    return release


async def break_one_stable_pod(release):
    release.broken.add(release.pods("v1")[0]["metadata"]["name"])
    await release.until(lambda: release.ready("v1") == 3)


@EACH_LAYOUT
async def test_pullback_writes_the_ingress_that_argo_rollouts_skips_after_a_failed_write(start, router):
    release = await start_release(start, Argo(router, abortScaleDownDelaySeconds=30))

    async with refusing(release, "internal"):
        assert await release.alert() == "alert-fires"
        await release.until(lambda: read_percents(release) == [0, 25] and release.condition("Escalated"))
        assert "All requests go to stable" not in " ".join((await release.command("status")).split())
        assert not release.condition("Proved")

    await release.until(lambda: read_percents(release) == [0, 0] and release.condition("Proved"))


async def test_a_write_of_pullback_does_not_make_argo_rollouts_skip_the_next_ingress(start):
    release = await start_release(start, Argo("alb"))
    await break_one_stable_pod(release)

    async with refusing(release, "internal", only="pullback"):
        assert await release.alert() == "alert-fires"
        await release.until(lambda: read_percents(release) == [0, 25])
        release.broken.clear()
        await release.until(lambda: read_percents(release) == [0, 0])


@EACH_LAYOUT
async def test_one_unready_stable_pod_does_not_keep_the_weight(start, router):
    release = await start_release(start, Argo(router))
    await break_one_stable_pod(release)

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Proved"))
    assert read_percents(release) == [0, 0]
    release.broken.clear()
    await release.deploy("v3")
    await release.until(lambda: read_percents(release) == [25, 25])


async def test_the_commands_of_plan_work_without_the_daemon_and_with_an_unready_stable_pod(start, cluster):
    release = await start_release(start, Argo("alb-ping-pong"))
    await release.stop_daemon()
    await break_one_stable_pod(release)

    code, output = await kubectl.run(cluster, f"set -e\n{await release.command('plan')}")

    assert code == 0, output
    await release.until(lambda: release.status(ROLLOUT).get("phase") == "Degraded" and not any(read_percents(release)))


async def test_after_a_promotion_with_ping_pong_the_other_service_is_the_canary(start):
    release = await start_release(start, Argo("alb-ping-pong"))
    await release.promote("v2")
    await release.deploy("v3")
    await release.until(lambda: read_percents(release, STABLE) == [25, 25])
    release.broken.add(release.pods("v2")[0]["metadata"]["name"])
    await release.until(lambda: release.ready("v2") == 3)

    await release.command("rollback", "--reason", "errors")

    await release.until(lambda: release.percent("v3") == 0)
    assert read_percents(release, CANARY) == [100, 100]


async def test_a_header_route_is_closed_and_serves_the_next_version(start):
    header = {"name": "testers", "match": [{"headerName": "x-test", "headerValue": {"exact": "1"}}]}
    steps = [{"setWeight": 25}, {"setHeaderRoute": header}, {"pause": {}}]
    release = await start(Argo("alb", steps=steps, trafficRouting={"managedRoutes": [{"name": "testers"}]}))

    def testers():
        return read_percents(release, headers={"x-test": "1"})

    await release.driver.deploy(release, "v2")
    await release.until(lambda: testers() == [100, 100] and release.revision("v2").get("phase") == "Analysing")

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    assert testers() == [0, 0]
    await release.driver.deploy(release, "v3")
    await release.until(lambda: testers() == [100, 100] and read_percents(release) == [25, 25])


async def test_with_stickiness_the_proof_waits_for_the_end_of_the_pods(start):
    sticky = {"alb": {"stickinessConfig": {"enabled": True, "durationSeconds": 3600}}}
    release = await start_release(start, Argo("alb-ping-pong", trafficRouting=sticky))

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Proved"))
    assert (read_percents(release), release.ready("v2")) == ([0, 0], 0)
    assert "unknown: the sessions" in str(release.of_kind("Rollback")[0]["status"]["proof"])
