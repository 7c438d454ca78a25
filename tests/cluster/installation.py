"""Installs Pullback with the commands of the README, and reads what it says about a canary."""

import asyncio
import copy
import json

from tests.cluster import channels, manifests
from tests.cluster.commands import run
from tests.cluster.controllers import STAGE_PROFILE
from tests.cluster.scenarios import STEP_SECONDS, STEPS

NAMESPACE = "pullback"
TEAM_NAMESPACES, TUTORIAL_NAMESPACE = ("team-red", "team-blue"), "tutorial"
IN_NAMESPACE = f"--namespace={NAMESPACE}"
COMMANDS_AT_ONCE = 3
# Only canaries without a controller name this profile. All other settings have their defaults.
PROFILE = {
    "stages": [{"weight": 0}, *({"weight": weight, "soak": f"{STEP_SECONDS}s"} for weight in STEPS)],
    "promotion": {"approval": "none"},
}


def image_values(target):
    repository, _, tag = target.image.rpartition(":")
    return f"--set-string=image.repository={repository},image.tag={tag}"


def spare_namespaces(target):
    """One for each release that runs at once. The test of the upgrade needs two."""
    return [f"{manifests.TEST_NAMESPACE}-{number}" for number in range(max(2, target.releases_at_once))]


class Installation:
    def __init__(self, api, version=None):
        """``version`` is a target with another checkout and image."""
        self.api, self.target = api, version or api.target
        self.first_protection = asyncio.Lock()
        self.commands = asyncio.Semaphore(COMMANDS_AT_ONCE)
        self.configured = asyncio.Event()

    def within(self, api):
        """The same installation, for the canaries of another namespace."""
        installation = copy.copy(self)
        installation.api = api
        return installation

    async def remove(self):
        if await self.api.has_own_namespace(NAMESPACE):
            await run(self.api.target, "pullback", "unprotect", "--all", "--yes", check=False)
            await run(self.target, "helm", "uninstall", "pullback", IN_NAMESPACE, "--ignore-not-found")

    async def prepare(self, *, has_sidecars):
        await self.api.renew_namespace(NAMESPACE, has_sidecars=has_sidecars)
        await self.api.create(
            manifests.resource("v1", "Secret", channels.RECEIVER, stringData=channels.SECRETS), NAMESPACE
        )
        # `helm install` keeps the definitions of an earlier run.
        options = "--server-side", "--force-conflicts", "--field-manager=helm"
        await run(self.target, "kubectl", "apply", *options, "-f", "helm/pullback/crds")

    async def install(self, values=None):
        """The keys of ``values`` are paths, as for ``--set``."""
        defaults = {
            "rbac.namespaces": [self.api.namespace, *spare_namespaces(self.target)],
            "config.gates.profiles": {"default": {}, STAGE_PROFILE: PROFILE},
            **channels.values(self.api.namespace),
        }
        documents = (f"--set-json={path}={json.dumps(one)}" for path, one in (defaults | (values or {})).items())
        options = IN_NAMESPACE, "--wait", "--timeout=2m", image_values(self.target), *documents
        await run(self.target, "helm", "install", "pullback", "helm/pullback", *options)

    async def upgrade(self):
        """Replace an earlier version with the one under test."""
        self.target = self.api.target
        options = IN_NAMESPACE, "--reuse-values", "--wait", image_values(self.target)
        await run(self.target, "helm", "upgrade", "pullback", "helm/pullback", *options)

    async def command(self, verb, name, *options):
        return await run(self.target, "pullback", verb, f"{self.api.namespace}/{name}", *options)

    async def protect(self, name, *options):
        """The first call runs alone, because it can change the configuration and restart the daemon."""
        command = ("pullback", "protect", f"{self.api.namespace}/{name}", "--yes", *options)
        async with self.first_protection:
            if not self.configured.is_set():
                self.configured.set()
                output = await run(self.target, *command)
                await run(self.target, "kubectl", "rollout", "status", "deployment/pullback", IN_NAMESPACE)
                return output
        async with self.commands:
            return await run(self.target, *command)

    async def pods(self):
        path = self.api.path("v1", "Pod", namespace=NAMESPACE)
        found = await self.api.call("GET", f"{path}?labelSelector=app.kubernetes.io/name=pullback")
        return [pod["metadata"]["name"] for pod in found["items"] if pod["status"]["phase"] == "Running"]

    async def delete_leader(self):
        lease = await self.api.call("GET", self.api.path("coordination.k8s.io/v1", "Lease", "pullback", NAMESPACE))
        (leader,) = (pod for pod in await self.pods() if pod in lease["spec"]["holderIdentity"])
        await self.api.call("DELETE", self.api.path("v1", "Pod", leader, NAMESPACE), {"gracePeriodSeconds": 0})

    async def status(self, name):
        return await run(self.target, "pullback", "status", name, f"--namespace={self.api.namespace}", check=False)

    async def log(self, name):
        lines = []
        for pod in await self.pods():
            text = await self.api.call(
                "GET", f"{self.api.path('v1', 'Pod', pod, NAMESPACE)}/log?container=pullback", missing_ok=True
            )
            lines += [f"{pod} {line}\n" for line in (text or "").splitlines() if name in line]
        return "".join(lines)

    async def remove_monitoring(self, name):
        """`pullback unprotect` could also restart the daemon under the other releases."""
        found = await self.api.call("GET", "/apis/monitoring.coreos.com/v1/podmonitors", missing_ok=True)
        for body in found["items"] if found else ():
            if body["metadata"]["name"].endswith(f"{self.api.namespace}.{name}"):
                await self.api.delete(body)
