"""Which connections STRICT mTLS refuses."""

import types

import pytest

from daemon.settings import Settings
from daemon.setup.doctor import mutual_tls
from tests.support.builders import samples


def pod(name, *, injected):
    spec = {
        "containers": [{"ports": [{"containerPort": 8080}]}],
        "initContainers": [{"name": "istio-proxy"}] * injected,
    }
    return {"metadata": {"namespace": name, "labels": {"app": name}}, "spec": spec, "status": {"phase": "Running"}}


def policy(namespace, **spec):
    return {"metadata": {"namespace": namespace}, "spec": spec}


STRICT = policy("istio-system", mtls={"mode": "STRICT"})
OWN_PORT = policy(
    "pullback", selector={"matchLabels": {"app": "pullback"}}, portLevelMtls={"8080": {"mode": "PERMISSIVE"}}
)


@pytest.mark.parametrize(
    ("injected", "policies", "refused"),
    [
        (False, [STRICT], ["Pullback to shop/podinfo for its http check"]),
        (False, [STRICT, policy("shop", mtls={"mode": "UNSET"})], ["Pullback to shop/podinfo for its http check"]),
        (False, [STRICT, policy("shop", mtls={"mode": "PERMISSIVE"})], []),
        (True, [STRICT], ["Flagger to Pullback"]),
        (True, [STRICT, OWN_PORT], []),
    ],
)
async def test_each_refused_connection_has_one_remedy(injected, policies, refused):
    members = {"pullback": injected, "flagger": False, "alertmanager": True, "shop": True}

    async def list_objects(resource, namespace=None, labels=""):
        pods = [pod(name, injected=one) for name, one in members.items() if name == namespace or name in labels]
        return pods if resource.kind == "Pod" else policies, ""

    settings = Settings(gates={"checks": {"up": {"kind": "http"}}, "profiles": {"default": {"pre_rollout": ["up"]}}})
    client, store = (
        types.SimpleNamespace(list=list_objects),
        types.SimpleNamespace(stable_workload=lambda _: samples.workload()),
    )
    found = await mutual_tls.examine(settings, client, store, [samples.canary()], ())
    assert [one.observed.partition(" from ")[2] for one in found] == refused
    assert all(("admitPlaintext" if injected else "inject=true") in one.fix for one in found)
