"""Runs many releases at once, and prepares the next ones meanwhile."""

import asyncio
import contextlib
import copy
import json
import secrets
import shutil

from tests.cluster import channels, controllers, manifests, recording
from tests.cluster.api import Api, connect
from tests.cluster.installation import TEAM_NAMESPACES, TUTORIAL_NAMESPACE, Installation, spare_namespaces
from tests.cluster.load import LATEST_ASSET, ROUND, Users
from tests.cluster.manifests import TEST_NAMESPACE
from tests.cluster.release import Release
from tests.cluster.scenarios import PAST_SECONDS, REQUESTS_PER_SECOND, STABLE, Scenario
from tests.cluster.target import ClusterError
from tests.cluster.waiting import background, until

WATCHED = (
    ("v1", "Pod"),
    ("apps/v1", "Deployment"),
    (manifests.TRAEFIK, "TraefikService"),
    (manifests.ISTIO, "VirtualService"),
    (manifests.GATEWAY_API, "HTTPRoute"),
    (manifests.NETWORKING, "Ingress"),
    (controllers.FLAGGER, "Canary"),
    (controllers.ARGO, "Rollout"),
    ("pullback.dev/v1alpha1", "Rollback"),
)
CONTROL, CONTROL_RATE = "control", 5
SECONDS_BETWEEN_STARTS = 1.5
PREPARED_AHEAD = 3
FURTHER_PATHS = {"assets": [LATEST_ASSET] * 30, "new-endpoint": ["/export"] * 10}


def unique_name(prefix):
    """Traefik and Prometheus keep the counters of a name."""
    return f"{prefix}-{secrets.token_hex(3)}"


class Runner:
    def __init__(self, api, installation, control, report):
        self.api, self.installation, self.control, self.report = api, installation, control, report
        self.target = api.target
        self.recorder = recording.Recorder(api)
        self.existing = asyncio.Semaphore(self.target.releases_at_once + PREPARED_AHEAD)
        self.releasing = asyncio.Semaphore(self.target.releases_at_once)
        self.turn = asyncio.Lock()
        self.spare_namespaces = asyncio.Queue()

    @contextlib.asynccontextmanager
    async def apart(self):
        """A runner with a namespace for itself. An outage can hold the other releases of its namespace."""
        api = Api(self.target, await self.spare_namespaces.get(), self.api.session)
        runner = copy.copy(self)
        runner.api, runner.installation, runner.recorder = api, self.installation.within(api), recording.Recorder(api)
        try:
            async with watching(api):
                yield runner
        finally:
            self.spare_namespaces.put_nowait(api.namespace)

    def share_limits(self, other):
        """The releases of both runners then wait in one queue, and count towards one limit."""
        self.existing, self.releasing, self.turn = other.existing, other.releasing, other.turn

    async def take_turn(self):
        """Many pods and commands that start together would overload a small node."""
        async with self.turn:
            await asyncio.sleep(SECONDS_BETWEEN_STARTS)

    async def run(self, scenario, **options):
        """Return the outcome, or the error that has prevented the release."""
        if self.installation and scenario.has_outage:
            async with self.apart() as runner:
                return await runner.run_here(scenario, **options)
        return await self.run_here(scenario, **options)

    async def run_here(self, scenario, *, controller_type=None, missed_targets=None, past_promotion=False):
        name = unique_name(scenario.behavior)
        controller = (controller_type or controllers.BY_NAME[scenario.controller])(self.api, name, scenario)
        files = {}
        async with self.existing:
            try:
                result = await self.release(controller, files, past_promotion)
                problems = missed_targets(result) if missed_targets else []
                self.report("; MISSED: ".join([str(result), *problems]))
                files["notices.txt"] = "\n".join([*result.messages, *(f"page: {one}" for one in result.pages), ""])
                files["answers.jsonl"] = "".join(json.dumps(one._asdict()) + "\n" for one in result.answers)
            except (ClusterError, TimeoutError) as error:
                result, problems = error, [repr(error)]
                self.report(f"{scenario}: no release: {error}")
            if self.installation:
                files["daemon.log"] = await self.installation.log(name)
                if problems:
                    files["status.txt"] = await self.installation.status(name)
                self.keep(scenario, files | {"result.txt": "\n".join([name, str(result), *problems, ""])})
                await self.installation.remove_monitoring(name)
            for body in reversed(controller.objects()):
                await self.api.delete(body)
        return result

    async def run_story(self, title, story, name):
        """Return the error of the story, if it has one."""
        failure, files = None, {}
        async with self.releasing:
            await self.take_turn()
            try:
                await story(self, name)
            except (AssertionError, ClusterError, TimeoutError) as error:
                failure, files["status.txt"] = error, await self.installation.status(name)
        result = f"{name}: {'passed' if failure is None else failure}"
        self.report(result)
        self.keep(title, files | {"result.txt": result, "daemon.log": await self.installation.log(name)})
        return failure

    @contextlib.asynccontextmanager
    async def users(self, name, rate=REQUESTS_PER_SECOND, version=STABLE, **options):
        """Their answers count from when the route works."""
        async with Users(self.target.gateway, name, rate, **options).sending() as users:
            await until(lambda: users.get_only(version, 2), f"answers of {version}")
            del users.answers[: -2 * rate]
            yield users

    async def release(self, controller, files, past_promotion):
        scenario = controller.scenario
        await self.take_turn()
        await controller.create()
        if self.installation:
            # The command waits for Prometheus, and needs only a few requests.
            async with self.users(controller.name, min(CONTROL_RATE, scenario.rate)):
                files["protect.txt"] = await self.installation.protect(controller.name)
        frames = []
        paths = ROUND + FURTHER_PATHS.get(scenario.behavior, [])
        async with contextlib.AsyncExitStack() as stack:
            await stack.enter_async_context(self.releasing)
            sending = self.users(controller.name, scenario.rate, paths=paths, retries=scenario.has_retries)
            users = await stack.enter_async_context(sending)
            needs_past = scenario.harms_stable or not self.api.router.counts_each_version
            if needs_past and not scenario.is_sudden:
                await asyncio.sleep(PAST_SECONDS * scenario.stretch)
            await self.take_turn()
            if self.target.records:
                await stack.enter_async_context(background(self.recorder.record(controller.name, frames)))
            outcome = await Release(controller, users, self.installation).run(past_promotion=past_promotion)
        outcome.control_answers = [one for one in self.control.answers if one.sent >= outcome.answers[0].sent]
        if frames and not outcome.overloaded:
            recording.save(outcome, frames)
        return outcome

    def keep(self, scenario, files):
        directory = self.target.output / str(scenario)
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        for name, text in files.items():
            (directory / name).write_text(text, "utf-8")


