"""Which policies block a connection, and which pods the opening selects."""

import pytest

from daemon.setup.protect.label_selectors import NAMESPACE_NAME, selects
from daemon.setup.protect.network_policies import Caller, Target, build_opening, find_blocking

LABELS, NAMESPACE = {"app": "pullback"}, {NAMESPACE_NAME: "pullback"}
CALLER = Caller("Pullback", "pullback", LABELS, {"metadata": {"labels": LABELS}, "status": {"podIP": "10.1.0.5"}})
POD = {"metadata": {"namespace": "shop"}, "spec": {"containers": [{"ports": [{"name": "m", "containerPort": 90}]}]}}
TARGET = Target("web", POD, 90, [{"app": "web-primary"}, {"app": "web"}], {})


def policy(**spec):
    return {"metadata": {"name": "one"}, "spec": {"podSelector": {}, **spec}}


@pytest.mark.parametrize(
    ("spec", "blocks"),
    [
        ({}, True),
        ({"policyTypes": ["Egress"]}, False),
        ({"podSelector": {"matchLabels": {"app": "database"}}}, False),
        ({"ingress": [{}]}, False),
        ({"ingress": [{"from": [{"podSelector": {}}]}]}, True),
        ({"ingress": [{"from": [{"namespaceSelector": {}}], "ports": [{"port": "m"}]}]}, False),
        ({"ingress": [{"ports": [{"port": 80}, {"port": 90, "protocol": "UDP"}]}]}, True),
        ({"ingress": [{"ports": [{"port": 80, "endPort": 99}]}]}, False),
        ({"ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.1.0.0/16"]}}]}]}, True),
    ],
)
def test_the_opening_ends_a_block(spec, blocks):
    found = find_blocking([policy(**spec)], CALLER, NAMESPACE, TARGET)
    assert bool(found) is blocks
    openings = [policy(**build_opening(one, CALLER, TARGET)) for one in found]
    assert find_blocking([policy(**spec), *openings], CALLER, NAMESPACE, TARGET) == []


def test_the_opening_isolates_no_pod_that_was_open():
    (blocking,) = find_blocking([policy(podSelector={"matchLabels": {"app": "web"}})], CALLER, NAMESPACE, TARGET)
    selector = build_opening(blocking, CALLER, TARGET)["podSelector"]
    assert [selects(selector, one) for one in TARGET.versions] == [False, True]
