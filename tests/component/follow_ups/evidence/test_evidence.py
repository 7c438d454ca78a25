"""Evidence of rollbacks: its content, its limits, and what is missing after failures. The tests use real HTTP."""

import asyncio
import dataclasses
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

import aiohttp
import pytest

from daemon.app.dependencies import SystemClock
from daemon.follow_ups.evidence.clients import store
from daemon.follow_ups.evidence.clients.collector import EvidenceLimits
from daemon.follow_ups.evidence.clients.store import ConfigMapEvidenceStore
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import read_canary
from daemon.kubernetes.records.rollback_client import read_rollback
from daemon.model.canary import Canary
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import EvidenceRecord
from daemon.sandbox.kubernetes_api import Fault, KubernetesApi
from daemon.util import errors
from daemon.util.parsing.patterns import Pattern
from daemon.util.redaction import DEFAULT_PATTERNS, compile_patterns
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.builders.rollouts import read_rollout
from tests.support.cluster import argo_rollout_setup
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running

PODS = "/api/v1/namespaces/{}/pods"
EVENTS = "/api/v1/namespaces/{}/events"
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
NAME = "podinfo-rollback-1"
SECRET = "hunter2Xyz9"
TERMINATED = {
    "reason": "Error",
    "exitCode": 137,
    "startedAt": "2026-11-24T07:00:00Z",
    "finishedAt": "2026-11-24T07:00:09Z",
    "message": f"panic: no database\npassword={SECRET}",
}


@dataclass(frozen=True, slots=True)
class EvidenceSetup:
    """A canary with its rollback, and methods that add pods, events and logs."""

    setup: CanarySetup
    client: KubernetesClient
    api: KubernetesApi | None

    async def prepare(self) -> None:
        await self.setup.add_canary()
        primary = builders.deployment(self.setup.namespace, "podinfo-primary", version="v1")
        primary["spec"]["selector"]["matchLabels"] = {"app": "podinfo-primary"}
        primary["spec"]["template"]["metadata"]["labels"] = {"app": "podinfo-primary", "version": "v1"}
        await self.setup.create(DEPLOYMENTS, primary)
        spec = {"canaryRef": {"name": "podinfo"}, "reason": "errors", "revision": "7b8cb8dc5d"}
        head = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": NAME}}
        await self.setup.create(ROLLBACKS, {**head, "spec": spec})

    async def save(
        self, *, timeout: float = 5.0, limits: EvidenceLimits | None = None, redact: tuple[str, ...] = ()
    ) -> EvidenceRecord:
        patterns = compile_patterns([*DEFAULT_PATTERNS, *redact])
        evidence = self.store(limits, patterns)
        return await evidence.save(await self.canary(), await self.record(), timeout=timeout)

    def store(self, limits: EvidenceLimits | None = None, patterns: tuple[Pattern, ...] = ()) -> ConfigMapEvidenceStore:
        limits = limits or EvidenceLimits(log_lines=200)
        return ConfigMapEvidenceStore(
            self.client,
            limits=limits,
            secret_patterns=patterns,
            clock=SystemClock(),
            read_kept=mock.AsyncMock(return_value={}),
        )

    async def canary(self) -> Canary:
        canary = read_canary(await self.setup.get(CANARIES, "podinfo"))
        assert canary is not None
        return canary

    async def record(self) -> Rollback:
        return read_rollback(await self.setup.get(ROLLBACKS, NAME))

    async def saved_data(self) -> dict[str, str]:
        data: dict[str, str] = (await self.setup.get(CONFIG_MAPS, f"{NAME}-evidence"))["data"]
        return data

    async def add_pod(self, name: str, *, status: Json | None = None, **spec: Any) -> None:
        containers = spec.pop("containers", ["app"])
        pod = {
            "metadata": {"name": name, "labels": {"app": "podinfo", "version": "v2"}},
            "spec": {"containers": [{"name": one, "image": "podinfo:v2"} for one in containers], **spec},
        }
        await self.setup.create(PODS, pod)
        await self.setup.merge(PODS, f"{name}/status", {"status": status or healthy()})

    async def add_event(self, kind: str, name: str, message: str, at: str, **fields: Any) -> None:
        involved = {"kind": kind, "name": name, "namespace": self.setup.namespace}
        event = {
            "metadata": {"generateName": "e-"},
            "involvedObject": involved,
            "type": "Warning",
            "reason": "Tested",
            "message": message,
            "lastTimestamp": at,
            "count": 3,
            **fields,
        }
        await self.setup.create(EVENTS, event)

    def write_log(self, pod: str, text: str | bytes, container: str = "app", *, previous: bool = False) -> None:
        assert self.api is not None
        logs = self.api.previous_logs if previous else self.api.logs
        logs[self.setup.namespace, pod, container] = text


