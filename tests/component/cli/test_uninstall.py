"""`unprotect --uninstall`, which the chart runs while the daemon still does. test_rest.py has a strike."""

import asyncio
import json

import pytest

from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.protected_flagger import OWN, protected_flagger

LEASES = "/apis/coordination.k8s.io/v1/namespaces/{}/leases"


@pytest.fixture
async def flagger(cluster, setup, tmp_path, monkeypatch, pullback):
    """It comes after ``pullback``, which clears the environment."""
    monkeypatch.setenv("PULLBACK_KUBERNETES__NAMESPACES", json.dumps([setup.namespace]))
    monkeypatch.setenv("PULLBACK_LEASE__NAMESPACE", setup.namespace)
    async with protected_flagger(cluster, setup, tmp_path, lease={"namespace": setup.namespace}) as running:
        yield running


@pytest.fixture
def faults(cluster):
    if cluster.emulator is None:
        pytest.skip("needs the faults of the simulated API server")
    return cluster.emulator.faults


async def test_a_rolled_back_version_fails_and_the_leader_takes_nothing_back(flagger, pullback, setup):
    await flagger.release_until(10)
    assert await flagger.system.alert() == "ROLL_BACK alert-fires"
    await eventually(flagger.system.has_alert_pause)

    code, out, err = await pullback("unprotect", "--all", "--uninstall")
    await asyncio.sleep(1)
    assert (await setup.get(LEASES, "pullback"))["spec"]["holderIdentity"] == "helm-uninstall"
    await flagger.system.stop()

    assert (code, await flagger.names(), await flagger.switches()) == (0, ["migrate"], (None, None)), out + err
    await flagger.system.tick()
    assert (await flagger.system.phase(), await flagger.weight(), flagger.migrations) == ("Failed", 0, 1)


async def test_fields_that_were_changed_for_a_time_return(flagger, pullback):
    await flagger.system.stop()
    skipped = {"templateHash": "a", "since": "2030-01-01T00:00:00Z", "originals": {"skipAnalysis": None}}
    marks = {"pullback.dev/analysis-skipped": json.dumps(skipped), "pullback.dev/saved-progress-deadline": "300"}
    changed = {"skipAnalysis": True, "progressDeadlineSeconds": 1, "analysis": {"interval": "1m1ms"}}
    await flagger.change("pullback", annotations=marks, **changed)

    assert (await pullback("unprotect", "--all", "--uninstall"))[0] == 0

    spec = (await flagger.read())["spec"]
    assert (spec.get("skipAnalysis"), spec["progressDeadlineSeconds"], spec["analysis"]["interval"]) == (
        None,
        300,
        "1m",
    )
    assert await flagger.annotations() == {}


async def test_a_namespace_without_permissions_does_not_stop_the_others(flagger, pullback, setup, faults, monkeypatch):
    monkeypatch.setenv("PULLBACK_KUBERNETES__NAMESPACES", json.dumps(["deleted", setup.namespace]))
    faults.fail(403, namespace="deleted", times=None)
    code, _, err = await pullback("unprotect", "--all", "--uninstall")
    assert (code, await flagger.names(), "no permissions" in err) == (0, ["migrate"], True)


async def test_a_canary_that_keeps_its_webhooks_fails_the_job_with_the_next_step(flagger, pullback, faults):
    faults.fail(403, "denied by a policy", verb="patch", resource="canaries", times=None)
    code, out, err = await pullback("unprotect", "--all", "--uninstall")
    assert (code, await flagger.names()) == (1, ["migrate", *OWN])
    assert "podinfo still depends on Pullback" in err
    assert "denied by a policy" in err
    assert "--no-hooks" in out


async def test_it_takes_no_selection(pullback):
    code, _, err = await pullback("unprotect", "shop/podinfo", "--uninstall")
    assert (code, "--uninstall needs --all" in err) == (2, True)
