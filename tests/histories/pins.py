"""Rollouts without a router whose pods do not answer for a time. Pullback pins their Service to stable meanwhile.

As the real controller does, the model lets the ``stableService`` select only stable, and restores every other Service.
"""

import asyncio

from tests.histories import faults
from tests.histories.argo import MANAGER, NAME, ROLLOUTS
from tests.histories.history import RECOVERY_SECONDS
from tests.histories.no_router import RolloutWithoutRouter
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, STUCK
from tests.support.simulation import network as simulation

PIN_HISTORIES = 14
_SERVICES, _HASH = "services", "rollouts-pod-template-hash"
_AT_ONCE_SECONDS = 5


def read_stable_service(rollout):
    return rollout["spec"]["strategy"]["canary"].get("stableService")


def keeps_stable_pods(rollout):
    """Whether Argo Rollouts would count no canary pod as available for a year, also in a promotion."""
    spec = rollout["spec"]
    return 365 * 86400 <= spec.get("minReadySeconds", 0) < spec.get("progressDeadlineSeconds", 600)


class RolloutWithServices(RolloutWithoutRouter):
    """Users reach the Service with the name of the Rollout. The others are for metrics, and of another workload."""

    def install(self):
        self._weight = 20
        super().install()
        own = self.read()["spec"]["selector"]["matchLabels"]
        self._selectors = {"db": {"app": "db"}, NAME: own, f"{NAME}-metrics": own}
        for name, selector in self._selectors.items():
            metadata = {"namespace": self.namespace, "name": name}
            spec = {"selector": selector, "ports": [{"port": 80}]}
            self._api.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})

    def has_users(self):
        """Whether they reach the canary."""
        return _HASH not in self._api.read(_SERVICES, NAME, self.namespace)["spec"]["selector"]

    def _reconcile(self):
        super()._reconcile()
        for name in self._selectors:
            selector = {_HASH: "hash-v1" if name == read_stable_service(self.read()) else None}
            self._api.patch(_SERVICES, name, self.namespace, {"spec": {"selector": selector}}, manager=MANAGER)


class PinObserver:
    """Checks each write of Pullback to ``stableService``, and that nothing but a person aborts the Rollout."""

    def __init__(self, run):
        self._run = run
        self.violations, self.writes = [], []
        self.needless_since = 0.0
        """Since when the pods answer. None while they do not."""
        self.teams_service = None
        self.may_roll_back = False

    def report(self, invariant, text):
        self.violations.append(f"invariant {invariant} at {self._run.loop.time():.2f} s: {text}")

    def check_write(self, resource, change):
        process = simulation.PROCESS.get()
        self.writes.append((self._run.loop.time(), process.name if process else "", resource, change))
        if resource != ROLLOUTS or process is None:
            return
        if change.stored.value["status"].get("abort") and not self.may_roll_back:
            self.report(16, "Pullback has aborted a version that only did not answer for a time")
        before, after = (read_stable_service(stored.value) for stored in (change.previous, change.stored))
        if after == NAME and not keeps_stable_pods(change.stored.value):
            is_own_doing = before != NAME or keeps_stable_pods(change.previous.value)
            if is_own_doing:
                self.report(20, "without Pullback, a promotion would remove the only pods that have users")
        if before == after:
            return
        if before is not None and before == self.teams_service:
            self.report(31, f"Pullback has replaced the team's stableService with {after}")
        elif after not in {None, NAME}:
            self.report(20, f"Pullback has pinned the Service {after}")
        elif after and self._run.calm.is_set() and self._run.is_known(self.needless_since):
            self.report(20, "Pullback has pinned the Service of pods that answer")


