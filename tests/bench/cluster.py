"""Runs the embedded API server with many canaries in a separate process: `python -m tests.bench.cluster`."""

import argparse
import asyncio
import json
import signal
from pathlib import Path

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import CRDS

NAMESPACE, INTRUDER, TEAM = "bench", "intruder", "team"


def fill(api: KubernetesApi, canaries: int) -> None:
    for number in range(canaries):
        name = f"canary-{number}"
        api.create(builders.deployment(NAMESPACE, name, version=f"v{number}"))
        api.create(builders.virtual_service(NAMESPACE, name))
        api.create(builders.canary(NAMESPACE, name) | {"status": builders.canary_status()})


async def serve(port: int, canaries: int, objects: list[Json], kubeconfig: Path) -> None:
    stopping = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
    async with KubernetesApi(CRDS, [NAMESPACE, INTRUDER, TEAM], port=port) as api:
        fill(api, canaries)  # blocks the event loop, so that there are no responses in the meantime
        for document in objects:
            api.create(document)
        api.kubeconfig(kubeconfig)
        await stopping.wait()


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.cluster", description=__doc__)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--canaries", type=int, default=0)
    parser.add_argument("--kubeconfig", type=Path, required=True)
    parser.add_argument("--objects", type=Path, required=True, help="a JSON list of further objects")
    given = parser.parse_args()
    asyncio.run(serve(given.port, given.canaries, json.loads(given.objects.read_bytes()), given.kubeconfig))


if __name__ == "__main__":
    main()
