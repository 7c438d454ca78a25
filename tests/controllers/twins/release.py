"""One release in its own namespace, from the installation of v1 until v2 is promoted, is aborted, or waits."""

import asyncio
import collections
import math
import re
import time

from tests.controllers import drivers
from tests.controllers.real_release import NAME, api_version, collection, now
from tests.controllers.twins import controllers, team
from tests.controllers.twins.observation import End, Load, Observation, Split
from tests.controllers.twins.plans import RESTRICTIONS
from tests.support.cluster import controller_recordings
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT
from tests.support.traffic.canary_shares import MAIN_RULE
from tests.support.traffic.traffic_observer import apply_event, version_of

_PATIENCE_SECONDS = 75
"""A release that should end, but does nothing for this time, is stuck."""
_MAX_SECONDS = 300
_RECORDED_KINDS = frozenset({"Rollout", "ReplicaSet", "Canary", "Deployment", "VirtualService"})


class TwinRelease:
    def __init__(self, twin, stage):
        self.twin, self.namespace, self.observation = twin, str(twin), Observation()
        self._stage, self._setup = stage, CanarySetup(stage.http, self.namespace)
        self._objects, self._events, self._marks = {}, [], []
        self._controller = controllers.BY_NAME[twin.plan.controller](twin.plan, self._objects)
        self._deployed_at, self._changed_at, self._state = None, 0.0, ""
        self._has_news = asyncio.Event()

    async def run(self):
        await self._install()
        self._deployed_at = time.monotonic()
        await self._patch(self._controller.workload, spec={"template": drivers.template("v2")})
        async with asyncio.TaskGroup() as group:
            acts = [group.create_task(act) for act in (self._restrict(), self._pause_as_person(), self._abort())]
            await self._until(self._is_over)
            for act in acts:
                act.cancel()
        self.observation.ended_at = min(self.observation.ended_at, self._seconds())
        self.observation.runs = self._count_runs()
        self._note(f"runs {self.observation.runs}")
        if self.observation.end is End.ABORTED:
            await self._await_removal()
        self._deployed_at = None
        await self._remove()
        return self.observation

    def has_traffic(self):
        return bool(self._controller.shares())

    def save(self):
        kind = self._controller.key.partition("/")[0]
        # Under Flagger, the ReplicaSets only repeat what the Deployments say.
        kinds = _RECORDED_KINDS - ({"ReplicaSet"} if kind == "Canary" else set())
        controller_recordings.write(f"twin-{self.twin.plan.name}", self.namespace, self._events, self._marks, kinds)

    # What the API server shows

    def notice(self, type_, document):
        apply_event(self._objects, type_, document)
        if self.observation.end is End.WAITING:
            self._events.append((now(), type_, document))
        if self._deployed_at is not None and self.observation.end is End.WAITING:
            self._observe()
        if self.observation.end is End.ABORTED and self.observation.pods_gone_at == math.inf:
            ready = sum(self._count_pods(version, "readyReplicas") for version in ("v1", "v2"))
            self.observation.fewest_ready_pods = min(self.observation.fewest_ready_pods, ready)
        self._has_news.set()

    def _count_runs(self):
        """The name of a run has the hash, the revision and the step, and then perhaps the number of a repetition."""
        created = {(one["kind"], one["metadata"]["name"]) for _, type_, one in self._events if type_ == "ADDED"}
        runs = collections.Counter(
            " ".join([kind, *re.split("[-.]", name)[3:4]])
            for kind, name in created
            if kind in {"AnalysisRun", "Experiment"}
        )
        runs["the pre-rollout webhook"] = self._stage.team.calls[self.namespace, team.PRE_ROLLOUT]
        return dict(+runs)

    def _observe(self):
        seen, controller, seconds = self.observation, self._controller, self._seconds()
        shares = controller.shares()
        if not seen.splits or seen.splits[-1].shares != shares:
            seen.splits.append(Split(seconds, shares))
        self._observe_load(shares.get(MAIN_RULE, 0))
        seen.last_step = max(seen.last_step, controller.step())
        if seen.doomed_at is None and controller.is_doomed():
            seen.doomed_at = seconds
        seen.is_noticed |= self._has_annotation_of_pullback()
        if end := controller.end():
            seen.end, seen.ended_at = end, seconds
        state = f"{end or controller.progress()}, shares {shares}"
        if state != self._state:
            self._state = state
            self._note(state)
            self._marks.append((len(self._events), state, max(shares.values(), default=0)))

    def _observe_load(self, weight):
        seen, by_version = self.observation, {}
        for version, percent in (("v1", 100 - weight), ("v2", weight)):
            ready = self._count_pods(version, "readyReplicas")
            by_version[version] = percent and (round(percent / ready, 1) if ready else math.inf)
        if not seen.loads or seen.loads[-1].by_version != by_version:
            seen.loads.append(Load(self._seconds(), by_version))
            self._note(f"percent per ready pod {by_version}")

    def _count_pods(self, version, field):
        replica_sets = (document for document in self._objects.values() if document["kind"] == "ReplicaSet")
        of_version = (found for found in replica_sets if version_of(found["spec"]["template"]) == version)
        return sum(found["status"].get(field, 0) for found in of_version)

    async def _await_removal(self):
        deadline = self._seconds() + _PATIENCE_SECONDS
        if self._is_paused():
            await self._until(lambda: not self._is_paused() or self._seconds() > deadline)
            self._note(f"spec.paused, which keeps the pods, is {self._is_paused()}")
        await self._until(lambda: not self._count_pods("v2", "replicas") or self._seconds() > deadline)
        if not self._count_pods("v2", "replicas"):
            self.observation.pods_gone_at = self._seconds()
            self._note("the pods of v2 are gone")

    def _is_paused(self):
        return bool(self._objects[self._controller.key]["spec"].get("paused"))

    def _has_annotation_of_pullback(self):
        annotations = self._objects[self._controller.key]["metadata"].get("annotations", {})
        return not annotations.keys().isdisjoint({"pullback.dev/hold", "pullback.dev/held-at"})

    def _note(self, text):
        self._changed_at = self._seconds()
        self.observation.trace.append(f"{self._changed_at:6.1f} s  {text}")

    def _seconds(self):
        return time.monotonic() - self._deployed_at

    def _is_over(self):
        seen = self.observation
        if seen.end is not End.WAITING:
            return True
        is_due_to_wait = self.twin.plan.end is End.WAITING and seen.last_step >= self.twin.plan.steps - 1
        is_free = seen.restricted_at is None or seen.freed_at <= self._seconds()
        patience = self._controller.quiet_seconds if is_due_to_wait and is_free else _PATIENCE_SECONDS
        return self._seconds() - self._changed_at > patience

    async def _until(self, condition):
        async with asyncio.timeout(_MAX_SECONDS):
            while not condition():
                self._has_news.clear()
                timer = asyncio.get_running_loop().call_later(0.5, self._has_news.set)
                await self._has_news.wait()
                timer.cancel()

    async def _until_controller_rests(self):
        """Argo Rollouts can miss a change that closely follows its own write."""
        await self._until(lambda: (now() - self._events[-1][0]).total_seconds() > 1)

    # What people and Pullback do

    async def _install(self):
        await self._stage.create_namespace(self.namespace)
        webhooks = self._stage.pullback_webhooks(self.namespace) if self.twin.restriction else []
        for kind, name, spec in self._controller.manifests(self._stage.team_url(self.namespace), webhooks):
            document = {"apiVersion": api_version(kind), "kind": kind, "metadata": {"name": name}, "spec": spec}
            await self._setup.create(collection(kind), document)
        await self._until(self._controller.is_installed)
        await self._until_controller_rests()

    async def _restrict(self):
        if self.twin.restriction not in RESTRICTIONS:
            return
        await self._until(lambda: self.observation.last_step >= self.twin.step)
        self.observation.restricted_at = self._seconds()
        self._note(f"the {self.twin.restriction} begins")
        await self._set_restriction(is_active=True)
        await asyncio.sleep(self._controller.restricted_seconds)
        await self._set_restriction(is_active=False)
        self.observation.freed_at = self._seconds()
        self._note(f"the {self.twin.restriction} ends")

    async def _set_restriction(self, *, is_active):
        if self.twin.restriction == "pause":
            annotations = {"pullback.dev/paused": "true" if is_active else None}
            await self._patch(self._controller.key, metadata={"annotations": annotations})
        else:
            verdict = {"hold": SUSPECT, "strike": STRUCK}[self.twin.restriction]
            self._stage.verdicts.set(self.namespace, verdict if is_active else HEALTHY)

    async def _pause_as_person(self):
        if self.twin.plan.person_pauses_at is not None:
            await self._until(lambda: self.observation.last_step >= self.twin.plan.person_pauses_at)
            await self._until_controller_rests()
            await self._patch(self._controller.key, spec={"paused": True})

    async def _abort(self):
        """A person stops a Rollout without a router: alone with the controller's abort, and else with Pullback."""
        if self.twin.plan.lost_share is None:
            return
        await self._until(lambda: self.observation.last_step >= self.twin.plan.steps - 1)
        await self._until_controller_rests()
        if not self.twin.restriction:
            await self._setup.merge(collection("Rollout"), f"{NAME}/status", {"status": {"abort": True}})
            return
        self._stage.verdicts.lost_shares[self.namespace] = self.twin.plan.lost_share
        record = {"apiVersion": api_version("Rollback"), "kind": "Rollback", "metadata": {"name": "by-hand"}}
        spec = {"canaryRef": {"name": NAME}, "reason": "errors"}
        await self._setup.create(collection("Rollback"), record | {"spec": spec})

    async def _patch(self, key, **body):
        kind, name = key.split("/")
        await self._setup.merge(collection(kind), name, body, manager="pipeline")

    async def _remove(self):
        """No garbage collector runs, and an aborted Rollout or an endless analysis would keep its controller busy."""
        await self._setup.delete(collection(self._controller.key.partition("/")[0]), NAME)
        for key, document in list(self._objects.items()):
            if document["kind"] in {"Experiment", "AnalysisRun"}:
                await self._setup.delete(collection(document["kind"]), key.partition("/")[2])
