"""Permissions for the Secrets of Helm releases: none by default, otherwise only the necessary ones."""

import ast
import re
from typing import Any

import pytest

from tests.chart.rendering import MINIMAL, Manifest, of, refusal, render, texts, the
from tests.support.cluster.api import ROOT

CONFIGURED = {"follow_ups": {"helm": {"shop/web": {"release": "web"}}}}
ALLOWED: dict[str, Any] = {
    **MINIMAL,
    "helm": {"allowSecrets": True, "namespaces": ["shop", "releases", "shop"]},
    "config": CONFIGURED,
}
VERBS = {"get": "get", "list": "list", "create": "create", "merge": "patch", "patch": "patch", "replace": "update",
         "delete": "delete", "watch": "watch"}  # fmt: skip


def with_secrets(manifests: list[Manifest]) -> list[Manifest]:
    """Return the roles with permissions for Secrets."""
    roles = [*of(manifests, "Role"), *of(manifests, "ClusterRole")]
    return [one for one in roles if any("secrets" in rule["resources"] for rule in one["rules"])]


def test_there_is_no_such_role_by_default() -> None:
    assert with_secrets(render(MINIMAL)) == []
    assert with_secrets(render({**MINIMAL, "helm": {"allowSecrets": True}})) == []


def test_each_selected_namespace_has_its_own_role() -> None:
    manifests = render(ALLOWED)
    roles = with_secrets(manifests)
    assert [(one["kind"], one["metadata"]["name"], one["metadata"]["namespace"]) for one in roles] == [
        ("Role", "pullback-helm", "shop"), ("Role", "pullback-helm", "releases"),
    ]  # fmt: skip
    for one in roles:
        assert one["rules"] == [{"apiGroups": [""], "resources": ["secrets"],
                                 "verbs": ["get", "list", "create", "patch"]}]  # fmt: skip
        assert one["metadata"]["labels"]["app.kubernetes.io/name"] == "pullback"
    bindings = of(manifests, "RoleBinding", "pullback-helm")
    assert [one["metadata"]["namespace"] for one in bindings] == ["shop", "releases"]
    for one in bindings:
        assert one["roleRef"]["name"] == "pullback-helm"
        assert one["subjects"] == [{"kind": "ServiceAccount", "name": "pullback", "namespace": "pullback"}]


def test_the_role_has_only_the_permissions_that_the_daemon_needs() -> None:
    tree = ast.parse((ROOT / "daemon/follow_ups/helm/clients.py").read_text())
    called = {
        VERBS[node.func.attr]
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute)
        and "SECRETS" in map(ast.unparse, [*node.args, *(keyword.value for keyword in node.keywords)])
    }  # fmt: skip
    assert called == {"get", "list", "create", "patch"}


@pytest.mark.parametrize(
    "helm", [{"namespaces": ["shop"]}, {"allowSecrets": False, "namespaces": ["shop"]}], ids=["unsaid", "no"]
)
def test_the_schema_rejects_namespaces_without_the_feature(helm: dict[str, Any]) -> None:
    assert re.search("/helm/namespaces.*maxItems", refusal({**MINIMAL, "helm": helm}), re.DOTALL)


def test_a_configured_release_without_permission_is_an_error() -> None:
    said = 'the release of "shop/web" is in namespace "shop", which is not in helm.namespaces'
    assert said in refusal({**MINIMAL, "config": CONFIGURED})
    elsewhere = {"follow_ups": {"helm": {"shop/web": {"release": "web", "namespace": "gitops"}}}}
    assert 'is in namespace "gitops"' in refusal({**ALLOWED, "config": elsewhere})


def test_the_chart_creates_no_roles_if_they_are_managed_elsewhere() -> None:
    manifests = render({**ALLOWED, "rbac": {"namespaces": ["shop"], "create": False}})
    assert with_secrets(manifests) == []
    assert "release: web" in the(manifests, "ConfigMap", "pullback")["data"]["pullback.yaml"]


def test_the_notes_contain_the_permissions() -> None:
    assert "It can read and write all Secrets in shop, releases (helm.allowSecrets)" in texts(ALLOWED)["NOTES.txt"]
    assert "Secret in" not in texts(MINIMAL)["NOTES.txt"]
