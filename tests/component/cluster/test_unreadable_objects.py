"""Objects that a user of one namespace can create, and that must not affect the daemon or other namespaces."""

import asyncio
import io
import json
import time
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from daemon.sandbox.kubernetes_api import KubernetesApi, storage
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.builders.tenant_objects import INGRESSES, ingress
from tests.support.cluster import argo_rollout_setup
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.cli_runner import Pullback, exit_code
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster

__all__ = ["shared_cluster"]

ROLLOUTS = "/apis/argoproj.io/v1alpha1/namespaces/{}/rollouts"
INTRUDER = "test"
NESTED = "to be nested"
DEPTH = 1500


async def post(setup: CanarySetup, collection: str, body: str) -> int:
    """Create an object, and return the status. The response can be nested too deeply to decode it."""
    path, headers = collection.format(setup.namespace), {"Content-Type": "application/json"}
    async with setup.http.post(path, data=io.BytesIO(body.encode()), headers=headers) as response:
        await response.read()
        return response.status


def replace_in_responses(monkeypatch: pytest.MonkeyPatch, old: str, new: str) -> None:
    """Let the embedded API server encode objects as a real one does."""
    encode = storage.StoredObject.encode
    monkeypatch.setattr(
        storage.StoredObject, "encode", lambda self, prefix: encode(self, prefix).replace(old.encode(), new.encode())
    )


async def assert_rollback(daemon: Daemon, setup: CanarySetup) -> None:
    """Verify that a rollback of another canary works."""
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
    assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")
    await setup.wait_for_zero()
    await setup.record("Proved")


async def wait_for_warning(daemon: Daemon, kind: str) -> None:
    async def has_warning() -> bool:
        status, text = await daemon.get("/readyz")
        return status == 200 and f"1 {kind}" in text

    await eventually(has_warning)
    assert f'pullback_unreadable_objects{{kind="{kind}"}} 1.0' in (await daemon.get("/metrics"))[1]


