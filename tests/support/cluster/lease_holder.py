"""Runs a leader elector in a separate process, and writes the times of its leadership to a file.

Arguments: kubeconfig, namespace, lease, identity, file, and in seconds: duration, renew_deadline, retry_period.
"""

import asyncio
import contextlib
import pathlib
import signal
import sys
import time

from daemon.app.dependencies import SystemClock, SystemRandom
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.cluster.leader.election import LeaderElector, Leadership
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import LeaderElectionConfig

INTERVAL_SECONDS = 0.02


def append(file: str, line: str) -> None:
    with pathlib.Path(file).open("a", encoding="utf-8") as output:
        output.write(line)


async def main(
    kubeconfig: str, namespace: str, name: str, identity: str, file: str, terms: LeaderElectionConfig
) -> None:
    async def work(leadership: Leadership) -> None:
        while True:
            # Read the time before the check, because the process can be stopped between check and write.
            now = time.monotonic()
            if leadership.is_valid():
                append(file, f"{identity} {now}\n")
            await asyncio.sleep(INTERVAL_SECONDS)

    async with await KubernetesClient.connect(
        kubeconfig=pathlib.Path(kubeconfig), context=None, timeout=terms.renew_deadline
    ) as client:
        elector = LeaderElector(
            client=KubernetesLeaseClient(client, namespace=namespace, name=name),
            identity=identity,
            config=terms,
            report=lambda event, detail: print(identity, event, detail, flush=True),
            clock=SystemClock(),
            random_source=SystemRandom(),
        )
        running = asyncio.create_task(elector.run(work))
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, running.cancel)
        with contextlib.suppress(asyncio.CancelledError):
            await running


if __name__ == "__main__":
    _, config, lease_namespace, lease_name, own_identity, output_file = sys.argv[:6]
    own_terms = LeaderElectionConfig(*(float(value) for value in sys.argv[6:]))
    asyncio.run(main(config, lease_namespace, lease_name, own_identity, output_file, own_terms))
