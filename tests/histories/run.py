"""One run: a cluster with an application for each history."""

import asyncio
import contextlib
import contextvars
import dataclasses
import functools
import gc
import io
import json
import random
import tempfile
import traceback
import uuid
from email.utils import format_datetime
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web_response

from daemon.app import command_connection
from daemon.sandbox.flagger import Flagger
from daemon.sandbox.kubelet import FakeKubelet
from daemon.sandbox.kubernetes_api import KubernetesApi, managed_fields, schemas
from tests.histories import applications, faults, freezes
from tests.histories.applications import (
    CANARIES,
    DEPLOYMENTS,
    FREEZES,
    REPLICA_SETS,
    REVISIONS,
    ROLLBACKS,
    ROLLOUTS,
    ROUTES,
    shares,
)
from tests.histories.clocks import JumpingClock, WrongClock
from tests.histories.confirmations import CONFIRMATIONS, ConfirmationHistory
from tests.histories.history import History
from tests.histories.loans import LOAN_HISTORIES, SCALED_OBJECTS, TEAMS, LoanHistory, run_uninstall
from tests.histories.namesakes import PAIRS, create_pair
from tests.histories.no_router import NoRouterHistory
from tests.histories.pins import PIN_HISTORIES, PinHistory
from tests.histories.pipelines import PipelineHistory
from tests.histories.replicas import Replicas
from tests.histories.services import SERVICES, ServiceHistory
from tests.histories.strikes import StrikeHistory
from tests.support.cluster import route_shapes
from tests.support.cluster.api import CRDS
from tests.support.cluster.passing_objects import INGRESSES, VIRTUAL_SERVICES
from tests.support.cluster.scripted_verdicts import ScriptedVerdicts
from tests.support.simulation import network as simulation

HISTORIES = 40
PIPELINES = 2 * len(route_shapes.KINDS)
ROLLOUT_HISTORIES = 20
FAULT_SECONDS = 80


@dataclasses.dataclass(frozen=True)
class Failure:
    history: str
    problems: list[str]
    trace: list[str]


def run_seed(seed):
    gc.set_threshold(50_000, 20, 20)
    with tempfile.TemporaryDirectory(prefix="pullback-histories-") as folder:
        try:
            runs = (HISTORIES, Run), (PIPELINES, PipelineRun), (len(SERVICES) + PAIRS, ServiceRun)
            runs += ((ROLLOUT_HISTORIES, RolloutRun), (PIN_HISTORIES, PinRun), (LOAN_HISTORIES, LoanRun))
            runs += ((CONFIRMATIONS, ConfirmationRun), (freezes.FREEZE_HISTORIES, FreezeRun))
            return [failure for run in runs for failure in simulate(seed, Path(folder), *run)]
        except Exception as error:  # noqa: BLE001 - reported with its seed; the other seeds still run
            return [Failure("the run", [repr(error)], traceback.format_exc().splitlines())]


def simulate(seed, folder, histories=HISTORIES, run_type=None):
    """Returns the failures of the run."""

    run_type = run_type or Run

    async def main(loop):
        namespaces = [f"team-{number}" for number in range(histories)]
        # Each answer passes a proxy, which states its own time.
        proxy = JumpingClock(loop, "proxy")
        patched.setattr(web_response, "rfc822_formatted_time", lambda: format_datetime(proxy.now(), usegmt=True))
        patched.setattr(command_connection, "SystemClock", lambda: WrongClock(loop, "laptop"))
        async with (
            KubernetesApi(CRDS, namespaces) as api,
            aiohttp.ClientSession() as http,
            Flagger(api.url, now=WrongClock(loop, "flagger").now) as flagger,
        ):
            replicas = Replicas(loop, api, folder, run_type.SETTINGS)
            run = run_type(loop, api, flagger, http, replicas, ScriptedVerdicts(patched))
            return await run.play(namespaces)

    random.seed(seed)
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(schemas, "validation_errors", lambda *_: ())  # it is slow, and other tests check the schemas
        patched.setattr(uuid, "uuid4", lambda: uuid.UUID(int=random.getrandbits(128)))
        patched.setattr(managed_fields, "now", lambda: asyncio.get_running_loop().now())
        return simulation.run(main, seed)


class _OrderedSet(dict):
    """The order of a set of objects depends on their addresses, which differ between runs."""

    def add(self, one):
        self[one] = None

    def discard(self, one):
        self.pop(one, None)


