"""The ways by which a failed build reaches users at 0%, as the cache finds them."""

import pytest

from daemon.cluster.policy import failed_builds
from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.model.canary import CanaryPhase
from daemon.model.service import ServiceSpec
from tests.support.builders import samples

DIGEST = "cart@sha256:" + "3f" * 32


def deployment(*images, policy="Always", ready=2):
    containers = [
        {"name": f"c{number}", "image": image, "imagePullPolicy": policy} for number, image in enumerate(images)
    ]
    template = {"metadata": {"labels": {"app": "cart"}}, "spec": {"containers": containers}}
    metadata = {"name": "podinfo", "namespace": "shop", "resourceVersion": "1", "uid": "d-1"}
    return read_deployment({"metadata": metadata, "spec": {"template": template}, "status": {"readyReplicas": ready}})


@pytest.mark.parametrize(
    ("old", "new", "policy", "is_released", "shared"),
    [
        (["cart:latest"], ["cart:latest"], "IfNotPresent", False, "cart:latest"),
        (["registry.example:5000/cart"], ["registry.example:5000/cart"], "Always", False, "registry.example:5000/cart"),
        (["cart:main", "proxy:1.1"], ["cart:main", "proxy:1.2"], "Always", True, "cart:main"),
        (["cart:1.4"], ["cart:1.4"], "Always", True, "cart:1.4"),
        (["cart:1.4"], ["cart:1.4"], "Always", False, ""),
        (["cart:1.4"], ["cart:1.4"], "IfNotPresent", True, ""),
        (["cart:1.4", "busybox"], ["cart:1.4", "busybox"], "Always", False, ""),
        (["cart:1.4", "busybox"], ["cart:1.5", "busybox"], "Always", True, ""),
        (["cart:1.4-SNAPSHOT"], ["cart:1.4-SNAPSHOT"], "Always", False, "cart:1.4-SNAPSHOT"),
        (["argoproj/rollouts-demo:blue"], ["argoproj/rollouts-demo:blue"], "Always", False, ""),
        ([DIGEST], [DIGEST], "Always", True, ""),
    ],
)
def test_an_image_is_shared_if_a_new_pod_can_pull_another_build(old, new, policy, is_released, shared):
    canary = samples.canary(CanaryPhase.FAILED, promoted_revision="rev1" if is_released else "rev2")
    workloads = deployment(*new, policy=policy), deployment(*old, policy=policy)
    assert failed_builds.mark(canary, workloads, {}, {}).shared_image == shared


@pytest.mark.parametrize(("selector", "ready", "pods"), [("cart", 3, 3), ("cart", 0, 0), ("search", 3, 0)])
def test_the_pods_of_a_workload_ref_count_if_a_service_selects_them(selector, ready, pods):
    rollout, own = samples.canary(CanaryPhase.FAILED, pod_count=0), {"podinfo": deployment("cart:2", ready=ready)}
    services = {"cart": ServiceSpec("shop", "cart", {"app": selector}, ())}
    assert failed_builds.mark(rollout, (None, None), own, services).referenced_pods == pods
