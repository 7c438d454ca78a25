"""Rollouts without a router, whose pods start slowly. After a rollback, Pullback removes the pods that users can spare.

The model of Argo Rollouts scales as the real one does: it keeps ``maxUnavailable``, and never scales an aborted
revision up. It can be down. Its objects come from a recording of the real controller.
"""

import asyncio
import functools
import math

from tests.histories import argo, faults
from tests.histories.applications import ROLLBACKS
from tests.histories.argo import MANAGER, NAME, REPLICA_SETS, ROLLOUTS
from tests.histories.history import RECOVERY_SECONDS
from tests.support.simulation import network as simulation


class RolloutWithoutRouter:
    """The Rollout of one namespace, with its controller and its pods. Stable is always v1."""

    def __init__(self, run, namespace):
        self._run, self._api, self._random, self.namespace = run, run.api, run.loop.random, namespace
        self._recorded = functools.partial(argo.recorded, namespace=namespace, router="replicas")
        self._weight, self._unavailable = self._random.choice([20, 34, 50, 80]), self._random.choice([0, 0.25])
        self._ready_at, self._state, self._is_queued = {}, None, False
        self.down_until = 0.0

    def install(self):
        rollout = self._recorded("released", f"Rollout/{NAME}")
        del rollout["status"]
        rollout["spec"]["replicas"] = self._random.choice([2, 3, 4, 5, 8])
        rollout["spec"]["strategy"]["canary"]["steps"][0]["setWeight"] = self._weight
        self._uid = self._api.create(rollout, manager="pipeline")["metadata"]["uid"]
        self._create("v1", rollout["spec"]["replicas"])
        self._ready_at["v1"] = [0.0] * rollout["spec"]["replicas"]

    def read(self, version=None):
        """The Rollout, or the ReplicaSet of a version."""
        resource, name = (REPLICA_SETS, f"{NAME}-hash-{version}") if version else (ROLLOUTS, NAME)
        stored = self._run.collections[resource].objects.get((self.namespace, name))
        return stored.value if stored else {}

    def count_wanted(self, version=None):
        return self.read(version).get("spec", {}).get("replicas", 0)

    def count_ready(self, version):
        return min(self.count_wanted(version), self.read(version).get("status", {}).get("readyReplicas", 0))

    def is_aborted(self):
        return bool(self.read().get("status", {}).get("abort"))

    def patch(self, body, manager="pipeline"):
        options = {"subresource": "status"} if "status" in body else {}
        self._api.patch(ROLLOUTS, NAME, self.namespace, body, manager=manager, **options)

    def restart_pods(self, version, count, seconds):
        """So many pods are not ready for this time."""
        pods = self._ready_at[version]
        pods[:count] = [self._run.loop.time() + seconds] * len(pods[:count])
        self._run.loop.call_later(seconds, self.notice_change)
        self.notice_change()

    def notice_change(self):
        for version in self._ready_at:
            self._run_pods(version)
        if not self._is_queued:
            self._is_queued = True
            delay = max(0, self.down_until - self._run.loop.time()) + self._random.uniform(0.01, 0.25)
            self._run.loop.call_later(delay, self._reconcile)

    def _run_pods(self, version):
        """As the ReplicaSet controller does, this removes the pods that are not ready first."""
        loop, wanted = self._run.loop, self.count_wanted(version)
        pods = self._ready_at[version] = sorted(self._ready_at[version])[:wanted]
        for _ in range(wanted - len(pods)):
            pods.append(loop.time() + self._random.uniform(20, 45))
            loop.call_at(pods[-1] + 0.01, self.notice_change)
        ready = sum(at <= loop.time() for at in pods)
        status = {"replicas": wanted, "readyReplicas": ready, "availableReplicas": ready}
        if self.read(version).get("status") != status:
            name = f"{NAME}-hash-{version}"
            self._api.patch(REPLICA_SETS, name, self.namespace, {"status": status}, subresource="status")

    def _reconcile(self):
        self._is_queued = False
        rollout, replicas = self.read(), self.count_wanted()
        version = rollout["spec"]["template"]["spec"]["containers"][0]["image"].rpartition(":")[2]
        if version not in self._ready_at:
            self._create(version, 0)
        is_aborted = self.is_aborted() and self._state[0] == version
        if self._state != (version, is_aborted):
            self._state = version, is_aborted
            status = self._recorded("rolled back" if is_aborted else "released", f"Rollout/{NAME}", version=version)
            self.patch({"status": dict.fromkeys(rollout.get("status", ())) | self._date(status["status"])}, MANAGER)
        of_canary = 0 if is_aborted else min(replicas - 1, math.ceil(replicas * self._weight / 100))
        desired = dict.fromkeys(self._ready_at, 0) | {"v1": replicas - of_canary, version: of_canary}
        for scaled, count in desired.items():
            others = sum(self.count_ready(other) for other in desired if other != scaled)
            needed = replicas - math.floor(replicas * self._unavailable) - others
            count = max(count, min(needed, self.count_wanted(scaled)))  # noqa: PLW2901 - the limit of a scale-down
            if count != self.count_wanted(scaled):
                patch = {"spec": {"replicas": count}}
                self._api.patch(REPLICA_SETS, f"{NAME}-hash-{scaled}", self.namespace, patch, manager=MANAGER)

    def _date(self, status):
        times = dict.fromkeys(("lastTransitionTime", "lastUpdateTime"), f"{self._run.loop.now():%FT%TZ}")
        return status | {"conditions": [condition | times for condition in status["conditions"]]}

    def _create(self, version, replicas):
        versions = {} if version == "v1" else {"version": version}
        document = self._recorded("released", f"ReplicaSet/{NAME}-hash-{version}", **versions)
        document["metadata"]["ownerReferences"][0]["uid"] = self._uid
        document["spec"]["replicas"], self._ready_at[version] = replicas, []
        del document["status"]
        self._api.create(document, manager=MANAGER)


