"""People see what the detection has counted, without Prometheus and after the pods have gone."""

import json
import re

from daemon.release.history import comparison_task
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.request_pods import RequestPod, add_pods, served


async def test_metrics_show_the_strike_and_wait_ends_with_the_statuses(cluster, setup, tmp_path, pullback, monkeypatch):
    monkeypatch.setattr(comparison_task, "WRITE_SECONDS", 1.0)
    canary, stable = RequestPod(50), RequestPod(450)
    path, labels = f"/api/v1/canaries/{setup.namespace}/podinfo", f'namespace="{setup.namespace}"'
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={"mode": "act", "interval": 0.2}) as daemon:

            async def exports(*series):
                _, text = await daemon.get("/metrics")
                return all(f"pullback_canary_{one}" in text for one in series)

            healthy = f'verdict{{canary="podinfo",{labels},result="healthy"}} 1'
            await eventually(
                lambda: exports(healthy, f'limit{{canary="podinfo",cause="none",{labels}}} 100'), every=0.3
            )
            canary.set_errors(1.0)
            struck = f'strikes{{canary="podinfo",{labels}}} 1'
            await eventually(lambda: exports(struck, f'limit{{canary="podinfo",cause="strike",{labels}}} 0'), every=0.3)
            canary.stop()
            await pullback("rollback", "podinfo", "-n", setup.namespace, "--reason", "errors")
            code, out, _ = await pullback("wait", "podinfo", "-n", setup.namespace)
    async with running(cluster, tmp_path) as daemon:
        page, charts = [json.loads((await daemon.get(one))[1]) for one in (path, f"{path}/charts")]

    ((failed,),) = [row["canary"]["statuses"] for row in page["comparison"]]
    assert 0 < failed["requests"] <= canary.count()[1]
    assert code == 1
    assert re.search(rf"canary .* {failed['requests']:,} with 500\n.* stable .* -$", out)
    assert re.search(r"\nstrike at .* requests failed on the canary", out)
    assert "Strike" in [one["label"] for one in page["markers"]]
    assert (any(charts["measured"]["errors"]["canary"]), any(charts["measured"]["errors"]["stable"])) == (True, False)
