"""The story of one release: what people, alerts and other clients do, and what must be true in the end."""

import asyncio
import contextlib
import datetime

import aiohttp

from tests.histories import faults
from tests.histories.applications import ROUTES, WithArgoRollouts, WithFlagger, WithFlaggerConfig, shares
from tests.histories.clocks import WrongClock
from tests.histories.observer import Observer
from tests.support.builders import objects as builders
from tests.support.cluster import daemon_runner
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, SUSPECT

RECOVERY_SECONDS = 120
"""After the last fault, Pullback has this time to finish its work."""


class History:
    def __init__(self, run, application):
        self._run, self._random, self._loop = run, run.loop.random, run.loop
        self.application, self.observer = application, Observer(run, application)
        self._firing, self._labels, self._stable_has_failed = {}, None, False
        self._has_route_faults = self._random.random() < 0.7
        others = [self._replace, self._succeed, self._promote, self._undo_promotion, self._undo_promotion, self._hotfix]
        self.story = self._random.choice([self._fail] * 7 + [self._hold] * 3 + others)
        sequels = [self._fix, self._fix, self._fix_in_vain, self._fix_badly, self._undo]
        sequels += [self._rotate_secret] * 2 * application.has_secret
        sequels += [self._fix_under_alert] * 2 * (application.has_controller or application.is_staged)
        self._sequel = self._random.choice(sequels)

    def __str__(self):
        story = self.story.__name__[1:] + (f", {self._sequel.__name__[1:]}" if self.story == self._fail else "")
        return f"{self.application.namespace} ({type(self.application).__name__}, {story})"

    async def prepare(self):
        """Before the faults. Without a controller, the last good version is one that Pullback has seen promoted."""
        await self.application.install()
        if self.story == self._undo_promotion and not self.application.has_controller:
            await asyncio.sleep(5)
            self.application.deploy("v0")
            await self._expect_promotion(self._run.until)

    async def play(self):
        application, resources = self.application, faults.RECORDS
        if self._has_route_faults:
            resources += (ROUTES, ROUTES, application.holder, application.holder, "deployments")
        disturbing = self._run.start_for(
            application, faults.disturb_namespace(self._run, application.namespace, resources)
        )
        self._run.on_calm(disturbing.cancel)
        self._run.start_for(application, self.observer.follow_requests())
        await self._sleep(0, 10)
        application.deploy("v2")
        deployed_at = self._loop.time()
        await self._expect(5, lambda: self._weight() > 0, "the release starts")
        await self._sleep(0, 40)
        if not application.has_controller and self._run.hidden_since <= deployed_at:
            # A known limit: the rollback would be for the previous revision, until Alertmanager repeats the alert.
            await self._run.poll(lambda: self._run.hidden_since > deployed_at, within=60)
            await asyncio.sleep(6)
        await self.story()

    # Stories

    async def _succeed(self):
        """A warning comes and goes."""
        await self._fire("warning")
        await self._sleep(0, 30)
        await self._resolve_all()
        await self._expect(5, lambda: not self.application.pauses(), "the pause ends")

    async def _hold(self):
        """Restrictions overlap, stable scales, and a person hurries. After the last one, the release ends by itself."""
        application, observer = self.application, self.observer
        causes = ["person", "warning", self._random.choice([SUSPECT, STRUCK])]
        causes = self._random.sample(causes, self._random.randint(1, 2))
        observer.is_restricted = True
        for cause in causes:
            await self._restrict(cause, is_active=True)
        await self._run.calm.wait()
        await self._sleep(60, 70)  # a task that has failed often waits for up to a minute
        is_cut = STRUCK in causes and not isinstance(application, WithArgoRollouts)
        limit = 0 if is_cut else self._weight()
        # From 0%, Flagger would run the pre-rollout webhooks again, so Pullback writes its first step.
        owed_weights = {5} if is_cut and isinstance(application, WithFlagger) else {25, 60}
        application.allow_promotions()
        application.scale(7)
        await self._sleep(0, 10)
        application.hurry()
        if isinstance(application, WithArgoRollouts):
            self._loop.call_later(3, application.controller.set_clock_forward, 300)
        for cause in causes:
            await asyncio.sleep(35)
            if self._weight() > limit or application.stable_version() != "v1":
                observer.report(18, f"the release has passed its limit of {limit}%")
            if application.read(*application.stable)["spec"]["replicas"] != 7:
                observer.report(18, "stable does not scale")
            observer.owed_weights = owed_weights if cause == causes[-1] else set()
            await self._restrict(cause, is_active=False)
        if isinstance(application, WithArgoRollouts) and causes[-1] in {SUSPECT, STRUCK}:
            self._run.start_for(application, self._check_rest())
        await self._expect(19, lambda: self._weight() or application.stable_version() != "v1", "the release continues")
        observer.owed_weights.add(100)
        await self._expect_promotion()

    async def _check_rest(self):
        """After a hold of the detection, the pause of 20 seconds runs again, whatever Pullback knows of the clocks."""
        if await self._run.poll(lambda: self.application.stable_version() != "v1", within=18):
            self.observer.report(23, "the pause after the hold is cut short")

    async def _restrict(self, cause, *, is_active):
        if cause == "person":
            self.application.annotate(paused=str(is_active))
        elif cause == "warning":
            await (self._fire(cause) if is_active else self._resolve(cause))
        else:
            self._run.verdicts.set(self.application.namespace, cause if is_active else HEALTHY)

    async def _replace(self):
        """The next version arrives during the release, and an alert about the earlier one arrives after it."""
        application, started_at = self.application, self._loop.now() - datetime.timedelta(seconds=15)
        if application.is_staged and self._random.random() < 0.7:
            where = {"namespace": application.namespace, "verb": "patch", "resource": ROUTES}
            increase = self._run.api.faults.slow(self._random.uniform(0, 5), **where)
            await self._run.poll(lambda: increase.hits, 30, every=0.1)
        application.deploy("v3")
        witnesses, was_recorded = set(self._run.replicas.running), bool(application.recorded_starts())
        if application.is_staged and self._weight():
            restarted = len(self.observer.writes)
            await self._expect(1, lambda: self._was_at_zero(restarted), "the new version starts at 0%")
        await self._run.calm.wait()
        await self._sleep(25, 30)
        # A known limit: until a record has it, only a replica's memory has the time when a ConfigMap has changed.
        is_in_memory = bool(witnesses & set(self._run.replicas.running))
        is_written = any(datetime.datetime.fromisoformat(one) > started_at for one in application.recorded_starts())
        if was_recorded or is_in_memory or is_written or not isinstance(application, WithFlaggerConfig):
            await self._fire("critical", started_at)
            await self._resolve_all()
        await self._expect(5, lambda: self._weight() > 0 and not application.pauses(), "the new version continues")

    async def _promote(self):
        await self._expect_promotion()
        await self._sleep(10, 20)

    async def _undo_promotion(self):
        """The alert about the bad promotion fires until the good version is back, and others begin in that time."""
        await self._replace_bad_promotion(self.application.stable_version(), with_new_alerts=True)

    async def _hotfix(self):
        """The alert about the bad promotion fires until a new version has replaced it."""
        await self._replace_bad_promotion("v3", with_new_alerts=False)

    async def _replace_bad_promotion(self, version, *, with_new_alerts):
        application, observer = self.application, self.observer
        await self._expect_promotion()
        await self._sleep(0, 20)
        observer.may_roll_back = True  # the alert gets a record, which tells people
        await self._fire("critical", labels={"app": application.name})
        await self._sleep(5, 30)
        earlier = {one["metadata"]["name"] for one in application.rollbacks()}
        application.deploy(version)
        self._run.start_for(application, self._keep_alerting(with_new_alerts=with_new_alerts))
        await self._expect_promotion()
        later = (one for one in application.rollbacks() if one["metadata"]["name"] not in earlier)
        if any("zeroedAt" in one.get("status", {}) for one in later):
            observer.report(15, f"an alert about stable has rolled {version} back")

    async def _fail(self):
        application, observer = self.application, self.observer
        if self._random.random() < 0.3:
            await self._fire("warning")
            await self._sleep(0, 5)
        if isinstance(application, WithArgoRollouts) and self._random.random() < 0.3:
            application.controller.down_until = self._loop.time() + self._random.uniform(0, 40)
        if self._random.random() < 0.15:
            self._run.start_for(application, self._break_stable())
            await self._sleep(0, 25)
        await self._ask_for_rollback()
        await asyncio.gather(self._interfere(), self._repeat_and_resolve())
        await self._expect(5, self._has_ended, "the rollback ends at 0%")
        observer.has_lagging_proxy = False
        await self._sleep(1, 10)  # a known limit: a weight from the same second as the fix counts as that of the fix
        if any(shares(application.read(ROUTES))):
            observer.report(6, "the canary has traffic after its rollback")
        if self._keeps_firing():
            await self._resolve("warning")
        else:
            await self._resolve_all()
            await self._expect(5, lambda: not application.pauses(), "the pauses end")
        observer.may_roll_back, observer.acknowledged_at = False, None
        records = await self._sequel()
        await self._expect(5, lambda: self._phases() == ["Completed"] * records, "each record is completed")

    # What people do after a rollback. Each returns the number of rollbacks in the end.

    async def _fix(self, version="v3"):
        application = self.application
        self._random.choice([application.deploy, application.deploy_with_weight])(version)
        self._run.start_for(application, application.raise_weight_later())
        await self._expect_traffic()
        await self._expect(6, lambda: application.served_version() == version, "the pods run the next version")
        return 1

    async def _fix_in_vain(self):
        """The pods of the first fix never get ready."""
        self.application.never_ready.add("v3")
        self.application.deploy_with_weight("v3")
        await self._run.calm.wait()
        await self._sleep(25, 30)
        return await self._fix("v4")

    async def _fix_badly(self):
        await self._fix()
        await self._run.calm.wait()
        await self._sleep(25, 30)
        await self._ask_for_rollback("by-hand-again")
        await self._expect(5, lambda: self._has_ended(earlier=1), "the second rollback ends at 0%")
        await self._resolve_all()
        await self._expect(5, lambda: not self.application.pauses(), "the pauses end")
        self.observer.may_roll_back, self.observer.acknowledged_at = False, None
        self.observer.has_lagging_proxy = False
        return 1 + await self._fix("v4")

    async def _undo(self):
        return await self._fix("v1" if self.application.releases_stable_version else "v3")

    async def _rotate_secret(self):
        """Flagger analyses the rolled-back version again."""
        self.observer.may_roll_back, written = True, len(self.observer.writes)
        self.application.rotate_secret()
        await self._expect(6, lambda: self._has_ended(earlier=1), "the version is rolled back again")
        if any(kind == ROUTES and any(shares(one.stored.value)) for _, _, kind, one in self.observer.writes[written:]):
            self.observer.report(6, "a rotated Secret has given the rolled-back version traffic")
        self.observer.may_roll_back = False
        return 1 + await self._fix()

    async def _fix_under_alert(self):
        """The alert never ends while the first fix runs. Without Pullback, a controller would promote it."""
        application = self.application
        application.deploy("v3")
        await self._run.calm.wait()
        await self._sleep(25, 30)
        await self._send("critical", "firing")
        application.allow_promotions()
        finishing = self._run.start_for(application, application.finish())
        await asyncio.sleep(70)
        if application.stable_version() != "v1":
            self.observer.report(15, "the fix is promoted under a critical alert")
        finishing.cancel()
        if self._random.random() < 0.5:
            application.deploy("v4")
            await self._sleep(0, 40)
        if application.stable_version() != "v1":
            self.observer.report(15, "the second fix is promoted under a critical alert")
        await self._resolve_all()
        await self._expect_promotion()
        return 1

    # Their parts

    def _keeps_firing(self):
        return self._sequel == self._fix_under_alert

    async def _keep_alerting(self, *, with_new_alerts):
        """Alertmanager repeats the alert. The old pods still fail, so other alerts about the application begin."""
        while True:
            await self._sleep(0, 20)
            await self._send("critical", "firing")
            if with_new_alerts and self._run.calm.is_set() and self._run.is_known(0) and self._random.random() < 0.5:
                await self._fire("critical", labels=self._labels)

    async def _expect_promotion(self, until=None):
        application, what = self.application, f"{self.application.version} is promoted"
        application.allow_promotions()
        self._run.start_for(application, application.finish())

        def is_promoted():
            return application.stable_version() == application.version and application.is_settled()

        await (until(is_promoted, RECOVERY_SECONDS, what) if until else self._expect(15, is_promoted, what))

    async def _ask_for_rollback(self, name="by-hand"):
        application, observer, sent_at = self.application, self.observer, self._loop.time()
        observer.may_roll_back = True
        if not self._has_route_faults:
            self._run.start_for(application, self._check_speed(sent_at))
        if self._random.random() < 0.15 and not self._keeps_firing():
            reference = {"name": application.name}
            metadata = {"namespace": application.namespace, "name": name}
            spec = {"canaryRef": reference, "reason": "errors"}
            self._run.api.create(
                {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
            )
        else:
            observer.clocks.sender_lead = abs(WrongClock(self._loop, f"sender {application.namespace}").error)
            result = await self._fire("critical", self._loop.now() + observer.clocks.sender_lead)
            if not application.rollbacks() and not application.has_failed():
                observer.report(3, f"the alert is acknowledged without a record: {result}")
        observer.acknowledged_at = self._loop.time()
        observer.rolled_back.add(application.version)
        observer.has_lagging_proxy = not (self._has_route_faults or self._stable_has_failed) and self._run.is_known(
            sent_at - self._run.SETTLE_SECONDS
        )

    async def _check_speed(self, sent_at):
        """Only records are slow in this namespace."""
        await asyncio.sleep(1)
        was_undisturbed = self._run.is_known(sent_at - self._run.SETTLE_SECONDS) and not self._stable_has_failed
        has_lowered = any(
            not any(shares(one.stored.value))
            for at, _, kind, one in self.observer.writes
            if kind == ROUTES and at >= sent_at
        )
        if was_undisturbed and self.observer.raised_at is not None and not has_lowered:
            self.observer.report(2, "the canary has traffic one second after the request")

    async def _break_stable(self):
        self._stable_has_failed, self.observer.stable_down_at = True, self._loop.time()
        self.application.set_stable_ready(ready=False)
        await self._sleep(15, 45)
        self.observer.stable_down_at = None
        self.application.set_stable_ready(ready=True)

    async def _interfere(self):
        """Another client raises the weight, as long as the rollback must hold it."""
        for _ in range(self._random.choice([0, 0, 1, 3])):
            await self._sleep(0, 10)
            if not self.application.has_failed():
                self.observer.has_lagging_proxy = False
                self.application.set_weight(self._random.randint(1, 50), "helm")

    async def _repeat_and_resolve(self):
        if "critical" in self._firing and self._random.random() < 0.5:
            await self._sleep(0, 10)
            await self._send("critical", "firing")
        if self._random.random() < 0.5 and not self._keeps_firing():
            await self._sleep(0, 15)
            await self._resolve_all()

    async def _fire(self, severity, started_at=None, labels=None):
        """``labels`` replace the one that names the canary."""
        self._labels = labels
        self._firing[severity] = started_at or self._loop.now()
        return await self._send(severity, "firing")

    async def _resolve_all(self):
        for severity in list(self._firing):
            await self._resolve(severity)

    async def _resolve(self, severity):
        if severity in self._firing:
            await self._send(severity, "resolved")
            del self._firing[severity]

    async def _send(self, severity, status):
        """Repeats the webhook until the answer is 200, as Alertmanager does. Returns the result for the alert."""
        application, url = self.application, f"http://127.0.0.1:{self._run.replicas.port}/webhooks/alertmanager"
        fields = {"starts_at": self._firing[severity].isoformat(), "fingerprint": severity[0].encode().hex() * 8}
        fields |= {"canary": "", "alertname": "Errors", **self._labels} if self._labels else {}
        body = builders.webhook(
            builders.alert(application.namespace, application.name, status=status, severity=severity, **fields)
        )
        headers = {"Authorization": f"Bearer {daemon_runner.TOKEN}", "Connection": "close"}
        for _ in range(300):
            with contextlib.suppress(aiohttp.ClientError, TimeoutError):
                async with asyncio.timeout(10), self._run.http.post(url, json=body, headers=headers) as response:
                    if response.status == 200:
                        result = (await response.json())["alerts"][0]
                        self.observer.writes.append(
                            (self._loop.time(), "", "alert", f"{severity} {status}: {result['reason']}")
                        )
                        return result
                    if (severity, status) == ("critical", "firing"):
                        self.observer.clocks.check_refusal(await response.text())
            await self._sleep(0.5, 1.5)
        raise AssertionError(f"no replica accepts the {status} {severity} alert")

    # What has happened

    def _weight(self):
        return (shares(self.application.read(ROUTES)) or [0])[-1]

    def _was_at_zero(self, since):
        routes = (change.stored.value for _, _, resource, change in self.observer.writes[since:] if resource == ROUTES)
        return any(shares(route)[-1] == 0 for route in routes)

    def _phases(self):
        return [one.get("status", {}).get("phase", "") for one in self.application.rollbacks()]

    def _has_ended(self, earlier=0):
        expected = ["Completed"] * earlier + ["Completed" if self.application.has_controller else "Proved"]
        return sorted(self._phases()) == expected and not any(shares(self.application.read(ROUTES)))

    async def _expect_traffic(self):
        await self._expect(6, lambda: all(shares(self.application.read(ROUTES))), "the next version gets traffic")

    async def _expect(self, invariant, condition, what):
        """The condition becomes true, at the latest some time after the faults."""
        await self._run.poll(lambda: self._run.calm.is_set() or condition(), within=3600)
        await self._run.until(condition, RECOVERY_SECONDS, f"invariant {invariant}: {what}")

    async def _sleep(self, low, high):
        await asyncio.sleep(self._random.uniform(low, high))
