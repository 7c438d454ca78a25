"""The counters of the pods show whether the requests have stopped (invariant 13)."""

from tests.support.builders import objects as builders
from tests.support.cluster.daemon_runner import running
from tests.support.servers.request_pods import RequestPod, add_pods, served


async def test_zero_is_proved_only_when_the_pods_get_no_more_requests(cluster, setup, tmp_path):
    canary, stable = RequestPod(500), RequestPod(500)
    await setup.add_canary(weight=25)
    async with served(canary, stable):
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, rollback={"deadline": 2}) as daemon:
            await daemon.alert(builders.webhook(builders.alert(setup.namespace)))

            # The routes are at 0, but a proxy has not received them.
            status = (await setup.record("Escalated"))["status"]
            assert (await setup.weights(), "provedAt" in status) == ([100, 0], False)

            canary.rate = 0
            proof = (await setup.record("Proved"))["status"]["proof"]
            assert any("pods have counted no request" in statement for statement in proof), proof
