"""The daemon reads the pods of a canary and of stable, and finds a canary that fails more requests."""

import contextlib
import datetime
import json
import re
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from daemon.detection.policy.pacing import pace
from daemon.detection.policy.pods import baseline
from daemon.detection.policy.requests.harm_run import Rule
from daemon.kubernetes.client import KubernetesClient
from daemon.model.alert import WINDOW_ANNOTATION, YIELDS_ANNOTATION
from daemon.model.measurements import Harm
from daemon.setup.doctor import analysis
from daemon.setup.doctor.examination import FindingSeverity
from daemon.setup.protect import webhooks
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, configuration, eventually, running
from tests.support.cluster.limit_setup import protect
from tests.support.servers.handler_server import HandlerServer
from tests.support.servers.request_pods import PODS, RequestPod, add_pods, served

pytestmark = pytest.mark.usefixtures("prompt_reads")

_REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
_QUICK = {"warm_up": 0.1, "interval": 0.2, "strike_duration": 0}


async def _status(daemon: Daemon, setup: CanarySetup) -> Any:
    status, body = await daemon.get(f"/api/v1/canaries/{setup.namespace}/podinfo")
    assert status == 200, body
    return json.loads(body)


async def _until_measured(daemon: Daemon, setup: CanarySetup) -> str:
    async def known() -> Any:
        text = (await _status(daemon, setup))["requests"]
        is_early = any(words in str(text) for words in ("has completed", "no answer within", "compared yet"))
        return None if is_early else text

    text: str = await eventually(known)
    return text


async def test_a_canary_that_fails_more_requests_is_set_to_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary, stable = [RequestPod(25), RequestPod(25)], [RequestPod(200), RequestPod(200)]
    async with served(*canary, *stable):
        await setup.add_canary()
        await add_pods(setup, canary, stable)
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act"}) as daemon:
            assert "no finding" in await _until_measured(daemon, setup)
            assert await setup.records() == []
            for pod in canary:
                pod.set_errors(0.2)
            await eventually(setup.records)
            for pod in canary:
                pod.stop()
            record = await setup.record("Proved")
            assert await setup.weights() == [100, 0]
            assert record["spec"]["trigger"] == "Detection"
            assert record["spec"]["requestedBy"] == "pullback detection"
            reason = record["spec"]["reason"]
            assert reason.startswith("canary-is-worse: ")
            # The timing of the reads decides which rule is first. A unit test checks what only one of them says.
            assert re.search(r"[\d,]+ of [\d,]+ requests failed on the canary, 0 of [\d,]+ on stable", reason)


class PrometheusNetPod(RequestPod):
    """Counts an unhandled exception with the status 200. ``errors`` are those that the application answers itself."""

    async def answer(self, _: web.Request) -> web.Response:
        requests, failed = self.count()
        lines = (
            f'{name}{{code="{code}",endpoint="/cart"}} {count}\n'
            for name in ("http_request_duration_seconds_count", "http_requests_received_total")
            for code, count in ((200, requests - failed), (500, failed))
        )
        return web.Response(text="".join(lines))


@pytest.mark.parametrize(
    ("metrics", "expected"),
    [
        ([], "do not tell a success from an exception"),
        ([{"name": "http_request_duration_seconds_count", "status_label": "code"}], "no finding"),
    ],
    ids=["by default", "the team vouches for the status"],
)
async def test_counters_that_hide_exceptions_show_errors_but_no_health(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, metrics: list[Any], expected: str
) -> None:
    canary, stable = PrometheusNetPod(50), PrometheusNetPod(400)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act", "metrics": metrics}) as daemon:
            assert expected in await _until_measured(daemon, setup)
            assert (await _status(daemon, setup))["hold"] is None
            canary.set_errors(0.3)
            await eventually(setup.records)


