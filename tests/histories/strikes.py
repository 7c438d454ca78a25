"""Rollouts with a router that get a strike. Pullback takes them to 0% with ``spec.minReadySeconds``, the delay."""

import asyncio

from tests.histories import faults
from tests.histories.applications import ROLLOUTS, ROUTES, WithArgoRollouts, shares
from tests.histories.history import RECOVERY_SECONDS
from tests.histories.observer import Observer
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK
from tests.support.simulation import network as simulation

_LONGEST_LEAD_SECONDS = 75
"""The delay may exceed the age of the pods by a minute, and by the time that they took to start."""
_AT_ONCE_SECONDS = 5


class DelayObserver(Observer):
    """Also checks each write of the delay, and that none outlives its reason (invariants 15 and 31).

    ``is_restricted`` stays false, because Argo Rollouts would undo each weight that Pullback writes in a strike.
    """

    def __init__(self, run, application):
        super().__init__(run, application)
        self.needless_since = 0.0
        """Since when no strike needs the delay. None during one."""
        self.teams_delay = None

    def read_delay(self):
        return self._application.read(ROLLOUTS)["spec"].get("minReadySeconds")

    def check_write(self, resource, change):
        super().check_write(resource, change)
        if resource != ROLLOUTS or simulation.PROCESS.get() is None:
            return
        before, after = (stored.value["spec"].get("minReadySeconds") for stored in (change.previous, change.stored))
        if before == after:
            return
        if before is not None and before == self.teams_delay:
            self.report(31, f"Pullback has replaced the team's delay with {after}")
        elif after is not None:
            self._check_delay(after)

    def _check_delay(self, seconds):
        age = self._run.loop.time() - self._application.controller.ready_at
        if seconds > age + _LONGEST_LEAD_SECONDS or seconds >= 600:
            self.report(15, f"the delay is {seconds} s for pods that are {age:.0f} s old")
        if self._run.calm.is_set() and self._run.is_known(self.needless_since):
            self.report(20, "Pullback has set a delay without a strike")


class StrikeHistory:
    """The strike begins during the faults or after them. It ends by itself, with a fix, or with a rollback."""

    def __init__(self, run, namespace):
        self._run, self._random = run, run.loop.random
        self.application = WithArgoRollouts(run, namespace)
        self.observer = DelayObserver(run, self.application)
        self._is_late = self._random.random() < 0.5
        self._end = self._random.choice([self._recover, self._fix, self._roll_back, self._pause, self._set_own_delay])

    def __str__(self):
        return f"{self.application.namespace} (strike, {self._end.__name__[1:]}{', late' * self._is_late})"

    async def prepare(self):
        await self.application.install()
        self.application.deploy("v2")
        await self._run.until(self._weight, RECOVERY_SECONDS, "the release starts")

    async def play(self):
        run, namespace = self._run, self.application.namespace
        disturbing = faults.disturb_namespace(run, namespace, (*faults.RECORDS, "rollouts", "rollouts"))
        run.on_calm(run.start_for(self.application, disturbing).cancel)
        if self._is_late:
            await run.calm.wait()
            await asyncio.sleep(faults.LONGEST_BACKOFF_SECONDS)
        await asyncio.sleep(self._random.uniform(1, 40))
        self.observer.needless_since = None
        run.verdicts.set(namespace, STRUCK)
        if self._is_late:
            await self._expect(32, lambda: not self._weight(), "the strike is at 0%")
        await self._stay_at_zero(self._random.uniform(0, 100))
        await self._end()
        await self._expect(31, self._is_given_back, "the Rollout has no trace of the delay")

    async def _recover(self):
        self._end_strike(HEALTHY)
        await self._expect(19, self._weight, "the canary returns")

    async def _fix(self):
        """Without a verdict, a hold stays until its version is replaced."""
        self._end_strike(None)
        self.application.deploy("v3")
        await self._expect(15, lambda: self.application.served_version() == "v3", "the fix starts", seconds=10)
        await self._expect(15, self._weight, "the fix gets traffic")

    async def _roll_back(self):
        self.observer.may_roll_back = True
        metadata = {"namespace": self.application.namespace, "name": "by-hand"}
        spec = {"canaryRef": {"name": self.application.name}, "reason": "errors"}
        record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        self._run.api.create(record)
        await self._stay_at_zero(40)
        await self._expect(6, self.application.has_failed, "the Rollout is aborted")

    async def _pause(self):
        self.application.annotate(paused="True")
        await asyncio.sleep(1)
        self._run.verdicts.set(self.application.namespace, HEALTHY)
        await self._stay_at_zero(80)
        self.application.annotate(paused="False")
        await self._recover()

    async def _set_own_delay(self):
        self.observer.teams_delay = 3
        patch = {"spec": {"minReadySeconds": 3}}
        self._run.api.patch(ROLLOUTS, self.application.name, self.application.namespace, patch, manager="pipeline")
        await asyncio.sleep(20)
        await self._recover()

    def _end_strike(self, verdict):
        self.observer.needless_since = self._run.loop.time()
        self._run.verdicts.set(self.application.namespace, verdict)

    def _is_given_back(self):
        rollout = self.application.read(ROLLOUTS)
        has_mark = any("ready-delay" in name for name in rollout["metadata"].get("annotations", {}))
        return self.observer.read_delay() == self.observer.teams_delay and not has_mark

    def _weight(self):
        return shares(self.application.read(ROUTES))[-1]

    async def _stay_at_zero(self, seconds):
        """During the faults, the delay can be late or run out. The canary then has its first weight."""
        if await self._run.poll(lambda: self._is_late and self._weight(), seconds, every=0.1):
            self.observer.report(18, "the canary has traffic during its strike")

    async def _expect(self, invariant, condition, what, seconds=_AT_ONCE_SECONDS):
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        within = seconds if self._is_late else RECOVERY_SECONDS
        await self._run.until(condition, within, f"invariant {invariant}: {what}")
