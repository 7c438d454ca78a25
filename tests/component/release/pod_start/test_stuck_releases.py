"""The daemon finds out why new pods do not start, and says so until the release has ended."""

import datetime
import json

import pytest

from daemon.release.pod_start import policy, task
from tests.support.builders import objects, starting_pods
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.notice_setup import notice_servers

PODS = "/api/v1/namespaces/{}/pods"
EVENTS = "/api/v1/namespaces/{}/events"
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
REPLICA_SETS = "/apis/apps/v1/namespaces/{}/replicasets"
REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"


@pytest.fixture(autouse=True)
def short_times(monkeypatch):
    monkeypatch.setattr(task, "_READ_SECONDS", 0.1)
    monkeypatch.setattr(policy, "_LASTING", datetime.timedelta(0))


@pytest.fixture
def api(cluster):
    return cluster.emulator or pytest.skip("only the embedded API server has logs and faults")


async def count_pods(setup, ready, *, total=2, name="podinfo"):
    generation = (await setup.get(DEPLOYMENTS, name))["metadata"]["generation"]
    status = {"observedGeneration": generation, "replicas": total, "updatedReplicas": 2, "readyReplicas": ready}
    await setup.merge(DEPLOYMENTS, f"{name}/status", {"status": status})


async def add_pod(setup, container, name="podinfo-a", labels=None):
    pod = starting_pods.pod(container, name=name)
    pod["metadata"]["labels"] |= labels or {}
    await setup.create(PODS, pod)
    await setup.merge(PODS, f"{name}/status", {"status": pod["status"]})


async def stored(setup, field):
    async def read():
        async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
            statuses = [record.get("status", {}) for record in (await response.json())["items"]]
        return statuses and statuses[0].get("podStart", {}).get(field)

    return await eventually(read)


async def chat_gets(channels, words):
    async def has_words():
        return words in json.dumps(channels.slack.cards)

    await eventually(has_words)


@pytest.mark.parametrize("asked", [{}, {"log_lines": 200}], ids=["by default", "with logs"])
async def test_the_cause_and_the_log_outlive_the_pod_and_the_leader(cluster, api, setup, tmp_path, pullback, asked):
    await setup.add_canary(weight=0)
    await count_pods(setup, 0)
    await add_pod(setup, starting_pods.crashed(3))
    api.previous_logs[setup.namespace, "podinfo-a", "app"] = "panic: no database\npassword=hunter2\n"
    async with notice_servers(tmp_path) as channels:
        async with running(cluster, tmp_path, notices=channels.notices, evidence=asked):
            await stored(setup, "configMap")
            await chat_gets(channels, "exit code 3")
            assert not channels.pager.events
        await setup.delete(PODS, "podinfo-a")
        await setup.set_status(phase="Failed", weight=0)
        async with running(cluster, tmp_path, notices=channels.notices, evidence={"timeout": 10} | asked):
            await chat_gets(channels, "Users never got this version")

            async def read_evidence():
                return (await setup.record())["status"].get("evidence")

            evidence = await setup.get(CONFIG_MAPS, (await eventually(read_evidence))["configMap"])
            code, output, _ = await pullback("wait", f"{setup.namespace}/podinfo")
        assert (code, "exit code 3" in output) == (1, True)
        _, history, _ = await pullback("history", f"{setup.namespace}/podinfo")
        assert "exit code 3. Flagger ended the release at its progress deadline" in " ".join(history.split())
        assert "pod podinfo-a" in evidence["data"]["summary.txt"]
        assert ("no database" in evidence["data"].get("podinfo-a.app.previous.kept.log", "")) is bool(asked)
        assert ("no database" in json.dumps(await setup.get(*CONFIG_MAPS.rsplit("/", 1)))) is bool(asked)
        assert "hunter2" not in json.dumps(evidence)
        assert "no database" not in json.dumps([channels.slack.cards, channels.pager.events])


