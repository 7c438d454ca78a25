"""A release that is stuck, or that its controller fails, says why. The selected stories run together."""

import asyncio
import contextlib
import json
import re
import shlex
from functools import partial

import pytest

from tests.cluster import channels, controllers, manifests
from tests.cluster.commands import run
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, Scenario
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

DEADLINE_SECONDS = 60
NAMED_WITHIN_SECONDS = 30
COMMAND_SECONDS = 5
LAST_WORDS = "NO ROUTE TO THE DATABASE"
# The evidence has the command too, so only the log has these words in upper case.
CRASH = ["python", "-c", f"print({LAST_WORDS.lower()!r}.upper()); raise SystemExit(3)"]


class Release:
    """Keeps all that a person has read, for the directory of the results."""

    def __init__(self, runner, name, controller):
        self.runner, self.api, self.name = runner, runner.api, name
        self.controller = controllers.BY_NAME[controller](self.api, name, Scenario("undisturbed", controller))
        self.controller.step_seconds = self.controller.interval = 10
        self.kind = (controllers.FLAGGER, "Canary") if controller == "flagger" else self.controller.workload_kind
        self.transcript = []

    async def configure(self, **spec):
        await self.api.patch(*self.kind, self.controller.workload, **spec)
        await asyncio.sleep(2)  # Argo Rollouts can miss a change that follows another one at once

    async def deploy(self, container=None, **pod):
        template = self.controller.template(NEW)
        template["spec"]["containers"][0] |= container or {}
        template["spec"] |= pod
        await self.api.patch(*self.controller.workload_kind, self.controller.workload, template=template)

    async def run(self, *command, **options):
        output = await run(self.runner.target, *command, **options)
        self.transcript.append(f"$ {shlex.join(command)}\n{output}")
        return " ".join(output.split())

    async def pullback(self, verb, *arguments, **options):
        return await self.run("pullback", verb, f"{self.api.namespace}/{self.name}", *arguments, **options)

    async def paste(self, message):
        """Runs the first command of a message."""
        return await self.run(*shlex.split(re.search(r"`(kubectl .*?)`", message)[1]))

    async def first(self, read):
        for _ in range(180):
            if found := await read(self.api, self.name):
                return found[0]
            await asyncio.sleep(1)
        raise AssertionError(f"no {read.__name__}")

    async def hear(self, words):
        async def message_with_these_words(api, name):
            return [message for message in await channels.messages(api, name) if words in message]

        return await self.first(message_with_these_words)

    async def expect_failure(self, cause):
        """Returns the page."""
        result = await self.pullback("wait", "--timeout=4m", exit_code=1)
        assert cause in result.partition(f"{self.name} failed: ")[2]
        assert cause in await self.pullback("history")
        await self.pullback("status", check=False)
        page = await self.first(channels.pages)
        assert cause in page
        return page


async def evidence(api, name):
    config_maps = (await api.call("GET", api.path("v1", "ConfigMap")))["items"]
    return [found["data"] for found in config_maps if re.fullmatch(f"{name}.*-evidence", found["metadata"]["name"])]


@contextlib.asynccontextmanager
async def protected(runner, name, controller):
    release = Release(runner, name, controller)
    await release.controller.create()
    await release.configure(progressDeadlineSeconds=DEADLINE_SECONDS)
    try:
        async with runner.users(name):
            await runner.installation.protect(name)
            yield release
    finally:
        chat = [f"chat: {message}" for message in await channels.messages(runner.api, name)]
        pager = [f"page: {page}" for page in await channels.pages(runner.api, name)]
        runner.keep(name, {"transcript.txt": "\n".join([*release.transcript, *chat, *pager, ""])})
        for body in reversed(release.controller.objects()):
            await runner.api.delete(body)


async def pods_do_not_start(runner, name, *, controller, container, cause, more):
    """``more`` is what the advised command shows."""
    async with protected(runner, name, controller) as release:
        # The gateway stands in for a registry without the image.
        await release.deploy(json.loads(json.dumps(container).replace("GATEWAY", runner.target.gateway)))
        await until(lambda: runner.api.pods(name, NEW), "a new pod")
        await asyncio.sleep(NAMED_WITHIN_SECONDS - COMMAND_SECONDS)
        assert not await channels.messages(runner.api, name)
        assert cause in await release.pullback("status", check=False)

        if controller == "flagger":
            message = await release.expect_failure(cause)
            assert "Users never got this version" in message
            assert more in json.dumps(await release.first(evidence))
        else:
            assert "progress deadline has passed" in await release.pullback("wait", "--timeout=3m", exit_code=1)
            message = await release.first(channels.messages)
            assert cause in message
            assert not release.controller.has_given_up()
            assert not await channels.pages(runner.api, name)
        assert more in await release.paste(message)
        assert LAST_WORDS not in json.dumps(await channels.received(runner.api, name))

        if controller == "argo":
            # The Rollout is still Degraded when its fix arrives.
            await release.deploy()
            await release.pullback("wait", "--timeout=7m")
            messages = await channels.messages(runner.api, name)
            assert sum("progress deadline" in text for text in messages) == 1
            assert sum("stuck release of v2 has ended" in text for text in messages) == 1


