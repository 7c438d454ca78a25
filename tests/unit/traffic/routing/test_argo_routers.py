"""Route kinds declare which routers and plugins of Argo Rollouts Pullback supports."""

import dataclasses

import pytest

from daemon.traffic.routing.kinds import ROUTE_KINDS, index_kinds
from daemon.traffic.routing.kinds.gateway_api import HTTP_ROUTES
from tests.support.builders.rollouts import read_rollout


def provider(**routing: object) -> str:
    document = {"metadata": {"name": "shop"}, "spec": {"strategy": {"canary": {"trafficRouting": routing}}}}
    canary = read_rollout(document, lambda *_: None)
    assert canary is not None
    return canary.provider


def test_supported_routers_have_the_names_of_flagger() -> None:
    assert provider(istio={}) == "istio"
    assert provider(istio=None, nginx={}) == "nginx"
    assert provider(plugins={"argoproj-labs/gatewayAPI": {}}) == "gatewayapi:v1"


def test_a_new_route_kind_adds_its_plugin(monkeypatch: pytest.MonkeyPatch) -> None:
    assert provider(plugins={"example/proxy": {}}) == "Argo Rollouts with example/proxy"

    monkeypatch.setitem(ROUTE_KINDS, "Proxy", dataclasses.replace(HTTP_ROUTES, argo_routers={"example/proxy": "proxy"}))

    assert provider(plugins={"example/proxy": {}}) == "proxy"


@pytest.mark.parametrize("name", ROUTE_KINDS)
def test_every_router_has_a_provider_of_its_kind(name: str) -> None:
    kind = ROUTE_KINDS[name]
    renamed = {provider for router, provider in kind.argo_routers.items() if provider != router}
    assert renamed <= kind.flagger_providers, "map each router to one of flagger_providers, or to its own name"


def test_two_entries_for_one_kubernetes_kind_are_refused():
    with pytest.raises(ValueError, match="two route kinds read HTTPRoute"):
        index_kinds(HTTP_ROUTES, dataclasses.replace(HTTP_ROUTES))