async def test_in_the_mode_report_a_finding_changes_no_route(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary, stable = [RequestPod(50, errors=1.0)], [RequestPod(400)]
    async with served(*canary, *stable):
        await setup.add_canary()
        await add_pods(setup, canary, stable)
        async with running(cluster, tmp_path, detection=_QUICK) as daemon:

            async def found() -> Any:
                shown = await _status(daemon, setup)
                entries = [entry["text"] for entry in shown["revisions"][0]["timeline"]] if shown["revisions"] else []
                return "requests failed on the canary" in (shown["requests"] or "") and [
                    text for text in entries if text.startswith("requests: ")
                ]

            # With few samples, as on a busy machine, the rule for lasting harm can come first. It gives no probability.
            finding, *_ = await eventually(found)
            counts = re.match(r"requests: ([\d,]+) of \1 requests failed on the canary, 0 of [\d,]+ on stable", finding)
            assert counts, finding
            seconds_of_harm = int(counts[1].replace(",", "")) / canary[0].rate
            detail = (await _status(daemon, setup))["requests"]
            assert "a false alarm this strong" in detail or seconds_of_harm > 12
            assert "false alarm" not in finding
            assert await setup.records() == []
            assert await setup.weights() == [90, 10]
            _, metrics = await daemon.get("/metrics")
            assert 'pullback_detection_findings_total{what="failures"} 1.0' in metrics
            assert f'pullback_detection_evidence{{canary="podinfo",namespace="{setup.namespace}"}}' in metrics


async def test_slow_unreadable_and_restarted_pods_neither_stop_the_measurement_nor_are_evidence(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary = [RequestPod(25), RequestPod(25, delay=5.0)]
    stable = [RequestPod(200), RequestPod(200, status=503), RequestPod(200, errors=0.01)]
    async with served(*canary, *stable):
        await setup.add_canary()
        await add_pods(setup, canary, stable)
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act", "timeout": 0.3}) as daemon:
            assert "no finding" in await _until_measured(daemon, setup)
            canary[0].restart()
            stable[0].restart()
            before = canary[0].reads

            async def measured_again() -> bool:
                return canary[0].reads > before + 5

            await eventually(measured_again)
            _, metrics = await daemon.get("/metrics")
            assert f'unreadable_pods{{canary="podinfo",namespace="{setup.namespace}"}} 2.0' in metrics
            assert await setup.records() == []
            canary[0].set_errors(1.0)
            await eventually(setup.records)
            canary[0].stop()
            await setup.record("Proved")


async def test_doctor_reads_the_pods_and_gives_the_time_to_find_a_fault(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary, stable = [RequestPod(50)], [RequestPod(450)]
    async with served(*canary, *stable):
        await setup.add_canary()
        await add_pods(setup, canary, stable)
        configured = configuration(cluster.kubeconfig, tmp_path, kubernetes={"namespaces": [setup.namespace]})
        client = await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=10.0)
        async with client:
            (finding,) = await analysis.examine_detection(configured, client)
            assert (finding.id, finding.severity) == ("detection/speed", FindingSeverity.OK)
            assert "5% errors are found in about" in finding.observed
            canary[0].status = 404
            (finding,) = await analysis.examine_detection(configured, client)
            assert (finding.id, finding.severity) == ("detection/pods", FindingSeverity.WARN)
            assert "HTTP 404" in finding.observed


async def test_first_evidence_closes_the_gate_until_it_ends(cluster, setup, tmp_path):
    canary, stable = RequestPod(50), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act"}) as daemon:

            async def answer(expected):
                status, text = await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace))
                return status == expected and text

            await _until_measured(daemon, setup)
            await eventually(lambda: answer(200))
            canary.status = 503
            assert "detection holds the weight: no pod of canary can be read" in await eventually(lambda: answer(403))
            canary.status = 200
            await eventually(lambda: answer(200), within=30, every=0.2)
            assert await setup.records() == []


async def test_the_annotation_lets_the_detection_act_on_one_canary(cluster, setup, tmp_path):
    canary, stable = RequestPod(50, errors=1.0), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/detection": "act"}}})
        async with running(cluster, tmp_path, detection=_QUICK):
            (record,) = await eventually(setup.records)
            assert record["spec"]["trigger"] == "Detection"


