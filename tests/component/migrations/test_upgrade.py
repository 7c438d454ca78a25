"""The daemon continues the work of earlier releases, and works with their custom resource definitions."""

import datetime
import json

import pytest

from daemon.kubernetes.records import verdict_fields
from daemon.kubernetes.records.revision_client import read_revision
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster import released
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import AUTOSCALERS, CANARIES, ROUTES, CanarySetup
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import NAME, routes, weights_by_rule
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, ScriptedVerdicts
from tests.support.cluster.settings_setup import GOOD, read_histories
from tests.support.servers.notice_setup import notice_servers

__all__ = ["pullback"]

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
HTTP_ROUTES = "/apis/gateway.networking.k8s.io/v1/namespaces/{}/httproutes"
INGRESSES = "/apis/networking.k8s.io/v1/namespaces/{}/ingresses"
NAMESPACES = ["held", "running", "gateway", "flagger", "argo", "plain"]
STAGES = {"stages": [{"weight": 5, "soak": "30m"}, {"weight": 25, "soak": "30m"}]}
outdated = pytest.mark.parametrize("cluster", [released.DATA / "definitions-66a7de6.yaml"], indirect=True, ids=[""])


@pytest.fixture
async def cluster(request, tmp_path):
    async with KubernetesApi([CRDS[0], getattr(request, "param", CRDS[1])], NAMESPACES) as api:
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)


@pytest.mark.parametrize("commit", released.STATES)
async def test_rollbacks_and_releases_of_an_earlier_release_continue(cluster, http, tmp_path, pullback, commit):
    await released.load_state(http, commit)
    held, soaking, gateway = (CanarySetup(http, name) for name in ("held", "running", "gateway"))
    (before,) = (await soaking.get(REVISIONS, ""))["items"]
    async with (
        notice_servers(tmp_path) as servers,
        running(cluster, tmp_path, notices=servers.notices, policy=STAGES) as daemon,
    ):
        await gateway.set_weight(30)
        await gateway.wait_for_zero()
        for command in (
            "status",
            f"timeline {NAME} -n running",
            f"release {NAME} -n held",
            "release podinfo -n gateway",
        ):
            code, _, err = await pullback(*command.split(), "-o", "json")
            assert code == 0, err

        async def has_ended():
            scaler = await held.get(AUTOSCALERS, "canary")
            is_restored = "Disabled" not in str(scaler["spec"]) and not scaler["metadata"].get("annotations")
            return is_restored and servers.event_keys().count("completed") == 2 and len(servers.pager.events) >= 2

        await eventually(has_ended)
        canary = json.loads((await daemon.get(f"/api/v1/canaries/running/{NAME}"))[1])

    # The alert outlasts its rollback, so the chat hears of that hold two seconds later, if the daemon still runs.
    assert {key for key in servers.event_keys() if not key.startswith("alert-hold-")} == {"completed"}
    assert [one["event_action"] for one in servers.pager.events] == ["resolve", "resolve"]
    assert (await weights_by_rule(held))["x-canary"] == {"canary": 100}
    assert list((await weights_by_rule(held, f"{NAME}-opt-in")).values()) == [{"canary": 100}, {"stable": 100}]
    assert (await gateway.get(HTTP_ROUTES, "testers"))["spec"]["rules"][0]["backendRefs"][0]["name"] == "podinfo-canary"
    ingress = (await gateway.get(INGRESSES, "testers"))["spec"]["rules"][0]["http"]["paths"]
    assert [one["backend"]["service"]["name"] for one in ingress] == ["podinfo-primary", "podinfo-canary"]
    assert canary["gates"]["confirm-traffic-increase"]["reason"] == "soaking"
    (after,) = (await soaking.get(REVISIONS, ""))["items"]
    assert after["status"]["weights"] == before["status"]["weights"]


async def test_holds_and_verdicts_of_an_earlier_release_are_read(http, pullback):
    await released.load_state(http, released.HOLDS)
    for namespace in ("flagger", "argo", "plain"):
        _, out, _ = await pullback("status", "-n", namespace, "-o", "json")
        (canary,) = json.loads(out)["canaries"]
        assert canary["verdict"]["state"] == "suspect"
        assert canary["verdict"]["evidence"].startswith("no pod of canary can be read")
        assert "HTTP 503" in canary["hold"]["evidence"]


