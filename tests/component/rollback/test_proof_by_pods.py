"""The counters of the pods show whether the requests have stopped (invariant 13)."""

from tests.support.builders import objects as builders
from tests.support.cluster.daemon_runner import eventually, running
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


async def test_a_failed_read_does_not_prove_that_counted_requests_have_stopped(cluster, setup, tmp_path):
    canary, stable = RequestPod(500), RequestPod(500)
    await setup.add_canary(weight=25)
    async with served(canary, stable):
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, rollback={"deadline": 2}) as daemon:
            await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
            await setup.record("Escalated")

            async def is_read_often():
                return canary.reads > reads + 10

            # On a busy machine, the deadline passes before the daemon has counted a request.
            reads = canary.reads
            await eventually(is_read_often)
            canary.status, reads = 503, canary.reads
            await eventually(is_read_often)
            assert "provedAt" not in (await setup.record("Escalated"))["status"]

            canary.rate, canary.status = 0, 200
            proof = (await setup.record("Proved"))["status"]["proof"]
            assert any("pods have counted no request" in statement for statement in proof), proof