async def test_a_canary_without_requests_causes_a_notice_and_no_rollback(cluster, setup, tmp_path):
    canary, stable = RequestPod(0), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act", "latency_warm_up": 0.5}):

            async def notices():
                async with setup.http.get(f"/api/v1/namespaces/{setup.namespace}/events") as response:
                    events = (await response.json())["items"]
                return [one for one in events if "its release continues" in json.dumps(one)]

            assert len(await eventually(notices)) == 1
            assert await setup.records() == []


async def test_a_pod_without_annotations_is_read_on_the_port_that_prometheus_scrapes(cluster, setup, tmp_path):
    canary, stable = RequestPod(50), RequestPod(450)

    async def prometheus(_):
        pods = {"podinfo-0": canary, "podinfo-primary-0": stable}
        result = [{"metric": {"pod": name, "instance": f"127.0.0.1:{pod.port}"}} for name, pod in pods.items()]
        return web.json_response({"status": "success", "data": {"result": result}})

    async with served(canary, stable), HandlerServer(prometheus) as server:
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        for name in ("podinfo-0", "podinfo-primary-0"):
            await setup.merge(PODS, name, {"metadata": {"annotations": None}})
        gates = {"prometheus_url": str(server.make_url(""))}
        async with running(cluster, tmp_path, detection=_QUICK, gates=gates) as daemon:
            assert "no finding" in await _until_measured(daemon, setup)


async def test_the_profile_of_a_canary_sets_its_tolerance_and_its_mode(cluster, setup, tmp_path):
    canary, stable = RequestPod(200, errors=0.2), RequestPod(1800)
    profiles = {"default": {"detection": {"tolerance": 0.5}}, "strict": {"detection": {"mode": "act"}}}
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection=_QUICK, gates={"profiles": profiles}) as daemon:

            async def has_read_often():
                return canary.reads > 4

            await eventually(has_read_often)
            assert "no finding" in await _until_measured(daemon, setup)
            await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/profile": "strict"}}})
            assert (await setup.record())["spec"]["trigger"] == "Detection"


async def _stored_strikes(setup):
    records = await setup.get("/apis/pullback.dev/v1alpha1/namespaces/{}", "canaryrevisions")
    checks = (one for record in records["items"] for one in record.get("status", {}).get("checks", ()))
    return next((one["verdict"].get("strikes") for one in checks), None)


async def test_a_strike_is_stored_and_the_next_leader_rolls_back_at_the_second(cluster, setup, tmp_path):
    canary, stable = RequestPod(50, errors=0.5), RequestPod(450)
    detection = {**_QUICK, "mode": "act", "strike_duration": 4}

    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        hooks = webhooks.add(
            [],
            "pullback.pullback",
            "http://pullback.pullback",
            setup.namespace,
            "x",
            gates=False,
            with_pre_rollout=False,
        )
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": hooks}}})
        async with running(cluster, tmp_path, detection=detection):
            await setup.wait_for_zero()
            (strike,) = await eventually(lambda: _stored_strikes(setup))
        assert "(status 500)" in strike["evidence"]
        assert await setup.records() == []
        async with running(cluster, tmp_path, detection=detection):
            # Flagger is suspended, so the leader itself ends the strike with the first weight.
            (record,) = await eventually(setup.records)
        assert f"its first strike was at {strike['at'][11:19]}" in record["spec"]["reason"]


