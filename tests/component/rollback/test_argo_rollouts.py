"""Rollbacks of Argo Rollouts: abort, and weight 0 until the phase is Degraded."""

import asyncio
import datetime
from pathlib import Path
from typing import Any

import pytest

from daemon.kubernetes.argo_rollouts.adapter import ArgoRolloutsAdapter
from daemon.kubernetes.argo_rollouts.rollout import parse_rollout
from daemon.kubernetes.client import KubernetesClient
from daemon.model.annotations import ALERT_PAUSE_PREFIX
from daemon.model.rollout_steps import Enforcement, StepChange
from daemon.traffic.ownership import Actor
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.argo_rollout_setup import (
    BY_SERVICES,
    BY_SUBSETS,
    NAME,
    NEW,
    ROLLOUTS,
    TIMED_STEPS,
    create_release,
    handle_abort,
    is_held,
    status,
    virtual_service,
    weights,
)
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback, pullback
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.staged_release_setup import check_servers

__all__ = ["pullback"]


def alert_by_hash(setup: CanarySetup, **labels: str) -> dict[str, Any]:
    """Return an alert that names only the hash of the pod template."""
    alert = builders.alert(setup.namespace, fingerprint="c0ffee0000000003", **labels)
    del alert["labels"]["canary"]
    alert["labels"]["pod_template_hash"] = NEW
    return alert


async def fire(daemon: Daemon, alert: dict[str, Any]) -> tuple[str, str]:
    code, answer = await daemon.alert(builders.webhook(alert))
    assert code == 200, answer
    one = answer["alerts"][0]
    return f"{one['verdict']} {one['reason']}", one.get("detail", "")


@pytest.mark.parametrize("routing", [BY_SERVICES, BY_SUBSETS], ids=["services", "subsets"])
async def test_an_alert_aborts_the_rollout_and_sets_its_routes_to_zero(
    routing: dict[str, Any], cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_release(setup, routing, services=routing is BY_SERVICES)
    async with running(cluster, tmp_path) as daemon:
        assert (await fire(daemon, alert_by_hash(setup)))[0] == "ROLL_BACK alert-fires"
        await handle_abort(setup)
        record = await setup.record("Completed")
        assert await weights(setup) == [100, 0]

        async def keeps_the_pods():
            return (await setup.record())["status"].get("cleanup", {}).get("state") == "Kept"

        await eventually(keeps_the_pods)
    assert record["spec"]["canaryRef"] == {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "name": NAME}
    assert record["spec"]["revision"] == NEW
    assert record["status"]["message"].startswith(
        "failure-accepted: Argo Rollouts has stopped the release, and the canary"
    )


async def test_without_a_running_controller_the_routes_are_held_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_release(setup, BY_SERVICES)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, alert_by_hash(setup))
        await setup.record("Proved")
        assert (await setup.get(ROLLOUTS, NAME))["status"]["abort"] is True
        # The controller writes the weight that it has read before the abort.
        outdated = {"spec": virtual_service(setup.namespace, 5)["spec"]}
        await setup.merge(ROUTES, NAME, outdated, manager="rollouts-controller")

        async def is_at_zero() -> bool:
            return await weights(setup) == [100, 0]

        await eventually(is_at_zero)
        await asyncio.sleep(0.3)
        assert (await setup.record())["status"]["phase"] == "Proved"


async def test_a_rollout_that_is_retried_during_the_hold_is_aborted_again(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_release(setup, BY_SERVICES)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, alert_by_hash(setup))
        await setup.record("Proved")
        retry = {"status": {**status(), "abort": None}}
        await setup.merge(ROLLOUTS, f"{NAME}/status", retry, manager="kubectl-argo-rollouts")

        async def is_aborted() -> bool:
            return bool((await setup.get(ROLLOUTS, NAME))["status"].get("abort"))

        await eventually(is_aborted)


