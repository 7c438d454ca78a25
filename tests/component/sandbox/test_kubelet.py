"""The simulated kubelet writes the same Deployment status as the Deployment controller."""

from typing import Any

from daemon.sandbox.flagger.api_client import deployment_path
from tests.support.cluster.api import Cluster
from tests.support.cluster.flagger_setup import run_simulator


def condition(body: dict[str, Any], kind: str) -> tuple[str, str, str]:
    document = next(entry for entry in body["status"]["conditions"] if entry["type"] == kind)
    return document["status"], document["reason"], document["lastUpdateTime"]


async def test_a_deployment_with_one_unready_pod_of_four_is_available(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace, {"deployment": {"replicas": 4}}) as simulator:
        await simulator.kubelet.settle()
        await simulator.kubelet.break_pods(namespace, "podinfo", pods=1)
        simulator.clock.at = 30
        await simulator.kubelet.settle()
        partly_ready = await simulator.target()
        await simulator.kubelet.break_pods(namespace, "podinfo")
        simulator.clock.at = 40
        await simulator.kubelet.settle()
        broken = await simulator.target()
    assert partly_ready["status"]["availableReplicas"] == 3
    assert condition(partly_ready, "Available") == ("True", "MinimumReplicasAvailable", "2026-11-23T07:00:00Z")
    assert broken["status"].get("availableReplicas", 0) == 0
    assert condition(broken, "Available") == ("False", "MinimumReplicasUnavailable", "2026-11-23T07:00:40Z")


async def test_pods_of_the_next_revision_are_ready(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.kubelet.settle()
        await simulator.kubelet.break_pods(namespace, "podinfo")
        await simulator.kubelet.settle()
        await simulator.deploy("2")
        await simulator.kubelet.settle()
        document = await simulator.target()
    assert document["status"]["readyReplicas"] == document["status"]["updatedReplicas"] == 2
    assert document["status"]["observedGeneration"] == document["metadata"]["generation"]


async def test_a_stuck_rollout_exceeds_its_deadline(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace, {"deployment": {"progressDeadlineSeconds": 30}}) as simulator:
        await simulator.kubelet.settle()
        await simulator.kubelet.break_next_revision(namespace, "podinfo")
        await simulator.deploy("2")
        await simulator.kubelet.settle()
        stuck = await simulator.target()
        simulator.clock.at = 31
        await simulator.kubelet.settle()
        expired = await simulator.target()
        simulator.kubelet.heal_pods(namespace, "podinfo")
        await simulator.kubelet.settle()
        healed = await simulator.target()
    counts = [stuck["status"].get(key) for key in ("replicas", "updatedReplicas", "readyReplicas")]
    assert counts == [3, 1, 2]
    assert condition(stuck, "Progressing")[:2] == ("True", "ReplicaSetUpdated")
    assert condition(expired, "Progressing")[:2] == ("False", "ProgressDeadlineExceeded")
    assert condition(healed, "Progressing")[:2] == ("True", "NewReplicaSetAvailable")


async def test_a_deployment_with_0_replicas_is_available(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.kubelet.settle()
        await simulator.api.merge(deployment_path(namespace, "podinfo"), {"spec": {"replicas": 0}})
        await simulator.kubelet.settle()
        document = await simulator.target()
    assert not document["status"].get("replicas")
    assert condition(document, "Available")[0] == "True"
