"""Runs many twins at once under one API server. No container runs: this module marks the pods as ready."""

import asyncio
import contextlib
import json
import os
import time

import pytest

from daemon.server.authentication import webhook_password
from daemon.setup.protect import webhooks
from tests.controllers.real_release import cancel_all, collection, now, process
from tests.controllers.twins import controllers
from tests.controllers.twins.plans import Twin
from tests.controllers.twins.release import TwinRelease
from tests.controllers.twins.team import Team
from tests.support.cluster.apiserver import free_port
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET, eventually, running
from tests.support.cluster.scripted_verdicts import ScriptedVerdicts
from tests.support.servers.handler_server import HandlerServer

_WATCHED = ("Rollout", "AnalysisRun", "Experiment", "Canary", "VirtualService", "Service", "Deployment", "ReplicaSet")
_SECONDS_BETWEEN_STARTS = 0.6
_QUICK_ANSWER_SECONDS = 0.03
_MAX_POSTPONEMENTS = 10


class Stage:
    def __init__(self, http):
        self.http, self._tasks = http, []
        self.team = Team(lambda namespace: self._releases[namespace].has_traffic())
        self.verdicts = self.team_server = None
        self._releases, self._port, self._turn = {}, free_port(), asyncio.Lock()

    def team_url(self, namespace):
        return self.team_server.make_url(f"/{namespace}")

    def pullback_webhooks(self, namespace):
        """Those that `pullback protect` adds."""
        url, password = f"http://127.0.0.1:{self._port}", webhook_password(WEBHOOK_SECRET, namespace)
        return webhooks.add([], "pullback.pullback", url, namespace, password, gates=False, with_pre_rollout=False)

    async def create_namespace(self, name):
        async with self.http.post("/api/v1/namespaces", json={"metadata": {"name": name}}) as response:
            assert response.status == 201, await response.text()

    async def run(self, twins):
        """Returns the observation of each twin, or the error that has prevented its release."""
        places = {name: asyncio.Semaphore(controller.at_once) for name, controller in controllers.BY_NAME.items()}

        async def run_one(twin):
            release = self._releases[str(twin)] = TwinRelease(twin, self)
            async with places[twin.plan.controller]:
                await self._take_turn()
                observation = await release.run()
            if os.environ.get("RECORD_CONTROLLERS") and not twin.restriction and twin.plan.lost_share is None:
                release.save()
            del self._releases[str(twin)]
            return observation

        slowest_first = sorted(twins, key=lambda twin: -controllers.BY_NAME[twin.plan.controller].interval)
        results = await asyncio.gather(*map(run_one, slowest_first), return_exceptions=True)
        return dict(zip(slowest_first, results, strict=True))

    async def _take_turn(self):
        """On an overloaded machine, the controllers miss their intervals. So a release waits for quick answers."""
        async with self._turn:
            for _ in range(_MAX_POSTPONEMENTS):
                await asyncio.sleep(_SECONDS_BETWEEN_STARTS)
                asked_at = time.monotonic()
                async with self.http.get("/api/v1/namespaces/default") as response:
                    await response.read()
                if time.monotonic() - asked_at < _QUICK_ANSWER_SECONDS:
                    return

    @contextlib.asynccontextmanager
    async def with_pullback(self, cluster, folder):
        settings = {
            "web": {"port": self._port},
            "kubernetes": {"discovery_interval": 60, "timeout": 30},
            "lease": {"duration": 60, "renew_deadline": 40, "retry_period": 5},
            "detection": {"mode": "off"},
        }
        with pytest.MonkeyPatch.context() as patched:
            self.verdicts = ScriptedVerdicts(patched)
            async with running(cluster, folder, **settings):
                yield

    async def close(self):
        await cancel_all(self._tasks)

    async def start_watches(self):
        for kind in (*_WATCHED, "Pod"):
            response = await eventually(lambda kind=kind: self._open_watch(kind), every=0.3)
            self._tasks.append(asyncio.create_task(self._watch(response)))

    async def _open_watch(self, kind):
        """The API server refuses watches of a new kind until it has filled its cache."""
        path = collection(kind).replace("/namespaces/{}", "")
        response = await self.http.get(path, params={"watch": "true", "resourceVersion": "0"}, timeout=None)
        if response.ok:
            return response
        response.release()
        return None

    async def _watch(self, response):
        async with response:
            async for line in response.content:
                event = json.loads(line)
                document = event["object"]
                if document["kind"] == "Pod":
                    if event["type"] == "ADDED":
                        self._tasks.append(asyncio.create_task(self._start_pod(document["metadata"])))
                elif release := self._releases.get(document["metadata"]["namespace"]):
                    release.notice(event["type"], document)

    async def _start_pod(self, metadata):
        if release := self._releases.get(metadata["namespace"]):
            await asyncio.sleep(release.twin.plan.pod_start_seconds)
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": f"{now():%FT%TZ}"}
        status = {"phase": "Running", "conditions": [ready]}
        path = f"{collection('Pod').format(metadata['namespace'])}/{metadata['name']}/status"
        headers = {"Content-Type": "application/merge-patch+json"}
        async with self.http.patch(path, json={"status": status}, headers=headers) as response:
            assert response.status in {200, 404}, await response.text()


async def run_twins(twins, cluster, assets, folder):
    """The releases without Pullback are first, before a daemon exists."""
    plans = dict.fromkeys(twin.plan for twin in twins)
    async with contextlib.AsyncExitStack() as stack:
        for name in {plan.controller for plan in plans}:
            program, *flags = controllers.BY_NAME[name].command()
            stack.enter_context(process(folder, assets / program, f"--kubeconfig={cluster.kubeconfig}", *flags))
        stage = Stage(await stack.enter_async_context(cluster.session()))
        stack.push_async_callback(stage.close)
        stage.team_server = await stack.enter_async_context(HandlerServer(stage.team.answer))
        await stage.start_watches()
        results = await stage.run([Twin(plan) for plan in plans])
        async with stage.with_pullback(cluster, folder):
            return results | await stage.run([twin for twin in twins if twin.restriction])
