"""``pullback hooks``: its output, and where it reads the secret."""

import base64
import json
from pathlib import Path

import aiohttp
import pytest
import yaml

from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET, running, webhook_credentials

SECRETS = "/api/v1/namespaces/{}/secrets"


async def test_the_daemon_accepts_all_printed_webhooks(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        url = str(daemon.http._base_url).rstrip("/")
        secret = str(tmp_path / "hook-secret")
        code, out, err = await pullback(
            "hooks", "-n", setup.namespace, "--url", url, "--secret-file", secret, "--all", with_kubeconfig=False
        )
        hooks = yaml.safe_load(out)
        statuses = {}
        for hook in hooks:
            body = builders.hook(setup.namespace)
            async with aiohttp.ClientSession() as flagger, flagger.post(hook["url"], json=body) as response:
                statuses[hook["type"]] = response.status

    assert (code, err) == (0, "")
    assert WEBHOOK_SECRET not in out
    assert len(statuses) == 8
    assert {kind: status for kind, status in statuses.items() if status != 200} == {"rollback": 403}


async def test_counted_webhooks_are_printed_only_on_request(tmp_path: Path, pullback: Pullback) -> None:
    (tmp_path / "secret").write_text(WEBHOOK_SECRET)
    arguments = ("hooks", "-n", "shop", "--secret-file", str(tmp_path / "secret"))
    printed = []
    for more in ((), ("--all",)):
        _, out, _ = await pullback(*arguments, *more, with_kubeconfig=False)
        printed.append({hook["type"] for hook in yaml.safe_load(out)})
    assert printed[1] - printed[0] == {"pre-rollout", "rollout"}


async def test_the_secret_comes_from_a_file_or_the_cluster(
    setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    """The files in the configuration exist only in the pod of the daemon."""
    (tmp_path / "secret").write_text(WEBHOOK_SECRET)
    printed = []
    for files in ([tmp_path / "secret"], [tmp_path / "not-here"]):
        config = tmp_path / "pullback.yaml"
        config.write_text(yaml.safe_dump({"web": {"flagger": {"secret_files": [str(one) for one in files]}}}))
        reference = f"{setup.namespace}/hooks"
        code, out, err = await pullback("hooks", "-n", "shop", "--config", str(config), "--secret", reference)
        if code:
            assert f"cannot read Secret {reference}" in err
            data = {"secret": base64.b64encode(WEBHOOK_SECRET.encode()).decode()}
            await setup.create(SECRETS, {"metadata": {"name": "hooks", "namespace": setup.namespace}, "data": data})
            code, out, err = await pullback("hooks", "-n", "shop", "--config", str(config), "--secret", reference)
        assert (code, err) == (0, "")
        printed.append(out)
    assert printed[0] == printed[1]


@pytest.mark.parametrize(
    ("arguments", "code", "expected"),
    [
        ((), 2, "-n/--namespace"),
        (("-n", "shop", "--url", "pullback"), 2, "expected http://HOST or https://HOST"),
        (("-n", "shop", "--url", "http://a:b@pullback"), 2, "without credentials"),
        (("-n", "shop", "--secret", "hooks"), 2, "expected NAMESPACE/NAME"),
        (("-n", "shop", "--secret-file", "/nonexistent"), 2, "/nonexistent: expected a readable file"),
    ],
)
async def test_wrong_arguments(arguments: tuple[str, ...], code: int, expected: str, pullback: Pullback) -> None:
    exited, out, err = await pullback("hooks", *arguments, with_kubeconfig=False)
    assert (exited, out, expected in err) == (code, "", True), err


@pytest.mark.parametrize("caller", ["nobody", "an old password", "another namespace"])
async def test_a_webhook_without_the_credentials_changes_nothing_that_the_team_sees(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback, caller: str
) -> None:
    await setup.add_canary(weight=10)
    authorization = {
        "nobody": "",
        "an old password": aiohttp.encode_basic_auth(setup.namespace, "the-old-password"),
        "another namespace": webhook_credentials("another-team"),
    }[caller]
    async with running(cluster, tmp_path) as daemon:
        for hook in ("rollback", "confirm-traffic-increase"):
            sending = daemon.http.post(
                f"/webhooks/flagger/{hook}",
                json=builders.hook(setup.namespace),
                headers={"Authorization": authorization},
            )
            async with sending as response:
                assert response.status == (403 if caller == "another namespace" else 401)
        _, out, _ = await pullback("status", "podinfo", "-n", setup.namespace, "-o", "json")

    assert json.loads(out)["canaries"][0]["health"]["state"] == "progressing"
    assert "credentials" not in out
    assert (await setup.get("/api/v1/namespaces/{}", "events"))["items"] == []