async def test_a_strike_and_a_pause_of_an_earlier_release_continue_and_end(cluster, http, tmp_path, monkeypatch):
    await released.load_state(http, released.LIMITS)
    struck, paused = CanarySetup(http, "plain"), CanarySetup(http, "held")
    verdicts = ScriptedVerdicts(monkeypatch)
    verdicts.set("plain", STRUCK)

    async def has_weight(setup, opt_in, weight):
        expected = {"x-canary": {opt_in: 100}, "ordinary": {"stable": 100 - weight, "canary": weight}}
        return await weights_by_rule(setup) == expected

    async with running(cluster, tmp_path, gates={"stage_driver_interval": 0.1}):
        await paused.merge(ROUTES, NAME, {"spec": routes("held", 80)["spec"]})
        await eventually(lambda: has_weight(paused, "canary", 20))
        assert await has_weight(struck, "stable", 0)
        verdicts.set("plain", HEALTHY)
        await eventually(lambda: has_weight(struck, "canary", 20))


def test_the_memory_of_an_earlier_detection_is_read():
    objects = [entry["object"] for entry in released.read(f"state-{released.OUTAGES}.yaml")["objects"]]
    verdicts = [found["status"]["checks"][0]["verdict"] for found in objects if found["kind"] == "CanaryRevision"]
    held, shared, recovered = (verdict_fields.read(verdict).memory for verdict in verdicts)
    for memory, stored in zip((held, shared), verdicts, strict=False):
        assert memory.outage.since == datetime.datetime.fromisoformat(stored["memory"]["outage"]["since"])
        assert memory.baselines[0].recent[0].requests > 0
    assert [recovery.weight for recovery in recovered.recoveries] == [20]


def test_an_earlier_name_of_a_phase_counts_as_the_present_one():
    objects = [entry["object"] for entry in released.read(f"state-{released.OUTAGES}.yaml")["objects"]]
    stored = [found for found in objects if found["kind"] == "CanaryRevision"][1]
    assert stored["status"]["checks"][0]["verdict"]["memory"]["outage"]["phase"] == "shared"
    stored["metadata"].setdefault("creationTimestamp", "2026-12-30T16:00:00Z")
    assert read_revision(stored).detection.verdict.memory.outage.phase == "cut"


def test_the_harm_of_earlier_outages_and_a_failing_caller_are_read():
    objects = [entry["object"] for entry in released.read(f"state-{released.BOUNDED_OUTAGES}.yaml")["objects"]]
    verdicts = [found["status"]["checks"][0]["verdict"] for found in objects if found["kind"] == "CanaryRevision"]
    held, struck, called, tolerated = (verdict_fields.read(verdict).memory for verdict in verdicts)
    outages = [(memory.outage.phase, memory.outage.is_real) for memory in (held, struck, tolerated)]
    assert outages == [("held", True), ("cut", True), ("tolerated", False)]
    assert (called.neighbor.name, called.neighbor.releases, called.neighbor.is_over) == ("front", ("podinfo",), False)


@pytest.mark.parametrize(
    ("state", "held"),
    [(released.OUTAGES, ("held", "flagger")), (released.BOUNDED_OUTAGES, ("held", "flagger", "gateway"))],
)
async def test_no_release_advances_through_an_outage_that_an_earlier_release_has_found(
    cluster, http, tmp_path, state, held
):
    async def is_a_gate_open():
        hooks = [builders.hook(namespace) for namespace in held]
        return 200 in [(await daemon.hook("confirm-traffic-increase", hook))[0] for hook in hooks]

    await released.load_state(http, state)
    struck = CanarySetup(http, "flagger")
    async with running(cluster, tmp_path, detection={"mode": "act"}) as daemon:
        await stays_false(is_a_gate_open, within=2)
        await struck.set_weight(20)
        await struck.wait_for_zero()


def test_the_load_of_an_earlier_outage_is_read():
    stored = released.read("verdict-b162e0ac.yaml")
    outage = verdict_fields.read(stored).memory.outage
    assert (outage.is_real, outage.load.peak_rate) == (True, stored["memory"]["outage"]["load"]["peakRate"])


