"""What `protect` adds to a Prometheus that does not scrape the pods of a canary."""

import types

import pytest
import yarl

from daemon import errors
from daemon.protect._alert_rules import RuleFileNeededError, RulePlanner
from daemon.settings import Settings
from tests.support.builders import samples

POD = {
    "metadata": {"namespace": "shop", "name": "podinfo-primary-5d8f7c9b64-x2x4z"},
    "spec": {"containers": [{"name": "app", "ports": [{"name": "metrics", "containerPort": 9797}]}]},
    "status": {"phase": "Running", "podIP": "127.0.0.1"},
}
SELECTOR = {"matchLabels": {"release": "stack"}}
PROMETHEUS = {
    "metadata": {"namespace": "monitoring"},
    "spec": {f"{kind}Selector": SELECTOR for kind in ("rule", "podMonitor", "serviceMonitor")},
}


async def plan(objects):
    """`objects` are those of each installed kind."""

    async def list_objects(resource, *_, **__):
        if resource.kind not in objects:
            raise errors.NotFound(resource.kind)
        return objects[resource.kind], ""

    async def get(resource, *_):
        return POD if resource.kind == "Pod" else {"spec": {"selector": {"app": "pullback"}}}

    async def query(_):
        return {"data": {"result": []}}

    def of_pod(_namespace, _name, url: yarl.URL):
        async def read_text():
            return 'http_requests_total{code="200"} 5\n' if (url.port, url.path) == (9797, "/metrics") else ""

        return types.SimpleNamespace(read_text=read_text)

    client = types.SimpleNamespace(list=list_objects, get=get)
    installation = types.SimpleNamespace(client=client, settings=Settings(), name="pullback", namespace="pullback")
    prometheus = types.SimpleNamespace(namespace="monitoring", query=query, of_pod=of_pod)
    store = types.SimpleNamespace(stable_workload=lambda _: samples.workload())
    return [one.manifest for one in await RulePlanner(installation, prometheus, store, samples.canary()).plan()]


async def test_the_rules_come_with_the_monitors_that_they_need():
    objects = {"Pod": [POD], "Prometheus": [PROMETHEUS], "PodMonitor": [], "PrometheusRule": [], "ServiceMonitor": []}
    monitor, rules, own = planned = await plan(objects)
    assert monitor["spec"]["podMetricsEndpoints"][0]["targetPort"] == 9797
    assert "code!~" in str(rules["spec"])
    assert own["spec"]["endpoints"][0]["honorLabels"]
    assert {one["metadata"]["labels"]["release"] for one in planned} == {"stack"}
    assert await plan(objects | {one["kind"]: [one] for one in planned}) == []


async def test_without_a_place_for_rules_a_person_gets_a_file():
    with pytest.raises(RuleFileNeededError) as raised:
        await plan({"Pod": [POD], "PodMonitor": []})
    assert "CanaryHighErrorRate" in raised.value.rule_file