class RemovalObserver:
    """Checks each write of Pullback to a ReplicaSet, and that no pod stays that users could spare (invariant 32).

    Another client can change the cluster between Pullback's read and its write. So a write may follow from each state
    of the last seconds.
    """

    _WRITE_SECONDS = 12

    def __init__(self, run, application, *, fails_all):
        self._run, self._application, self._fails_all = run, application, fails_all
        self.violations, self.writes, self._allowed = [], [], []

    def report(self, invariant, text):
        self.violations.append(f"invariant {invariant} at {self._run.loop.time():.2f} s: {text}")

    def count_needed(self):
        """The ready pods of v2 that must stay. All pods together must be three quarters of the replicas."""
        application = self._application
        stable = application.count_ready("v1")
        if not (stable and application.is_aborted() and application.read()["status"]["currentPodHash"] == "hash-v2"):
            return math.inf
        missing = max(0, math.ceil(application.count_wanted() * 3 / 4) - stable)
        return 0 if self._fails_all else min(missing, application.count_ready("v2"))

    def check_write(self, resource, change):
        process, now = simulation.PROCESS.get(), self._run.loop.time()
        self.writes.append((now, process.name if process else "", resource, change))
        before, after = change.previous.value if change.previous else {}, change.stored.value
        if process is None or resource == ROLLOUTS:
            self._allowed.append((now, self.count_needed()))
        elif resource == REPLICA_SETS:
            self._check_scale(change.key[1], before["spec"]["replicas"], after["spec"]["replicas"])
        elif resource == ROLLBACKS:
            self._check_record(before.get("status", {}), after.get("status", {}))

    def _check_record(self, before, after):
        has_reached_zero = "zeroedAt" in after.keys() - before.keys()
        if has_reached_zero and self._application.is_aborted() and self._application.count_ready("v2"):
            self.report(13, "the record says 0%, but pods of the canary serve")

    def _check_scale(self, name, before, after):
        since = self._run.loop.time() - self._WRITE_SECONDS
        earlier = [needed for at, needed in self._allowed if at < since][-1:]
        needed = min([*earlier, *(needed for at, needed in self._allowed if at >= since)])
        if name != f"{NAME}-hash-v2":
            self.report(9, f"Pullback has scaled {name}, which is not rolled back")
        elif after > before:
            self.report(20, f"Pullback has scaled the canary up, from {before} to {after}")
        elif after < needed:
            self.report(20, f"Pullback has left the canary {after} pods, but users need {needed}")

    async def follow_pods(self):
        """After the faults, a task that has failed often can still wait for a minute."""
        await self._run.calm.wait()
        await asyncio.sleep(faults.LONGEST_BACKOFF_SECONDS)
        since = None
        while True:
            has_spare_pods = self._application.count_wanted("v2") > self.count_needed()
            since = (since or self._run.loop.time()) if has_spare_pods else None
            if since is not None and self._run.loop.time() - since > 5:
                self.report(32, f"the canary keeps pods that users could spare since {since:.2f} s")
                return
            await asyncio.sleep(1)


