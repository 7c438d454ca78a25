"""Errors during the Helm follow-up: crashes between its two writes, missing permissions, conflicts, and timeouts."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import CRDS, TEST_NAMESPACE, Cluster
from tests.support.cluster.canary_setup import ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.gitops_setup import wait_for_follow_up
from tests.support.cluster.helm_setup import (
    RELEASE,
    SECRETS,
    decode_release,
    encode_release,
    read_revisions,
    revision_secret,
    revisions,
)

DONE = [("superseded", "superseded", 25), ("deployed", "deployed", 0)]


@dataclass(frozen=True, slots=True)
class FaultSetup:
    """A canary at 25% in a cluster with fault injection."""

    api: KubernetesApi
    cluster: Cluster
    setup: CanarySetup
    folder: Path

    @contextlib.asynccontextmanager
    async def daemon(self, *, lease: str = "pullback", **changes: Any) -> AsyncIterator[Daemon]:
        follow_ups: Json = {"helm": {f"{TEST_NAMESPACE}/podinfo": {"release": RELEASE}}, **changes}
        lease_settings: Json = {
            "namespace": "default",
            "name": lease,
            "duration": 1.5,
            "renew_deadline": 1.0,
            "retry_period": 0.2,
        }
        async with running(self.cluster, self.folder, follow_ups=follow_ups, lease=lease_settings) as daemon:
            yield daemon

    async def fire(self, daemon: Daemon) -> None:
        status, answer = await daemon.alert(builders.webhook(builders.alert(self.setup.namespace)))
        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer

    def calls(self, verb: str) -> int:
        """Return the number of requests for Secrets."""
        return len([one for one in self.api.requests if (one.resource, one.verb) == ("secrets", verb)])


@pytest.fixture
async def fault_setup(tmp_path: Path) -> AsyncIterator[FaultSetup]:
    async with KubernetesApi(CRDS, [TEST_NAMESPACE]) as api:
        cluster = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)
        async with cluster.session() as http:
            setup = CanarySetup(http, TEST_NAMESPACE)
            await setup.add_canary(weight=25)
            yield FaultSetup(api, cluster, setup, tmp_path)


async def create_revisions(fault_setup: FaultSetup, *weights: tuple[str, Any]) -> None:
    """Create one Helm revision for each status and weight."""
    for number, (status, weight) in enumerate(weights, start=1):
        await fault_setup.setup.create(SECRETS, revision_secret(TEST_NAMESPACE, number, status, weight))


async def test_after_a_failed_second_write_only_the_second_write_is_repeated(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    fault_setup.api.faults.fail(503, verb="patch", resource="secrets", times=None)
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)
        await wait_for_follow_up(fault_setup.setup, "Pending", "HTTP 503")
        # The state after a crash between the writes. Helm uses the newer revision.
        assert await read_revisions(fault_setup.setup) == [("deployed", "deployed", 25), ("deployed", "deployed", 0)]
        fault_setup.api.faults.clear()
        await wait_for_follow_up(fault_setup.setup, "Done")
    assert await read_revisions(fault_setup.setup) == DONE


async def test_another_leader_completes_the_follow_up(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    fault_setup.api.faults.fail(503, verb="patch", resource="secrets", times=None)
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)
        await wait_for_follow_up(fault_setup.setup, "Pending", "HTTP 503")
    fault_setup.api.faults.clear()
    async with fault_setup.daemon():
        await wait_for_follow_up(fault_setup.setup, "Done")
    assert await read_revisions(fault_setup.setup) == DONE


async def test_a_write_with_a_lost_response_is_not_repeated(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    fault_setup.api.faults.lose_response(verb="create", resource="secrets")
    fault_setup.api.faults.lose_response(verb="patch", resource="secrets")
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)
        await wait_for_follow_up(fault_setup.setup, "Done")
    assert await read_revisions(fault_setup.setup) == DONE
    assert fault_setup.calls("create") == 2  # one request of the test, and one of the daemon


async def test_two_simultaneous_leaders_write_one_revision(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    # Both replicas have read before either one writes.
    fault_setup.api.faults.slow(0.2, verb="list", resource="secrets", times=2)
    async with fault_setup.daemon(lease="one") as first, fault_setup.daemon(lease="two"):
        await fault_setup.fire(first)
        await wait_for_follow_up(fault_setup.setup, "Done")
    assert await read_revisions(fault_setup.setup) == DONE
    assert fault_setup.calls("create") >= 2


async def test_an_upgrade_between_read_and_write_is_kept(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    delay = fault_setup.api.faults.slow(1.5, verb="create", resource="secrets", times=1)
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)

        async def is_writing() -> bool:
            return delay.hits == 1

        await eventually(is_writing)
        # The upgrade of the user has created the next revision already.
        fault_setup.api.create(revision_secret(TEST_NAMESPACE, 2, "pending-upgrade", 50))
        await wait_for_follow_up(fault_setup.setup, "Pending", "revision 2 of test/summit is pending-upgrade")
        user_revision = (await revisions(fault_setup.setup))[1]
        body = decode_release(user_revision)
        body["info"]["status"] = "deployed"
        name = user_revision["metadata"]["name"]
        deployed: Json = {"metadata": {"labels": {"status": "deployed"}}, "data": {"release": encode_release(body)}}
        await fault_setup.setup.merge(SECRETS, name, deployed)
        await wait_for_follow_up(fault_setup.setup, "Done")
    found = await read_revisions(fault_setup.setup)
    assert [one[2] for one in found] == [25, 50, 0]
    assert [one[0] for one in found] == ["superseded", "superseded", "deployed"]


async def _is_rollback_gone(daemon: Daemon) -> bool:
    """Wait until the daemon has handled the release, and the rollback has no pending follow-up."""
    _, rollbacks = await daemon.get("/api/v1/rollbacks")
    _, metrics = await daemon.get("/metrics")
    return '"rollbacks": []' in rollbacks and "pullback_rollbacks_in_progress 0.0" in metrics


async def test_a_deleted_rollback_does_not_change_the_release(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    delay = fault_setup.api.faults.slow(0.5, verb="list", resource="secrets", times=1)
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)

        async def is_reading() -> bool:
            return delay.hits == 1

        await eventually(is_reading)
        (record,) = await fault_setup.setup.records()
        await fault_setup.setup.delete(ROLLBACKS, record["metadata"]["name"])

        async def has_read() -> bool:
            reads = [one for one in fault_setup.api.requests if (one.resource, one.verb) == ("secrets", "list")]
            return bool(reads) and reads[0].status == 200

        await eventually(has_read)
        await eventually(lambda: _is_rollback_gone(daemon))
    assert fault_setup.calls("create") == 1  # the request of the test
    assert await read_revisions(fault_setup.setup) == [("deployed", "deployed", 25)]


async def test_two_canaries_of_one_release_have_separate_weight_values(fault_setup: FaultSetup) -> None:
    document = revision_secret(TEST_NAMESPACE, 1, "deployed", 25)
    body = decode_release(document)
    body["config"] |= {"other": {"weight": "5"}}
    await fault_setup.setup.create(SECRETS, document | {"data": {"release": encode_release(body)}})
    await fault_setup.setup.add_canary("other", weight=5)
    # Both replicas have read before either one writes.
    fault_setup.api.faults.slow(0.2, verb="list", resource="secrets", times=2)
    releases: Json = {
        f"{TEST_NAMESPACE}/podinfo": {"release": RELEASE},
        f"{TEST_NAMESPACE}/other": {"release": RELEASE, "weight_value": "other.weight"},
    }
    async with fault_setup.daemon(helm=releases) as daemon:
        alerts = [builders.alert(TEST_NAMESPACE), builders.alert(TEST_NAMESPACE, "other", fingerprint="b")]
        status, _ = await daemon.alert(builders.webhook(*alerts))
        assert status == 200

        async def are_done() -> bool:
            found = [one.get("status", {}).get("followUps", []) for one in await fault_setup.setup.records()]
            return [one[0]["state"] for one in found if one] == ["Done", "Done"]

        await eventually(are_done)
    statuses = [status for status, _, _ in await read_revisions(fault_setup.setup)]
    assert statuses == ["superseded", "superseded", "deployed"]
    assert decode_release((await revisions(fault_setup.setup))[-1])["config"] == {
        "canary": {"weight": 0},
        "other": {"weight": "0"},
    }


async def test_the_newest_of_several_deployed_revisions_is_used(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 0), ("deployed", 25), ("failed", 50))
    async with fault_setup.daemon() as daemon:
        await fault_setup.fire(daemon)
        await wait_for_follow_up(fault_setup.setup, "Done")
    assert await read_revisions(fault_setup.setup) == [
        ("superseded", "superseded", 0), ("superseded", "superseded", 25), ("failed", "failed", 50),
        ("deployed", "deployed", 0),
    ]  # fmt: skip


async def test_a_missing_permission_is_reported_and_the_follow_up_fails_after_its_timeout(
    fault_setup: FaultSetup,
) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    fault_setup.api.faults.fail(403, "secrets is forbidden", verb="list", resource="secrets", times=None)
    async with fault_setup.daemon(give_up_after=1.5) as daemon:
        await fault_setup.fire(daemon)
        pending = await wait_for_follow_up(fault_setup.setup, "Pending", "helm.namespaces")
        assert "no permission to read and write Secrets in namespace test" in pending["detail"]
        failed = await wait_for_follow_up(fault_setup.setup, "Failed", "given up: no permission to read")
        read_count = fault_setup.calls("list")
        record = await fault_setup.setup.record("Proved")
    assert failed["detail"].endswith("helm upgrade summit CHART -n test --reuse-values --set canary.weight=0")
    assert record["status"]["secondsToZero"] < 2
    assert read_count < 8
    fault_setup.api.faults.clear()
    async with fault_setup.daemon(give_up_after=1.5) as daemon:
        await daemon.get("/readyz")
        assert await read_revisions(fault_setup.setup) == [("deployed", "deployed", 25)]


async def test_hanging_requests_for_secrets_do_not_delay_the_rollback(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    fault_setup.api.faults.hang(verb="list", resource="secrets", times=None)
    async with fault_setup.daemon(timeout=0.3, give_up_after=0.1) as daemon:
        await fault_setup.fire(daemon)
        await fault_setup.setup.record("Proved")
        await fault_setup.setup.set_status("podinfo", "Failed", weight=0)
        record = await fault_setup.setup.record("Completed")
        await wait_for_follow_up(fault_setup.setup, "Failed", "not updated within 0.3 s")
    fault_setup.api.faults.clear()
    assert record["status"]["secondsToZero"] < 2
    assert await read_revisions(fault_setup.setup) == [("deployed", "deployed", 25)]


async def test_a_secret_without_a_helm_release_is_not_changed(fault_setup: FaultSetup) -> None:
    document = revision_secret(TEST_NAMESPACE, 1, "deployed", 25) | {"data": {"release": "bm90aGluZw=="}}
    await fault_setup.setup.create(SECRETS, document)
    async with fault_setup.daemon(give_up_after=0.1) as daemon:
        await fault_setup.fire(daemon)
        await wait_for_follow_up(fault_setup.setup, "Failed", "contains no valid Helm release")
    assert [one["data"] for one in await revisions(fault_setup.setup)] == [document["data"]]


async def test_a_dry_run_does_not_change_the_release(fault_setup: FaultSetup) -> None:
    await create_revisions(fault_setup, ("deployed", 25))
    follow_ups: Json = {"helm": {f"{TEST_NAMESPACE}/podinfo": {"release": RELEASE}}}
    async with running(
        fault_setup.cluster, fault_setup.folder, follow_ups=follow_ups, rollback={"dry_run": True}
    ) as daemon:
        await fault_setup.fire(daemon)
        record = await fault_setup.setup.record("DryRun")
    assert "followUps" not in record["status"]
    assert fault_setup.calls("list") == 0
    assert await read_revisions(fault_setup.setup) == [("deployed", "deployed", 25)]
