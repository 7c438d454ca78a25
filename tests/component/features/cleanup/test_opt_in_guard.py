"""Opt-in rules do not reach a revision that has failed a check before its first weight."""

import pytest

from tests.support.cluster import discovered_canary, documented_release
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.finish_setup import CANARY, kubelet
from tests.support.cluster.stage_driver_setup import configured, wait_for_weight
from tests.support.cluster.staged_release_setup import check_servers

HTTP_ROUTES = documented_release.COLLECTIONS["HTTPRoute"]


@pytest.mark.parametrize("is_staged", [False, True], ids=["pipeline", "stage driver"])
@pytest.mark.parametrize("is_fixed", [False, True], ids=["same revision", "next revision"])
async def test_the_rules_are_closed_until_the_check_passes(cluster, setup, tmp_path, is_staged, is_fixed):
    await discovered_canary.create_release(setup, weight=0, **({"stage_driver": "true"} if is_staged else {}))
    staff = documented_release.rendered()[-1]
    await setup.create(HTTP_ROUTES, staff)

    def rules_lead_to(subset, service):
        async def check():
            route = await setup.get(HTTP_ROUTES, staff["metadata"]["name"])
            found = (await weights_by_rule(setup))["x-canary"], route["spec"]["rules"][0]["backendRefs"][0]["name"]
            return found == ({subset: 100}, service)

        return check

    async with check_servers(smoke_status=500) as stub, kubelet(cluster, setup):
        async with running(cluster, tmp_path, **configured(stub)):
            await eventually(rules_lead_to("stable", NAME), within=20)
        async with running(cluster, tmp_path, **configured(stub)):
            if is_fixed:
                template = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]["template"]
                await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": template}})
            stub.smoke_status = 200
            await eventually(rules_lead_to("canary", CANARY), within=20)
            if is_staged:
                await wait_for_weight(setup, 50, within=20)

    async with setup.http.get(ROLLBACKS.format(setup.namespace)) as response:
        assert (await response.json())["items"] == []
