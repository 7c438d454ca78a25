"""What a team sets up and types if it follows docs/how-to/release-process.md.

Each file is the shipped one, so a fault of an example fails the test. Only these things differ:

- names and addresses, the pods of the service, and the programs of the Jobs;
- short stages, no checks that need GitHub or a registry, and the interval of 1m that Flagger has by default;
- the chart has a ConfigMap, and each Deployment has its checksum.
"""

import json
import re
import shutil
from pathlib import Path

import yaml

from tests.cluster import channels
from tests.cluster.commands import run
from tests.cluster.istio import monitoring
from tests.cluster.manifests import TEST_NAMESPACE
from tests.cluster.target import CHECKOUT
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import until

CONFIG, TEMPLATES = CHECKOUT / "config", Path(__file__).with_name("templates")
GOOD, FAILS_LATE = "undisturbed", "fragile"
SOAK_SECONDS = 20
LOCAL_CHECKS = ["migrations"]
# The migration lasts longer than the start of a pod, so a version that skips it answers before its end.
PROGRAMS = {
    "migrate": "import time; time.sleep(10)",
    "smoke": "import urllib.request; urllib.request.urlopen('http://$canary_service.$namespace:8080/health')",
}


async def list_values(target):
    """The values of Pullback's chart. The account of the test is a release captain, and installs the service."""
    values = yaml.safe_load((CONFIG / "release-process.yaml").read_text("utf-8"))
    gates, policy = values["config"]["gates"], values["people"]["approvalPolicy"]
    profile = gates["profiles"]["default"]
    for check in set(profile["confirm_rollout"]) - set(LOCAL_CHECKS):
        del gates["checks"][check]
    profile["confirm_rollout"] = LOCAL_CHECKS
    for stage in profile["stages"]:
        stage["soak"] = f"{SOAK_SECONDS}s"
    account = json.loads(await run(target, "kubectl", "auth", "whoami", "--output=json"))
    notices = channels.values(TEST_NAMESPACE)
    notices["config.notices.channels"]["pager"]["resolve"] = values["config"]["notices"]["channels"]["pager"]["resolve"]
    return notices | {
        "people.approvalPolicy": policy | {"users": [account["status"]["userInfo"]["username"]]},
        "config.proof.prometheus_url": monitoring.PROMETHEUS,
        "config.gates.profiles": gates["profiles"],
        "config.gates.checks": gates["checks"],
    }


class Team(OnCall):
    upgrade_flags = ()

    def __init__(self, runner, name, directory):
        self.name, self.directory, self.chart = name, directory, directory / "chart"
        super().__init__(runner, self, None)
        self.canary = f"{self.api.namespace}/{name}"

    def read(self, path):
        text = (CONFIG / path).read_text("utf-8")
        for example, own in (
            ("summit-server", self.name),
            ("namespace: shop", f"namespace: {self.api.namespace}"),
            ("api.summit.internal", f"{self.name}.test"),
            ("http://prometheus.monitoring:9090", monitoring.PROMETHEUS),
        ):
            text = text.replace(example, own)
        return list(yaml.safe_load_all(text))

    async def run(self, program, *arguments):
        self.transcript.append(f"$ {program} {' '.join(arguments)}")
        await run(self.runner.target, program, *arguments, f"--namespace={self.api.namespace}")

    async def apply(self, documents):
        path = self.directory / "objects.yaml"
        path.write_text(yaml.safe_dump_all(documents), "utf-8")
        await self.run("kubectl", "apply", "-f", str(path))

    async def upgrade(self, *values):
        options = "--reuse-values", *self.upgrade_flags, f"--set={','.join(values)}"
        await self.run("helm", "upgrade", self.name, str(self.chart), *options)

    async def install(self, version):
        config_maps = self.read("release-checks.yaml")
        for config_map in config_maps:
            job = yaml.safe_load(config_map["data"]["job.yaml"])
            (container,) = job["spec"]["template"]["spec"]["containers"]
            container["image"] = f"{self.runner.target.service_image}:v1"
            container["command"] = ["python", "-c", PROGRAMS[container["name"]], "$version"]
            config_map["data"]["job.yaml"] = yaml.safe_dump(job)
        await self.apply(config_maps)
        shutil.copytree(CONFIG / "charts/summit-server", self.chart)
        self.adapt(self.chart / "templates")
        values = f"image.repository={self.runner.target.service_image},image.tag={version},setting={GOOD}"
        options = f"--set={values},replicas=1,host={self.name}.test", "--wait"
        await self.run("helm", "install", self.name, str(self.chart), *options)

    def adapt(self, templates):
        for name in ("settings.yaml", "_pod.tpl"):
            shutil.copy(TEMPLATES / name, templates)

    async def protect(self, *options):
        self.transcript.append(f"$ pullback protect\n{await self.runner.installation.protect(self.name, *options)}")


class WithHelm(Team):
    upgrade_flags = ("--force-conflicts",)

    def adapt(self, templates):
        super().adapt(templates)
        path, pod = templates / "versions.yaml", '{{- include "pod" (dict "root" $ "tag" $tag) }}\n'
        text, count = re.subn(r"^    spec:\n(?:      .*\n)+", pod, path.read_text("utf-8"), flags=re.MULTILINE)
        assert count == 1, "the example chart has no pod spec to replace"
        path.write_text(text, "utf-8")

    async def commit(self, version, setting):
        await self.upgrade("canary.enabled=true", f"canary.tag={version}", f"setting={setting}")

    async def make_stable(self, version):
        await until(lambda: self.api.weight(self.name) == 100, "100%")
        await self.pullback("finish", self.canary, "--yes")
        await self.upgrade(f"image.tag={version}", "canary.enabled=false")

    def is_idle(self):
        return f"{self.name}-canary" not in self.api.objects("Deployment")


class WithFlagger(Team):
    def adapt(self, templates):
        shutil.rmtree(templates)
        shutil.copytree(TEMPLATES, templates)

    async def install(self, version):
        await super().install(version)
        canary, *metrics = self.read("flagger/canary.yaml")
        hooks = await run(self.runner.target, "pullback", "hooks", f"--namespace={self.api.namespace}")
        canary["spec"]["analysis"] |= {"interval": "1m", "webhooks": yaml.safe_load(hooks)}
        await self.apply([canary, *metrics])
        await self.run("kubectl", "wait", f"canary/{self.name}", "--for=condition=Promoted", "--timeout=5m")
        await self.apply(self.read("istio/virtual-service.yaml"))

    async def protect(self):
        await super().protect("--gates")

    async def commit(self, version, setting):
        await self.upgrade(f"image.tag={version}", f"setting={setting}")

    async def make_stable(self, version):
        await until(
            lambda: self.api.status("Canary", self.name)["phase"] == "Succeeded", f"Flagger to promote {version}", 300
        )

    def is_idle(self):
        status = self.api.status("Canary", self.name)
        is_promoted = status["phase"] == "Succeeded" and status["lastAppliedSpec"] == status["lastPromotedSpec"]
        return is_promoted and not self.api.status("Deployment", self.name).get("replicas")
