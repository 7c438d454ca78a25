"""Runs the daemon of an installed chart as a local process."""

import asyncio
import base64
import contextlib

from daemon.sandbox.demo.stack import serve_command
from daemon.sandbox.programs.processes import Children
from tests.support.cluster.api import ROOT
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually

CORE = "/api/v1/namespaces/{}"


async def run_pod(own, kubeconfig, folder, port):
    """Runs the daemon as its Deployment describes it, and again when the pod template changes."""
    for number in range(10):
        template = (await own.get(DEPLOYMENTS, "pullback"))["spec"]["template"]
        root = folder / f"pod-{number}"
        data = (await own.get(CORE, "configmaps/pullback"))["data"]
        files = {f"config/{name}": text.replace("/etc/pullback", str(root)) for name, text in data.items()}
        volume = next(one for one in template["spec"]["volumes"] if one["name"] == "secrets")
        for source in (one["secret"] for one in volume["projected"]["sources"]):
            secret = (await own.get(CORE, f"secrets/{source['name']}"))["data"]
            files |= {
                f"secrets/{one['path']}": base64.b64decode(secret[one["key"]]).decode() for one in source["items"]
            }
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        environment = {
            "KUBECONFIG": str(kubeconfig), "PULLBACK_WEB__HOST": "127.0.0.1", "PULLBACK_WEB__PORT": str(port),
            "PULLBACK_LEASE__NAMESPACE": "pullback", "PULLBACK_LIFECYCLE__SHUTDOWN_DELAY": "0",
        }  # fmt: skip

        async def has_changed(template=template):
            return (await own.get(DEPLOYMENTS, "pullback"))["spec"]["template"] != template

        async with Children(root) as children:
            await children.start(
                "pullback", serve_command(root / "config/pullback.yaml"), environment=environment, folder=ROOT
            )
            await eventually(has_changed, within=400, every=0.3)


async def cancel(task):
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await task