def healthy() -> Json:
    app = {"name": "app", "ready": True, "restartCount": 0, "image": "podinfo:v2", "imageID": "podinfo@sha256:0"}
    running = {**app, "state": {"running": {"startedAt": "2026-11-24T07:00:00Z"}}}
    return {
        "phase": "Running",
        "conditions": [{"type": "Ready", "status": "True"}],
        "containerStatuses": [running],
    }


def crashing(**fields: Any) -> Json:
    app = {"name": "app", "ready": False, "restartCount": 4, "image": "podinfo:v2", "imageID": "podinfo@sha256:0"}
    state = {"state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 40s"}}}
    broken = {**app, **state, "lastState": {"terminated": TERMINATED}}
    not_ready = {"type": "Ready", "status": "False", "reason": "ContainersNotReady", "message": "unready: [app]"}
    return {"phase": "Running", "conditions": [not_ready], "containerStatuses": [broken], **fields}


async def connect(kubeconfig: Path, timeout: float = 2.0) -> KubernetesClient:
    return await KubernetesClient.connect(kubeconfig=kubeconfig, context=None, timeout=timeout)


@pytest.fixture
async def portable_setup(cluster: Cluster, setup: CanarySetup) -> AsyncIterator[EvidenceSetup]:
    """With the embedded API server, or with a real kube-apiserver, which has no logs."""
    async with await connect(cluster.kubeconfig) as client:
        evidence_setup = EvidenceSetup(setup, client, cluster.emulator)
        await evidence_setup.prepare()
        yield evidence_setup


@pytest.fixture
async def evidence_setup(tmp_path: Path) -> AsyncIterator[EvidenceSetup]:
    """With the embedded API server, which supports logs and faults."""
    async with (
        KubernetesApi(CRDS, ["shop"]) as api,
        aiohttp.ClientSession(api.url) as http,
        await connect(api.kubeconfig(tmp_path / "kubeconfig")) as client,
    ):
        found = EvidenceSetup(CanarySetup(http, "shop"), client, api)
        await found.prepare()
        yield found