@pytest.mark.parametrize("is_unread", [False, True])
async def test_an_own_alert_leaves_the_second_chance_while_the_pods_can_be_read(cluster, setup, tmp_path, is_unread):
    canary, stable = RequestPod(50, errors=0.5), RequestPod(450)
    annotations = {WINDOW_ANNOTATION: "90s", YIELDS_ANNOTATION: "true"}

    async with served(stable), contextlib.AsyncExitStack() as canary_server:
        await canary_server.enter_async_context(served(canary))
        await protect(setup)
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act", "strike_duration": 60}) as daemon:
            await setup.wait_for_zero()
            await eventually(lambda: _stored_strikes(setup))
            alert = builders.alert(setup.namespace)
            own = alert | {"annotations": annotations}
            assert await daemon.deliver(own) == "PAUSE alert-pauses"
            assert await setup.records() == []
            if is_unread:
                await canary_server.aclose()

            async def rolls_back():
                return await daemon.deliver(own if is_unread else alert) == "ROLL_BACK alert-fires"

            await eventually(rolls_back)


@pytest.fixture
def quick_bake(monkeypatch):
    monkeypatch.setattr(baseline, "build_rules", lambda *_: {Harm.FAILED: Rule(2.0, 0.003, seconds=1.0)})
    monkeypatch.setattr(pace, "_IDLE_INTERVAL_SECONDS", 0.2)
    monkeypatch.setattr(pace, "_BAKE_SECONDS", 0.2)


async def test_a_canary_with_all_requests_is_compared_with_the_past_of_stable(cluster, setup, tmp_path, quick_bake):
    canary, stable = RequestPod(50), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act", "strike_duration": 60}) as daemon:
            await _until_measured(daemon, setup)

            async def pass_some_reads():
                reads = stable.reads

                async def is_idle():
                    return stable.reads > reads + 5

                await eventually(is_idle)

            # Harm counts as the canary's if it begins with its first requests at 100%, however late these come.
            stable.stop()
            canary.stop()
            await pass_some_reads()
            await setup.set_weight(100, manager="flagger")
            await pass_some_reads()
            canary.set_errors(0.5)
            canary.rate = 50
            (record,) = await eventually(setup.records)
            assert "with the previous version (status 500)" in record["spec"]["reason"]
            await setup.wait_for_zero()


async def test_harm_after_the_promotion_asks_for_a_revert(cluster, setup, tmp_path, quick_bake, pullback):
    canary, stable = RequestPod(50), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act"}) as daemon:
            await _until_measured(daemon, setup)
            await setup.set_weight(0)
            now = f"{datetime.datetime.now(datetime.UTC):%FT%TZ}"
            await setup.set_status(phase="Succeeded", promoted="7b8cb8dc5d", weight=0, began=now)
            stable.set_errors(0.5)
            record = await setup.record("Failed")
            assert record["spec"]["reason"].startswith("alert-after-promotion: ")
            assert record["spec"]["reason"] == "{code}: {text}".format_map(record["spec"]["grounds"])
            assert "with the previous version (status 500); a dependency can be the cause" in record["spec"]["reason"]
            shown = (await pullback("status", "podinfo", "-n", setup.namespace))[1]
            assert "Users are affected" in shown
            assert "pullback revert" in shown
            assert len(await setup.records()) == 1


async def test_a_version_that_got_no_users_before_its_promotion_is_watched_too(cluster, setup, tmp_path, quick_bake):
    canary, stable = RequestPod(0), RequestPod(450)

    async def remembers(field):
        async with setup.http.get(_REVISIONS.format(setup.namespace)) as response:
            records = (await response.json())["items"]
        checks = [check for record in records for check in record.get("status", {}).get("checks", ())]
        return any(field in check["verdict"]["memory"] for check in checks)

    async with served(canary, stable):
        await setup.add_canary()
        await setup.set_weight(0)
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={**_QUICK, "mode": "act"}):
            await eventually(lambda: remembers("baselines"))
            now = f"{datetime.datetime.now(datetime.UTC):%FT%TZ}"
            await setup.set_status(phase="Succeeded", promoted="7b8cb8dc5d", weight=0, began=now)
            await eventually(lambda: remembers("bakeEndsAt"))
            stable.set_errors(0.5)
            record = await setup.record("Failed")
            assert "with the previous version (status 500)" in record["spec"]["reason"]