class NoRouterHistory:
    """A person rolls v2 back, during the faults or after them. Then a fix, or a retry, must get its pods."""

    def __init__(self, run, namespace):
        self._run, self._random = run, run.loop.random
        self._fails_all, self._is_late = self._random.random() < 0.6, self._random.random() < 0.5
        self.application = RolloutWithoutRouter(run, namespace)
        self.observer = RemovalObserver(run, self.application, fails_all=self._fails_all)

    def __str__(self):
        return f"{self.application.namespace} (no router, {'all' if self._fails_all else 'few'} requests fail)"

    async def prepare(self):
        self._run.verdicts.lost_shares[self.application.namespace] = 1.0 if self._fails_all else 0.2
        self.application.install()
        await self._run.until(lambda: self.application.count_ready("v2"), RECOVERY_SECONDS, "v2 has a ready pod")

    async def play(self):
        run, application = self._run, self.application
        resources = (*faults.RECORDS, "rollouts", "replicasets")
        run.on_calm(run.start_for(application, faults.disturb_namespace(run, application.namespace, resources)).cancel)
        run.start_for(application, self.observer.follow_pods())
        if self._random.random() < 0.5:
            # Until the faults end, the record has no status, so a replica that starts does not find its revision there.
            run.api.faults.fail(500, namespace=application.namespace, verb="patch", resource="rollbacks", times=None)
        if self._is_late:
            await run.calm.wait()
            await asyncio.sleep(faults.LONGEST_BACKOFF_SECONDS)
        await asyncio.sleep(self._random.uniform(0, 50))
        run.start_for(application, self._disturb())
        await asyncio.sleep(self._random.uniform(0, 10))
        metadata = {"namespace": application.namespace, "name": "by-hand"}
        spec = {"canaryRef": {"name": NAME}, "reason": "errors"}
        run.api.create({"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec})
        await self._expect(application.is_aborted, "the Rollout is aborted")
        if self._random.random() < 0.6:
            await self._expect(self._is_completed, "the rollback ends without a pod of the canary")
        await asyncio.sleep(self._random.uniform(0, 10))
        if self._is_completed() and self._random.random() < 0.5:
            # A replica whose watch is late still has an active rollback, and aborts the retry (invariant 17).
            completed_at = run.loop.time()
            await run.poll(lambda: run.is_known(completed_at), within=3600)
            application.patch({"status": {"abort": None}}, "kubectl")
            await self._expect(lambda: application.count_ready("v2"), "the retry gets its pods")
        else:
            template = application.read()["spec"]["template"]
            container = template["spec"]["containers"][0] | {"image": f"{NAME}:v3"}
            application.patch({"spec": {"template": {"spec": {"containers": [container]}}}})
            await self._expect(lambda: application.count_ready("v3"), "the fix gets its pods")

    async def _disturb(self):
        application, seconds = self.application, self._random.uniform(10, 40)
        await asyncio.sleep(self._random.uniform(0, 15))
        match self._random.choice(["nothing", "controller", "autoscaler", "one pod", "stable", "crash"]):
            case "controller":
                application.down_until = self._run.loop.time() + seconds
            case "autoscaler":
                application.patch({"spec": {"replicas": self._random.randint(2, 10)}}, "autoscaler")
            case "one pod":
                application.restart_pods("v1", 1, seconds)
            case "stable":
                application.restart_pods("v1", application.count_wanted("v1"), seconds)
            case "crash":
                application.restart_pods("v2", 1, seconds)

    def _is_completed(self):
        record = self._run.api.read(ROLLBACKS, "by-hand", self.application.namespace)
        return record.get("status", {}).get("phase") == "Completed" and not self.application.count_wanted("v2")

    async def _expect(self, condition, what):
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        await self._run.until(condition, 2 * RECOVERY_SECONDS, what)
