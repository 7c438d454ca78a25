"""Checks of kind job. The tests set the status that the Job controller would set."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Any

import pytest

from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckResult, CheckState, CheckTarget
from daemon.release.gates import checks
from daemon.release.gates.protocols import Check
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.util import errors
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.servers.check_setup import build_target, check_dependencies

Json = dict[str, Any]

JOBS = "/apis/batch/v1/namespaces/{}/jobs"
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"

TEMPLATE = """
apiVersion: batch/v1
kind: Job
metadata:
  name: ignored
  namespace: elsewhere
  labels: {team: shop}
spec:
  template:
    metadata:
      labels: {app: smoke-$name}
    spec:
      initContainers:
        - {name: wait, image: "busybox:1"}
      containers:
        - name: smoke
          image: busybox:1
          command: [sh, -c, 'curl -fsS "http://$canary_service.$namespace/$HOME" && echo $$name']
          env:
            - {name: PULLBACK_NAME, value: forged}
            - {name: OWN, value: "${weight}%"}
"""


@contextlib.asynccontextmanager
async def build_check(cluster: Cluster, **options: Any) -> AsyncIterator[Check]:
    async with check_dependencies(kubeconfig=cluster.kubeconfig) as dependencies:
        entry = {"kind": "job", "config_map": "smoke", "timeout": "20s", **options}
        yield checks.build({"smoke": entry}, dependencies)["smoke"]


async def create_release(setup: CanarySetup, template: str = TEMPLATE, **changes: Any) -> CheckTarget:
    """Create a canary, and the template of its Job in a ConfigMap."""
    await setup.add_canary()
    data = {"job.yaml": template}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "smoke"}, "data": data}
    await setup.create(CONFIG_MAPS, config_map)
    canary = await setup.get(CANARIES, "podinfo")
    return build_target(
        "registry.example/podinfo:v2", "registry.example/proxy:1",
        ref=CanaryRef(setup.namespace, "podinfo"), uid=canary["metadata"]["uid"], **changes,
    )  # fmt: skip


async def jobs(setup: CanarySetup) -> list[Json]:
    async with setup.http.get(JOBS.format(setup.namespace)) as response:
        items: list[Json] = (await response.json())["items"]
        return items


async def wait_for_job(setup: CanarySetup) -> Json:
    """Wait for the only Job."""
    (job,) = await eventually(lambda: jobs(setup))
    found: Json = job
    return found


async def finish_job(setup: CanarySetup, job: Json, *, succeeded: bool) -> None:
    """Write the status of a finished Job, as the Job controller does. The API server requires all of these fields."""
    at = "2026-05-01T12:00:00Z"
    if succeeded:
        kinds, more = ("SuccessCriteriaMet", "Complete"), {"succeeded": 1, "completionTime": at}
        cause = {"reason": "CompletionsReached", "message": "Reached expected number of succeeded pods"}
    else:
        kinds, more = ("FailureTarget", "Failed"), {"failed": 1}
        cause = {"reason": "BackoffLimitExceeded", "message": "Job has reached the specified backoff limit"}
    conditions = [
        {"type": kind, "status": "True", "lastTransitionTime": at, "lastProbeTime": at, **cause} for kind in kinds
    ]
    status = {"startTime": at, "conditions": conditions, "uncountedTerminatedPods": {}, "ready": 0, **more}
    await setup.merge(JOBS, f"{job['metadata']['name']}/status", {"status": status})


async def run(check: Check, target: CheckTarget, setup: CanarySetup, *, succeeded: bool) -> CheckResult:
    async with asyncio.TaskGroup() as group:
        running = group.create_task(check.run(target))
        job = await wait_for_job(setup)
        if not (job.get("status") or {}).get("conditions"):
            await finish_job(setup, job, succeeded=succeeded)
    result = running.result()
    assert len(result.detail) <= 300
    return result


async def test_a_job_that_completes_passes(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster) as check:
        result = await run(check, target, setup, succeeded=True)
    (job,) = await jobs(setup)
    assert result.state is CheckState.PASSED
    assert result.detail == f"Job {job['metadata']['name']} completed"


async def test_a_failed_job_stays_failed_until_it_is_deleted(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster) as check:
        result = await run(check, target, setup, succeeded=False)
        assert result.state is CheckState.FAILED
        (job,) = await jobs(setup)
        name = job["metadata"]["name"]
        error = "got BackoffLimitExceeded: Job has reached the specified backoff limit"
        message = f"expected Job {name} to complete, {error}"[:150]
        place = f"{name} -n {setup.namespace}"
        assert result.detail == f"{message}; run again: kubectl delete job {place}; log: kubectl logs job/{place}"
        assert await check.run(target) == result
        assert [one["metadata"]["uid"] for one in await jobs(setup)] == [job["metadata"]["uid"]]
        await setup.delete(JOBS, f"{name}?propagationPolicy=Background")
        assert (await run(check, target, setup, succeeded=True)).state is CheckState.PASSED


async def test_the_created_job(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster, keep="1h") as check:
        await run(check, target, setup, succeeded=True)
    (job,) = await jobs(setup)
    metadata, spec = job["metadata"], job["spec"]
    assert metadata["name"].startswith("podinfo-smoke-")
    assert metadata["labels"]["app.kubernetes.io/managed-by"] == "pullback"
    assert metadata["labels"]["team"] == "shop"
    assert metadata["annotations"]["pullback.dev/revision"] == "podinfo/0123456789abcdef"
    (owner,) = metadata["ownerReferences"]
    assert (owner["kind"], owner["name"], owner["uid"]) == ("Canary", "podinfo", target.canary.uid)
    assert (spec["backoffLimit"], spec["activeDeadlineSeconds"], spec["ttlSecondsAfterFinished"]) == (0, 20, 3600)
    pod = spec["template"]["spec"]
    assert pod["restartPolicy"] == "Never"
    assert spec["template"]["metadata"]["labels"]["app"] == "smoke-podinfo"
    (container,) = pod["containers"]
    address = f"http://podinfo-svc-canary.{setup.namespace}/$HOME"
    assert container["command"][2] == f'curl -fsS "{address}" && echo $name'
    expected = {one["name"]: one.get("value", "") for one in container["env"]}
    assert expected == {
        "OWN": "5%",
        "PULLBACK_NAMESPACE": setup.namespace,
        "PULLBACK_NAME": "podinfo",
        "PULLBACK_REVISION": "7b8cb8dc5d",
        "PULLBACK_TEMPLATE": "0123456789abcdef",
        "PULLBACK_IMAGES": "registry.example/podinfo:v2 registry.example/proxy:1",
        "PULLBACK_WEIGHT": "5",
    }
    assert {one["name"] for one in pod["initContainers"][0]["env"]} == set(expected) - {"OWN"}


async def test_a_second_run_uses_the_existing_job(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster) as one, build_check(cluster) as other, asyncio.TaskGroup() as group:
        running = [group.create_task(check.run(target)) for check in (one, other, one)]
        await finish_job(setup, await wait_for_job(setup), succeeded=True)
    assert {task.result().state for task in running} == {CheckState.PASSED}
    assert len(await jobs(setup)) == 1


async def test_each_release_and_if_configured_each_weight_has_its_job(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    later, heavier = (
        build_target(**{**_target_fields(target), **change})
        for change in ({"template_hash": "f" * 16}, {"weight": 25.0})
    )
    async with build_check(cluster) as check, build_check(cluster, per_weight=True) as check_per_weight:
        for one in (target, heavier, later):
            await _run_new(check, one, setup)
        assert len(await jobs(setup)) == 2
        for one in (target, heavier):
            await _run_new(check_per_weight, one, setup)
    assert len(await jobs(setup)) == 4


async def test_a_job_per_weight_runs_again_in_a_new_analysis(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup, attempt=1)
    async with build_check(cluster, per_weight=True) as load_test, build_check(cluster) as acceptance:
        for run in (1, 2):
            again = build_target(**{**_target_fields(target), "attempt": run})
            await _run_new(load_test, again, setup)
            await _run_new(acceptance, again, setup)
    assert len(await jobs(setup)) == 3  # a passed check without `per_weight` does not run again


async def test_a_changed_config_map_of_the_pods_needs_a_new_job(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster) as check:
        for configs in ("", "aaaaaaaaaa", "bbbbbbbbbb"):
            await _run_new(check, build_target(**_target_fields(target), config_hash=configs), setup)
    assert len(await jobs(setup)) == 3


async def test_a_finished_job_exists_for_at_least_a_minute(cluster: Cluster, setup: CanarySetup) -> None:
    """Otherwise, a replica could miss its result and run it again."""
    target = await create_release(setup, TEMPLATE.replace("spec:", "spec:\n  ttlSecondsAfterFinished: 0", 1))
    async with build_check(cluster) as check:
        await _run_new(check, target, setup)
    (job,) = await jobs(setup)
    assert job["spec"]["ttlSecondsAfterFinished"] == 60


def _target_fields(one: CheckTarget) -> Json:
    return {"ref": one.canary.ref, "uid": one.canary.uid, "template_hash": one.template_hash, "weight": one.weight}


async def _run_new(check: Check, target: CheckTarget, setup: CanarySetup) -> None:
    async with asyncio.TaskGroup() as group:
        running = group.create_task(check.run(target))
        while not running.done():
            for job in await jobs(setup):
                if not (job.get("status") or {}).get("conditions"):
                    await finish_job(setup, job, succeeded=True)
            await asyncio.sleep(0.05)
    assert running.result().state is CheckState.PASSED


async def test_a_job_that_exceeds_its_timeout_fails(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster, timeout="1s") as check:
        without_pod = await check.run(target)
        name = (await wait_for_job(setup))["metadata"]["name"]
        await setup.merge(JOBS, f"{name}/status", {"status": {"active": 1, "ready": 1}})
        result = await check.run(target)
    assert without_pod.state is CheckState.UNDECIDED
    assert "no pod was seen to run" in without_pod.detail
    assert result.state is CheckState.FAILED
    assert "to complete within 1 s, and it still runs; run again: kubectl delete job podinfo-smoke-" in result.detail


@pytest.mark.parametrize(
    ("template", "expected"),
    [
        ("kind: Pod", "expected one Job of batch/v1, got Pod"),
        ("- a", "expected one Job of batch/v1, got list"),
        ("a: [", "template:1: not YAML: "),
        ("kind: Job\nspec: {}\nspec: {a: 1}", "template:3: duplicate key 'spec', first set in line 2"),
        ("a: 1\n---\nb: 2", "not YAML: expected a single document"),
        ("apiVersion: batch/v1\nkind: Job\nspec: []", "spec: expected an object"),
        ("apiVersion: batch/v1\nkind: Job\nmetadata: {annotations: {at: 2026-05-01}}", "with dates in quotes"),
        ("apiVersion: batch/v1\nkind: Job\nspec: {template: {spec: {containers: [a]}}}", "containers: expected"),
        ("apiVersion: batch/v1\nkind: Job", "Job.batch"),
        ("x" * 70_000, "expected at most 65536 characters"),
    ],
)
async def test_an_invalid_template_is_no_result(
    template: str, expected: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_release(setup, template)
    async with build_check(cluster) as check:
        with pytest.raises(errors.Rejected, match=expected):
            await check.run(target)
    assert await jobs(setup) == []


async def test_a_missing_template_is_no_result(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster, config_map="other") as check:
        with pytest.raises(errors.NotFound):
            await check.run(target)
    async with build_check(cluster, key="other") as check:
        with pytest.raises(errors.Rejected, match=r"key other: no such key; existing keys: job.yaml"):
            await check.run(target)


async def test_a_job_that_does_not_belong_to_the_release_is_no_result(cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_release(setup)
    async with build_check(cluster) as check:
        await run(check, target, setup, succeeded=False)
        (job,) = await jobs(setup)
        name = job["metadata"]["name"]
        await setup.delete(JOBS, f"{name}?propagationPolicy=Background")
        pod = {"restartPolicy": "Never", "containers": [{"name": "a", "image": "b"}]}
        spec = {"template": {"spec": pod}}
        forged = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": spec}
        await finish_job(setup, await setup.create(JOBS, forged), succeeded=True)
        with pytest.raises(errors.Rejected, match="exists and does not belong to this revision"):
            await check.run(target)


class TestWithLogs:
    """Only with the embedded API, because a real API server needs a kubelet for logs."""

    async def test_a_failure_contains_the_end_of_the_log_without_secrets(
        self, cluster: Cluster, setup: CanarySetup
    ) -> None:
        if cluster.emulator is None:
            pytest.skip("logs need a kubelet")
        target = await create_release(setup)
        log = "x" * 20_000 + "\nGET /cart 500\ntoken=hunter2hunter2\n"
        async with build_check(cluster, quote_log=True) as check, asyncio.TaskGroup() as group:
            running = group.create_task(check.run(target))
            job = await wait_for_job(setup)
            self._write(cluster.emulator, setup.namespace, job, log)
            await finish_job(setup, job, succeeded=False)
        result = running.result()
        assert result.detail.endswith("GET /cart 500 token=[redacted]")
        assert "; log: " in result.detail
        assert len(result.detail) <= 300

    async def test_a_log_that_cannot_be_read_does_not_change_the_result(
        self, cluster: Cluster, setup: CanarySetup
    ) -> None:
        if cluster.emulator is None:
            pytest.skip("faults need the embedded API")
        target = await create_release(setup)
        async with build_check(cluster, quote_log=True) as check, asyncio.TaskGroup() as group:
            running = group.create_task(check.run(target))
            job = await wait_for_job(setup)
            cluster.emulator.faults.fail(403, "no", resource="pods", times=None)
            await finish_job(setup, job, succeeded=True)
        cluster.emulator.faults.clear()
        assert running.result().state is CheckState.PASSED
        assert "; log: not readable (" in running.result().detail

    async def test_by_default_a_failure_only_says_where_the_log_is(self, cluster: Cluster, setup: CanarySetup) -> None:
        if cluster.emulator is None:
            pytest.skip("logs need a kubelet")
        target = await create_release(setup)
        async with build_check(cluster) as check, asyncio.TaskGroup() as group:
            running = group.create_task(check.run(target))
            job = await wait_for_job(setup)
            self._write(cluster.emulator, setup.namespace, job, "no order of jane.doe@example.com\n")
            await finish_job(setup, job, succeeded=False)
        name, detail = f"{job['metadata']['name']} -n {setup.namespace}", running.result().detail
        assert "jane.doe" not in detail
        assert detail.endswith(f"; run again: kubectl delete job {name}; log: kubectl logs job/{name}")

    @staticmethod
    def _write(api: KubernetesApi, namespace: str, job: Json, text: str) -> None:
        labels = job["spec"]["template"]["metadata"]["labels"]
        status = {"containerStatuses": [{"name": "smoke", "state": {"terminated": {"exitCode": 1}}}]}
        pod = {
            "apiVersion": "v1", "kind": "Pod", "status": status,
            "metadata": {"name": "smoke-x7", "namespace": namespace, "labels": labels},
            "spec": {"nodeName": "n1", "containers": [{"name": name, "image": "i"} for name in ("proxy", "smoke")]},
        }  # fmt: skip
        api.create(pod)
        api.logs[namespace, "smoke-x7", "smoke"] = text


@pytest.mark.parametrize(
    ("status", "cause"),
    [
        ({"phase": "Failed", "reason": "Evicted"}, "Evicted"),
        ({"conditions": [{"type": "DisruptionTarget", "status": "True", "reason": "Preempted"}]}, "Preempted"),
        ({"containerStatuses": [{"name": "a", "state": {"waiting": {"reason": "ErrImagePull"}}}]}, "ErrImagePull"),
    ],
)
async def test_a_job_whose_pod_could_not_run_is_undecided(status, cause, cluster, setup):
    target, pods = await create_release(setup), "/api/v1/namespaces/{}/pods"
    async with build_check(cluster) as check, asyncio.TaskGroup() as group:
        running = group.create_task(check.run(target))
        job = await wait_for_job(setup)
        metadata = {"name": "smoke-x7", "labels": job["spec"]["template"]["metadata"]["labels"]}
        await setup.create(pods, {"metadata": metadata, "spec": {"containers": [{"name": "a", "image": "i"}]}})
        await setup.merge(pods, "smoke-x7/status", {"status": status})
        await finish_job(setup, job, succeeded=False)
    assert running.result().state is CheckState.UNDECIDED
    assert f"could not run: {cause}; run again" in running.result().detail