async def test_a_revert_of_an_earlier_release_ends_and_restores_the_analysis(cluster, http, tmp_path):
    async def is_restored():
        spec = (await reverted.get(CANARIES, "podinfo"))["spec"]
        return (spec.get("skipAnalysis"), spec["analysis"]["interval"]) == (None, "1m")

    await released.load_state(http, released.REVERT)
    reverted = CanarySetup(http, "flagger")
    revision = (await reverted.get(CANARIES, "podinfo"))["status"]["lastAppliedSpec"]
    async with running(cluster, tmp_path):
        assert not await is_restored()
        promoted = {"phase": "Succeeded", "lastPromotedSpec": revision}
        await reverted.merge(CANARIES, "podinfo/status", {"status": promoted})
        await eventually(is_restored)


@pytest.mark.parametrize("mode", ["report", "act"], ids=["without copies", "with a copy of the bad setting"])
async def test_a_promotion_of_an_earlier_release_is_reverted(cluster, http, tmp_path, pullback, mode):
    await released.load_state(http, released.PROMOTED)
    async with running(cluster, tmp_path, detection={"mode": mode}):
        if mode == "act":
            await eventually(lambda: read_histories(CanarySetup(http, "flagger")))
        code, out, err = await pullback("revert", "podinfo", "-n", "flagger", "--yes", "--wait", "0", "-o", "json")
    assert code == 0, err
    result = json.loads(out)
    assert (result["images"], result["partial"]) == (["podinfo:3"], True)
    assert result["left"] == ["ConfigMap settings, because Pullback does not know its earlier data"]


async def test_a_setting_returns_from_the_copy_of_an_earlier_release(cluster, http, tmp_path, pullback):
    await released.load_state(http, released.PROMOTED_WITH_COPIES)
    async with running(cluster, tmp_path):
        code, out, err = await pullback("revert", "podinfo", "-n", "flagger", "--yes", "--wait", "0", "-o", "json")
    assert code == 0, err
    result = json.loads(out)
    assert (result["images"], result["partial"]) == (["podinfo:3"], False)
    assert (await CanarySetup(http, "flagger").get(CONFIG_MAPS, "settings"))["data"] == {"mode": GOOD}


async def test_unprotect_removes_what_an_earlier_protect_has_left(http, pullback):
    await released.load_state(http, "b2e2537")
    gateway, arguments = CanarySetup(http, "gateway"), ("gateway/podinfo", "--installation=gateway/pullback")
    core = "/api/v1/namespaces/{}"
    await pullback("unprotect", *arguments, "--yes")
    assert list((await gateway.get(core, "configmaps/pullback"))["data"]) == ["pullback.yaml"]
    assert "pullback.dev/detection" not in (await gateway.get(CANARIES, "podinfo"))["metadata"]["annotations"]


@outdated
async def test_with_outdated_definitions_a_rollback_works_and_notifies_once(cluster, setup, tmp_path, pullback):
    await setup.add_canary()
    async with notice_servers(tmp_path) as servers, running(cluster, tmp_path, notices=servers.notices) as daemon:
        code, out, err = await pullback("rollback", "podinfo", "-n", setup.namespace, "--reason", "errors")
        assert (code, await setup.weights()) == (0, [100, 0]), out + err

        async def is_reported():
            return "proved" in servers.event_keys() and "outdated custom" in (await daemon.get("/readyz"))[1]

        await eventually(is_reported)
        code, out, _ = await pullback("doctor")

    assert (code, "fail  cluster/definitions" in out) == (1, True)
    assert (len(servers.pager.events), len(servers.slack.messages), servers.webhook.repeated) == (1, 1, [])
    assert len(servers.slack.edits) <= 3


async def test_a_rule_for_all_users_does_not_return_from_the_rollback_of_an_earlier_release(
    cluster, http, tmp_path, pullback
):
    async def have_testers_returned():
        return (await weights_by_rule(plain))["x-canary"] == {"canary": 100}

    await released.load_state(http, released.ALL_USERS)
    plain = CanarySetup(http, "plain")
    async with running(cluster, tmp_path):
        code, out, err = await pullback("release", NAME, "-n", "plain")
        assert code == 0, out + err
        await eventually(have_testers_returned)
    assert (await weights_by_rule(plain))["ordinary"] == {"stable": 100}