class Run:
    WATCHED = (ROUTES, ROLLBACKS, DEPLOYMENTS, CANARIES, ROLLOUTS, REPLICA_SETS)
    SETTINGS = frozendict()
    """Replaces groups of the settings of the replicas."""
    SETTLE_SECONDS = 10
    """After a fault of the cluster, the replicas need this time to observe everything again."""

    def __init__(self, loop, api, flagger, http, replicas, verdicts):
        self.verdicts = verdicts
        self.loop, self.api, self.flagger, self.http, self.replicas = loop, api, flagger, http, replicas
        self.calm = asyncio.Event()
        """Set when the faults have ended."""
        self.hidden_since = float("inf")
        """No replica learns of deployments after this time, until its watch works again."""
        self._kubelet = FakeKubelet(api.url, namespaces=(), now=loop.now)
        self._histories, self._tasks, self._on_calm = {}, {}, []
        self.disturbed_until, self._last_writer = 0.0, None
        self._outside = contextvars.copy_context()
        self.collections = {}
        api.faults.watches.open = _OrderedSet()
        for collection in api._storage._collections.values():
            collection.listeners = _OrderedSet()
        for resource in self.WATCHED:
            self.collections[resource] = api._storage.collection(api._resource(resource).key)
            self.collections[resource].listeners.add(functools.partial(self._handle_write, resource))
        api._storage.collection(api._resource(REVISIONS).key).listeners.add(self._trace_revision)

    async def play(self, namespaces):
        for number, namespace in enumerate(namespaces):
            self._histories[namespace], self._tasks[namespace] = self.create_history(number, namespace), []
        self.replicas.start()
        self.replicas.start()
        await asyncio.gather(*(one.prepare() for one in self._histories.values()))
        playing = asyncio.gather(*map(self._play_history, self._histories.values()))
        await faults.disturb_cluster(self, FAULT_SECONDS)
        for callback in self._on_calm:
            callback()
        self.api.faults.clear()
        self.calm.set()
        self.calm_at = self.loop.time()
        await playing
        await self.replicas.close()
        failures = [
            Failure(str(one), one.observer.violations, _trace(one.observer.writes))
            for one in self._histories.values()
            if one.observer.violations
        ]
        return failures + ([Failure("the daemon", self.replicas.problems, [])] if self.replicas.problems else [])

    def create_history(self, number, namespace):
        return History(self, applications.KINDS[number % len(applications.KINDS)](self, namespace))

    async def _play_history(self, history):
        try:
            await history.play()
        except AssertionError as error:
            history.observer.violations.append(f"at {self.loop.time():.2f} s: {error}")
        tasks = self._tasks[history.application.namespace]
        for task in tasks:
            task.cancel()
        results = await asyncio.gather(*tasks, return_exceptions=True)
        assert [one for one in results if isinstance(one, Exception)] == []

    def _handle_write(self, resource, change):
        history = self._histories[change.key[0]]
        history.observer.check_write(resource, change)
        if self._last_writer is not None and simulation.PROCESS.get() is self._last_writer[0]:
            self._last_writer[1].set()
        # Other clients react later, and not as a part of the process that has written.
        self.loop.call_soon(history.application.notice_change, context=self._outside)
        generation = change.stored.value["metadata"].get("generation")
        if resource == DEPLOYMENTS and generation != (
            change.previous and change.previous.value["metadata"]["generation"]
        ):
            self.start_pods_later(change.key)

    def _trace_revision(self, change):
        self._histories[change.key[0]].observer.check_write(REVISIONS, change)

    def start_pods_later(self, key):
        self.loop.call_later(self.loop.random.uniform(1, 6), self._start_pods, key, context=self._outside)

    def _start_pods(self, key):
        deployment = self.api.read(DEPLOYMENTS, key[1], key[0])
        if deployment is None:
            return
        status = self._histories[key[0]].application.run_pods(deployment, self._kubelet._status(deployment))
        self.api.patch(DEPLOYMENTS, key[1], key[0], {"status": status}, subresource="status", manager="kubelet")

    # For histories and faults

    def start_for(self, application, work):
        """Starts a task that ends with the history of the application."""
        self._tasks[application.namespace].append(task := asyncio.create_task(work))
        return task

    def on_calm(self, callback):
        self._on_calm.append(callback)

    @contextlib.contextmanager
    def disturbed(self):
        self.disturbed_until = float("inf")
        yield
        self.disturbed_until = self.loop.time()

    def is_known(self, since):
        """Whether every replica has observed what is true since this time."""
        return since is not None and self.loop.time() >= max(since, self.disturbed_until) + self.SETTLE_SECONDS

    async def next_write(self, process, within):
        self._last_writer = process, asyncio.Event()
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._last_writer[1].wait(), within)

    async def poll(self, condition, within, every=0.5):
        """Returns whether the condition has become true."""
        deadline = self.loop.time() + within
        while not condition() and self.loop.time() < deadline:  # noqa: ASYNC110 - the time is virtual
            await asyncio.sleep(every)
        return condition()

    async def until(self, condition, within, what):
        assert await self.poll(condition, within), f"not within {within} s: {what}"


