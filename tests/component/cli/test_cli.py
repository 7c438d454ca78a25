"""Output and exit codes of the commands."""

import asyncio
import json
import os
import shlex
import shutil
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback, read, without_daemon
from tests.support.cluster.daemon_runner import TOKEN, WEBHOOK_SECRET, running


@pytest.fixture
def payload(setup: CanarySetup, tmp_path: Path) -> Path:
    path = tmp_path / "payload.json"
    path.write_text(json.dumps(builders.webhook(builders.alert(setup.namespace))))
    return path


# -- status


async def test_status_prints_a_table_of_all_canaries(setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    code, out, err = await pullback("status", "--all", "-o", "wide")
    lines = [line.split() for line in out.splitlines()]
    assert (code, without_daemon(err)) == (0, "")
    assert lines[0] == ["NAMESPACE", "CANARY", "CONTROLLER", "PHASE", "REVISION", "WEIGHT", "STAGE", "SOAK-LEFT",
                        "TRAFFIC-INCREASE", "ROLLBACK"]  # fmt: skip
    # Without a daemon, the start of the stage is not recorded.
    assert [
        setup.namespace, "podinfo", "Flagger", "Progressing", "7b8cb8dc5d", "10%", "-", "-", "state-unknown", "-",
    ] in lines  # fmt: skip


@pytest.mark.parametrize("output", ["json", "yaml"])
async def test_status_as_json_and_yaml(output: str, setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    code, out, _ = await pullback("status", "-o", output)
    shown = read(output, out)
    own_canaries = [one for one in shown["canaries"] if one["namespace"] == setup.namespace]
    assert (code, own_canaries[0]["weight"], sorted(shown)) == (0, 10, ["canaries", "doubt", "rollbacks"])


async def test_status_of_an_empty_cluster(setup: CanarySetup, cluster: Cluster, pullback: Pullback) -> None:
    if cluster.emulator is None:
        pytest.skip("a real cluster is shared")
    code, out, _ = await pullback("status")
    assert (code, "no canaries" in out) == (0, True)


async def test_an_unreachable_cluster_exits_with_1_without_a_stack_trace(tmp_path: Path, pullback: Pullback) -> None:
    config = {
        "apiVersion": "v1", "kind": "Config", "current-context": "x", "users": [{"name": "x", "user": {}}],
        "clusters": [{"name": "x", "cluster": {"server": "http://127.0.0.1:1"}}],
        "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
    }  # fmt: skip
    (tmp_path / "nowhere").write_text(yaml.safe_dump(config))
    code, out, err = await pullback("status", "--kubeconfig", str(tmp_path / "nowhere"), with_kubeconfig=False)
    assert (code, out) == (1, "")
    assert err.startswith("pullback: GET /api/")
    assert "Traceback" not in err


async def test_a_missing_kubeconfig_exits_with_2(pullback: Pullback) -> None:
    code, _, err = await pullback("status", "--kubeconfig", "/nonexistent", with_kubeconfig=False)
    assert (code, err.startswith("pullback: cannot configure access to a Kubernetes API: ")) == (2, True)


# -- explain


async def test_explain_prints_the_decision_and_changes_nothing(
    setup: CanarySetup, payload: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    code, out, _ = await pullback("explain", str(payload))
    assert (code, [line.strip() for line in out.splitlines()]) == (0, [
        "alerts[0] CanaryHighErrorRate a790beef2dcf050a",
        'rule         {severity=~"(?i)critical"} -> rollback',
        f'canary       {setup.namespace}/podinfo (canary="podinfo" in namespace {setup.namespace})',
        "decision     ROLL_BACK / alert-fires: CanaryHighErrorRate fires",
        f"would write  VirtualService {setup.namespace}/podinfo http[0]: 10% -> 0%",
    ])  # fmt: skip
    assert (await setup.weights(), await setup.records()) == ([90, 10], [])


@pytest.mark.parametrize("output", ["json", "yaml"])
async def test_explain_as_json_and_yaml(output: str, setup: CanarySetup, tmp_path: Path, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    shop = setup.namespace
    alerts = [
        builders.alert(shop), builders.alert(shop, "nobody"), builders.alert(shop, severity="info"),
        builders.alert(shop, alertname="Watchdog"), builders.alert(shop, status="resolved"),
        builders.alert(shop, severity="warning"), builders.alert(shop, starts_at="2020-01-01T00:00:00Z"),
    ]  # fmt: skip
    path = tmp_path / "several.json"
    path.write_text(json.dumps(builders.webhook(*alerts, truncated=2)))
    code, out, _ = await pullback("explain", str(path), "-o", output)
    shown = read(output, out)
    assert (code, shown["truncatedAlerts"]) == (0, 2)
    assert [(one["verdict"], one["reason"]) for one in shown["alerts"]] == [
        ("ROLL_BACK", "alert-fires"), ("IGNORE", "unmatched"), ("IGNORE", "no-rule-matches"), ("IGNORE", "watchdog"),
        ("IGNORE", "resolved-keeps-rollback"), ("PAUSE", "alert-pauses"), ("PAUSE", "alert-older-than-revision"),
    ]  # fmt: skip
    assert [len(one["wouldWrite"]) for one in shown["alerts"]] == [1, 0, 0, 0, 0, 0, 0]


async def test_explain_and_the_daemon_decide_the_same(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    shop = setup.namespace
    body = builders.webhook(
        builders.alert(shop, "nobody"), builders.alert(shop, severity="info"),
        builders.alert(shop, starts_at="2020-01-01T00:00:00Z"), builders.alert(shop, version="v1"),
        builders.alert(shop),
    )  # fmt: skip
    path = tmp_path / "body.json"
    path.write_text(json.dumps(body))
    _, out, _ = await pullback("explain", str(path), "-o", "json")
    async with running(cluster, tmp_path) as daemon:
        _, answer = await daemon.alert(body)
    decisions = [[(one["verdict"], one["reason"], one["detail"]) for one in result["alerts"]]
                 for result in (json.loads(out), answer)]  # fmt: skip
    assert decisions[0] == decisions[1]


@pytest.mark.parametrize(
    ("content", "code", "message"),
    [
        ("{", 1, "Invalid JSON"),
        ('{"version":"5","alerts":[]}', 1, 'version: expected "4"'),
        (None, 2, "No such file or directory"),
    ],
)
async def test_explain_of_an_invalid_payload(
    content: str | None, code: int, message: str, tmp_path: Path, pullback: Pullback
) -> None:
    path = tmp_path / "payload.json"
    if content is not None:
        path.write_text(content)
    exited, out, err = await pullback("explain", str(path))
    assert (exited, out) == (code, "")
    assert err.startswith(f"pullback: {path}: ")
    assert message in err


async def test_explain_of_a_malformed_alert_exits_with_1_and_explains_the_others(
    setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    good = builders.alert(setup.namespace)
    path = tmp_path / "payload.json"
    path.write_text(json.dumps(builders.webhook({**good, "labels": None}, good)))
    code, out, _ = await pullback("explain", str(path), "-o", "json")
    assert (code, [one["reason"] for one in json.loads(out)["alerts"]]) == (1, ["malformed", "alert-fires"])


# -- plan


@pytest.mark.parametrize("output", ["json", "yaml"])
async def test_plan_prints_valid_patches_and_changes_nothing(
    output: str, setup: CanarySetup, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    code, out, _ = await pullback("plan", "podinfo", "-n", setup.namespace, "-o", output)
    (plan,) = read(output, out)
    async with setup.http.patch(
        f"{ROUTES.format(setup.namespace)}/podinfo", data=json.dumps(plan["patch"]), params={"dryRun": "All"},
        headers={"Content-Type": "application/json-patch+json"},
    ) as response:  # fmt: skip
        assert response.status == 200, await response.text()
    assert (code, plan["changes"]) == (0, [{"path": "http[0]", "before": 10, "after": 0}])
    assert {one["op"] for one in plan["patch"]} >= {"test", "replace"}
    assert await setup.weights() == [90, 10]


async def test_the_printed_command_works_and_fails_after_other_changes_of_the_route(
    cluster: Cluster, setup: CanarySetup, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    _, out, _ = await pullback("plan", "podinfo", "-n", setup.namespace)
    comment, command = out.splitlines()
    assert comment == f"# VirtualService {setup.namespace}/podinfo: http[0] 10% -> 0%"
    arguments = shlex.split(command)
    assert arguments[:6] == [
        "kubectl",
        "patch",
        "virtualservices.networking.istio.io",
        "podinfo",
        "-n",
        setup.namespace,
    ]
    assert await run_kubectl(cluster, setup, command) == (True, [100, 0])
    assert await run_kubectl(cluster, setup, command) == (True, [100, 0])

    code, out, _ = await pullback("plan", "podinfo", "-n", setup.namespace)
    assert (code, "is at 0% on every route" in out) == (0, True)

    route = (await setup.get(ROUTES, "podinfo"))["spec"]["http"][0]["route"]
    other_order = [{**route[1], "weight": 10}, {**route[0], "weight": 90}]
    await setup.merge(ROUTES, "podinfo", {"spec": {"http": [{"route": other_order}]}})
    assert await run_kubectl(cluster, setup, command) == (False, [10, 90])


async def run_kubectl(cluster: Cluster, setup: CanarySetup, command: str) -> tuple[bool, list[int]]:
    """Run the printed command with kubectl. Without kubectl, send its patch."""
    if shutil.which("kubectl"):
        shell = await asyncio.create_subprocess_shell(
            command, env={**os.environ, "KUBECONFIG": str(cluster.kubeconfig), "HOME": str(cluster.kubeconfig.parent)},
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE,
        )  # fmt: skip
        await shell.communicate()
        return shell.returncode == 0, await setup.weights()
    patch = shlex.split(command)[-1]
    async with setup.http.patch(
        f"{ROUTES.format(setup.namespace)}/podinfo", data=patch,
        headers={"Content-Type": "application/json-patch+json"},
    ) as response:  # fmt: skip
        return response.status == 200, await setup.weights()


async def test_plan_for_a_missing_canary_exits_with_1(setup: CanarySetup, pullback: Pullback) -> None:
    expected = f"pullback: no canary nobody in namespace {setup.namespace}\n"
    assert await pullback("plan", "nobody", "-n", setup.namespace) == (1, "", expected)


# -- rollback


@pytest.mark.parametrize("output", ["table", "json", "yaml"])
async def test_rollback_with_a_running_daemon_exits_with_0(
    output: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path):
        code, out, _ = await pullback(
            "rollback", "podinfo", "-n", setup.namespace, "--reason", "it is slow", "--wait", "10", "-o", output
        )
        record = await setup.record("Proved")
        assert await setup.weights() == [100, 0]

    assert code == 0
    assert (record["spec"]["trigger"], record["spec"]["reason"]) == ("Manual", "it is slow")
    assert record["spec"]["requestedBy"]
    if output == "table":
        assert out.startswith(f"Rollback {setup.namespace}/podinfo-7b8cb8dc5d created: ")
        assert "at 0% after " in out
    else:
        assert (read(output, out)["canary"], read(output, out)["trigger"]) == ("podinfo", "Manual")


async def test_rollback_without_a_daemon_exits_with_1(setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    arguments = ("rollback", "podinfo", "-n", setup.namespace, "--reason", "x", "--wait")
    code, out, _ = await pullback(*arguments, "0.3")
    assert code == 1
    assert "is `pullback serve` running? To set the canary to 0% without it: pullback plan podinfo" in out
    again, out, _ = await pullback(*arguments, "0")
    assert (again, "already active: Pending" in out) == (0, True)
    assert (await setup.weights(), len(await setup.records())) == ([90, 10], 1)


async def test_rollback_of_a_promoted_revision_exits_with_1(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=0, phase="Succeeded")
    async with running(cluster, tmp_path):
        code, out, _ = await pullback(
            "rollback", "podinfo", "-n", setup.namespace, "--reason", "x", "--wait", "10", "-o", "json"
        )
    assert (code, json.loads(out)["phase"]) == (1, "Failed")
    assert json.loads(out)["message"].startswith("no-active-canary: ")


async def test_a_dry_run_prints_what_it_would_write(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path):
        code, out, _ = await pullback("rollback", "podinfo", "-n", setup.namespace, "--reason", "x", "--dry-run")
        assert await setup.weights() == [90, 10]
    assert (code, "dry run; would write" in out) == (0, True)


async def test_rollback_of_a_missing_canary_creates_no_rollback(setup: CanarySetup, pullback: Pullback) -> None:
    code, out, err = await pullback("rollback", "nobody", "-n", setup.namespace, "--reason", "x")
    assert (code, out, err) == (1, "", f"pullback: no canary nobody in namespace {setup.namespace}\n")
    assert await setup.records() == []


# -- check-config and usage


@pytest.mark.parametrize(
    ("document", "code", "message"),
    [
        ({}, 2, "web.alertmanager: expected bearer_token_files or password_files, or allow_anonymous: true"),
        ({"web": {"prot": 1}}, 2, "web.prot: "),
        ({"web": {"alertmanager": {"bearer_token_files": ["/nonexistent"]}}}, 2, "/nonexistent: expected a readable"),
        ({"web": {"tls": {"certificate_file": "/nonexistent"}}}, 2, "web.tls: "),
        ({}, 0, ": ok, 2 alert rules"),
        ({"policy": {"rules": []}}, 0, ": ok, 0 alert rules"),
    ],
)
async def test_check_config_fails_if_serve_would_not_start(
    document: dict[str, Any], code: int, message: str, tmp_path: Path, pullback: Pullback
) -> None:
    token = tmp_path / "token"
    token.write_text(TOKEN)
    if code == 0 or "tls" in document.get("web", {}):
        secret = tmp_path / "hook-secret"
        secret.write_text(WEBHOOK_SECRET)
        receivers = {"alertmanager": {"bearer_token_files": [str(token)]}, "flagger": {"secret_files": [str(secret)]}}
        document = {**document, "web": {**receivers, **document.get("web", {})}}
    path = tmp_path / "pullback.yaml"
    path.write_text(yaml.safe_dump(document))
    exited, out, err = await pullback("check-config", str(path), with_kubeconfig=False)
    assert (exited, message in (err if code else out)) == (code, True), (out, err)
    assert TOKEN not in out + err


async def test_check_config_warns_about_queries_of_the_whole_service(tmp_path: Path, pullback: Pullback) -> None:
    path = tmp_path / "pullback.yaml"
    wide = {"kind": "promql", "query": "sum(rate(policy_evaluations_total[5m]))", "min": 1}
    receivers = {receiver: {"allow_anonymous": True} for receiver in ("alertmanager", "flagger")}
    path.write_text(
        yaml.safe_dump({"web": receivers, "gates": {"checks": {"policy": wide}, "prometheus_url": "http://p"}})
    )
    exited, out, err = await pullback("check-config", str(path), with_kubeconfig=False)
    assert (exited, ": ok, 2 alert rules" in out) == (0, True), err
    assert "warning: gates.checks.policy.query: policy measures policy_evaluations_total of the whole service" in err


@pytest.mark.parametrize(
    "arguments",
    [
        (),
        ("frobnicate",),
        ("completion", "fish"),
        ("status", "-o", "xml"),
        ("pause",),
        ("resume",),
        ("promote", "podinfo"),
        ("promote", "podinfo", "--weight", "101"),
        ("promote", "podinfo", "--weight", "nan"),
        ("promote", "podinfo", "--weight", "-1"),
        ("approve", "podinfo", "--yes"),
        ("approve", "podinfo", "--yes", "--reason", " "),
        ("approve", "podinfo", "--yes", "--reason", "x", "--expires", "0"),
        ("approve", "podinfo", "--yes", "--reason", "x", "--expires", "soon"),
        ("timeline",),
        ("rollback", "podinfo"),
        ("rollback", "--reason", "x"),
        ("rollback", "podinfo", "--reason", "x", "--wait", "long"),
        ("explain",),
        ("plan",),
        ("demo", "--errors", "0"),
        ("status", "--config", "/nonexistent.yaml"),
    ],
    ids=" ".join,
)
async def test_wrong_usage_exits_with_2(arguments: tuple[str, ...], pullback: Pullback) -> None:
    code, out, err = await pullback(*arguments, with_kubeconfig=False)
    assert (code, out) == (2, "")
    assert "Traceback" not in err
    assert err


@pytest.mark.parametrize("flag", ["--help", "--version"])
async def test_help_and_version_exit_with_0(flag: str, pullback: Pullback) -> None:
    code, out, _ = await pullback(flag, with_kubeconfig=False)
    assert (code, "pullback" in out) == (0, True)