async def test_a_rollout_without_traffic_routing_is_aborted_and_the_record_explains_the_delay(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_release(setup, None, services=False)
    async with running(cluster, tmp_path) as daemon:
        decision, _ = await fire(daemon, alert_by_hash(setup))
        assert decision == "ROLL_BACK alert-fires"
        record = await setup.record()
        assert "so Argo Rollouts aborts it at its next reconcile" in record["spec"]["reason"]
        await handle_abort(setup)
        record = await setup.record("Completed")
        assert any("no pods" in one for one in record["status"]["proof"])


async def test_with_dynamic_stable_scale_the_controller_moves_the_traffic_first(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """With dynamicStableScale, the stable version has too few pods for all requests."""
    await create_release(setup, BY_SERVICES, weight=50, dynamicStableScale=True)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, alert_by_hash(setup))

        async def is_aborted() -> bool:
            return bool((await setup.get(ROLLOUTS, NAME))["status"].get("abort"))

        await eventually(is_aborted)
        await asyncio.sleep(0.5)
        assert await weights(setup) == [50, 50]
        new_weights = {"spec": virtual_service(setup.namespace, 0)["spec"]}
        await setup.merge(ROUTES, NAME, new_weights, manager="rollouts-controller")
        await setup.record("Proved")


async def test_a_rollout_without_pods_and_routes_is_not_a_canary(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    document = {
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout",
        "metadata": {"namespace": setup.namespace, "name": NAME},
        "spec": {"strategy": {"blueGreen": {"activeService": NAME}}},
    }  # fmt: skip
    await setup.create(ROLLOUTS, document)
    async with running(cluster, tmp_path) as daemon:
        assert (await fire(daemon, builders.alert(setup.namespace, NAME)))[0] == "IGNORE unmatched"


async def test_an_alert_does_not_abort_a_promoted_rollout(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await create_release(setup, BY_SERVICES, weight=0)
    healthy = {"status": status("Healthy", stableRS=NEW)}
    await setup.merge(ROLLOUTS, f"{NAME}/status", healthy)
    async with running(cluster, tmp_path) as daemon:
        assert (await fire(daemon, builders.alert(setup.namespace, NAME)))[0] in {
            "IGNORE no-active-canary", "ESCALATE alert-after-promotion",
        }  # fmt: skip
        assert "abort" not in (await setup.get(ROLLOUTS, NAME))["status"]


async def test_the_rollback_command_aborts_a_rollout(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await create_release(setup, BY_SERVICES)
    async with running(cluster, tmp_path):
        _, out, _ = await pullback("status", NAME, "-n", setup.namespace)
        assert "controlled by Argo Rollouts" in out
        # The soak times, checks and approvals of Pullback do not apply to a Rollout.
        assert not any(word in out for word in ("soak", "approv", "confirm-promotion"))
        assert (await pullback("status", "--all", "-n", setup.namespace))[0] == 0
        code, out, err = await pullback("rollback", NAME, "-n", setup.namespace, "--reason", "it hurts")
        assert code == 0, out + err
        assert (await setup.get(ROLLOUTS, NAME))["status"]["abort"] is True
        _, out, _ = await pullback("status", NAME, "-n", setup.namespace)
        assert "kept at 0% by Rollback" in out


async def test_a_rollout_stays_paused_until_alert_and_user_have_ended_their_pauses(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await create_release(setup, BY_SERVICES, steps=TIMED_STEPS)

    async with running(cluster, tmp_path) as daemon:
        warning = alert_by_hash(setup, severity="warning")
        assert (await fire(daemon, warning))[0] == "PAUSE alert-pauses"
        await eventually(lambda: is_held(setup))
        code, _, _ = await pullback("pause", NAME, "-n", setup.namespace)
        assert code == 0
        assert (await fire(daemon, {**warning, "status": "resolved"}))[0] == "RESUME alert-resolved"
        assert await is_held(setup)  # the pause of the user is still active
        code, _, _ = await pullback("resume", NAME, "-n", setup.namespace)
        assert code == 0
        assert not await is_held(setup)
        for command in (["promote", NAME, "--weight", "50"], ["approve", NAME, "--reason", "x", "--yes"]):
            code, _, err = await pullback(*command, "-n", setup.namespace)
            assert (code, "kubectl argo rollouts promote" in err) == (1, True), err


async def test_prometheus_is_not_used_as_proof_for_a_rollout(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """One Rollout has the pods of both versions, so the request rate of its workload never becomes 0."""
    await create_release(setup, BY_SERVICES)
    async with check_servers() as prometheus:
        prometheus.error_rate = 3.0  # requests per second of the stable version
        proof = {"window": 0.2, "read_interval": 0.05, "prometheus_url": prometheus.url}
        async with running(cluster, tmp_path, proof=proof) as daemon:
            await fire(daemon, alert_by_hash(setup))
            record = await setup.record("Proved")
    assert not any("Prometheus" in one for one in record["status"]["proof"])


@pytest.mark.parametrize("change", [{"currentPodHash": "fix"}, {"stableRS": NEW}], ids=["next revision", "promoted"])
async def test_an_instruction_reaches_only_the_release_for_which_it_was_planned(cluster, setup, change):
    await create_release(setup, BY_SERVICES)
    observed = parse_rollout(await setup.get(ROLLOUTS, NAME)).canary
    await setup.merge(ROLLOUTS, f"{NAME}/status", {"status": change})
    before = await setup.get(ROLLOUTS, NAME)

    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5.0) as client:
        adapter = ArgoRolloutsAdapter(client, Actor(setup.namespace))
        assert await adapter.abort(observed) == before
        with pytest.raises(errors.Conflict):
            await adapter.skip_analysis(observed, "", datetime.datetime.now(datetime.UTC))

    assert await setup.get(ROLLOUTS, NAME) == before


@pytest.mark.parametrize("end", [Enforcement(is_paused=False), Enforcement(step=StepChange(1, resumes=True))])
async def test_the_end_of_a_pause_fails_if_another_replica_has_added_one(cluster, setup, end):
    await create_release(setup, BY_SERVICES)
    outdated = parse_rollout(await setup.get(ROLLOUTS, NAME)).canary
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5.0) as client:
        adapter = ArgoRolloutsAdapter(client, Actor(setup.namespace))
        pause = {ALERT_PAUSE_PREFIX + "aaaa": f"{NEW} 2030-01-01T00:00:00Z Errors"}
        await adapter.annotate(outdated, {"annotations": pause})

        with pytest.raises(errors.Conflict):
            await adapter.restrain(outdated, end)
