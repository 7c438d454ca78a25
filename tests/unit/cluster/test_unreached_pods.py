"""The share of a Rollout without a router follows from the Services that select its pods."""

import copy
import types

import pytest
import yaml

from daemon.settings import Settings
from daemon.setup.protect.canary_plan import CanaryPlan
from tests.support.builders import objects as builders
from tests.support.cluster.api import ROOT
from tests.support.cluster.observed_cluster import SHOP, ObservedCluster, within

CASE = (ROOT / "tests/data/cases/only-the-stable-service-has-users.yaml").read_text()
OBJECTS = [
    within(SHOP, document) for document in yaml.safe_load(CASE.replace("${now-60}", builders.ANALYSIS_START))["objects"]
]


def observe(documents):
    cluster = ObservedCluster()
    cluster.put(*documents)
    return cluster


def read_share(cluster):
    return cluster.view.snapshots.weight(cluster.canary("cart"))


def build_path(kind):
    """A Service of both versions, or an Ingress to the canary's own Service."""
    document = copy.deepcopy(next(document for document in OBJECTS if document["kind"] == kind))
    document["metadata"]["name"] = "other"
    if kind == "Service":
        document["spec"]["selector"] = {"app": "cart"}
    else:
        document["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"]["name"] = "cart-preview"
    return document


@pytest.mark.parametrize("order", [list, reversed])
@pytest.mark.parametrize("kind", ["Service", "Ingress"])
def test_the_canary_has_a_share_only_while_a_path_leads_to_its_pods(order, kind):
    cluster = observe(order(OBJECTS))
    assert read_share(cluster) == 0
    cluster.put(build_path(kind))
    assert read_share(cluster) == 50
    cluster.delete(build_path(kind))
    assert read_share(cluster) == 0


def test_without_known_services_the_pods_give_the_share():
    assert read_share(observe(document for document in OBJECTS if document["kind"] != "Service")) == 50


@pytest.mark.parametrize(("on_alert", "verb"), [("page", "pages"), ("revert", "reverts")])
def test_protect_says_what_happens_after_the_promotion(on_alert, verb):
    settings = Settings.model_validate({"policy": {"promotion": {"on_alert": on_alert}}})
    plan = CanaryPlan(types.SimpleNamespace(settings=settings), observe(OBJECTS).canary("cart"))
    assert plan.reaction.verb == verb
