"""The permissions that ``pullback doctor`` examines, compared with those of the chart."""

import yaml

from daemon import settings
from daemon.settings.rollbacks import FollowUpSettings
from daemon.setup.doctor import cluster_state
from tests.support.builders.chart_permissions import DAEMON, JOBS, REDIRECT, REVERTS
from tests.support.builders.examination import parse


def list_verbs(**groups: object) -> dict[str, set[str]]:
    configured = settings.Settings(**groups)  # type: ignore[arg-type]
    return {str(one): set(one.verbs) for one in cluster_state.list_permissions(configured)}


def test_examined_permissions_equal_those_of_the_chart() -> None:
    assert list_verbs() == DAEMON


def test_permissions_for_jobs_need_a_job_check() -> None:
    checks = {"j": {"kind": "job", "config_map": "x", "key": "y"}}
    assert list_verbs(gates={"checks": checks}) == DAEMON | JOBS


def test_permissions_for_services_need_the_fallback() -> None:
    for fallback in ("redirect", "redirect-or-scale"):
        assert list_verbs(rollback={"fallback": fallback}) == DAEMON | REDIRECT
    assert list_verbs(rollback={"fallback": "none"}) == DAEMON


def test_secrets_are_needed_only_in_namespaces_of_helm_releases() -> None:
    tracked = {"shop/web": {"release": "web"}, "shop/api": {"release": "api", "namespace": "releases"}}
    found = cluster_state.list_namespaced_permissions(settings.Settings(follow_ups={"helm": tracked}))  # type: ignore[arg-type]
    assert [(str(need), set(need.verbs), namespace) for need, namespace in found if "secrets" in str(need)] == [
        ("secrets", {"get", "list", "create", "patch"}, "releases"),
        ("secrets", {"get", "list", "create", "patch"}, "shop"),
    ]
    assert not [
        need for need, _ in cluster_state.list_namespaced_permissions(settings.Settings()) if need.resource != "leases"
    ]


def test_pods_of_gateways_are_listed_if_gateways_are_read() -> None:
    def found(**detection: object) -> list[tuple[str, tuple[str, ...], str]]:
        gateways = [{"namespace": "istio-system", "labels": {"istio": "ingressgateway"}}]
        configured = settings.Settings(detection={"gateways": gateways, **detection})  # type: ignore[arg-type]
        wanted = cluster_state.list_namespaced_permissions(configured)
        return [(str(need), need.verbs, namespace) for need, namespace in wanted if need.resource == "pods"]

    assert found() == [("pods", ("list",), "istio-system")]
    assert found(source="pods") == found(mode="off") == []


def test_gitops_objects_are_needed_only_if_routes_name_them_and_suspend_is_configured() -> None:
    def route(**metadata: dict[str, str]) -> str:
        return yaml.safe_dump({"apiVersion": "networking.istio.io/v1", "kind": "VirtualService",
                               "metadata": {"name": "x", "namespace": "shop", **metadata}, "spec": {}})  # fmt: skip

    flux = "kustomize.toolkit.fluxcd.io"
    documents = parse(
        route(labels={f"{flux}/name": "apps", f"{flux}/namespace": "flux-system"}),
        route(labels={"helm.toolkit.fluxcd.io/name": "web", "helm.toolkit.fluxcd.io/namespace": "shop"}),
        route(annotations={"argocd.argoproj.io/tracking-id": "web:networking.istio.io/VirtualService:shop/x"}),
        route(annotations={"argocd.argoproj.io/tracking-id": "teams_web:networking.istio.io/VirtualService:shop/x"}),
        route(),
    )

    def found(**gitops: object) -> set[tuple[str, str]]:
        configured = settings.Settings(follow_ups=FollowUpSettings(**gitops))  # type: ignore[arg-type]
        wanted = cluster_state.list_namespaced_permissions(configured, documents)
        assert all(need.verbs == ("get", "patch") for need, _ in wanted if need.resource != "leases")
        return {(str(need), namespace) for need, namespace in wanted if need.resource != "leases"}

    examine_cluster = {
        (f"kustomizations.{flux}", "flux-system"), ("helmreleases.helm.toolkit.fluxcd.io", "shop"),
        ("applications.argoproj.io", "argocd"), ("applications.argoproj.io", "teams"),
    }  # fmt: skip
    assert found(gitops="suspend") == examine_cluster
    assert found(gitops={"shop/web": "suspend"}) == examine_cluster
    assert found(gitops="off") == found(gitops={"shop/web": "off"}) == set()


def test_permissions_for_pod_templates_need_automatic_reverts() -> None:
    assert list_verbs(policy={"promotion": {"on_alert": "revert"}}) == DAEMON | REVERTS
    assert list_verbs(policy={"promotion": {"on_alert": "page"}}) == DAEMON