@pytest.mark.parametrize("before", [True, False], ids=["at the start", "while it runs"])
async def test_a_deeply_nested_rollout_does_not_stop_the_daemon(
    before: bool, shared_cluster: SharedCluster, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    shop, intruder = shared_cluster.shop, shared_cluster.intruder
    rollout = argo_rollout_setup.rollout(intruder.namespace, {"plugins": {"example/router": NESTED}})
    rollout["metadata"]["name"] = "nested"
    body, deep = json.dumps(rollout), '{"a":' * DEPTH + "{}" + "}" * DEPTH
    if shared_cluster.administrator.emulator is None:
        body = body.replace(json.dumps(NESTED), deep)
    else:  # The JSON decoder of the embedded server cannot read this depth.
        replace_in_responses(monkeypatch, json.dumps(NESTED), deep)
    await shop.add_canary()
    if before:
        assert await post(intruder, ROLLOUTS, body) == 201
    async with shared_cluster.running(log={"level": "warning", "format": "json"}) as daemon:
        if not before:
            assert await post(intruder, ROLLOUTS, body) == 201
        await wait_for_warning(daemon, "Rollout")
        await assert_rollback(daemon, shop)
    lines = [json.loads(line) for line in capfd.readouterr().err.splitlines() if "object.unreadable" in line]
    assert [(one["kind"], one["namespace"], one["name"]) for one in lines] == [
        ("Rollout", intruder.namespace, "nested")
    ]


async def create_large_deployments(setup: CanarySetup) -> None:
    """The API server encodes each ``<`` as six bytes. Three objects are larger than one page of a list request."""
    for number in range(3):
        document = builders.deployment(setup.namespace, f"large-{number}")
        (container,) = document["spec"]["template"]["spec"]["containers"]
        container["env"] = [{"name": "FILLING", "value": "<" * 1_300_000}]
        assert await post(setup, DEPLOYMENTS, json.dumps(document)) == 201


@pytest.mark.parametrize("before", [True, False], ids=["at the start", "while it runs"])
async def test_deployments_of_the_maximum_size_do_not_stop_the_daemon(
    before: bool, shared_cluster: SharedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    replace_in_responses(monkeypatch, "<", r"\u003c")
    await shared_cluster.shop.add_canary()
    if before:
        await create_large_deployments(shared_cluster.intruder)
    async with shared_cluster.running() as daemon:
        if not before:
            await create_large_deployments(shared_cluster.intruder)
        await assert_rollback(daemon, shared_cluster.shop)
        assert "cannot be read" not in (await daemon.get("/readyz"))[1]


async def test_an_ingress_with_thousands_of_services_does_not_block_the_daemon(shared_cluster: SharedCluster) -> None:
    """A ready daemon has read the Ingress. It runs in this thread, and quadratic work would need minutes."""
    backends = [{"service": {"name": f"a{number}-canary", "port": {"number": 80}}} for number in range(6000)]
    paths = [{"path": f"/{number}", "pathType": "Prefix", "backend": one} for number, one in enumerate(backends)]
    document = ingress("large", "web")
    document["spec"] = {"rules": [{"host": "a.example.com", "http": {"paths": paths}}]}
    document["metadata"]["annotations"] = {
        "nginx.ingress.kubernetes.io/canary": "true",
        "nginx.ingress.kubernetes.io/canary-weight": "5",
    }
    await shared_cluster.shop.add_canary()
    await shared_cluster.intruder.create(INGRESSES, document)
    began = time.thread_time()
    async with shared_cluster.running() as daemon:
        await assert_rollback(daemon, shared_cluster.shop)
        assert 'pullback_unreadable_objects{kind="Ingress"} 1' in (await daemon.get("/metrics"))[1]
    assert time.thread_time() - began < 10


# -- invalid records

INVALID_RECORDS: list[Json] = [
    {"spec": "x", "status": 5},
    {"spec": {"canaryRef": "podinfo", "alert": ["a"], "reason": {"a": 1}}, "status": {"driftCorrections": "many"}},
    {"status": {"weights": ["x", {"before": "x"}], "originals": [5], "conditions": ["x"], "proof": 7}},
    {"status": {"phase": ["Proved"], "cleanup": {"at": "2026-01-01T00:00:00Z", "state": {}}, "notices": "x"}},
    {"status": {"startedAt": "9999-12-31T23:59:59Z", "phase": "Proved", "drill": [], "followUps": {"a": 1}}},
    {"metadata": {"annotations": {"pullback.dev/before": "[" * 5000}}},
]


def invalid_record(namespace: str, name: str, invalid: Json) -> Json:
    return {
        "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "spec": {"canaryRef": {"name": "podinfo"}},
        **invalid, "metadata": {"namespace": namespace, "name": name, **invalid.get("metadata", {})},
    }  # fmt: skip


async def assert_commands_work(
    daemon: Daemon, setup: CanarySetup, kubeconfig: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    canary = ["podinfo", "-n", setup.namespace]
    for command in (["rollback", *canary, "--reason", "slow"], ["history"], ["status"], ["plan", *canary]):
        code = await asyncio.to_thread(exit_code, *command, "--kubeconfig", str(kubeconfig))
        assert (code, command) == (0, command), capfd.readouterr().err
    await setup.record("Proved")
    assert (await daemon.get("/healthz"))[0] == 200


async def test_odd_records_that_the_schema_allows_affect_no_other_namespace(
    shared_cluster: SharedCluster, capfd: pytest.CaptureFixture[str]
) -> None:
    shop, intruder, last_time = shared_cluster.shop, shared_cluster.intruder, "9999-12-31T23:59:59-23:59"
    alert = {"fingerprint": "a7", "startsAt": last_time, "labels": {}}
    before = ["[" * 5000, "5", json.dumps({"weights": ["x", {"before": "x"}], "originals": [5, {"rule": []}]})]
    records: list[Json] = [
        *({"metadata": {"annotations": builders.pullback_annotations(before=one)}} for one in before),
        {"metadata": {"annotations": builders.pullback_annotations(received_at=last_time, decided_at="x")}},
        {"spec": {"canaryRef": {"name": "podinfo"}, "alert": alert}},
    ]
    await shop.add_canary()
    for number, odd in enumerate(records):
        await intruder.create(ROLLBACKS, invalid_record(intruder.namespace, f"odd-{number}", odd))
    async with shared_cluster.running() as daemon:
        await assert_commands_work(daemon, shop, shared_cluster.administrator.kubeconfig, capfd)


def without_schema(folder: Path, definition: Path) -> Path:
    """Return the definition without a schema, as an administrator could install it by mistake."""
    document: dict[str, Any] = yaml.safe_load(definition.read_text("utf-8"))
    for version in document["spec"]["versions"]:
        version["schema"] = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    path = folder / definition.name
    path.write_text(yaml.safe_dump(document), "utf-8")
    return path


async def test_invalid_records_affect_no_command_and_no_rollback_in_another_namespace(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """This test has its own API server, because a changed definition would affect other tests."""
    definitions = [without_schema(tmp_path, one) for one in sorted(CRDS[1].iterdir())]
    server = KubernetesApi([CRDS[0], *definitions], [INTRUDER, "shop"])
    async with server as api, aiohttp.ClientSession(api.url) as http:
        for number, invalid in enumerate(INVALID_RECORDS):
            api.create(invalid_record(INTRUDER, f"odd-{number}", invalid))
        kubeconfig = api.kubeconfig(tmp_path / "kubeconfig")
        setup = CanarySetup(http, "shop")
        await setup.add_canary()
        async with running(Cluster(kubeconfig, api.url, api), tmp_path) as daemon:
            await assert_commands_work(daemon, setup, kubeconfig, capfd)


async def test_escape_sequences_in_objects_are_not_printed(setup: CanarySetup, pullback: Pullback) -> None:
    reason = "fine\x1b]0;owned\x07\x1b[2J\u202egnp\u009b31m\nSHOP  forged  line"
    await setup.add_canary()
    revision = builders.canary_status()["lastAppliedSpec"]  # `pullback status` only shows rollbacks of this revision
    await setup.create(ROLLBACKS, {
        "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback",
        "metadata": {"namespace": setup.namespace, "name": "forged"},
        "spec": {
            "canaryRef": {"name": "podinfo"}, "revision": revision, "reason": reason, "requestedBy": reason,
        },
    })  # fmt: skip
    for command in (["history"], ["status", "--all"]):
        code, out, _ = await pullback(*command)
        assert code == 0
        assert "fine" in out
        assert all(character == "\n" or character.isprintable() for character in out)
        assert not any(line.startswith("SHOP") for line in out.splitlines())
    _, out, _ = await pullback("history", "-o", "json")
    assert reason in [one["reason"] for one in json.loads(out)["rollbacks"]]