class TestContent:
    async def test_the_config_map_and_its_metadata(self, portable_setup: EvidenceSetup) -> None:
        await portable_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        await portable_setup.add_event("Deployment", "podinfo", "scaled up", "2026-11-24T07:00:00Z")
        saved = await portable_setup.save()
        assert (saved.config_map, saved.pods) == (f"{NAME}-evidence", 1)
        assert all("log of podinfo-7c9bd-x2k4q" in one for one in saved.missing), saved.missing
        document = await portable_setup.setup.get(CONFIG_MAPS, saved.config_map)
        record = await portable_setup.record()
        (owner,) = document["metadata"]["ownerReferences"]
        assert (owner["apiVersion"], owner["kind"]) == ("pullback.dev/v1alpha1", "Rollback")
        assert (owner["name"], owner["uid"]) == (NAME, record.uid)
        assert (owner["controller"], owner["blockOwnerDeletion"]) == (False, False)
        labels = {"app.kubernetes.io/managed-by": "pullback", "pullback.dev/canary": "podinfo"}
        assert (document["metadata"]["labels"], document["immutable"]) == (labels, True)
        assert {"summary.txt", "template.diff", "events.txt"} <= set(document["data"])
        assert await portable_setup.save() == saved

    async def test_logs_events_and_pods(self, evidence_setup: EvidenceSetup) -> None:
        pod = "podinfo-7c9bd-x2k4q"
        await evidence_setup.add_pod(pod, status=crashing())
        evidence_setup.write_log(pod, "trying again\n")
        evidence_setup.write_log(pod, "connecting\nfatal: no route to db\n", previous=True)
        await evidence_setup.add_event("Pod", pod, "Back-off restarting", "2026-11-24T07:02:00Z")
        await evidence_setup.add_event("Deployment", "podinfo", "scaled up", "2026-11-24T07:00:00Z")
        await evidence_setup.add_event("ReplicaSet", "podinfo-7c9bd", "quota\nexceeded", "2026-11-24T07:01:00Z")
        await evidence_setup.add_event("Pod", "podinfo-7c9bd-zzzzz", "Evicted long ago", "2026-11-24T06:00:00Z")
        await evidence_setup.add_event("Canary", "podinfo", "Halt advancement", "2026-11-24T07:03:00Z")
        await evidence_setup.add_event("Pod", "podinfo-primary-7c9bd-x2k4q", "not ours", "2026-11-24T07:01:00Z")
        await evidence_setup.add_event("Service", "other", "not ours", "2026-11-24T07:01:00Z")
        saved = await evidence_setup.save()
        data = await evidence_setup.saved_data()
        assert saved.missing == ()
        assert data[f"{pod}.app.log"] == "trying again\n"
        assert data[f"{pod}.app.previous.log"].endswith("fatal: no route to db\n")
        messages = [line.split("  ")[2:5:2] for line in data["events.txt"].splitlines()]
        assert [message[1] for message in messages] == [
            *("Evicted long ago", "scaled up", "quota exceeded", "Back-off restarting", "Halt advancement")
        ]
        assert data["events.txt"].startswith("2026-11-24T06:00:00Z  Warning  Pod/podinfo-7c9bd-zzzzz  Tested")
        assert data["events.txt"].endswith("  x3\n")
        assert "registry.example:5000/podinfo:v2" in data["template.diff"]
        assert data["template.diff"].startswith("--- stable\n+++ canary\n")
        summary = data["summary.txt"]
        for text in (
            f"/{NAME}",
            "7b8cb8dc5d",
            "registry.example:5000/podinfo:v2",
            "registry.example:5000/podinfo-primary:v1",
            f"pod {pod}: Running, not ready, restarts 4",
            "condition Ready False: ContainersNotReady unready: [app]",
            "now    waiting CrashLoopBackOff",
            "before terminated Error exit code 137 2026-11-24T07:00:00Z to 2026-11-24T07:00:09Z",
            "| panic: no database",
            "nothing is missing",
        ):
            assert text in summary
        assert SECRET not in json.dumps(data)

    async def test_init_containers_that_fail_and_several_containers(self, evidence_setup: EvidenceSetup) -> None:
        pod = "podinfo-7c9bd-x2k4q"
        finished = {"name": "wait", "restartCount": 0, "image": "i", "state": {"terminated": {"exitCode": 0}}}
        failed = {"name": "migrate", "restartCount": 0, "image": "i", "state": {"terminated": {"exitCode": 3}}}
        waiting = {"name": "app", "restartCount": 0, "image": "i", "state": {"waiting": {"reason": "PodInitializing"}}}
        proxy = {"name": "proxy", "restartCount": 0, "image": "i", "state": {"running": {}}}
        init = [{"name": "wait", "image": "i"}, {"name": "migrate", "image": "i"}]
        status = {
            "phase": "Pending",
            "initContainerStatuses": [finished, failed],
            "containerStatuses": [waiting, proxy],
        }
        await evidence_setup.add_pod(pod, status=status, containers=["app", "proxy"], initContainers=init)
        evidence_setup.write_log(pod, "table orders is missing\n", "migrate")
        evidence_setup.write_log(pod, "proxy is up\n", "proxy")
        saved = await evidence_setup.save()
        logs = {key for key in await evidence_setup.saved_data() if key.endswith(".log")}
        assert saved.missing == ()
        assert logs == {f"{pod}.migrate.log", f"{pod}.proxy.log"}
        assert "init container migrate: not ready" in (await evidence_setup.saved_data())["summary.txt"]
        assert "exit code 3" in (await evidence_setup.saved_data())["summary.txt"]

    async def test_existing_evidence_does_not_change(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", "first\n")
        first = await evidence_setup.save()
        await evidence_setup.setup.delete(PODS, "podinfo-7c9bd-x2k4q")
        assert await evidence_setup.save() == first
        assert first.pods == 1
        assert first.missing
        assert (await evidence_setup.saved_data())["podinfo-7c9bd-x2k4q.app.log"] == "first\n"

    async def test_simultaneous_calls_return_the_same_evidence(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        one, other = await asyncio.gather(evidence_setup.save(), evidence_setup.save())
        assert one == other

    async def test_a_config_map_that_does_not_belong_to_the_rollback_does_not_change(
        self, evidence_setup: EvidenceSetup
    ) -> None:
        await evidence_setup.setup.create(CONFIG_MAPS, {"metadata": {"name": f"{NAME}-evidence"}, "data": {"a": "b"}})
        with pytest.raises(errors.Rejected, match="does not belong to this rollback"):
            await evidence_setup.save()
        assert await evidence_setup.saved_data() == {"a": "b"}

    @pytest.mark.parametrize(
        "has_workload_ref", [False, True], ids=["its own template", "the template of a Deployment"]
    )
    async def test_only_the_canary_pods_of_a_rollout(
        self, evidence_setup: EvidenceSetup, has_workload_ref: bool
    ) -> None:
        document = argo_rollout_setup.rollout(evidence_setup.setup.namespace, None)
        if has_workload_ref:
            source = builders.deployment(evidence_setup.setup.namespace, "summit-template", version="v4")
            await evidence_setup.setup.create(DEPLOYMENTS, source)
            reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "summit-template"}
            spec = {key: value for key, value in document["spec"].items() if key != "template"}
            document["spec"] = {**spec, "workloadRef": reference}
        image = "registry.example:5000/summit-template:v4" if has_workload_ref else "registry.example/summit:v4"
        await evidence_setup.setup.create(argo_rollout_setup.ROLLOUTS, document)
        await evidence_setup.setup.merge(
            argo_rollout_setup.ROLLOUTS, f"{argo_rollout_setup.NAME}/status", {"status": argo_rollout_setup.status()}
        )
        for pod, revision in (("summit-new", argo_rollout_setup.NEW), ("summit-old", argo_rollout_setup.OLD)):
            labels = {"app": argo_rollout_setup.NAME, "rollouts-pod-template-hash": revision}
            await evidence_setup.add_pod(pod)
            await evidence_setup.setup.merge(PODS, pod, {"metadata": {"labels": labels}})
            evidence_setup.write_log(pod, f"{pod} speaks\n")
        name = f"{argo_rollout_setup.NAME}-{argo_rollout_setup.OLD}"
        stable = builders.deployment(evidence_setup.setup.namespace, name, version="v3") | {"kind": "ReplicaSet"}
        stable["metadata"]["labels"] = {"rollouts-pod-template-hash": argo_rollout_setup.OLD}
        await evidence_setup.setup.create("/apis/apps/v1/namespaces/{}/replicasets", stable)
        found = await evidence_setup.setup.get(argo_rollout_setup.ROLLOUTS, argo_rollout_setup.NAME)
        canary = read_rollout(found, lambda *_: None)
        assert canary is not None
        evidence = evidence_setup.store()
        saved = await evidence.save(canary, await evidence_setup.record(), timeout=5)
        data = await evidence_setup.saved_data()
        assert (saved.missing, saved.pods) == ((), 1)
        assert {key for key in data if key.endswith(".log")} == {"summit-new.app.log"}
        assert f"app: {image}" in data["summary.txt"]
        assert f"image: {image}" in data["template.diff"]
        assert f"{name}:v3" in data["template.diff"]

    async def test_the_evidence_of_a_deleted_rollback_of_the_same_name_is_replaced(
        self, evidence_setup: EvidenceSetup
    ) -> None:
        """If a user deletes a rollback while the alert fires, the next one has the same name.

        Kubernetes deletes the evidence of the first one later.
        """
        name = f"{NAME}-evidence"
        before = await evidence_setup.record()
        left = store.build_config_map(before, EvidenceRecord(name, before.created_at, 0, ()), {})
        left["metadata"]["ownerReferences"][0]["uid"] = "uid-of-the-deleted-rollback"
        await evidence_setup.setup.create(CONFIG_MAPS, left)
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        evidence = evidence_setup.store()
        with pytest.raises(errors.Conflict, match="a deleted rollback"):
            await evidence.save(canary, record, timeout=0.3)
        assert evidence.has_unwritten(record)
        await evidence_setup.setup.delete(PODS, "podinfo-7c9bd-x2k4q")
        writing = asyncio.create_task(evidence.save(canary, record, timeout=5))
        await asyncio.sleep(0.3)
        await evidence_setup.setup.delete(CONFIG_MAPS, name)
        assert (await writing).pods == 1
        assert "podinfo-7c9bd-x2k4q" in (await evidence_setup.saved_data())["summary.txt"]

    async def test_the_write_is_repeated_if_the_existing_config_map_is_deleted_before_it_is_read(
        self, evidence_setup: EvidenceSetup, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        name = f"{NAME}-evidence"
        await evidence_setup.setup.create(CONFIG_MAPS, {"metadata": {"name": name}})
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        create = evidence_setup.client.create

        async def delete_after_conflict(*arguments: Any) -> Any:
            try:
                return await create(*arguments)
            except errors.AlreadyExists:
                await evidence_setup.setup.delete(CONFIG_MAPS, name)
                raise

        monkeypatch.setattr(evidence_setup.client, "create", delete_after_conflict)
        assert (await evidence_setup.save()).pods == 1
        assert "podinfo-7c9bd-x2k4q" in (await evidence_setup.saved_data())["summary.txt"]


class TestMissingParts:
    async def test_deleted_pods(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_event("Pod", "podinfo-7c9bd-x2k4q", "OOMKilled", "2026-11-24T07:00:00Z")
        saved = await evidence_setup.save()
        assert (saved.pods, saved.missing) == (0, ())
        assert "OOMKilled" in (await evidence_setup.saved_data())["events.txt"]
        assert "pods        0" in (await evidence_setup.saved_data())["summary.txt"]

    async def test_deleted_workloads(self, evidence_setup: EvidenceSetup) -> None:
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        for name in ("podinfo", "podinfo-primary"):
            await evidence_setup.setup.delete(DEPLOYMENTS, name)
        evidence = evidence_setup.store()
        saved = await evidence.save(canary, record, timeout=5)
        assert [one.partition(":")[0] for one in saved.missing] == [
            "deployment podinfo and its pods",
            "deployment podinfo-primary",
        ]
        assert (
            "missing:\n  deployment podinfo and its pods: NotFound"
            in (await evidence_setup.saved_data())["summary.txt"]
        )

    @pytest.mark.parametrize("code", [400, 403, 404, 429, 500, 502])
    async def test_logs_that_fail(self, evidence_setup: EvidenceSetup, code: int) -> None:
        assert evidence_setup.api is not None
        evidence_setup.api.faults.fail(code, resource="pods", subresource="log", times=None)
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        saved = await evidence_setup.save()
        assert {one.partition(":")[0] for one in saved.missing} == {
            "log of podinfo-7c9bd-x2k4q/app",
            "log of podinfo-7c9bd-x2k4q/app before its restart",
        }
        assert "pod podinfo-7c9bd-x2k4q" in (await evidence_setup.saved_data())["summary.txt"]

    @pytest.mark.parametrize(("action", "times", "kept_logs"), [("hang", 1, 1), ("reset", None, 0), ("lose", None, 0)])
    async def test_logs_that_do_not_answer(
        self, evidence_setup: EvidenceSetup, action: str, times: int | None, kept_logs: int
    ) -> None:
        assert evidence_setup.api is not None
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", containers=["app", "proxy"])
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", "this one answers\n", "proxy")
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", "this one does not\n")
        fault: Any = {
            "hang": evidence_setup.api.faults.hang,
            "reset": evidence_setup.api.faults.reset,
            "lose": evidence_setup.api.faults.lose_response,
        }
        fault[action](resource="pods", subresource="log", times=times)
        started_at = asyncio.get_running_loop().time()
        saved = await evidence_setup.save(timeout=0.5)
        assert asyncio.get_running_loop().time() - started_at < 1.5
        assert len(saved.missing) == 2 - kept_logs
        assert all(one.startswith("log of podinfo-7c9bd-x2k4q/") for one in saved.missing)
        assert sum(key.endswith(".log") for key in await evidence_setup.saved_data()) == kept_logs

    @pytest.mark.parametrize("resource", ["pods", "events", "deployments"])
    async def test_reads_that_are_forbidden_or_hang(self, evidence_setup: EvidenceSetup, resource: str) -> None:
        assert evidence_setup.api is not None
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        evidence = evidence_setup.store()
        evidence_setup.api.faults.hang(resource=resource, times=None)
        hung = await evidence.save(canary, record, timeout=1.5)
        evidence_setup.api.faults.clear()
        await evidence_setup.setup.delete(CONFIG_MAPS, hung.config_map)
        evidence_setup.api.faults.fail(403, resource=resource, times=None)
        forbidden = await evidence.save(canary, record, timeout=5)
        assert {one.partition(":")[0] for one in hung.missing} == {one.partition(":")[0] for one in forbidden.missing}
        assert all("not read within 1.5 s" in one for one in hung.missing)
        assert all(": Rejected: " in one for one in forbidden.missing)

    async def test_a_timeout_of_zero(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        saved = await evidence_setup.save(timeout=0.0)
        assert (saved.pods, len(saved.missing)) == (0, 5)
        assert "podinfo" in (await evidence_setup.saved_data())["summary.txt"]

    async def test_all_reads_fail(self, evidence_setup: EvidenceSetup) -> None:
        assert evidence_setup.api is not None
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        evidence_setup.api.faults.fail(500, verb="list", times=None)
        evidence_setup.api.faults.fail(500, verb="get", times=None)
        evidence = evidence_setup.store()
        saved = await evidence.save(canary, record, timeout=5)
        assert (saved.pods, len(saved.missing)) == (0, 5)

    @pytest.mark.parametrize(
        ("code", "error"), [(403, errors.Rejected), (500, errors.Unavailable), (429, errors.RateLimited)]
    )
    async def test_a_failed_write_is_an_error(
        self, evidence_setup: EvidenceSetup, code: int, error: type[Exception]
    ) -> None:
        assert evidence_setup.api is not None
        evidence_setup.api.faults.fail(code, resource="configmaps", times=None)
        started_at = asyncio.get_running_loop().time()
        with pytest.raises(error):
            await evidence_setup.save(timeout=0.5)
        assert asyncio.get_running_loop().time() - started_at < 2
        evidence_setup.api.faults.clear()
        await evidence_setup.save()

    @pytest.mark.parametrize("code", [429, 500, 503])
    async def test_a_failed_write_is_retried(self, evidence_setup: EvidenceSetup, code: int) -> None:
        assert evidence_setup.api is not None
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        evidence_setup.api.faults.fail(code, resource="configmaps", times=2)
        assert (await evidence_setup.save()).pods == 1
        assert len(evidence_setup.api.requests.matching(resource="pods", verb="list")) == 1

    @pytest.mark.parametrize("action", ["status", "hang", "reset"])
    async def test_unwritten_evidence_is_written_later_without_the_pods(
        self, evidence_setup: EvidenceSetup, action: str
    ) -> None:
        assert evidence_setup.api is not None
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q", status=crashing())
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", "no database\n")
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        evidence = evidence_setup.store()
        assert not evidence.has_unwritten(record)
        evidence_setup.api.faults.add(Fault(action, resource="configmaps", verb="create", times=None))  # type: ignore[arg-type]
        for _ in range(2):
            with pytest.raises(errors.Unavailable):
                await evidence.save(canary, record, timeout=1.5)
            assert evidence.has_unwritten(record)
        evidence_setup.api.faults.clear()
        await evidence_setup.setup.delete(PODS, "podinfo-7c9bd-x2k4q")
        saved = await evidence.save(canary, record, timeout=5)
        assert (saved.pods, saved.config_map) == (1, f"{NAME}-evidence")
        assert (await evidence_setup.saved_data())["podinfo-7c9bd-x2k4q.app.log"] == "no database\n"
        assert not evidence.has_unwritten(record)

    async def test_rejected_evidence_is_discarded(self, evidence_setup: EvidenceSetup) -> None:
        assert evidence_setup.api is not None
        evidence = evidence_setup.store()
        evidence_setup.api.faults.fail(403, resource="configmaps")
        with pytest.raises(errors.Rejected):
            await evidence.save(await evidence_setup.canary(), await evidence_setup.record(), timeout=5)
        assert not evidence.has_unwritten(await evidence_setup.record())

    async def test_memory_for_unwritten_evidence_is_limited(self, evidence_setup: EvidenceSetup) -> None:
        assert evidence_setup.api is not None
        evidence = evidence_setup.store()
        evidence_setup.api.faults.fail(500, resource="configmaps", verb="create", times=None)
        canary, record = await evidence_setup.canary(), await evidence_setup.record()
        records = [dataclasses.replace(record, uid=str(number)) for number in range(20)]
        for one in records:
            with pytest.raises(errors.Unavailable):
                await evidence.save(canary, one, timeout=0.1)
        assert [evidence.has_unwritten(one) for one in records] == [False] * 4 + [True] * 16

    async def test_a_lost_response_to_the_write(self, evidence_setup: EvidenceSetup) -> None:
        assert evidence_setup.api is not None
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        evidence_setup.api.faults.lose_response(resource="configmaps", verb="create")
        assert (await evidence_setup.save()).pods == 1
        assert (await evidence_setup.save()).pods == 1


class TestLimits:
    async def test_many_pods(self, evidence_setup: EvidenceSetup) -> None:
        for index in range(48):
            await evidence_setup.add_pod(f"podinfo-7c9bd-{index:05}")
        await evidence_setup.add_pod("podinfo-7c9bd-crash", status=crashing())
        await evidence_setup.add_pod("podinfo-7c9bd-stuck", status={"phase": "Pending"})
        saved = await evidence_setup.save()
        data = await evidence_setup.saved_data()
        pods = [line.split()[1].rstrip(":") for line in data["summary.txt"].splitlines() if line.startswith("pod ")]
        assert saved.pods == len(pods) == 5
        assert set(pods[:2]) == {"podinfo-7c9bd-crash", "podinfo-7c9bd-stuck"}
        assert "pods        50, 5 of them below" in data["summary.txt"]
        assert evidence_setup.api is not None
        pods_with_requests = {call.name for call in evidence_setup.api.requests.matching(subresource="log")}
        assert len(pods_with_requests) == 5

    async def test_long_logs(self, evidence_setup: EvidenceSetup) -> None:
        for index in range(5):
            pod = f"podinfo-7c9bd-{index}"
            await evidence_setup.add_pod(pod, status=crashing())
            lines = "".join(f"{number} {'ä😀' * 500}\n" for number in range(1000))
            evidence_setup.write_log(pod, lines)
            evidence_setup.write_log(pod, lines, previous=True)
        limits = EvidenceLimits(log_lines=200, total_bytes=100_000)
        await evidence_setup.save(limits=limits)
        data = await evidence_setup.saved_data()
        logs = {key: text for key, text in data.items() if key.endswith(".log")}
        assert len(logs) == 10
        assert sum(len(key) + len(text.encode()) for key, text in data.items()) <= limits.total_bytes
        for text in logs.values():
            assert text.startswith("... cut: the beginning is missing ...\n9")
            assert text.endswith("😀\n")
            assert text.splitlines()[-1].startswith("999 ")
            assert "\ufffd" not in text

    async def test_a_very_long_line(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", f"password={SECRET * 20_000}")
        await evidence_setup.save()
        assert (await evidence_setup.saved_data())[
            "podinfo-7c9bd-x2k4q.app.log"
        ] == "... cut: the beginning is missing ...\n"

    async def test_invalid_utf8(self, evidence_setup: EvidenceSetup) -> None:
        await evidence_setup.add_pod("podinfo-7c9bd-x2k4q")
        evidence_setup.write_log("podinfo-7c9bd-x2k4q", b"\xff\xfe bytes \x00\x1b[31mred\x1b[0m \xe2\x82\n")
        await evidence_setup.save()
        assert (await evidence_setup.saved_data())["podinfo-7c9bd-x2k4q.app.log"] == "\ufffd\ufffd bytes red \ufffd\n"

    async def test_many_events(self, evidence_setup: EvidenceSetup) -> None:
        for index in range(30):
            await evidence_setup.add_event(
                "Pod", "podinfo-7c9bd-x2k4q", f"event {index}", f"2026-11-24T07:00:{index:02}Z"
            )
        await evidence_setup.save(limits=EvidenceLimits(events=10))
        lines = (await evidence_setup.saved_data())["events.txt"].splitlines()
        assert lines[0] == "... cut: 20 older events ..."
        assert len(lines) == 11
        assert "event 29" in lines[-1]

    async def test_a_long_name(self, evidence_setup: EvidenceSetup) -> None:
        long = "r" * 250
        head = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": long}}
        document = await evidence_setup.setup.create(ROLLBACKS, {**head, "spec": {"canaryRef": {"name": "podinfo"}}})
        evidence = evidence_setup.store()
        saved = await evidence.save(await evidence_setup.canary(), read_rollback(document), timeout=5)
        assert len(saved.config_map) <= 253
        assert saved.config_map.endswith("-evidence")


class TestSecrets:
    async def test_by_default_no_output_of_a_container_is_copied(
        self, cluster: Cluster, setup: CanarySetup, tmp_path: Path
    ) -> None:
        """Kubernetes guards logs with `pods/log`, and many programs may read all ConfigMaps."""
        if cluster.emulator is None:
            pytest.skip("logs need a kubelet")
        pod, output = "podinfo-7c9bd-x2k4q", "payment failed for jane.doe@example.com, card 4111 1111 1111 1111"
        await setup.add_canary()
        async with await connect(cluster.kubeconfig) as client:
            scene = EvidenceSetup(setup, client, cluster.emulator)
            status = crashing()
            status["containerStatuses"][0]["lastState"] = {"terminated": TERMINATED | {"message": output}}
            await scene.add_pod(pod, status=status)
            await scene.add_pod("podinfo-7c9bd-other")
            for previous in (False, True):
                scene.write_log(pod, output, previous=previous)
            for message in (
                f"Readiness probe failed: {output}",
                f"Liveness probe warning: Probe terminated redirects, Response body: {output}",
                f'Exec lifecycle hook ([/start]) for Container "app" failed - error: exited, message: "{output}"',
                "Startup probe failed: HTTP probe failed with statuscode: 503",
            ):
                await scene.add_event("Pod", pod, message, "2026-11-24T07:00:00Z")

        async def read_evidence() -> Json | None:
            return ((await setup.record()).get("status") or {}).get("evidence")

        async with running(cluster, tmp_path, evidence={"max_pods": 1}) as daemon:
            await daemon.deliver(builders.alert(setup.namespace))
            data = (await setup.get(CONFIG_MAPS, (await eventually(read_evidence))["configMap"]))["data"]

        stored = json.dumps(await setup.get(*CONFIG_MAPS.rsplit("/", 1)))
        assert ("jane.doe" in stored, "4111 1111" in stored) == (False, False)
        assert "HTTP probe failed with statuscode: 503" in data["events.txt"]
        for words in (
            f"search your log store in namespace {setup.namespace}",
            f"pod {pod}",
            "container app",
            "2026-11-24T07:00:00Z to 2026-11-24T07:00:09Z",
            "other pods  podinfo-7c9bd-other",
        ):
            assert words in data["summary.txt"]

    async def test_secrets_are_removed_everywhere(self, evidence_setup: EvidenceSetup) -> None:
        pod = "podinfo-7c9bd-x2k4q"
        env = [
            {"name": "DB_PASSWORD", "value": SECRET},
            {"name": "DB_URL", "value": f"postgres://app:{SECRET}@db/x"},
            {"name": "REFERENCE", "valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}},
            {"name": "LEVEL", "value": "debug"},
        ]
        spec = {"containers": [{"name": "app", "image": "podinfo:v2", "env": env}]}
        await evidence_setup.setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": spec}}})
        status = crashing(message=f"token: {SECRET}")
        await evidence_setup.add_pod(pod, status=status)
        body = [f"MIIE{index:04}{'A' * 56}" for index in range(400)]
        key = ["-----BEGIN PRIVATE KEY-----", *body[:27], "-----END PRIVATE KEY-----"]
        evidence_setup.write_log(
            pod, "\n".join(["start", *key, f"Authorization: Bearer {SECRET}", "ticket GEHEIM-77", "end", ""])
        )
        evidence_setup.write_log(pod, "\n".join([key[0], *body, key[-1], "it died", ""]), previous=True)
        await evidence_setup.add_event(
            "Pod", pod, f"pull failed: https://u:{SECRET}@registry/x", "2026-11-24T07:00:00Z"
        )
        await evidence_setup.save(redact=("GEHEIM-[0-9]+",))
        data = await evidence_setup.saved_data()
        text = json.dumps(data)
        assert SECRET not in text
        assert "GEHEIM" not in text
        assert "MIIE" not in text
        assert data[f"{pod}.app.log"] == ("start\n[redacted]\nAuthorization: [redacted]\nticket [redacted]\nend\n")
        assert data[f"{pod}.app.previous.log"].endswith("[redacted]\nit died\n")
        assert "secretKeyRef" in data["template.diff"]
        assert "value: debug" in data["template.diff"]
        assert "https://[redacted]@registry/x" in data["events.txt"]