async def secret_is_missing(runner, name):
    """Flagger then leaves its status as it is."""
    async with protected(runner, name, "flagger") as release:
        await release.deploy({"envFrom": [{"secretRef": {"name": name}}]})
        assert f'secret "{name}" not found' in await release.first(channels.messages)
        assert "Flagger has not begun" in await release.pullback("status", check=False)
        await release.configure(progressDeadlineSeconds=600)
        await runner.api.create(manifests.resource("v1", "Secret", name))
        await until(release.controller.weight, "the first weight")
        assert any("no longer stuck" in text for text in await channels.messages(runner.api, name))


async def webhook_fails(runner, name):
    async with protected(runner, name, "flagger") as release:
        analysis = runner.api.objects("Canary")[name]["spec"]["analysis"]
        # The gateway has no route for its own address.
        webhook = {"name": "smoke-test", "type": "rollout", "url": f"http://{runner.target.gateway}/"}
        await release.configure(analysis={"threshold": 2, "webhooks": [*analysis["webhooks"], webhook]})
        await release.deploy()
        page = await release.expect_failure("check smoke-test of Flagger failed: 404")
        assert "never" not in page
        assert "smoke-test" in await release.paste(page)


async def metric_has_no_value(runner, name):
    web = {"url": f"http://{runner.target.gateway}/"}
    metric = {"name": "smoke-test", "consecutiveErrorLimit": 1, "provider": {"web": web}}
    await runner.api.create(manifests.resource(controllers.ARGO, "AnalysisTemplate", name, spec={"metrics": [metric]}))
    async with protected(runner, name, "argo") as release:
        steps = [{"setWeight": 20}, {"analysis": {"templates": [{"templateName": name}]}}]
        await release.configure(strategy={"canary": {"steps": steps}})
        await release.deploy()
        page = await release.expect_failure("check smoke-test of Argo Rollouts could not be measured")
        assert "404. Either the check is broken, or the canary has answered no request successfully" in page


async def deadline_aborts(runner, name):
    async with protected(runner, name, "argo") as release:
        await release.configure(progressDeadlineAbort=True)
        await release.deploy({"readinessProbe": {"httpGet": {"path": "/", "port": 8081}}})
        await until(release.controller.has_given_up, "the abort")
        assert "connection refused" in await release.expect_failure("Readiness probe failed")


async def person_aborts(runner, name):
    async with protected(runner, name, "argo") as release:
        await release.deploy()
        await until(release.controller.weight, "the first weight")
        # The request of `kubectl argo rollouts abort`.
        await runner.api.call("PATCH", f"{runner.api.path(*release.kind, name)}/status", {"status": {"abort": True}})
        assert "was aborted" in await release.pullback("wait", "--timeout=1m", exit_code=1)
        assert "was aborted" in await release.first(channels.messages)
        await release.first(evidence)
        assert not await channels.pages(runner.api, name)


async def stable_is_not_ready(runner, name):
    """Flagger then leaves its status as it is, and begins when the pods are back."""
    async with protected(runner, name, "flagger") as release:
        await release.deploy()
        await release.pullback("wait", "--timeout=7m")
        await release.configure(progressDeadlineSeconds=120)
        primary = "apps/v1", "Deployment", f"{name}-primary"
        await runner.api.patch(*primary, template={"spec": {"nodeSelector": {"pool": "gone"}}})
        await release.deploy(terminationGracePeriodSeconds=17)
        cause = f"until the stable Deployment {name}-primary is ready"
        assert cause in await release.pullback("wait", "--timeout=90s", exit_code=3)
        assert "node affinity/selector" in await release.paste(await release.hear(cause))
        await runner.api.patch(*primary, template={"spec": {"nodeSelector": None}})
        await release.hear("no longer stands still")


async def team_gate_is_closed(runner, name, *, gate):
    async with protected(runner, name, "flagger") as release:
        analysis = runner.api.objects("Canary")[name]["spec"]["analysis"]
        webhook = {"name": "sign-off", "type": gate, "url": f"http://{runner.target.gateway}/"}
        await release.configure(analysis={"stepWeights": [50], "webhooks": [webhook, *analysis["webhooks"]]})
        await release.deploy()
        result = await release.pullback("wait", "--timeout=4m", exit_code=3)
        assert "approval of the webhook sign-off" in result.partition(f"{name} timeout: ")[2]
        assert not await channels.messages(runner.api, name)


FAULTS = {
    "image": {"container": {"image": "GATEWAY/shop:v2"}, "cause": "ImagePullBackOff", "more": "ImagePull"},
    "crash": {"container": {"command": CRASH}, "cause": "exit code 3", "more": LAST_WORDS},
}
STORIES = {
    **{
        f"{title}-{controller}": partial(pods_do_not_start, controller=controller, **fault)
        for title, fault in FAULTS.items()
        for controller in ("flagger", "argo")
    },
    "secret-flagger": secret_is_missing,
    "stable-flagger": stable_is_not_ready,
    "start-gate-flagger": partial(team_gate_is_closed, gate="confirm-rollout"),
    "step-gate-flagger": partial(team_gate_is_closed, gate="confirm-traffic-increase"),
    "last-gate-flagger": partial(team_gate_is_closed, gate="confirm-promotion"),
    "deadline-argo": deadline_aborts,
    "webhook-flagger": webhook_fails,
    "metric-argo": metric_has_no_value,
    "abort-argo": person_aborts,
}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    values = {"config.notices.manual_incidents": False, "config.evidence.log_lines": 200}
    return asyncio.run(run_stories(target, report, STORIES, selected("failure"), values))


@pytest.mark.parametrize("failure", STORIES)
def test_the_release_says_why(errors, failure):
    assert errors[failure] is None
