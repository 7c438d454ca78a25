"""Stands in for a database that both versions share. A pod suffers for two seconds after each call."""

import asyncio
import time

from tests.cluster.load import LONGEST_RUN_SECONDS
from tests.cluster.scenarios import (
    DISTURBANCE_AFTER_SECONDS,
    HARMS_BY_PODS,
    HARMS_TO_BOTH,
    MIGRATIONS,
    NEW,
    OUTAGES,
    REQUESTS_BEFORE_FAULT,
    RETRIED_HARMS,
    STABLE,
)
from tests.cluster.waiting import until

FAILS = "/database-fails"
# A quiet canary gets a request every five seconds, so only a longer lock harms all the time.
LOCK_SECONDS, QUIET_LOCK_SECONDS = 1, 10
BAD_MOMENT = 5, 22
"""From and to so many seconds after each higher weight."""


class Database:
    def __init__(self, controller, users):
        self.controller, self.users = controller, users
        self.api, self.scenario = controller.api, controller.scenario
        self.is_migrated, self.weight, self.raised_at = False, 0, 0

    async def play(self):
        if not self.scenario.harms_stable:
            return
        if self.scenario.behavior == "hogs-ejected":
            await self.break_through_gateway()
            return
        path = (HARMS_TO_BOTH | RETRIED_HARMS).get(self.scenario.behavior, FAILS)
        versions = (STABLE,) if self.scenario.behavior in MIGRATIONS else (NEW, STABLE)
        for _ in range(2 * LONGEST_RUN_SECONDS):
            if self.has_trouble():
                await self.tell_pods(path, *versions)
            await asyncio.sleep(0.5)

    async def break_versions(self, *versions):
        """A pod recovers soon after the last call, and further pods can start."""
        for _ in range(2 * LONGEST_RUN_SECONDS):
            await self.tell_pods(FAILS, *versions)
            await asyncio.sleep(0.5)

    async def break_through_gateway(self):
        """Under STRICT mTLS, only the mesh reaches a pod. So many calls reach both versions."""
        await until(self.has_trouble, "the first requests of the canary")
        await asyncio.gather(*(self.users.request("/database-breaks", time.time()) for _ in range(30)))

    def has_trouble(self):
        behavior, is_quiet = self.scenario.behavior, self.scenario.is_quiet
        if behavior == "migration-at-start":
            self.is_migrated = self.is_migrated or self.has_new_pod()
            return self.is_migrated
        if behavior == "bad-moments":
            return self.has_bad_moment()
        of_canary = [answer for answer in self.users.answers if answer.version == NEW]
        has_begun = behavior == "hogs-at-start" or len(of_canary) > (0 if is_quiet else REQUESTS_BEFORE_FAULT)
        if not has_begun:
            return False
        if behavior in HARMS_BY_PODS:
            return self.has_new_pod()
        if behavior in OUTAGES:
            return 0 < time.time() - of_canary[0].sent - DISTURBANCE_AFTER_SECONDS < OUTAGES[behavior]
        if behavior in HARMS_TO_BOTH:
            answered_at = of_canary[-1].sent + of_canary[-1].seconds
            return time.time() - answered_at < (QUIET_LOCK_SECONDS if is_quiet else LOCK_SECONDS)
        return behavior == "migration"

    def has_new_pod(self):
        return any(pod["status"]["phase"] == "Running" for pod in self.api.pods(self.controller.name, NEW))

    def has_bad_moment(self):
        before, self.weight = self.weight, self.controller.weight()
        if self.weight > before and self.weight in self.controller.steps:
            self.raised_at = time.time()
        begins, ends = BAD_MOMENT
        return begins < time.time() - self.raised_at < ends

    async def tell_pods(self, path, *versions):
        """A pod can go away at any time."""
        pods = [pod for version in versions for pod in self.controller.ready_pods(version)]
        calls = (asyncio.wait_for(self.api.read_from_pod(pod, 8080, path), 1) for pod in pods)
        await asyncio.gather(*calls, return_exceptions=True)
