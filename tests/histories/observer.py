"""Checks the invariants after every write to the API server. It reads only objects, and uses no code of the daemon.

A replica acts on what it has observed. So a rule about its decisions holds only after `is_known`: the fact is some
seconds old, and no fault has kept it from the replicas since.
"""

import asyncio
import copy
import datetime

from tests.histories.applications import DEPLOYMENTS, REVISIONS, ROLLBACKS, ROLLOUTS, ROUTES, shares
from tests.histories.clocks import ClockObserver
from tests.support.simulation import network as simulation

PROOF_AGE_SECONDS = 8
"""A proof describes the last read of the routes, which precedes it by at most this time."""
PROXY_LAG_SECONDS = 5
"""A proxy of a busy mesh uses the earlier routes for this time. It is less than the proof window."""


def _is_requested(route, weight):
    """Whether a deployment has asked for this weight."""
    annotations = route["metadata"].get("annotations", {})
    return (annotations.get("pullback.dev/advance-to"), annotations.get("pullback.dev/advance-by")) == (
        str(weight),
        "pipeline",
    )


def _without_backends(route):
    spec = copy.deepcopy(route["spec"])
    for rule in spec["http"]:
        del rule["route"]
    return spec


class Observer:
    """Of one history. The history sets the public fields, and reads ``violations``."""

    def __init__(self, run, application):
        self._run, self._application = run, application
        self.violations, self.writes = [], []
        self.may_roll_back = False
        """Someone has asked for a rollback of the deployed version."""
        self.acknowledged_at = None
        """The rollback of the deployed version is durable since then."""
        self.stable_down_at = None
        self.raised_at = None
        """Since when a route sends requests to the canary."""
        self.rolled_back = set()
        """The versions that must get no request."""
        self.has_lagging_proxy = False
        """Nothing disturbs the rollback, so the canary's pods must outlive the routes of a slow proxy."""
        self.is_restricted = False
        """A pause or a hold lets Pullback lower the weight."""
        self.owed_weights = set()
        """The weights of the pipeline that Pullback may give back, because the hold has ended."""
        self.clocks = ClockObserver(run.loop, self.report)
        self._lowered_at = None
        self._given = []
        """The shares after each write of a route that is not Pullback's, with its time."""

    async def follow_requests(self):
        """From the route to the ready pods and their version, after the faults have ended."""
        await self._run.calm.wait()
        since = None
        while True:
            version, now = self._application.served_version(), self._run.loop.time()
            is_wrong = self.raised_at is not None and (version is None or version in self.rolled_back)
            since = (since or now) if is_wrong and self.stable_down_at is None else None
            if self._run.is_known(since):
                self.report(6 if version else 9, f"requests reach {version or 'no pod'} since {since:.2f} s")
                return
            await asyncio.sleep(2)

    def report(self, invariant, text):
        self.violations.append(f"invariant {invariant} at {self._run.loop.time():.2f} s: {text}")

    def check_write(self, resource, change):
        process, now = simulation.PROCESS.get(), self._run.loop.time()
        before, after = change.previous.value if change.previous else {}, change.stored.value
        self.writes.append((now, process.name if process else "", resource, change))
        if resource == ROUTES:
            self._lowered_at = now if self.raised_at is not None else self._lowered_at
            self.raised_at = (self.raised_at or now) if any(shares(after)) else None
        elif resource == DEPLOYMENTS and (resource, change.key[1]) == self._application.canary_workload:
            self._check_scale_down(before, after)
        elif resource == ROLLOUTS:
            self.clocks.check_rollout(before, after, is_by_pullback=process is not None)
        if process is None:
            if resource == ROUTES and before.get("spec") != after["spec"]:
                self._given.append((now, shares(after)))
            return
        if resource == ROUTES:
            self._check_route(before, after)
        elif resource == ROLLBACKS:
            self._check_record(before, after)
        elif resource == REVISIONS:
            self.clocks.check_revision(before, after, self._run.disturbed_until + self._run.SETTLE_SECONDS)
        elif (resource, change.key[1]) == self._application.stable and before["spec"] != after["spec"]:
            self.report(9, "Pullback has changed the stable workload")

    def _check_scale_down(self, before, after):
        is_removed = before and before["spec"]["replicas"] and not after["spec"]["replicas"]
        if not (
            is_removed
            and self.has_lagging_proxy
            and self._run.is_known(self.acknowledged_at - self._run.SETTLE_SECONDS)
        ):
            return
        if self.raised_at is not None or self._run.loop.time() - self._lowered_at < PROXY_LAG_SECONDS:
            self.report(9, "the canary's pods are removed while a proxy can still send requests to them")

    def _check_route(self, before, after):
        application, pairs = self._application, list(zip(shares(before), shares(after), strict=True))
        if _without_backends(before) != _without_backends(after):
            self.report(7, "Pullback has changed other fields of the route")
        if any(sum(one.get("weight", 0) for one in rule["route"]) != 100 for rule in after["spec"]["http"][-1:]):
            self.report(7, "the weights do not add up to 100")
        is_wanted = _is_requested(before, pairs[-1][1]) or pairs[-1][1] in self.owed_weights
        if pairs[-1][1] > pairs[-1][0] and not application.is_staged and not is_wanted:
            self.report(1, f"Pullback has raised the weight: {pairs}")
        self._check_owner(pairs)
        if any(new > old for old, new in pairs) and self._run.is_known(self.acknowledged_at):
            self.report(1, f"Pullback has raised the traffic during a rollback: {pairs}")
        if any(new < old for old, new in pairs):
            if self._run.is_known(self.stable_down_at):
                self.report(9, f"Pullback has moved traffic to a stable version without pods: {pairs}")
            if not (application.is_staged or self.may_roll_back or self.is_restricted or application.rollbacks()):
                self.report(4, f"Pullback has lowered the traffic of a healthy canary: {pairs}")

    def _check_owner(self, pairs):
        """No rule gets more than its owner gave it. The stage driver owns its weights, but not the opt-in rule.

        The owner's write leaves the opt-in rule as Pullback has closed it, so the first one counts for that rule.
        A fault can hide the owner's last write from Pullback, so each one since the last known one counts.
        """
        known = [given for at, given in self._given if self._run.is_known(at)][-1:]
        recent = [given for at, given in self._given if not self._run.is_known(at)]
        for rule, (old, new) in enumerate(pairs[:1] if self._application.is_staged else pairs):
            owned = max(given[rule] for given in (self._given[0][1], *known, *recent))
            if new > max(old, owned):
                self.report(20, f"rule {rule} gets {new}%, and its owner gave it {owned}%: {pairs}")

    def _check_record(self, before, after):
        if not before:
            self.clocks.check_new_record(after)
        if not before and not self.may_roll_back:
            self.report(4, f"Rollback {after['metadata']['name']} has no cause: {after['spec']['reason']}")
        status, earlier = after.get("status", {}), before.get("status", {})
        if status.get("provedAt") and not earlier.get("provedAt") and self.raised_at is not None:
            proved_at = (datetime.datetime.fromisoformat(status["provedAt"]) - simulation.STARTED_AT).total_seconds()
            if self.raised_at < proved_at - PROOF_AGE_SECONDS:
                self.report(
                    8, f"0% is proved at {proved_at:.2f} s, but the canary has traffic since {self.raised_at:.2f} s"
                )
