"""Follows docs/how-to/release-process.md with the shipped files, the daemon, and a simulated Flagger and kubelet.

The stages are short, and one server answers for all checks. `protect` and `hooks` need an installed chart, so the
test writes their result itself. tests/component/setup/protect runs them.
"""

import contextlib
import copy
import re
import shlex

import pytest
import yaml

from daemon.release.gates.checks import job, templates
from daemon.sandbox.flagger.controller import Flagger
from daemon.server.authentication import webhook_password
from tests.chart.rendering import render
from tests.support.builders import objects, release_process
from tests.support.cluster import documented_release, kubectl
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET, eventually, running
from tests.support.cluster.finish_setup import image, kubelet, phases
from tests.support.cluster.gitops_setup import wait_for_next_second
from tests.support.cluster.staged_release_setup import REVISIONS, check_servers, weights
from tests.support.docs.documents import DOCS, ROOT, Document, shell_commands
from tests.support.servers.check_setup import TARGET

GUIDE = Document(DOCS / "how-to/release-process.md")
COMMANDS = {*(line for script in GUIDE.scripts for line in shell_commands(script)), *GUIDE.commands}
NAME = "summit-server"
PROTECTED = {"metadata": {"annotations": {"pullback.dev/detection": "act"}}}


class Reader:
    """Runs the commands of the guide in the namespace of the test."""

    def __init__(self, cluster, setup, pullback, config):
        self.cluster, self.setup, self.cli, self.config = cluster, setup, pullback, config
        self.values = {}

    def find(self, part, version="v2"):
        (words,) = {tuple(shlex.split(command)) for command in COMMANDS if part in command}
        return [word.replace("v2", version).replace("shop", self.setup.namespace) for word in words]

    def read_file(self, name):
        text = (ROOT / self.find(name)[-1]).read_text("utf-8")
        return next(yaml.safe_load_all(text.replace("shop", self.setup.namespace)))

    async def pullback(self, command, *options):
        code, out, err = await self.cli(*self.find(f"pullback {command}")[1:], "--config", str(self.config), *options)
        assert code == 0, out + err
        return out

    async def kubectl(self, part, version="v2"):
        code, output = await kubectl.run(self.cluster, shlex.join(self.find(part, version)))
        assert code == 0, output

    async def helm(self, part, version="v2"):
        _, _, release, chart, *options = self.find(part, version)
        before = render(self.values, name=release, chart=ROOT / chart)
        for group, key, value in re.findall(r"--set (\w+)\.(\w+)=(\S+)", " ".join(options)):
            self.values.setdefault(group, {})[key] = yaml.safe_load(value)
        after = render(self.values, name=release, chart=ROOT / chart)

        async def is_applied():
            return await documented_release.apply(self.setup.http, self.setup.namespace, after) == {}

        # For about a second after its write, Pullback owns the rules of the route. helm.md says to try again.
        await eventually(is_applied, every=0.3)
        if len(after) < len(before):
            await self.setup.http.delete(f"{DEPLOYMENTS.format(self.setup.namespace)}/{NAME}-canary")

    async def until_routes(self, route, weight, internal):
        """Waits for the canary's weight, and for the version that internal users get."""

        async def is_reached():
            shares = (await self.setup.get(ROUTES, NAME))["spec"]["http"][-1]["route"]
            opt_in = (await self.setup.get(ROUTES, route))["spec"]["http"][0]["route"][0]
            return (shares[1].get("weight", 0), opt_in["destination"]["host"]) == (weight, f"{NAME}-{internal}")

        await eventually(is_reached)

    async def until_phase(self, phase):
        async def is_recorded():
            return phase in await phases(self.setup)

        await eventually(is_recorded)

    async def approve(self, route):
        await self.until_routes(route, 0, "canary")
        for command in ("pause", "resume", "promote"):
            await self.pullback(command)
        await self.until_routes(route, 50, "canary")

        async def is_waiting():
            return "needs approval" in await self.pullback("status")

        await eventually(is_waiting, every=0.5)
        async with self.setup.http.get(REVISIONS.format(self.setup.namespace)) as response:
            assert [0, 5, 25, 50] in map(weights, (await response.json())["items"])
        await self.pullback("approve", "--yes")


