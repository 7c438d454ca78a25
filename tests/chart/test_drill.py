"""The CronJob for drills, and its permissions."""

import asyncio
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp

from daemon.app.dependencies import SystemClock
from daemon.kubernetes.client import KubernetesClient
from daemon.setup.drill.objects import NAME
from daemon.setup.drill.runner import Drill, DrillOptions
from tests.chart.rendering import EVERYTHING, MINIMAL, Manifest, of, render, the
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import configuration, running
from tests.support.servers.fake_alertmanager import FakeAlertmanager

URLS = ["http://alertmanager.monitoring:9093"]
ON = {**MINIMAL, "drill": {"enabled": True, "alertmanagerUrls": URLS}}
TOKEN = "/etc/pullback/secrets/am-token"

ALLOWED = {
    ("list", "canaries.flagger.app", ""), ("create", "canaries.flagger.app", ""),
    ("delete", "canaries.flagger.app", NAME), ("patch", "canaries/status.flagger.app", NAME),
    ("list", "deployments.apps", ""), ("create", "deployments.apps", ""), ("delete", "deployments.apps", NAME),
    ("list", "virtualservices.networking.istio.io", ""), ("create", "virtualservices.networking.istio.io", ""),
    ("get", "virtualservices.networking.istio.io", NAME), ("delete", "virtualservices.networking.istio.io", NAME),
    ("get", "rollbacks.pullback.dev", ""), ("list", "rollbacks.pullback.dev", ""),
    ("create", "rollbacks.pullback.dev", ""), ("patch", "rollbacks/status.pullback.dev", ""),
    ("list", "canaryrevisions.pullback.dev", ""), ("list", "events", ""),
}  # fmt: skip


def allowed(role: Manifest) -> set[tuple[str, str, str]]:
    return set(_allowed(role))


def _allowed(role: Manifest) -> Iterator[tuple[str, str, str]]:
    for rule in role["rules"]:
        for group in rule["apiGroups"]:
            for resource in rule["resources"]:
                for verb in rule["verbs"]:
                    for name in rule.get("resourceNames", [""]):
                        yield verb, f"{resource}.{group}".rstrip("."), name


def test_drills_are_disabled_by_default() -> None:
    assert not of(render(MINIMAL), "CronJob")
    assert "pullback-drill" not in {one["metadata"]["name"] for one in render(MINIMAL)}


def test_drills_have_their_own_service_account_and_role() -> None:
    manifests = render(ON)
    role, binding = the(manifests, "Role", "pullback-drill"), the(manifests, "RoleBinding", "pullback-drill")
    assert role["metadata"]["namespace"] == binding["metadata"]["namespace"] == "shop"
    assert allowed(role) == ALLOWED
    assert binding["roleRef"]["name"] == "pullback-drill"
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": "pullback-drill", "namespace": "pullback"}]
    assert the(render(EVERYTHING), "Role", "pullback-drill")["metadata"]["namespace"] == "checkout"
    others = render({**ON, "rbac": {"namespaces": ["shop"], "create": False}})
    assert not of(others, "Role")
    assert the(others, "ServiceAccount", "pullback-drill")


def test_the_job() -> None:
    job = the(render(ON), "CronJob")["spec"]
    pod = job["jobTemplate"]["spec"]["template"]["spec"]
    (drill,) = pod["containers"]
    assert (job["schedule"], job["concurrencyPolicy"]) == ("17 9 * * 1-5", "Forbid")
    assert job["jobTemplate"]["spec"]["backoffLimit"] == 0
    assert job["jobTemplate"]["spec"]["activeDeadlineSeconds"] == 300
    assert drill["args"] == ["drill", "--namespace=shop", "--timeout=120s", f"--alertmanager-url={URLS[0]}"]
    assert (pod["serviceAccountName"], pod["restartPolicy"]) == ("pullback-drill", "Never")
    assert pod["securityContext"]["runAsNonRoot"] is True
    assert drill["securityContext"]["readOnlyRootFilesystem"] is True
    assert [one["name"] for one in pod["volumes"]] == ["config"], "no secret that it does not need"


def test_service_and_disruption_budget_do_not_select_the_pods_of_drills() -> None:
    manifests = render(ON)
    labels = the(manifests, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["metadata"]["labels"]
    selector = the(manifests, "Service")["spec"]["selector"]
    assert not selector.items() <= labels.items()


def test_drills_get_only_the_credentials_for_alertmanager() -> None:
    values: Any = {
        **MINIMAL,
        "drill": {"enabled": True},
        "config": {"alert_polling": {"alertmanager_urls": URLS, "bearer_token_file": TOKEN}},
        "secretFiles": [{"name": "am-token", "secretName": "am", "key": "t"},
                        {"name": "slack-token", "secretName": "slack", "key": "token"}],
    }  # fmt: skip
    pod = the(render(values), "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    (secrets,) = [one for one in pod["volumes"] if one["name"] == "secrets"]
    assert secrets["projected"]["sources"] == [{"secret": {"name": "am", "items": [{"key": "t", "path": "am-token"}]}}]
    assert pod["containers"][0]["args"] == ["drill", "--namespace=shop", "--timeout=120s"]


# -- against the code


class Watched(KubernetesClient):
    """Records verb, resource and name of each request."""

    calls: set[tuple[str, str, str]]

    async def _send(self, method: str, path: str, *given: Any, **named: Any) -> Any:
        parts = path.strip("/").split("/")
        group = parts[1] if parts[0] == "apis" else ""
        rest = parts[parts.index("namespaces") + 2 :]
        verb = {"POST": "create", "PATCH": "patch", "DELETE": "delete"}.get(method, "get" if len(rest) > 1 else "list")
        name = rest[1] if len(rest) > 1 and rest[1] == NAME else ""
        resource = "/".join([rest[0], *rest[2:]])
        self.calls.add((verb, f"{resource}.{group}".rstrip("."), name))
        return await super()._send(method, path, *given, **named)


async def test_a_drill_needs_only_the_permissions_of_its_role(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Run a successful drill and one without a webhook. Together they need all permissions of the Role."""
    configured = configuration(cluster.kubeconfig, tmp_path)
    calls: set[tuple[str, str, str]] = set()
    async with FakeAlertmanager() as alertmanager, running(cluster, tmp_path) as daemon:
        # Only the drill without a webhook waits for its timeout.
        for receiver, timeout in ((daemon, 20.0), (None, 4.0)):
            alertmanager.daemon = receiver
            client = await Watched.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5)
            assert isinstance(client, Watched)
            client.calls = calls
            options = DrillOptions(setup.namespace, "", (alertmanager.url,), timeout, keep=False, report=lambda _: None)
            async with client, aiohttp.ClientSession() as session:
                run = await asyncio.wait_for(Drill(configured, options, client, session, SystemClock()).run(), 30)
            assert run.has_passed is (receiver is not None), run.failure
    assert calls == ALLOWED