class PipelineRun(Run):
    """Pipelines of other shapes, with each kind of route."""

    WATCHED = (*dict.fromkeys(route_shapes.Shape(kind).resource for kind in route_shapes.KINDS), ROLLBACKS, DEPLOYMENTS)

    def create_history(self, number, namespace):
        return PipelineHistory(self, namespace, route_shapes.KINDS[number % len(route_shapes.KINDS)])


class ServiceRun(Run):
    """Pipelines that delete and rename the objects of their canaries, alone and in pairs."""

    WATCHED = (ROLLBACKS, DEPLOYMENTS, INGRESSES, VIRTUAL_SERVICES)

    def create_history(self, number, namespace):
        if number >= len(SERVICES):
            return create_pair(self, namespace, number - len(SERVICES))
        layout, is_protected = SERVICES[number]
        return ServiceHistory(self, namespace, layout, is_protected=is_protected)


class RolloutRun(Run):
    """The two ways to stop a Rollout that need no write to a route."""

    def create_history(self, number, namespace):
        return (NoRouterHistory if number % 2 else StrikeHistory)(self, namespace)


class PinRun(Run):
    """The pods of Rollouts without a router do not answer for a time."""

    def create_history(self, number, namespace):
        return PinHistory(self, number, namespace)


class ConfirmationRun(Run):
    """People confirm dialogs while their team deploys."""

    async def play(self, namespaces):
        with contextlib.redirect_stderr(io.StringIO()):
            return await super().play(namespaces)

    def create_history(self, number, namespace):
        return ConfirmationHistory(self, applications.KINDS[number % len(applications.KINDS)](self, namespace))


class LoanRun(Run):
    """People handle their objects while Pullback borrows fields. The uninstall ends the run."""

    WATCHED = (*Run.WATCHED, SCALED_OBJECTS)
    SETTINGS = frozendict(notices={"channels": {"events": {"kind": "kubernetes-events"}}})

    async def play(self, namespaces):
        metadata = {"namespace": "default", "name": "pullback"}
        self.api.create(
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"pullback.yaml": "{}"}}
        )
        self._waiting = asyncio.Barrier(len(namespaces))
        with contextlib.redirect_stdout(io.StringIO()) as self._output, contextlib.redirect_stderr(self._output):
            return await super().play(namespaces)

    def create_history(self, number, namespace):
        return LoanHistory(self, TEAMS[number % len(TEAMS)](self, namespace), copies_loan=number < len(TEAMS))

    async def uninstall_when_all_wait(self):
        await self.calm.wait()
        if await self._waiting.wait() == 0 and await run_uninstall(self.replicas):
            self.replicas.problems.append(f"the uninstall has failed: {self._output.getvalue().splitlines()[-1]}")
        await self._waiting.wait()


class FreezeRun(Run):
    """A freeze in each namespace."""

    WATCHED = (*Run.WATCHED, FREEZES)
    SETTINGS = LoanRun.SETTINGS
    FAILOVER_SECONDS = 20
    """After a fault, until a new leader has done its work."""

    async def play(self, namespaces):
        with contextlib.redirect_stderr(io.StringIO()):
            return await super().play(namespaces)

    def create_history(self, number, namespace):
        return freezes.FreezeHistory(self, freezes.KINDS[number % len(freezes.KINDS)](self, namespace))


def _trace(writes):
    """Leaves out a write that changes none of the shown facts of its object."""
    lines, shown = [], {}
    for at, writer, resource, change in writes:
        if isinstance(change, str):
            lines.append(f"{at:7.2f} {resource} {change}")
            continue
        name, facts = f"{resource.partition('.')[0]}/{change.key[1]}", _describe(resource, change.stored.value)
        if resource == ROUTES or shown.get(name) != facts:
            lines.append(f"{at:7.2f} {writer or 'another client':14} {name} {facts}")
        shown[name] = facts
    return lines


def _describe(resource, value):
    status, annotations = value.get("status", {}), value["metadata"].get("annotations", {})
    facts = {
        "shares": shares(value) if resource == ROUTES else None,
        "image": value.get("spec", {}).get("template", {}).get("spec", {}).get("containers", [{}])[0].get("image"),
        **{name: value["spec"].get(name) for name in ("replicas", "paused", "suspend", "minReadySeconds", "trigger")},
        **{
            name: status.get(name)
            for name in ("phase", "abort", "readyReplicas", "configDigests", "stableConfigDigests")
        },
        **{
            name: annotations.get(f"pullback.dev/{name}") for name in ("hold", "held-at", "paused-weight", "advance-to")
        },
        "loans": [name.partition("/")[2] for name in annotations if name.startswith("borrowed.")] or None,
        "pauses": [name[-4:] for name in annotations if name.startswith("paused-by.")] or None,
        "reason": status["conditions"][-1].get("reason")
        if resource == ROLLBACKS and status.get("conditions")
        else None,
    }
    return json.dumps({name: one for name, one in facts.items() if one is not None})
