"""Checks the invariants after every write to the API server. It reads only objects, and uses no code of the daemon.

A replica acts on what it has observed. So a rule about its decisions holds only after `is_known`: the fact is some
seconds old, and no fault has kept it from the replicas since.
"""

import copy
import datetime

from tests.histories.applications import ROLLBACKS, ROUTES
from tests.support.simulation import network as simulation

PROOF_AGE_SECONDS = 8
"""A proof describes the last read of the routes, which precedes it by at most this time."""


def shares(route):
    """The canary's percentage in each rule of a VirtualService."""
    rules = [rule["route"] for rule in route.get("spec", {}).get("http", ())]
    return [sum(one.get("weight", 0) if rule[1:] else 100 for one in rule if _is_canary(one)) for rule in rules]


def _is_canary(entry):
    return entry["destination"]["host"].endswith("-canary") or entry["destination"].get("subset") == "canary"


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

    def report(self, invariant, text):
        self.violations.append(f"invariant {invariant} at {self._run.loop.time():.2f} s: {text}")

    def check_write(self, resource, change):
        process, now = simulation.PROCESS.get(), self._run.loop.time()
        before, after = change.previous.value if change.previous else {}, change.stored.value
        self.writes.append((now, process.name if process else "", resource, change))
        if resource == ROUTES:
            self.raised_at = (self.raised_at or now) if any(shares(after)) else None
        if process is None:
            return
        if resource == ROUTES:
            self._check_route(before, after)
        elif resource == ROLLBACKS:
            self._check_record(before, after)
        elif (resource, change.key[1]) == self._application.stable and before["spec"] != after["spec"]:
            self.report(9, "Pullback has changed the stable workload")

    def _check_route(self, before, after):
        application, pairs = self._application, list(zip(shares(before), shares(after), strict=True))
        if _without_backends(before) != _without_backends(after):
            self.report(7, "Pullback has changed other fields of the route")
        if any(sum(one.get("weight", 0) for one in rule["route"]) != 100 for rule in after["spec"]["http"][-1:]):
            self.report(7, "the weights do not add up to 100")
        if pairs[-1][1] > pairs[-1][0] and not application.is_staged:
            self.report(1, f"Pullback has raised the weight: {pairs}")
        if any(new > old for old, new in pairs) and self._run.is_known(self.acknowledged_at):
            self.report(1, f"Pullback has raised the traffic during a rollback: {pairs}")
        if any(new < old for old, new in pairs):
            if self._run.is_known(self.stable_down_at):
                self.report(9, f"Pullback has moved traffic to a stable version without pods: {pairs}")
            if not application.is_staged and not self.may_roll_back and not application.rollbacks():
                self.report(4, f"Pullback has lowered the traffic of a healthy canary: {pairs}")

    def _check_record(self, before, after):
        if not before and not self.may_roll_back:
            self.report(4, f"Rollback {after['metadata']['name']} has no cause: {after['spec']['reason']}")
        status, earlier = after.get("status", {}), before.get("status", {})
        if status.get("provedAt") and not earlier.get("provedAt") and self.raised_at is not None:
            proved_at = (datetime.datetime.fromisoformat(status["provedAt"]) - simulation.STARTED_AT).total_seconds()
            if self.raised_at < proved_at - PROOF_AGE_SECONDS:
                self.report(
                    8, f"0% is proved at {proved_at:.2f} s, but the canary has traffic since {self.raised_at:.2f} s"
                )
