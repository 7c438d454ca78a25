"""A person who is paged can look up the rule that has stopped a release."""

import json

from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.request_pods import RequestPod, add_pods, served


async def test_the_status_names_the_rule(cluster, setup, tmp_path, pullback):
    async def read_rule():
        _, out, _ = await pullback("status", f"{setup.namespace}/podinfo", "-o", "json")
        verdict = json.loads(out)["canaries"][0]["verdict"] or {}
        return verdict.get("state") == "failing" and verdict["rule"]

    canary, stable = RequestPod(50, errors=0.5), RequestPod(200)
    await setup.add_canary()
    async with served(canary, stable), running(cluster, tmp_path, detection={"warm_up": 0.1}):
        await add_pods(setup, [canary], [stable])
        rule = await eventually(read_rule, every=0.5)
        _, wide, _ = await pullback("status", f"{setup.namespace}/podinfo", "-o", "wide")
    assert rule in {"failures", "rare-failures"}
    assert f"by the rule {rule}: " in " ".join(wide.split())
