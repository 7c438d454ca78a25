"""A service whose image and ConfigMap come from Helm, and what its team does when a release fails."""

import asyncio
import contextlib
import json
import re
import shlex
import time
from pathlib import Path

from tests.cluster import controllers
from tests.cluster.commands import run
from tests.cluster.load import LONGEST_RUN_SECONDS
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import until

CHART = Path(__file__).with_name("settings-chart")
GOOD, FAILS_LATE, FAILS_AT_ONCE = "undisturbed", "fragile", "ejected"
GOOD_PAIR = f"{STABLE}-{GOOD}"
HARM_ENDS_WITHIN_SECONDS = 60
RATE = 15


class HelmIncident(OnCall):
    """Each answer names the image and the setting with which its pod has started."""

    def __init__(self, runner, controller, style):
        super().__init__(runner, controller, None)
        self.style, self.upgrades = style, 0

    async def commit(self, version, setting=GOOD):
        self.upgrades += 1
        config_map = f"{self.name}-{setting if self.style == 'hashed' else 'settings'}"
        workload = self._with_settings(self.find_released(), version, config_map)
        if isinstance(self.controller, controllers.Flagger):
            del workload["spec"]["replicas"]  # Flagger owns them
        elif isinstance(self.controller, controllers.StageDriver):
            workload["spec"]["replicas"] = int((version, setting) != (STABLE, GOOD))
        values = {
            "workload": workload,
            "configMap": config_map,
            "settings": {"BEHAVIOR": setting, "REGION": "north"},
            "hasChecksum": self.style in {"checksum", "labelled"},
            # A chart whose version is a label gives the same content another checksum.
            "chart": self.upgrades if self.style in {"labelled", "hashed"} else 1,
        }
        options = [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]
        await self.helm("upgrade", "--install", self.name, str(CHART), *options)
        self.transcript.append(f"$ helm upgrade to {version} with {setting}")

    async def deploy_to_stable(self, version):
        """As a hotfix does, past the canary."""
        (stable,) = (body for body in self.list_other_objects() if body["kind"] == "Deployment")
        template = self._with_settings(stable, version, f"{self.name}-settings")["spec"]["template"]
        await self.api.patch("apps/v1", "Deployment", stable["metadata"]["name"], template=template)
        self.transcript.append(f"$ deploy {version} to stable")
        await until(lambda: self.users.get_only(f"{version}-{GOOD}", 5), "answers of only that version", 120)

    def find_released(self):
        """The workload that the chart has."""
        identity = self.controller.workload_kind[1], self.controller.workload
        return next(body for body in self.controller.objects() if (body["kind"], body["metadata"]["name"]) == identity)

    def list_other_objects(self):
        """Without a controller, the stable Deployment is among them."""
        others = [body for body in self.controller.objects() if body != self.find_released()]
        return [
            self._with_settings(body, STABLE, f"{self.name}-settings") if body["kind"] == "Deployment" else body
            for body in others
        ]

    def _with_settings(self, workload, version, config_map):
        workload["spec"]["template"] = self.controller.template(version, workload["metadata"]["name"])
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        others = [variable for variable in container["env"] if variable["name"] not in {"BEHAVIOR", "VERSION"}]
        container["env"] = [{"name": "VERSION", "value": f"{version}-$(BEHAVIOR)"}, *others]
        container["envFrom"] = [{"configMapRef": {"name": config_map}}]
        return workload

    async def helm(self, *arguments, **options):
        await run(self.runner.target, "helm", *arguments, "-n", self.api.namespace, **options)

    async def trigger_fault(self):
        for _ in range(LONGEST_RUN_SECONDS):
            await self.users.attempt("/begin-fragile", time.time())
            await asyncio.sleep(1)

    async def paste(self, command):
        program, *arguments = shlex.split(command)
        began = time.time()
        if program == "pullback":
            await self.pullback(*arguments, "--yes")
        else:
            self.transcript.append(f"$ {command}\n{await run(self.runner.target, program, *arguments)}")
        await until(lambda: self.users.get_only(GOOD_PAIR, 8), "answers of only the good pair", 30)
        seconds = max(answer.sent for answer in self.users.answers if answer.version != GOOD_PAIR) - began
        if seconds > 0:
            self.runner.report(f"{self.name}: the last answer of another pair came {seconds:.0f} s after the command")
        assert seconds < HARM_ENDS_WITHIN_SECONDS

    async def read_health(self):
        arguments = "status", self.name, "-n", self.api.namespace, "-o", "json"
        output = await run(self.runner.target, "pullback", *arguments, check=False)
        return json.loads(output[output.index("{") :])["canaries"][0]["health"]

    async def await_advice(self, command):
        """Returns the command of `status`, once it names affected pods."""
        for _ in range(12):
            health = await self.read_health()
            if "These stable pods" in health["why"] and health["command"].startswith(command):
                await self.status()
                return health["command"]
            await asyncio.sleep(3)
        raise AssertionError(f"status does not advise {command}: {health}")

    async def check_next_release(self):
        assert "action required" not in (await self.status()).lower()
        await self.commit(NEW, "corrected")
        await until(lambda: self.users.answers[-1].version == f"{NEW}-corrected", "an answer of the next release", 120)


@contextlib.asynccontextmanager
async def installed(shared_runner, name, controller_name, style, pods=1):
    async with shared_runner.apart() as runner:
        scenario = Scenario(GOOD, controller_name, pods=pods)
        controller = controllers.BY_NAME[controller_name](runner.api, name, scenario)
        controller.step_seconds, controller.interval = 10, 9  # its spec adds a second
        incident = HelmIncident(runner, controller, style)
        others = incident.list_other_objects()
        try:
            for body in others:
                await runner.api.create(body)
            await incident.commit(STABLE)
            async with runner.users(name, RATE, GOOD_PAIR) as incident.users:
                await runner.installation.protect(name)
                await asyncio.sleep(10)  # a new leader sees the service before its release
                yield incident
        finally:
            await incident.keep_transcript()
            for body in reversed(others):
                await runner.api.delete(body)
            await incident.helm("uninstall", name, check=False)


def find_revert(message):
    return re.search(r"`(pullback revert .*?)`", message)[1]
