"""Labels that no setting lists, in an alert named ``Canary…`` while exactly one canary is active."""

import dataclasses

import pytest

from daemon.cluster.correlation.alert_expression import correlate_alert
from daemon.model.alert import DefaultMode
from tests.support.builders.identities import CART, identity, index, outcome

SHAPES = [
    ({"cluster": "prod", "cluster_name": "eu", "team": "payments"}, "shop/cart"),
    ({"ns": "staging"}, "unmatched"),
    ({"kube_namespace": "staging"}, "unmatched"),
    ({"namespace": "shop", "image": "cart:1.0"}, "unmatched"),
    ({"namespace": "shop", "owner_kind": "Deployment", "owner_name": "payments"}, "unmatched"),
    ({"namespace": "shop", "replicaset": "cart-7c9d8f6b5"}, "shop/cart"),
    ({"namespace": "shop", "k8s.replicaset.name": "cart-primary-7c9d8f6b5"}, "names-stable"),
    ({"namespace": "projectcontour", "envoy_cluster_name": "shop_cart-canary_80"}, "shop/cart"),
    ({"namespace": "projectcontour", "envoy_cluster_name": "shop_cart-primary_80"}, "names-stable"),
    ({"namespace": "intruder", "envoy_cluster_name": "shop_cart-canary_80"}, "unmatched"),
    ({"cluster_name": "outbound|80||cart-canary.shop.svc.cluster.local"}, "shop/cart"),
    ({"cluster_name": "outbound|80||payments.shop.svc.cluster.local"}, "unmatched"),
    ({"cluster_name": "outbound|80|v1|cart.shop.svc.cluster.local"}, "unmatched"),
    ({"job": "blackbox", "instance": "https://cart.example/login?next=https://other.example"}, "shop/cart"),
    ({"job": "blackbox", "instance": "https://other.example/login?next=https://cart.example"}, "unmatched"),
]


@pytest.mark.parametrize(("labels", "expected"), SHAPES, ids=str)
def test_only_an_alert_that_names_nothing_else_means_the_canary(labels, expected):
    cart = dataclasses.replace(identity(CART), services=frozenset({"cart-canary"}))
    canaries = index(cart, fallback=DefaultMode.AUTO)

    result = correlate_alert(
        {"alertname": "CanaryErrors", **labels}, "", canaries, lambda one, _: canaries.correlate(one)
    )

    assert outcome(result) == expected