async def test_a_fix_answers_only_for_its_own_pods_and_its_alarm_ends(cluster, setup, tmp_path):
    await setup.add_canary(weight=0)
    number = {"annotations": {"deployment.kubernetes.io/revision": "3"}}
    deployment = await setup.merge(DEPLOYMENTS, "podinfo", {"metadata": number})
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "podinfo", "uid": deployment["metadata"]["uid"]}
    labels = {"app": "podinfo", "pod-template-hash": "new"}
    metadata = {"name": "podinfo-new", "labels": labels, "ownerReferences": [owner], **number}
    spec = {field: deployment["spec"][field] for field in ("selector", "template")}
    await setup.create(
        REPLICA_SETS, {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": spec}
    )
    await count_pods(setup, 0, total=3)
    await add_pod(setup, starting_pods.waiting("ImagePullBackOff"), "earlier")
    await add_pod(setup, starting_pods.waiting("CreateContainerConfigError", "no key"), labels=labels)
    async with notice_servers(tmp_path) as channels, running(cluster, tmp_path, notices=channels.notices):
        await chat_gets(channels, "cannot be created: no key")
        for name in ("earlier", "podinfo-a"):
            await setup.delete(PODS, name)
        await count_pods(setup, 2)
        await chat_gets(channels, "is no longer stuck")
        assert len(channels.slack.cards) == 2


@pytest.mark.parametrize("phase", ["Succeeded", "Failed"])
async def test_flagger_begins_no_release_without_its_secret(cluster, setup, tmp_path, pullback, phase):
    await setup.add_canary(weight=0, phase=phase)
    if phase == "Failed":
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": 0}})
        canary = {"kind": "Canary", "namespace": setup.namespace, "name": "podinfo"}
        event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "podinfo.1"}, "involvedObject": canary}
        await setup.create(
            EVENTS, event | {"message": 'secret ledger.shop get query error: secrets "ledger" not found'}
        )
    else:
        await count_pods(setup, 0)
        await add_pod(setup, starting_pods.waiting("CreateContainerConfigError", 'secret "ledger" not found'))
    async with notice_servers(tmp_path) as channels, running(cluster, tmp_path, notices=channels.notices):
        await chat_gets(channels, "Flagger has not begun")
        code, output, _ = await pullback("wait", f"{setup.namespace}/podinfo", "--timeout=1s")
        assert (code, "ledger" in output) == (3, True)
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": 2}})
        await setup.set_status(revision="next", weight=0)
        await chat_gets(channels, "is no longer stuck")


async def test_a_pipeline_does_not_take_a_release_that_never_begins_for_no_change(cluster, setup, tmp_path, pullback):
    await setup.add_canary(weight=0)
    await setup.create(DEPLOYMENTS, objects.deployment(setup.namespace, "podinfo-primary", version="v2"))
    template = (await setup.get(DEPLOYMENTS, "podinfo"))["spec"]["template"]
    await setup.merge(DEPLOYMENTS, "podinfo-primary", {"spec": {"template": {"spec": template["spec"]}}})
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "100ms"}}})

    async def read_phases():
        async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
            return [record["status"]["phase"] for record in (await response.json())["items"] if "status" in record]

    async with running(cluster, tmp_path):
        await eventually(read_phases)
        await setup.set_status(phase="Succeeded", promoted="7b8cb8dc5d", weight=0)
        assert (await pullback("wait", f"{setup.namespace}/podinfo", "--timeout=30s"))[0] == 0

        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": {"serviceAccountName": "other"}}}})
        assert (await pullback("wait", f"{setup.namespace}/podinfo", "--timeout=1s"))[0] == 3


async def test_failed_reads_are_called_unknown(cluster, api, setup, tmp_path):
    await setup.add_canary(weight=0)
    await count_pods(setup, 0)
    for resource in ("pods", "events"):
        api.faults.fail(403, resource=resource, times=None)
    async with running(cluster, tmp_path):
        assert await stored(setup, "cause") == "Unknown"
        await setup.set_status(phase="Failed", weight=0)
        assert "the cause is unknown" in (await setup.record())["spec"]["reason"]


async def test_a_rollout_past_its_deadline_fails_the_pipeline_and_its_abort_is_manual(
    cluster, setup, tmp_path, pullback
):
    await argo.create_release(setup, argo.BY_SERVICES)
    overdue = {"phase": "Degraded", "message": 'ProgressDeadlineExceeded: ReplicaSet "a" has timed out progressing.'}
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices | {"manual_incidents": False}),
    ):
        await setup.merge(argo.ROLLOUTS, f"{argo.NAME}/status", {"status": overdue})
        await chat_gets(channels, "is stuck")
        code, output, _ = await pullback("wait", f"{setup.namespace}/{argo.NAME}")
        assert (code, "deadline has passed" in output) == (1, True)
        assert await argo.weights(setup) == [95, 5]

        await setup.merge(argo.ROLLOUTS, f"{argo.NAME}/status", {"status": argo.status("Degraded", updated=0)})
        await setup.record("Completed")
        await chat_gets(channels, "v4 was aborted")
        assert not channels.pager.events
