"""A cluster with two people: ann can do everything, and eve can only read."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

import aiohttp

from daemon import settings
from daemon.cli.commands import dashboard
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders.objects import Json
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CanarySetup

NAMESPACE = "shop"
ANN, EVE = "ann@example.com", "eve@example.com"
_ROLES = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
_BINDINGS = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"


@dataclass(frozen=True, slots=True)
class Release:
    """``setup`` is the namespace ``shop`` with the rights of ann."""

    cluster: Cluster
    setup: CanarySetup
    api: KubernetesApi
    folder: Path

    @contextlib.asynccontextmanager
    async def serve_dashboard(self, user: str, server: str = "", port: int = 0, **groups: Json) -> AsyncIterator[str]:
        """``pullback dashboard`` of this user. Yields its address. ``server`` is a proxy of the API server."""
        kubeconfig = self.api.kubeconfig(self.folder / f"kubeconfig-{user}", user=user)
        kubeconfig.write_text(kubeconfig.read_text().replace(self.api.url, server or self.api.url))
        async with serve(kubeconfig, port, **groups) as url:
            yield url


@contextlib.asynccontextmanager
async def serve(kubeconfig: Path, port: int = 0, **groups: Json) -> AsyncIterator[str]:
    """``pullback dashboard`` with these groups of settings. Yields its address."""
    given = settings.Settings.model_validate(groups)
    kubernetes = given.kubernetes.model_copy(update={"kubeconfig": kubeconfig})
    configured = given.model_copy(update={"kubernetes": kubernetes})
    async with dashboard.serving(configured, [f"--kubeconfig={kubeconfig}"], port=port) as access:
        yield access.url


@contextlib.asynccontextmanager
async def release(folder: Path) -> AsyncIterator[Release]:
    async with KubernetesApi(CRDS, [NAMESPACE], tokens={}) as api:
        token = api.add_user(ANN, ["system:masters"])
        api.add_user(EVE)
        cluster = Cluster(api.kubeconfig(folder / "kubeconfig", user=ANN), api.url, api, token)
        async with cluster.session() as http:
            rules = [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list", "watch"]}]
            await _create(http, _ROLES, {"metadata": {"name": "reader"}, "rules": rules})
            await _create(http, _BINDINGS, {
                "metadata": {"name": "reader"},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "reader"},
                "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": EVE}],
            })  # fmt: skip
            yield Release(cluster, CanarySetup(http, NAMESPACE), api, folder)


async def _create(http: aiohttp.ClientSession, path: str, document: dict[str, object]) -> None:
    async with http.post(path, json=document) as response:
        assert response.status == 201, await response.text()


@contextlib.asynccontextmanager
async def open_dashboard(release: Release, user: str) -> AsyncIterator[aiohttp.ClientSession]:
    """A client of this user's dashboard."""
    async with release.serve_dashboard(user) as url, connect(url) as http:
        yield http


@contextlib.asynccontextmanager
async def connect(url: str) -> AsyncIterator[aiohttp.ClientSession]:
    """A client that has opened the address which `pullback dashboard` prints."""
    base = url.partition("/?")[0]
    jar = aiohttp.CookieJar(unsafe=True)  # cookies of an IP address
    async with aiohttp.ClientSession(base, cookie_jar=jar, headers={"Origin": base}) as http:
        async with http.get(url) as response:
            assert response.status == 200, await response.text()
        yield http
