"""Runs every ``kubectl`` command in documentation, outputs, notices and alerts with a real kubectl.

A new command must be in ``SAMPLES``, or in ``TESTED_ELSEWHERE`` with the test that runs it.
"""

import json
import re
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp
import pytest
import yaml

from daemon.model.steps import ABORT_ROLLOUT_PATCH
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster import kubectl
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.docs.printed_texts import CHECKOUT, CONFIG_FILES, PAGES, texts

ALERTS = sorted((CHECKOUT / "config/prometheus").glob("*.yaml"))

ARGUMENT = r"(?:\"[^\"]*\"|'[^']*'|[^\s`(),;|<>#]+)"
IN_TEXT = re.compile(rf"\bkubectl(?: {ARGUMENT})+")
"""A command in a text of the program. ``VALUE`` replaces fields of f-strings."""
DOCUMENTED = re.compile(r"(?:^ *(?:# *)?|`)(kubectl [^`\n]*?)(?= *(?:`|$| {2,}#| > | lists ))", re.MULTILINE)

PLACEHOLDERS = {
    "{{ $namespace }}": "pullback", "{{ $name }}": "pullback", "NAMESPACE": "shop", "CANARY": "podinfo",
    "WORKLOAD": "podinfo", "STABLE": "podinfo-primary", "POD": "pullback-0", "ROLLBACK": "podinfo-a",
}  # fmt: skip

SAMPLES = {
    "kubectl apply --dry-run=server -f FILE": "kubectl apply --dry-run=server -f config/istio/subsets.yaml",
    "kubectl apply -f helm/pullback/crds/": "kubectl apply -f helm/pullback/crds/",
    "kubectl delete job VALUE -n VALUE": "kubectl delete job smoke -n shop",
    "kubectl describe rollback VALUE -n VALUE": "kubectl describe rollback podinfo-a -n shop",
    r"kubectl get configmap VALUE -n VALUE -o jsonpath='{.data.summary\.txt}'": (
        r"kubectl get configmap podinfo-a-evidence -n shop -o jsonpath='{.data.summary\.txt}'"
    ),
    "kubectl get VALUE -o jsonpath=VALUE": (
        "kubectl get virtualservices.networking.istio.io podinfo -n shop -o jsonpath='{.spec}'"
    ),
    "kubectl annotate VALUE VALUE -n VALUE kustomize.toolkit.fluxcd.io/reconcile=disabled": (
        "kubectl annotate virtualservice.networking.istio.io podinfo -n shop "
        "kustomize.toolkit.fluxcd.io/reconcile=disabled"
    ),
    "kubectl patch VALUE VALUE -n VALUE --type merge -p VALUE": (
        "kubectl patch kustomization.kustomize.toolkit.fluxcd.io shop -n shop --type merge "
        """-p '{"spec": {"suspend": false}}'"""
    ),
    "kubectl patch rollouts.argoproj.io VALUE -n VALUE --subresource=status --type=merge -p VALUE": (
        f"kubectl patch rollouts.argoproj.io podinfo -n shop --subresource=status --type=merge -p "
        f"'{json.dumps(ABORT_ROLLOUT_PATCH)}'"
    ),
    "kubectl patch canaries.flagger.app VALUE -n VALUE --type merge -p": (
        """kubectl patch canaries.flagger.app podinfo -n shop --type merge -p '{"spec":{"skipAnalysis":null}}'"""
    ),
    "kubectl patch rollouts.argoproj.io VALUE -n VALUE --type merge -p VALUE": (
        """kubectl patch rollouts.argoproj.io podinfo -n shop --type merge -p """
        """'{"spec":{"restartAt":"2027-01-01T10:00:00Z"}}'"""
    ),
    "kubectl delete pod VALUE -n VALUE --ignore-not-found": "kubectl delete pod podinfo-a -n shop --ignore-not-found",
    "kubectl rollout restart VALUE -n VALUE": "kubectl rollout restart deployment/podinfo-primary -n shop",
    "kubectl edit VALUE VALUE -n VALUE": "KUBE_EDITOR=true kubectl edit virtualservice podinfo -n shop",
    "kubectl -n VALUE get pods": "kubectl -n pullback get pods",
    "kubectl scale deployment NAME -n NAMESPACE --replicas=0": "kubectl scale deployment podinfo -n shop --replicas=0",
    "kubectl get pods -l VALUE -n VALUE": "kubectl get pods -l app=podinfo -n shop",
    "kubectl get pods -n VALUE": "kubectl get pods -n shop",
    "kubectl scale deployment/VALUE -n VALUE --replicas=0": "kubectl scale deployment/podinfo -n shop --replicas=0",
    "kubectl scale VALUE -n VALUE --replicas=VALUE": "kubectl scale deployment/podinfo -n shop --replicas=3",
    "kubectl rollout restart VALUE/VALUE -n VALUE": (
        "kubectl rollout restart deployment/podinfo -n shop --field-manager=flux-client-side-apply"
    ),
    "kubectl rollout status deployment/VALUE -n VALUE": "kubectl rollout status deployment/podinfo -n shop",
}
"""Commands of the program with example values."""

TESTED_ELSEWHERE = {
    'kubectl patch canaries.flagger.app VALUE -n VALUE --type=merge -p \'{"spec":{"skipAnalysis":true}}\'': (
        "component/revert/test_revert.py"
    ),
    "kubectl patch VALUE --type=json VALUE -p VALUE": "component/cli/test_cli.py",
    "kubectl patch canaries.flagger.app VALUE -n VALUE --subresource=status --type merge -p VALUE": (
        "controllers/test_unread_routers.py"
    ),
    "kubectl wait rollouts.argoproj.io/VALUE -n VALUE --for=VALUE --timeout=VALUEs": (
        "controllers/test_unread_routers.py"
    ),
}
"""Commands that other tests run."""

