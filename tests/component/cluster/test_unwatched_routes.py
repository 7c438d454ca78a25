"""Routes in namespaces that Pullback does not watch stay in the reports during a rollback."""

import json

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import new_namespace
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import running
from tests.support.cluster.discovered_canary import NAME


async def test_the_proof_and_doctor_name_them_after_the_last_own_route_is_replaced(cluster, setup, tmp_path, pullback):
    await discovered_canary.create_release(setup)
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    opt_in = discovered_canary.routes(setup.namespace, 0)["spec"]["http"][0]
    await setup.merge(ROUTES, NAME, {"spec": {"http": [opt_in, {"route": [discovered_canary.to("stable", 100)]}]}})
    watched = {"kubernetes": {"namespaces": [setup.namespace]}}
    (tmp_path / "pullback.yaml").write_text(json.dumps(watched))
    destination = {"host": f"{NAME}.{setup.namespace}.svc.cluster.local", "subset": "canary"}
    async with new_namespace(cluster) as elsewhere, running(cluster, tmp_path, **watched) as daemon:
        spec = {"hosts": ["public.example"], "http": [{"route": [{"destination": destination}]}]}
        await CanarySetup(setup.http, elsewhere).create(ROUTES, builders.virtual_service(elsewhere) | {"spec": spec})
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": {"replicas": 0}})
        await setup.merge(
            DEPLOYMENTS, f"{NAME}-canary/status", {"status": {"observedGeneration": 2, "readyReplicas": 0}}
        )
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))

        assert "outside the namespaces" in str((await setup.record("Proved"))["status"]["proof"])
        _, out, _ = await pullback("doctor", "--config", str(tmp_path / "pullback.yaml"), "-o", "json")

    assert "routes/not-watched" in {one["id"] for one in json.loads(out)["findings"]}
