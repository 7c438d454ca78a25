"""Prepares a canary for a test of the traffic limit."""

import pytest

from daemon.setup.protect import webhooks
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.scripted_verdicts import ScriptedVerdicts


@pytest.fixture
def verdicts(monkeypatch):
    return ScriptedVerdicts(monkeypatch)


async def protect(setup):
    await setup.add_canary()
    hooks = webhooks.add(
        [], "pullback.pullback", "http://pullback.pullback", setup.namespace, "x", gates=False, with_pre_rollout=False
    )
    assert [one.get("muteAlert") for one in hooks] == [None, True, True]
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": hooks}}})


async def set_ready(setup, name, ready):
    status = {"observedGeneration": 1, "replicas": 2, "updatedReplicas": 2}
    status |= {"readyReplicas": ready, "availableReplicas": ready}
    await setup.merge(DEPLOYMENTS, f"{name}/status", {"status": status})
