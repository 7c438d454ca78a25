"""An alert names a canary Deployment that no route separates from stable."""

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import workload
from tests.support.cluster.finish_setup import CANARY, STABLE
from tests.support.servers.notice_setup import notice_servers


async def test_people_get_the_command_that_stops_it(cluster, setup, tmp_path):
    for track, version in (("stable", "v3"), ("canary", "v4")):
        await setup.create(DEPLOYMENTS, workload(setup.namespace, track, version))
    async with notice_servers(tmp_path) as servers, running(cluster, tmp_path, notices=servers.notices) as daemon:
        for name in (STABLE, CANARY):
            await daemon.alert(builders.webhook(builders.alert(setup.namespace, "", deployment=name)))

        async def read_events():
            return (await setup.get("/api/v1/namespaces/{}/events", ""))["items"]

        (event,) = await eventually(read_events, within=20)

    (notice,) = servers.webhook.accepted.values()
    assert notice["commands"] == [f"kubectl scale deployment/{CANARY} -n {setup.namespace} --replicas=0"]
    assert (event["involvedObject"]["name"], len(servers.slack.shown), len(servers.pager.events)) == (CANARY, 1, 1)