class PinHistory:
    """The pods fall silent during the faults or after them. However that ends, the Service must select both again."""

    def __init__(self, run, number, namespace):
        self._run, self._random = run, run.loop.random
        self.application = RolloutWithServices(run, namespace)
        self.observer = PinObserver(run)
        ends = self._answer, self._harm_users, self._fix, self._roll_back, self._name_own_service
        ends += self._restore_deadline, self._promote_fully
        self._end = ends[number % len(ends)]
        self._is_late = number >= len(ends)
        self._deadline = None
        """That of the team."""

    def __str__(self):
        return f"{self.application.namespace} (pin, {self._end.__name__[1:]}{', late' * self._is_late})"

    async def prepare(self):
        self.application.install()
        await self._run.until(lambda: self.application.count_ready("v2"), RECOVERY_SECONDS, "v2 has a ready pod")

    async def play(self):
        run, application = self._run, self.application
        disturbing = faults.disturb_namespace(run, application.namespace, (*faults.RECORDS, "rollouts", "rollouts"))
        run.on_calm(run.start_for(application, disturbing).cancel)
        if self._is_late:
            await run.calm.wait()
            await asyncio.sleep(faults.LONGEST_BACKOFF_SECONDS)
        await asyncio.sleep(self._random.uniform(1, 40))
        self.observer.needless_since = None
        run.verdicts.set(application.namespace, STUCK)
        if self._is_late:
            await self._expect(32, lambda: not application.has_users(), "the pods lose their users")
        if await run.poll(lambda: self._is_late and application.has_users(), self._random.uniform(1, 40), every=0.1):
            self.observer.report(18, "pods that do not answer have users again")
        await self._end()
        await self._expect(31, self._is_given_back, "the Rollout and its Service have no trace of the pin")

    async def _answer(self):
        self._end_silence(HEALTHY)

    async def _harm_users(self):
        """Stable lacks the pods for a whole strike."""
        self._end_silence(STRUCK)

    async def _fix(self):
        """Without a verdict, a hold stays until its version is replaced."""
        self._end_silence(None)
        container = self.application.read()["spec"]["template"]["spec"]["containers"][0] | {"image": f"{NAME}:v3"}
        self.application.patch({"spec": {"template": {"spec": {"containers": [container]}}}})

    async def _roll_back(self):
        self.observer.may_roll_back = True
        metadata = {"namespace": self.application.namespace, "name": "by-hand"}
        spec = {"canaryRef": {"name": NAME}, "reason": "no answer"}
        record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        self._run.api.create(record)
        await self._expect(6, self.application.is_aborted, "the Rollout is aborted")

    async def _name_own_service(self):
        self.observer.teams_service = f"{NAME}-metrics"
        self.application.patch({"spec": {"strategy": {"canary": {"stableService": self.observer.teams_service}}}})
        await asyncio.sleep(20)
        await self._answer()

    async def _restore_deadline(self):
        """As the self-heal of Argo CD does, if Git states the field."""
        if read_stable_service(self.application.read()):
            self._deadline = 300
            self.application.patch({"spec": {"progressDeadlineSeconds": self._deadline}}, manager="argocd")
            await self._expect_no_further_pin("the pin ends with its guard")
        await self._answer()

    async def _promote_fully(self):
        self.application.patch({"status": {"promoteFull": True}}, manager="kubectl")
        await self._expect_no_further_pin("the promotion of a person is not delayed")
        await self._answer()

    async def _expect_no_further_pin(self, what):
        await self._expect(20, self._is_given_back, what)
        if await self._run.poll(lambda: self._is_late and not self._is_given_back(), 30, every=0.1):
            self.observer.report(20, "Pullback has pinned the Service a second time in one silence")

    def _end_silence(self, verdict):
        self.observer.needless_since = self._run.loop.time()
        self._run.verdicts.set(self.application.namespace, verdict)

    def _is_given_back(self):
        rollout = self.application.read()
        has_mark = any(name.startswith("borrowed.") for name in rollout["metadata"].get("annotations", {}))
        timing = rollout["spec"].get("minReadySeconds"), rollout["spec"].get("progressDeadlineSeconds")
        is_restored = read_stable_service(rollout) == self.observer.teams_service and self.application.has_users()
        return is_restored and timing == (None, self._deadline) and not has_mark

    async def _expect(self, invariant, condition, what):
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        within = _AT_ONCE_SECONDS if self._is_late else RECOVERY_SECONDS
        await self._run.until(condition, within, f"invariant {invariant}: {what}")