NEEDS_NODES = (" exec ", " port-forward ", " logs ")
"""The embedded API has no kubelet. ``test_printed_commands`` parses the command that runs in the pod."""
NOT_SERVED = ("cronjob", "alertmanagerconfig", "argo rollouts", "auth can-i")
"""Unsupported by the embedded API: some kinds, a plugin, and reviews in protobuf."""


def documented_commands() -> set[str]:
    """Return the commands with arguments in documentation, configuration files, and annotations of alerts."""
    found: set[str] = set()
    for page in [*PAGES, *CONFIG_FILES]:
        text = re.sub(r"(`kubectl[^`\n]*)\n *([^`\n]*`)", r"\1 \2", page.read_text("utf-8"))
        # A JSON patch needs its quotes.
        commands = DOCUMENTED.findall(text)
        found |= {command if " -p '" in command else command.replace('"', "") for command in commands}
    for path in ALERTS:
        for group in yaml.safe_load(path.read_text("utf-8"))["groups"]:
            for rule in group["rules"]:
                found |= set(re.findall(r"`(kubectl [^`]*)`", " ".join(rule.get("annotations", {}).values())))
    return {one for one in found if re.search(r" -|/|namespace", one)}


def printed_commands() -> set[str]:
    """Return the commands in the texts of the program, with VALUE instead of fields."""
    sources = [path for path in sorted((CHECKOUT / "daemon").rglob("*.py")) if "sandbox" not in path.parts]
    found = {match[0] for path in sources for text in texts(path, docstrings=False) for match in IN_TEXT.finditer(text)}
    return {one for one in found if " -" in one and not any(part in one for part in (*NEEDS_NODES, *NOT_SERVED))}


def replace_placeholders(command: str) -> str:
    for placeholder, value in PLACEHOLDERS.items():
        command = command.replace(placeholder, value)
    return command


def runnable(command: str) -> str:
    """``kubectl create`` sends protobuf, which the embedded API does not support for this kind."""
    return f"{command} --dry-run=client -o json | kubectl apply -f -" if " create " in command else command


@pytest.fixture
async def shop(tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup]]:
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        setup = CanarySetup(http, "shop")
        await setup.add_canary()
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), setup


async def add_objects(setup: CanarySetup) -> None:
    """Create the objects in the commands."""
    # The status is that of a finished rollout for any generation.
    ready = {"status": {"observedGeneration": 99, "replicas": 2, "updatedReplicas": 2, "availableReplicas": 2}}
    for namespace, name in (("shop", "podinfo"), ("shop", "podinfo-primary"), ("pullback", "pullback")):
        objects = CanarySetup(setup.http, namespace)
        if name != "podinfo":
            await objects.create(DEPLOYMENTS, builders.deployment(namespace, name))
        await objects.merge(DEPLOYMENTS, f"{name}/status", ready)
    record = {
        "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": "podinfo-a"},
        "spec": {"canaryRef": {"name": "podinfo"}, "reason": "errors"},
    }  # fmt: skip
    await setup.create(ROLLBACKS, record)
    job = {"metadata": {"name": "smoke"}, "spec": {"template": {"spec": {
        "restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}],
    }}}}  # fmt: skip
    await setup.create("/apis/batch/v1/namespaces/{}/jobs", job)
    for namespace, name, key in (
        ("shop", "podinfo-a-evidence", "summary.txt"), ("pullback", "pullback", "pullback.yaml"),
        ("pullback", "pullback-alertmanager-route", "alertmanager.yaml"),
    ):  # fmt: skip
        maps = CanarySetup(setup.http, namespace)
        await maps.create("/api/v1/namespaces/{}/configmaps", {"metadata": {"name": name}, "data": {key: "text"}})
    flux = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/{}/kustomizations"
    spec = {"interval": "1m", "prune": True, "sourceRef": {"kind": "GitRepository", "name": "shop"}}
    kustomization = {"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization"}
    await setup.create(flux, {**kustomization, "metadata": {"name": "shop"}, "spec": spec})
    rollout = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "podinfo"}, "spec": {}}
    await setup.create("/apis/argoproj.io/v1alpha1/namespaces/{}/rollouts", rollout)
    lease = {"metadata": {"name": "pullback"}, "spec": {"holderIdentity": "pullback-0"}}
    await CanarySetup(setup.http, "pullback").create("/apis/coordination.k8s.io/v1/namespaces/{}/leases", lease)


async def test_all_printed_commands_are_tested() -> None:
    assert printed_commands() == SAMPLES.keys() | TESTED_ELSEWHERE.keys()
    for test in TESTED_ELSEWHERE.values():
        assert "kubectl" in (CHECKOUT / "tests" / test).read_text("utf-8")


async def test_all_commands_work_as_they_are_printed(shop: tuple[Cluster, CanarySetup]) -> None:
    cluster, setup = shop
    namespace = "kubectl create namespace pullback"
    commands = documented_commands()
    assert await kubectl.run(cluster, runnable(namespace)) == (0, "namespace/pullback created\n")
    await add_objects(setup)
    commands = {replace_placeholders(one) for one in commands - {namespace}} | set(SAMPLES.values())
    run = [one for one in sorted(commands) if not any(part in one for part in (*NEEDS_NODES, *NOT_SERVED))]
    assert len(run) > 20
    failed = {}
    for command in run:
        code, output = await kubectl.run(cluster, runnable(command))
        if code != 0:
            failed[command] = output
    assert not failed, "\n\n".join(f"{command}\n{output}" for command, output in failed.items())