@contextlib.asynccontextmanager
async def watching(api):
    async with contextlib.AsyncExitStack() as stack:
        for kind in WATCHED:
            await stack.enter_async_context(background(api.watch(*kind)))
        yield


async def renew_with_programs(api, namespace):
    await api.renew_namespace(namespace, has_sidecars=api.target.router == "istio")
    await api.create(manifests.programs(), namespace)


async def create_control(api):
    """A stable service without a canary. If its requests fail, the machine is overloaded."""
    template = manifests.pod_template(
        CONTROL, CONTROL, Scenario("undisturbed", "none"), api.target.service_image, STABLE
    )
    await api.create(manifests.deployment(CONTROL, template))
    await api.create(manifests.service(CONTROL, CONTROL))
    await api.create(api.router.direct_route(api.namespace, CONTROL))
    return Users(api.target.gateway, api.namespace, CONTROL_RATE)


@contextlib.asynccontextmanager
async def prepared(target, report, *, with_pullback=True, installs=True, version=None, has_sidecars=False):
    """Replace what an earlier run has left. Pullback stays installed afterwards, so that you can examine it."""
    namespace = TEST_NAMESPACE if with_pullback else "pullback-peers"
    async with connect(target, namespace) as api, contextlib.AsyncExitStack() as stack:
        installation = Installation(api, version) if with_pullback else None
        spare = spare_namespaces(target) if installation else []
        steps = []
        if installation:
            await installation.remove()
            steps = [
                installation.prepare(has_sidecars=has_sidecars),
                *map(api.delete_namespace, (*TEAM_NAMESPACES, TUTORIAL_NAMESPACE)),
            ]
        await asyncio.gather(*(renew_with_programs(api, name) for name in (namespace, *spare)), *steps)
        await channels.create_receiver(api)
        control = await create_control(api)
        if installation and installs:
            await installation.install()
        await stack.enter_async_context(watching(api))
        await stack.enter_async_context(control.sending())
        await until(lambda: control.get_only(STABLE, 1), f"answers through the gateway at {target.gateway}", 60)
        report(f"The namespace {namespace} is ready.")
        runner = Runner(api, installation, control, report)
        for name in spare:
            runner.spare_namespaces.put_nowait(name)
        yield runner


async def run_stories(target, report, stories, titles, values=None):
    """Return the error of each story by its title. ``values`` are those of Pullback's chart."""
    async with prepared(target, report, installs=False) as runner:
        await runner.installation.install(values)
        errors = await asyncio.gather(
            *(runner.run_story(title, stories[title], unique_name(title)) for title in titles)
        )
    return dict(zip(titles, errors, strict=True))