@contextlib.asynccontextmanager
async def installed(cluster, reader):
    gates = copy.deepcopy(release_process.VALUES["config"]["gates"])
    # The internal stage keeps its time, so it lasts until `pullback promote` skips it.
    for stage in gates["profiles"]["default"]["stages"][1:]:
        stage["soak"] = 0.3
    async with check_servers() as server:
        for name, check in gates["checks"].items():
            url = f"{server.url}/smoke?of={name}"
            gates["checks"][name] = {"kind": "http", "url": url, "once": check["kind"] != "promql"}
        reader.config.write_text(yaml.safe_dump({"gates": gates}))
        async with kubelet(cluster, reader.setup), running(cluster, reader.config.parent, gates=gates) as daemon:
            yield daemon
        assert set(server.smoke_revisions) == set(gates["checks"])


@pytest.fixture
def reader(cluster, setup, pullback, tmp_path):
    return Reader(cluster, setup, pullback, tmp_path / "guide.yaml")


async def test_a_release_with_helm_alone(cluster, setup, reader):
    async with installed(cluster, reader):
        await reader.helm(f"helm install {NAME}")
        await setup.merge(ROUTES, NAME, PROTECTED)
        for _ in range(3):  # a change at the time of the installation would belong to it
            await wait_for_next_second()

        await reader.helm("canary.enabled=true", "bad")
        await reader.until_phase("Analysing")
        await reader.pullback("rollback")
        await reader.until_routes(NAME, 0, "stable")

        await reader.helm("canary.enabled=true")
        await setup.record("Completed")
        await reader.approve(NAME)
        await reader.until_routes(NAME, 100, "canary")
        await reader.pullback("finish", "--yes")
        await reader.helm("canary.enabled=false")
        await reader.until_phase("Promoted")
        assert "v2: in bake" in await reader.pullback("status")

        await reader.pullback("revert", "--yes")
        assert await image(setup, f"{NAME}-stable") == "registry.example.com/summit/server:v1"


async def test_a_release_under_flagger(cluster, setup, reader):
    deployment = objects.deployment(setup.namespace, NAME)
    deployment["spec"]["template"] = {
        "metadata": {"labels": {"app": NAME}},
        "spec": {"containers": [{"name": "server", "image": "registry.example.com/summit/server:v1"}]},
    }
    await setup.create(DEPLOYMENTS, deployment)
    headers = {"Authorization": f"Bearer {cluster.token}"} if cluster.token else {}
    simulator = Flagger(cluster.url, namespaces=[setup.namespace], second=0.02, headers=headers, ssl=False)
    async with installed(cluster, reader) as daemon, simulator as flagger:
        canary = reader.read_file("canary.yaml")
        address = f"{webhook_password(WEBHOOK_SECRET, setup.namespace)}@{daemon.http._base_url.authority}"
        for hook in canary["spec"]["analysis"]["webhooks"]:
            # The simulator shortens the time limits too.
            hook |= {"url": hook["url"].replace("PASSWORD@pullback.pullback", address), "timeout": "10m"}
        canary["spec"]["progressDeadlineSeconds"] = 3600
        await setup.create(CANARIES, canary)
        flagger.start()
        await reader.kubectl("wait canary")
        await setup.create("/apis/networking.istio.io/v1/namespaces/{}/virtualservices", reader.read_file("virtual-"))
        await setup.merge(CANARIES, NAME, PROTECTED)

        deployment["spec"]["template"]["spec"]["containers"][0]["image"] = reader.find("image deployment")[-1].split(
            "="
        )[1]
        await setup.merge(DEPLOYMENTS, NAME, {"spec": {"template": deployment["spec"]["template"]}})
        await reader.until_phase("Analysing")
        await reader.approve(f"{NAME}-host")
        await reader.until_phase("Promoted")
        await reader.until_routes(f"{NAME}-host", 0, "primary")
        assert "v2: in bake" in await reader.pullback("status")

        await reader.pullback("revert", "--yes")
        assert await image(setup, f"{NAME}-primary") == "registry.example.com/summit/server:v1"


def test_the_guide_creates_the_secrets_that_the_values_mount():
    created = re.findall(r"create secret generic (\S+) --from-\w+=([\w.-]+)", GUIDE.text)
    assert created == [(file["secretName"], file["key"]) for file in release_process.VALUES["secretFiles"]]


def test_each_job_check_has_a_valid_template():
    config_maps = yaml.safe_load_all((ROOT / "config/release-checks.yaml").read_text("utf-8"))
    shipped = {config_map["metadata"]["name"]: config_map["data"]["job.yaml"] for config_map in config_maps}
    checks = release_process.VALUES["config"]["gates"]["checks"].values()
    assert set(shipped) == {check["config_map"] for check in checks if check["kind"] == "job"}
    variables = {**templates.read_variables(TARGET), "version": "v2"}
    for name, template in shipped.items():
        built = job.build_job(template, name, name, TARGET, variables, timeout=60, ttl=60)
        assert "$" not in str(built)
